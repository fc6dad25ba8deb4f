/* SPDX-License-Identifier: MIT
 *
 * starvation_test.c: processes that are short of processor time stall again and again, and are not
 * taken for dead. On an idle machine a dead one is, as soon as ever.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "manager.h"

#define SUSPECT   (FAILOVER / 2)
#define HEARTBEAT (FAILOVER / 10)
#define ALL       (1u << 1 | 1u << 2 | 1u << 3)

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static void stall_here(struct manager *m, uint64_t ns)
{
    sim_pause(m->env);
    sim_advance(m->sim, ns);
    sim_resume(m->env);
}

/* --- views in the registry: node 1 is the primary of three --- */

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    m.alive[2] = m.takes[2] = m.alive[3] = m.takes[3] = true;
    m.has[2] = m.has[3] = store_last_stamp(m.store);
    manager_view(&m, m.view.number + 1, SELF, ALL);
    manager_pass(&m, FAILOVER);
    *state = &m;
    return 0;
}

/* Is node 3 still a member afterwards? */
static bool survives_stall(struct manager *m, uint64_t ns)
{
    m->alive[3] = false;
    manager_pass(m, ns);
    m->alive[3] = true;
    manager_pass(m, 2 * HEARTBEAT);
    return view_has(&m->view, 3);
}

static void starve_backup(struct manager *m)
{
    for (int i = 0; i < 3; i++)
        assert_true(survives_stall(m, SUSPECT * 6 / 10));
}

static void one_stall_changes_no_timeout(void **state)
{
    struct manager *m = *state;
    assert_true(survives_stall(m, SUSPECT * 6 / 10));
    assert_false(survives_stall(m, SUSPECT + HEARTBEAT));
}

static void timeout_grows_with_stalls_and_is_bounded(void **state)
{
    struct manager *m = *state;
    starve_backup(m);
    assert_true(survives_stall(m, 2 * SUSPECT));
    assert_true(survives_stall(m, 5 * SUSPECT));
    assert_false(survives_stall(m, 12 * SUSPECT));
}

static void timeout_shrinks_after_the_load(void **state)
{
    struct manager *m = *state;
    starve_backup(m);
    manager_pass(m, 6 * FAILOVER);
    assert_false(survives_stall(m, SUSPECT + HEARTBEAT));
}

static void crash_under_load_is_detected_at_once(void **state)
{
    struct manager *m = *state;
    starve_backup(m);
    rm_lost(m->manager, 3);
    assert_false(survives_stall(m, SUSPECT * 6 / 10));
}

/* Nobody hears this node, and TCP gives up before the margin has run out. */
static void connections_that_time_out_are_no_crashes(void **state)
{
    struct manager *m = *state;
    starve_backup(m);
    m->alive[2] = m->alive[3] = false;
    manager_pass(m, 2 * SUSPECT);
    assert_null(manager_got(m, 2, MESSAGE_RESIGN));
    rm_lost(m->manager, 2);
    rm_lost(m->manager, 3);
    manager_pass(m, SUSPECT);
    assert_int_equal(m->view.count, 3);
    assert_non_null(manager_got(m, 2, MESSAGE_RESIGN));
}

static void starved_primary_is_patient_with_others(void **state)
{
    struct manager *m = *state;
    for (int i = 0; i < 3; i++) {
        stall_here(m, SUSPECT * 6 / 10);
        manager_pass(m, 2 * HEARTBEAT);
    }
    assert_true(survives_stall(m, 2 * SUSPECT));
}

/* As under a quota of processor time. */
static void many_short_stalls_prepare_for_a_long_one(void **state)
{
    struct manager *m = *state;
    for (int i = 0; i < 60; i++) {
        stall_here(m, 90 * MS);
        manager_pass(m, 10 * MS);
    }
    assert_true(survives_stall(m, 3 * SUSPECT));
}

