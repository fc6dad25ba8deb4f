/* SPDX-License-Identifier: MIT
 *
 * batch_test.c: what write-back sends: batches, joined writes, and writes to sparse files.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/chunk/blocks.h"
#include "core/fs/inode.h"
#include "distant.h"

#define A (&distant.clients[0])
#define B (&distant.clients[1])

#define IN_FLIGHT 4u
#define GIB       (UINT64_C(1) << 30)

static const uint8_t page[PAGE_BYTES] = "0123456789";

static struct fs_attr run(struct client *client, struct fs_op op)
{
    assert_int_equal(client_call(client, op)->err, OK);
    return client->request.result.attr;
}

static struct fs_op named(enum fs_code code, uint64_t dir, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = dir,
                          .name = bytes_from(name),
                          .mode = code == FS_MKNOD ? FS_REG | 0644 : 0755};
}

static struct fs_op writing(uint64_t ino, uint64_t offset, size_t length)
{
    return (struct fs_op){.code = FS_WRITE, .ino = ino, .offset = offset, .value = {page, length}};
}

static struct fs_op appending(uint64_t ino, size_t length)
{
    return (struct fs_op){
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = {page, length}};
}

static struct fs_op resizing(uint64_t ino, uint64_t size)
{
    return (struct fs_op){.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE, .attr.size = size};
}

static struct fs_attr attr_at(struct client *client, uint64_t ino)
{
    return run(client, (struct fs_op){.code = FS_GETATTR, .ino = ino});
}

static uint64_t records(void)
{
    struct store_status status;
    run(A, (struct fs_op){0});
    store_status(distant.primary.store, &status);
    return status.commits;
}

/* A directory in which A answers its changes. */
static uint64_t own_directory(void)
{
    distant_begin(PRESET_STRONG, MS);
    const uint64_t dir = run(A, named(FS_MKDIR, FS_ROOT_INO, "dir")).ino;
    run(A, named(FS_MKNOD, dir, "first"));
    return dir;
}

/* --- a real client --- */

static void unpacked_files_share_records(void **state)
{
    (void)state;
    const uint64_t dir = own_directory(), before = records();
    struct fs_attr made[30];
    for (uint32_t i = 0; i < 30; i++) {
        char name[8];
        snprintf(name, sizeof name, "f%u", i);
        const uint64_t ino = run(A, named(FS_MKNOD, dir, name)).ino;
        run(A, writing(ino, 0, 100 + i));
        made[i] = run(A, (struct fs_op){
                             .code = FS_SETATTR, .ino = ino, .set = FS_SET_MTIME, .attr.mtime = 7});
    }
    assert_in_range(records() - before, 3, 5);
    for (uint32_t i = 0; i < 30; i++) {
        const struct fs_attr seen = attr_at(B, made[i].ino);
        assert_memory_equal(&seen, &made[i], sizeof seen);
    }
}

/* A broken connection to another node, like each timer, sends whatever is unsent. */
static void a_batch_that_is_sent_early_stays_whole(void **state)
{
    (void)state;
    const uint64_t dir = own_directory(), before = records();
    for (uint32_t i = 0; i < 20; i++) {
        char name[8];
        snprintf(name, sizeof name, "f%u", i);
        run(A, named(FS_MKNOD, dir, name));
    }
    remote_lost(A->remote, 9);
    assert_in_range(records() - before, 1, 2);
}

/* Otherwise the trash would lack the file. */
static void a_removal_has_another_record_than_the_creation(void **state)
{
    (void)state;
    const uint64_t dir = own_directory(), before = records();
    run(A, writing(run(A, named(FS_MKNOD, dir, "brief")).ino, 0, 10));
    run(A, named(FS_UNLINK, dir, "brief"));
    run(A, named(FS_UNLINK, dir, "first"));
    assert_int_equal(records() - before, 2);
}

