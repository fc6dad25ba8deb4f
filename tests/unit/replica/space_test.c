/* SPDX-License-Identifier: MIT
 *
 * space_test.c: a nearly full disk: changes wait for the cleaner, and are refused only when what is
 * stored does not fit.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "core/fs/snapshots.h"
#include "core/store/replicate.h"
#include "fixture.h"

#define SEGMENT (256u << 10)
#define DISK    (80u * SEGMENT)
#define PIECE   (16u << 10)
#define SECOND  UINT64_C(1000000000)

static uint8_t piece[PIECE];

static void small_disk(struct fixture *f)
{
    struct store_limits limits = store_limits_default();
    limits.segment_bytes = SEGMENT;
    limits.pending_bytes = 2 * SEGMENT;
    limits.overlay_bytes = 64u << 10;
    limits.replay_bytes = 8 * SEGMENT;
    limits.spare_segments = 3;
    fixture_new(f, &limits);
    sim_disk_capacity(f->disk, DISK);
}

static enum err put(struct fixture *f, uint64_t ino, uint64_t at, uint8_t letter)
{
    struct request request = {0};
    memset(piece, letter, sizeof piece);
    request_for(&request, FS_WRITE, ino);
    request.op.offset = at;
    request.op.value = (struct bytes){piece, sizeof piece};
    enum err err = fixture_run(f, &request, NULL);
    request_free(&request);
    return err;
}

/* Fills new files until there is no more room; how many bytes that were. */
static uint64_t fill(struct fixture *f, uint64_t ino, uint64_t most)
{
    uint64_t at = 0;
    while (at < most && put(f, ino, at, 'k') == OK)
        at += PIECE;
    return at;
}

static void drop(struct fixture *f, const char *name, uint64_t ino)
{
    struct request reclaim = {0};
    assert_int_equal(fixture_unlink(f, FS_ROOT_INO, name), OK);
    request_for(&reclaim, FS_RECLAIM, ino);
    assert_int_equal(fixture_run(f, &reclaim, NULL), OK);
    request_free(&reclaim);
}

static void what_is_written_anew_finds_room(void **state)
{
    (void)state;
    struct fixture f;
    struct env_space left;
    small_disk(&f);
    uint64_t kept = fixture_make(&f, FS_ROOT_INO, "kept");
    uint64_t table = fixture_make(&f, FS_ROOT_INO, "table");
    assert_int_equal(fill(&f, kept, DISK / 2), DISK / 2);
    assert_int_equal(fill(&f, table, DISK / 5), DISK / 5);
    for (uint32_t i = 0; i < 20 * DISK / PIECE; i++) {
        uint64_t at = (uint64_t)(i * 37 % (DISK / 5 / PIECE)) * PIECE;
        enum err err = put(&f, table, at, (uint8_t)i);
        if (err != OK)
            fail_msg("write %u: %s", i, err_name(err));
        store_left(f.store, &left);
        assert_true(left.available > DISK / 20);
    }
    assert_int_equal(fixture_read(&f, kept, 0, 1)[0], 'k');
    fixture_free(&f);
}

static void what_does_not_fit_is_refused(void **state)
{
    (void)state;
    struct fixture f;
    struct env_space left;
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    store_left(f.store, &left);
    assert_true(left.available > DISK * 3 / 4);
    uint64_t stored = fill(&f, ino, 2 * DISK);
    assert_in_range(stored, DISK * 3 / 4, DISK);
    /* That is known now: the next one is not kept waiting. */
    uint64_t before = sim_now(f.sim);
    assert_int_equal(put(&f, ino, stored, 'k'), ERR_NOSPC);
    assert_true(sim_now(f.sim) - before < UINT64_C(3000000000));
    store_left(f.store, &left);
    assert_true(left.available < DISK / 10);
    /* Reading and deleting go on, and what was deleted is room for others. */
    assert_int_equal(fixture_read(&f, ino, 0, 1)[0], 'k');
    drop(&f, "a", ino);
    uint64_t other = fixture_make(&f, FS_ROOT_INO, "b");
    assert_int_equal(fill(&f, other, DISK * 3 / 4), DISK * 3 / 4);
    fixture_free(&f);
}

