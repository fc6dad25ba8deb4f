/* SPDX-License-Identifier: MIT
 *
 * transaction_test.c: transactions of many operations at one replica manager: each test is one
 * schedule, by hand, for one law of core/replica/clients/transaction.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/inode.h"
#include "core/txn/staged.h"
#include "manager.h"

#define TXN 77u

static uint64_t serial;

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    serial = 0;
    *state = &m;
    return 0;
}

/* isolate = 2pl */
static int set_up_locking(void **state)
{
    static struct manager m;
    manager_new_isolating(&m, ISOLATE_2PL);
    serial = 0;
    *state = &m;
    return 0;
}

/* isolate = timestamp */
static int set_up_ordering(void **state)
{
    static struct manager m;
    manager_new_isolating(&m, ISOLATE_TIMESTAMP);
    serial = 0;
    *state = &m;
    return 0;
}

static int set_up_writing_ahead(void **state)
{
    static struct manager m;
    manager_new_writing_ahead(&m, 64u << 10);
    serial = 0;
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static struct asked ask_for(uint64_t txn, struct fs_op op)
{
    struct asked asked = {.slot = txn ? 0 : 7, .serial = ++serial, .op = op};
    asked.op.txn = txn;
    return asked;
}

static enum err with(struct manager *m, uint64_t txn, struct fs_op op)
{
    struct asked asked = ask_for(txn, op);
    return manager_do(m, &asked, NULL);
}

static struct bytes text(const char *s)
{
    return (struct bytes){(const uint8_t *)s, strlen(s)};
}

static struct fs_op named(enum fs_code code, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = FS_ROOT_INO,
                          .name = text(name),
                          .mode = code == FS_MKNOD ? S_IFREG | 0644 : 0755};
}

static struct fs_op written(uint64_t ino, const char *what, uint32_t flags)
{
    return (struct fs_op){
        .code = FS_WRITE, .ino = ino, .value = text(what), .length = strlen(what), .flags = flags};
}

static uint64_t make(struct manager *m, uint64_t txn, const char *name)
{
    struct asked asked = ask_for(txn, named(FS_MKNOD, name));
    struct message reply;
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    return reply.reply.result.attr.ino;
}

static void content(struct manager *m, uint64_t txn, uint64_t ino, const char *is)
{
    struct asked asked = ask_for(txn, (struct fs_op){.code = FS_READ, .ino = ino, .length = 100});
    struct message reply;
    assert_int_equal(manager_do(m, &asked, &reply), OK);
    assert_int_equal(reply.payload.len, strlen(is));
    assert_memory_equal(reply.payload.data, is, strlen(is));
}

static enum err begin(struct manager *m)
{
    return with(m, TXN, (struct fs_op){.code = FS_BEGIN});
}

static enum err commit(struct manager *m)
{
    return with(m, TXN, (struct fs_op){.code = FS_COMMIT});
}

/* T1, T2 */
static void sees_one_state_and_is_not_seen(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, 0, "a"), b = make(m, 0, "b");
    assert_int_equal(with(m, 0, written(a, "old", 0)), OK);
    assert_int_equal(with(m, 0, written(b, "old", 0)), OK);
    manager_pass(m, FAILOVER);
    assert_int_equal(begin(m), OK);
    assert_int_equal(with(m, TXN, written(b, "mine", 0)), OK);
    assert_int_equal(with(m, 0, written(a, "new", 0)), OK);
    content(m, TXN, a, "old");
    content(m, TXN, b, "mine");
    content(m, 0, b, "old");
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_ROLLBACK}), OK);
    content(m, 0, b, "old");
}

