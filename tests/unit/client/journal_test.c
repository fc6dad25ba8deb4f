/* SPDX-License-Identifier: MIT
 *
 * journal_test.c: a client with a journal and a real primary. The client dies at each write to the
 * journal, or is silent until its session is suspended.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/shared_copy.h"
#include "core/client/cache/write_errors.h"
#include "core/client/journal/restart.h"
#include "core/client/journal/unsent.h"
#include "core/client/session/remote.h"
#include "core/fs/inode.h"
#include "manager.h"

#define LETTERS 1024u
#define FOREVER UINT64_MAX

static struct world {
    struct manager m;
    struct remote *remote;
    struct remote_options options;
    struct net net;
    struct unsent_region region;
    uint8_t *memory;
    struct env_iov letters[LETTERS]; /* to the primary */
    uint32_t letter_count;
    uint64_t writes_left; /* 0: the process is dead */
    bool mute, deaf, restarts_late;
    struct request request;
    bool done;
    uint64_t token, serial;
    uint32_t crashes, kept, suspensions;
    enum err reason;
} w;

/* --- the world --- */

static void write_memory(struct unsent_region *region, size_t at, const void *data, size_t len)
{
    (void)region;
    if (w.writes_left && --w.writes_left)
        memcpy(w.memory + at, data, len);
    else if (len > 8 && !w.mute) /* the fatal write is torn */
        memcpy(w.memory + at, data, len / 2);
    w.mute |= !w.writes_left;
}

static void no_room(struct unsent_region *region, size_t size)
{
    (void)region, (void)size;
}

static bool keep(struct unsent_region *region, const struct kept_change *kept, struct bytes data)
{
    struct fs_op op;
    (void)region;
    assert_true(!w.writes_left || unsent_change_unpack(&kept->change, data, &op));
    w.kept += w.writes_left > 0;
    w.reason = unsent_err_unpack(&kept->reason);
    return true;
}

static void resumed(void *ctx, uint32_t changes)
{
    (void)ctx, (void)changes;
    w.suspensions++;
}

static enum err send_letter(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    (void)net, (void)to;
    if (w.mute)
        return OK;
    size_t len = pieces[0].len + (count > 1 ? pieces[1].len : 0);
    uint8_t *at = malloc(len);
    assert_true(w.letter_count < LETTERS);
    w.letters[w.letter_count++] = (struct env_iov){at, len};
    for (int i = 0; i < count; i++)
        bytes_copy(&at, (struct bytes){pieces[i].data, pieces[i].len});
    return OK;
}

static void deliver_letters(void)
{
    for (uint32_t i = 0; i < w.letter_count; i++) {
        struct message message;
        arena_reset(&w.m.arena);
        const struct bytes letter = {w.letters[i].data, w.letters[i].len};
        assert_int_equal(wire_decode(letter, &w.m.arena, &message), OK);
        manager_give(&w.m, AGENT, &message);
        free(w.letters[i].data);
    }
    w.letter_count = 0;
}

static void step(const struct asked *of_other)
{
    manager_forget(&w.m);
    deliver_letters();
    if (of_other)
        manager_ask(&w.m, of_other);
    sim_advance(w.m.sim, 10 * MS);
    for (uint32_t i = 0; i < w.m.sent_count && w.remote && !w.deaf; i++)
        if (w.m.sent[i].to == AGENT)
            remote_deliver(w.remote, SELF, &w.m.sent[i].message);
    if (w.remote)
        remote_check(w.remote);
}

/* What a second client asks. The reply lasts until the next step. */
static struct message other(struct fs_op op)
{
    const struct asked asked = {.other = true, .serial = ++w.serial, .op = op};
    struct message reply = {0};
    for (uint32_t i = 0; i < 2000; i++) {
        step(&asked);
        if (manager_reply(&w.m, &asked, &reply) && reply.err != ERR_AGAIN)
            return reply;
    }
    fail_msg("the other client waits for ever");
    return reply;
}