/* One client has answered changes under an exclusive lease, and another wants the file. */
static void own_stall_ends_no_session(void **state)
{
    struct manager *m = *state;
    struct message reply;
    struct asked make = {.slot = 1,
                         .serial = 1,
                         .caches = true,
                         .behind = {.able = true, .first = 1},
                         .op = {.code = FS_MKNOD,
                                .ino = FS_ROOT_INO,
                                .name = {(const uint8_t *)"f", 1},
                                .mode = S_IFREG | 0644}};
    manager_free(m);
    manager_new_with(m, &(struct contract){.grace = {.is_set = true}}); /* no grace period */
    m->session = manager_open(m, AGENT, true);
    m->other = manager_open(m, OTHER, false);
    assert_int_equal(manager_do(m, &make, &reply), OK);
    assert_true(reply.reply.lease.exclusive);
    struct asked look = {.slot = 1,
                         .serial = 1,
                         .other = true,
                         .op = {.code = FS_GETATTR, .ino = reply.reply.result.attr.ino}};
    manager_ask(m, &look);
    stall_here(m, 3 * FAILOVER);
    manager_pass(m, HEARTBEAT * 3 / 2);
    assert_false(manager_reply(m, &look, &reply));
    manager_pass(m, FAILOVER); /* it does not answer after that either */
    assert_true(manager_reply(m, &look, &reply));
}

static void beat(struct manager *m, const struct view *view)
{
    struct message heartbeat = {
        .kind = MESSAGE_HEARTBEAT, .heartbeat.view = *view, .heartbeat.sent_ns = 1};
    manager_give(m, view->primary, &heartbeat);
}

/* Node 2 is the primary, and is heard only every `gap`. */
static void follows_starved_primary(struct manager *m, const struct view *view, uint64_t gap)
{
    memset(m->alive, 0, sizeof m->alive);
    beat(m, view);
    manager_forget(m);
    for (int i = 0; i < 6; i++) {
        beat(m, view);
        manager_pass(m, gap);
    }
    beat(m, view);
    manager_pass(m, 2 * gap);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    rm_lost(m->manager, 2);
    manager_pass(m, HEARTBEAT);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSH));
}

static void backup_is_patient_with_starved_primary(void **state)
{
    struct manager *m = *state;
    manager_view(m, m->view.number + 1, 2, ALL);
    follows_starved_primary(m, &m->view, SUSPECT * 9 / 10);
}

/* It hears nobody any more, and must not take over before the primary can have removed it. */
static void backup_is_as_patient_as_its_primary(void **state)
{
    struct manager *m = *state;
    starve_backup(m);
    struct message heartbeat = {.kind = MESSAGE_HEARTBEAT,
                                .heartbeat.margin_ns =
                                    manager_got(m, 2, MESSAGE_HEARTBEAT)->heartbeat.margin_ns};
    memset(m->alive, 0, sizeof m->alive);
    manager_restart(m); /* it has seen no delay itself */
    manager_view(m, m->view.number + 1, 2, ALL);
    heartbeat.heartbeat.view = m->view;
    heartbeat.number = m->view.number;
    manager_give(m, 2, &heartbeat);
    manager_pass(m, 2 * SUSPECT);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    manager_pass(m, 3 * SUSPECT);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSH));
}

/* As when it rejoins: its last news is a view, from a heartbeat or from the registry. */
static void new_view_keeps_the_margin_of_its_primary(void **state)
{
    struct manager *m = *state;
    struct message heartbeat = {
        .kind = MESSAGE_HEARTBEAT, .heartbeat.view = m->view, .heartbeat.margin_ns = 3 * SUSPECT};
    memset(m->alive, 0, sizeof m->alive);
    heartbeat.number = ++heartbeat.heartbeat.view.number;
    heartbeat.heartbeat.view.primary = 2;
    manager_give(m, 2, &heartbeat);
    manager_view(m, heartbeat.number + 1, 2, ALL);
    manager_forget(m);
    manager_pass(m, 3 * SUSPECT);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    manager_view(m, m->view.number + 1, 3, ALL); /* this primary has told no margin */
    manager_pass(m, 2 * SUSPECT);
    assert_non_null(manager_got(m, 2, MESSAGE_FLUSH));
}

/* --- elections: nodes 1, 2 and 3 vote --- */

#define VOTE_SUSPECT (FAILOVER / 5)

static const struct view led_by_2 = {.number = 5, .primary = 2, .count = 3, .members = {1, 2, 3}};

