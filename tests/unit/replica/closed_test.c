/* SPDX-License-Identifier: MIT
 *
 * closed_test.c: versions that closing a file makes, at one replica manager: the law of
 * core/fs/closed.h, and of core/replica/clients/closed_list.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/closed.h"
#include "core/fs/snapshots.h"
#include "manager.h"

#define THEN 99u
#define HOUR (3600000 * MS)
#define MOST 64u

struct listed {
    uint64_t number, began, state, ino, size;
    char machine[16];
};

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
    struct fs_op op = {
        .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = bytes_from(name), .mode = S_IFREG | 0644};
    assert_int_equal(ask(m, 0, op, &reply), OK);
    return reply.reply.result.attr.ino;
}

/* In the place of what was there. */
static void fill(struct manager *m, uint64_t ino, const char *text)
{
    struct fs_op cut = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE};
    struct fs_op put = {
        .code = FS_WRITE, .ino = ino, .value = bytes_from(text), .length = strlen(text)};
    manager_pass(m, 2 * MS);
    assert_int_equal(ask(m, 0, cut, NULL), OK);
    assert_int_equal(ask(m, 0, put, NULL), OK);
}

static struct fs_op closing(uint64_t ino, const char *machine)
{
    return (struct fs_op){
        .code = FS_SETATTR, .ino = ino, .set = FS_SET_CLOSED, .name = bytes_from(machine)};
}

/* The number that it gets. */
static uint64_t closed(struct manager *m, uint64_t ino, const char *text, const char *machine)
{
    struct message reply;
    fill(m, ino, text);
    assert_int_equal(ask(m, 0, closing(ino, machine), &reply), OK);
    manager_pass(m, 2 * MS);
    return reply.reply.result.offset;
}

static void move(struct manager *m, const char *from, const char *to)
{
    struct fs_op op = {.code = FS_RENAME,
                       .ino = FS_ROOT_INO,
                       .name = bytes_from(from),
                       .ino2 = FS_ROOT_INO,
                       .name2 = bytes_from(to)};
    assert_int_equal(ask(m, 0, op, NULL), OK);
}

/* All versions, `page` at a time. */
static uint32_t list(struct manager *m, uint64_t ino, uint32_t page, struct listed out[MOST])
{
    struct fs_op op = {.code = FS_READDIR, .ino = FS_VERSIONS_INO, .ino2 = ino, .length = page};
    struct message reply;
    uint32_t count = 0;
    do {
        assert_int_equal(ask(m, 0, op, &reply), OK);
        assert_true(reply.reply.result.entry_count <= page + 1);
        for (uint32_t i = 0; i < reply.reply.result.entry_count; i++) {
            const struct fs_entry *entry = &reply.reply.result.entries[i];
            assert_true(count < MOST && entry->name.len < sizeof out->machine);
            out[count] = (struct listed){.number = entry->attr.flags,
                                         .began = entry->attr.rdev,
                                         .state = (uint64_t)entry->attr.btime,
                                         .ino = entry->attr.ino,
                                         .size = entry->attr.size};
            memcpy(out[count++].machine, entry->name.data, entry->name.len);
        }
        op.offset = reply.reply.result.offset;
        op.ino2 = reply.reply.result.attr.ino;
        op.listed = reply.reply.result.listed;
    } while (!reply.reply.result.end);
    return count;
}

/* VL3 */
static void holds(struct manager *m, const struct listed *version, const char *text)
{
    struct message reply;
    struct fs_op begin = {
        .code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = version->state, .ino2 = version->ino};
    struct fs_op read = {.code = FS_READ, .ino = version->ino, .length = 100};
    assert_int_equal(ask(m, THEN, begin, NULL), OK);
    assert_int_equal(ask(m, THEN, read, &reply), OK);
    assert_int_equal(reply.payload.len, strlen(text));
    assert_memory_equal(reply.payload.data, text, strlen(text));
    assert_int_equal(version->size, strlen(text));
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
}

