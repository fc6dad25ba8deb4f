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

/* So many files, by a machine that has all that is there now. */
static enum err send(struct fixture *f, uint64_t from, uint32_t count, struct request *request)
{
    uint64_t seen = store_last_stamp(f->store).time;
    struct arena arena;
    struct sent changes[FILES];
    arena_init(&arena);
    for (uint32_t i = 0; i < count; i++)
        changes[i] = file_made(from + i, seen, &arena);
    struct batch batch = {
        .node = MACHINE, .name = text_bytes("alpha"), .count = count, .changes = changes};
    request_for(request, FS_WRITE, FS_ROOT_INO);
    request->op.flags = FS_WRITE_CHANGES;
    request->op.value = batch_encode(&batch, &arena);
    request->durable = true;
    enum err err = fixture_run(f, request, NULL);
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
        cmocka_unit_test(not_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
