/* SPDX-License-Identifier: MIT
 *
 * returning_test.c: the return to data = log, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/base/chance.h"
#include "core/chunk/direct.h"
#include "core/chunk/returning.h"
#include "core/fs/snapshots.h"
#include "world.h"

#define PAGE   ((size_t)PAGE_BYTES)
#define PAGES  256u /* four chunks */
#define SIZE   (PAGES * PAGE - 100)
#define BLOCKS (PAGES / BLOCK_PAGES)

static struct world world, *const w = &world;
static uint8_t data[SIZE], got[SIZE];
static uint64_t ino;

static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < SIZE; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    ino = world_file(w, "file");
    world_write(w, ino, 0, (struct bytes){data, SIZE});
    world_settle(w);
    return world_check(w) != 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_check(w);
    world_free(w);
    return 0;
}

static void reads(uint64_t txn)
{
    struct fs_op op = {.code = FS_READ, .ino = ino, .length = SIZE, .txn = txn};
    memset(got, 0xee, SIZE);
    assert_int_equal(world_do(w, op, got), OK);
    assert_true(memcmp(got, data, SIZE) == 0);
}

static bool has_returned(void *ctx)
{
    return chunk_keeper_has_returned(((struct world *)ctx)->keeper);
}

/* RL4: nothing is left at the first moment at which the keeper says so. */
static void ends(void)
{
    assert_true(sim_run_until(w->sim, has_returned, w, 30 * FAILOVER));
    assert_int_equal(world_copies(w, NULL), 0);
    assert_int_equal(w->s3.count, 0);
    reads(0);
}

static struct chunk_return stalls(void)
{
    struct chunk_return state;
    assert_false(sim_run_until(w->sim, has_returned, w, 8 * FAILOVER));
    assert_true(chunk_keeper_return(w->keeper, &state) && state.counted);
    return state;
}

static void all_data_returns_and_can_migrate_again(void **state)
{
    (void)state;
    world_write(w, world_file(w, "sparse"), UINT64_C(1) << 40, (struct bytes){data, 3 * PAGE});
    world_settle(w);
    w->returns = true;
    ends();
    assert_int_equal(chunk_direct_least(w->keeper), 0); /* RL1 */
    world_write(w, ino, 0, (struct bytes){data, SIZE});
    world_settle(w);
    assert_int_equal(world_check(w), BLOCKS + 1);
    w->returns = false;
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    reads(0);
}

static void cold_data_returns_without_a_conversion(void **state)
{
    struct chunk_status before, after;
    (void)state;
    w->cold = (struct cold_policy){.kind = COLD_S3, .store = "a"};
    world_settle(w);
    assert_int_equal(w->s3.count, 4);
    chunk_keeper_status(w->keeper, &before);
    w->cold = (struct cold_policy){0};
    w->returns = w->replica_away = true;
    assert_string_equal(stalls().obstacle, "a replica is down"); /* RL3 */
    assert_int_equal(world_check(w), 0);
    w->replica_away = false;
    ends();
    chunk_keeper_status(w->keeper, &after);
    assert_int_equal(after.transcoded, before.transcoded);
}

/* RL2. Reads from S3 are slow, so the writes overtake them. */
static void writes_and_failovers_during_the_return_lose_nothing(void **state)
{
    struct chance chance;
    (void)state;
    chance_seed(&chance, 3);
    w->cold = (struct cold_policy){.kind = COLD_S3, .store = "a"};
    world_settle(w);
    w->returns = true;
    for (uint32_t step = 0; step < 100; step++) {
        size_t at = (size_t)chance_below(&chance, PAGES - 1) * PAGE;
        memset(data + at, (int)step, PAGE);
        world_write(w, ino, at, (struct bytes){data + at, PAGE});
        w->reign += step == 15;
        sim_advance(w->sim, MS);
    }
    ends();
}

static void the_chunks_of_a_snapshot_stay_and_are_repaired(void **state)
{
    struct fs_op snapshot = {.code = FS_MKDIR, .ino = FS_SNAPSHOTS_INO, .name = bytes_from("s")};
    struct chunk_record record = world_chunk(w, ino, 0);
    struct copy_files files = world_files(w, record.copies[0].node);
    (void)state;
    assert_int_equal(world_do(w, snapshot, NULL), OK);
    uint64_t earlier = FS_TXN_SNAPSHOT | w->request.stamp.time;
    w->returns = true;
    struct chunk_tally left = stalls().left;
    assert_true(left.live_bytes == 0 && left.records == 4);
    assert_int_equal(world_check(w), BLOCKS);
    assert_int_equal(copy_delete(&files, (struct chunk_name){record.id, record.id}), OK);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 4 * COPIES);
    reads(earlier);
    snapshot.code = FS_RMDIR;
    assert_int_equal(world_do(w, snapshot, NULL), OK);
    ends();
}

/* RL3 */
static void an_unreadable_chunk_stays_and_holds_no_other_up(void **state)
{
    struct chunk_record record = world_chunk(w, ino, 0);
    (void)state;
    for (uint32_t i = 0; i < COPIES; i++) {
        struct copy_files files = world_files(w, record.copies[i].node);
        assert_int_equal(copy_delete(&files, (struct chunk_name){record.id, record.id}), OK);
    }
    w->returns = true;
    struct chunk_return stalled = stalls();
    assert_int_equal(stalled.left.live_bytes, record.length);
    assert_string_equal(stalled.obstacle, "some chunks cannot be read");
    world_write(w, ino, 0, (struct bytes){data, record.length});
    ends();
}

/* RL4 */
static void the_end_waits_for_a_server_that_is_away(void **state)
{
    struct server *away = &w->servers[world_chunk(w, ino, 0).copies[0].node - 1];
    (void)state;
    away->deaf = w->returns = true;
    assert_int_equal(stalls().left.records, 0);
    away->deaf = false;
    ends();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(all_data_returns_and_can_migrate_again),
        TEST(cold_data_returns_without_a_conversion),
        TEST(writes_and_failovers_during_the_return_lose_nothing),
        TEST(the_chunks_of_a_snapshot_stay_and_are_repaired),
        TEST(an_unreadable_chunk_stays_and_holds_no_other_up),
        TEST(the_end_waits_for_a_server_that_is_away),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