static void kill_client(void)
{
    remote_abandon(w.remote);
    request_abandon(&w.request);
    w.remote = NULL;
}

static void start_client(bool restarts, uint32_t calls)
{
    w.mute = w.deaf = false;
    w.region.restarts = restarts;
    assert_int_equal(remote_new(&w.options, &w.remote), OK);
    remote_expect(w.remote, &w.token, calls);
}

static struct fs_op named(enum fs_code code, uint64_t dir, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = dir,
                          .name = bytes_from(name),
                          .mode = code == FS_MKNOD ? FS_REG | 0644 : 0755};
}

/* Every second time the next process dies, too, while it takes over. */
static void restart(void)
{
    kill_client();
    if (w.restarts_late)
        other(named(FS_LOOKUP, FS_ROOT_INO, "none"));
    if (++w.crashes % 2) {
        w.writes_left = w.crashes / 2 % 24 + 1;
        start_client(true, 1);
        for (uint32_t i = 0; i < 3; i++)
            step(NULL);
        kill_client();
    }
    w.writes_left = FOREVER;
    start_client(true, 1);
    assert_true(remote_is_resumed(w.remote));
}

static void request_done(struct request *request)
{
    (void)request;
    w.done = true;
}

/* A program's call, which is executed again after a crash. Without a code it is an fsync. */
static enum err call(struct fs_op op)
{
    w.token++;
    do {
        if (!w.writes_left)
            restart();
        struct executor *executor = remote_executor(w.remote);
        request_end(&w.request);
        request_begin(&w.request);
        w.request.op = op;
        w.request.op.cred.checked = true;
        w.request.token = w.token;
        w.request.target.ino = op.ino;
        w.request.done = request_done;
        w.done = (op.code ? executor->ops->execute : executor->ops->sync)(executor, &w.request);
        for (uint32_t i = 0; !w.done && w.writes_left; i++) {
            assert_true(i < 2000);
            step(NULL);
        }
    } while (!w.writes_left);
    remote_replied(w.remote, w.token);
    return w.request.err;
}

static void begin(void (*make)(struct manager *m), struct remote_options options)
{
    static const struct net_ops ops = {.send = send_letter};
    static const uint32_t nodes[] = {SELF};
    memset(&w, 0, sizeof w);
    make(&w.m);
    w.m.other = manager_open(&w.m, OTHER, false);
    w.memory = calloc(2, UNSENT_LEAST);
    w.region =
        (struct unsent_region){w.memory, UNSENT_LEAST, 1, false, write_memory, no_room, keep};
    w.net = (struct net){&ops, AGENT};
    w.options = options;
    w.options.env = w.m.env;
    w.options.net = &w.net;
    w.options.nodes = nodes;
    w.options.node_count = 1;
    w.options.timing = timing_of(FAILOVER);
    w.options.slots = 4; /* so that changes also wait for one */
    w.options.caches = true;
    w.options.journal = &w.region;
    w.options.resumed = resumed;
    memcpy(w.options.volume, w.m.identity.uuid, sizeof w.options.volume);
    w.writes_left = FOREVER;
    start_client(false, 0);
}

static int writing_back(void **state)
{
    (void)state;
    begin(manager_new, (struct remote_options){.behind = true, .delegations = true});
    return 0;
}

static int writing_through(void **state)
{
    (void)state;
    begin(manager_new, (struct remote_options){0});
    return 0;
}

static int joining_writes(void **state)
{
    (void)state;
    begin(manager_new_syncing,
          (struct remote_options){
              .behind = true, .tokens = true, .read_one = true, .sync = SYNC_WEAK});
    return 0;
}

static int restarting_late(void **state)
{
    writing_back(state);
    w.restarts_late = true;
    return 0;
}

