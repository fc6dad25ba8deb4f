/* SPDX-License-Identifier: MIT
 *
 * layout_test.c: what a file costs in requests, extents and chunks.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/chunk/private.h"
#include "core/fs/snapshots.h"
#include "world.h"

#define PAGE  ((size_t)PAGE_BYTES)
#define PAGES 64u /* one chunk */
#define SIZE  (PAGES * PAGE)

static const struct cold_policy coded = {.kind = COLD_RS, .data = 2, .parity = 1};
static const struct cold_policy in_s3 = {.kind = COLD_S3, .store = "a"};

static struct world world, *const w = &world;
static uint8_t data[SIZE], got[SIZE];
static uint64_t ino;

/* A file of one chunk, still in the log. */
static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < SIZE; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    ino = world_file(w, "file");
    world_write(w, ino, 0, (struct bytes){data, SIZE});
    return 0;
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
    memset(got, 0xee, SIZE);
    assert_int_equal(world_do(w, (struct fs_op){.code = FS_READ, .ino = ino, .length = SIZE}, got),
                     OK);
    assert_true(memcmp(got, data, SIZE) == 0);
}

static void overwrite(size_t page)
{
    memset(data + page * PAGE, data[page * PAGE] + 1, PAGE);
    world_write(w, ino, page * PAGE, (struct bytes){data + page * PAGE, PAGE});
}

/* Every third page goes to a second chunk: 43 extents. */
static void fragment(void)
{
    world_settle(w);
    for (size_t page = 1; page < PAGES; page += 3)
        overwrite(page);
}

static void snapshot(enum fs_code code)
{
    struct fs_op op = {.code = code, .ino = FS_SNAPSHOTS_INO, .name = bytes_from("s")};
    assert_int_equal(world_do(w, op, NULL), OK);
}

/* --- merged reads --- */

static void count_down(struct store_read *read)
{
    read->count = 0;
}

static bool is_over(void *ctx)
{
    return ((struct store_read *)ctx)->count == 0;
}

static uint32_t requests_under_way(void)
{
    uint32_t count = 0;
    for (const struct chunk_call *call = TAILQ_FIRST(&w->keeper->client.calls); call;
         call = TAILQ_NEXT(call, link))
        count++;
    return count;
}

/* The requests with which a read of the whole file begins; a long one would fill its window. */
static uint32_t requests_to_servers(void)
{
    const struct store_range ranges[] = {
        {.block = {OBJECT_BLOCK, ino, 0}, .length = BLOCK_SIZE, .into = got},
        {.block = {OBJECT_BLOCK, ino, 1}, .length = BLOCK_SIZE, .into = got + SIZE / 2}};
    struct store_read read = {.at = STAMP_MAX, .ranges = ranges, .count = 2, .done = count_down};
    uint32_t before = requests_under_way();
    assert_false(chunk_read(w->store, &read, false));
    uint32_t requests = requests_under_way() - before;
    assert_true(sim_run_until(w->sim, is_over, &read, FAILOVER));
    assert_int_equal(read.err, OK);
    reads();
    return requests;
}

static void neighbours_share_a_request_to_a_server(void **state)
{
    (void)state;
    fragment();
    world_settle(w);
    assert_int_equal(requests_to_servers(), 2);
    w->cold = coded;
    world_settle(w);
    assert_int_equal(world_chunk(w, ino, 0).encoding, CHUNK_CODED);
    assert_int_equal(requests_to_servers(), 2);
}

static void (*begin_call)(struct buckets *buckets, struct bucket_call *call);
static uint32_t get_count;

static void count_gets(struct buckets *buckets, struct bucket_call *call)
{
    get_count += call->op == BUCKET_GET;
    begin_call(buckets, call);
}

static void neighbours_share_a_request_to_s3(void **state)
{
    (void)state;
    fragment();
    w->cold = in_s3;
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
    begin_call = w->buckets.buckets.begin;
    w->buckets.buckets.begin = count_gets;
    reads();
    assert_int_equal(get_count, 2);
}