static void appends_are_joined(void **state)
{
    (void)state;
    const uint64_t file = run(A, named(FS_MKNOD, own_directory(), "log")).ino;
    struct remote_status before, after;
    struct fs_attr last = {0};
    remote_status(A->remote, &before);
    for (uint32_t i = 0; i < 1000; i++)
        last = run(A, appending(file, 4));
    remote_status(A->remote, &after);
    assert_in_range(after.requests - before.requests, 1, 15);
    const struct fs_attr seen = attr_at(B, file);
    assert_memory_equal(&seen, &last, sizeof seen);
    run(B, (struct fs_op){.code = FS_READ, .ino = file, .offset = 3992, .length = 100});
    assert_int_equal(B->request.result.length, 8);
    assert_memory_equal(B->request.into, "01230123", 8);
}

/* --- sparse files --- */

static void a_miss_brings_the_block_map(void **state)
{
    (void)state;
    const uint64_t file = run(A, named(FS_MKNOD, own_directory(), "image")).ino;
    run(A, resizing(file, GIB));
    for (uint64_t at = 0; at < GIB; at += GIB / 2048)
        run(A, writing(file, at, PAGE_BYTES));
    records();
    struct fs_attr last = attr_at(B, file);
    B->waits = 0;
    for (uint32_t i = 0; i < 2000; i++) {
        last = run(
            B, writing(file, (uint64_t)distant_below(GIB / PAGE_BYTES) * PAGE_BYTES, PAGE_BYTES));
        distant_pass(MS / 4); /* so that none waits for flow control */
    }
    assert_in_range(B->waits, 1, 32);
    assert_int_equal(attr_at(A, file).blocks, last.blocks);
}

static bool is_as_stored(void *ctx, const struct ws_found *object)
{
    struct object_version stored;
    (void)ctx;
    if (object->key.kind != OBJECT_BLOCK)
        return true;
    assert_int_equal(blocks_get(distant.primary.store, object->key, STAMP_MAX, &stored), OK);
    assert_int_equal(object->version.present ? object->version.pages : 0,
                     stored.present ? stored.pages : 0);
    return true;
}

static struct fs_op random_change(uint64_t file)
{
    const uint64_t offset = (uint64_t)distant_below(4 * BLOCK_PAGES) * PAGE_BYTES;
    const uint32_t kind = distant_below(10);
    if (kind < 7)
        return writing(file, offset, PAGE_BYTES);
    if (kind == 7)
        return resizing(file, offset);
    return (struct fs_op){.code = FS_FALLOCATE,
                          .ino = file,
                          .flags = 3,
                          .offset = offset,
                          .length = (uint64_t)BLOCK_SIZE};
}

static void note_done(struct request *request)
{
    (*(uint32_t *)request->ctx)--;
}

static void change_concurrently(uint64_t file)
{
    struct request requests[IN_FLIGHT] = {0};
    struct executor *executor = remote_executor(A->remote);
    uint32_t running = IN_FLIGHT;
    for (struct request *request = requests; request < requests + IN_FLIGHT; request++) {
        request_begin(request);
        request->op = random_change(file);
        request->op.cred.checked = true;
        request->done = note_done;
        request->ctx = &running;
        running -= executor->ops->execute(executor, request);
    }
    while (running)
        distant_pass(MS);
    for (struct request *request = requests; request < requests + IN_FLIGHT; request++) {
        assert_int_equal(request->err, OK);
        request_free(request);
    }
}

static void concurrent_changes_leave_a_true_map(void **state)
{
    (void)state;
    const uint64_t file = run(A, named(FS_MKNOD, own_directory(), "image")).ino;
    distant.unreliable = true;
    for (uint32_t round = 0; round < 400; round++) {
        if (round % 2)
            run(B, random_change(file));
        change_concurrently(file);
        const struct fs_attr last = run(A, writing(file, 0, PAGE_BYTES));
        records();
        remote_each_cached(A->remote, is_as_stored, NULL);
        remote_check(A->remote);
        if (round % 2 == 0)
            assert_int_equal(attr_at(B, file).blocks, last.blocks);
    }
}

/* --- a scripted client --- */

static struct manager scripted;

static struct asked answered(uint64_t sequence, struct fs_op op, bool followed)
{
    op.cred.checked = true;
    op.now = 1000 + (int64_t)sequence;
    return (struct asked){.slot = (uint32_t)sequence,
                          .serial = 1,
                          .op = op,
                          .caches = true,
                          .behind = {.able = true,
                                     .first = 1,
                                     .sequence = sequence,
                                     .after = sequence - 1,
                                     .followed = followed}};
}