static int end(void **state)
{
    (void)state;
    kill_client();
    deliver_letters();
    manager_free(&w.m);
    free(w.memory);
    return 0;
}

/* --- what programs do --- */

static uint64_t make(enum fs_code code, uint64_t dir, const char *name)
{
    assert_int_equal(call(named(code, dir, name)), OK);
    return w.request.result.attr.ino;
}

static struct fs_op appending(uint64_t ino, const char *text)
{
    return (struct fs_op){
        .code = FS_WRITE, .ino = ino, .flags = FS_WRITE_APPEND, .value = bytes_from(text)};
}

static void append(uint64_t ino, const char *text)
{
    assert_int_equal(call(appending(ino, text)), OK);
    assert_int_equal(w.request.result.length, strlen(text));
}

static void move(uint64_t dir, const char *from, const char *to)
{
    struct fs_op op = named(FS_RENAME, dir, from);
    op.ino2 = dir;
    op.name2 = bytes_from(to);
    assert_int_equal(call(op), OK);
}

static struct fs_op locking(uint64_t ino, enum lock_type type)
{
    return (struct fs_op){
        .code = FS_LOCK, .ino = ino, .lock = {.ino = ino, .owner = 1, .type = type}};
}

static enum err sync_file(uint64_t ino)
{
    return call((struct fs_op){.ino = ino});
}

static void expect_text(uint64_t dir, const char *name, const char *text)
{
    uint64_t ino = other(named(FS_LOOKUP, dir, name)).reply.result.attr.ino;
    const struct message read = other((struct fs_op){.code = FS_READ, .ino = ino, .length = 99});
    assert_int_equal(read.err, OK);
    assert_int_equal(read.payload.len, strlen(text));
    assert_memory_equal(read.payload.data, text, strlen(text));
}

/* --- crashes --- */

static uint64_t work(uint64_t dir)
{
    const uint64_t file = make(FS_MKNOD, dir, "new");
    for (uint64_t i = 0; i < 3; i++) {
        const struct fs_op write = {
            .code = FS_WRITE, .ino = file, .offset = i, .value = bytes_from("-")};
        assert_int_equal(call(write), OK);
    }
    append(file, "a");
    append(file, "b");
    move(dir, "new", "file");
    assert_int_equal(call((struct fs_op){.code = FS_FALLOCATE, .ino = file, .length = 1}), OK);
    for (uint32_t i = 0; i < 9; i++) /* the last ones under a delegation */
        assert_int_equal(call(locking(file, i % 2 ? LOCK_NONE : LOCK_EXCLUSIVE)), OK);
    append(file, "c");
    assert_int_equal(sync_file(file), OK);
    return file;
}

static void a_crash_at_any_write_fails_nothing_and_repeats_nothing(void **state)
{
    (void)state;
    for (uint32_t writes = 1; w.crashes + 1 == writes; writes++) {
        char name[16];
        snprintf(name, sizeof name, "%u", writes);
        w.writes_left = writes;
        const uint64_t dir = make(FS_MKDIR, FS_ROOT_INO, name), file = work(dir);
        if (!w.writes_left)
            restart();
        w.writes_left = FOREVER;
        expect_text(dir, "file", "---abc");
        assert_int_equal(other(locking(file, LOCK_SHARED)).err, ERR_HELD);
        assert_int_equal(call(locking(file, LOCK_NONE)), OK);
        assert_int_equal(other(locking(file, LOCK_SHARED)).err, OK);
        assert_int_equal(other(locking(file, LOCK_NONE)).err, OK);
    }
    assert_true(w.crashes > 100 && (w.suspensions > 50 || !w.restarts_late));
    assert_int_equal(w.kept, 0);
}

struct files {
    uint64_t dir, one, two;
};

