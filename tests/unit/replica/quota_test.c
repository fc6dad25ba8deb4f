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
#include "core/fs/closed.h"
#include "core/fs/quota_state.h"
#include "core/replica/group.h"
#include "core/replica/quota_work.h"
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

/* --- defaults, soft limits and history --- */

#define OF_ANNA  QUOTA_ATTRIBUTE_USER "1000"
#define DEFAULTS QUOTA_ATTRIBUTE_USER "default"
#define KEEP     (80 * S)

static enum err truncate_to(struct fixture *f, uint64_t ino, uint64_t size)
{
    struct request request = {};
    request_for(&request, FS_SETATTR, ino);
    request.op.set = FS_SET_SIZE;
    request.op.attr.size = size;
    const enum err err = fixture_run(f, &request, NULL);
    request_free(&request);
    return err;
}

static void defaults_hold_who_has_no_limit(void **)
{
    struct fixture f;
    fixture_new(&f, NULL);
    const uint64_t early = make(&f, FS_MKNOD, FS_ROOT_INO, "early", ANNA);
    assert_int_equal(write_to(&f, early, 3 * KIB_4), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, DEFAULTS, "bytes=16384 files=2"), OK);
    settle(&f);
    assert_int_equal(write_to(&f, early, 5 * KIB_4), ERR_DQUOT);
    assert_int_equal(report(&f, FS_ROOT_INO, OF_ANNA).inherited, 1);
    /* A user who has no file yet must not write back, either. */
    const uint64_t bit = quota_bit((struct quota_account){QUOTA_USER, 7});
    assert_true(replica_near_limits(f.replica, 1) & bit);
    const uint64_t late = make(&f, FS_MKNOD, FS_ROOT_INO, "late", 7);
    assert_int_equal(write_to(&f, late, 5 * KIB_4), ERR_DQUOT);
    assert_int_equal(write_to(&f, late, 4 * KIB_4), OK);
    assert_int_equal(write_to(&f, make(&f, FS_MKNOD, FS_ROOT_INO, "roots", 0), 9 * KIB_4), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "bytes=40960"), OK);
    assert_int_equal(write_to(&f, early, 5 * KIB_4), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, NULL), OK);
    assert_int_equal(write_to(&f, early, 6 * KIB_4), ERR_DQUOT);
    assert_int_equal(limit(&f, FS_ROOT_INO, DEFAULTS, NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    fixture_free(&f);
}

static void soft_limits_end_with_their_grace(void **)
{
    struct fixture f;
    fixture_new(&f, NULL);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "hard_bytes=4096 soft_bytes=8192"), ERR_INVAL);
    assert_int_equal(
        limit(&f, FS_ROOT_INO, DEFAULTS, "hard_bytes=40960 soft_bytes=8192 grace_ms=100000"), OK);
    settle(&f);
    const uint64_t file = make(&f, FS_MKNOD, FS_ROOT_INO, "file", ANNA);
    assert_int_equal(write_to(&f, file, 2 * KIB_4), OK);
    assert_int_equal(report(&f, FS_ROOT_INO, OF_ANNA).grace_left_ms, QUOTA_UNSET);
    for (int round = 0; round < 2; round++) {
        assert_int_equal(write_to(&f, file, 3 * KIB_4), OK);
        sim_advance(f.sim, 60 * S);
        assert_int_equal(write_to(&f, file, 11 * KIB_4), ERR_DQUOT);
        assert_int_equal(write_to(&f, file, 5 * KIB_4), OK); /* which restarts nothing */
        assert_in_range(report(&f, FS_ROOT_INO, OF_ANNA).grace_left_ms, 39000, 40000);
        sim_advance(f.sim, 41 * S);
        assert_int_equal(write_to(&f, file, 6 * KIB_4), ERR_DQUOT);
        assert_int_equal(write_to(&f, file, 5 * KIB_4), OK);
        assert_int_equal(report(&f, FS_ROOT_INO, OF_ANNA).left_bytes, 0);
        assert_int_equal(truncate_to(&f, file, 4 * KIB_4), OK);
        assert_int_equal(write_to(&f, file, 5 * KIB_4), ERR_DQUOT);
        assert_int_equal(truncate_to(&f, file, 2 * KIB_4), OK);
    }
    /* A soft limit below the use begins its period when it is set; a restart keeps that. */
    const uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", 0);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "files=9"), OK);
    make(&f, FS_MKNOD, dir, "a", 0);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "soft_files=1 grace_ms=10000"), OK);
    sim_advance(f.sim, 11 * S);
    fixture_sync(&f);
    fixture_restart(&f, false);
    assert_int_equal(report(&f, dir, QUOTA_ATTRIBUTE).counted, 100);
    assert_int_not_equal(report(&f, dir, QUOTA_ATTRIBUTE).grace_left_ms, QUOTA_UNSET);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, NULL), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, DEFAULTS, NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    fixture_free(&f);
}

