/* SPDX-License-Identifier: MIT
 *
 * health_space.c: see health_space.h.
 */
#include "core/cell/health_space.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/roughly.h"
#include "core/fs/inode.h"
#include "core/fs/snapshots.h"
#include "core/store/replicate.h"
#include "core/store/snapshots.h"

#define SCARCE_PART     20u /* of a disk */
#define EXHAUSTED_BYTES (UINT64_C(8) << 20)
#define MARGIN_PART     16u /* of a volume's size */
#define MARGIN_MOST     (UINT64_C(4) << 20)
#define ORPHANS_MOST    1024u
#define INODES_MOST     4096u
#define INODE_BYTES     512u /* with its name, roughly */
#define HOLDERS_TOLD    4u
#define TOLD_PART       100u /* of the largest holder: smaller ones are not worth naming */

static const struct {
    const char *name, *words;
} holders[HOLDERS] = {
    [HOLDER_FILES] = {"files", "files"},
    [HOLDER_SNAPSHOTS] = {"snapshots", "snapshots"},
    [HOLDER_VERSIONS] = {"versions", "old versions"},
    [HOLDER_HISTORY] = {"snapshots_and_versions", "snapshots and old versions"},
    [HOLDER_CHUNKS] = {"chunks", "chunks of files, snapshots or old versions"},
    [HOLDER_UNSPLIT] = {"files_and_versions", "files or old versions"},
    [HOLDER_OPEN_DELETED] = {"open_deleted_files", "deleted files that are still open"},
    [HOLDER_LOG] = {"log", "uncleaned or reserved log"},
    [HOLDER_DELETED_VOLUMES] = {"deleted_volumes", "deleted volumes"},
    [HOLDER_QUARANTINE] = {"quarantine", "quarantine"},
    [HOLDER_REGISTRY] = {"registry", "the registry"},
    [HOLDER_RESERVE] = {"registry_reserve", "the registry's reserve"},
    [HOLDER_OTHER] = {"other", "other data or chunks"},
};

const char *space_holder_name(enum space_holder holder)
{
    INVARIANT(holder < HOLDERS);
    return holders[holder].name;
}

bool space_is_scarce(uint64_t total, uint64_t available)
{
    return available < total / SCARCE_PART;
}

