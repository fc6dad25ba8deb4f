/* SPDX-License-Identifier: MIT
 *
 * snapshots_test.c: what programs find below `.snapshots`, over a volume that changes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/client/local.h"
#include "core/client/snapshots.h"
#include "fixture.h"

#define SECOND UINT64_C(1000000000)

static struct local_executor local;
static struct snapshots_view view;
static char names[16][FS_NAME_MAX + 1]; /* of the last listing */
static uint32_t name_count;

static void begin(struct fixture *f)
{
    fixture_new(f, NULL);
    snapshots_view_init(&view, local_executor_init(&local, f->replica),
                        f->env->ops->wall_ns(f->env));
}

static bool noted(void *ctx)
{
    return *(uint32_t *)ctx > 0;
}

static enum err run(struct fixture *f, struct request *request)
{
    uint32_t done = 0;
    request->done = count_done;
    request->ctx = &done;
    if (!view.executor.ops->execute(&view.executor, request))
        assert_true(sim_run_until(f->sim, noted, &done, LIMIT_NS));
    sim_advance(f->sim, SECOND / 100);
    return request->err;
}

static enum err name_op(struct fixture *f, enum fs_code code, uint64_t dir, const char *name,
                        struct fs_attr *attr)
{
    struct request request = {0};
    request_for(&request, code, dir);
    request.op.name = text_bytes(name);
    request.op.mode = S_IFDIR | 0755;
    if (fs_makes_inode(code))
        request.op.new_ino = replica_new_ino(f->replica);
    enum err err = run(f, &request);
    assert_int_equal(request.op.code, code); /* a mount goes by it */
    assert_true(request.op.ino == dir);
    if (attr)
        *attr = request.result.attr;
    request_free(&request);
    return err;
}

static uint64_t find(struct fixture *f, uint64_t dir, const char *name)
{
    struct fs_attr attr;
    assert_int_equal(name_op(f, FS_LOOKUP, dir, name, &attr), OK);
    return attr.ino;
}

static const char *contents(struct fixture *f, uint64_t ino)
{
    static uint8_t bytes[256];
    struct request request = {0};
    memset(bytes, 0, sizeof bytes);
    request_for(&request, FS_READ, ino);
    request.op.length = sizeof bytes - 1;
    request.into = bytes;
    assert_int_equal(run(f, &request), OK);
    request_free(&request);
    return (const char *)bytes;
}

static void list(struct fixture *f, uint64_t dir)
{
    struct request request = {0};
    request_for(&request, FS_READDIR, dir);
    request.op.length = 16;
    request.op.flags = FS_READDIR_PLUS;
    assert_int_equal(run(f, &request), OK);
    name_count = 0;
    for (uint32_t i = 0; i < request.result.entry_count; i++) {
        const struct fs_entry *entry = &request.result.entries[i];
        snprintf(names[name_count++], sizeof names[0], "%.*s", (int)entry->name.len,
                 (const char *)entry->name.data);
        assert_true(entry->attr.ino != 0);
    }
    request_free(&request);
}

static bool listed(const char *name)
{
    bool found = false;
    for (uint32_t i = 0; i < name_count; i++)
        found = found || strcmp(names[i], name) == 0;
    return found;
}

static enum err allow_mkdir(struct fixture *f, const char *where)
{
    struct request request = {0};
    request_for(&request, FS_SETXATTR, FS_ROOT_INO);
    request.op.name = text_bytes(FS_SNAPSHOTS_SETTING);
    request.op.value = text_bytes(where);
    enum err err = run(f, &request);
    request_free(&request);
    return err;
}

static void only_the_root_takes_and_deletes_them(void **state)
{
    (void)state;
    struct fixture f;
    struct fs_attr attr;
    begin(&f);
    assert_int_equal(name_op(&f, FS_MKDIR, FS_ROOT_INO, "dir", &attr), OK);
    uint64_t below = find(&f, attr.ino, SNAPSHOTS_NAME);
    assert_int_equal(name_op(&f, FS_MKDIR, find(&f, FS_ROOT_INO, SNAPSHOTS_NAME), "one", NULL), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, below, "two", NULL), ERR_PERM);
    assert_int_equal(name_op(&f, FS_RMDIR, below, "one", NULL), ERR_PERM);
    assert_int_equal(allow_mkdir(&f, "somewhere"), ERR_INVAL);
    assert_int_equal(allow_mkdir(&f, "anywhere"), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, below, "two", NULL), OK);
    assert_int_equal(name_op(&f, FS_RMDIR, below, "one", NULL), OK);
    assert_int_equal(allow_mkdir(&f, "root"), OK);
    assert_int_equal(name_op(&f, FS_RMDIR, below, "two", NULL), ERR_PERM);
    fixture_free(&f);
}