/* V1, VL1 */
static void each_close_makes_a_version(void **state)
{
    struct manager *m = *state;
    struct listed got[MOST];
    struct message reply;
    uint64_t ino = make(m, "file");
    assert_int_equal(closed(m, ino, "one", "alpha"), 1);
    assert_int_equal(closed(m, ino, "second", "beta"), 2);
    struct fs_op mode = {
        .code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE, .attr = {.mode = 0600}};
    assert_int_equal(ask(m, 0, mode, NULL), OK);
    fill(m, ino, "the last");
    struct fs_op late = closing(ino, "gamma"); /* it had opened version 1 */
    late.length = 1 + 1;
    assert_int_equal(ask(m, 0, late, &reply), OK);
    assert_int_equal(reply.reply.result.offset, 3);
    fill(m, ino, "open");
    for (uint32_t page = 1; page < 6; page++) {
        memset(got, 0, sizeof got);
        assert_int_equal(list(m, ino, page, got), 4);
        static const uint64_t numbers[] = {0, 3, 2, 1}, began[] = {0, 1, 1, 0};
        static const char *const on[] = {"?", "gamma", "beta", "alpha"};
        for (int i = 0; i < 4; i++) {
            assert_int_equal(got[i].number, numbers[i]);
            assert_int_equal(got[i].began, began[i]);
            assert_string_equal(got[i].machine, on[i]);
        }
    }
    static const char *const texts[] = {"open", "the last", "second", "one"};
    for (int i = 0; i < 4; i++)
        holds(m, &got[i], texts[i]);
}

/* V3 */
static void a_file_saved_by_renaming_keeps_its_versions(void **state)
{
    struct manager *m = *state;
    struct listed got[MOST];
    uint64_t first = make(m, "file");
    closed(m, first, "one", "alpha");
    closed(m, first, "two", "alpha");
    uint64_t second = make(m, "file.tmp");
    closed(m, second, "three", "beta");
    move(m, "file.tmp", "file");
    assert_int_equal(closed(m, second, "four", "beta"), 4);
    move(m, "file", "other name");
    static const char *const texts[] = {"four", "three", "two", "one"};
    memset(got, 0, sizeof got);
    assert_int_equal(list(m, second, 1, got), 4);
    assert_int_equal(list(m, second, 9, got), 4);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(got[i].number, 4 - i);
        assert_int_equal(got[i].began, 3 - i);
        holds(m, &got[i], texts[i]);
    }
    /* One with a past of its own keeps that. */
    uint64_t old = make(m, "old");
    for (int i = 0; i < 4; i++)
        closed(m, old, "mine", "alpha");
    move(m, "old", "other name");
    assert_int_equal(list(m, old, 9, got), 4);
    assert_true(got[3].ino == old);
}

static void who_closes_says_what_can_be(void **state)
{
    struct manager *m = *state;
    uint64_t ino = make(m, "file");
    struct fs_op op = closing(ino, "");
    assert_int_equal(ask(m, 0, op, NULL), ERR_INVAL);
    op = closing(ino, "a/b");
    assert_int_equal(ask(m, 0, op, NULL), ERR_INVAL);
    op = closing(ino, "alpha");
    op.length = UINT64_MAX;
    assert_int_equal(ask(m, 0, op, NULL), ERR_INVAL); /* it began from one that there was not */
    op.ino2 = 99;
    assert_int_equal(ask(m, 0, op, NULL), ERR_INVAL);
    op.length = 1;
    op.offset = UINT64_MAX;
    assert_int_equal(ask(m, 0, op, NULL), ERR_INVAL);
    assert_int_equal(ask(m, 0, closing(FS_ROOT_INO, "alpha"), NULL), ERR_ISDIR);
}

