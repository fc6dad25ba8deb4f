/* SPDX-License-Identifier: MIT
 *
 * past_test.c: the volume as it was, at one replica manager: each test is one schedule, by hand,
 * for one law of core/replica/clients/snapshot_read.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "manager.h"

#define THEN 88u
#define HOUR (3600000 * MS)

static uint64_t serial;

static int set_up(void **state)
{
    static struct manager m;
    manager_new(&m);
    store_set_policy(m.store, (struct version_policy){.keep_ns = HOUR});
    serial = 0;
    *state = &m;
    return 0;
}

static int tear_down(void **state)
{
    manager_free(*state);
    return 0;
}

static enum err ask(struct manager *m, uint64_t txn, struct fs_op op, struct message *reply)
{
    struct asked asked = {.slot = txn ? 0 : 7, .serial = ++serial, .op = op};
    asked.op.txn = txn;
    return manager_do(m, &asked, reply);
}

static uint64_t make(struct manager *m, const char *name)
{
    struct message reply;
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = FS_ROOT_INO,
                       .name = {(const uint8_t *)name, strlen(name)},
                       .mode = S_IFREG | 0644};
    assert_int_equal(ask(m, 0, op, &reply), OK);
    return reply.reply.result.attr.ino;
}

static struct fs_op written(uint64_t ino, const char *text)
{
    return (struct fs_op){.code = FS_WRITE,
                          .ino = ino,
                          .value = {(const uint8_t *)text, strlen(text)},
                          .length = strlen(text)};
}

static void content(struct manager *m, uint64_t txn, uint64_t ino, const char *is)
{
    struct message reply;
    assert_int_equal(
        ask(m, txn, (struct fs_op){.code = FS_READ, .ino = ino, .length = 100}, &reply), OK);
    assert_int_equal(reply.payload.len, strlen(is));
    assert_memory_equal(reply.payload.data, is, strlen(is));
}

static enum err begin(struct manager *m, uint64_t time, uint64_t *is)
{
    struct message reply;
    struct fs_op op = {.code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = time};
    enum err err = ask(m, THEN, op, &reply);
    if (is && err == OK)
        *is = reply.reply.result.offset;
    return err;
}

/* The moment, as who asks names it. */
static uint64_t now(const struct manager *m)
{
    return stamp_time(m->env->ops->wall_ns(m->env));
}

/* A1, A4 */
static void shows_one_earlier_state(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, "a"), b = make(m, "b"), is;
    assert_int_equal(ask(m, 0, written(a, "old"), NULL), OK);
    struct stamp last = store_last_stamp(m->store);
    manager_pass(m, FAILOVER);
    uint64_t then = now(m);
    manager_pass(m, FAILOVER);
    assert_int_equal(ask(m, 0, written(a, "newer"), NULL), OK);
    assert_int_equal(ask(m, 0, written(b, "new"), NULL), OK);
    uint64_t c = make(m, "c");
    assert_int_equal(begin(m, then, &is), OK);
    assert_int_equal(is, then); /* the name of all states until the next commit */
    assert_true(is >= last.time);
    content(m, THEN, a, "old");
    content(m, THEN, b, "");
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_GETATTR, .ino = c}, NULL), ERR_STALE);
    content(m, 0, a, "newer");
    assert_int_equal(ask(m, THEN, written(a, "no"), NULL), ERR_READ_ONLY);
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_COMMIT}, NULL), ERR_READ_ONLY);
    /* One that wants to be alone does not wait for it. */
    struct fs_op alone = {.code = FS_BEGIN, .flags = FS_BEGIN_ALONE};
    assert_int_equal(ask(m, 77, alone, NULL), OK);
    assert_int_equal(ask(m, 77, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_GETATTR, .ino = a}, NULL),
                     ERR_SNAPSHOT_GONE);
}

