/* SPDX-License-Identifier: MIT
 *
 * records.c: the inodes and names that the kernel may have, and evicting deleted files.
 *
 * A file without a name keeps its space while any kernel references it (replica/clients/orphans.c).
 * The kernel keeps a name that has timed out, and with it the inode, until the name is used again
 * or memory is short. It can be told to drop a name, but not an inode. Once the names are gone,
 * only a real user keeps the reference: a descriptor, a mapping, a working directory or a mount.
 *
 * Invariants
 *   KN1  Each name that the kernel has for an inode has one record, in the list of the inode that
 *        it was told last. So eviction spares a name that leads to another file by now.
 *   KN2  A missing name has a record only while it is leased, or being evicted.
 *   KN3  The records of forgotten inodes are swept whenever the table has doubled.
 *   KN4  A name whose eviction fails keeps its record: the primary asks in every round.
 *   KN5  Each name that leads to an inode is saved, so the next process can evict it too.
 */
#include <stdlib.h>
#include <string.h>

#include "core/client/kernel/kernel_private.h"

#define SWEEP_LEAST 4096u

struct entry {
    struct bytes key;
    struct known_name *name;
};
static const struct hash_shape name_shape = {HASH_TEXT, sizeof(struct entry)};
static const struct hash_shape inode_shape = {sizeof(uint64_t), sizeof(struct known_inode)};

STATIC_ASSERT(offsetof(struct known_name, text) == offsetof(struct known_name, dir) + 8,
              "the key is contiguous");

struct known_inode *known_inode(const struct kernel_cache *cache, uint64_t ino)
{
    return hash_find(&cache->inodes.table, inode_shape, &ino);
}

struct known_inode *known_inode_add(struct kernel_cache *cache, uint64_t ino)
{
    INVARIANT(ino != 0);
    return hash_add(&cache->inodes.table, inode_shape, &ino, NULL);
}

/* --- names --- */

static struct bytes key_of(const struct known_name *name)
{
    return (struct bytes){(const uint8_t *)name + offsetof(struct known_name, dir),
                          sizeof name->dir + name->length};
}

struct known_name *known_name(const struct kernel_cache *cache, uint64_t dir, struct bytes text)
{
    uint8_t buffer[sizeof dir + FS_NAME_MAX];
    if (text.len == 0 || text.len > FS_NAME_MAX)
        return NULL;
    memcpy(buffer, &dir, sizeof dir);
    memcpy(buffer + sizeof dir, text.data, text.len);
    const struct bytes key = {buffer, sizeof dir + text.len};
    const struct entry *entry = hash_find(&cache->names, name_shape, &key);
    return entry ? entry->name : NULL;
}

static uint32_t save(struct kernel_cache *cache, struct kernel_dentry dentry)
{
    return cache->ops->save_name ? cache->ops->save_name(cache, &dentry) : 0;
}

/* KN1, KN5. */
static void lead_to(struct kernel_cache *cache, struct known_name *name, uint64_t ino)
{
    if (name->ino == ino)
        return;
    if (name->next)
        name->next->prev = name->prev;
    if (name->prev) {
        name->prev->next = name->next;
    } else if (name->ino) {
        struct known_inode *former = known_inode(cache, name->ino);
        INVARIANT(former && former->names == name);
        former->names = name->next;
    }
    name->ino = ino;
    name->saved = save(
        cache, (struct kernel_dentry){name->dir, ino, {name->text, name->length}, name->saved});
    name->next = name->prev = NULL;
    if (!ino)
        return;
    struct known_inode *inode = known_inode_add(cache, ino);
    name->next = inode->names;
    if (name->next)
        name->next->prev = name;
    inode->names = name;
}

struct known_name *known_name_set(struct kernel_cache *cache, uint64_t dir, struct bytes text,
                                  uint64_t ino)
{
    INVARIANT(text.len > 0 && text.len <= FS_NAME_MAX);
    struct known_name *name = known_name(cache, dir, text);
    if (!name) {
        name = zalloc(sizeof *name + text.len + 1);
        name->dir = dir;
        name->length = (uint8_t)text.len;
        memcpy(name->text, text.data, text.len);
        const struct bytes key = key_of(name);
        ((struct entry *)hash_add(&cache->names, name_shape, &key, NULL))->name = name;
    }
    name->told = ++cache->names_told;
    lead_to(cache, name, ino);
    return name;
}

void kernel_record_name(struct kernel_call *call, struct bytes name, uint64_t ino)
{
    known_sweep(call->cache);
    known_name_set(call->cache, call->nodeid, name, ino);
}

bool kernel_name_of(const struct kernel_cache *cache, uint64_t ino, struct kernel_dentry *out)
{
    const struct known_inode *inode = known_inode(cache, ino);
    const struct known_name *name = inode ? inode->names : NULL;
    if (name)
        *out = (struct kernel_dentry){name->dir, ino, {name->text, name->length}, name->saved};
    return name != NULL;
}

