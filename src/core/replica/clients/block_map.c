/* SPDX-License-Identifier: MIT
 *
 * block_map.c: see block_map.h.
 */
#include "core/replica/clients/block_map.h"

#include "core/chunk/blocks.h"
#include "core/replica/clients/private.h"

#define WINDOW (WIRE_MAPPED_MAX / 2) /* a map begins at a multiple of so many blocks */

static const uint32_t block_bytes = BLOCK_SIZE;

STATIC_ASSERT(WINDOW + FS_IO_MAX / BLOCK_SIZE < WIRE_MAPPED_MAX, "a map covers its write");

struct mapping {
    struct message_block_map *map;
    uint64_t *blocks;
    uint32_t *pages;
};

static bool add_block(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct mapping *m = ctx;
    if (m->map->count == WIRE_MAPPED_MAX) {
        m->map->to = key->sub - 1;
        return false;
    }
    m->blocks[m->map->count] = key->sub;
    m->pages[m->map->count++] = version->pages;
    return true;
}

static bool has_holes(const struct fs_attr *attr)
{
    return attr->blocks * 512 < attr->size;
}

const struct message_block_map *block_map_for(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const struct fs_attr *attr = &call->request.result.attr;
    struct arena *arena = &call->request.ws.arena;
    INVARIANT(call->request.err == OK);
    if (!call->lacks_blocks || !call->lease.exclusive || op->code != FS_WRITE || !has_holes(attr))
        return NULL;
    const uint64_t offset = op->flags & FS_WRITE_APPEND ? attr->size : op->offset;
    struct mapping m = {.map = arena_alloc(arena, sizeof *m.map),
                        .blocks = arena_alloc(arena, sizeof *m.blocks * WIRE_MAPPED_MAX),
                        .pages = arena_alloc(arena, sizeof *m.pages * WIRE_MAPPED_MAX)};
    *m.map = (struct message_block_map){.from = offset / block_bytes / WINDOW * WINDOW,
                                        .to = UINT64_MAX,
                                        .blocks = m.blocks,
                                        .pages = m.pages};
    const struct blocks_range range = {
        {OBJECT_BLOCK, op->ino, m.map->from}, FS_FILE_MAX / block_bytes, STAMP_MAX};
    return blocks_scan(call->clients->store, &range, add_block, &m) == OK ? m.map : NULL;
}