static void commits_all_at_once(void **state)
{
    struct manager *m = *state;
    assert_int_equal(begin(m), OK);
    uint64_t a = make(m, TXN, "a");
    assert_int_equal(with(m, TXN, written(a, "text", 0)), OK);
    assert_int_equal(with(m, 0, named(FS_LOOKUP, "a")), ERR_NOENT);
    struct asked asked = ask_for(TXN, (struct fs_op){.code = FS_COMMIT});
    assert_int_equal(manager_do(m, &asked, NULL), OK);
    content(m, 0, a, "text");
    assert_int_equal(manager_do(m, &asked, NULL), OK); /* asked again: as before */
    assert_int_equal(with(m, TXN, named(FS_LOOKUP, "a")), ERR_SNAPSHOT_GONE);
}

/* With FS_COMMIT_KEEP, losing is not the end. */
static void goes_on_after_it_lost(void **state)
{
    struct manager *m = *state;
    const struct fs_op keep = {.code = FS_COMMIT, .flags = FS_COMMIT_KEEP};
    uint64_t a = make(m, 0, "a");
    assert_int_equal(begin(m), OK);
    content(m, TXN, a, "");
    assert_int_equal(with(m, TXN, written(a, "mine", 0)), OK);
    assert_int_equal(with(m, 0, written(a, "theirs", 0)), OK);
    assert_int_equal(with(m, TXN, keep), ERR_ABORTED);
    content(m, TXN, a, "mine");
    assert_int_equal(with(m, TXN, written(a, "still", 0)), OK);
    assert_int_equal(with(m, TXN, keep), ERR_ABORTED);
    content(m, 0, a, "theirs");
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_ROLLBACK}), OK);
    assert_int_equal(with(m, TXN, named(FS_LOOKUP, "a")), ERR_SNAPSHOT_GONE);
}

static void is_aborted_by_a_change(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, 0, "a"), b = make(m, 0, "b");
    assert_int_equal(begin(m), OK);
    content(m, TXN, a, "");
    assert_int_equal(with(m, TXN, written(b, "after a", 0)), OK);
    assert_int_equal(with(m, 0, written(a, "changed", 0)), OK);
    struct asked asked = ask_for(TXN, (struct fs_op){.code = FS_COMMIT});
    assert_int_equal(manager_do(m, &asked, NULL), ERR_ABORTED);
    assert_int_equal(manager_do(m, &asked, NULL), ERR_ABORTED);
    content(m, 0, b, "");
}

/* Nobody waits for its second answer, which takes a while. */
static void ends_while_a_repeated_read_is_under_way(void **state)
{
    struct manager *m = *state;
    static uint8_t much[300000];
    struct fs_op write = {.code = FS_WRITE, .value = {much, sizeof much}, .length = sizeof much};
    write.ino = make(m, 0, "a");
    assert_int_equal(with(m, 0, write), OK);
    manager_pass(m, 10 * FAILOVER);
    assert_int_equal(begin(m), OK);
    struct asked read =
        ask_for(TXN, (struct fs_op){.code = FS_READ, .ino = write.ino, .length = sizeof much});
    read.slot = 1;
    assert_int_equal(manager_do(m, &read, NULL), OK);
    manager_ask(m, &read);
    assert_int_equal(commit(m), OK);
}

/* T3 */
static void operation_that_comes_twice(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, 0, "a");
    assert_int_equal(begin(m), OK);
    struct asked append = ask_for(TXN, written(a, "12345", FS_WRITE_APPEND));
    assert_int_equal(manager_do(m, &append, NULL), OK);
    assert_int_equal(manager_do(m, &append, NULL), OK);
    content(m, TXN, a, "12345");
    assert_int_equal(commit(m), OK);
    content(m, 0, a, "12345");
}

