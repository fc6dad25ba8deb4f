/* SPDX-License-Identifier: MIT
 *
 * quota_test.c: limits for users and directories on one copy: what is used is exact at every
 * moment, as the structural check finds it, also after crashes; and nobody gets beyond a limit.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/base/chance.h"
#include "core/fs/check.h"
#include "core/fs/quota.h"
#include "fixture.h"

#define S     UINT64_C(1000000000)
#define KIB_4 PAGE_BYTES
#define ANNA  1000u
#define MOST  64u

static uint8_t bytes[1u << 20];

/* --- operations --- */

struct asked {
    enum fs_code code;
    uint64_t ino, ino2;
    const char *name, *name2, *value;
    uint32_t uid;
    uint64_t size;
    bool answered;
};

static struct fs_attr made; /* by the last operation that succeeded */

static enum err ask(struct fixture *f, const struct asked *a)
{
    struct request request = {0};
    request_for(&request, a->code, a->ino);
    struct fs_op *op = &request.op;
    request.answered = a->answered;
    op->cred.uid = a->uid;
    op->ino2 = a->ino2;
    op->name = text_bytes(a->name ? a->name : "");
    op->name2 = text_bytes(a->name2 ? a->name2 : "");
    op->value = text_bytes(a->value ? a->value : "");
    op->mode = 0644;
    if (fs_makes_inode(a->code))
        op->new_ino = replica_new_ino(f->replica);
    if (a->code == FS_WRITE)
        op->value = (struct bytes){bytes, a->size};
    if (a->code == FS_SETATTR) {
        op->set = a->size ? FS_SET_UID : FS_SET_SIZE;
        op->attr.uid = (uint32_t)a->size;
    }
    enum err err = fixture_run(f, &request, NULL);
    if (err == OK)
        made = request.result.attr;
    request_free(&request);
    return err;
}

static uint64_t make(struct fixture *f, enum fs_code code, uint64_t dir, const char *name,
                     uint32_t uid)
{
    assert_int_equal(ask(f, &(struct asked){.code = code, .ino = dir, .name = name, .uid = uid}),
                     OK);
    return made.ino;
}

static enum err write_to(struct fixture *f, uint64_t ino, uint64_t size)
{
    return ask(f, &(struct asked){.code = FS_WRITE, .ino = ino, .size = size});
}

static enum err limit(struct fixture *f, uint64_t ino, const char *attribute, const char *value)
{
    return ask(f, &(struct asked){.code = value ? FS_SETXATTR : FS_REMOVEXATTR,
                                  .ino = ino,
                                  .name = attribute,
                                  .value = value});
}

static enum err rename_to(struct fixture *f, uint64_t from, const char *name, uint64_t to)
{
    return ask(f, &(struct asked){
                      .code = FS_RENAME, .ino = from, .name = name, .ino2 = to, .name2 = name});
}

static void drop(struct fixture *f, uint64_t dir, const char *name)
{
    assert_int_equal(ask(f, &(struct asked){.code = FS_UNLINK, .ino = dir, .name = name}), OK);
    if (made.nlink == 0)
        assert_int_equal(ask(f, &(struct asked){.code = FS_RECLAIM, .ino = made.ino}), OK);
}

/* --- what is used --- */

static struct quota_report report(struct fixture *f, uint64_t ino, const char *attribute)
{
    struct request request = {0};
    struct quota_report out = {.counted = 0};
    request_for(&request, FS_GETXATTR, ino);
    request.op.name = text_bytes(attribute);
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    assert_true(quota_read(request.result.value, &out));
    request_free(&request);
    return out;
}

static void on_problem(void *ctx, const char *sentence)
{
    (void)ctx;
    print_error("%s\n", sentence);
}

static void on_object(void *ctx, const struct object_key *key, const struct object_version *version)
{
    fs_check_object(ctx, key, version);
}

/* Counts everything anew. */
static void check(struct fixture *f)
{
    struct fs_check check;
    fs_check_begin(&check, replica_volume(f->replica), on_problem, NULL);
    assert_int_equal(store_each(f->store, on_object, &check), OK);
    fs_check_end(&check);
    assert_int_equal(check.problems, 0);
}

