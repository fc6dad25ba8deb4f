/* SPDX-License-Identifier: MIT
 *
 * taking_test.c: a replica takes the changes of a machine that was apart, on a disk, over power
 * cuts: each once, and all of a batch or nothing.
 */
#include "../replica/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "core/fs/inode.h"
#include "core/replica/budget.h"
#include "core/replica/reconcile/take.h"

#define MACHINE 7u
#define FILES   40u /* in a batch */

static const char text[] = "text of a file that was made on the way";

/* The making of one file with its contents, as its author has written it down. */
static struct sent file_made(uint64_t number, uint64_t seen, struct arena *arena)
{
    char *name = arena_alloc(arena, 32);
    struct apart_piece *piece = ARENA_NEW(arena, struct apart_piece);
    struct apart_contents *contents = ARENA_NEW(arena, struct apart_contents);
    *piece = (struct apart_piece){0, text_bytes(text)};
    *contents = (struct apart_contents){
        .size = piece->bytes.len, .whole = true, .count = 1, .pieces = piece};
    snprintf(name, 32, "file%u", (unsigned)number);
    struct apart_change change = {.when = {UINT64_C(1) << 62 | number, MACHINE},
                                  .seen = seen,
                                  .spare = 1000000 + number * 4 + 1,
                                  .contents = contents,
                                  .op = {.code = FS_MKNOD,
                                         .now = (int64_t)number,
                                         .ino = FS_ROOT_INO,
                                         .new_ino = 1000000 + number * 4,
                                         .mode = 0644,
                                         .name = text_bytes(name)}};
    return (struct sent){.number = number, .bytes = change_encode(&change, arena)};
}

static enum err send_changes(struct fixture *f, struct sent *changes, uint32_t count,
                             struct request *request)
{
    struct arena arena;
    const struct batch batch = {
        .node = MACHINE, .name = text_bytes("alpha"), .count = count, .changes = changes};
    arena_init(&arena);
    request_for(request, FS_WRITE, FS_ROOT_INO);
    request->op.flags = FS_WRITE_CHANGES;
    request->op.value = batch_encode(&batch, &arena);
    request->durable = true;
    const enum err err = fixture_run(f, request, NULL);
    arena_free(&arena);
    return err;
}

/* So many files, by a machine that has all that is there now. */
static enum err send(struct fixture *f, uint64_t from, uint32_t count, struct request *request)
{
    uint64_t seen = store_last_stamp(f->store).time;
    struct arena arena;
    struct sent changes[FILES];
    arena_init(&arena);
    for (uint32_t i = 0; i < count; i++)
        changes[i] = file_made(from + i, seen, &arena);
    enum err err = send_changes(f, changes, count, request);
    arena_free(&arena);
    return err;
}

static uint64_t count_names(struct fixture *f)
{
    struct request request = {0};
    request_for(&request, FS_READDIR, FS_ROOT_INO);
    request.op.length = 4096;
    assert_int_equal(fixture_run(f, &request, NULL), OK);
    uint64_t count = request.result.entry_count;
    request_free(&request);
    return count;
}

static void each_once(void **state)
{
    struct fixture f;
    struct request request = {0};
    (void)state;
    fixture_new(&f, NULL);
    uint64_t names = count_names(&f);
    replica_allow_apart(f.replica);
    assert_int_equal(send(&f, 1, 0, &request), OK); /* it has a copy */
    request_end(&request);
    for (uint64_t round = 0; round < 6; round++) {
        replica_allow_apart(f.replica);
        /* the half of it is known by now */
        assert_int_equal(send(&f, 1 + round * FILES / 2, FILES, &request), OK);
        names += round ? FILES / 2 : FILES;
        assert_int_equal(request.result.offset, FILES + round * FILES / 2);
        assert_int_equal(request.result.value.len, FILES);
        assert_int_equal(request.result.value.data[0], round ? APART_NOTHING : APART_DONE);
        assert_int_equal(request.result.value.data[FILES - 1], APART_DONE);
        request_end(&request);
        fixture_restart(&f, round & 1);
        assert_int_equal(count_names(&f), names);
    }
    request_free(&request);
    fixture_free(&f);
}

/* --- the budget --- */

#define TREES      8u
#define TREE_FILES 999u

struct removals {
    struct fixture f;
    struct arena arena;
    struct request request;
    struct sent changes[TREES];
};

/* A directory with so many files, and the change that removes all of it. */
static struct sent tree_removed(struct removals *r, uint32_t number, uint32_t files)
{
    char *name = arena_alloc(&r->arena, 32), file[32];
    snprintf(name, 32, "tree%u", number);
    request_for(&r->request, FS_MKDIR, FS_ROOT_INO);
    r->request.op.name = text_bytes(name);
    r->request.op.new_ino = replica_new_ino(r->f.replica);
    assert_int_equal(fixture_run(&r->f, &r->request, NULL), OK);
    const uint64_t dir = r->request.result.attr.ino;
    request_end(&r->request);
    for (uint32_t i = 0; i < files; i++) {
        snprintf(file, sizeof file, "%u", i);
        fixture_make(&r->f, dir, file);
        if (i % 256 == 0)
            fixture_sync(&r->f);
    }
    const struct apart_change change = {
        .when = {UINT64_C(1) << 62 | number, MACHINE},
        .seen = store_last_stamp(r->f.store).time,
        .spare = 1000000 + number * 4 + 1,
        .subject = dir,
        .tree = true,
        .op = {.code = FS_RMDIR, .now = 1, .ino = FS_ROOT_INO, .name = text_bytes(name)}};
    return (struct sent){.number = number, .bytes = change_encode(&change, &r->arena)};
}

