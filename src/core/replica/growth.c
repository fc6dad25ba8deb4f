/* SPDX-License-Identifier: MIT
 *
 * growth.c: how much larger a request makes the volume. A volume with `size` in its contract may be
 * full: then files can still be rewritten in place, cut and removed.
 */
#include "core/replica/growth.h"

#include "core/fs/inode.h"
#include "core/replica/request.h"

#define ENTRY_BYTES 64 /* of the index, for each object */

struct growth {
    struct workspace *ws;
    int64_t bytes;
};

/* What an object takes; the data of a file counts with its inode. */
static int64_t size_of(struct growth *g, const struct object_key *key,
                       const struct object_version *version)
{
    struct inode inode;
    if (!version->present || object_kind_is_block(key->kind))
        return 0;
    int64_t size = ENTRY_BYTES + (int64_t)version->value.len;
    if (key->kind == OBJECT_INODE &&
        inode_decode(&g->ws->arena, key->ino, version->value, &inode) == OK)
        size += (int64_t)inode.pages * PAGE_BYTES;
    return size;
}

static bool count(void *ctx, const struct ws_found *object)
{
    struct growth *g = ctx;
    struct object_version before;
    g->bytes += size_of(g, &object->key, &object->version);
    if (ws_supplied(g->ws, object->key, &before))
        g->bytes -= size_of(g, &object->key, &before);
    return true;
}

uint64_t written_bytes(const struct write_set *writes, uint64_t entry)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < writes->count; i++)
        bytes += writes->items[i].value.len + entry;
    return bytes;
}

uint64_t growth_of(struct request *request, const struct write_set *writes, bool keeps)
{
    struct growth g = {.ws = request->op.work ? request->op.work->ws : &request->ws};
    if (keeps)
        return written_bytes(writes, ENTRY_BYTES); /* what they replace stays, too */
    ws_each_object(g.ws, true, count, &g);
    return g.bytes > 0 ? (uint64_t)g.bytes : 0;
}