/* VL2: nobody says when a file is closed. */
static void what_was_there_for_a_while_is_a_version(void **state)
{
    struct manager *m = *state;
    struct listed got[MOST];
    uint64_t ino = make(m, "file");
    for (int i = 0; i < 3; i++) {
        fill(m, ino, "in between");
        fill(m, ino, i ? "later" : "first");
        manager_pass(m, 1500 * MS);
    }
    memset(got, 0, sizeof got);
    assert_int_equal(list(m, ino, 2, got), 3);
    holds(m, &got[0], "later");
    holds(m, &got[2], "first");
    assert_int_equal(got[0].number, 0);
}

/* VL2: before the first number, and between two. */
static void what_nobody_closed_is_a_version_when_it_stood(void **state)
{
    static const char *const texts[] = {"two", "by libpactfs", "one", "from before"};
    static const uint64_t numbers[] = {2, 0, 1, 0};
    struct manager *m = *state;
    struct listed got[MOST];
    uint64_t ino = make(m, "file");
    fill(m, ino, "from before");
    manager_pass(m, 70000 * MS);
    fill(m, ino, "being made");
    closed(m, ino, "one", "alpha");
    fill(m, ino, "by libpactfs");
    manager_pass(m, 70000 * MS);
    closed(m, ino, "two", "alpha");
    manager_pass(m, 70000 * MS);
    for (uint32_t page = 1; page < 6; page++) {
        memset(got, 0, sizeof got);
        assert_int_equal(list(m, ino, page, got), 4);
        for (int i = 0; i < 4; i++) {
            assert_int_equal(got[i].number, numbers[i]);
            holds(m, &got[i], texts[i]);
        }
    }
}

/* V3: it goes on behind the last, also when it begins from an earlier one. */
static void what_was_removed_comes_back_with_all_its_versions(void **state)
{
    struct manager *m = *state;
    struct listed got[MOST];
    struct message reply;
    uint64_t old = make(m, "file");
    for (int i = 0; i < 3; i++)
        closed(m, old, i == 1 ? "second" : "another", "alpha");
    struct fs_op gone = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from("file")};
    assert_int_equal(ask(m, 0, gone, NULL), OK);
    uint64_t new = make(m, "file");
    fill(m, new, "second");
    struct fs_op op = closing(new, "beta");
    op.length = 1 + 2;
    op.ino2 = old;
    op.offset = 3;
    assert_int_equal(ask(m, 0, op, &reply), OK);
    assert_int_equal(reply.reply.result.offset, 4);
    memset(got, 0, sizeof got);
    assert_int_equal(list(m, new, 2, got), 4);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(got[i].number, 4 - i);
    assert_int_equal(got[0].began, 2);
    holds(m, &got[1], "another");
}

/* Long enough for all that only its time keeps. */
static void grow_old(struct manager *m)
{
    manager_pass(m, 300000 * MS);
}

static void keep_last(struct manager *m, uint32_t last)
{
    store_set_policy(m->store, (struct version_policy){
                                   .keep_ns = 60000 * MS, .last = last, .number = closed_number});
}

/* However old they are; and all that was written between them goes. */
static void the_last_versions_stay(void **state)
{
    static const char *const texts[] = {"six", "the fifth", "four"};
    struct manager *m = *state;
    struct listed got[MOST];
    uint64_t ino = make(m, "file"), other = make(m, "other");
    keep_last(m, 3);
    closed(m, ino, "one", "alpha");
    closed(m, ino, "second", "alpha");
    closed(m, ino, "third", "alpha");
    closed(m, ino, "four", "alpha");
    for (int i = 0; i < 30; i++)
        fill(m, ino, "in between");
    closed(m, ino, "the fifth", "beta");
    closed(m, ino, "six", "beta");
    closed(m, other, "another", "alpha");
    assert_int_equal(list(m, ino, 9, got), 6);
    grow_old(m);
    for (uint32_t page = 1; page < 5; page++) {
        memset(got, 0, sizeof got);
        assert_int_equal(list(m, ino, page, got), 3);
        for (uint32_t i = 0; i < 3; i++) {
            assert_int_equal(got[i].number, 6 - i);
            holds(m, &got[i], texts[i]);
        }
    }
    struct fs_op begin = {
        .code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = got[2].state, .ino2 = ino};
    struct fs_op read = {.code = FS_READ, .ino = other, .length = 100};
    assert_int_equal(ask(m, THEN, begin, NULL), OK);
    assert_int_equal(ask(m, THEN, read, NULL), ERR_SNAPSHOT_GONE); /* nobody knows what it held */
    assert_int_equal(ask(m, THEN, (struct fs_op){.code = FS_ROLLBACK}, NULL), OK);
    begin.ino2 = 0;
    assert_int_equal(ask(m, THEN, begin, NULL), ERR_SNAPSHOT_GONE);
    closed(m, ino, "seventh", "alpha");
    grow_old(m);
    assert_int_equal(list(m, ino, 9, got), 3);
    assert_int_equal(got[2].number, 5);
    keep_last(m, 0);
    grow_old(m);
    assert_int_equal(list(m, ino, 9, got), 1);
}