/* T4. A commit is known in the next reign, what was not committed is gone. */
static void ends_with_the_reign(void **state)
{
    struct manager *m = *state;
    assert_int_equal(begin(m), OK);
    make(m, TXN, "a");
    struct asked done = ask_for(TXN, (struct fs_op){.code = FS_COMMIT});
    assert_int_equal(manager_do(m, &done, NULL), OK);
    struct asked again = ask_for(TXN, (struct fs_op){.code = FS_BEGIN});
    again.slot = 1;
    assert_int_equal(manager_do(m, &again, NULL), OK);
    uint64_t number = m->view.number;
    manager_view(m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(m, number + 2, SELF, 1u << 1);
    manager_pass(m, FAILOVER);
    assert_int_equal(manager_do(m, &done, NULL), OK);
    assert_int_equal(with(m, TXN, named(FS_MKDIR, "b")), ERR_SNAPSHOT_GONE);
    assert_int_equal(commit(m), ERR_SNAPSHOT_GONE);
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_ROLLBACK}), OK);
}

/* T5 */
static void others_wait_for_one_that_is_alone(void **state)
{
    struct manager *m = *state;
    struct message reply;
    uint64_t a = make(m, 0, "a");
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_BEGIN, .flags = FS_BEGIN_ALONE}), OK);
    struct asked other = ask_for(0, written(a, "other", 0));
    manager_forget(m);
    manager_ask(m, &other);
    manager_pass(m, FAILOVER / 2);
    assert_false(manager_reply(m, &other, &reply));
    assert_int_equal(with(m, TXN, written(a, "mine", 0)), OK);
    assert_int_equal(commit(m), OK);
    for (int i = 0; i < 20 && !manager_reply(m, &other, &reply); i++)
        manager_pass(m, FAILOVER / 20);
    assert_true(manager_reply(m, &other, &reply));
    content(m, 0, a, "other");
    /* One that does not end holds nobody up for long. */
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_BEGIN, .flags = FS_BEGIN_ALONE}), OK);
    other = ask_for(0, written(a, "again", 0));
    manager_forget(m);
    manager_ask(m, &other);
    manager_pass(m, FAILOVER + FAILOVER / 5);
    assert_true(manager_reply(m, &other, &reply));
}

/* T6 */
static void one_that_is_too_large(void **state)
{
    static char much[FS_IO_MAX + 1];
    struct manager *m = *state;
    memset(much, 'x', FS_IO_MAX);
    assert_int_equal(begin(m), OK);
    uint64_t a = make(m, TXN, "a");
    for (uint64_t i = 0; i < 3; i++) {
        struct fs_op op = written(a, much, 0);
        op.offset = i * FS_IO_MAX;
        assert_int_equal(with(m, TXN, op), OK);
    }
    assert_int_equal(with(m, TXN, named(FS_MKDIR, "d")), ERR_LIMIT);
    assert_int_equal(commit(m), ERR_LIMIT);
    assert_int_equal(with(m, 0, named(FS_LOOKUP, "a")), ERR_NOENT);
}

static uint64_t make_much(struct manager *m, const char *name)
{
    static char much[50001];
    memset(much, 'x', sizeof much - 1);
    uint64_t a = make(m, TXN, name);
    for (uint64_t i = 0; i < 8; i++) {
        struct fs_op op = written(a, much, 0);
        op.offset = i * (sizeof much - 1);
        assert_int_equal(with(m, TXN, op), OK);
    }
    return a;
}

/* U1, U2: what it made is in the volume before its end, and nobody sees it; or it goes. */
static void one_that_writes_ahead(void **state)
{
    struct manager *m = *state;
    struct object_version inode;
    assert_int_equal(begin(m), OK);
    uint64_t a = make_much(m, "a");
    struct object_key key = {.kind = OBJECT_INODE, .ino = a};
    assert_int_equal(store_get(m->store, key, STAMP_MAX, &inode), OK);
    assert_true(inode.present);
    assert_int_equal(with(m, 0, named(FS_LOOKUP, "a")), ERR_NOENT);
    assert_int_equal(commit(m), OK);
    assert_int_equal(with(m, 0, named(FS_LOOKUP, "a")), OK);
    assert_int_equal(begin(m), OK);
    key.ino = make_much(m, "b");
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_ROLLBACK}), OK);
    manager_pass(m, 2 * FAILOVER);
    assert_int_equal(store_get(m->store, key, STAMP_MAX, &inode), OK);
    assert_false(inode.present);
}

