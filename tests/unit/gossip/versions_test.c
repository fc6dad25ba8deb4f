/* SPDX-License-Identifier: MIT
 *
 * versions_test.c: replicas that were partitioned come to the trees that offline clients come to,
 * however their updates interleave; and files of any size, sets and open files stay whole.
 */
#include "../reconcile/rows.h"
#include "scripted.h"

#include "core/fs/inode.h"
#include "core/replica/open_version.h"
#include "core/replica/reconcile/trace.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define LARGE  (3u << 20)
#define SHIFTS 5u

static struct world w;

/* Bit 0 of `variant` says whether the order is committed; the rest, whose updates come first. */
static void diverge(const struct row *row, uint32_t variant)
{
    static const uint32_t idle[SHIFTS][2] = {{0, 0}, {1, 0}, {0, 2}, {20, 0}, {0, 20}};
    scripted_begin(&w, variant, 2);
    play(&w, 1, row->before);
    scripted_meet(&w);
    scripted_idle(&w, 1, idle[variant / 2][0]);
    scripted_idle(&w, 2, idle[variant / 2][1]);
    play(&w, 1, row->a);
    play(&w, 2, row->b);
    scripted_meet(&w);
}

static void rows_hold(const struct row *all, size_t count)
{
    uint32_t wrong = 0;
    char tree[4096];
    for (size_t i = 0; i < count * 2 * SHIFTS; i++) {
        const struct row *row = &all[i / 2 / SHIFTS];
        diverge(row, (uint32_t)(i % SHIFTS + i / SHIFTS % 2 * SHIFTS));
        print_tree(fixture_of(&w, 1), tree, sizeof tree);
        world_end(&w);
        if (!strcmp(tree, row->then) || (row->b_first && !strcmp(tree, row->b_first)))
            continue;
        print_error("%s (%u): '%s', not '%s'\n", row->name,
                    (unsigned)(i % SHIFTS + i / SHIFTS % 2 * SHIFTS), tree, row->then);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

static void trees_are_those_of_offline_clients(void **state)
{
    (void)state;
    rows_hold(rows, row_count);
}

static void databases_keep_their_journals(void **state)
{
    static const struct row databases[] = {
        {"rollback journals", "w d old", "w d-journal 1;p d a;rm d-journal",
         "w d-journal 2;p d b;rm d-journal", "d=bld d~A=ald", NULL},
        {"new logs", "w d old", "w d-wal a", "w d-wal b", "d=old d-wal=b d~A=old d~A-wal=a", NULL},
        {"a log that stays, and one that goes", "w d.db old", "w d.db-wal a",
         "w d.db-wal b;p d.db b;rm d.db-wal", "d~A.db=old d~A.db-wal=a d.db=bld", NULL},
        {"a shared log", "w d old;w d-wal 0", "a d-wal a", "a d-wal b",
         "d=old d-wal=0b d~A=old d~A-wal=0a", NULL},
        {"a checkpoint", "w d old;w d-wal 0", "p d a;rm d-wal", "a d-wal b",
         "d=old d-wal=0b d~A=ald", NULL},
    };
    (void)state;
    rows_hold(databases, sizeof databases / sizeof *databases);
}

/* Two versions are equal for a while, so one is hidden. Then its author removes a hard link. */
static void a_version_with_other_names_stays(void **state)
{
    static const struct row linked[] = {
        {.before = "w f 1;ln f h", .a = "w f a;w f aa", .b = "ln f g;w f b;rm g"},
        {.before = "w f 1;ln f h", .a = "w f a;w f aa", .b = "ln f g;w f b;s g c"},
        {.before = "w f 1;ln f h", .a = "w f a;w f b;w f a", .b = "ln f g;w f b;w x 1;w y 1;rm g"},
    };
    char tree[4096];
    (void)state;
    for (uint32_t i = 0; i < sizeof linked / sizeof *linked * 2 * SHIFTS; i++) {
        diverge(&linked[i / (2 * SHIFTS)], i % (2 * SHIFTS));
        print_tree(fixture_of(&w, 1), tree, sizeof tree);
        world_end(&w);
        if (!strstr(tree, "=a") || !strstr(tree, "=b"))
            fail_msg("case %u: '%s'", (unsigned)i, tree);
    }
}

/* --- sets --- */

static bool holds(const char *path, const char *wanted)
{
    uint8_t got[64];
    uint64_t ino = scripted_find(&w, 1, path);
    return ino && read_file(fixture_of(&w, 1), ino, got, sizeof got) == strlen(wanted) &&
           !memcmp(got, wanted, strlen(wanted));
}

/* The conflict copy in the root; "": there is none. */
static const char *copy_name(const char *below)
{
    static char name[300];
    struct fixture *f = fixture_of(&w, 1);
    struct fs_op op = {.code = FS_READDIR, .ino = FS_ROOT_INO, .length = 100};
    assert_int_equal(fixture_apply(f, &op), OK);
    name[0] = 0;
    for (uint32_t i = 0; i < f->result.entry_count; i++) {
        struct bytes one = f->result.entries[i].name;
        if (!memchr(one.data, 'Z', one.len))
            continue;
        assert_string_equal(name, "");
        snprintf(name, sizeof name, "%.*s%s", (int)one.len, (const char *)one.data, below);
    }
    return name;
}

#define REPOSITORY "mk .git;mk .git/o;mk .git/o/p;w .git/o/p/0 0;w .git/HEAD 0;w .git/index 0"
#define COMMIT(x) \
    "w .git/index.lock " x ";w .git/o/" x " " x ";mv .git/index.lock .git/index;s .git/HEAD " x
#define STATUS "w .git/index.lock s;mv .git/index.lock .git/index"

static void a_set_is_never_mixed(void **state)
{
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = REPOSITORY, .a = COMMIT("a"), .b = STATUS ";" COMMIT("b")},
                variant);
        assert_true(holds(".git/HEAD", "b") && holds(".git/index", "b") && holds(".git/o/b", "b") &&
                    holds(".git/o/p/0", "0"));
        assert_true(holds(copy_name("/HEAD"), "a") && holds(copy_name("/index"), "a") &&
                    holds(copy_name("/o/a"), "a") && holds(copy_name("/o/p/0"), "0"));
        assert_false(scripted_find(&w, 1, ".git/o/a") || scripted_find(&w, 1, copy_name("/o/b")));
        assert_false(scripted_find(&w, 1, ".git/index.lock") ||
                     scripted_find(&w, 1, copy_name("/index.lock")));
        play(&w, 2, COMMIT("c"));
        scripted_meet(&w);
        assert_true(holds(".git/HEAD", "c") && holds(copy_name("/HEAD"), "a"));
        world_end(&w);
    }
}