/* `one` gets "a", whose reply is lost, and then both get "b", which is not sent. */
static struct files leave_unsent(uint32_t lock_calls)
{
    struct files f = {.dir = make(FS_MKDIR, FS_ROOT_INO, "dir")};
    f.one = make(FS_MKNOD, f.dir, "one");
    f.two = make(FS_MKNOD, f.dir, "two");
    assert_int_equal(sync_file(0), OK);
    for (uint32_t i = 0; i < lock_calls; i++)
        assert_int_equal(call(locking(f.one, i % 2 ? LOCK_NONE : LOCK_EXCLUSIVE)), OK);
    w.deaf = true;
    append(f.one, "a");
    step(NULL);
    step(NULL);
    w.mute = true;
    append(f.one, "b");
    append(f.two, "b");
    return f;
}

static void expect_all_made(struct files f)
{
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(f.one), OK);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "b");
    assert_int_equal(w.kept, 0);
}

static void the_next_mount_sends_the_changes_and_frees_the_locks(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    kill_client();
    expect_text(f.dir, "one", "a");
    start_client(false, 0);
    expect_all_made(f);
    assert_int_equal(other(locking(f.one, LOCK_SHARED)).err, OK);
}

static void after_a_reboot_changes_are_kept_and_not_sent(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    kill_client();
    w.region.boot++;
    start_client(false, 0);
    assert_int_equal(sync_file(0), OK);
    assert_int_equal(w.kept, 3);
    assert_int_equal(w.reason, ERR_UNSURE);
    expect_text(f.dir, "one", "a");
}

static void without_room_a_change_is_written_through(void **state)
{
    static const uint8_t large[200u << 10];
    const uint64_t file = make(FS_MKNOD, FS_ROOT_INO, "file");
    (void)state;
    append(file, "a");
    assert_true(remote_owes(w.remote));
    assert_int_equal(
        call((struct fs_op){.code = FS_WRITE, .ino = file, .value = {large, sizeof large}}), OK);
    assert_false(remote_owes(w.remote));
    w.region.size = 0;
    append(file, "a");
    assert_false(remote_owes(w.remote));
}

static void a_large_write_is_journaled_and_sent_from_its_buffer(void **state)
{
    static const uint8_t large[FS_IO_MAX / 2] = "large";
    struct fs_op op = appending(make(FS_MKNOD, FS_ROOT_INO, "file"), "");
    (void)state;
    w.region.size *= 2;
    op.value = (struct bytes){large, sizeof large};
    op.owner = shared_copy(&op.value);
    for (uint64_t dies = 0; dies < 2; dies++) {
        w.mute = dies;
        assert_int_equal(call(op), OK);
        request_end(&w.request);
        request_begin(&w.request);
        assert_int_equal(op.owner->refs, 2);
        w.writes_left = dies ? 0 : FOREVER;
        assert_int_equal(sync_file(op.ino), OK);
        assert_int_equal(op.owner->refs, 1);
    }
    const struct message read =
        other((struct fs_op){.code = FS_READ, .ino = op.ino, .offset = sizeof large, .length = 6});
    assert_int_equal(read.payload.len, 6);
    assert_memory_equal(read.payload.data, large, 6);
    shared_unref(op.owner);
}

/* --- suspensions --- */

static void readers_and_other_names_cost_no_change_and_no_lock(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    make(FS_MKNOD, f.dir, "three");
    expect_text(f.dir, "one", "a");
    assert_int_equal(other(named(FS_MKNOD, f.dir, "four")).err, OK);
    expect_all_made(f);
    assert_int_equal(w.suspensions, 1);
    assert_int_equal(other(locking(f.one, LOCK_SHARED)).err, ERR_HELD);
}

static void a_suspension_outlives_the_primary(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    kill_client();
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    manager_restart(&w.m);
    w.options.env = w.m.env;
    start_client(true, 0);
    assert_int_equal(sync_file(f.two), ERR_IO);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "x");
}