static void renew_as(struct manager *m, uint64_t incarnation)
{
    struct message renew = {
        .kind = MESSAGE_RENEW, .session = m->session, .renew.resume.incarnation = incarnation};
    manager_give(m, AGENT, &renew);
}

/* The end of the other transaction makes the primary look at both. */
static void restart_after_records(struct manager *m, uint32_t records)
{
    static char much[50001];
    struct message reply;
    const uint64_t file = make(m, 0, "file"), writes = 160;
    memset(much, 'x', sizeof much - 1);
    renew_as(m, 1);
    assert_int_equal(begin(m), OK);
    make_much(m, "other");
    assert_int_equal(with(m, TXN + 1, (struct fs_op){.code = FS_BEGIN}), OK);
    for (uint64_t i = 0; i < writes; i++)
        assert_int_equal(with(m, TXN + 1, written(file, much, FS_WRITE_APPEND)), OK);
    const struct asked large = ask_for(TXN + 1, (struct fs_op){.code = FS_COMMIT});
    manager_ask(m, &large);
    for (struct stamp last = store_last_stamp(m->store); records > 0;) {
        assert_true(sim_step(m->sim));
        records -= stamp_compare(last, store_last_stamp(m->store)) != 0;
        last = store_last_stamp(m->store);
    }
    renew_as(m, 2);
    manager_pass(m, FAILOVER);
    const struct asked stat = ask_for(0, (struct fs_op){.code = FS_GETATTR, .ino = file});
    assert_int_equal(manager_do(m, &stat, &reply), OK);
    assert_int_equal(reply.reply.result.attr.size, writes * (sizeof much - 1));
    assert_int_equal(with(m, TXN + 2, (struct fs_op){.code = FS_BEGIN}), OK);
}

/* Q8 of prepared.c */
static void restart_of_the_client_during_a_large_commit(void **state)
{
    for (uint32_t records = 1; records < 160; records += 52) {
        set_up_writing_ahead(state);
        restart_after_records(*state, records);
        tear_down(state);
    }
}

#define LARGE_BYTES 300000u

/* Asks for a commit that is too large for one record; returns the file that it writes. */
static uint64_t ask_for_large_commit(struct manager *m, struct asked *large)
{
    static char much[LARGE_BYTES + 1];
    const uint64_t file = make(m, 0, "file");
    memset(much, 'x', LARGE_BYTES);
    assert_int_equal(begin(m), OK);
    assert_int_equal(with(m, TXN, written(file, much, 0)), OK);
    *large = ask_for(TXN, (struct fs_op){.code = FS_COMMIT});
    manager_forget(m);
    manager_ask(m, large);
    return file;
}

/* A backup answers reads as soon as it has the record that the reply names. */
static void assert_reply_covers(struct manager *m, const struct message *reply, uint64_t file)
{
    const struct object_key key = {.kind = OBJECT_INODE, .ino = file};
    struct object_version version;
    struct inode inode;
    assert_int_equal(reply->err, OK);
    assert_int_equal(store_get(m->store, key, STAMP_MAX, &version), OK);
    assert_int_equal(inode_decode(&m->arena, file, version.value, &inode), OK);
    assert_int_equal(inode_attr(&inode).size, LARGE_BYTES);
    assert_true(stamp_compare(version.stamp, reply->reply.stamp) <= 0);
}

/* Q9 of prepared.c */
static void large_commit_is_answered_after_its_steps(void **state)
{
    struct manager *m = *state;
    struct asked large;
    struct message reply;
    const uint64_t file = ask_for_large_commit(m, &large);
    while (!manager_reply(m, &large, &reply))
        assert_true(sim_step(m->sim));
    assert_reply_covers(m, &reply, file);
    assert_int_equal(manager_do(m, &large, &reply), OK);
    assert_reply_covers(m, &reply, file);
}