/* Anna has 16 pages, and as much for history. Returns her file, of 8 pages. */
static uint64_t begin_with_versions(struct fixture *f)
{
    fixture_new(f, NULL);
    store_set_policy(f->store, (struct version_policy){.keep_ns = KEEP});
    assert_int_equal(limit(f, FS_ROOT_INO, OF_ANNA, "bytes=65536"), OK);
    settle(f);
    const uint64_t file = make(f, FS_MKNOD, FS_ROOT_INO, "file", ANNA);
    assert_int_equal(write_to(f, file, 8 * KIB_4), OK);
    return file;
}

static uint64_t history_pages(struct fixture *f)
{
    return report(f, FS_ROOT_INO, OF_ANNA).used_history / KIB_4;
}

static void history_counts_until_it_expires(void **)
{
    struct fixture f;
    const uint64_t file = begin_with_versions(&f);
    assert_int_equal(history_pages(&f), 0);
    assert_int_equal(write_to(&f, file, 10 * KIB_4), OK);
    assert_int_equal(history_pages(&f), 8);
    sim_advance(f.sim, KEEP / 2);
    assert_int_equal(write_to(&f, file, 10 * KIB_4), OK);
    assert_int_equal(write_to(&f, file, 4 * KIB_4), ERR_DQUOT);
    assert_int_equal(report(&f, FS_ROOT_INO, OF_ANNA).left_bytes / KIB_4, 3);
    assert_int_equal(write_to(&f, file, 3 * KIB_4), OK);
    /* She can cut and remove, but that frees nothing yet. */
    assert_int_equal(truncate_to(&f, file, 10 * KIB_4 - 1), OK);
    assert_int_equal(truncate_to(&f, file, 5 * KIB_4), OK);
    drop(&f, FS_ROOT_INO, "file");
    assert_int_equal(history_pages(&f), 32);
    const struct asked create = {.code = FS_MKNOD, .ino = FS_ROOT_INO, .name = "new", .uid = ANNA};
    assert_int_equal(ask(&f, &create), ERR_DQUOT);
    check(&f);
    sim_advance(f.sim, KEEP / 2 - S);
    assert_int_equal(history_pages(&f), 32);
    sim_advance(f.sim, 2 * S);
    assert_int_equal(history_pages(&f), 24);
    assert_int_equal(ask(&f, &create), OK);
    store_set_policy(f.store, (struct version_policy){});
    assert_int_equal(report(&f, FS_ROOT_INO, OF_ANNA).used_history, QUOTA_UNSET);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, NULL), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    fixture_free(&f);
}

