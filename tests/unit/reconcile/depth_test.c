/* SPDX-License-Identifier: MIT
 *
 * depth_test.c: AP11 of replay.h. A replica takes an offline change in a tree of any depth, within
 * the budget of a request. A refused change would hold up its hoard for ever.
 */
#include "../replica/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "core/base/assert.h"
#include "core/replica/budget.h"
#include "core/replica/reconcile/take.h"

static constexpr uint32_t MACHINE = 7;
static constexpr uint32_t DEPTH = 20000;
static constexpr uint32_t LEVELS = 2048; /* that a replay follows */
static constexpr uint64_t NEW_FILE = UINT64_C(1) << 50;

struct volume {
    struct fixture f;
    uint64_t dirs[DEPTH + 1]; /* the root, /d, /d/d, ... */
    uint64_t seen, sent;      /* by the offline client */
    uint32_t calls;
};

static struct fs_attr call(struct volume *v, struct fs_op op)
{
    struct request request = {};
    request_for(&request, op.code, op.ino);
    op.cred = request.op.cred;
    op.new_ino = op.code == FS_MKDIR ? replica_new_ino(v->f.replica) : 0;
    request.op = op;
    assert_int_equal(fixture_run(&v->f, &request, nullptr), OK);
    const struct fs_attr attr = request.result.attr;
    request_free(&request);
    if (++v->calls % 256 == 0)
        fixture_sync(&v->f);
    return attr;
}

static uint64_t call_on(struct volume *v, enum fs_code code, uint64_t dir, const char *name)
{
    return call(v, (struct fs_op){.code = code, .ino = dir, .name = text_bytes(name)}).ino;
}

/* Without a change it only introduces the client. */
static enum apart_fate send(struct volume *v, struct apart_change *change)
{
    struct arena arena;
    struct request request = {};
    struct sent sent = {.number = ++v->sent};
    struct batch batch = {.node = MACHINE, .name = text_bytes("alpha"), .tells = true};
    arena_init(&arena);
    if (change) {
        change->when = (struct stamp){UINT64_C(1) << 62 | sent.number, MACHINE};
        change->seen = v->seen;
        change->spare = NEW_FILE + 4 * sent.number;
        sent.bytes = change_encode(change, &arena);
        batch.changes = &sent;
        batch.count = 1;
    }
    request_for(&request, FS_WRITE, FS_ROOT_INO);
    request.op.flags = FS_WRITE_CHANGES;
    request.op.value = batch_encode(&batch, &arena);
    assert_int_equal(fixture_run(&v->f, &request, nullptr), OK);
    assert_in_range(request.ws.arena.held, 0, BUDGET_MIB << 19);
    const enum apart_fate fate = change ? request.result.value.data[0] : APART_NOTHING;
    request_free(&request);
    arena_free(&arena);
    fixture_sync(&v->f);
    return fate;
}

static void go_offline(struct volume *v)
{
    send(v, nullptr);
    v->seen = store_last_stamp(v->f.store).time;
}

static int make_tree(void **state)
{
    const struct store_limits limits = store_limits_default();
    struct volume *v = *state = zalloc(sizeof *v);
    fixture_new(&v->f, &limits);
    replica_allow_apart(v->f.replica);
    v->dirs[0] = FS_ROOT_INO;
    for (uint32_t level = 1; level <= DEPTH; level++)
        v->dirs[level] = call_on(v, FS_MKDIR, v->dirs[level - 1], "d");
    go_offline(v);
    return 0;
}

static int free_tree(void **state)
{
    struct volume *v = *state;
    fixture_free(&v->f);
    free(v);
    return 0;
}

/* By a connected client. */
static void remove_from(struct volume *v, uint32_t level)
{
    for (uint32_t at = DEPTH; at >= level; at--)
        call_on(v, FS_RMDIR, v->dirs[at - 1], "d");
}

static uint32_t links_of(struct volume *v, uint64_t ino)
{
    return call(v, (struct fs_op){.code = FS_GETATTR, .ino = ino}).nlink;
}

static uint64_t parent_of(struct volume *v, uint64_t dir)
{
    return call_on(v, FS_LOOKUP, dir, "..");
}

static struct apart_change tree_removed(const struct volume *v, uint32_t level)
{
    return (struct apart_change){
        .op = {.code = FS_RMDIR, .now = 1, .ino = v->dirs[level - 1], .name = text_bytes("d")},
        .subject = v->dirs[level],
        .tree = true,
        .part = level > 1};
}

