/* SPDX-License-Identifier: MIT
 *
 * share_model_test.c: random copies that share chunks, with overwrites, snapshots, deletions and
 * failovers, against files in memory. No chunk may be lost or leaked. PACTFS_SOAK=1 runs 1,000
 * seeds; the arguments FIRST COUNT choose others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "../soak.h"
#include "core/base/chance.h"
#include "core/chunk/private.h"
#include "core/fs/snapshots.h"
#include "world.h"

#define MOST      (160u << 12) /* bytes of a file */
#define FILES     3u
#define SNAPSHOTS 2u
#define STEPS     60u
#define PUNCH     3u
#define SETTLES   40u /* each sharer of a sparse chunk takes a pass */

struct file {
    uint64_t ino, size;
    uint8_t bytes[MOST];
};

struct state {
    uint64_t time; /* of a snapshot; 0: there is none, or it is the volume itself */
    struct file files[FILES];
};

static const char *const names[] = {"a", "b", "c"};
static struct world world, *const w = &world;
static struct state now, snapshots[SNAPSHOTS];
static struct chance chance;
static uint8_t buffer[MOST];
static uint64_t first_seed = 1, seed_count, seed;
static uint64_t copies, revivals, compactions;

static uint32_t below(uint64_t n)
{
    return chance_below(&chance, (uint32_t)n);
}

/* Most are the start of a page. */
static uint32_t place(uint64_t n)
{
    uint32_t at = below(n);
    return below(4) ? at - at % PAGE_BYTES : at;
}

static void run(struct fs_op op)
{
    enum err err = world_do(w, op, buffer);
    if (err != OK)
        fail_msg("seed %llu: %s: %s", (unsigned long long)seed, fs_code_name(op.code),
                 err_name(err));
}

static void put(struct file *file, uint64_t at, const uint8_t *bytes, uint64_t length)
{
    memmove(file->bytes + at, bytes, length);
    if (length && at + length > file->size)
        file->size = at + length;
}

/* --- looking --- */

static void compare(const struct state *state, const struct file *file)
{
    run((struct fs_op){.code = FS_READ,
                       .ino = file->ino,
                       .length = MOST,
                       .txn = state->time ? FS_TXN_SNAPSHOT | state->time : 0});
    if (w->request.result.length != file->size || memcmp(buffer, file->bytes, file->size) != 0)
        fail_msg("seed %llu: a file has other bytes", (unsigned long long)seed);
}

static void compare_all(const struct state *state)
{
    for (uint32_t i = 0; i < FILES; i++)
        compare(state, &state->files[i]);
}

static bool count_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)key;
    (void)version;
    ++*(uint32_t *)ctx;
    return true;
}

static uint32_t count_of(uint64_t ino)
{
    uint32_t count = 0;
    assert_int_equal(
        store_scan(w->store, OBJECT_SESSION, ino, 0, UINT64_MAX, STAMP_MAX, count_one, &count), OK);
    return count;
}

/* --- steps --- */

static void overwrite(struct file *file)
{
    uint32_t at = place(MOST), length = MOST - at - place(MOST - at);
    uint64_t word = chance_next(&chance);
    if (chance_coin(&chance))
        length = 1 + length / 16;
    for (uint32_t i = 0; i < length; i += sizeof word, word += 0x0101010101010101u)
        memcpy(buffer + i, &word, sizeof word);
    world_write(w, file->ino, at, (struct bytes){buffer, length});
    put(file, at, buffer, length);
}

static void punch(struct file *file)
{
    uint32_t at = place(MOST), length = MOST - at - place(MOST - at);
    run((struct fs_op){
        .code = FS_FALLOCATE, .flags = PUNCH, .ino = file->ino, .offset = at, .length = length});
    memset(file->bytes + at, 0, length);
}

static void resize(struct file *file, uint32_t size)
{
    world_truncate(w, file->ino, size);
    memset(file->bytes + size, 0, MOST - size);
    file->size = size;
}

static void remove_file(uint32_t i)
{
    run((struct fs_op){.code = FS_UNLINK, .ino = FS_ROOT_INO, .name = bytes_from(names[i])});
    run((struct fs_op){.code = FS_RECLAIM, .ino = now.files[i].ino});
}

static void make_file(uint32_t i)
{
    memset(&now.files[i], 0, sizeof now.files[i]);
    now.files[i].ino = world_file(w, names[i]);
}

static struct fs_op draw_copy(const struct file *from, const struct file *to)
{
    struct fs_op op = {.code = FS_COPY, .flags = FS_COPY_SHARE, .ino2 = to->ino, .length = MOST};
    if (from != to && below(3) == 0)
        return op;
    op.offset = place(from->size + 1) % MOST;
    op.offset2 = below(8) ? below(MOST / PAGE_BYTES) * (uint64_t)PAGE_BYTES + op.offset % PAGE_BYTES
                          : below(MOST);
    op.length = MOST - op.offset2 - (chance_coin(&chance) ? place(MOST - op.offset2) : 0);
    uint64_t apart = op.offset > op.offset2 ? op.offset - op.offset2 : op.offset2 - op.offset;
    if (from == to && op.length > apart)
        op.length = apart;
    return op;
}