static void begin_removals(struct removals *r, uint32_t trees, uint32_t files)
{
    const struct store_limits limits = store_limits_default();
    fixture_new(&r->f, &limits);
    arena_init(&r->arena);
    replica_allow_apart(r->f.replica);
    assert_int_equal(send(&r->f, 1, 0, &r->request), OK);
    request_end(&r->request);
    for (uint32_t i = 0; i < trees; i++)
        r->changes[i] = tree_removed(r, i + 1, files);
}

static void end_removals(struct removals *r)
{
    request_free(&r->request);
    arena_free(&r->arena);
    fixture_free(&r->f);
}

/* Release 0.5 sends many trees in one batch, and halves a batch that is refused. */
static void trees_are_removed_in_bounded_batches(void **state)
{
    struct removals r = {0};
    struct replica_status before, after;
    (void)state;
    begin_removals(&r, TREES, TREE_FILES);
    const uint64_t names = count_names(&r.f);
    replica_status(r.f.replica, &before);
    assert_int_equal(send_changes(&r.f, r.changes, TREES, &r.request), ERR_LIMIT);
    assert_false(request_overran(&r.request));
    assert_int_equal(count_names(&r.f), names);
    for (uint32_t i = 0; i < TREES; i++) {
        request_end(&r.request);
        assert_int_equal(send_changes(&r.f, &r.changes[i], 1, &r.request), OK);
        assert_in_range(r.request.ws.arena.held, 0, 16u << 20);
    }
    replica_status(r.f.replica, &after);
    assert_int_equal(after.reruns, before.reruns);
    assert_int_equal(count_names(&r.f), names - TREES);
    end_removals(&r);
}

/* No client folds so many names into one change. */
static void a_change_beyond_the_budget_is_refused(void **state)
{
    struct removals r = {0};
    (void)state;
    begin_removals(&r, 1, 20000);
    const uint64_t names = count_names(&r.f);
    assert_int_equal(send_changes(&r.f, r.changes, 1, &r.request), ERR_LIMIT);
    assert_in_range(r.request.ws.arena.held, BUDGET_MIB << 20, 2 * BUDGET_MIB << 20);
    assert_int_equal(count_names(&r.f), names);
    end_removals(&r);
}

/* As when a program truncates the file and writes it anew (`whole`), or only truncates it. */
static void truncate_huge_file(bool whole)
{
    const struct apart_piece piece = {0, text_bytes("new")};
    const struct apart_contents contents = {
        .size = piece.bytes.len, .whole = whole, .count = whole, .pieces = &piece};
    struct removals r = {0};
    struct replica_status before, after;
    struct fs_attr attr;
    begin_removals(&r, 0, 0);
    const uint64_t ino = fixture_make(&r.f, FS_ROOT_INO, "huge"), names = count_names(&r.f);
    for (uint64_t block = 0; block < 2 * FS_TRIM_MAX + 10; block++) {
        assert_int_equal(fixture_write(&r.f, ino, block * (uint64_t)BLOCK_SIZE, "old"), OK);
        if (block % 256 == 0)
            fixture_sync(&r.f);
    }
    const uint64_t seen = store_last_stamp(r.f.store).time;
    const struct apart_change change = {.when = {UINT64_C(1) << 62 | 2, MACHINE},
                                        .seen = seen,
                                        .spare = 2000000,
                                        .subject = ino,
                                        .contents = &contents,
                                        .op = {.code = FS_WRITE, .now = 1, .ino = ino}};
    r.changes[0] = file_made(1, seen, &r.arena);
    r.changes[1] = (struct sent){.number = 2, .bytes = change_encode(&change, &r.arena)};
    r.changes[2] = file_made(3, seen, &r.arena);
    replica_status(r.f.replica, &before);
    assert_int_equal(send_changes(&r.f, r.changes, 3, &r.request), OK);
    replica_status(r.f.replica, &after);
    assert_in_range(after.commits - before.commits, 3, 8);
    assert_int_equal(r.request.result.taken, 3);
    assert_int_equal(r.request.result.value.len, 3);
    assert_int_equal(r.request.result.value.data[1], APART_DONE);
    assert_int_equal(count_names(&r.f), names + 2); /* its own steps are no conflict */
    assert_int_equal(fixture_getattr(&r.f, ino, &attr), OK);
    assert_int_equal(attr.size, 3);
    assert_string_equal(fixture_read(&r.f, ino, 0, 3), whole ? "new" : "old");
    end_removals(&r);
}

static void a_huge_file_is_truncated_in_steps(void **state)
{
    (void)state;
    truncate_huge_file(false);
    truncate_huge_file(true);
}

/* To a volume that nobody can take along they are no changes. */
static void not_everywhere(void **state)
{
    struct fixture f;
    struct request request = {0};
    (void)state;
    fixture_new(&f, NULL);
    assert_int_equal(send(&f, 1, FILES, &request), ERR_ISDIR);
    request_free(&request);
    fixture_free(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_once),
        cmocka_unit_test(trees_are_removed_in_bounded_batches),
        cmocka_unit_test(a_change_beyond_the_budget_is_refused),
        cmocka_unit_test(a_huge_file_is_truncated_in_steps),
        cmocka_unit_test(not_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
