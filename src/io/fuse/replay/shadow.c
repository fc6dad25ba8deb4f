/* SPDX-License-Identifier: MIT
 *
 * shadow.c: see shadow.h. The names are records of variable length in one of two halves of the
 * file. The two indexes are in private memory, and are built again from the records.
 *
 * Invariants
 *   SW1  A record is whole before `used` covers it, and compaction changes halves by one store. So
 *        a process may die at any instruction.
 *   SW2  Compaction keeps the names in directories that the kernel holds, and all directories: a
 *        watched one may lie below others that the kernel has forgotten.
 *   SW3  If those do not fit, it keeps only the directories that the kernel holds, and says so.
 */
#include "io/fuse/replay/shadow.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "core/base/assert.h"
#include "core/base/hash_table.h"

#define HEADER_BYTES 65536u
#define HALF_BYTES   ((uint32_t)((SHADOW_BYTES - HEADER_BYTES) / 2))
#define SLACK_BYTES  (1u << 20)

struct header {
    struct replay_memory memory;
    uint32_t half;
    uint32_t used[2];
    bool incomplete;
};

struct by_name {
    struct name_key {
        uint64_t dir, hash;
    } key;
    uint32_t at;
};
static const struct hash_shape name_shape = {sizeof(struct name_key), sizeof(struct by_name)};

struct by_inode {
    uint64_t ino;
    uint32_t oldest, newest; /* of its names: a scan can find it before its old name is removed */
};
static const struct hash_shape inode_shape = {sizeof(uint64_t), sizeof(struct by_inode)};

struct shadow {
    struct header *header;
    struct agent *agent;
    struct hash_table names, directories;
    uint32_t compact_at; /* bytes */
};

static uint8_t *half_of(const struct shadow *shadow, uint32_t half)
{
    return (uint8_t *)shadow->header + HEADER_BYTES + (size_t)half * HALF_BYTES;
}

static struct shadow_name *name_at(const struct shadow *shadow, uint32_t at)
{
    return (void *)(half_of(shadow, shadow->header->half) + at);
}

static uint32_t offset_of(const struct shadow *shadow, const struct shadow_name *name)
{
    return (uint32_t)((const uint8_t *)name - half_of(shadow, shadow->header->half));
}

static uint32_t size_of(size_t length)
{
    return (uint32_t)(offsetof(struct shadow_name, name) + length + 1 + 7) & ~7u;
}

static struct name_key key_of(const struct shadow *shadow, uint64_t dir, struct bytes name)
{
    return (struct name_key){dir,
                             checksum64(name.data, name.len, shadow->header->memory.secret[1])};
}

struct shadow_name *shadow_next(const struct shadow *shadow, const struct shadow_name *name)
{
    const uint32_t at = name ? offset_of(shadow, name) + size_of(name->length) : 0;
    return at < shadow->header->used[shadow->header->half] ? name_at(shadow, at) : NULL;
}

/* --- the indexes --- */

struct shadow_name *shadow_find(const struct shadow *shadow, uint64_t dir, struct bytes name)
{
    const struct name_key key = key_of(shadow, dir, name);
    const struct by_name *found = hash_find(&shadow->names, name_shape, &key);
    return found ? name_at(shadow, found->at) : NULL;
}

struct shadow_name *shadow_of_directory(const struct shadow *shadow, uint64_t ino)
{
    const struct by_inode *found = hash_find(&shadow->directories, inode_shape, &ino);
    if (!found)
        return NULL;
    struct shadow_name *name = name_at(shadow, found->oldest);
    if (name->shown != ino)
        name = name_at(shadow, found->newest);
    return name->shown == ino ? name : NULL;
}

static void index_directory(struct shadow *shadow, const struct shadow_name *name)
{
    if (!name->shown || !name->is_dir)
        return;
    bool is_new;
    struct by_inode *entry = hash_add(&shadow->directories, inode_shape, &name->shown, &is_new);
    entry->newest = offset_of(shadow, name);
    if (is_new || name_at(shadow, entry->oldest)->shown != name->shown)
        entry->oldest = entry->newest;
}

static void index_name(struct shadow *shadow, const struct shadow_name *name)
{
    const struct name_key key = key_of(shadow, name->dir, bytes_from(name->name));
    struct by_name *entry = hash_add(&shadow->names, name_shape, &key, NULL);
    entry->at = offset_of(shadow, name);
    index_directory(shadow, name);
}