/* Round `i` of one way to make history without keeping anything. */
static enum err churn(struct fixture *f, int way, uint64_t file, uint32_t i)
{
    static const char long_value[] = {[0 ... 9999] = 'x', 0};
    struct asked a = {.ino = FS_ROOT_INO, .name = "other", .uid = ANNA};
    switch (way) {
    case 0:
        a.code = i % 2 ? FS_UNLINK : FS_MKNOD;
        return ask(f, &a);
    case 1:
        a.code = i % 2 ? FS_RMDIR : FS_MKDIR;
        return ask(f, &a);
    case 2:
        return limit(f, file, "user.note", long_value + i % 2);
    case 3:
        return truncate_to(f, file, 8 * KIB_4 - 1 - i);
    case 4:
        sim_advance(f->sim, FS_TICK_NS); /* or the inode would stay the same */
        return ask(f, &(struct asked){.code = FS_SETATTR, .ino = file, .size = ANNA});
    default:
        a.code = FS_TMPFILE;
        return ask(f, &a) == OK ? write_to(f, made.ino, 4 * KIB_4) : ERR_DQUOT;
    }
}

static void every_kind_of_churn_ends(void **)
{
    for (int way = 0; way < 6; way++) {
        struct fixture f;
        const uint64_t file = begin_with_versions(&f);
        const uint64_t hers = make(&f, FS_MKDIR, FS_ROOT_INO, "hers", ANNA);
        const uint64_t before = store_live_bytes(f.store);
        enum err err = OK;
        for (uint32_t i = 0; i < 2000 && err == OK; i++)
            err = churn(&f, way, file, i);
        if (err != ERR_DQUOT)
            fail_msg("way %d ends with %s", way, err_name(err));
        assert_in_range(history_pages(&f), 20, 40);
        assert_in_range(store_live_bytes(f.store) - before, 0, 100 * KIB_4);
        drop(&f, FS_ROOT_INO, "file");
        make(&f, FS_MKNOD, hers, "of another user", 7);
        check(&f);
        fixture_free(&f);
    }
}

static void a_file_that_gets_a_name_is_no_history(void **)
{
    struct fixture f;
    begin_with_versions(&f);
    const uint64_t draft = make(&f, FS_TMPFILE, FS_ROOT_INO, "", ANNA);
    assert_int_equal(write_to(&f, draft, 6 * KIB_4), OK);
    assert_int_equal(history_pages(&f), 6);
    const struct asked link = {.code = FS_LINK, .ino = draft, .ino2 = FS_ROOT_INO, .name2 = "done"};
    assert_int_equal(ask(&f, &link), OK);
    assert_int_equal(history_pages(&f), 0);
    fixture_free(&f);
}

/* --- retained bytes --- */

/* Creates, writes and unlinks a file, which stays open. */
static enum err hoard(struct fixture *f, uint64_t dir, uint64_t size, bool has_name)
{
    struct asked a = {
        .code = has_name ? FS_MKNOD : FS_TMPFILE, .ino = dir, .name = "x", .uid = ANNA};
    enum err err = ask(f, &a);
    if (err != OK)
        return err;
    if (size)
        err = write_to(f, made.ino, size);
    a.code = FS_UNLINK;
    if (has_name)
        assert_int_equal(ask(f, &a), OK);
    return err;
}

static void unlinked_open_files_count_until_they_are_closed(void **)
{
    for (unsigned way = 0; way < 8; way++) {
        const char *attribute = way & 1 ? OF_ANNA : QUOTA_ATTRIBUTE;
        const uint64_t size = way & 2 ? 8 * KIB_4 : 0;
        const uint64_t most = size ? 2 * 65536 : 3 * 65536;
        uint64_t held[800], count = 0;
        struct fixture f;
        fixture_new(&f, nullptr);
        const uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", ANNA);
        assert_int_equal(limit(&f, dir, attribute, "bytes=65536"), OK);
        settle(&f);
        for (enum err err = OK; err == OK;) {
            assert_in_range(count, 0, most / (size + QUOTA_INODE_BYTES) + 1);
            made.ino = 0;
            err = hoard(&f, dir, size, way & 4);
            assert_true(err == OK || err == ERR_DQUOT);
            if (made.ino)
                held[count++] = made.ino;
        }
        assert_int_equal(report(&f, dir, attribute).used_bytes, 0);
        assert_in_range(report(&f, dir, attribute).used_history, 65536, most + QUOTA_INODE_BYTES);
        check(&f);
        while (count)
            assert_int_equal(ask(&f, &(struct asked){.code = FS_RECLAIM, .ino = held[--count]}),
                             OK);
        assert_int_equal(report(&f, dir, attribute).left_bytes, 65536);
        check(&f);
        fixture_free(&f);
    }
}