static void a_little_that_is_deleted_is_room_for_less(void **state)
{
    (void)state;
    struct fixture f;
    small_disk(&f);
    uint64_t little = fixture_make(&f, FS_ROOT_INO, "little");
    assert_int_equal(fill(&f, little, SEGMENT / 2), SEGMENT / 2);
    uint64_t rest = fixture_make(&f, FS_ROOT_INO, "rest");
    fill(&f, rest, 2 * DISK);
    drop(&f, "little", little);
    uint64_t next = fixture_make(&f, FS_ROOT_INO, "next");
    assert_int_equal(fill(&f, next, SEGMENT / 8), SEGMENT / 8);
    fixture_free(&f);
}

/* After a state transfer, these dead bytes could go only after all older segments. A primary
 * hands over when there is no room, but not while room is promised. */
static void room_that_will_not_be_cleaned_is_not_promised(void **state)
{
    (void)state;
    struct fixture f;
    small_disk(&f);
    fill(&f, fixture_make(&f, FS_ROOT_INO, "older"), DISK / 2);
    for (uint64_t i = 0; i < 4; i++) {
        const char name[] = {(char)('a' + i), 0};
        const struct object_key block = {OBJECT_BLOCK, fixture_make(&f, FS_ROOT_INO, name), 0};
        fill(&f, block.ino, SEGMENT / 4);
        assert_int_equal(store_adopt_absent(f.store, &block, 1), OK);
        assert_int_equal(store_adopt_end(f.store, store_last_stamp(f.store)), OK);
    }
    const uint64_t began = sim_now(f.sim);
    fill(&f, fixture_make(&f, FS_ROOT_INO, "rest"), DISK);
    assert_in_range(sim_now(f.sim) - began, 0, 10 * SECOND);
    assert_int_equal(store_space(f.store, SEGMENT, false), SPACE_NONE);
    fixture_free(&f);
}

static enum err take_snapshot(struct fixture *f, const char *name, uint32_t flags)
{
    struct request request = {0};
    request_for(&request, FS_MKDIR, FS_SNAPSHOTS_INO);
    request.op.name = text_bytes(name);
    request.op.flags = flags;
    enum err err = fixture_run(f, &request, NULL);
    request_free(&request);
    return err;
}

/* What an old snapshot holds comes back when the next is there. */
static void the_schedule_goes_on_without_room(void **state)
{
    (void)state;
    struct fixture f;
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(fill(&f, ino, DISK / 4), DISK / 4);
    store_set_most(f.store, DISK / 8); /* the volume has a size */
    assert_int_equal(take_snapshot(&f, "by-hand", 0), ERR_NOSPC);
    assert_int_equal(take_snapshot(&f, "by-itself", FS_SNAPSHOT_SCHEDULED), OK);
    fixture_free(&f);
}

/* Another replica's cleaner is at work. */
static void the_end_is_not_kept_waiting(void **state)
{
    (void)state;
    struct fixture f;
    struct request request = {0};
    uint32_t done = 0;
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    sim_advance(f.sim, SECOND);
    replica_space_elsewhere(f.replica, SPACE_AWAITED);
    request_for(&request, FS_WRITE, ino);
    request.op.value = (struct bytes){piece, sizeof piece};
    request.done = count_done;
    request.ctx = &done;
    assert_false(replica_execute(f.replica, &request));
    sim_advance(f.sim, SECOND);
    assert_int_equal(done, 0);
    replica_stop_waiting(f.replica, 3 * SECOND, ERR_NOSPC);
    sim_advance(f.sim, SECOND);
    assert_int_equal(done, 0); /* there may be room yet */
    sim_advance(f.sim, 2 * SECOND);
    assert_int_equal(done, 1);
    assert_int_equal(request.err, ERR_NOSPC);
    request_free(&request);
    fixture_free(&f);
}

