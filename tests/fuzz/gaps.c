/* SPDX-License-Identifier: MIT
 *
 * gaps.c: a range of a log is zeroed, and the gaps are filled from another replica. Its own records
 * must fill every gap; altered ones may be refused.
 *
 * Input: segment (1 byte), offset (2), length (2), then alterations of the records: offset (2),
 * mask.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/store/gaps.h"
#include "core/store/segments.h"
#include "fuzz.h"
#include "sim/sim.h"

#define SEGMENT 65536u
#define COMMITS 60u

static const struct store_identity identity = {.uuid = {7}};

static struct store_options options_of(const char *path)
{
    struct store_options options = {
        .path = path, .node = 1, .limits = store_limits_default(), .identity = &identity};
    options.limits.segment_bytes = SEGMENT;
    return options;
}

static bool is_synced(void *ctx)
{
    return !((struct store_sync *)ctx)->done;
}

static void synced(struct store_sync *sync, enum err err)
{
    INVARIANT(err == OK);
    sync->done = NULL;
}

static bool has_room(void *ctx)
{
    return store_has_room(ctx);
}

/* It ends without a checkpoint, so that a start replays all of it. */
static void write_store(struct sim_disk *disk, const char *path)
{
    const struct store_options options = options_of(path);
    struct sim *sim = sim_new(1, disk);
    struct env *env = sim_env(sim);
    struct store *store;
    uint8_t bytes[2 * PAGE_BYTES];
    uint64_t lsn;
    INVARIANT(env->ops->dir_make(env, path) == OK && store_format(env, &options, NULL) == OK);
    INVARIANT(store_open(env, &options, &store, NULL) == OK);
    for (uint32_t i = 1; i <= COMMITS; i++) {
        struct store_sync sync = {.done = synced};
        struct write write = {.action = WRITE_PAGES,
                              .key = {OBJECT_BLOCK, i, 0},
                              .value = {bytes, i % 2 ? (size_t)9 * i : sizeof bytes - i},
                              .pages = 2 - i % 2};
        memset(bytes, (int)i, sizeof bytes);
        INVARIANT(sim_run_until(sim, has_room, store, UINT64_C(60000000000)));
        INVARIANT(store_commit(store, &(struct write_set){&write, 1}, (struct stamp){i, 1}, false,
                               &lsn) == OK);
        store_sync(store, &sync);
        INVARIANT(sim_run_until(sim, is_synced, &sync, UINT64_C(60000000000)));
    }
    sim_stop(env);
    store_abandon(store);
    sim_free(sim);
}

static void write_at(struct env *env, const char *path, uint64_t at, struct bytes bytes)
{
    struct env_file *file;
    const struct env_iov iov = {(void *)(uintptr_t)bytes.data, bytes.len};
    INVARIANT(env->ops->file_open(env, path, ENV_WRITE, &file) == OK);
    INVARIANT(env->ops->file_write(file, at, &iov, 1) == OK);
    env->ops->file_close(file);
}

static enum err save(struct env *env, const char *path, struct bytes contents)
{
    write_at(env, path, 0, contents);
    return OK;
}

static void fill_all(struct env *env, struct cursor alterations)
{
    const struct log_files damaged = {env, "/a", identity.uuid},
                           source = {env, "/b", identity.uuid};
    struct record_gap gaps[GAPS_MAX];
    uint32_t count = log_find_gaps(&damaged, UINT64_MAX, gaps);
    for (uint32_t i = 0; i < count; i++) {
        struct text records = {0};
        INVARIANT(!gaps[i].count || log_collect(&source, &gaps[i].span, &records) == OK);
        for (struct cursor c = alterations; records.len && cursor_left(&c) >= 3;) {
            size_t at = get_u16(&c) % records.len;
            ((uint8_t *)records.data)[at] ^= get_u8(&c);
        }
        const struct bytes bytes = {(const uint8_t *)text_string(&records), records.len};
        INVARIANT(log_fill(&damaged, &gaps[i], bytes, save) == OK ||
                  cursor_left(&alterations) >= 3);
        text_free(&records);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t zeros[SEGMENT / 4];
    static struct sim_disk *base;
    if (!base) {
        base = sim_disk_new();
        write_store(base, "/a");
        write_store(base, "/b");
    }
    const struct store_options options = options_of("/a");
    struct cursor in = cursor_over(data, size);
    struct sim_disk *disk = sim_disk_clone(base);
    struct sim *sim = sim_new(1, disk);
    struct env *env = sim_env(sim);
    struct store *store;
    char path[64];
    segment_path("/a", 2 + get_u8(&in) % 2u, path, sizeof path);
    uint32_t at = get_u16(&in), len = 1 + get_u16(&in) % sizeof zeros;
    write_at(env, path, at, (struct bytes){zeros, len});
    fill_all(env, in);
    fill_all(env, cursor_over(zeros, 0));
    enum err err = store_open(env, &options, &store, NULL);
    INVARIANT(cursor_left(&in) >= 3 || (err == OK && store_last_stamp(store).time == COMMITS));
    sim_stop(env);
    if (err == OK)
        store_abandon(store);
    sim_free(sim);
    sim_disk_free(disk);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct cursor c = cursor_over(out, FUZZ_INPUT_MAX);
    put_u8(&c, (uint8_t)number);
    put_u16(&c, (uint16_t)(number / 2 * 2048));
    put_u16(&c, 9000);
    put_u16(&c, (uint16_t)number);
    put_u8(&c, 1);
    return number >= 64 ? 0 : number % 2 ? 8 : 5;
}
