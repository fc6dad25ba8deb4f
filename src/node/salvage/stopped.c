/* SPDX-License-Identifier: MIT
 *
 * stopped.c: see stopped.h.
 */
#include "node/salvage/stopped.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/replica/gossip/stored.h"
#include "core/store/identity.h"
#include "core/store/replicate.h"
#include "io/json.h"
#include "io/whole_file.h"
#include "node/salvage/read_only_env.h"

#define BESIDE_MAX (HOME_PATH_MAX + 16)

const char *stopped_state_name(enum stopped_state state)
{
    static const char *const names[] = {"unreadable", "empty", "incomplete", "hoard", "complete"};
    INVARIANT(state <= STOPPED_COMPLETE);
    return names[state];
}

static const char *beside(const struct stopped_replica *replica, const char *name,
                          char out[BESIDE_MAX])
{
    snprintf(out, BESIDE_MAX, "%s/../%.8s", replica->path, name);
    return out;
}

/* A node keeps the volume's record beside the store. It can stand in for the file `format`. */
static bool read_record(struct stopped_replica *replica, bool identified)
{
    char path[BESIDE_MAX];
    struct record_volume record;
    struct arena arena;
    size_t len = 0;
    char *value = whole_file_read(beside(replica, "record", path), &len);
    arena_init(&arena);
    bool found =
        value &&
        record_decode_volume((struct bytes){(uint8_t *)value, len}, &arena, &record) == OK &&
        (!identified || memcmp(record.identity.uuid, replica->identity.uuid, 16) == 0);
    if (found) {
        memcpy(replica->name, record.name, sizeof replica->name);
        replica->identity = record.identity;
    }
    arena_free(&arena);
    free(value);
    return found;
}

bool stopped_identify(struct env *env, const char *path, struct stopped_replica *out)
{
    char file[BESIDE_MAX];
    uint32_t segment_bytes;
    memset(out, 0, sizeof *out);
    snprintf(out->path, sizeof out->path, "%s", path);
    if (strlen(path) + 64 > HOME_PATH_MAX) {
        err_say(&out->error, ERR_NAMETOOLONG, "The path %.200s... is too long.", path);
        return false;
    }
    json_t *hoard = json_load_file(beside(out, "known", file), 0, NULL);
    const char *name = json_get_string(hoard, "name");
    snprintf(out->name, sizeof out->name, "%s", name ? name : "");
    json_decref(hoard);
    bool known = store_identity_read(env, path, &out->identity, &segment_bytes, &out->error) == OK;
    return read_record(out, known) || known;
}

/* A replica notes that it is not whole before it copies, and may be stopped or quarantined before
 * the first object arrives. It is still the volume as it was then. */
static enum stopped_state state_of(const struct stopped_replica *replica, struct store *store)
{
    const struct object_key key = {.kind = OBJECT_INODE, .ino = FS_ROOT_INO};
    const struct bytes note = store_note(store);
    char path[BESIDE_MAX];
    struct object_version root;
    if (store_get(store, key, STAMP_MAX, &root) != OK || !root.present)
        return STOPPED_EMPTY;
    if (store_is_adopting(store) && !(note.len && note.data[0] == 'W'))
        return STOPPED_TORN;
    return access(beside(replica, "known", path), F_OK) == 0 ? STOPPED_HOARD : STOPPED_COMPLETE;
}

static void describe(struct stopped_replica *replica, struct store *store)
{
    struct arena arena;
    struct past clock;
    replica->state = state_of(replica, store);
    replica->last = store_last_stamp(store);
    replica->losses = store_losses(store);
    arena_init(&arena);
    replica->multi_site = journal_stored_clock(store, &arena, &clock);
    if (replica->multi_site) {
        INVARIANT(clock.count <= PAST_MOST);
        replica->clock.floor = clock.floor;
        replica->clock.count = clock.count;
        memcpy(replica->clock.last, clock.last, clock.count * sizeof *clock.last);
    }
    arena_free(&arena);
}

struct store *stopped_load(struct env *env, struct stopped_replica *replica)
{
    struct store *store = NULL;
    struct store_options options = {.path = replica->path,
                                    .node = 1,
                                    .limits = store_limits_default(),
                                    .read_only = true,
                                    .partial = true,
                                    .identity = &replica->identity};
    enum err err = replica->index_rebuilt
                       ? ERR_INDEX
                       : store_load_damaged(env, &options, &store, &replica->error);
    if (err == ERR_INDEX && read_only_env_begin_scratch(env)) {
        options.rebuild_index = replica->index_rebuilt = true;
        err = store_load_damaged(env, &options, &store, &replica->error);
        read_only_env_end_scratch(env);
    }
    if (err == ERR_INDEX || err == ERR_NOSPC)
        err_say(&replica->error, err,
                "The index of %.300s cannot be rebuilt. Set TMPDIR to a writable directory with "
                "free space.",
                replica->path);
    replica->state = STOPPED_UNREADABLE;
    if (err == OK)
        describe(replica, store);
    return store;
}

static struct past clock_of(const struct stopped_replica *replica)
{
    return (struct past){replica->clock.floor, replica->clock.count,
                         (struct stamp *)(uintptr_t)replica->clock.last};
}

bool stopped_lacks(const struct stopped_replica *replica, const struct stopped_replica *other)
{
    const struct past own = clock_of(replica), others = clock_of(other);
    return replica->multi_site && other->multi_site && !past_covers(&own, &others);
}

static int order(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* Updates up to a clock's floor are no longer listed in it. */
static int compare_age(const struct stopped_replica *a, const struct stopped_replica *b)
{
    if (!a->multi_site || !b->multi_site)
        return stamp_compare(a->last, b->last);
    int newer = order(stopped_lacks(b, a), stopped_lacks(a, b));
    return newer ? newer : order(a->clock.floor, b->clock.floor);
}

int stopped_compare(const struct stopped_replica *a, const struct stopped_replica *b)
{
    const int criteria[] = {order(a->state, b->state),
                            compare_age(a, b),
                            order(b->losses.records, a->losses.records),
                            order(b->losses.segments, a->losses.segments),
                            order(b->index_rebuilt, a->index_rebuilt),
                            stamp_compare(a->last, b->last)};
    for (size_t i = 0; i < sizeof criteria / sizeof *criteria; i++)
        if (criteria[i])
            return criteria[i];
    return 0;
}