enum hog { HOG_ATTRIBUTES, HOG_FILES, HOG_LINKS };

static enum err hog(struct fixture *f, enum hog how, uint64_t dir, uint64_t file, uint32_t number)
{
    static char value[60001];
    char name[32];
    memset(value, 'x', sizeof value - 1);
    snprintf(name, sizeof name, "user.%u", number);
    struct asked asked = {.code = FS_MKNOD, .ino = dir, .name = name, .uid = ANNA};
    if (how == HOG_LINKS)
        asked =
            (struct asked){.code = FS_LINK, .ino = file, .ino2 = dir, .name = name, .name2 = name};
    const enum err err = ask(f, &asked);
    return err == OK && how == HOG_ATTRIBUTES ? limit(f, made.ino, name, value) : err;
}

static void metadata_has_a_bound(void **)
{
    for (unsigned way = 0; way < 6; way++) {
        const char *attribute = way & 1 ? OF_ANNA : QUOTA_ATTRIBUTE;
        const enum hog how = (enum hog)(way / 2);
        const uint64_t most =
            QUOTA_METADATA_LEAST / (how == HOG_ATTRIBUTES ? 60000 : QUOTA_NAME_BYTES);
        struct fixture f;
        fixture_new(&f, nullptr);
        const uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", ANNA);
        const uint64_t file = make(&f, FS_MKNOD, dir, "file", ANNA);
        uint32_t count = 0;
        while (count < 20) /* these are counted afterwards */
            assert_int_equal(hog(&f, how, dir, file, count++), OK);
        assert_int_equal(limit(&f, dir, attribute, "bytes=65536"), OK);
        settle(&f);
        while (count <= most && hog(&f, how, dir, file, count) == OK)
            count++;
        assert_in_range(count, most - 3, most);
        assert_int_equal(hog(&f, how, dir, file, count + 1), ERR_DQUOT);
        assert_in_range(report(&f, dir, attribute).used_metadata, QUOTA_METADATA_LEAST - 61000,
                        QUOTA_METADATA_LEAST);
        assert_int_equal(write_to(&f, file, KIB_4), OK);
        drop(&f, dir, "user.1");
        drop(&f, dir, "user.2");
        assert_int_equal(hog(&f, how, dir, file, 1), OK);
        check(&f);
        fixture_free(&f);
    }
}

static void a_new_quota_counts_unlinked_open_files(void **)
{
    struct fixture f;
    fixture_new(&f, nullptr);
    assert_int_equal(hoard(&f, FS_ROOT_INO, 8 * KIB_4, true), OK);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "bytes=65536"), OK);
    settle(&f);
    assert_int_equal(history_pages(&f), 8);
    fixture_free(&f);
}

static void assert_none_is_listed(struct fixture *f)
{
    struct request request = {};
    request_for(&request, FS_GETXATTR, FS_ROOT_INO);
    request.op.name = text_bytes(QUOTA_ATTRIBUTE_ALL "0");
    assert_int_equal(fixture_run(f, &request, nullptr), OK);
    assert_int_equal(request.result.value.len, 0);
    request_free(&request);
}

static void the_quota_of_a_removed_directory_is_not_listed(void **)
{
    struct fixture f;
    fixture_new(&f, nullptr);
    const uint64_t dir = make(&f, FS_MKDIR, FS_ROOT_INO, "d", ANNA);
    assert_int_equal(limit(&f, dir, QUOTA_ATTRIBUTE, "bytes=65536"), OK);
    assert_int_equal(hoard(&f, dir, KIB_4, true), OK);
    assert_int_equal(ask(&f, &(struct asked){.code = FS_RMDIR, .ino = FS_ROOT_INO, .name = "d"}),
                     OK);
    settle(&f);
    assert_none_is_listed(&f);
    fixture_free(&f);
}

