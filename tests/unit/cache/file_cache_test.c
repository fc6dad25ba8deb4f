/* SPDX-License-Identifier: MIT
 *
 * file_cache_test.c: editions over the file cache, on a real directory, over a volume in memory. A
 * model says what every read, every published file and every saved draft must contain.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/cache/draft.h"
#include "io/cache/file_cache.h"
#include "io/uv/env_uv.h"
#include "volume.h"

#define MIB        (UINT64_C(1) << 20)
#define PUNCH_HOLE 3u

struct world {
    uv_loop_t loop;
    struct env *env;
    char home[64];
    struct chance chance;
    struct volume *volume;
    struct disk *disk;
    struct file_cache *cache;
    struct editions *editions;
    struct edition *edition;
    struct request request;
    struct publishing publishing;
    enum err published;
    bool done;
    uint32_t saved;
    struct file model;
    uint8_t noise[2 * MIB], buffer[MIB];
};

static void finish(void *ctx)
{
    struct world *w = ctx;
    w->done = true;
    uv_stop(&w->loop);
}

static void await(struct world *w)
{
    while (!w->done)
        uv_run(&w->loop, UV_RUN_ONCE);
    w->done = false;
}

static void mount(struct world *w, uint64_t limit)
{
    w->disk = disk_new(&(struct disk_place){w->home, "volume", "assets", limit});
    assert_int_equal(disk_open(w->disk), OK);
    w->cache = file_cache_new(&(struct file_cache_options){
        .env = w->env, .inner = &w->volume->executor, .disk = w->disk});
    w->editions =
        editions_new(&(struct editions_options){.env = w->env,
                                                .inner = file_cache_executor(w->cache),
                                                .failover_ns = UINT64_C(1000000000000),
                                                .observer = file_cache_observer(w->cache)});
}

/* Leaves the disk open. */
static void stop(struct world *w)
{
    editions_drain(w->editions, finish, w);
    await(w);
    editions_free(w->editions);
    file_cache_drain(w->cache, finish, w);
    await(w);
    file_cache_free(w->cache);
}

static void remount(struct world *w, uint64_t limit)
{
    stop(w);
    disk_free(w->disk);
    mount(w, limit);
}

static int set_up(void **state)
{
    struct world *w = *state = zalloc(sizeof *w);
    assert_int_equal(uv_loop_init(&w->loop), 0);
    assert_int_equal(env_uv_new(&w->loop, &w->env), OK);
    snprintf(w->home, sizeof w->home, "/tmp/pactfs-cache-XXXXXX");
    assert_non_null(mkdtemp(w->home));
    chance_seed(&w->chance, 1);
    for (size_t i = 0; i < sizeof w->noise; i++)
        w->noise[i] = (uint8_t)chance_next(&w->chance);
    w->volume = volume_new(w->env, 2);
    w->model.attr = w->volume->committed.attr;
    mount(w, 32 * MIB);
    return 0;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *place)
{
    (void)st, (void)type, (void)place;
    return remove(path);
}

static int tear_down(void **state)
{
    struct world *w = *state;
    stop(w);
    disk_free(w->disk);
    volume_free(w->volume);
    request_free(&w->request);
    env_uv_free(w->env);
    while (uv_run(&w->loop, UV_RUN_DEFAULT))
        ;
    assert_int_equal(uv_loop_close(&w->loop), 0);
    assert_int_equal(nftw(w->home, remove_one, 8, FTW_DEPTH | FTW_PHYS), 0);
    free(w);
    return 0;
}

/* --- what a program does --- */

static void answered(struct request *request)
{
    finish(request->ctx);
}

static enum err ask(struct world *w, const struct fs_op *op)
{
    struct executor *executor = editions_executor(w->editions);
    request_end(&w->request);
    request_begin(&w->request);
    w->request.op = *op;
    w->request.op.ino = FILE_INO;
    w->request.into = w->buffer;
    w->request.edition = w->edition;
    w->request.done = answered;
    w->request.ctx = w;
    if (!executor->ops->execute(executor, &w->request))
        await(w);
    return w->request.err;
}

static void open_file(struct world *w)
{
    file_copy(&w->model, &w->volume->committed);
    w->edition = edition_open(w->editions, &w->model.attr, true);
    assert_int_equal(ask(w, &(struct fs_op){.code = FS_GETATTR}), OK);
}

static void published(struct publishing *publishing, enum err err)
{
    struct world *w = OWNER(publishing, struct world, publishing);
    w->published = err;
    finish(w);
}

/* Without publishing. */
static void drop_file(struct world *w)
{
    edition_close(w->edition);
    w->edition = NULL;
    editions_drain(w->editions, finish, w);
    await(w);
}

