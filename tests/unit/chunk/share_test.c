/* SPDX-License-Identifier: MIT
 *
 * share_test.c: copies that share chunks, in histories made by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/chunk/account.h"
#include "core/chunk/blocks.h"
#include "core/fs/call.h"
#include "core/fs/snapshots.h"
#include "core/store/identity.h"
#include "world.h"

#define PAGE  ((size_t)PAGE_BYTES)
#define SIZE  (64 * PAGE) /* one chunk */
#define ALL   (UINT64_C(1) << 31)
#define PUNCH 3u

static struct world world, *const w = &world;
static uint8_t data[FS_IO_MAX], got[FS_IO_MAX];
static uint64_t source, target;

/* The source is one chunk. */
static int set_up(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof data; i++)
        data[i] = (uint8_t)(1 + (i / PAGE * 31 + i) % 251);
    world_new(w);
    source = world_file(w, "source");
    target = world_file(w, "target");
    world_write(w, source, 0, (struct bytes){data, SIZE});
    world_settle(w);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_free(w);
    return 0;
}

static struct fs_op whole_copy(void)
{
    return (struct fs_op){.code = FS_COPY,
                          .cred.checked = true,
                          .flags = FS_COPY_SHARE,
                          .ino = source,
                          .ino2 = target,
                          .length = ALL};
}

static void snapshot(enum fs_code code)
{
    struct fs_op op = {.code = code, .ino = FS_SNAPSHOTS_INO, .name = bytes_from("s")};
    assert_int_equal(world_do(w, op, NULL), OK);
}

/* Takes a snapshot. */
static struct fs_op copy_from_snapshot(void)
{
    struct fs_op op = whole_copy();
    snapshot(FS_MKDIR);
    op.ino = FS_SNAPSHOTS_INO;
    op.snapshot_time = w->request.stamp.time;
    op.attr.ino = source;
    return op;
}

/* Returns the number of calls. */
static uint32_t copy_all(uint64_t size)
{
    struct fs_op op = whole_copy();
    uint32_t calls = 0;
    for (; op.offset < size; calls++) {
        assert_int_equal(world_do(w, op, NULL), OK);
        assert_true(w->request.result.length >= FS_COPY_MAX ||
                    op.offset + w->request.result.length == size);
        op.offset2 = op.offset += w->request.result.length;
    }
    world_check(w);
    return calls;
}

static void holds(uint64_t ino, uint64_t offset, const uint8_t *bytes, size_t length)
{
    struct fs_op op = {.code = FS_READ, .ino = ino, .offset = offset, .length = length};
    assert_int_equal(world_do(w, op, got), OK);
    assert_int_equal(w->request.result.length, length);
    assert_true(memcmp(got, bytes, length) == 0);
}

static void punch(uint64_t ino, uint64_t offset, uint64_t length)
{
    struct fs_op op = {
        .code = FS_FALLOCATE, .flags = PUNCH, .ino = ino, .offset = offset, .length = length};
    assert_int_equal(world_do(w, op, NULL), OK);
}

static struct stamp written(uint64_t ino)
{
    struct object_version block;
    assert_int_equal(blocks_get(w->store, key_block(ino, 0), STAMP_MAX, &block), OK);
    return block.stamp;
}

/* --- sharing --- */

static void a_copy_stores_no_data_and_outlives_its_source(void **state)
{
    (void)state;
    world_truncate(w, source, SIZE - 100);
    world_settle(w);
    uint32_t copies = world_copies(w, NULL);
    assert_int_equal(store_identity(w->store)->format, FORMAT_CHUNKS);
    assert_int_equal(copy_all(SIZE - 100), 1);
    assert_int_equal(world_check(w), 0);
    world_truncate(w, source, 0);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), copies);
    assert_int_equal(store_identity(w->store)->format, FORMAT_SHARED_CHUNKS);
    holds(target, 0, data, SIZE - 100);
}

static void a_snapshot_revives_a_dead_chunk(void **state)
{
    (void)state;
    struct fs_op op = copy_from_snapshot();
    world_truncate(w, source, 0);
    op.ino2 = source;
    assert_int_equal(world_do(w, op, NULL), OK);
    snapshot(FS_RMDIR);
    world_settle(w);
    assert_int_equal(world_check(w), 0);
    holds(source, 0, data, SIZE);
    assert_int_equal(world_do(w, op, NULL), ERR_SNAPSHOT_GONE);
}

static void a_backup_sees_what_a_copy_has_changed(void **state)
{
    (void)state;
    copy_all(SIZE);
    struct stamp first = store_last_stamp(w->store);
    assert_int_equal(stamp_compare(written(target), first), 0);
    copy_all(SIZE);
    assert_int_equal(stamp_compare(written(target), first), 0);
}

static void a_sparse_chunk_is_compacted_for_each_sharer(void **state)
{
    uint64_t bytes, other = target;
    (void)state;
    copy_all(SIZE);
    target = world_file(w, "third");
    copy_all(SIZE);
    world_truncate(w, source, 0);
    world_truncate(w, other, 2 * PAGE);
    punch(target, 0, SIZE - 3 * PAGE);
    world_settle(w);
    world_settle(w);
    assert_int_equal(world_copies(w, &bytes), 2 * COPIES);
    assert_int_equal(bytes, COPIES * (2 * COPY_HEADER + 5 * CHUNK_FRAME));
    world_check(w);
    holds(other, 0, data, 2 * PAGE);
    holds(target, SIZE - 3 * PAGE, data + SIZE - 3 * PAGE, 3 * PAGE);
}

