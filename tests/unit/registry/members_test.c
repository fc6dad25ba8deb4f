/* SPDX-License-Identifier: MIT
 *
 * members_test.c: single decisions of the controller of etcd's membership. The scenarios members-*
 * run it under faults.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/cell/members.h"

#define SECOND UINT64_C(1000000000)

struct trial {
    struct members_node nodes[16];
    struct members_facts facts;
    struct members_state state;
};

/* Nodes 1, 2, ... as a letter each, seen by `self` after a probe:
 *
 *     V  its voter works             v  it is down, and so is its voter
 *     F  only its voter runs         X  it runs, but its voter does not answer
 *     L  its learner has started     r  it runs without a member
 *     o  likewise, with an old etcd  -  it is down without a member */
static void set_up(struct trial *t, const char *letters, uint32_t self)
{
    *t = (struct trial){.facts = {.now_ns = SECOND,
                                  .self = self,
                                  .nodes = t->nodes,
                                  .node_count = (uint32_t)strlen(letters),
                                  .evidence = MEMBERS_PROBED,
                                  .cluster_version = 305,
                                  .installed_version = letters[self - 1] == 'o' ? 304 : 305}};
    for (uint32_t i = 0; letters[i]; i++) {
        char c = letters[i];
        t->nodes[i] =
            (struct members_node){.number = i + 1,
                                  .alive = !strchr("vF-", c),
                                  .claims = strchr("VvFX", c) != NULL,
                                  .fault = c == 'o' ? MEMBER_FAULT_OLD_ETCD : MEMBER_FAULT_NONE};
        if (strchr("VvFXL", c))
            t->facts.list[t->facts.count++] =
                (struct members_entry){101 + i, i + 1, .learner = c == 'L', .started = true,
                                       .works = c == 'V' || c == 'F'};
    }
    t->facts.supervised = t->facts.has_data = strchr("VXL", letters[self - 1]) != NULL;
    if (t->facts.supervised)
        members_note_process(&t->state, true, SECOND);
}

static struct members_action decide_after(struct trial *t, unsigned seconds)
{
    t->facts.now_ns += seconds * SECOND;
    return members_decide(&t->state, &t->facts);
}

/* `want`: the nodes that add a learner after this has been the state for so long, as digits. */
static void expect_adders(const char *letters, unsigned seconds, const char *want)
{
    char got[17] = "";
    for (uint32_t self = 1; letters[self - 1]; self++) {
        struct trial t;
        if (strchr("vF-", letters[self - 1]))
            continue;
        set_up(&t, letters, self);
        decide_after(&t, 0);
        if (decide_after(&t, seconds).verb == MEMBERS_ADD)
            got[strlen(got)] = (char)('0' + self);
    }
    assert_string_equal(got, want);
}

static void it_grows_only_to_three(void **state)
{
    (void)state;
    expect_adders("Vr", 999, "");
    expect_adders("V-r", 999, "");
    expect_adders("Vro", 999, "");
    expect_adders("Vrr", 0, "23");
    expect_adders("Vrrrr", 0, "23");
    expect_adders("V-rrr", 0, "34");
    expect_adders("Vorr", 0, "34");
    expect_adders("VV-r", 0, "4");
    expect_adders("VrVV", 999, "");
}

static void spares_wait_for_a_failure_and_their_turn(void **state)
{
    (void)state;
    expect_adders("vVVrr", 19, "");
    expect_adders("vVVrr", 20, "4");
    expect_adders("vVVor", 20, "5");
    expect_adders("FVVrr", 999, "");
    expect_adders("VVrrr", 29, "3");
    expect_adders("VVrrr", 30, "34");
}

static void a_learner_removes_the_failed_voter_first(void **state)
{
    struct trial t;
    (void)state;
    set_up(&t, "vVVL", 4);
    t.state.suspects[0] = (struct members_suspect){101, SECOND};
    struct members_action action = decide_after(&t, 20);
    assert_int_equal(action.verb, MEMBERS_REMOVE);
    assert_int_equal(action.id, 101);
    set_up(&t, "-VVL", 4);
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_PROMOTE);
    set_up(&t, "XVVL", 4); /* a learner that has lost contact would leave two of four */
    t.nodes[0].leaving = true;
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_WAIT);
    set_up(&t, "VVVL", 4); /* the node has returned */
    assert_int_equal(decide_after(&t, 0).id, 104);
}

static enum members_verb expulsion(const char *letters, uint32_t node)
{
    struct trial t;
    set_up(&t, letters, 1);
    t.nodes[node - 1].leaving = true;
    t.facts.expel = node;
    return decide_after(&t, 0).verb;
}

static void a_voter_leaves_only_if_the_others_work(void **state)
{
    (void)state;
    assert_int_equal(expulsion("VVV", 3), MEMBERS_REMOVE);
    assert_int_equal(expulsion("VVv", 3), MEMBERS_REMOVE);
    assert_int_equal(expulsion("VvV", 3), MEMBERS_NEEDED);
    assert_int_equal(expulsion("VXV", 3), MEMBERS_NEEDED);
    assert_int_equal(expulsion("VvF", 3), MEMBERS_NEEDED);
    assert_int_equal(expulsion("VVVr", 4), MEMBERS_EXPELLED);
}