/* D4 */
static void damage_to_a_dead_page_fails_no_read(void **state)
{
    char key[BUCKET_KEY_MAX];
    (void)state;
    fragment();
    w->cold = in_s3;
    world_settle(w);
    struct chunk_record record = world_chunk(w, ino, 0);
    bucket_key(w->keeper->client.volume, (struct chunk_name){record.id, record.object}, key);
    sim_s3_find(&w->s3, "a", key)->data[(size_t)4 * CHUNK_FRAME] ^= 1;
    reads();
}

/* --- defragmentation --- */

static bool count_extent(void *ctx, const struct extent *extent, struct stamp stamp)
{
    (void)extent;
    (void)stamp;
    ++*(uint32_t *)ctx;
    return true;
}

static uint32_t extents(void)
{
    const struct extent_range all = {ino, 0, PAGES - 1, STAMP_MAX};
    uint32_t count = 0;
    assert_int_equal(extents_scan(w->store, &all, count_extent, &count), OK);
    return count;
}

static void defragments(void)
{
    w->keeper->options.site.limits.small_pages = 20;
}

static void a_fragmented_file_becomes_one_extent(void **state)
{
    uint64_t bytes;
    (void)state;
    fragment();
    defragments();
    w->replica_away = true; /* K10 */
    world_settle(w);
    assert_int_equal(extents(), 43);
    w->replica_away = false;
    world_settle(w);
    assert_int_equal(extents(), 1);
    assert_int_equal(world_copies(w, &bytes), COPIES);
    assert_int_equal(bytes, COPIES * (COPY_HEADER + PAGES * CHUNK_FRAME));
    reads();
}

/* DF1 */
static void a_new_primary_defragments_without_a_write(void **state)
{
    (void)state;
    fragment();
    world_settle(w);
    assert_int_equal(extents(), 43);
    w->reign++;
    defragments();
    world_settle(w);
    assert_int_equal(extents(), 1);
    reads();
}

/* DF2 */
static void few_writes_rewrite_no_large_extent(void **state)
{
    (void)state;
    defragments();
    world_settle(w);
    uint64_t first = world_chunk(w, ino, 0).id;
    overwrite(40);
    world_settle(w);
    overwrite(42);
    world_settle(w);
    assert_int_equal(extents(), 3);
    assert_int_equal(world_copies(w, NULL), 2 * COPIES);
    assert_int_equal(world_chunk(w, ino, 0).id, first);
    reads();
}

/* DF3 */
static void what_a_snapshot_holds_is_not_defragmented(void **state)
{
    (void)state;
    world_settle(w);
    snapshot(FS_MKDIR);
    fragment();
    defragments();
    world_settle(w);
    assert_int_equal(extents(), 43);
    snapshot(FS_RMDIR);
    sim_advance(w->sim, 60 * w->keeper->options.site.limits.rest_ns);
    world_settle(w);
    assert_int_equal(extents(), 1);
}

/* DF3. Another file gets the first page, as a clone would. */
static void a_shared_chunk_is_not_defragmented(void **state)
{
    const uint64_t other = world_file(w, "other");
    (void)state;
    world_write(w, other, 0, (struct bytes){data, PAGE});
    fragment();
    struct chunk_record before = world_chunk(w, ino, 0), after = before;
    struct chunk_writes writes = {.arena = &w->arena};
    after.live++;
    chunk_writes_delete(&writes, (struct object_key){OBJECT_BLOCK, other, 0});
    chunk_writes_extent(&writes, &(struct extent){.ino = other, .pages = 1, .chunk = before.id});
    chunk_writes_record(&writes, &before, &after);
    assert_int_equal(replica_commit_exactly(w->replica, &writes.set), OK);
    defragments();
    world_settle(w);
    assert_int_equal(extents(), 43);
}

static bool is_defragmenting(void *ctx)
{
    const struct job *job = ((struct world *)ctx)->keeper->jobs;
    return job->kind == JOB_DEFRAGMENTS;
}