void kernel_inherit_name(struct kernel_cache *cache, const struct kernel_dentry *dentry)
{
    if (agent_knows(cache->agent, dentry->ino))
        known_name_set(cache, dentry->dir, dentry->name, dentry->ino); /* which saves it anew */
    save(cache, (struct kernel_dentry){.saved = dentry->saved});
}

void known_name_release(struct kernel_cache *cache, struct known_name *name)
{
    if (name->ino || name->lease != NAME_UNLEASED || name->evicting) /* KN2 */
        return;
    const struct bytes key = key_of(name);
    INVARIANT(!name->next && !name->prev);
    hash_remove(&cache->names, name_shape, &key);
    free(name);
}

static void forget(struct kernel_cache *cache, struct known_name *name)
{
    lead_to(cache, name, 0);
    known_name_release(cache, name);
}

void known_name_missing(struct kernel_cache *cache, uint64_t dir, struct bytes text)
{
    struct known_name *name = known_name(cache, dir, text);
    if (name)
        forget(cache, name);
}

uint64_t known_name_cached(const struct kernel_cache *cache, uint64_t dir, struct bytes text)
{
    const struct known_name *name = known_name(cache, dir, text);
    return name && now_ns(cache) < later(name->leased_until, name->brief_until) ? name->ino : 0;
}

/* What a renamed entry takes along. Its lease is the business of dentries.c. */
struct moved {
    uint64_t ino, brief_until;
};

static struct moved moved_from(const struct kernel_cache *cache, uint64_t dir, struct bytes text)
{
    const struct known_name *name = known_name(cache, dir, text);
    return name ? (struct moved){name->ino, name->brief_until} : (struct moved){0};
}

static void move_to(struct kernel_cache *cache, uint64_t dir, struct bytes text, struct moved moved)
{
    if (moved.ino)
        known_name_set(cache, dir, text, moved.ino)->brief_until = moved.brief_until;
    else
        known_name_missing(cache, dir, text);
}

/* The kernel moves the entries that it has, whatever the volume had under these names. */
void known_names_follow(const struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    const struct fs_op *op = &call->request->op;
    INVARIANT(call->request->err == OK);
    if (op->code == FS_UNLINK || op->code == FS_RMDIR)
        known_name_missing(cache, call->nodeid, op->name);
    if (op->code != FS_RENAME)
        return;
    const struct moved source = moved_from(cache, call->nodeid, op->name);
    const struct moved target = moved_from(cache, call->nodeid2, op->name2);
    move_to(cache, call->nodeid, op->name,
            op->flags & FS_RENAME_EXCHANGE ? target : (struct moved){0});
    move_to(cache, call->nodeid2, op->name2, source);
}

/* KN3. */
void known_sweep(struct kernel_cache *cache)
{
    struct hash_table *table = &cache->inodes.table;
    if (table->count < cache->inodes.sweep_at + SWEEP_LEAST)
        return;
    for (uint32_t i = table->count; i-- > 0;) {
        const struct known_inode inode = ((struct known_inode *)table->entries)[i];
        if (agent_knows(cache->agent, inode.ino))
            continue;
        for (struct known_name *name = inode.names, *next; name; name = next) {
            next = name->next;
            forget(cache, name);
        }
        hash_remove(table, inode_shape, &inode.ino);
    }
    cache->inodes.sweep_at = 2 * table->count;
}

void known_free(struct kernel_cache *cache)
{
    INVARIANT(cache->leased_names == 0);
    for (uint32_t i = 0; i < cache->names.count; i++)
        free(((struct entry *)cache->names.entries)[i].name);
    hash_free(&cache->names);
    hash_free(&cache->inodes.table);
}

/* --- evicting --- */

struct eviction {
    struct kernel_job job;
    struct kernel_cache *cache;
    struct known_name *name;
    uint64_t ino;
};

static void evicted(struct kernel_job *job)
{
    struct eviction *eviction = OWNER(job, struct eviction, job);
    struct known_name *name = eviction->name;
    INVARIANT(name->evicting);
    name->evicting = false;
    if (job->outcome == KERNEL_DONE && name->ino == eviction->ino) /* KN4 */
        lead_to(eviction->cache, name, 0);
    known_name_release(eviction->cache, name);
    free(eviction);
}

/* False: there is no notifier. */
static bool evict(struct kernel_cache *cache, struct known_name *name)
{
    struct eviction *eviction = allocated(malloc(sizeof *eviction));
    *eviction = (struct eviction){.cache = cache, .name = name, .ino = name->ino};
    eviction->job = (struct kernel_job){.task = KERNEL_UNHASH,
                                        .ino = name->dir,
                                        .names = {name->text, (size_t)name->length + 1},
                                        .done = evicted};
    name->evicting = cache->ops->start_job(cache, &eviction->job);
    if (!name->evicting)
        free(eviction);
    return name->evicting;
}

void kernel_evict(struct kernel_cache *cache, const uint64_t *inos, uint32_t count)
{
    for (uint32_t i = 0; i < count && !cache->severed; i++) {
        const struct known_inode *inode = known_inode(cache, inos[i]);
        for (struct known_name *name = inode ? inode->names : NULL; name; name = name->next)
            if (!name->evicting && !evict(cache, name))
                return;
    }
}
