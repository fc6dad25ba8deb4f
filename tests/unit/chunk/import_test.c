/* SPDX-License-Identifier: MIT
 *
 * import_test.c: the chunks of a volume that has moved here, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/chunk/overview.h"
#include "world.h"

#define PAGE  ((size_t)PAGE_BYTES)
#define PAGES 256u /* four chunks */
#define SIZE  (PAGES * PAGE - 100)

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

static void reads(void)
{
    struct fs_op op = {.code = FS_READ, .ino = ino, .length = SIZE};
    memset(got, 0xee, SIZE);
    assert_int_equal(world_do(w, op, got), OK);
    assert_true(memcmp(got, data, SIZE) == 0);
}

static struct chunk_overview overview(void)
{
    struct chunk_overview out;
    assert_true(chunk_keeper_overview(w->keeper, &out));
    return out;
}

static void silence_origin(bool deaf)
{
    for (uint32_t i = SERVERS; i < w->count; i++)
        w->servers[i].deaf = deaf;
}

static void needs_no_origin(void)
{
    sim_advance(w->sim, 60 * FAILOVER);
    assert_true(overview().current && !overview().counts.origin_bytes &&
                !overview().counts.missing);
    silence_origin(true);
    reads();
}

static void writes_and_failovers_during_the_import_lose_nothing(void **state)
{
    (void)state;
    world_move(w);
    for (size_t page = 1; page < PAGES; page += 13) {
        memset(data + page * PAGE, (int)page, PAGE + 7);
        world_write(w, ino, page * PAGE, (struct bytes){data + page * PAGE, PAGE + 7});
        reads();
        sim_advance(w->sim, page * MS / 2);
        w->reign++;
    }
    needs_no_origin();
}

static void fragments_are_imported_without_one_of_them(void **state)
{
    (void)state;
    w->cold = (struct cold_policy){.kind = COLD_RS, .data = 3, .parity = 1};
    world_settle(w);
    uint32_t first = world_chunk(w, ino, 100).copies[0].node, files = world_copies(w, NULL);
    world_move(w);
    w->servers[SERVERS + first - 1].deaf = true;
    needs_no_origin();
    assert_int_equal(overview().counts.coded_bytes, overview().counts.bytes);
    assert_int_equal(world_copies(w, NULL), 2 * files); /* OG2 */
}

static void a_silent_origin_is_awaited(void **state)
{
    (void)state;
    world_move(w);
    silence_origin(true);
    sim_advance(w->sim, 200 * FAILOVER);
    assert_int_equal(overview().counts.origin_bytes, PAGES * PAGE);
    silence_origin(false);
    needs_no_origin();
}

static void records_from_before_the_import_find_its_copies(void **state)
{
    struct arena arena;
    (void)state;
    arena_init(&arena);
    world_move(w);
    const struct chunk_record old = world_chunk(w, ino, 100);
    struct write undo = {.action = WRITE_PUT,
                         .key = chunk_key(CHUNK_RECORD_INO, old.id),
                         .value = chunk_record_encode(&old, &arena)};
    assert_int_equal(old.encoding, CHUNK_IN_ORIGIN);
    needs_no_origin();
    assert_int_equal(
        replica_commit_exactly(w->replica, &(struct write_set){.items = &undo, .count = 1}), OK);
    w->origin_keeps = false;
    w->reign++;
    needs_no_origin();
    arena_free(&arena);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(writes_and_failovers_during_the_import_lose_nothing),
        TEST(fragments_are_imported_without_one_of_them),
        TEST(a_silent_origin_is_awaited),
        TEST(records_from_before_the_import_find_its_copies),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