static bool count(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)key;
    (void)version;
    ++*(uint32_t *)ctx;
    return true;
}

static uint32_t records(struct fixture *f, enum quota_type from)
{
    uint32_t number = 0;
    assert_int_equal(store_scan(f->store, OBJECT_SESSION, QUOTA_SESSION,
                                quota_key(from, 0, false).sub, UINT64_MAX, STAMP_MAX, count,
                                &number),
                     OK);
    return number;
}

/* Until everything has been counted. */
static void settle(struct fixture *f)
{
    for (int i = 0; i < 100 && records(f, QUOTA_MARK); i++)
        sim_advance(f->sim, S / 10);
    sim_advance(f->sim, 3 * S);
    assert_int_equal(records(f, QUOTA_MARK), 0);
    check(f);
}

/* --- tests --- */

static void users_are_counted_and_held(void **state)
{
    (void)state;
    struct fixture f;
    char name[16];
    fixture_new(&f, NULL);
    uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", 0);
    for (uint32_t i = 0; i < 5000; i++) { /* more than one step counts */
        snprintf(name, sizeof name, "f%u", i);
        uint64_t ino = make(&f, FS_MKNOD, dir, name, i % 5 ? 0 : ANNA);
        if (i % 50 == 0)
            assert_int_equal(write_to(&f, ino, 3 * KIB_4), OK);
    }
    assert_int_equal(records(&f, QUOTA_HEAD), 0); /* no limit, no cost */
    assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "1000", "bytes=1310720"), OK);
    uint64_t mine = make(&f, FS_MKNOD, dir, "mine", ANNA);
    check(&f); /* in the middle of it */
    settle(&f);
    struct quota_report r = report(&f, dir, QUOTA_ATTRIBUTE_USER "1000");
    assert_int_equal(r.used_files, 1001);
    assert_int_equal(r.used_bytes, 300 * KIB_4);
    assert_int_equal(r.left_bytes, 20 * KIB_4);
    assert_int_equal(r.counted, 100);
    assert_int_equal(write_to(&f, mine, 21 * KIB_4), ERR_DQUOT);
    assert_int_equal(write_to(&f, mine, 20 * KIB_4), OK);
    assert_int_equal(write_to(&f, mine, 20 * KIB_4), OK); /* in place */
    check(&f);
    drop(&f, dir, "f0");
    assert_int_equal(write_to(&f, mine, 23 * KIB_4), OK);
    /* Who gives a file away makes room, if the other has it. */
    assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "7", "files=1"), OK);
    struct asked give = {.code = FS_SETATTR, .ino = mine, .size = 7};
    assert_int_equal(ask(&f, &give), OK);
    assert_int_equal(report(&f, dir, QUOTA_ATTRIBUTE_USER "7").used_bytes, 23 * KIB_4);
    give.ino = dir;
    assert_int_equal(ask(&f, &give), ERR_DQUOT);
    check(&f);
    assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "7", NULL), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "1000", NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    fixture_free(&f);
}

/* "d" with files, and "d/sub" with more names than one step goes through. */
static uint64_t make_tree(struct fixture *f, uint64_t *sub)
{
    char name[16];
    uint64_t dir = make(f, FS_MKDIR, FS_ROOT_INO, "d", 0);
    *sub = make(f, FS_MKDIR, dir, "sub", 0);
    for (uint32_t i = 0; i < 300; i++) {
        snprintf(name, sizeof name, "f%u", i);
        assert_int_equal(write_to(f, make(f, FS_MKNOD, i % 3 ? *sub : dir, name, 0), KIB_4), OK);
    }
    return dir;
}