static void no_usage_is_shown_once_the_last_quota_is_deleted(void **)
{
    struct fixture f;
    fixture_new(&f, nullptr);
    make(&f, FS_MKNOD, FS_ROOT_INO, "file", ANNA);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "bytes=65536"), OK);
    settle(&f);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, nullptr), OK);
    const struct asked usage = {.code = FS_GETXATTR, .ino = FS_ROOT_INO, .name = OF_ANNA};
    assert_int_equal(ask(&f, &usage), ERR_NODATA);
    assert_none_is_listed(&f);
    assert_int_not_equal(records(&f, QUOTA_USER), 0); /* the counts are not removed yet */
    fixture_free(&f);
}

static void keep_last(struct fixture *f, uint32_t last)
{
    store_set_policy(f->store, (struct version_policy){KEEP, last, closed_number});
}

static enum err try_to_close(struct fixture *f, uint64_t ino)
{
    struct request request = {};
    request_for(&request, FS_SETATTR, ino);
    request.op.set = FS_SET_CLOSED;
    request.op.name = text_bytes("desk");
    const enum err err = fixture_run(f, &request, nullptr);
    request_free(&request);
    return err;
}

static void close_file(struct fixture *f, uint64_t ino)
{
    assert_int_equal(try_to_close(f, ino), OK);
}

/* What stays charged when the retention is over. */
static uint64_t lasting_pages(struct fixture *f)
{
    sim_advance(f->sim, 2 * KEEP);
    check(f);
    return history_pages(f);
}

static void last_versions_count_beyond_the_retention(void **)
{
    struct fixture f;
    const uint64_t file = begin_with_versions(&f);
    keep_last(&f, 3);
    close_file(&f, file);
    for (uint64_t i = 1; i <= 4; i++) {
        assert_int_equal(write_to(&f, file, 3 * KIB_4), OK);
        close_file(&f, file);
        assert_int_equal(lasting_pages(&f), i == 1 ? 3 : 6);
    }
    for (int i = 0; i < 3; i++) { /* a version has each page once */
        assert_int_equal(write_to(&f, file, 8 * KIB_4), OK);
        assert_int_equal(lasting_pages(&f), 6 + 8);
    }
    assert_int_equal(ask(&f, &(struct asked){.code = FS_SETATTR, .ino = file, .size = 7}), OK);
    assert_int_equal(lasting_pages(&f), 0);
    assert_int_equal(ask(&f, &(struct asked){.code = FS_SETATTR, .ino = file, .size = ANNA}), OK);
    assert_int_equal(lasting_pages(&f), 6 + 8);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, nullptr), OK);
    settle(&f);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "bytes=65536"), OK);
    assert_int_equal(lasting_pages(&f), 6 + 8);
    keep_last(&f, 2);
    assert_int_equal(quota_work(f.replica), QUOTA_MORE);
    assert_int_equal(lasting_pages(&f), 3 + 8);
    drop(&f, FS_ROOT_INO, "file");
    assert_int_equal(lasting_pages(&f), 0);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, nullptr), OK);
    settle(&f);
    assert_int_equal(records(&f, QUOTA_HEAD), 0);
    fixture_free(&f);
}

/* Each round leaves an empty file whose last version but one has 8 pages. */
static void emptied_files_do_not_hide_their_versions(void **)
{
    for (int replaces = 0; replaces < 2; replaces++) {
        struct fixture f;
        char name[16] = "file";
        uint64_t file = begin_with_versions(&f), rounds = 0;
        keep_last(&f, 3);
        for (enum err err = OK; err == OK; err = write_to(&f, file, 8 * KIB_4)) {
            close_file(&f, file);
            const struct asked save = {.code = FS_RENAME,
                                       .ino = FS_ROOT_INO,
                                       .name = "new",
                                       .ino2 = FS_ROOT_INO,
                                       .name2 = name};
            if (replaces) {
                make(&f, FS_MKNOD, FS_ROOT_INO, "new", ANNA);
                assert_int_equal(ask(&f, &save), OK);
                assert_int_equal(ask(&f, &(struct asked){.code = FS_RECLAIM, .ino = file}), OK);
            } else {
                assert_int_equal(truncate_to(&f, file, 0), OK);
            }
            assert_int_equal(lasting_pages(&f), 8 * ++rounds);
            snprintf(name, sizeof name, "f%u", (unsigned)rounds);
            file = make(&f, FS_MKNOD, FS_ROOT_INO, name, ANNA);
        }
        assert_in_range(rounds, 3, 4);
        fixture_free(&f);
    }
}