static bool is_decided(struct manager *m)
{
    struct object_version head;
    struct staged staged;
    assert_int_equal(store_get(m->store, staged_key(TXN, STAGED_HEAD), STAMP_MAX, &head), OK);
    return head.present && staged_decode(head.value, &staged) == OK &&
           staged.state == PARTICIPANT_COMMITTED;
}

/* Q9. The next primary finds the reply in the volume, and the steps still to be done. */
static void large_commit_is_repeated_before_its_steps(void **state)
{
    struct manager *m = *state;
    struct asked large;
    struct message reply;
    const uint64_t file = ask_for_large_commit(m, &large), number = m->view.number;
    while (!is_decided(m))
        assert_true(sim_step(m->sim));
    manager_view(m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(m, number + 2, SELF, 1u << 1);
    manager_forget(m);
    assert_true(is_decided(m));
    while (!manager_reply(m, &large, &reply)) {
        assert_true(sim_step(m->sim));
        manager_ask(m, &large);
    }
    assert_reply_covers(m, &reply, file);
}

/* What it made and removed is gone with the commit; what it removed of others', when nobody has it
 * open. */
static void leaves_nothing_behind(void **state)
{
    struct manager *m = *state;
    uint64_t old = make(m, 0, "old");
    assert_int_equal(begin(m), OK);
    uint64_t new = make(m, TXN, "new");
    assert_int_equal(with(m, TXN, written(new, "text", 0)), OK);
    assert_int_equal(with(m, TXN, named(FS_UNLINK, "new")), OK);
    assert_int_equal(with(m, TXN, named(FS_UNLINK, "old")), OK);
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_RECLAIM, .ino = new}), OK);
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_RECLAIM, .ino = old}), OK);
    assert_int_equal(commit(m), OK);
    assert_int_equal(with(m, 0, (struct fs_op){.code = FS_GETATTR, .ino = new}), ERR_STALE);
    assert_int_equal(with(m, 0, (struct fs_op){.code = FS_GETATTR, .ino = old}), OK);
}

/* Its session ends while an operation waits for the disk, and another behind that. */
static void session_that_ends_in_the_middle(void **state)
{
    struct manager *m = *state;
    struct message close = {.kind = MESSAGE_CLOSE, .session = m->session};
    uint64_t a = make(m, 0, "a");
    assert_int_equal(with(m, 0, written(a, "old", 0)), OK);
    manager_pass(m, FAILOVER); /* its bytes are on the disk, and there alone */
    assert_int_equal(begin(m), OK);
    sim_again_per_mille(m->env, 1000);
    for (uint32_t slot = 1; slot < 4; slot++) {
        struct asked read = ask_for(TXN, (struct fs_op){.code = FS_READ, .ino = a, .length = 100});
        read.slot = slot;
        manager_ask(m, &read);
    }
    manager_give(m, AGENT, &close);
    manager_pass(m, FAILOVER);
}

/* Y7 of schedule.c. The write has to read the rest of its page first. */
static void ended_transaction_locks_nothing(void **state)
{
    struct manager *m = *state;
    struct message close = {.kind = MESSAGE_CLOSE, .session = m->session}, reply;
    uint64_t a = make(m, 0, "a");
    assert_int_equal(with(m, 0, written(a, "old text", 0)), OK);
    manager_pass(m, FAILOVER);
    assert_int_equal(begin(m), OK);
    sim_again_per_mille(m->env, 1000);
    struct asked write = ask_for(TXN, written(a, "new", 0));
    manager_ask(m, &write);
    manager_give(m, AGENT, &close);
    manager_pass(m, FAILOVER / 10);
    m->session = manager_open(m, AGENT, false);
    struct asked other = ask_for(0, written(a, "any", 0));
    manager_forget(m);
    manager_ask(m, &other);
    manager_pass(m, FAILOVER / 10);
    assert_true(manager_reply(m, &other, &reply) && reply.err == OK);
    content(m, 0, a, "any text");
}