static void directories_are_counted_and_held(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t sub;
    fixture_new(&f, NULL);
    uint64_t dir = make_tree(&f, &sub), other = make(&f, FS_MKDIR, FS_ROOT_INO, "other", 0);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "bytes=1245184 files=400"), OK);
    assert_int_equal(write_to(&f, make(&f, FS_MKNOD, sub, "late", 0), KIB_4), OK);
    /* What has not been gone through may change its place. */
    assert_int_equal(rename_to(&f, dir, "sub", dir), OK);
    settle(&f);
    struct quota_report r = report(&f, sub, QUOTA_ATTRIBUTE);
    assert_int_equal(r.account.id, dir);
    assert_int_equal(r.used_files, 303);
    assert_int_equal(r.used_bytes, 301 * KIB_4);
    assert_int_equal(r.left_bytes, 3 * KIB_4);
    uint64_t more = make(&f, FS_MKNOD, sub, "more", 0);
    assert_int_equal(write_to(&f, more, 4 * KIB_4), ERR_DQUOT);
    assert_int_equal(write_to(&f, more, 3 * KIB_4), OK);
    /* A file leaves with what it has, and comes back only when there is room. */
    assert_int_equal(rename_to(&f, sub, "more", other), OK);
    assert_int_equal(write_to(&f, more, 4 * KIB_4), OK);
    assert_int_equal(rename_to(&f, other, "more", sub), ERR_DQUOT);
    /* Directories that are not empty stay; links do not cross. */
    assert_int_equal(rename_to(&f, dir, "sub", other), ERR_XDEV);
    struct asked link = {.code = FS_LINK, .ino = more, .ino2 = dir, .name2 = "link"};
    assert_int_equal(ask(&f, &link), ERR_XDEV);
    check(&f);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    assert_int_equal(rename_to(&f, dir, "sub", other), OK);
    fixture_free(&f);
}

static void limits_lie_within_each_other(void **state)
{
    (void)state;
    struct fixture f;
    uint64_t sub;
    fixture_new(&f, NULL);
    uint64_t dir = make_tree(&f, &sub), other = make(&f, FS_MKDIR, FS_ROOT_INO, "other", 0);
    assert_int_equal(limit(&f, sub, QUOTA_ATTRIBUTE, "bytes=4194304"), OK);
    settle(&f);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "bytes=1232896"), OK);  /* 301 */
    assert_int_equal(limit(&f, other, QUOTA_ATTRIBUTE, "bytes=409600"), OK); /* 100 */
    settle(&f);
    assert_int_equal(report(&f, dir, QUOTA_ATTRIBUTE).used_bytes, 300 * KIB_4);
    assert_int_equal(report(&f, sub, QUOTA_ATTRIBUTE).used_bytes, 200 * KIB_4);
    assert_int_equal(report(&f, sub, QUOTA_ATTRIBUTE).left_bytes, KIB_4);
    uint64_t more = make(&f, FS_MKNOD, sub, "more", 0);
    assert_int_equal(write_to(&f, more, 2 * KIB_4), ERR_DQUOT);
    assert_int_equal(write_to(&f, more, KIB_4), OK);
    /* One with a limit of its own goes elsewhere with all that it has, if that fits there. */
    assert_int_equal(rename_to(&f, dir, "sub", other), ERR_DQUOT);
    assert_int_equal(limit(&f, other, QUOTA_ATTRIBUTE, "bytes=4194304"), OK);
    assert_int_equal(rename_to(&f, dir, "sub", other), OK);
    settle(&f);
    assert_int_equal(report(&f, dir, QUOTA_ATTRIBUTE).used_bytes, 100 * KIB_4);
    assert_int_equal(report(&f, other, QUOTA_ATTRIBUTE).used_bytes, 201 * KIB_4);
    assert_int_equal(limit(&f, other, QUOTA_ATTRIBUTE, NULL), OK);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 2);
    fixture_free(&f);
}

static void a_file_with_one_name_counts_where_it_is(void **state)
{
    (void)state;
    struct fixture f;
    fixture_new(&f, NULL);
    uint64_t a = make(&f, FS_MKDIR, FS_ROOT_INO, "a", 0);
    uint64_t b = make(&f, FS_MKDIR, FS_ROOT_INO, "b", 0), file = make(&f, FS_MKNOD, a, "f", 0);
    struct asked link = {.code = FS_LINK, .ino = file, .ino2 = b, .name2 = "f"};
    assert_int_equal(ask(&f, &link), OK);
    assert_int_equal(limit(&f, a, QUOTA_ATTRIBUTE, "files=10"), OK);
    settle(&f);
    drop(&f, a, "f");
    assert_int_equal(rename_to(&f, b, "f", a), OK);
    assert_int_equal(ask(&f, &link), ERR_XDEV);
    check(&f);
    fixture_free(&f);
}