static void publish(struct world *w, bool goes_on)
{
    w->publishing = (struct publishing){.goes_on = goes_on, .done = published};
    edition_publish(w->edition, &w->publishing);
    await(w);
}

static enum err close_file(struct world *w)
{
    publish(w, false);
    drop_file(w);
    return w->published;
}

static void change(struct world *w, const struct fs_op *op)
{
    assert_int_equal(ask(w, op), OK);
    file_change(&w->model, op, 1);
    assert_int_equal(w->request.result.attr.size, w->model.attr.size);
}

static struct fs_op write_op(struct world *w, uint64_t offset, size_t length)
{
    const uint8_t *data = w->noise + chance_below(&w->chance, MIB);
    return (struct fs_op){.code = FS_WRITE, .offset = offset, .value = {data, length}};
}

static void write_at(struct world *w, uint64_t offset, size_t length)
{
    struct fs_op op = write_op(w, offset, length);
    change(w, &op);
}

static void write_elsewhere(struct world *w, uint64_t offset, size_t length)
{
    struct fs_op op = write_op(w, offset, length);
    file_change(&w->volume->committed, &op, ++w->volume->clock);
}

static void fill_elsewhere(struct world *w, uint64_t pieces)
{
    for (uint64_t i = 0; i < pieces; i++)
        write_elsewhere(w, i * MIB, MIB);
}

static void check_read(struct world *w, uint64_t offset, uint64_t length)
{
    uint64_t left = w->model.attr.size > offset ? w->model.attr.size - offset : 0;
    assert_int_equal(ask(w, &(struct fs_op){.code = FS_READ, .offset = offset, .length = length}),
                     OK);
    assert_int_equal(w->request.result.length, length < left ? length : left);
    assert_true(memcmp(w->buffer, w->model.data + offset, w->request.result.length) == 0);
}

/* Opens, reads and closes the file. Returns how much was downloaded for that. */
static uint64_t read_all(struct world *w)
{
    uint64_t before = w->volume->downloaded;
    open_file(w);
    for (uint64_t offset = 0; offset <= w->model.attr.size; offset += MIB)
        check_read(w, offset, MIB);
    drop_file(w);
    return w->volume->downloaded - before;
}

/* --- saved drafts --- */

/* Applied to the committed version, it gives the model. */
static void check_draft(void *ctx, const struct draft *draft)
{
    struct world *w = ctx;
    const struct file *base = &w->volume->committed;
    w->saved++;
    if (draft->contents.overflowed)
        return;
    int fd = memfd_create("file", 0);
    assert_int_equal(disk_write_all(fd, (struct bytes){base->data, base->attr.size}, 0), OK);
    assert_int_equal(draft_apply(draft, fd), OK);
    assert_int_equal(lseek(fd, 0, SEEK_END), w->model.attr.size);
    for (uint64_t at = 0; at < w->model.attr.size; at += MIB) {
        size_t length = w->model.attr.size - at < MIB ? w->model.attr.size - at : MIB;
        assert_int_equal(disk_read_all(fd, (struct env_iov){w->buffer, length}, at), OK);
        assert_true(memcmp(w->buffer, w->model.data + at, length) == 0);
    }
    close(fd);
}

static void remove_name(void *ctx, const char *name)
{
    assert_int_equal(unlinkat(disk_drafts(ctx), name, 0), 0);
}

/* Remounts, and removes the drafts. */
static void expect_saved(struct world *w, uint32_t count)
{
    remount(w, 0);
    w->saved = 0;
    draft_each(w->disk, check_draft, w);
    assert_int_equal(w->saved, count);
    assert_int_equal(disk_each_name(disk_drafts(w->disk), remove_name, w->disk), OK);
    assert_int_equal(disk_trim(w->disk, true), OK);
}

/* --- tests --- */

static void only_changed_pieces_are_downloaded(void **state)
{
    struct world *w = *state;
    fill_elsewhere(w, 4);
    assert_int_equal(read_all(w), 4 * MIB);
    remount(w, 0);
    assert_int_equal(read_all(w), 0);
    w->volume->committed.attr.ctime++; /* a rename */
    assert_int_equal(read_all(w), 0);
    int64_t mtime = w->volume->committed.attr.mtime;
    write_elsewhere(w, 2 * MIB + 5, 1);
    w->volume->committed.attr.mtime = mtime;
    assert_int_equal(read_all(w), MIB);
}

static void a_small_file_is_told_from_one_of_the_same_size_and_mtime(void **state)
{
    struct world *w = *state;
    write_elsewhere(w, 0, 1000);
    assert_int_equal(read_all(w), 1000);
    assert_int_equal(read_all(w), 0);
    int64_t mtime = w->volume->committed.attr.mtime;
    write_elsewhere(w, 0, 1000);
    w->volume->committed.attr.mtime = mtime;
    assert_int_equal(read_all(w), 1000);
}