static void git_status_is_no_conflict(void **state)
{
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = REPOSITORY, .a = COMMIT("a"), .b = STATUS}, variant);
        assert_true(holds(".git/HEAD", "a") && holds(".git/index", "a"));
        assert_string_equal(copy_name(""), "");
        assert_int_equal(do_getattr(fixture_of(&w, 1), scripted_find(&w, 1, ".git")), OK);
        struct fs_op op = {.code = FS_READDIR, .ino = scripted_find(&w, 1, ".git"), .length = 100};
        assert_int_equal(fixture_apply(fixture_of(&w, 1), &op), OK);
        assert_int_equal(fixture_of(&w, 1)->result.entry_count, 5);
        world_end(&w);
    }
}

/* --- large files --- */

static uint8_t models[2][LARGE];

static void put(uint32_t node, uint64_t ino, size_t at, size_t len, int fill)
{
    struct fs_op op = {
        .code = FS_WRITE, .ino = ino, .offset = at, .value = {models[node - 1] + at, len}};
    memset(models[node - 1] + at, fill, len);
    assert_int_equal(machine_do(&w, node, &op), OK);
}

static uint64_t begin_large(uint32_t seed)
{
    scripted_begin(&w, seed, 2);
    play(&w, 1, "w f x");
    uint64_t ino = scripted_find(&w, 1, "f");
    for (size_t at = 0; at < LARGE; at += FS_IO_MAX)
        put(1, ino, at, FS_IO_MAX, 'o');
    memcpy(models[1], models[0], LARGE);
    scripted_meet(&w);
    return ino;
}