static void index_all(struct shadow *shadow)
{
    const uint32_t used = shadow->header->used[shadow->header->half];
    hash_free(&shadow->names);
    hash_free(&shadow->directories);
    for (const struct shadow_name *name = NULL; (name = shadow_next(shadow, name));)
        index_name(shadow, name);
    shadow->compact_at =
        used < (HALF_BYTES - SLACK_BYTES) / 2 ? 2 * used + SLACK_BYTES : HALF_BYTES;
}

bool shadow_path(const struct shadow *shadow, uint64_t top, uint64_t ino, struct text *path)
{
    const struct shadow_name *way[SHADOW_DEPTH_MAX];
    uint32_t depth = 0;
    for (; ino != top; ino = way[depth++]->dir)
        if (depth == SHADOW_DEPTH_MAX || !(way[depth] = shadow_of_directory(shadow, ino)))
            return false;
    while (depth-- > 0)
        text_add(path, depth ? "%s/" : "%s", way[depth]->name);
    return true;
}

/* --- compaction --- */

static bool is_kept(const struct shadow *shadow, const struct shadow_name *name, bool crowded)
{
    const bool is_dir = name->shown && name->is_dir;
    if (crowded) /* SW3 */
        return is_dir && agent_knows(shadow->agent, name->shown);
    if (is_dir || (name->cached && agent_knows(shadow->agent, name->cached)))
        return true;
    return name->shown && agent_knows(shadow->agent, name->dir); /* SW2 */
}

/* False: they fill more than three quarters of the other half. */
static bool copy_kept(struct shadow *shadow, bool crowded)
{
    const uint32_t other = !shadow->header->half;
    uint32_t *used = &shadow->header->used[other];
    *used = 0;
    for (const struct shadow_name *name = NULL; (name = shadow_next(shadow, name));) {
        if (!is_kept(shadow, name, crowded))
            continue;
        if (*used > HALF_BYTES / 4 * 3)
            return false;
        memcpy(half_of(shadow, other) + *used, name, size_of(name->length));
        *used += size_of(name->length);
    }
    return true;
}

static void compact(struct shadow *shadow)
{
    struct header *header = shadow->header;
    if (!copy_kept(shadow, false)) {
        header->incomplete = true;
        copy_kept(shadow, true);
    }
    atomic_signal_fence(memory_order_seq_cst); /* SW1 */
    header->half = !header->half;
    atomic_signal_fence(memory_order_seq_cst);
    madvise(half_of(shadow, !header->half), HALF_BYTES, MADV_REMOVE);
    index_all(shadow);
}

/* --- names --- */

struct shadow_name *shadow_add(struct shadow *shadow, uint64_t dir, struct bytes name)
{
    struct header *header = shadow->header;
    struct shadow_name *found = shadow_find(shadow, dir, name);
    const uint32_t size = size_of(name.len);
    INVARIANT(name.len > 0 && name.len <= FS_NAME_MAX);
    if (found)
        return found;
    if (header->used[header->half] + size > shadow->compact_at)
        compact(shadow);
    INVARIANT(header->used[header->half] + size <= HALF_BYTES);
    struct shadow_name *added = name_at(shadow, header->used[header->half]);
    memset(added, 0, size);
    added->dir = dir;
    added->length = (uint8_t)name.len;
    memcpy(added->name, name.data, name.len);
    atomic_signal_fence(memory_order_seq_cst); /* SW1 */
    header->used[header->half] += size;
    index_name(shadow, added);
    return added;
}

void shadow_show(struct shadow *shadow, struct shadow_name *name, uint64_t ino, bool is_dir)
{
    name->is_dir = is_dir;
    name->pass = shadow->header->memory.passes;
    name->shown = ino;
    index_directory(shadow, name);
}

bool shadow_is_complete(const struct shadow *shadow)
{
    return !shadow->header->incomplete;
}

/* --- opening and closing --- */

struct shadow *shadow_open(int fd, off_t offset, struct agent *agent)
{
    STATIC_ASSERT(sizeof(struct header) <= HEADER_BYTES, "the header fits");
    void *bytes = mmap(NULL, SHADOW_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, offset);
    if (bytes == MAP_FAILED)
        return NULL;
    struct shadow *shadow = zalloc(sizeof *shadow);
    *shadow = (struct shadow){.header = bytes, .agent = agent};
    index_all(shadow);
    return shadow;
}

struct replay_memory *shadow_memory(struct shadow *shadow)
{
    return &shadow->header->memory;
}

void shadow_close(struct shadow *shadow)
{
    munmap(shadow->header, SHADOW_BYTES);
    hash_free(&shadow->names);
    hash_free(&shadow->directories);
    free(shadow);
}