/* Versions without limits remove the records as primaries, and leave the inodes. */
static void a_limit_without_its_record_is_none(void **state)
{
    (void)state;
    for (int moves = 0; moves < 2; moves++) {
        struct fixture f;
        uint64_t sub;
        fixture_new(&f, NULL);
        uint64_t dir = make_tree(&f, &sub), other = make(&f, FS_MKDIR, FS_ROOT_INO, "other", 0);
        struct quota_account account = {QUOTA_DIRECTORY, dir};
        struct write gone[] = {{.action = WRITE_DELETE, .key = quota_limit_key(account)},
                               {.action = WRITE_DELETE, .key = quota_use_key(account)}};
        assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "files=1000"), OK);
        settle(&f);
        assert_int_equal(replica_commit(f.replica, &(struct write_set){gone, 2}, true), OK);
        if (moves)
            assert_int_equal(rename_to(&f, FS_ROOT_INO, "d", other), OK);
        else
            assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE, "files=1000"), OK);
        settle(&f);
        assert_int_equal(records(&f, QUOTA_HEAD), moves ? 0 : 2);
        if (!moves)
            assert_int_equal(report(&f, sub, QUOTA_ATTRIBUTE).used_files, 304);
        fixture_free(&f);
    }
}

/* What agents answer before it is made is not lost because a limit came, or was counted. */
static void agents_hear_of_limits_in_time(void **state)
{
    (void)state;
    struct fixture f;
    char name[16];
    uint64_t anna = quota_bit((struct quota_account){QUOTA_USER, ANNA});
    fixture_new(&f, NULL);
    for (uint32_t i = 0; i < 1200; i++) {
        snprintf(name, sizeof name, "f%u", i);
        make(&f, FS_MKNOD, FS_ROOT_INO, name, ANNA);
    }
    assert_int_equal(limit(&f, FS_ROOT_INO, QUOTA_ATTRIBUTE_USER "1000", "files=1100"), OK);
    assert_int_equal(replica_near_limits(f.replica, 1), 0); /* as far as is counted */
    settle(&f);
    assert_int_equal(replica_near_limits(f.replica, 1), anna);
    struct asked late = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .name = "late", .uid = ANNA};
    assert_int_equal(ask(&f, &late), ERR_DQUOT);
    late.answered = true;
    assert_int_equal(ask(&f, &late), OK);
    sim_advance(f.sim, 6 * S);
    late.name = "later";
    assert_int_equal(ask(&f, &late), ERR_DQUOT);
    check(&f);
    fixture_free(&f);
}

static void who_may(void **state)
{
    (void)state;
    struct fixture f;
    fixture_new(&f, NULL);
    uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", ANNA);
    struct asked set = {.code = FS_SETXATTR,
                        .ino = dir,
                        .name = QUOTA_ATTRIBUTE,
                        .value = "bytes=4096",
                        .uid = ANNA};
    assert_int_equal(ask(&f, &set), ERR_PERM);
    set.uid = 0;
    set.value = "bytes=";
    assert_int_equal(ask(&f, &set), ERR_INVAL);
    set.value = "bytes=4096";
    assert_int_equal(ask(&f, &set), OK);
    struct asked get = {
        .code = FS_GETXATTR, .ino = dir, .name = QUOTA_ATTRIBUTE_USER "5", .uid = ANNA};
    assert_int_equal(ask(&f, &get), ERR_PERM);
    get.name = QUOTA_ATTRIBUTE_USER "1000";
    assert_int_equal(ask(&f, &get), ERR_NODATA); /* users are not counted */
    get.name = QUOTA_ATTRIBUTE;
    assert_int_equal(ask(&f, &get), OK);
    get.name = QUOTA_ATTRIBUTE_ALL "0";
    assert_int_equal(ask(&f, &get), ERR_PERM);
    get.uid = 0;
    assert_int_equal(ask(&f, &get), OK);
    fixture_free(&f);
}