static void a_directory_is_there_as_it_was(void **state)
{
    (void)state;
    struct fixture f;
    struct fs_attr attr;
    begin(&f);
    assert_int_equal(name_op(&f, FS_MKDIR, FS_ROOT_INO, "dir", &attr), OK);
    uint64_t dir = attr.ino, file = fixture_make(&f, dir, "file");
    assert_int_equal(fixture_write(&f, file, 0, "before"), OK);
    uint64_t all = find(&f, dir, SNAPSHOTS_NAME);
    assert_int_equal(allow_mkdir(&f, "anywhere"), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, all, "one", &attr), OK);
    assert_true(S_ISDIR(attr.mode));
    assert_int_equal(name_op(&f, FS_MKDIR, all, "one", NULL), ERR_EXIST);
    assert_int_equal(fixture_write(&f, file, 0, "behind"), OK);
    assert_int_equal(fixture_unlink(&f, dir, "file"), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, find(&f, FS_ROOT_INO, SNAPSHOTS_NAME), "two", NULL), OK);
    list(&f, dir);
    assert_false(listed("file") || listed(SNAPSHOTS_NAME));
    list(&f, all);
    assert_true(listed("one") && listed("two"));
    uint64_t then = find(&f, all, "one"), old = find(&f, then, "file");
    assert_true(then != dir && old != file);
    list(&f, then);
    assert_true(listed("file"));
    assert_string_equal(contents(&f, old), "before");
    assert_int_equal(name_op(&f, FS_LOOKUP, find(&f, all, "two"), "file", NULL), ERR_NOENT);
    fixture_sync(&f);
    fixture_restart(&f, false);
    snapshots_view_init(&view, local_executor_init(&local, f.replica), 1);
    old = find(&f, find(&f, find(&f, dir, SNAPSHOTS_NAME), "one"), "file");
    assert_string_equal(contents(&f, old), "before");
    fixture_free(&f);
}

static void nothing_there_is_changed(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    uint64_t file = fixture_make(&f, FS_ROOT_INO, "file");
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    assert_int_equal(name_op(&f, FS_MKDIR, all, "one", NULL), OK);
    uint64_t then = find(&f, all, "one");
    assert_int_equal(name_op(&f, FS_UNLINK, then, "file", NULL), ERR_READ_ONLY);
    assert_int_equal(name_op(&f, FS_MKNOD, then, "other", NULL), ERR_READ_ONLY);
    assert_int_equal(name_op(&f, FS_MKNOD, all, "other", NULL), ERR_READ_ONLY);
    struct request request = {0};
    request_for(&request, FS_LINK, file);
    request.op.ino2 = then;
    request.op.name2 = text_bytes("link");
    assert_int_equal(run(&f, &request), ERR_READ_ONLY);
    request_free(&request);
    fixture_free(&f);
}

static void a_deleted_one_is_gone(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    fixture_make(&f, FS_ROOT_INO, "file");
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    assert_int_equal(name_op(&f, FS_MKDIR, all, "one", NULL), OK);
    uint64_t then = find(&f, all, "one");
    assert_int_equal(fixture_unlink(&f, FS_ROOT_INO, "file"), OK);
    assert_int_equal(name_op(&f, FS_RMDIR, all, "other", NULL), ERR_NOENT);
    assert_int_equal(name_op(&f, FS_RMDIR, all, "one", NULL), OK);
    assert_int_equal(name_op(&f, FS_LOOKUP, all, "one", NULL), ERR_NOENT);
    assert_int_equal(name_op(&f, FS_LOOKUP, then, "file", NULL), ERR_SNAPSHOT_GONE);
    fixture_free(&f);
}