static void change_mode(struct fixture *f, uint64_t ino, uint32_t mode)
{
    struct request request = {0};
    request_for(&request, FS_SETATTR, ino);
    request.op.set = FS_SET_MODE;
    request.op.attr.mode = mode;
    assert_true(replica_execute(f->replica, &request));
    assert_int_equal(request.err, OK);
    request_free(&request);
}

/* A change that loses again and again is alone in the end, and all others wait for it. */
static void who_waits_for_room_is_not_alone(void **state)
{
    (void)state;
    struct fixture f;
    struct replica_status status = {0};
    uint32_t written = 0, looked = 0;
    struct request change = {0}, look = {0};
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    assert_int_equal(put(&f, ino, 0, 'k'), OK);
    fixture_sync(&f);
    fixture_restart(&f, false);
    fixture_cold(&f);
    request_for(&change, FS_WRITE, ino);
    change.op.value = text_bytes("part of a page, which is read before");
    change.done = count_done;
    change.ctx = &written;
    assert_false(replica_execute(f.replica, &change));
    for (uint32_t lost = 0; lost < 4; lost++) {
        change_mode(&f, ino, 0600 + lost);
        for (; status.conflicts == lost; replica_status(f.replica, &status))
            assert_true(sim_step(f.sim));
    }
    request_for(&look, FS_GETATTR, ino);
    look.done = count_done;
    look.ctx = &looked;
    assert_false(replica_execute(f.replica, &look));
    replica_space_elsewhere(f.replica, SPACE_AWAITED);
    sim_advance(f.sim, SECOND);
    assert_int_equal(written, 0);
    assert_int_equal(looked, 1);
    replica_space_elsewhere(f.replica, SPACE_THERE);
    sim_advance(f.sim, SECOND);
    assert_int_equal(written, 1);
    request_free(&change);
    request_free(&look);
    fixture_free(&f);
}

/* Sessions begin and end by records: without them nobody could delete anything. */
static void sessions_begin_and_end_on_a_full_disk(void **state)
{
    (void)state;
    struct fixture f;
    uint8_t value[100] = {0};
    struct write write = {
        .action = WRITE_PUT, .key = {OBJECT_SESSION, 1, 1}, .value = {value, sizeof value}};
    const struct write_set record = {&write, 1};
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    fill(&f, ino, 2 * DISK);
    enum err err = OK;
    for (uint32_t i = 0; i < 2 * SEGMENT / sizeof value && err == OK; i++)
        err = replica_commit(f.replica, &record, false);
    assert_int_equal(err, ERR_NOSPC);
    assert_int_equal(replica_commit(f.replica, &record, true), OK);
    write.action = WRITE_DELETE;
    assert_int_equal(replica_commit(f.replica, &record, true), OK);
    drop(&f, "a", ino);
    fixture_free(&f);
}

/* There is nothing that could be cleaned, whatever the store says of a segment under way. */
static void a_new_volume_waits_for_nobody(void **state)
{
    (void)state;
    struct fixture f;
    struct replica *replica;
    struct store *store;
    struct store_error error = {""};
    small_disk(&f);
    struct store_options options = {.path = "/other", .node = 8, .limits = f.limits};
    assert_int_equal(f.env->ops->dir_make(f.env, "/other"), OK);
    assert_int_equal(store_format(f.env, &options, &error), OK);
    assert_int_equal(store_open(f.env, &options, &store, &error), OK);
    assert_int_equal(replica_new_member(f.env, store, 8, NULL, &replica), OK);
    replica_space_elsewhere(replica, SPACE_AWAITED);
    assert_int_equal(replica_make_root(replica, 0, 0), ERR_NOSPC);
    replica_space_elsewhere(replica, SPACE_THERE);
    assert_int_equal(replica_make_root(replica, 0, 0), OK);
    sim_stop(f.env);
    replica_abandon(replica);
    store_abandon(store);
    replica_abandon(f.replica);
    store_abandon(f.store);
    sim_free(f.sim);
    sim_disk_free(f.disk);
}