/* J6. AGENT has answered a change of which the node has not heard when OTHER begins one. */
static void sees_what_was_answered_behind(void **state)
{
    struct manager *m = *state;
    struct asked change = ask_for(0, named(FS_MKDIR, "a")), begins, looks;
    struct message reply;
    change.caches = true;
    change.behind = (struct message_behind){.able = true, .first = 1};
    m->other = manager_open(m, OTHER, false);
    m->session = manager_open(m, AGENT, true);
    assert_int_equal(manager_do(m, &change, &reply), OK);
    assert_true(reply.reply.lease.exclusive);
    manager_forget(m);
    begins = ask_for(TXN, (struct fs_op){.code = FS_BEGIN});
    begins.other = true;
    manager_ask(m, &begins);
    manager_pass(m, 50 * MS);
    assert_false(manager_reply(m, &begins, &reply));
    change = ask_for(0, named(FS_MKDIR, "b"));
    change.caches = true;
    change.behind = (struct message_behind){.able = true, .first = 1, .sequence = 1};
    assert_int_equal(manager_do(m, &change, NULL), OK);
    while (manager_got(m, AGENT, MESSAGE_RECALL) && !manager_reply(m, &begins, &reply)) {
        manager_give_back(m);
        manager_pass(m, 10 * MS);
    }
    assert_int_equal(reply.err, OK);
    looks = ask_for(TXN, named(FS_LOOKUP, "b"));
    looks.other = true;
    assert_int_equal(manager_do(m, &looks, NULL), OK);
    change = ask_for(0, named(FS_MKDIR, "c"));
    change.caches = true;
    change.behind = (struct message_behind){.able = true, .first = 1, .after = 1};
    assert_int_equal(manager_do(m, &change, &reply), OK);
    assert_false(reply.reply.lease.exclusive);
}

/* C3 of serve.c. OTHER gives up while its beginning waits for AGENT. A transaction that nobody
 * ends would deny exclusive leases for ever. */
static void begins_for_no_session_that_has_ended(void **state)
{
    struct manager *m = *state;
    struct asked change = ask_for(0, named(FS_MKDIR, "a"));
    struct asked begins = ask_for(TXN, (struct fs_op){.code = FS_BEGIN});
    struct message reply;
    change.caches = begins.other = true;
    change.behind = (struct message_behind){.able = true, .first = 1};
    m->other = manager_open(m, OTHER, false);
    m->session = manager_open(m, AGENT, true);
    assert_int_equal(manager_do(m, &change, &reply), OK);
    manager_forget(m);
    manager_ask(m, &begins);
    manager_give(m, OTHER, &(struct message){.kind = MESSAGE_CLOSE, .session = m->other});
    manager_pass(m, 50 * MS);
    manager_give_back(m);
    manager_pass(m, FAILOVER / 5);
    change.serial = ++serial;
    change.op = named(FS_MKDIR, "b");
    assert_int_equal(manager_do(m, &change, &reply), OK);
    assert_true(reply.reply.lease.exclusive);
}

/* --- isolate = 2pl: schedule.c --- */

#define SECOND 78u /* another transaction */

static struct asked ask_as(uint64_t txn, uint32_t slot, struct fs_op op)
{
    struct asked asked = ask_for(txn, op);
    asked.slot = slot;
    return asked;
}