/* --- the size of a commit --- */

static void many_extents_take_several_calls(void **state)
{
    const uint64_t size = 10 * SIZE;
    (void)state;
    for (uint64_t at = SIZE; at < size; at += SIZE)
        world_write(w, source, at, (struct bytes){data, SIZE});
    world_settle(w);
    for (uint64_t at = PAGE; at < size; at += 2 * PAGE)
        punch(source, at, PAGE);
    assert_int_equal(copy_all(size), 2);
    holds(target, size - 2 * PAGE, data + SIZE - 2 * PAGE, PAGE);
    world_truncate(w, source, 0);
    world_truncate(w, source, size);
    assert_int_equal(copy_all(size), 2);
    assert_int_equal(w->request.result.attr2.blocks, 0);
}

static void many_pages_of_the_log_take_several_calls(void **state)
{
    const uint64_t size = 1100 * (uint64_t)BLOCK_PAGES * PAGE;
    (void)state;
    w->logs = true;
    sim_advance(w->sim, FAILOVER);
    world_write(w, source, SIZE + PAGE, (struct bytes){data, sizeof data});
    world_write(w, source, SIZE + PAGE + sizeof data, (struct bytes){data, PAGE});
    world_truncate(w, source, size);
    for (uint64_t at = 0; at < size; at += BLOCK_PAGES * PAGE)
        world_write(w, target, at, (struct bytes){data, 1});
    w->logs = false;
    chunk_keeper_tick(w->keeper);
    assert_int_equal(copy_all(size), 3);
    holds(target, SIZE + PAGE, data, sizeof data);
    assert_int_equal(w->request.result.attr.blocks, (SIZE + sizeof data + PAGE) / 512);
}

/* --- what falls back --- */

static void done(struct request *request)
{
    request->ctx = request;
}

static bool is_done(void *request)
{
    return ((struct request *)request)->ctx != NULL;
}

static void begin(struct request *request, struct fs_op op)
{
    *request = (struct request){.done = done};
    request_begin(request);
    request->op = op;
    if (replica_execute(w->replica, request))
        done(request);
}

static enum err finish(struct request *request)
{
    assert_true(sim_run_until(w->sim, is_done, request, 100 * FAILOVER));
    request_free(request);
    return request->err;
}

static void what_cannot_be_shared_is_refused_or_copied(void **state)
{
    struct request request;
    struct fs_op op = whole_copy(), earlier = copy_from_snapshot();
    (void)state;
    earlier.cred.checked = false; /* nobody has checked its path in the snapshot */
    begin(&request, earlier);
    assert_int_equal(finish(&request), ERR_NOTSUP);
    w->logs = true;
    sim_advance(w->sim, FAILOVER);
    assert_int_equal(world_do(w, op, NULL), OK);
    assert_false(store_shares_chunks(w->store));
    holds(target, 0, data, SIZE);
}

static void the_count_of_references_does_not_overflow(void **state)
{
    struct chunk_writes writes = {.arena = &w->arena};
    struct chunk_record before = world_chunk(w, source, 0), after = before;
    (void)state;
    after.live = UINT32_MAX - 1;
    chunk_writes_record(&writes, &before, &after);
    assert_int_equal(replica_commit_exactly(w->replica, &writes.set), OK);
    assert_int_equal(world_do(w, whole_copy(), NULL), ERR_NOTSUP);
    assert_int_equal(world_chunk(w, source, 0).live, UINT32_MAX - 1);
}

/* --- while a partial page is read from its chunk --- */

static void a_change_of_the_source_comes_before_the_whole_copy(void **state)
{
    struct request request;
    struct fs_op op = whole_copy();
    (void)state;
    op.length = SIZE - 100;
    begin(&request, op);
    assert_false(is_done(&request));
    world_write(w, source, 0, (struct bytes){data + PAGE, SIZE});
    assert_int_equal(finish(&request), OK);
    holds(target, 0, data + PAGE, SIZE - 100);
    world_check(w);
}

static void a_snapshot_that_is_deleted_meanwhile_gives_nothing(void **state)
{
    struct request request;
    struct fs_op op = copy_from_snapshot();
    (void)state;
    world_truncate(w, source, 0);
    op.length = SIZE - 100;
    begin(&request, op);
    assert_false(is_done(&request));
    snapshot(FS_RMDIR);
    assert_int_equal(finish(&request), ERR_SNAPSHOT_GONE);
    world_settle(w);
    assert_int_equal(world_copies(w, NULL), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_copy_stores_no_data_and_outlives_its_source),
        TEST(a_snapshot_revives_a_dead_chunk),
        TEST(a_backup_sees_what_a_copy_has_changed),
        TEST(a_sparse_chunk_is_compacted_for_each_sharer),
        TEST(many_extents_take_several_calls),
        TEST(many_pages_of_the_log_take_several_calls),
        TEST(what_cannot_be_shared_is_refused_or_copied),
        TEST(the_count_of_references_does_not_overflow),
        TEST(a_change_of_the_source_comes_before_the_whole_copy),
        TEST(a_snapshot_that_is_deleted_meanwhile_gives_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
