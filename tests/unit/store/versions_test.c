/* SPDX-License-Identifier: MIT
 *
 * versions_test.c: a store that keeps versions for a while, against a model of every commit: what
 * it says to be readable is as it was, and it says so of all that the policy keeps.
 */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "world.h"

#define S    UINT64_C(1000000000)
#define KEEP (40 * S)

static struct stamp stamps[HISTORY]; /* of the commits */
static uint64_t ended;               /* when the world before this one did */

static void must_open(struct world *w)
{
    struct store_error error = {""};
    enum err err = world_open(w, &error);
    if (err)
        fail_msg("open: %s: %s", err_name(err), error.text);
    uint64_t now = w->env->ops->wall_ns(w->env);
    if (now < ended)
        sim_advance(w->sim, ended - now); /* a new world's clock begins anew, this one goes on */
}

static uint64_t wall(const struct world *w)
{
    return w->env->ops->wall_ns(w->env);
}

static void some_commits(struct world *w, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        while (!store_has_room(w->store) && sim_step(w->sim))
            ;
        assert_int_equal(world_commit(w), OK);
        stamps[w->commits] = store_last_stamp(w->store);
        sim_advance(w->sim, world_random(w) % (S / 4));
    }
}

/* The objects as they were after commit j. */
static void was(struct world *w, uint32_t j)
{
    struct store_pin pin;
    store_pin(w->store, stamps[j], &pin); /* reading takes time */
    w->at = stamps[j];
    for (uint32_t what = 0; what < SMALLS + BLOCKS; what++) {
        enum err err = OK;
        if (!world_same(w, &w->history[j], what, &err))
            fail_msg("object %u is not as it was after commit %u of %u (%s)", what, j, w->commits,
                     err_name(err));
    }
    w->at = STAMP_ZERO;
    store_unpin(w->store, &pin);
}

/* How many commits can be gone back to. */
static uint32_t look_back(struct world *w)
{
    uint32_t readable = 0;
    for (uint32_t j = w->commits; j > 0 && store_readable(w->store, stamps[j]); j--) {
        readable++;
        if (world_random(w) % 4 == 0)
            was(w, j);
    }
    return readable;
}

/* Those of the last KEEP: the clock has gone on since, a little. */
static uint32_t recent(const struct world *w)
{
    uint64_t now = wall(w);
    uint32_t count = 0;
    for (uint32_t j = w->commits; j > 0 && stamp_wall_ns(stamps[j]) + KEEP > now + S; j--)
        count++;
    return count;
}

static void cleaned(struct store_sync *sync, enum err err)
{
    assert_int_equal(err, OK);
    sync->lsn = UINT64_MAX;
}

static bool is_cleaned(void *ctx)
{
    return ((struct store_sync *)ctx)->lsn == UINT64_MAX;
}

static void clean(struct world *w)
{
    struct store_sync sync = {.done = cleaned};
    store_clean(w->store, &sync);
    assert_true(sim_run_until(w->sim, is_cleaned, &sync, 600 * S));
}

/* The power fails: what was not durable did not happen. */
static void crash(struct world *w)
{
    assert_true(world_sync(w));
    some_commits(w, 3);
    ended = wall(w);
    world_die(w, true);
    must_open(w);
    while (stamp_compare(store_last_stamp(w->store), stamps[w->commits]) != 0)
        assert_true(--w->commits >= w->acked);
    w->now = w->history[w->commits];
    world_verify(w);
}

static void earlier_states_stay(void **state)
{
    (void)state;
    const char *text = getenv("PACTFS_TEST_ROUNDS");
    uint64_t seeds = text ? strtoul(text, NULL, 10) : 8;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct world w;
        ended = 0;
        world_new(&w, seed);
        w.options.policy.keep_ns = KEEP;
        must_open(&w);
        for (int i = 0; i < 24; i++) {
            some_commits(&w, 40);
            assert_true(look_back(&w) >= recent(&w));
            world_verify(&w);
            if (world_random(&w) % 3 == 0)
                clean(&w);
            if (world_random(&w) % 3 == 0)
                crash(&w);
            if (world_random(&w) % 6 == 0)
                sim_run_idle(w.sim, KEEP / 2);
            assert_true(look_back(&w) >= recent(&w));
            store_check(w.store);
        }
        ended = wall(&w);
        assert_int_equal(world_close(&w), OK);
        must_open(&w);
        assert_true(look_back(&w) >= recent(&w));
        world_free(&w);
    }
}

