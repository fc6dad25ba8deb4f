/* SPDX-License-Identifier: MIT
 *
 * edit_test.c: ED1 and ED2 of core/cell/edit.c, with a simulated registry that misses its
 * deadline.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "sim/registry/registry.h"

#define KEY         "volumes/home"
#define DEADLINE_NS (1000 * CELL_MS)
#define ENDED_NS    (2 * (CELL_REGISTRY_MS * CELL_MS))

enum { SELF, RIVAL, NODES };

struct creation {
    struct edit edit;
    const char *value;
    bool unconditional;
    unsigned ends;
    enum err err;
};

static struct sim *sim;
static struct sim_registry *service;
static struct plane planes[NODES];
static struct creation *creations[NODES];

static int set_up(void **state)
{
    (void)state;
    sim = sim_new(1, NULL);
    service = sim_registry_new(sim, &(struct sim_registry_options){.deadline_ns = DEADLINE_NS});
    for (uint32_t i = 0; i < NODES; i++) {
        planes[i].env = sim_env_add(sim, NULL);
        planes[i].registry = sim_registry_open(service, planes[i].env, i);
        creations[i] = NULL;
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    sim_registry_free(service);
    sim_free(sim);
    for (uint32_t i = 0; i < NODES; i++)
        free(creations[i]);
    return 0;
}

/* 0: the key does not exist. */
static uint64_t stored_revision(void)
{
    struct bytes value;
    uint64_t revision;
    return sim_registry_peek(service, KEY, &value, &revision) ? revision : 0;
}

static enum err make(struct edit *edit)
{
    const struct creation *creation = (struct creation *)edit;
    if (!creation->unconditional)
        edit_expect(edit, KEY, 0);
    edit_put_text(edit, KEY, creation->value);
    return OK;
}

static void done(struct edit *edit, enum err err)
{
    struct creation *creation = (struct creation *)edit;
    creation->ends++;
    creation->err = err;
}

/* Returns when the first attempt's deadline has passed. */
static void create(uint32_t node, bool unconditional)
{
    creations[node] = edit_new(sizeof(struct creation), &planes[node], make, done);
    creations[node]->edit.awaited = true;
    creations[node]->value = node == SELF ? "own" : "rival's";
    creations[node]->unconditional = unconditional;
    edit_begin(&creations[node]->edit);
    sim_advance(sim, DEADLINE_NS + CELL_MS);
}

static enum err outcome(void)
{
    sim_advance(sim, ENDED_NS);
    assert_int_equal(creations[SELF]->ends, 1);
    return creations[SELF]->err;
}

static enum err outcome_after_healing(void)
{
    sim_registry_cut(service, SELF, false, false);
    return outcome();
}

static void a_lost_request_is_sent_again(void **state)
{
    (void)state;
    sim_registry_cut(service, SELF, true, false);
    create(SELF, false);
    assert_int_equal(stored_revision(), 0);
    assert_int_equal(outcome_after_healing(), OK);
    assert_int_not_equal(stored_revision(), 0);
}

static void a_lost_answer_is_found_out(void **state)
{
    (void)state;
    sim_registry_cut(service, SELF, false, true);
    create(SELF, false);
    uint64_t first = stored_revision();
    assert_int_equal(outcome_after_healing(), OK);
    assert_int_equal(stored_revision(), first);
    assert_int_equal(creations[SELF]->edit.revision, first);
}

static void a_rivals_write_is_no_success(void **state)
{
    (void)state;
    sim_registry_cut(service, SELF, true, false);
    create(SELF, false);
    create(RIVAL, false);
    assert_int_not_equal(outcome_after_healing(), OK);
    assert_int_equal(stored_revision(), creations[RIVAL]->edit.revision);
}

static void an_unconditional_write_is_not_repeated(void **state)
{
    (void)state;
    sim_registry_cut(service, SELF, false, true);
    create(SELF, true);
    uint64_t first = stored_revision();
    assert_int_equal(outcome_after_healing(), ERR_TIMEOUT);
    assert_int_equal(stored_revision(), first);
}

static void a_long_outage_leaves_the_outcome_unknown(void **state)
{
    (void)state;
    sim_registry_cut(service, SELF, false, true);
    create(SELF, false);
    sim_registry_outage(service, true);
    assert_int_equal(outcome(), ERR_TIMEOUT);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_lost_request_is_sent_again), TEST(a_lost_answer_is_found_out),
        TEST(a_rivals_write_is_no_success), TEST(an_unconditional_write_is_not_repeated),
        TEST(a_long_outage_leaves_the_outcome_unknown)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