static void writes_wait_for_the_close_and_stay_cached(void **state)
{
    struct world *w = *state;
    open_file(w);
    for (uint64_t i = 0; i < 6; i++)
        write_at(w, i % 3 * MIB, MIB);
    assert_int_equal(w->volume->uploaded, 0);
    struct fs_attr seen = w->request.result.attr;
    assert_int_equal(close_file(w), OK);
    assert_int_equal(w->volume->uploaded, 3 * MIB);
    assert_int_equal(w->volume->committed.attr.mtime, seen.mtime);
    assert_int_equal(read_all(w), 0);
    expect_saved(w, 0);
}

static void the_primary_may_choose_the_times(void **state)
{
    struct world *w = *state;
    w->volume->own_clock = true;
    open_file(w);
    write_at(w, 0, MIB);
    change(w, &(struct fs_op){.code = FS_SETATTR, .set = FS_SET_SIZE, .attr.size = 2 * MIB});
    struct fs_attr shown = {.ino = FILE_INO};
    assert_true(editions_attributes(w->editions, &shown));
    assert_int_equal(shown.size, 2 * MIB);
    write_at(w, MIB, MIB);
    publish(w, true);
    assert_int_equal(w->published, OK);
    write_at(w, 2 * MIB, 10);
    assert_int_equal(close_file(w), OK);
    assert_int_equal(read_all(w), 0);
}

static void a_file_larger_than_the_cache_is_written_and_read(void **state)
{
    struct world *w = *state;
    remount(w, DISK_LIMIT_LEAST);
    open_file(w);
    for (uint64_t i = 0; i < 10; i++) {
        write_at(w, i * MIB, MIB);
        assert_true(disk_usage(w->disk).drafts <= DISK_LIMIT_LEAST);
    }
    check_read(w, MIB / 2, MIB);
    assert_int_equal(close_file(w), OK);
    assert_true(memcmp(w->volume->committed.data, w->model.data, 10 * MIB) == 0);
    assert_int_equal(read_all(w), 10 * MIB);
    assert_int_equal(disk_usage(w->disk).pieces, 0);
    expect_saved(w, 0);
}

static void a_failed_close_saves_the_changes_and_a_conflict_does_not(void **state)
{
    struct world *w = *state;
    fill_elsewhere(w, 2);
    open_file(w);
    write_at(w, 100, 5000);
    w->volume->refuses_writes = ERR_DQUOT;
    assert_int_equal(close_file(w), ERR_DQUOT);
    w->volume->refuses_writes = OK;
    expect_saved(w, 1);
    open_file(w);
    write_at(w, 100, 5000);
    write_elsewhere(w, 0, 1);
    check_read(w, 0, MIB); /* still the version that was opened */
    assert_int_equal(close_file(w), ERR_ABORTED);
    expect_saved(w, 0);
}

static void count_by_cause(void *ctx, const struct draft *draft)
{
    uint32_t *counts = ctx;
    counts[draft->contents.failure == EDQUOT]++;
    counts[2] += draft->contents.size == 3 * MIB + 11;
}

static void failed_closes_do_not_fill_the_cache(void **state)
{
    struct world *w = *state;
    uint32_t counts[3] = {0}; /* of a crash; of an error; the newest */
    open_file(w);
    write_at(w, 0, MIB);
    drop_file(w);
    w->volume->refuses_writes = ERR_DQUOT;
    for (uint64_t attempt = 0; attempt <= 11; attempt++) {
        open_file(w);
        for (uint64_t i = 0; i < 3; i++)
            write_at(w, i * MIB + attempt, MIB);
        assert_int_equal(close_file(w), ERR_DQUOT);
        remount(w, 0);
        assert_true(disk_usage(w->disk).drafts <= 16 * MIB);
    }
    draft_each(w->disk, count_by_cause, counts);
    assert_true(counts[0] == 1 && counts[1] >= 2 && counts[2] == 1);
}

static void expect_cut_short(void *ctx, const struct draft *draft)
{
    assert_true(draft->contents.cut_short && draft->contents.failure == ENOBUFS);
    (void)ctx;
}

static void a_refused_write_saves_the_earlier_ones(void **state)
{
    struct world *w = *state;
    open_file(w);
    write_at(w, 0, MIB);
    w->volume->refuses_writes = ERR_LIMIT;
    struct fs_op op = write_op(w, MIB, 10);
    op.flags = FS_WRITE_CACHED; /* so that it goes to the primary at once */
    assert_int_equal(ask(w, &op), ERR_LIMIT);
    assert_int_equal(close_file(w), ERR_LIMIT);
    remount(w, 0);
    draft_each(w->disk, expect_cut_short, NULL);
    expect_saved(w, 1);
}