static uint64_t begin_scripted(void)
{
    struct asked first = answered(0, named(FS_MKNOD, FS_ROOT_INO, "log"), false);
    struct message reply;
    first.behind.after = 0;
    manager_new(&scripted);
    scripted.session = manager_open(&scripted, AGENT, true);
    assert_int_equal(manager_do(&scripted, &first, &reply), OK);
    const uint64_t ino = reply.reply.result.attr.ino;
    manager_forget(&scripted);
    return ino;
}

static int end_scripted(void **state)
{
    (void)state;
    manager_free(&scripted);
    return 0;
}

static enum err reply_to(const struct asked *asked, uint32_t followers)
{
    struct message reply;
    assert_true(manager_reply(&scripted, asked, &reply));
    assert_int_equal(reply.reply.followers, followers);
    return reply.err;
}

static void a_follower_is_made_once_also_after_a_restart(void **state)
{
    (void)state;
    const uint64_t file = begin_scripted();
    struct asked head = answered(1, appending(file, 3), true),
                 next = answered(2, appending(file, 4), false);
    struct message reply;
    manager_ask(&scripted, &head);
    manager_ask(&scripted, &next);
    manager_pass(&scripted, 50 * MS);
    assert_int_equal(reply_to(&head, 1), OK);
    assert_false(manager_reply(&scripted, &next, &reply));
    manager_restart(&scripted);
    manager_pass(&scripted, FAILOVER / 2);
    next.behind.first = 2;
    assert_int_equal(manager_do(&scripted, &next, NULL), OK);
    struct object_version stored;
    struct inode inode;
    assert_int_equal(store_get(scripted.store, key_inode(file), STAMP_MAX, &stored), OK);
    assert_int_equal(inode_decode(&scripted.arena, file, stored.value, &inode), OK);
    assert_int_equal(inode.size, 7);
}

static void a_failure_refuses_only_what_follows(void **state)
{
    (void)state;
    const uint64_t file = begin_scripted();
    const struct asked batch[] = {answered(1, appending(file, 3), true),
                                  answered(2, named(FS_MKDIR, FS_ROOT_INO, "log"), true),
                                  answered(3, appending(file, 4), false)};
    for (uint32_t i = 0; i < 3; i++)
        manager_ask(&scripted, &batch[i]);
    manager_pass(&scripted, 50 * MS);
    assert_int_equal(reply_to(&batch[0], 0), OK);
    assert_int_equal(reply_to(&batch[1], 0), ERR_EXIST);
    manager_give(&scripted, AGENT, /* J11 of replica/clients/write_back.c */
                 &(struct message){.kind = MESSAGE_RENEW,
                                   .session = scripted.session,
                                   .renew.behind = {.able = true, .first = 3, .sequence = 3}});
    manager_pass(&scripted, 10 * MS);
    assert_int_equal(reply_to(&batch[2], 0), ERR_LOCK_LOST);
}

static void a_head_does_not_wait_long_for_a_lost_follower(void **state)
{
    (void)state;
    const struct asked head = answered(1, appending(begin_scripted(), 3), true);
    manager_ask(&scripted, &head);
    manager_pass(&scripted, 20 * MS);
    assert_int_equal(reply_to(&head, 0), OK);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(unpacked_files_share_records, distant_end),
        cmocka_unit_test_teardown(a_removal_has_another_record_than_the_creation, distant_end),
        cmocka_unit_test_teardown(a_batch_that_is_sent_early_stays_whole, distant_end),
        cmocka_unit_test_teardown(appends_are_joined, distant_end),
        cmocka_unit_test_teardown(a_miss_brings_the_block_map, distant_end),
        cmocka_unit_test_teardown(concurrent_changes_leave_a_true_map, distant_end),
        cmocka_unit_test_teardown(a_follower_is_made_once_also_after_a_restart, end_scripted),
        cmocka_unit_test_teardown(a_failure_refuses_only_what_follows, end_scripted),
        cmocka_unit_test_teardown(a_head_does_not_wait_long_for_a_lost_follower, end_scripted),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