static void a_file_that_others_changed_is_left_alone(void **state)
{
    const struct files f = leave_unsent(0);
    (void)state;
    move(f.dir, "two", "three");
    assert_int_equal(other(appending(f.two, "x")).err, OK);
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(0), ERR_IO);
    assert_int_equal(w.kept, 2);
    assert_int_equal(w.reason, ERR_ABORTED);
    restart();
    assert_int_equal(sync_file(f.one), OK);
    assert_int_equal(sync_file(f.two), ERR_IO);
    assert_int_equal(sync_file(f.dir), ERR_IO);
    assert_int_equal(sync_file(f.two), OK);
    expect_text(f.dir, "one", "ab");
    expect_text(f.dir, "two", "x");
}

static void expect_fenced(struct files f)
{
    for (uint32_t i = 0; other(locking(f.one, LOCK_EXCLUSIVE)).err != OK; i++)
        assert_true(i < 2000);
    w.mute = w.deaf = false;
    assert_int_equal(sync_file(f.one), ERR_IO);
    assert_int_equal(w.kept, 2);
    assert_int_equal(w.reason, ERR_LOCK_LOST);
    expect_text(f.dir, "one", "a");
    expect_text(f.dir, "two", "");
}

static void nothing_is_made_under_a_lost_lock(void **state)
{
    const struct files f = leave_unsent(1);
    (void)state;
    expect_fenced(f);
    restart();
    assert_int_equal(call(locking(f.one, LOCK_SHARED)), ERR_LOCK_LOST);
}

static void nor_after_an_unlock_under_a_delegation(void **state)
{
    const struct files f = leave_unsent(9);
    (void)state;
    assert_int_equal(call(locking(f.one, LOCK_NONE)), OK);
    expect_fenced(f);
}

/* --- the record of errors --- */

static void each_open_file_hears_of_a_failure_once(void **state)
{
    static struct write_errors errors;
    (void)state;
#define REPORT(ino, file, newest) \
    write_errors_report(&errors, &(struct sync_target){ino, file, newest, false})
    write_errors_note(&errors, 7, ERR_DQUOT);
    assert_int_equal(REPORT(8, 1, 4), ERR_DQUOT);
    assert_int_equal(REPORT(8, 2, 4), OK);
    assert_int_equal(REPORT(7, 3, 4), ERR_DQUOT);
    assert_int_equal(REPORT(7, 3, 4), OK);
    assert_int_equal(REPORT(7, 5, 5), OK);
    assert_int_equal(REPORT(7, 4, 5), ERR_DQUOT);
    for (uint64_t i = 0; i < UINT64_C(2) * WRITE_ERROR_INODES; i++)
        write_errors_note(&errors, 7 + i, ERR_STALE);
    assert_int_equal(REPORT(0, 0, 0), ERR_IO);
    assert_int_equal(REPORT(7, 3, 5), ERR_IO);
    assert_int_equal(REPORT(8, 1, 5), ERR_IO);
    assert_int_equal(REPORT(7, 3, 5), OK);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, writing_back, end)
#define CRASHES(how)                                                                 \
    {                                                                                \
#how, a_crash_at_any_write_fails_nothing_and_repeats_nothing, how, end, NULL \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_next_mount_sends_the_changes_and_frees_the_locks),
        TEST(after_a_reboot_changes_are_kept_and_not_sent),
        TEST(without_room_a_change_is_written_through),
        TEST(a_large_write_is_journaled_and_sent_from_its_buffer),
        TEST(readers_and_other_names_cost_no_change_and_no_lock),
        TEST(a_suspension_outlives_the_primary),
        TEST(a_file_that_others_changed_is_left_alone),
        TEST(nothing_is_made_under_a_lost_lock),
        TEST(nor_after_an_unlock_under_a_delegation),
        cmocka_unit_test(each_open_file_hears_of_a_failure_once),
        CRASHES(writing_back),
        CRASHES(writing_through),
        CRASHES(joining_writes),
        CRASHES(restarting_late),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