/* K4 */
static void changes_during_defragmentation_stay(void **state)
{
    (void)state;
    fragment();
    defragments();
    assert_true(sim_run_until(w->sim, is_defragmenting, w, 4 * FAILOVER));
    w->stable = (struct stamp){.time = 1}; /* the job reads, and then waits (K1) */
    overwrite(2);
    overwrite(40);
    world_truncate(w, ino, SIZE - PAGE);
    world_truncate(w, ino, SIZE);
    memset(data + SIZE - PAGE, 0, PAGE);
    assert_true(is_defragmenting(w));
    w->stable = STAMP_ZERO;
    world_settle(w);
    assert_in_range(extents(), 1, 7);
    reads();
}

/* --- snapshots of the log: K11 --- */

static void begin_as_log(void)
{
    w->logs = true;
    w->reign++;
}

static void switch_with_a_snapshot(void)
{
    snapshot(FS_MKDIR);
    world_settle(w);
    w->logs = false;
    world_settle(w);
}

static void a_truncated_block_migrates_after_its_snapshot(void **state)
{
    (void)state;
    begin_as_log();
    world_write(w, ino, SIZE, (struct bytes){data, 2 * PAGE});
    switch_with_a_snapshot();
    world_truncate(w, ino, SIZE + PAGE);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
    snapshot(FS_RMDIR);
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    reads();
}

static void what_a_snapshot_holds_migrates_after_it(void **state)
{
    (void)state;
    begin_as_log();
    world_write(w, ino, SIZE, (struct bytes){data, PAGE});
    switch_with_a_snapshot();
    assert_int_equal(world_copies(w, NULL), 0);
    world_write(w, ino, SIZE, (struct bytes){data, PAGE});
    world_settle(w);
    assert_int_equal(world_check(w), 2);
    snapshot(FS_RMDIR);
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    reads();
}

static void a_snapshot_does_not_hold_the_backlog_up(void **state)
{
    (void)state;
    snapshot(FS_MKDIR);
    world_settle(w);
    assert_int_equal(world_check(w), 0);
}

static void a_busy_block_hides_none_behind_those_that_stay(void **state)
{
    const uint64_t last = 4200, block = (uint64_t)BLOCK_SIZE;
    struct object_version version;
    (void)state;
    begin_as_log();
    for (uint64_t i = 2; i < last; i++) {
        world_write(w, ino, i * block, (struct bytes){data, 1});
        if (i % 256 == 0)
            sim_advance(w->sim, FAILOVER);
    }
    switch_with_a_snapshot();
    w->keeper->options.site.limits.rest_ns = 0;
    world_write(w, ino, last * block, (struct bytes){data, 1});
    for (uint32_t i = 0; i < 100; i++) {
        world_write(w, ino, block, (struct bytes){data + block, PAGE});
        sim_advance(w->sim, MS);
    }
    assert_int_equal(
        store_get(w->store, (struct object_key){OBJECT_BLOCK, ino, last}, STAMP_MAX, &version), OK);
    assert_false(version.present);
    world_settle(w);
    assert_int_equal(world_check(w), last - 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(neighbours_share_a_request_to_a_server),
        TEST(neighbours_share_a_request_to_s3),
        TEST(damage_to_a_dead_page_fails_no_read),
        TEST(a_fragmented_file_becomes_one_extent),
        TEST(a_new_primary_defragments_without_a_write),
        TEST(few_writes_rewrite_no_large_extent),
        TEST(what_a_snapshot_holds_is_not_defragmented),
        TEST(a_shared_chunk_is_not_defragmented),
        TEST(changes_during_defragmentation_stay),
        TEST(what_a_snapshot_holds_migrates_after_it),
        TEST(a_truncated_block_migrates_after_its_snapshot),
        TEST(a_snapshot_does_not_hold_the_backlog_up),
        TEST(a_busy_block_hides_none_behind_those_that_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