/* --- anything, with crashes --- */

static void change_something(struct fixture *f, struct chance *chance, uint64_t *inos)
{
    char name[16], other[16], value[64];
    uint64_t *place = &inos[chance_below(chance, MOST)];
    uint64_t ino = *place ? *place : FS_ROOT_INO;
    uint64_t dir = inos[chance_below(chance, MOST / 4)]; /* those are directories */
    uint32_t what = chance_below(chance, 12);
    dir = dir ? dir : FS_ROOT_INO;
    snprintf(name, sizeof name, "n%u", chance_below(chance, 24));
    snprintf(other, sizeof other, "n%u", chance_below(chance, 24));
    snprintf(value, sizeof value, "bytes=%u files=%u", chance_below(chance, 30) * KIB_4,
             chance_below(chance, 20));
    bool makes_dir = place < inos + MOST / 4;
    struct asked asked[] = {
        {.code = makes_dir ? FS_MKDIR : FS_MKNOD, .ino = dir, .name = name, .uid = what * 3},
        {.code = FS_WRITE, .ino = ino, .size = 1 + chance_below(chance, 9 * KIB_4)},
        {.code = FS_SETATTR, .ino = ino, .size = chance_below(chance, 4)},
        {.code = FS_UNLINK, .ino = dir, .name = name},
        {.code = FS_RMDIR, .ino = dir, .name = name},
        {.code = FS_RENAME, .ino = dir, .name = name, .ino2 = ino, .name2 = other},
        {.code = FS_RENAME, .ino = ino, .name = name, .ino2 = dir, .name2 = other},
        {.code = FS_LINK, .ino = ino, .ino2 = dir, .name2 = name},
        {.code = FS_SETXATTR, .ino = ino, .name = QUOTA_ATTRIBUTE, .value = value},
        {.code = FS_SETXATTR, .ino = ino, .name = QUOTA_ATTRIBUTE_USER "2", .value = value},
        {.code = FS_REMOVEXATTR, .ino = ino, .name = QUOTA_ATTRIBUTE},
        {.code = FS_REMOVEXATTR, .ino = ino, .name = QUOTA_ATTRIBUTE_USER "2"},
    };
    enum err err = ask(f, &asked[what]);
    if (what == 0 && err == OK)
        *place = made.ino;
    if ((what == 3 || what == 4) && err == OK && made.nlink == 0)
        ask(f, &(struct asked){.code = FS_RECLAIM, .ino = made.ino});
}

static void synced(struct store_sync *sync, enum err err)
{
    (void)sync;
    (void)err;
}

/* In the middle of a write to the log, if chance will. */
static void crash(struct fixture *f, struct chance *chance)
{
    struct store_sync sync = {.done = synced};
    store_sync(f->store, &sync);
    for (uint32_t steps = chance_below(chance, 6); steps; steps--)
        sim_step(f->sim);
    fixture_restart(f, true);
}

static void always_exact(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct fixture f;
        struct chance chance;
        uint64_t inos[MOST] = {0};
        chance_seed(&chance, seed);
        fixture_new(&f, NULL);
        assert_int_equal(f.env->ops->dir_sync(f.env, "/"), OK);
        fixture_sync(&f);
        for (uint32_t i = 0; i < 800; i++) {
            change_something(&f, &chance, inos);
            if (chance_below(&chance, 8) == 0)
                sim_advance(f.sim, chance_below(&chance, 5) * S / 1000);
            if (i % 50 == 0)
                check(&f);
            if (chance_below(&chance, 30) == 0) {
                crash(&f, &chance);
                check(&f);
            }
        }
        settle(&f);
        fixture_free(&f);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(users_are_counted_and_held),
        cmocka_unit_test(directories_are_counted_and_held),
        cmocka_unit_test(limits_lie_within_each_other),
        cmocka_unit_test(a_file_with_one_name_counts_where_it_is),
        cmocka_unit_test(a_limit_without_its_record_is_none),
        cmocka_unit_test(agents_hear_of_limits_in_time),
        cmocka_unit_test(who_may),
        cmocka_unit_test(always_exact),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
