/* SPDX-License-Identifier: MIT
 *
 * paths_test.c: the invariants of core/replica/clients/paths.c, at one replica manager.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/replica/clients/paths.h"
#include "manager.h"

#define USER 1002u
#define THEN 88u
#define HOUR (3600000 * MS)

/* /closed (0700) has `inner` (0777) and `secret`; /open (0777) has `public`. All are root's, and
 * the files have mode 0666. */
struct tree {
    struct manager m;
    uint64_t serial;
    uint64_t closed, inner, secret, open, public;
    struct message reply;
};

static enum err ask(struct tree *t, struct fs_op op)
{
    const struct asked asked = {.slot = 1, .serial = ++t->serial, .op = op};
    return manager_do(&t->m, &asked, &t->reply);
}

/* As the gate passes it on. */
static enum err as_user(struct tree *t, struct fs_op op)
{
    const struct asked asked = {.slot = 1, .serial = ++t->serial};
    struct message request = {.kind = MESSAGE_REQUEST,
                              .session = t->m.session,
                              .slot = asked.slot,
                              .serial = asked.serial,
                              .request.op = op};
    request.request.op.cred = (struct fs_cred){.uid = USER, .gid = USER, .bound = true};
    manager_forget(&t->m);
    manager_give(&t->m, AGENT, &request);
    for (int i = 0; i < 100 && !manager_reply(&t->m, &asked, &t->reply); i++)
        manager_pass(&t->m, MS);
    assert_true(manager_reply(&t->m, &asked, &t->reply));
    return t->reply.err;
}

static enum err read_as_user(struct tree *t, uint64_t ino, uint64_t txn)
{
    return as_user(t, (struct fs_op){.code = FS_READ, .ino = ino, .length = 10, .txn = txn});
}

static uint64_t make(struct tree *t, uint64_t dir, const char *name, uint32_t mode)
{
    const struct fs_op op = {.code = S_ISDIR(mode) ? FS_MKDIR : FS_MKNOD,
                             .ino = dir,
                             .name = bytes_from(name),
                             .mode = mode};
    assert_int_equal(ask(t, op), OK);
    return t->reply.reply.result.attr.ino;
}

static void set_mode(struct tree *t, uint64_t ino, uint32_t mode)
{
    const struct fs_op op = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_MODE, .attr.mode = mode};
    assert_int_equal(ask(t, op), OK);
}

static void unlink_name(struct tree *t, uint64_t dir, const char *name)
{
    assert_int_equal(
        ask(t, (struct fs_op){.code = FS_UNLINK, .ino = dir, .name = bytes_from(name)}), OK);
}

static int set_up(void **state)
{
    static struct tree t;
    t = (struct tree){0};
    manager_new(&t.m);
    store_set_policy(t.m.store, (struct version_policy){.keep_ns = HOUR});
    t.closed = make(&t, FS_ROOT_INO, "closed", S_IFDIR | 0700);
    t.inner = make(&t, t.closed, "inner", S_IFDIR | 0777);
    t.secret = make(&t, t.closed, "secret", S_IFREG | 0666);
    t.open = make(&t, FS_ROOT_INO, "open", S_IFDIR | 0777);
    t.public = make(&t, t.open, "public", S_IFREG | 0666);
    *state = &t;
    return 0;
}

static int tear_down(void **state)
{
    struct tree *t = *state;
    manager_free(&t->m);
    return 0;
}

/* PA1, PA4 */
static void no_operation_passes_a_closed_directory(void **state)
{
    struct tree *t = *state;
    const struct bytes name = bytes_from("name"), public = bytes_from("public");
    const struct fs_op ops[] = {
        {.code = FS_GETATTR, .ino = t->secret},
        {.code = FS_OPEN, .ino = t->secret, .mask = 4},
        {.code = FS_READ, .ino = t->secret, .length = 1},
        {.code = FS_READ, .ino = t->secret, .length = 1, .ino2 = t->open, .name2 = public},
        {.code = FS_WRITE, .ino = t->secret, .value = name, .length = name.len},
        {.code = FS_LISTXATTR, .ino = t->secret},
        {.code = FS_LINK, .ino = t->secret, .ino2 = t->open, .name2 = name},
        {.code = FS_LINK, .ino = t->public, .ino2 = t->inner, .name2 = name},
        {.code = FS_COPY, .ino = t->secret, .ino2 = t->public, .length = 1},
        {.code = FS_COPY, .ino = t->public, .ino2 = t->secret, .length = 1},
        {.code = FS_RENAME, .ino = t->open, .name = public, .ino2 = t->inner, .name2 = name},
        {.code = FS_READDIR, .ino = t->inner, .length = 9},
        {.code = FS_MKDIR, .ino = t->inner, .name = name, .mode = 0777},
        {.code = FS_READDIR, .ino = FS_VERSIONS_INO, .ino2 = t->secret, .length = 9},
    };
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        assert_int_equal(as_user(t, ops[i]), ERR_ACCES);
    set_mode(t, t->closed, 0711);
    for (size_t i = 0; i < sizeof ops / sizeof *ops; i++)
        assert_int_not_equal(as_user(t, ops[i]), ERR_ACCES);
}