/* Y1 */
static void reads_what_is_there_and_keeps_it(void **state)
{
    struct manager *m = *state;
    struct message reply;
    uint64_t a = make(m, 0, "a"), b = make(m, 0, "b");
    assert_int_equal(begin(m), OK);
    assert_int_equal(with(m, 0, written(a, "new", 0)), OK);
    content(m, TXN, a, "new");
    struct asked other = ask_as(0, 6, written(a, "newer", 0));
    manager_forget(m);
    manager_ask(m, &other);
    manager_pass(m, FAILOVER / 4);
    assert_false(manager_reply(m, &other, &reply));
    content(m, TXN, a, "new");
    assert_int_equal(with(m, TXN, written(b, "after a", 0)), OK);
    content(m, 0, b, ""); /* Y2 */
    assert_int_equal(commit(m), OK);
    manager_pass(m, 50 * MS);
    content(m, 0, a, "newer");
    content(m, 0, b, "after a");
}

/* Y3 */
static void the_youngest_of_a_circle_gives_way(void **state)
{
    struct manager *m = *state;
    struct message reply;
    uint64_t a = make(m, 0, "a"), b = make(m, 0, "b");
    struct asked begins = ask_as(SECOND, 1, (struct fs_op){.code = FS_BEGIN});
    assert_int_equal(begin(m), OK);
    assert_int_equal(manager_do(m, &begins, NULL), OK);
    struct asked second = ask_as(SECOND, 1, written(b, "second", 0));
    assert_int_equal(with(m, TXN, written(a, "first", 0)), OK);
    assert_int_equal(manager_do(m, &second, NULL), OK);
    struct asked first = ask_for(TXN, written(b, "first", 0));
    manager_forget(m);
    manager_ask(m, &first);
    manager_pass(m, 50 * MS);
    assert_false(manager_reply(m, &first, &reply));
    second = ask_as(SECOND, 1, written(a, "second", 0));
    assert_int_equal(manager_do(m, &second, NULL), ERR_ABORTED);
    manager_pass(m, 50 * MS);
    assert_true(manager_reply(m, &first, &reply) && reply.err == OK);
    second = ask_as(SECOND, 1, (struct fs_op){.code = FS_COMMIT});
    assert_int_equal(manager_do(m, &second, NULL), ERR_ABORTED);
    assert_int_equal(commit(m), OK);
    content(m, 0, a, "first");
    content(m, 0, b, "first");
}

/* O2 of timestamp_ordering.h */
static void who_begins_first_reads_first(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, 0, "a");
    struct asked second = ask_as(SECOND, 1, (struct fs_op){.code = FS_BEGIN});
    assert_int_equal(begin(m), OK);
    assert_int_equal(manager_do(m, &second, NULL), OK);
    second = ask_as(SECOND, 1, written(a, "second", 0));
    assert_int_equal(manager_do(m, &second, NULL), OK);
    second = ask_as(SECOND, 1, (struct fs_op){.code = FS_COMMIT});
    assert_int_equal(manager_do(m, &second, NULL), OK);
    assert_int_equal(with(m, TXN, (struct fs_op){.code = FS_GETATTR, .ino = a}), ERR_ABORTED);
    assert_int_equal(commit(m), ERR_ABORTED);
}

/* Y4 */
static void nobody_waits_longer_than_for_a_failover(void **state)
{
    struct manager *m = *state;
    struct message reply;
    uint64_t a = make(m, 0, "a");
    assert_int_equal(begin(m), OK);
    content(m, TXN, a, "");
    struct asked other = ask_for(0, written(a, "text", 0));
    manager_forget(m);
    manager_ask(m, &other);
    manager_pass(m, FAILOVER - FAILOVER / 10);
    assert_false(manager_reply(m, &other, &reply));
    manager_pass(m, FAILOVER / 5);
    assert_true(manager_reply(m, &other, &reply) && reply.err == OK);
    assert_int_equal(commit(m), ERR_ABORTED);
}

/* T5: a writer asks for what the transaction has read. Returns how many times FAILOVER / 2 it waits
 * while the transaction's client goes on reading (or is silent), up to `most`. */