static void one_node_takes_over_from_the_last_voter(void **state)
{
    struct trial t;
    (void)state;
    for (uint32_t self = 2; self <= 3; self++) {
        set_up(&t, "Vrr", self);
        t.nodes[0].leaving = true;
        assert_int_equal(decide_after(&t, 0).verb, self == 2 ? MEMBERS_ADD : MEMBERS_WAIT);
    }
    set_up(&t, "VLr", 2);
    t.nodes[0].leaving = true;
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_PROMOTE);
}

static void expect_wait(const char *letters, uint32_t self, enum awaited cause, uint32_t node)
{
    struct trial t;
    set_up(&t, letters, self);
    decide_after(&t, 0);
    const struct controller_step step = members_step(&t.state, t.facts.now_ns);
    assert_int_equal(step.wait.cause, cause);
    assert_int_equal(step.wait.node, node);
}

static void the_first_voter_says_why_a_member_is_missing(void **state)
{
    (void)state;
    expect_wait("VVV", 1, AWAIT_NOTHING, 0);
    expect_wait("Vr", 1, AWAIT_NOTHING, 0);
    expect_wait("VLXr", 1, AWAIT_PORTS, 3);
    expect_wait("XVV", 2, AWAIT_PORTS, 1);
    expect_wait("XVV", 3, AWAIT_NOTHING, 0);
    expect_wait("VvV", 1, AWAIT_NODE_DOWN, 2);
    expect_wait("Vr-", 1, AWAIT_NODE_DOWN, 3);
    expect_wait("Vro", 1, AWAIT_ETCD, 3);
    expect_wait("VrL", 1, AWAIT_LEARNER, 3);
}

static void nothing_changes_without_a_probe(void **state)
{
    struct trial t;
    (void)state;
    set_up(&t, "VVr", 3);
    t.facts.evidence = MEMBERS_LISTED;
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_PROBE);
}

static enum members_verb fate_of_data(enum member_fault fault, bool rescued)
{
    struct trial t;
    set_up(&t, "rVVV", 1);
    t.nodes[0].fault = fault;
    t.facts.has_data = true;
    t.facts.rescued = rescued;
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_WAIT);
    return decide_after(&t, 5).verb;
}

static void only_redundant_data_is_erased(void **state)
{
    (void)state;
    assert_int_equal(fate_of_data(MEMBER_FAULT_REPLACED, false), MEMBERS_ERASE);
    assert_int_equal(fate_of_data(MEMBER_FAULT_REPLACED, true), MEMBERS_QUARANTINE);
    assert_int_equal(fate_of_data(MEMBER_FAULT_NONE, false), MEMBERS_QUARANTINE);
}

static void a_node_records_its_faults(void **state)
{
    struct trial t;
    (void)state;
    set_up(&t, "VVX", 3);
    assert_int_equal(decide_after(&t, 0).verb, MEMBERS_WAIT);
    assert_int_equal(decide_after(&t, 10).fault, MEMBER_FAULT_UNREACHABLE);
    set_up(&t, "VVr", 3);
    t.facts.installed_version = 304;
    assert_int_equal(decide_after(&t, 0).fault, MEMBER_FAULT_OLD_ETCD);
    set_up(&t, "VVo", 3);
    t.facts.installed_version = 306; /* it was upgraded */
    struct members_action action = decide_after(&t, 0);
    assert_int_equal(action.verb, MEMBERS_RECORD);
    assert_int_equal(action.fault, MEMBER_FAULT_NONE);
}

static enum members_verb decide_on_digests(uint64_t own, uint64_t second, uint64_t third)
{
    struct trial t;
    set_up(&t, "VVV", 1);
    t.facts.list[0].digest = own;
    t.facts.list[1].digest = second;
    t.facts.list[2].digest = third;
    return decide_after(&t, 0).verb;
}

static void a_voter_that_differs_from_a_majority_leaves(void **state)
{
    (void)state;
    assert_int_equal(decide_on_digests(1, 3, 3), MEMBERS_REMOVE);
    assert_int_equal(decide_on_digests(1, 1, 3), MEMBERS_WAIT);
    assert_int_equal(decide_on_digests(1, 3, 5), MEMBERS_WAIT);
    assert_int_equal(decide_on_digests(1, 3, 0), MEMBERS_WAIT);
    assert_int_equal(decide_on_digests(1, 0, 0), MEMBERS_WAIT);
    assert_int_equal(decide_on_digests(0, 3, 3), MEMBERS_WAIT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_grows_only_to_three),
        cmocka_unit_test(spares_wait_for_a_failure_and_their_turn),
        cmocka_unit_test(a_learner_removes_the_failed_voter_first),
        cmocka_unit_test(a_voter_leaves_only_if_the_others_work),
        cmocka_unit_test(one_node_takes_over_from_the_last_voter),
        cmocka_unit_test(the_first_voter_says_why_a_member_is_missing),
        cmocka_unit_test(nothing_changes_without_a_probe),
        cmocka_unit_test(only_redundant_data_is_erased),
        cmocka_unit_test(a_node_records_its_faults),
        cmocka_unit_test(a_voter_that_differs_from_a_majority_leaves),
    };
    return cmocka_run_group_tests_name("members", tests, NULL, NULL);
}