/* A charge that outlives its cause would shrink a quota for ever. */
static void no_change_leaves_a_charge_behind(void **)
{
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct fixture f;
        struct chance chance;
        uint64_t inos[MOST] = {};
        chance_seed(&chance, seed);
        fixture_new(&f, nullptr);
        for (uint32_t i = 0; i < 3000; i++) {
            if (i % 500 == 0)
                keep_last(&f, 1 + chance_below(&chance, 4));
            change_something(&f, &chance, inos);
            (void)try_to_close(&f, inos[MOST / 4 + chance_below(&chance, MOST - MOST / 4)]);
            sim_advance(f.sim, chance_below(&chance, 5) * S);
            if (i % 100 == 0)
                check(&f);
        }
        settle(&f);
        fixture_free(&f);
    }
}

static bool upgraded;

static bool all_have(const struct group *, enum wire_feature)
{
    return upgraded;
}

/* Q9: beside release 0.6 the records, and so the decisions, are those of 0.6. */
static void older_replicas_get_no_annex(void **)
{
    static const struct group_ops ops = {.all_have = all_have};
    static const struct group group = {.ops = &ops};
    struct fixture f;
    fixture_new(&f, NULL);
    replica_set_group(f.replica, &group);
    store_set_policy(f.store, (struct version_policy){.keep_ns = KEEP});
    assert_int_equal(limit(&f, FS_ROOT_INO, DEFAULTS, "bytes=65536"), ERR_NOTSUP);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "soft_bytes=65536"), ERR_NOTSUP);
    assert_int_equal(limit(&f, FS_ROOT_INO, OF_ANNA, "bytes=65536"), OK);
    settle(&f);
    const uint64_t file = make(&f, FS_MKNOD, FS_ROOT_INO, "file", ANNA);
    for (int i = 0; i < 5; i++)
        assert_int_equal(write_to(&f, file, 12 * KIB_4), OK);
    assert_int_equal(records(&f, QUOTA_HEAD), records(&f, QUOTA_USER) + 1);
    assert_int_equal(hoard(&f, FS_ROOT_INO, 4 * KIB_4, true), OK);
    assert_int_equal(history_pages(&f), 0);
    upgraded = true;
    assert_int_equal(write_to(&f, file, 12 * KIB_4), OK);
    upgraded = false; /* a replica that has not been heard yet */
    assert_int_equal(write_to(&f, file, 12 * KIB_4), ERR_DQUOT);
    fixture_free(&f);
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
        cmocka_unit_test(defaults_hold_who_has_no_limit),
        cmocka_unit_test(soft_limits_end_with_their_grace),
        cmocka_unit_test(history_counts_until_it_expires),
        cmocka_unit_test(every_kind_of_churn_ends),
        cmocka_unit_test(a_file_that_gets_a_name_is_no_history),
        cmocka_unit_test(unlinked_open_files_count_until_they_are_closed),
        cmocka_unit_test(metadata_has_a_bound),
        cmocka_unit_test(a_new_quota_counts_unlinked_open_files),
        cmocka_unit_test(the_quota_of_a_removed_directory_is_not_listed),
        cmocka_unit_test(no_usage_is_shown_once_the_last_quota_is_deleted),
        cmocka_unit_test(last_versions_count_beyond_the_retention),
        cmocka_unit_test(emptied_files_do_not_hide_their_versions),
        cmocka_unit_test(no_change_leaves_a_charge_behind),
        cmocka_unit_test(older_replicas_get_no_annex),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