static void is_model(const char *name, uint32_t node)
{
    static uint8_t got[LARGE + 1];
    assert_int_equal(read_file(fixture_of(&w, 1), scripted_find(&w, 1, name), got, sizeof got),
                     LARGE);
    assert_true(!memcmp(got, models[node - 1], LARGE));
}

static void large_versions_are_whole(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < 4; seed++) {
        uint64_t ino = begin_large(seed);
        scripted_idle(&w, 1 + seed / 2, 7);
        for (uint32_t i = 0; i < 24; i++)
            put(1 + i % 2, ino, draw(&w, LARGE - 300000), 1 + draw(&w, 300000), 'A' + (int)i);
        scripted_meet(&w);
        is_model("f", 2);
        is_model(copy_name(""), 1);
        world_tidy(&w);
        assert_true(world_is_one(&w));
        world_end(&w);
    }
}

static void equal_versions_are_one(void **state)
{
    (void)state;
    uint64_t ino = begin_large(1);
    for (uint32_t i = 0; i < 6; i++)
        put(1 + i / 3, ino, 700000 * (size_t)(i % 3), 5000, 'n');
    scripted_meet(&w);
    assert_string_equal(copy_name(""), "");
    assert_int_equal(scripted_find(&w, 1, "f"), ino);
    is_model("f", 1);
    world_end(&w);
}

/* --- open files, ancestors, backlogs --- */

static void write_open(uint32_t node, struct open_version *file, uint64_t at, const char *what)
{
    struct fs_op op = {.code = FS_WRITE, .offset = at, .value = text(what)};
    open_version_show(&op, *file);
    assert_int_equal(machine_do(&w, node, &op), OK);
    *file = w.replicas[node - 1].result.version;
}

static void an_open_file_keeps_its_version(void **state)
{
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = "w f old", .a = "", .b = ""}, variant);
        struct open_version a = {.ino = scripted_find(&w, 1, "f")}, b = a;
        scripted_idle(&w, 1 + variant / 2 % 2, 3);
        write_open(1, &a, 0, "A1");
        write_open(2, &b, 0, "B1");
        scripted_meet(&w);
        write_open(1, &a, 2, "A2");
        write_open(2, &b, 2, "B2");
        scripted_meet(&w);
        assert_true(holds("f", "B1B2") && holds(copy_name(""), "A1A2"));
        world_end(&w);
    }
}

/* Its program opened the file before the merge, and has no token yet. */
static void a_first_write_does_not_miss_a_branch(void **state)
{
    uint32_t refused = 0;
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = "w f old", .a = "", .b = ""}, variant);
        struct fs_op op = {.code = FS_WRITE, .ino = scripted_find(&w, 1, "f"), .value = text("2")};
        scripted_idle(&w, 1 + variant / 2 % 2, 3);
        play(&w, 1, "w f AAA");
        play(&w, 2, "w f BBB;s f CCC");
        scripted_meet(&w);
        const enum err err = machine_do(&w, 1, &op);
        scripted_meet(&w);
        refused += err == ERR_STALE;
        assert_true(err == ERR_STALE || holds("f", "2AA") || holds(copy_name(""), "2AA"));
        world_end(&w);
    }
    assert_true(refused > 0);
}

/* Likewise, where both sides have saved the same, and the merge hides one of the two files. */
static void a_first_write_does_not_miss_an_equal_file(void **state)
{
    (void)state;
    for (uint32_t variant = 0; variant < 4 * SHIFTS; variant++) {
        const uint32_t opener = 1 + variant % 2;
        diverge(&(struct row){.before = "w f old", .a = "", .b = ""}, variant / 2);
        play(&w, 1, "s f new");
        play(&w, 2, "s f new");
        struct fs_op op = {
            .code = FS_WRITE, .ino = scripted_find(&w, opener, "f"), .value = text("f")};
        scripted_meet(&w);
        assert_int_equal(machine_do(&w, opener, &op), OK);
        scripted_meet(&w);
        assert_true(holds("f", "few"));
        assert_string_equal(copy_name(""), "");
        world_end(&w);
    }
}