static void changes_are_saved_if_the_file_changed_during_a_failover(void **state)
{
    struct world *w = *state;
    fill_elsewhere(w, 1);
    open_file(w);
    write_at(w, 100, 5000);
    w->volume->txn = 0;
    w->volume->committed.attr.mtime = ++w->volume->committed.attr.ctime;
    assert_int_equal(close_file(w), ERR_SNAPSHOT_GONE);
    expect_saved(w, 1);
}

static void the_least_recently_used_piece_is_evicted(void **state)
{
    struct world *w = *state;
    struct disk *one = disk_new(&(struct disk_place){w->home, "lru", NULL, DISK_LIMIT_LEAST});
    struct disk *other = disk_new(&(struct disk_place){w->home, "lru", NULL, 0});
    const struct timespec old[2] = {{.tv_sec = 1}, {.tv_sec = 1}};
    char path[128];
    struct piece_key key = {.ino = 1, .version = 1, .length = PIECE_SIZE};
    for (key.index = 0; key.index < 7; key.index++)
        assert_int_equal(disk_store(key.index % 2 ? other : one, &key, w->noise), OK);
    for (unsigned i = 3; i <= 4; i++) {
        snprintf(path, sizeof path, "%s/cache/lru/blocks/1-%u-%016x", w->home, i, 1u);
        assert_int_equal(utimensat(AT_FDCWD, path, old, 0), 0);
    }
    key.index = 3;
    assert_int_equal(disk_load(other, &key, 5, (struct env_iov){w->buffer, 10}), OK);
    key.index = 7;
    assert_int_equal(disk_store(one, &key, w->noise), OK);
    for (key.index = 0; key.index <= 7; key.index++)
        assert_int_equal(disk_load(other, &key, 0, (struct env_iov){w->buffer, MIB}),
                         key.index == 4 ? ERR_NOENT : OK);
    assert_int_equal(disk_usage(one).pieces, disk_cost(7 * MIB));
    disk_free(one);
    disk_free(other);
}

/* Returns whether it changed the data. */
static bool random_step(struct world *w)
{
    uint64_t offset = chance_below(&w->chance, 3 * MIB);
    size_t length = 1 + chance_below(&w->chance, chance_coin(&w->chance) ? MIB : 9000);
    struct fs_op op = write_op(w, offset, length);
    switch (chance_below(&w->chance, 12)) {
    case 0:
        op = (struct fs_op){.code = FS_SETATTR, .set = FS_SET_SIZE, .attr.size = offset};
        break;
    case 1:
        op = (struct fs_op){
            .code = FS_FALLOCATE, .flags = PUNCH_HOLE, .offset = offset, .length = length};
        break;
    case 2:
        op.flags = w->model.attr.size < 3 * MIB ? FS_WRITE_APPEND : 0;
        break;
    case 3:
        w->volume->txn = 0;
        return false;
    case 4:
    case 5:
    case 6:
        break;
    default:
        check_read(w, offset, length);
        return false;
    }
    change(w, &op);
    return true;
}

static void random_sessions_match_the_model(void **state)
{
    struct world *w = *state;
    remount(w, 12 * MIB);
    for (uint32_t session = 0; session < (getenv("PACTFS_SOAK") ? 5000 : 60); session++) {
        bool changed = false;
        if (chance_coin(&w->chance))
            write_elsewhere(w, chance_below(&w->chance, 3 * MIB), MIB);
        open_file(w);
        for (uint32_t step = 0; step < 14; step++)
            changed |= random_step(w);
        if (chance_below(&w->chance, 4) == 0) {
            drop_file(w);
            expect_saved(w, changed);
            continue;
        }
        assert_int_equal(close_file(w), OK);
        assert_int_equal(w->volume->committed.attr.size, w->model.attr.size);
        assert_true(memcmp(w->volume->committed.data, w->model.data, w->model.attr.size) == 0);
        read_all(w);
        struct disk_usage usage = disk_usage(w->disk);
        assert_true(usage.pieces + usage.drafts <= 12 * MIB);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_changed_pieces_are_downloaded),
        TEST(a_small_file_is_told_from_one_of_the_same_size_and_mtime),
        TEST(writes_wait_for_the_close_and_stay_cached),
        TEST(the_primary_may_choose_the_times),
        TEST(a_file_larger_than_the_cache_is_written_and_read),
        TEST(a_failed_close_saves_the_changes_and_a_conflict_does_not),
        TEST(failed_closes_do_not_fill_the_cache),
        TEST(a_refused_write_saves_the_earlier_ones),
        TEST(changes_are_saved_if_the_file_changed_during_a_failover),
        TEST(the_least_recently_used_piece_is_evicted),
        TEST(random_sessions_match_the_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