/* V3, NV2: an editor makes a file for each. What was removed goes with its time. */
static void they_stay_also_when_an_editor_renames(void **state)
{
    static const char *const texts[] = {"seven", "six", "five", "four"};
    struct manager *m = *state;
    struct listed got[MOST];
    uint64_t ino = make(m, "file");
    keep_last(m, 4);
    closed(m, ino, "one", "alpha");
    closed(m, ino, "two", "alpha");
    for (uint32_t i = 0; i < 5; i++) {
        static const char *const all[] = {"three", "four", "five", "six", "seven"};
        ino = make(m, "file.tmp");
        fill(m, ino, all[i]);
        assert_int_equal(ask(m, 0, closing(ino, "alpha"), NULL), OK);
        move(m, "file.tmp", "file");
        grow_old(m);
    }
    memset(got, 0, sizeof got);
    assert_int_equal(list(m, ino, 2, got), 4);
    assert_int_equal(list(m, ino, 9, got), 4);
    for (uint32_t i = 0; i < 4; i++) {
        assert_int_equal(got[i].number, 7 - i);
        holds(m, &got[i], texts[i]);
    }
    struct fs_op gone = {.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from("file")};
    assert_int_equal(ask(m, 0, gone, NULL), OK);
    grow_old(m);
    assert_int_equal(list(m, ino, 9, got), 1); /* somebody may have it open yet */
}

/* One request looks at a part of them only. */
static void a_file_may_be_closed_often(void **state)
{
    struct manager *m = *state;
    struct fs_op op = {.code = FS_READDIR, .ino = FS_VERSIONS_INO, .length = 1024};
    struct message reply;
    uint64_t last = 2501;
    uint32_t requests = 0;
    op.ino2 = make(m, "file");
    for (uint64_t i = 1; i < last; i++)
        assert_int_equal(ask(m, 0, closing(op.ino2, "alpha"), NULL), OK);
    do {
        assert_int_equal(ask(m, 0, op, &reply), OK);
        for (uint32_t i = 0; i < reply.reply.result.entry_count; i++)
            assert_int_equal(reply.reply.result.entries[i].attr.flags, --last);
        op.offset = reply.reply.result.offset;
        op.listed = reply.reply.result.listed;
        requests++;
    } while (!reply.reply.result.end);
    assert_int_equal(last, 1);
    assert_true(requests >= 3);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int closed_run(void)
{
    const struct CMUnitTest tests[] = {
        TEST(each_close_makes_a_version),
        TEST(a_file_saved_by_renaming_keeps_its_versions),
        TEST(who_closes_says_what_can_be),
        TEST(what_was_there_for_a_while_is_a_version),
        TEST(a_file_may_be_closed_often),
        TEST(what_nobody_closed_is_a_version_when_it_stood),
        TEST(what_was_removed_comes_back_with_all_its_versions),
        TEST(the_last_versions_stay),
        TEST(they_stay_also_when_an_editor_renames),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