static void an_appender_follows_its_own_overwrite(void **state)
{
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = "w f old", .a = "", .b = ""}, variant);
        struct fs_op op = {.code = FS_WRITE,
                           .ino = scripted_find(&w, 1, "f"),
                           .flags = FS_WRITE_APPEND,
                           .value = text("A")};
        scripted_idle(&w, 1 + variant / 2 % 2, 3);
        play(&w, 2, "a f B");
        assert_int_equal(machine_do(&w, 1, &op), OK);
        struct open_version a = w.replicas[0].result.version;
        play(&w, 1, "p f new");
        scripted_meet(&w);
        write_open(1, &a, 4, "2");
        scripted_meet(&w);
        assert_true(holds("f", "newA2"));
        world_end(&w);
    }
}

static enum err ask_in_session(void *ctx, struct workspace *ws)
{
    const struct fs_op *op = ctx;
    struct replica *r = &w.replicas[op->life - 1];
    const struct update_call call = {.session = 7, .serial = 1 + op->offset};
    return journal_apply(r->journal, ws, op, &call, &r->result);
}

/* A mount resends a write that its replica has not answered to another one, and goes on there. */
static void a_resent_write_is_no_conflict(void **state)
{
    static const uint32_t writes[][2] = {{1, 0}, {1, 1}, {2, 0}, {2, 1}, {2, 2}}; /* node, offset */
    (void)state;
    for (uint32_t variant = 0; variant < 2 * SHIFTS; variant++) {
        diverge(&(struct row){.before = "w f old", .a = "", .b = ""}, variant);
        scripted_idle(&w, 1 + variant / 2 % 2, variant / 2);
        for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
            struct replica *r = &w.replicas[writes[i][0] - 1];
            struct fs_op op = {.code = FS_WRITE,
                               .cred.checked = true,
                               .now = (int64_t)w.now,
                               .life = r->number,
                               .ino = scripted_find(&w, 1, "f"),
                               .offset = writes[i][1],
                               .value = {(const uint8_t *)"NEW" + writes[i][1], 1}};
            assert_int_equal(fixture_run(&r->volume, ask_in_session, &op), OK);
            journal_committed(r->journal);
        }
        scripted_meet(&w);
        assert_true(holds("f", "NEW"));
        assert_string_equal(copy_name(""), "");
        world_end(&w);
    }
}

/* The inode that the only entry of the list names as the ancestor. */
static uint64_t listed_ancestor(const struct fixture *f)
{
    struct object_key first = trace_key(0, TRACE_TOLD);
    struct trace told = {0};
    for (size_t i = 0; i < f->count; i++) {
        struct object_key key = f->items[i]->key;
        if (key.kind != first.kind || key.ino != first.ino || (key.sub & ~TRACE_HASH) != first.sub)
            continue;
        assert_false(trace_is(&told));
        assert_int_equal(trace_decode(f->items[i]->value, &told), OK);
    }
    return told.order;
}

static void the_ancestor_stays_until_the_merge(void **state)
{
    static const char *const edits[][2] = {
        {"w f a", "w f b"}, {"s f a", "w f b"}, {"s f a", "s f b"}, {"w f a", "e f b"}};
    uint8_t got[8];
    char script[320];
    (void)state;
    for (uint32_t i = 0; i < 4 * 2 * SHIFTS; i++) {
        diverge(&(struct row){.before = "w f old", .a = edits[i % 4][0], .b = edits[i % 4][1]},
                i / 4);
        world_tidy(&w);
        uint64_t ancestor = listed_ancestor(fixture_of(&w, 2));
        assert_int_equal(read_file(fixture_of(&w, 2), ancestor, got, sizeof got), 3);
        assert_memory_equal(got, "old", 3);
        snprintf(script, sizeof script, "rm %s", copy_name(""));
        play(&w, 1, script);
        world_tidy(&w);
        assert_int_equal(do_getattr(fixture_of(&w, 2), ancestor), ERR_STALE);
        world_end(&w);
    }
}