bool space_is_exhausted(uint64_t available)
{
    return available < EXHAUSTED_BYTES;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool space_size_reached(const struct store *store, const struct contract *contract)
{
    return !store_may_grow(store, smaller(contract->size_bytes / MARGIN_PART, MARGIN_MOST));
}

struct orphan_list {
    uint32_t count;
    uint64_t inos[ORPHANS_MOST];
};

static bool note_orphan(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct orphan_list *list = ctx;
    (void)version;
    INVARIANT(list->count < ORPHANS_MOST);
    list->inos[list->count++] = key->sub;
    return list->count < ORPHANS_MOST;
}

/* What cannot be read is left out: it counts as files. */
static uint64_t orphan_bytes(struct store *store)
{
    struct orphan_list list = {.count = 0};
    struct arena arena;
    uint64_t pages = 0;
    (void)store_scan(store, OBJECT_ORPHAN, 0, 0, UINT64_MAX, STAMP_MAX, note_orphan, &list);
    arena_init(&arena);
    for (uint32_t i = 0; i < list.count; i++) {
        struct object_version version;
        struct inode inode;
        if (store_get(store, key_inode(list.inos[i]), STAMP_MAX, &version) == OK &&
            version.present && inode_decode(&arena, list.inos[i], version.value, &inode) == OK)
            pages += inode.pages;
        arena_reset(&arena);
    }
    arena_free(&arena);
    return pages * PAGE_BYTES;
}

static enum space_holder holder_of_old(const struct store *store, const struct contract *contract)
{
    if (contract->versions == VERSIONS_NONE)
        return HOLDER_SNAPSHOTS;
    return store_has_snapshots(store) ? HOLDER_HISTORY : HOLDER_VERSIONS;
}

struct census {
    struct arena arena;
    uint32_t inodes;
    uint64_t bytes;
};

static bool note_inode(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct census *census = ctx;
    struct inode inode;
    if (key->kind != OBJECT_INODE)
        return false;
    if (inode_decode(&census->arena, key->ino, version->value, &inode) == OK)
        census->bytes += inode.pages * PAGE_BYTES + INODE_BYTES;
    arena_reset(&census->arena);
    return ++census->inodes < INODES_MOST;
}

/* What the present files take, in the log and in chunks. False: they are too many to count. */
static bool count_files(struct store *store, uint64_t *bytes)
{
    struct census census = {.inodes = 0};
    arena_init(&census.arena);
    struct store_walk walk = {.from = key_inode(0), .at = STAMP_MAX, .most = INODES_MOST};
    const enum err err = store_walk(store, &walk, note_inode, &census);
    arena_free(&census.arena);
    *bytes = census.bytes;
    return err == OK && census.inodes < INODES_MOST;
}

/* The store's own count of old data has no chunks, and lacks the versions that a sweep has skipped
 * because they are young. */
void space_add_volume(struct space_use *use, struct store *store, const struct contract *contract,
                      uint64_t chunk_bytes)
{
    const uint64_t live = store_live_bytes(store), all = live + chunk_bytes;
    uint64_t old = smaller(store_snapshot_bytes(store), live), files = 0, unsplit = 0;
    enum space_holder holder = HOLDER_FILES;
    if (store_keeps_old(store) && count_files(store, &files)) {
        old = all - smaller(files, all - old);
    } else if (store_keeps_old(store)) {
        unsplit = chunk_bytes;
        holder = contract->versions == VERSIONS_NONE ? HOLDER_FILES : HOLDER_UNSPLIT;
    }
    const uint64_t current = all - old - unsplit, deleted = smaller(orphan_bytes(store), current);
    use->bytes[holder] += current - deleted;
    use->bytes[HOLDER_OPEN_DELETED] += deleted;
    use->bytes[holder_of_old(store, contract)] += old;
    use->bytes[HOLDER_CHUNKS] += unsplit;
}

void space_add_store(struct space_use *use, struct store *store, const struct contract *contract)
{
    struct store_status status;
    store_status(store, &status);
    space_add_volume(use, store, contract, 0);
    use->bytes[HOLDER_LOG] += status.log_bytes - smaller(status.log_bytes, status.live_bytes);
}

struct oldest {
    struct arena *arena;
    uint32_t count;
    struct fs_entry entries[SPACE_SNAPSHOTS_TOLD + 1]; /* in the order of time */
};

static bool note_snapshot(void *ctx, const struct object_key *key,
                          const struct object_version *version)
{
    struct oldest *oldest = ctx;
    struct fs_entry entry;
    uint32_t at = oldest->count;
    if (fs_snapshot_decode(oldest->arena, key, version, &entry) != OK)
        return true;
    for (; at > 0 && oldest->entries[at - 1].attr.btime > entry.attr.btime; at--)
        oldest->entries[at] = oldest->entries[at - 1];
    oldest->entries[at] = entry;
    oldest->count += oldest->count < SPACE_SNAPSHOTS_TOLD;
    return true;
}

uint32_t space_oldest_snapshots(struct store *store, struct arena *arena,
                                const char *names[SPACE_SNAPSHOTS_TOLD])
{
    struct oldest oldest = {.arena = arena};
    (void)store_scan(store, OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX, STAMP_MAX,
                     note_snapshot, &oldest);
    for (uint32_t i = 0; i < oldest.count; i++) {
        const struct bytes name = oldest.entries[i].name;
        char *text = arena_alloc(arena, name.len + 1);
        memcpy(text, name.data, name.len);
        text[name.len] = 0;
        names[i] = text;
    }
    return oldest.count;
}

void space_add_rest(struct space_use *use, uint64_t used)
{
    INVARIANT(use->bytes[HOLDER_OTHER] == 0);
    for (enum space_holder holder = 0; holder < HOLDERS; holder++)
        used -= smaller(used, use->bytes[holder]);
    use->bytes[HOLDER_OTHER] = used;
}

static enum space_holder largest(const struct space_use *use)
{
    enum space_holder best = 0;
    for (enum space_holder holder = 1; holder < HOLDERS; holder++)
        best = use->bytes[holder] > use->bytes[best] ? holder : best;
    return best;
}

void space_print(const struct space_use *use, struct line *line)
{
    struct space_use left = *use;
    uint64_t least = use->bytes[largest(use)] / TOLD_PART;
    char bytes[32];
    for (unsigned told = 0; told < HOLDERS_TOLD && left.bytes[largest(&left)] > least; told++) {
        enum space_holder holder = largest(&left);
        line_add(line, "%s%s (%s)", told ? ", " : "; held by ", holders[holder].words,
                 bytes_roughly(left.bytes[holder], bytes, sizeof bytes));
        left.bytes[holder] = 0;
    }
}