/* PA1 */
static void earlier_states_and_transactions(void **state)
{
    struct tree *t = *state;
    const struct fs_op changes = {
        .code = FS_SEEK, .flags = FS_SEEK_CHANGES, .changes.kind = OBJECT_INODE, .txn = THEN};
    const struct fs_op begin = {
        .code = FS_BEGIN, .flags = FS_BEGIN_AT, .offset = UINT64_MAX, .txn = THEN};
    assert_int_equal(ask(t, begin), OK);
    assert_int_equal(ask(t, (struct fs_op){.code = FS_BEGIN, .txn = THEN + 1}), OK);
    unlink_name(t, t->closed, "secret");
    unlink_name(t, t->open, "public");
    for (uint64_t txn = THEN; txn <= THEN + 1; txn++) {
        assert_int_not_equal(read_as_user(t, t->secret, txn), OK);
        assert_int_equal(read_as_user(t, t->public, txn), OK);
    }
    assert_int_equal(ask(t, changes), OK);
    assert_int_equal(as_user(t, changes), ERR_ACCES);
}

/* PA1, PA2 */
static void names_come_and_go(void **state)
{
    struct tree *t = *state;
    const struct bytes name = bytes_from("name");
    assert_int_equal(read_as_user(t, t->public, 0), OK);
    set_mode(t, t->open, 0700);
    assert_int_equal(read_as_user(t, t->public, 0), ERR_ACCES);
    const struct fs_op link = {
        .code = FS_LINK, .ino = t->public, .ino2 = FS_ROOT_INO, .name2 = name};
    assert_int_equal(ask(t, link), OK);
    assert_int_equal(read_as_user(t, t->public, 0), OK);
    unlink_name(t, FS_ROOT_INO, "name");
    unlink_name(t, t->open, "public");
    unlink_name(t, t->closed, "secret");
    assert_int_equal(read_as_user(t, t->public, 0), OK);
    assert_int_not_equal(read_as_user(t, t->secret, 0), OK);
}

/* PA4 */
static void listings_show_nothing_closed(void **state)
{
    struct tree *t = *state;
    const struct fs_op list = {
        .code = FS_READDIR, .ino = t->closed, .offset = 2, .length = 9, .flags = FS_READDIR_PLUS};
    set_mode(t, t->closed, 0744);
    assert_int_equal(as_user(t, list), OK);
    assert_int_equal(t->reply.reply.result.entry_count, 2);
    assert_int_equal(t->reply.reply.result.entries[0].attr.nlink, 0);
    for (int i = 0; i < 2; i++) {
        const struct fs_op give = {.code = FS_SETATTR,
                                   .ino = i ? t->secret : t->public,
                                   .set = FS_SET_UID,
                                   .attr.uid = USER};
        assert_int_equal(ask(t, give), OK);
    }
    unlink_name(t, t->closed, "secret");
    unlink_name(t, t->open, "public");
    assert_int_equal(as_user(t, (struct fs_op){.code = FS_READDIR, .ino = FS_TRASH_INO}), OK);
    assert_int_equal(t->reply.reply.result.entry_count, 1);
    assert_int_equal(t->reply.reply.result.entries[0].attr.ino, t->public);
}

/* PA6: as after a failover, the replica has not seen the client look the file up. */
static void a_search_takes_several_steps(void **state)
{
    struct tree *t = *state;
    char name[16];
    for (uint32_t i = 0; i < PATHS_STEP + 10; i++) {
        snprintf(name, sizeof name, "%u", i);
        make(t, t->closed, name, S_IFREG | 0666);
        manager_forget(&t->m);
    }
    assert_int_equal(read_as_user(t, t->public, 0), OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(no_operation_passes_a_closed_directory, set_up, tear_down),
        cmocka_unit_test_setup_teardown(earlier_states_and_transactions, set_up, tear_down),
        cmocka_unit_test_setup_teardown(names_come_and_go, set_up, tear_down),
        cmocka_unit_test_setup_teardown(listings_show_nothing_closed, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_search_takes_several_steps, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
