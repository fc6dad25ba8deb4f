/* SPDX-License-Identifier: MIT
 *
 * quorum_cache.c: see quorum_cache.h. Both tables are direct-mapped: an entry lasts so briefly that
 * a collision costs little.
 */
#include "core/client/routing/quorum_cache.h"

#include <string.h>

#include "core/base/assert.h"
#include "core/base/mutants_byzantine.h"
#include "core/base/same_bytes.h"

static size_t place_of_name(const struct fs_op *op)
{
    INVARIANT(op->code == FS_LOOKUP);
    return checksum64(op->name.data, op->name.len, op->ino) % QUORUM_CACHE_ENTRIES;
}

static const struct cached_inode *find_inode(const struct quorum_cache *cache, uint64_t ino)
{
    const struct cached_inode *inode = &cache->inodes[ino % QUORUM_CACHE_ENTRIES];
    return ino && inode->ino == ino ? inode : NULL;
}

bool quorum_cache_may_answer(const struct quorum_cache *cache, const struct fs_op *op)
{
    return read_lease_covers(op) && (!cache->changing || MUTANT(cache_beside_change));
}

bool quorum_cache_name(const struct quorum_cache *cache, const struct fs_op *lookup,
                       uint64_t now_ns, uint64_t *ino)
{
    const struct cached_inode *directory = find_inode(cache, lookup->ino);
    const struct cached_name *name = &cache->names[place_of_name(lookup)];
    if (!directory || name->generation != directory->generation || now_ns >= name->until_ns ||
        !same_bytes((struct bytes){name->text, name->len}, lookup->name))
        return false;
    *ino = name->ino;
    return true;
}

bool quorum_cache_attr(const struct quorum_cache *cache, uint64_t ino, uint64_t now_ns,
                       struct fs_attr *attr)
{
    const struct cached_inode *inode = find_inode(cache, ino);
    if (!inode || inode->until_ns <= now_ns)
        return false;
    *attr = inode->attr;
    INVARIANT(attr->ino == ino);
    return true;
}

void quorum_cache_drop(struct quorum_cache *cache)
{
    for (uint32_t i = 0; i < QUORUM_CACHE_ENTRIES; i++)
        cache->inodes[i].ino = 0;
    cache->leasing = 0;
}

void quorum_cache_inherit(struct quorum_cache *cache, uint64_t serial)
{
    if (cache->last_change < serial)
        cache->last_change = serial;
}

bool quorum_cache_begin(struct quorum_cache *cache, const struct message *request)
{
    const struct fs_op *op = &request->request.op;
    INVARIANT(request->slot < QUORUM_CACHE_SLOTS);
    uint64_t slot = UINT64_C(1) << request->slot;
    if (cache->changing & slot) /* QC3 */
        quorum_cache_drop(cache);
    cache->changing &= ~slot;
    cache->leasing &= ~slot;
    if (!fs_only_reads(op)) {
        cache->changing |= slot;
        cache->leasing = 0;
        quorum_cache_inherit(cache, request->serial);
    } else if (read_lease_covers(op) && !cache->changing && request->serial > cache->last_change) {
        cache->leasing |= slot;
    }
    INVARIANT(!cache->changing || !cache->leasing); /* QC2 */
    return cache->leasing & slot;
}

static struct cached_inode *add_inode(struct quorum_cache *cache, uint64_t ino)
{
    struct cached_inode *inode = &cache->inodes[ino % QUORUM_CACHE_ENTRIES];
    INVARIANT(ino != 0);
    if (inode->ino != ino)
        *inode = (struct cached_inode){.ino = ino, .generation = ++cache->generations};
    return inode;
}

/* QC5 */
static bool is_held(const struct message *reply, uint64_t ino)
{
    for (uint32_t i = 0; i < reply->reply.ino_count; i++)
        if (reply->reply.inos[i] == ino)
            return true;
    return false;
}

static void add(struct quorum_cache *cache, const struct fs_op *op, const struct message *reply,
                uint64_t until_ns)
{
    const struct fs_attr *found = reply->err == OK ? &reply->reply.result.attr : NULL;
    INVARIANT(read_lease_covers(op) && !cache->changing);
    if (op->code == FS_LOOKUP && op->ino && op->name.len && op->name.len <= FS_NAME_MAX &&
        !is_held(reply, op->ino)) {
        struct cached_name *name = &cache->names[place_of_name(op)];
        name->generation = add_inode(cache, op->ino)->generation;
        name->until_ns = until_ns;
        name->ino = found ? found->ino : 0;
        name->len = op->name.len;
        memcpy(name->text, op->name.data, op->name.len);
    }
    if (found && !is_held(reply, found->ino)) {
        struct cached_inode *inode = add_inode(cache, found->ino);
        inode->attr = *found;
        inode->until_ns = until_ns;
    }
}

/* QC3 */
static void drop_returned(struct quorum_cache *cache, const struct fs_op *op,
                          const struct fs_result *result)
{
    uint64_t inos[READ_LEASE_RETURNED];
    INVARIANT(!fs_only_reads(op));
    read_lease_returned(op, result, inos);
    for (uint32_t i = 0; i < READ_LEASE_RETURNED && !MUTANT(own_change_cached); i++)
        if (find_inode(cache, inos[i]))
            cache->inodes[inos[i] % QUORUM_CACHE_ENTRIES].ino = 0;
}

void quorum_cache_end(struct quorum_cache *cache, const struct fs_op *op,
                      const struct message *reply, uint64_t leased_ns)
{
    const struct fs_result *result = &reply->reply.result;
    INVARIANT(reply->slot < QUORUM_CACHE_SLOTS);
    uint64_t slot = UINT64_C(1) << reply->slot;
    bool found = reply->err == OK && result->attr.ino;
    if ((cache->changing & slot) && reply->err == OK)
        drop_returned(cache, op, result);
    else if (cache->changing & slot)
        quorum_cache_drop(cache);
    else if ((cache->leasing & slot) && leased_ns && (found || reply->err == ERR_NOENT))
        add(cache, op, reply, leased_ns + READ_LEASE_TRUSTED_NS);
    cache->changing &= ~slot;
    cache->leasing &= ~slot;
}