/* Of an index that is made again only the newest state is known to be whole. */
static void a_new_index_begins_anew(void **state)
{
    (void)state;
    struct world w;
    world_new(&w, 30);
    w.options.policy.keep_ns = KEEP;
    must_open(&w);
    some_commits(&w, 100);
    assert_int_equal(world_close(&w), OK);
    w.options.rebuild_index = true;
    must_open(&w);
    world_verify(&w);
    assert_int_equal(look_back(&w), 1);
    some_commits(&w, 50);
    assert_int_equal(look_back(&w), 51);
    world_free(&w);
}

static void a_policy_holds_from_when_it_came(void **state)
{
    (void)state;
    struct world w;
    struct object_version version;
    world_new(&w, 31);
    must_open(&w);
    some_commits(&w, 100);
    assert_int_equal(look_back(&w), 1);
    store_set_policy(w.store, (struct version_policy){.keep_ns = KEEP});
    assert_true(look_back(&w) < 20); /* what nobody has replaced since */
    uint32_t since = w.commits;
    some_commits(&w, 50);
    assert_true(look_back(&w) >= 50);
    assert_true(stamp_compare(store_earliest(w.store), stamps[since]) <= 0);
    store_set_policy(w.store, (struct version_policy){0});
    assert_int_equal(look_back(&w), 1);
    assert_int_equal(store_get(w.store, world_small(0), stamps[since], &version),
                     ERR_SNAPSHOT_GONE);
    assert_int_equal(stamp_compare(store_earliest(w.store), store_last_stamp(w.store)), 0);
    world_free(&w);
}

static uint64_t live(struct world *w)
{
    struct store_status status;
    store_status(w->store, &status);
    return status.live_bytes;
}

static void what_is_too_old_gives_its_space_back(void **state)
{
    (void)state;
    struct world w;
    world_new(&w, 32);
    w.options.policy.keep_ns = KEEP;
    must_open(&w);
    some_commits(&w, 150);
    uint64_t kept = live(&w);
    sim_advance(w.sim, 3 * KEEP);
    clean(&w);
    assert_true(live(&w) < kept / 2);
    assert_int_equal(look_back(&w), 1);
    world_verify(&w);
    assert_true(sim_run_idle(w.sim, 3 * KEEP)); /* nothing is looked for that cannot be there */
    world_free(&w);
}

/* A volume that is never at rest. */
static void what_is_too_old_goes_beside_commits(void **state)
{
    (void)state;
    struct world w;
    uint64_t most = 0;
    world_new(&w, 33);
    w.options.policy.keep_ns = 2 * S;
    must_open(&w);
    for (int i = 0; i < 3000; i++) {
        while (!store_has_room(w.store) && sim_step(w.sim))
            ;
        assert_int_equal(world_commit(&w), OK);
        sim_advance(w.sim, S / 10);
        if (i == 1000)
            most = live(&w);
    }
    assert_true(live(&w) < most + most / 2);
    world_verify(&w);
    world_free(&w);
}

/* V3 of the cleaner: an old version that was moved lies behind the deletion that hides it, and may
 * outlive it there. */
static void nothing_comes_back_from_the_log(void **state)
{
    (void)state;
    for (uint64_t seed = 100; seed < 110; seed++) {
        struct world w;
        ended = 0;
        world_new(&w, seed);
        w.options.policy.keep_ns = KEEP;
        must_open(&w);
        for (int round = 0; round < 4; round++) {
            some_commits(&w, 60);
            clean(&w);
            clean(&w);
            sim_advance(w.sim, 2 * KEEP); /* nobody needs the old ones any more */
            some_commits(&w, 10);
            clean(&w);
            clean(&w);
            ended = wall(&w);
            assert_int_equal(world_close(&w), OK);
            w.options.rebuild_index = true;
            must_open(&w);
            w.options.rebuild_index = false;
            world_verify(&w);
        }
        world_free(&w);
    }
}

/* --- versions that stay for their number: numbered.c --- */

#define FILE_INO  500u
#define FILE_LAST 3u

static bool number_of(struct bytes inode, struct store_number *out)
{
    if (inode.len == 1)
        *out = (struct store_number){.number = inode.data[0]};
    return inode.len == 1;
}

/* `ago`: as when it comes from another replica, or is applied after a pause. */
static void put(struct world *w, struct write write, uint64_t ago)
{
    const struct write_set set = {&write, 1};
    uint64_t lsn;
    while (!store_has_room(w->store) && sim_step(w->sim))
        ;
    struct stamp stamp = hlc_next(&w->clock, wall(w) - ago);
    stamp.node = w->options.node;
    w->clock.last = stamp;
    assert_int_equal(store_commit(w->store, &set, stamp, false, &lsn), OK);
}

