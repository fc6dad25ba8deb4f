/* SPDX-License-Identifier: MIT
 *
 * history_test.c: a state transfer brings the old versions along (replicate.h, T5), against a model
 * of every commit.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "pair.h"

#define HOUR UINT64_C(3600000000000)

static const struct version_policy keep = {.keep_ns = HOUR};
static struct stamp stamps[HISTORY]; /* of the commits */

static void begin(struct pair *p, uint64_t seed)
{
    pair_new(p, seed);
    p->from.options.policy = p->to.options.policy = keep;
    store_set_policy(p->from.store, keep);
    store_set_policy(p->to.store, keep);
    p->hold = true;
}

static void commit(struct pair *p, uint32_t count)
{
    while (count--) {
        pair_commits(p, 1);
        stamps[p->from.commits] = store_last_stamp(p->from.store);
    }
}

/* Exactly the states from that of the commit `first` on can be read. */
static void assert_history(struct pair *p, uint32_t first)
{
    for (uint32_t i = 1; i <= p->from.commits; i++) {
        p->to.at = (struct stamp){stamps[i].time, UINT32_MAX};
        assert_int_equal(store_readable(p->to.store, p->to.at), i >= first);
        for (uint32_t what = i % 3; i >= first && what < SMALLS + BLOCKS; what += 3) {
            enum err err = OK;
            if (!world_same(&p->to, &p->from.history[i], what, &err))
                fail_msg("object %u is not as it was after commit %u (%s)", what, i, err_name(err));
        }
    }
    p->to.at = STAMP_ZERO;
}

static void crash(struct pair *p)
{
    assert_true(world_sync(&p->to));
    world_die(&p->to, true);
    pair_open_to(p);
}

static void every_state_comes_along_and_stays(void **state)
{
    (void)state;
    uint32_t parts = 0;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct pair p;
        begin(&p, seed);
        for (uint32_t count = 300; count; count /= 10) {
            commit(&p, count);
            assert_true(pair_repair(&p, 4));
            assert_history(&p, 1);
            crash(&p);
            assert_history(&p, 1);
            store_check(p.to.store);
        }
        parts += p.parts;
        pair_free(&p);
    }
    assert_true(parts > 0);
}

/* The newest versions are the same on both, so only the hashes of the old ones can tell. */
static void a_copy_without_history_gets_it_later(void **state)
{
    (void)state;
    struct pair p;
    begin(&p, 4);
    commit(&p, 100);
    store_set_policy(p.from.store, (struct version_policy){0});
    store_set_policy(p.to.store, (struct version_policy){0});
    struct store_pin pins[100];
    for (uint32_t i = 0; i < 100; i++)
        store_pin(p.from.store, stamps[i + 1], &pins[i]);
    assert_true(pair_repair(&p, 4));
    store_set_policy(p.from.store, keep);
    store_set_policy(p.to.store, keep);
    for (uint32_t i = 0; i < 100; i++)
        store_unpin(p.from.store, &pins[i]);
    assert_history(&p, 100);
    assert_true(pair_repair(&p, 4));
    assert_history(&p, 1);
    pair_free(&p);
}

static void a_copy_claims_no_more_than_its_source(void **state)
{
    (void)state;
    struct pair p;
    begin(&p, 5);
    store_set_policy(p.from.store, (struct version_policy){0});
    commit(&p, 50);
    store_set_policy(p.from.store, keep);
    commit(&p, 50);
    uint32_t first = 1;
    while (!store_readable(p.from.store, stamps[first]))
        first++;
    assert_in_range(first, 40, 50);
    assert_true(pair_repair(&p, 4));
    crash(&p);
    assert_history(&p, first);
    pair_free(&p);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_state_comes_along_and_stays),
        cmocka_unit_test(a_copy_without_history_gets_it_later),
        cmocka_unit_test(a_copy_claims_no_more_than_its_source),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