/* Letters that people use; none that a terminal obeys. */
static void names_are_text(void **state)
{
    (void)state;
    static const char *const good[] = {"a", "vor dem Umbau", "ж", "\xf0\x9f\x8c\xb3", "-", "x\"y"},
                             *const bad[] = {"a\nb",     "\x1b[31m",     "\x7f",
                                             "\xc2\x9b", "\xff",         "\xc3",
                                             "\xc0\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80"};
    struct fixture f;
    begin(&f);
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    for (size_t i = 0; i < sizeof good / sizeof *good; i++)
        assert_int_equal(name_op(&f, FS_MKDIR, all, good[i], NULL), OK);
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_int_equal(name_op(&f, FS_MKDIR, all, bad[i], NULL), ERR_INVAL);
    fixture_free(&f);
}

static void there_is_a_limit(void **state)
{
    (void)state;
    struct fixture f;
    char name[16];
    begin(&f);
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    for (uint32_t i = 0; i < FS_SNAPSHOTS_MAX; i++) {
        snprintf(name, sizeof name, "s%u", i);
        assert_int_equal(name_op(&f, FS_MKDIR, all, name, NULL), OK);
    }
    assert_int_equal(name_op(&f, FS_MKDIR, all, "more", NULL), ERR_LIMIT);
    assert_int_equal(name_op(&f, FS_RMDIR, all, "s7", NULL), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, all, "more", NULL), OK);
    fixture_free(&f);
}

/* A mount may live for years, while the contract takes a snapshot in each hour. */
static void there_have_been_many(void **state)
{
    (void)state;
    struct fixture f;
    begin(&f);
    uint64_t file = fixture_make(&f, FS_ROOT_INO, "file");
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    assert_int_equal(fixture_write(&f, file, 0, "first"), OK);
    assert_int_equal(name_op(&f, FS_MKDIR, all, "first", NULL), OK);
    uint64_t old = find(&f, find(&f, all, "first"), "file");
    assert_int_equal(fixture_write(&f, file, 0, "later"), OK);
    for (uint32_t i = 0; i < SNAPSHOTS_SLOTS + 10; i++) {
        assert_int_equal(name_op(&f, FS_MKDIR, all, "next", NULL), OK);
        if (i % 1000 == 0 || i > SNAPSHOTS_SLOTS - 5) {
            assert_string_equal(contents(&f, find(&f, find(&f, all, "next"), "file")), "later");
            assert_string_equal(contents(&f, old), "first");
        }
        assert_int_equal(name_op(&f, FS_RMDIR, all, "next", NULL), OK);
    }
    list(&f, all);
    assert_true(listed("first"));
    fixture_free(&f);
}

/* V5. The two files differ only in bits that name the snapshot. */
static void numbers_of_old_releases_are_too_large(void **state)
{
    (void)state;
    struct fixture f;
    struct request request = {0};
    begin(&f);
    uint64_t small = fixture_make(&f, FS_ROOT_INO, "small"), large = small + (UINT64_C(1) << 48);
    request_for(&request, FS_MKNOD, FS_ROOT_INO);
    request.op.name = text_bytes("large");
    request.op.mode = S_IFREG | 0644;
    request.op.new_ino = large;
    assert_int_equal(run(&f, &request), OK);
    request_free(&request);
    assert_int_equal(fixture_write(&f, small, 0, "small"), OK);
    uint64_t all = find(&f, FS_ROOT_INO, SNAPSHOTS_NAME);
    for (uint32_t i = 0; i < SNAPSHOTS_SLOTS; i++) {
        assert_int_equal(fixture_write(&f, large, 0, "first"), OK);
        assert_int_equal(name_op(&f, FS_MKDIR, all, "next", NULL), OK);
        assert_int_equal(fixture_write(&f, large, 0, "later"), OK);
        assert_string_equal(contents(&f, find(&f, find(&f, all, "next"), "large")), "first");
        assert_string_equal(contents(&f, find(&f, find(&f, all, "next"), "small")), "small");
        assert_string_equal(contents(&f, large), "later");
        assert_int_equal(name_op(&f, FS_RMDIR, all, "next", NULL), OK);
    }
    fixture_free(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_directory_is_there_as_it_was),
        cmocka_unit_test(only_the_root_takes_and_deletes_them),
        cmocka_unit_test(nothing_there_is_changed),
        cmocka_unit_test(a_deleted_one_is_gone),
        cmocka_unit_test(names_are_text),
        cmocka_unit_test(there_is_a_limit),
        cmocka_unit_test(there_have_been_many),
        cmocka_unit_test(numbers_of_old_releases_are_too_large),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