/* The objects that the second replica reads to merge one more conflict. */
static uint32_t cost_of_conflict(uint32_t number)
{
    char script[32];
    for (uint32_t node = 1; node <= 2; node++) {
        snprintf(script, sizeof script, "p f %u-%03u", node, number);
        play(&w, node, script);
    }
    w.now += UINT64_C(1000000000); /* else the copies' names get counters */
    uint32_t before = w.replicas[1].supplied;
    world_converge(&w);
    uint32_t cost = w.replicas[1].supplied - before;
    world_tidy(&w);
    return cost;
}

static void a_write_does_not_pay_for_old_copies(void **state)
{
    (void)state;
    for (uint32_t commits = 0; commits < 2; commits++) {
        uint32_t least[2] = {UINT32_MAX, UINT32_MAX}; /* a replica may have to begin anew */
        scripted_begin(&w, commits, 2);
        play(&w, 1, "w f old");
        scripted_meet(&w);
        for (uint32_t i = 0; i < 60; i++) {
            uint32_t cost = cost_of_conflict(i);
            if ((i >= 2 && i < 10) || i >= 52)
                least[i >= 52] = cost < least[i >= 52] ? cost : least[i >= 52];
        }
        scripted_meet(&w);
        assert_true(fixture_count(fixture_of(&w, 2), OBJECT_DIRENT) > 60);
        assert_in_range(least[1], 1, least[0] + 20);
        world_end(&w);
    }
}

/* The objects and pages that a replica reads to send a small update, which a larger one follows. */
static uint32_t cost_of_message(size_t following_bytes)
{
    static uint8_t data[1u << 19];
    struct replica *sender = &w.replicas[0];
    struct fs_op create = {.code = FS_MKNOD,
                           .ino = FS_ROOT_INO,
                           .name = {(const uint8_t *)"f", 1},
                           .mode = FS_REG | 0644};
    scripted_begin(&w, 0, 2);
    assert_int_equal(replica_do(sender, &create), OK);
    memset(data, 'x', sizeof data);
    struct fs_op write = {.code = FS_WRITE,
                          .ino = sender->result.attr.ino,
                          .value = {data, following_bytes},
                          .length = following_bytes};
    assert_int_equal(replica_do(sender, &write), OK);
    const uint32_t before = sender->supplied;
    replica_tell(sender, &w.replicas[1], 4096);
    const uint32_t cost = sender->supplied - before;
    world_end(&w);
    return cost;
}

static void an_update_that_does_not_fit_is_not_read(void **state)
{
    (void)state;
    assert_int_equal(cost_of_message(1u << 19), cost_of_message(1u << 14));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(trees_are_those_of_offline_clients),
        cmocka_unit_test(databases_keep_their_journals),
        cmocka_unit_test(a_version_with_other_names_stays),
        cmocka_unit_test(a_set_is_never_mixed),
        cmocka_unit_test(git_status_is_no_conflict),
        cmocka_unit_test(large_versions_are_whole),
        cmocka_unit_test(equal_versions_are_one),
        cmocka_unit_test(an_open_file_keeps_its_version),
        cmocka_unit_test(a_first_write_does_not_miss_a_branch),
        cmocka_unit_test(a_first_write_does_not_miss_an_equal_file),
        cmocka_unit_test(an_appender_follows_its_own_overwrite),
        cmocka_unit_test(a_resent_write_is_no_conflict),
        cmocka_unit_test(the_ancestor_stays_until_the_merge),
        cmocka_unit_test(a_write_does_not_pay_for_old_copies),
        cmocka_unit_test(an_update_that_does_not_fit_is_not_read),
        cmocka_unit_test(no_version_is_mixed_or_lost),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