static int set_up_voting(void **state)
{
    static struct manager m;
    manager_new_voting(&m);
    for (uint32_t node = 2; node <= 3; node++) {
        struct stamp last = store_last_stamp(m.store);
        struct message join = {.kind = MESSAGE_JOIN,
                               .position.last = last,
                               .position.durable = last,
                               .position.whole = true,
                               .position.incarnation = node};
        m.life[node] = node;
        m.alive[node] = m.takes[node] = true;
        m.has[node] = last;
        manager_give(&m, node, &join);
        manager_pass(&m, FAILOVER / 2);
    }
    *state = &m;
    return 0;
}

static void voter_is_patient_with_starved_primary(void **state)
{
    follows_starved_primary(*state, &led_by_2, VOTE_SUSPECT * 9 / 10);
}

/* Commits `count` records of 2 KiB. */
static void write_much(struct manager *m, uint32_t count)
{
    static const uint8_t data[2048] = {1};
    struct stamp stamp = store_last_stamp(m->store);
    for (uint32_t i = 0; i < count; i++) {
        uint64_t lsn;
        struct write write = {.action = WRITE_PUT,
                              .key = {.kind = OBJECT_SESSION, .ino = 77, .sub = i},
                              .value = {data, sizeof data}};
        stamp.time++;
        assert_int_equal(store_commit(m->store, &(struct write_set){&write, 1}, stamp, false, &lsn),
                         OK);
    }
}

static uint32_t records_to(const struct manager *m, uint32_t node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < m->sent_count; i++)
        count += m->sent[i].to == node && m->sent[i].message.kind == MESSAGE_RECORD;
    return count;
}

static void ask_for_vote(struct manager *m, uint64_t number, struct stamp last, bool only_asks)
{
    struct message request = {.kind = MESSAGE_FLUSH,
                              .number = number,
                              .flush.newest_view = 1,
                              .flush.last = last,
                              .flush.pre_vote = only_asks};
    manager_give(m, 3, &request);
}

static void vote_requests_cost_bounded_work(void **state)
{
    struct manager *m = *state;
    struct stamp last = store_last_stamp(m->store);
    memset(m->alive, 0, sizeof m->alive);
    beat(m, &led_by_2);
    write_much(m, 1000);
    manager_pass(m, VOTE_SUSPECT * 3 / 4);
    manager_forget(m);
    ask_for_vote(m, 6, last, true);
    uint32_t batch = records_to(m, 3);
    assert_in_range(batch, 1, 200);
    for (int i = 0; i < 10; i++)
        ask_for_vote(m, 6, last, true);
    assert_int_equal(records_to(m, 3), batch);
    last = manager_got(m, 3, MESSAGE_RECORD)->record.stamp;
    manager_forget(m);
    ask_for_vote(m, 6, last, true);
    assert_int_equal(stamp_compare(m->sent[0].message.record.before, last), 0);
}

/* Node 3 gets this replica's vote in one view after another, and never wins in time. */
static void election_timeout_backs_off(void **state)
{
    struct manager *m = *state;
    memset(m->alive, 0, sizeof m->alive);
    beat(m, &led_by_2);
    for (uint64_t number = 6; number < 9; number++) {
        manager_pass(m, VOTE_SUSPECT * 9 / 10 << (number > 7));
        ask_for_vote(m, number, store_last_stamp(m->store), false);
    }
    manager_forget(m);
    manager_pass(m, 3 * VOTE_SUSPECT);
    assert_null(manager_got(m, 3, MESSAGE_FLUSH));
    manager_pass(m, 2 * VOTE_SUSPECT);
    assert_non_null(manager_got(m, 3, MESSAGE_FLUSH));
}

int starvation_run(void)
{
#define TEST(name)   cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define VOTING(name) cmocka_unit_test_setup_teardown(name, set_up_voting, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(one_stall_changes_no_timeout),
        TEST(timeout_grows_with_stalls_and_is_bounded),
        TEST(timeout_shrinks_after_the_load),
        TEST(crash_under_load_is_detected_at_once),
        TEST(connections_that_time_out_are_no_crashes),
        TEST(starved_primary_is_patient_with_others),
        TEST(many_short_stalls_prepare_for_a_long_one),
        TEST(own_stall_ends_no_session),
        TEST(backup_is_patient_with_starved_primary),
        TEST(backup_is_as_patient_as_its_primary),
        TEST(new_view_keeps_the_margin_of_its_primary),
        VOTING(voter_is_patient_with_starved_primary),
        VOTING(vote_requests_cost_bounded_work),
        VOTING(election_timeout_backs_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