static uint32_t wait_behind(struct manager *m, uint64_t attempt_ns, bool is_silent, uint32_t most)
{
    const struct fs_op alone = {
        .code = FS_BEGIN, .flags = FS_BEGIN_ALONE, .length = attempt_ns / MS};
    const uint64_t a = make(m, 0, "a");
    struct message reply;
    uint32_t waited = 0;
    assert_int_equal(with(m, TXN, alone), OK);
    content(m, TXN, a, "");
    assert_int_equal(with(m, TXN, named(FS_MKDIR, "mine")), OK);
    struct asked other = ask_for(0, written(a, "other", 0));
    manager_ask(m, &other);
    for (; waited < most && !manager_reply(m, &other, &reply); waited++) {
        struct asked alive = ask_for(TXN, (struct fs_op){.code = FS_GETATTR, .ino = a});
        if (!is_silent)
            manager_ask(m, &alive);
        manager_pass(m, FAILOVER / 2);
    }
    return waited;
}

static void a_long_one_keeps_its_precedence(void **state)
{
    assert_int_equal(wait_behind(*state, 3 * FAILOVER, false, 10), 10);
    assert_int_equal(commit(*state), OK);
}

static void precedence_is_bounded(void **state)
{
    assert_in_range(wait_behind(*state, 9 * FAILOVER, false, 30), 20, 22);
    assert_int_equal(commit(*state), ERR_ABORTED);
}

static void a_hopeless_one_gets_no_long_precedence(void **state)
{
    assert_in_range(wait_behind(*state, 11 * FAILOVER, false, 30), 2, 3);
}

static void a_silent_one_loses_its_precedence(void **state)
{
    assert_in_range(wait_behind(*state, 5 * FAILOVER, true, 30), 2, 5);
}

int transactions_run(void)
{
#define L(name) cmocka_unit_test_setup_teardown(name, set_up_locking, tear_down)
#define O(name) cmocka_unit_test_setup_teardown(name, set_up_ordering, tear_down)
#define T(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
#define W(name) cmocka_unit_test_setup_teardown(name, set_up_writing_ahead, tear_down)
    const struct CMUnitTest tests[] = {
        T(sees_one_state_and_is_not_seen),
        T(commits_all_at_once),
        T(goes_on_after_it_lost),
        T(is_aborted_by_a_change),
        T(operation_that_comes_twice),
        T(ends_while_a_repeated_read_is_under_way),
        T(ends_with_the_reign),
        T(others_wait_for_one_that_is_alone),
        T(a_long_one_keeps_its_precedence),
        L(a_long_one_keeps_its_precedence),
        O(a_long_one_keeps_its_precedence),
        T(precedence_is_bounded),
        L(precedence_is_bounded),
        T(a_hopeless_one_gets_no_long_precedence),
        T(a_silent_one_loses_its_precedence),
        T(one_that_is_too_large),
        W(one_that_writes_ahead),
        W(large_commit_is_answered_after_its_steps),
        W(large_commit_is_repeated_before_its_steps),
        cmocka_unit_test(restart_of_the_client_during_a_large_commit),
        T(leaves_nothing_behind),
        T(session_that_ends_in_the_middle),
        T(sees_what_was_answered_behind),
        T(begins_for_no_session_that_has_ended),
        L(reads_what_is_there_and_keeps_it),
        L(the_youngest_of_a_circle_gives_way),
        L(nobody_waits_longer_than_for_a_failover),
        O(reads_what_is_there_and_keeps_it),
        O(who_begins_first_reads_first),
        O(nobody_waits_longer_than_for_a_failover),
        O(commits_all_at_once),
        O(ends_with_the_reign),
        O(session_that_ends_in_the_middle),
        L(commits_all_at_once),
        L(operation_that_comes_twice),
        L(ends_with_the_reign),
        L(one_that_is_too_large),
        L(leaves_nothing_behind),
        L(session_that_ends_in_the_middle),
        L(ended_transaction_locks_nothing),
        O(ended_transaction_locks_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