static void copy(const struct state *state, struct file *to)
{
    const struct file *from = &state->files[below(FILES)];
    struct fs_op op = draw_copy(from, to);
    uint64_t left = from->size - op.offset, length = op.length < left ? op.length : left;
    uint32_t dead = count_of(CHUNK_TOMBSTONE_INO);
    op.ino = state->time ? FS_SNAPSHOTS_INO : from->ino;
    op.snapshot_time = state->time;
    op.attr.ino = state->time ? from->ino : 0;
    enum err err = world_do(w, op, NULL);
    if (err == ERR_NOTSUP && state->time &&
        (length < 2 * (uint64_t)PAGE_BYTES || op.offset % PAGE_BYTES != op.offset2 % PAGE_BYTES))
        return;
    assert_int_equal(err, OK);
    assert_int_equal(w->request.result.length, length); /* SH2 */
    put(to, op.offset2, from->bytes + op.offset, length);
    compare(&now, to);
    copies++;
    revivals += state->time && count_of(CHUNK_TOMBSTONE_INO) < dead;
}

static void toggle_snapshot(uint32_t i)
{
    struct state *snapshot = &snapshots[i];
    if (snapshot->time)
        compare_all(snapshot);
    run((struct fs_op){.code = snapshot->time ? FS_RMDIR : FS_MKDIR,
                       .ino = FS_SNAPSHOTS_INO,
                       .name = bytes_from(names[i])});
    if (snapshot->time) {
        snapshot->time = 0;
        return;
    }
    *snapshot = now;
    snapshot->time = w->request.stamp.time;
}

static void step(void)
{
    uint32_t what = below(24), i = below(FILES), s = below(SNAPSHOTS);
    if (what < 5) {
        overwrite(&now.files[i]);
    } else if (what < 7) {
        punch(&now.files[i]);
    } else if (what < 8) {
        resize(&now.files[i], place(MOST));
    } else if (what < 9) {
        remove_file(i);
        make_file(i);
    } else if (what < 17) {
        copy(what < 13 || !snapshots[s].time ? &now : &snapshots[s], &now.files[i]);
    } else if (what < 19) {
        toggle_snapshot(s);
    } else if (what < 20) {
        w->reign++;
        chunk_keeper_tick(w->keeper);
    } else { /* the next step may meet a job in any of its states */
        sim_advance(w->sim, (1 + below(chance_coin(&chance) ? 20 : 800)) * MS);
    }
    world_check(w);
}

/* --- a seed --- */

static bool is_tidy(void)
{
    return !count_of(CHUNK_TOMBSTONE_INO) && !count_of(CHUNK_SPARSE_INO) &&
           world_copies(w, NULL) == COPIES * count_of(CHUNK_RECORD_INO);
}

static void tidy(void)
{
    for (uint32_t i = 0; i < SETTLES && !is_tidy(); i++)
        sim_advance(w->sim, FAILOVER);
    if (!is_tidy())
        fail_msg("seed %llu: space is not given back", (unsigned long long)seed);
    world_check(w);
}

static void play(void)
{
    struct chunk_status status;
    chance_seed(&chance, seed);
    world_new(w);
    w->keeper->options.site.limits.small_pages = seed % 2 ? 20 : 0; /* defragmentation */
    for (uint32_t i = 0; i < FILES; i++) {
        make_file(i);
        overwrite(&now.files[i]);
    }
    sim_advance(w->sim, FAILOVER);
    for (uint32_t i = 0; i < STEPS; i++)
        step();
    sim_advance(w->sim, 2 * FAILOVER);
    for (uint32_t i = 0; i < SNAPSHOTS; i++)
        if (snapshots[i].time)
            toggle_snapshot(i);
    if (seed % 3 == 0) {
        w->returns = true;
        world_settle(w);
        assert_int_equal(count_of(CHUNK_RECORD_INO), count_of(CHUNK_TOMBSTONE_INO));
    }
    tidy();
    compare_all(&now);
    for (uint32_t i = 0; i < FILES; i++)
        remove_file(i);
    tidy();
    assert_int_equal(world_copies(w, NULL) + world_quarantined(w), 0);
    chunk_keeper_status(w->keeper, &status);
    compactions += status.compacted;
    world_free(w);
}

static void no_chunk_is_lost_or_leaked(void **state)
{
    (void)state;
    for (seed = first_seed; seed < first_seed + seed_count; seed++)
        play();
    printf("%llu seeds, %llu copies, %llu revivals, %llu compactions\n",
           (unsigned long long)seed_count, (unsigned long long)copies, (unsigned long long)revivals,
           (unsigned long long)compactions);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_chunk_is_lost_or_leaked)};
    first_seed = argc == 3 ? strtoull(argv[1], NULL, 10) : 1;
    seed_count = argc == 3 ? strtoull(argv[2], NULL, 10) : soak_count(20, 1000);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