static enum err make_small(struct fixture *f, uint32_t number)
{
    struct request request = {0};
    char name[16];
    snprintf(name, sizeof name, "%u", number);
    request_for(&request, FS_MKNOD, FS_ROOT_INO);
    request.op.name = text_bytes(name);
    request.op.new_ino = replica_new_ino(f->replica);
    request.op.mode = S_IFREG | 0600;
    enum err err = fixture_run(f, &request, NULL);
    request_free(&request);
    return err;
}

/* After a start on a full disk small files could be made until the index had no room to grow. Then
 * nothing could be listed, nor deleted. */
static void a_full_disk_can_be_emptied_after_a_start(void **state)
{
    (void)state;
    struct fixture f;
    struct request list = {0};
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a");
    fill(&f, ino, 2 * DISK);
    fixture_sync(&f);
    f.limits.overlay_bytes = SEGMENT; /* as large as a segment, as it usually is */
    sim_disk_capacity(f.disk, sim_disk_used(f.disk) + SEGMENT / 4);
    fixture_restart(&f, true);
    sim_advance(f.sim, SECOND);
    uint32_t n = 0;
    while (make_small(&f, n) == OK)
        n++;
    sim_advance(f.sim, 5 * SECOND);
    request_for(&list, FS_READDIR, FS_ROOT_INO);
    list.op.flags = FS_READDIR_ATIME;
    list.op.length = 4096;
    assert_int_equal(fixture_run(&f, &list, NULL), OK);
    request_free(&list);
    drop(&f, "a", ino);
    ino = fixture_make(&f, FS_ROOT_INO, "b");
    assert_int_equal(fill(&f, ino, DISK / 2), DISK / 2);
    fixture_free(&f);
}

/* The disk has room; the volume has been given less. */
static void a_full_volume_can_be_rewritten_and_emptied(void **state)
{
    (void)state;
    struct fixture f;
    struct env_space left;
    small_disk(&f);
    uint64_t ino = fixture_make(&f, FS_ROOT_INO, "a"), most = 8u << 20;
    store_set_most(f.store, most); /* less than the disk has */
    uint64_t held = fill(&f, ino, 2 * most);
    assert_true(held > most / 2 && held < most);
    assert_int_equal(put(&f, ino, held, 'x'), ERR_NOSPC);
    assert_int_equal(put(&f, ino, 0, 'x'), OK);
    store_left(f.store, &left);
    assert_int_equal(left.total, most);
    assert_true(left.available < PIECE);
    drop(&f, "a", ino);
    store_left(f.store, &left);
    assert_true(left.available > held / 2);
    store_set_most(f.store, 0);
    ino = fixture_make(&f, FS_ROOT_INO, "b");
    assert_int_equal(fill(&f, ino, 12u << 20), 12u << 20);
    fixture_free(&f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_volume_can_be_rewritten_and_emptied),
        cmocka_unit_test(a_full_disk_can_be_emptied_after_a_start),
        cmocka_unit_test(what_is_written_anew_finds_room),
        cmocka_unit_test(what_does_not_fit_is_refused),
        cmocka_unit_test(a_little_that_is_deleted_is_room_for_less),
        cmocka_unit_test(room_that_will_not_be_cleaned_is_not_promised),
        cmocka_unit_test(sessions_begin_and_end_on_a_full_disk),
        cmocka_unit_test(the_schedule_goes_on_without_room),
        cmocka_unit_test(the_end_is_not_kept_waiting),
        cmocka_unit_test(who_waits_for_room_is_not_alone),
        cmocka_unit_test(a_new_volume_waits_for_nobody),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