static void fill_file(struct world *w, uint8_t text, uint64_t ago)
{
    uint8_t bytes[PAGE_BYTES];
    memset(bytes, text, sizeof bytes);
    put(w,
        (struct write){.action = WRITE_PAGES,
                       .key = {OBJECT_BLOCK, FILE_INO, 0},
                       .value = {bytes, sizeof bytes},
                       .pages = 1},
        ago);
}

static void number_file(struct world *w, uint8_t number, uint64_t ago)
{
    put(w,
        (struct write){
            .action = WRITE_PUT, .key = {OBJECT_INODE, FILE_INO, 0}, .value = {&number, 1}},
        ago);
}

struct reading {
    struct store_read read;
    bool over;
};

static void read_over(struct store_read *read)
{
    ((struct reading *)read)->over = true;
}

static bool is_over(void *ctx)
{
    return ((struct reading *)ctx)->over;
}

/* How many there are; each is as it was, the latest first. */
static uint32_t numbered(struct world *w, uint8_t latest)
{
    struct stamp moments[NUMBERED_MOST];
    uint32_t count = store_numbered(w->store, FILE_INO, moments);
    for (uint32_t i = 0; i < count; i++) {
        uint8_t text = 0;
        struct store_pin pin;
        store_pin(w->store, moments[i], &pin);
        struct store_range range = {
            .block = {OBJECT_BLOCK, FILE_INO, 0}, .length = 1, .into = &text};
        struct reading reading = {
            .read = {.at = moments[i], .ranges = &range, .count = 1, .done = read_over}};
        if (!store_read(w->store, &reading.read))
            assert_true(sim_run_until(w->sim, is_over, &reading, 600 * S));
        assert_int_equal(reading.read.err, OK);
        assert_int_equal(text, latest - i);
        store_unpin(w->store, &pin);
    }
    return count;
}

static void keep_numbers(struct world *w, uint64_t seed)
{
    ended = 0;
    world_new(w, seed);
    w->options.policy =
        (struct version_policy){.keep_ns = KEEP, .last = FILE_LAST, .number = number_of};
    must_open(w);
}

/* A replica that was away, or a cell that was switched off, applies what is older than KEEP. */
static void numbers_stay_also_when_they_come_late(void **state)
{
    (void)state;
    struct world w;
    keep_numbers(&w, 40);
    for (uint8_t number = 1; number <= 5; number++) {
        fill_file(&w, number, 100 * KEEP);
        number_file(&w, number, 100 * KEEP);
    }
    assert_int_equal(numbered(&w, 5), FILE_LAST);
    clean(&w);
    sim_advance(w.sim, 3 * KEEP);
    clean(&w);
    assert_int_equal(numbered(&w, 5), FILE_LAST);
    world_free(&w);
}

/* The cleaner moves blocks to where a new index does not look for them: the number would be there
 * without them, or with what they held before. */
static void a_new_index_shows_no_other_version(void **state)
{
    (void)state;
    for (uint64_t seed = 41; seed < 45; seed++) {
        struct world w;
        keep_numbers(&w, seed);
        for (uint8_t number = 1; number <= 2; number++) {
            fill_file(&w, number, 0);
            some_commits(&w, 150);
            number_file(&w, number, 0);
        }
        sim_advance(w.sim, 3 * KEEP);
        some_commits(&w, 150);
        sim_advance(w.sim, 3 * KEEP);
        fill_file(&w, 3, 0);
        number_file(&w, 3, 0);
        clean(&w);
        assert_int_equal(numbered(&w, 3), 3);
        ended = wall(&w);
        assert_int_equal(world_close(&w), OK);
        w.options.rebuild_index = true;
        must_open(&w);
        assert_int_equal(numbered(&w, 3), 1);
        world_verify(&w);
        world_free(&w);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(earlier_states_stay),
        cmocka_unit_test(a_new_index_begins_anew),
        cmocka_unit_test(a_policy_holds_from_when_it_came),
        cmocka_unit_test(what_is_too_old_gives_its_space_back),
        cmocka_unit_test(what_is_too_old_goes_beside_commits),
        cmocka_unit_test(nothing_comes_back_from_the_log),
        cmocka_unit_test(numbers_stay_also_when_they_come_late),
        cmocka_unit_test(a_new_index_shows_no_other_version),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