/* A2 */
static void what_is_not_kept_is_refused(void **state)
{
    struct manager *m = *state;
    uint64_t before = now(m), is;
    manager_pass(m, FAILOVER);
    uint64_t a = make(m, "a");
    store_set_policy(m->store, (struct version_policy){0});
    assert_int_equal(ask(m, 0, written(a, "1"), NULL), OK);
    uint64_t first = now(m);
    manager_pass(m, FAILOVER);
    assert_int_equal(ask(m, 0, written(a, "2"), NULL), OK);
    store_set_policy(m->store, (struct version_policy){.keep_ns = HOUR});
    uint64_t second = now(m);
    manager_pass(m, FAILOVER);
    assert_int_equal(ask(m, 0, written(a, "3"), NULL), OK);
    assert_int_equal(begin(m, 1, NULL), ERR_SNAPSHOT_GONE);
    assert_int_equal(begin(m, before, NULL), ERR_SNAPSHOT_GONE);
    assert_int_equal(begin(m, first, NULL), ERR_SNAPSHOT_GONE);
    assert_int_equal(begin(m, 0, &is), OK); /* the earliest */
    assert_true(is > first && is <= second);
    content(m, THEN, a, "2");
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
    assert_int_equal(begin(m, second, NULL), OK);
    content(m, THEN, a, "2");
}

/* A3 */
static void stays_as_long_as_it_is_read(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, "a");
    assert_int_equal(ask(m, 0, written(a, "old"), NULL), OK);
    uint64_t then = now(m);
    manager_pass(m, FAILOVER);
    assert_int_equal(ask(m, 0, written(a, "new"), NULL), OK);
    assert_int_equal(begin(m, then, NULL), OK);
    store_set_policy(m->store, (struct version_policy){0});
    for (int i = 0; i < 20; i++) {
        manager_pass(m, FAILOVER);
        content(m, 0, a, "new"); /* a sign of life */
    }
    content(m, THEN, a, "old");
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
    assert_int_equal(begin(m, then, NULL), ERR_SNAPSHOT_GONE);
}

/* Whoever is the primary knows the state by the same name. */
static void goes_on_in_the_next_reign(void **state)
{
    struct manager *m = *state;
    uint64_t a = make(m, "a"), is, again;
    assert_int_equal(ask(m, 0, written(a, "old"), NULL), OK);
    assert_int_equal(begin(m, now(m), &is), OK); /* what is there now */
    assert_int_equal(is, store_last_stamp(m->store).time);
    uint64_t number = m->view.number;
    manager_view(m, number + 1, 2, 1u << 1 | 1u << 2);
    manager_view(m, number + 2, SELF, 1u << 1);
    manager_pass(m, FAILOVER);
    assert_int_equal(ask(m, 0, written(a, "new"), NULL), OK);
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_GETATTR, .ino = a}, NULL),
                     ERR_SNAPSHOT_GONE);
    assert_int_equal(begin(m, is, &again), OK);
    assert_int_equal(again, is);
    content(m, THEN, a, "old");
}

/* --- what was removed: trash.c --- */

static void make_and_remove(struct manager *m, const char *name)
{
    const struct fs_op op = {
        .code = FS_UNLINK, .ino = FS_ROOT_INO, .name = {(const uint8_t *)name, strlen(name)}};
    make(m, name);
    assert_int_equal(ask(m, 0, op, NULL), OK);
}

/* How often the name is in the list. */
static uint32_t removed(struct manager *m, const char *name)
{
    struct fs_op op = {.code = FS_READDIR, .ino = FS_TRASH_INO, .length = 1024};
    struct message reply;
    uint32_t count = 0;
    do {
        assert_int_equal(ask(m, 0, op, &reply), OK);
        for (uint32_t i = 0; i < reply.reply.result.entry_count; i++) {
            struct bytes one = reply.reply.result.entries[i].name;
            count += one.len == strlen(name) && memcmp(one.data, name, one.len) == 0;
        }
        op.offset = reply.reply.result.offset;
        op.offset2 = reply.reply.result.length;
    } while (!reply.reply.result.end);
    return count;
}

static void what_is_removed_often_hides_nothing(void **state)
{
    struct manager *m = *state;
    char name[] = "a";
    for (; *name < 'm'; ++*name)
        make_and_remove(m, name);
    for (int i = 0; i < 1100; i++)
        make_and_remove(m, "lock");
    for (*name = 'a'; *name < 'm'; ++*name)
        assert_int_equal(removed(m, name), 1);
    uint32_t often = removed(m, "lock");
    assert_true(often > 100 && often < 1100);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int pasts_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(shows_one_earlier_state),
        TEST(what_is_not_kept_is_refused),
        TEST(stays_as_long_as_it_is_read),
        TEST(goes_on_in_the_next_reign),
        TEST(what_is_removed_often_hides_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