/* `set`: the level of the set to which the file belongs, or 0. */
static enum apart_fate make_file(struct volume *v, uint64_t dir, uint32_t set)
{
    const struct apart_piece piece = {0, text_bytes("text")};
    const struct apart_contents contents = {
        .size = piece.bytes.len, .whole = true, .count = 1, .pieces = &piece};
    struct apart_change change = {.op = {.code = FS_MKNOD,
                                         .now = 1,
                                         .ino = dir,
                                         .name = text_bytes("file"),
                                         .new_ino = NEW_FILE,
                                         .mode = 0644},
                                  .contents = &contents,
                                  .set = set ? v->dirs[set] : 0,
                                  .set_dir = set ? v->dirs[set - 1] : 0,
                                  .set_name = text_bytes(set ? "d" : "")};
    return send(v, &change);
}

static void a_tree_is_removed_in_parts(void **state)
{
    struct volume *v = *state;
    struct apart_change change = tree_removed(v, DEPTH - 999);
    assert_int_equal(send(v, &change), APART_DONE);
    assert_int_equal(links_of(v, v->dirs[DEPTH - 1000]), 2);
}

static void the_last_part_meets_all_that_the_others_have_left(void **state)
{
    struct volume *v = *state;
    struct apart_change change = tree_removed(v, 1);
    const uint64_t file = fixture_make(&v->f, v->dirs[DEPTH], "new");
    assert_int_equal(send(v, &change), APART_KEPT);
    assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[DEPTH], "new"), file);
}

static void a_file_brings_back_its_directories(void **state)
{
    struct volume *v = *state;
    remove_from(v, DEPTH - LEVELS + 1);
    assert_int_equal(make_file(v, v->dirs[DEPTH], 0), APART_DONE);
    assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[DEPTH], "file"), NEW_FILE);
    for (uint32_t level = DEPTH - LEVELS; level < DEPTH; level++)
        assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[level], "d"), v->dirs[level + 1]);
}

static void too_many_directories_come_back_in_another_place(void **state)
{
    struct volume *v = *state;
    remove_from(v, 1);
    assert_int_equal(make_file(v, v->dirs[DEPTH], 0), APART_DONE);
    assert_string_equal(fixture_read(&v->f, call_on(v, FS_LOOKUP, v->dirs[DEPTH], "file"), 0, 4),
                        "text");
    const uint64_t found = parent_of(v, v->dirs[DEPTH - LEVELS + 1]);
    assert_int_equal(parent_of(v, found), FS_ROOT_INO);
    assert_int_equal(call(v, (struct fs_op){.code = FS_GETATTR, .ino = found}).mode & 0777, 0700);
}

static void a_move_brings_back_the_upper_levels(void **state)
{
    struct volume *v = *state;
    struct apart_change change = {.op = {.code = FS_RENAME,
                                         .now = 1,
                                         .ino = FS_ROOT_INO,
                                         .name = text_bytes("d"),
                                         .ino2 = FS_ROOT_INO,
                                         .name2 = text_bytes("moved")},
                                  .subject = v->dirs[1]};
    remove_from(v, 1);
    send(v, &change);
    assert_int_equal(call_on(v, FS_LOOKUP, FS_ROOT_INO, "moved"), v->dirs[1]);
    assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[LEVELS], "d"), v->dirs[LEVELS + 1]);
    assert_int_equal(links_of(v, v->dirs[LEVELS + 1]), 2);
}

static void a_deep_set_is_changed(void **state)
{
    struct volume *v = *state;
    assert_int_equal(make_file(v, v->dirs[1], 1), APART_DONE);
    assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[1], "file"), NEW_FILE);
}

/* It has as many directories as the objects of a repository. */
static void a_wide_set_is_changed(void **state)
{
    struct volume *v = *state;
    char name[16];
    for (uint32_t i = 0; i < 256; i++) {
        snprintf(name, sizeof name, "%02x", i);
        call_on(v, FS_MKDIR, v->dirs[DEPTH], name);
    }
    go_offline(v);
    assert_int_equal(make_file(v, v->dirs[DEPTH], DEPTH), APART_DONE);
    assert_int_equal(call_on(v, FS_LOOKUP, v->dirs[DEPTH], "file"), NEW_FILE);
}

static void a_late_file_is_put_aside(void **state)
{
    struct volume *v = *state;
    v->seen = 1;
    const uint32_t links = links_of(v, FS_ROOT_INO);
    assert_int_equal(make_file(v, v->dirs[DEPTH], 0), APART_ASIDE);
    assert_int_equal(links_of(v, FS_ROOT_INO), links + 1);
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, free_tree)

int main(int count, char **words)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(a_tree_is_removed_in_parts),
        IN_TREE(the_last_part_meets_all_that_the_others_have_left),
        IN_TREE(a_file_brings_back_its_directories),
        IN_TREE(too_many_directories_come_back_in_another_place),
        IN_TREE(a_move_brings_back_the_upper_levels),
        IN_TREE(a_deep_set_is_changed),
        IN_TREE(a_wide_set_is_changed),
        IN_TREE(a_late_file_is_put_aside),
    };
    if (count > 1)
        cmocka_set_test_filter(words[1]);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
