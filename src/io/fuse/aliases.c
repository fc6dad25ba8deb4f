/* SPDX-License-Identifier: MIT
 *
 * aliases.c: see aliases.h.
 *
 * A file without a name keeps its space while any kernel references it (replica/clients/orphans.c).
 * The kernel keeps a name that has timed out, and with it the inode, until the name is used again
 * or memory is short. It can be told to drop a name, but not an inode. Once the names are gone,
 * only a real user keeps the reference: a descriptor, a mapping, a working directory or a mount.
 *
 * Invariants
 *   AL1  Each name that the kernel has for an inode is recorded, with the inode that it was told
 *        last. So a name that leads to another file by now is left alone.
 *   AL2  The table is swept of forgotten inodes whenever it has doubled.
 *   AL3  Dropping a name waits for the directory's lock, so the notifier does it. A name whose job
 *        fails is recorded again: the primary asks in every round.
 */
#include "io/fuse/aliases.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/fuse/notifier.h"
#include "io/fuse/private.h"

#define SWEEP_LEAST 4096u

struct alias {
    struct bytes key; /* the directory's number in the kernel, and the name */
    uint64_t ino;
};
static const struct hash_shape shape = {HASH_TEXT, sizeof(struct alias)};
static const struct hash_shape set_shape = {sizeof(uint64_t), sizeof(uint64_t)};

struct eviction {
    struct notifier_job job;
    struct mount *mount;
    uint64_t ino;
    uint8_t name[]; /* with a NUL */
};

/* --- the record --- */

static struct alias alias_at(const struct aliases *aliases, uint32_t index)
{
    INVARIANT(index < aliases->table.count);
    return ((const struct alias *)aliases->table.entries)[index];
}

static void alias_remove(struct aliases *aliases, struct alias alias)
{
    hash_remove(&aliases->table, shape, &alias.key);
    free((void *)(uintptr_t)alias.key.data);
}

/* AL2 */
static void sweep(struct mount *mount)
{
    struct aliases *aliases = &mount->names.aliases;
    for (uint32_t i = aliases->table.count; i-- > 0;)
        if (!agent_knows(mount->agent, alias_at(aliases, i).ino))
            alias_remove(aliases, alias_at(aliases, i));
    aliases->sweep_at = 2 * aliases->table.count;
}

static struct bytes key_of(uint8_t buffer[sizeof(uint64_t) + FS_NAME_MAX], uint64_t dir,
                           struct bytes name)
{
    INVARIANT(name.len <= FS_NAME_MAX);
    memcpy(buffer, &dir, sizeof dir);
    memcpy(buffer + sizeof dir, name.data, name.len);
    return (struct bytes){buffer, sizeof dir + name.len};
}

static uint64_t recorded(const struct mount *mount, uint64_t dir, struct bytes name)
{
    uint8_t buffer[sizeof dir + FS_NAME_MAX];
    const struct bytes key = key_of(buffer, dir, name);
    const struct alias *alias = hash_find(&mount->names.aliases.table, shape, &key);
    return alias ? alias->ino : 0;
}

static void record(struct mount *mount, uint64_t dir, struct bytes name, uint64_t ino)
{
    struct aliases *aliases = &mount->names.aliases;
    uint8_t buffer[sizeof dir + FS_NAME_MAX];
    struct bytes key = key_of(buffer, dir, name);
    struct alias *alias = hash_find(&aliases->table, shape, &key);
    if (alias && ino) {
        alias->ino = ino;
    } else if (alias) {
        alias_remove(aliases, *alias);
    } else if (ino) {
        if (aliases->table.count >= aliases->sweep_at + SWEEP_LEAST)
            sweep(mount);
        key.data = memcpy(allocated(malloc(key.len)), key.data, key.len);
        ((struct alias *)hash_add(&aliases->table, shape, &key, NULL))->ino = ino;
    }
}

void aliases_told(const struct call *call, struct bytes name, uint64_t ino)
{
    if (call->mount->options.shared && name.len <= FS_NAME_MAX)
        record(call->mount, parent_of(call), name, ino);
}

/* The kernel moves the entries that it has, whatever the volume had under these names. */
void aliases_renamed(const struct call *call)
{
    struct mount *mount = call->mount;
    const struct fs_op *op = &call->request.op;
    if (!mount->options.shared || call->request.err != OK)
        return;
    const uint64_t moved = recorded(mount, parent_of(call), op->name);
    const uint64_t other = recorded(mount, call->parent2, op->name2);
    record(mount, parent_of(call), op->name, op->flags & FS_RENAME_EXCHANGE ? other : 0);
    record(mount, call->parent2, op->name2, moved);
}

void aliases_free(struct mount *mount)
{
    struct aliases *aliases = &mount->names.aliases;
    for (uint32_t i = 0; i < aliases->table.count; i++)
        free((void *)(uintptr_t)alias_at(aliases, i).key.data);
    hash_free(&aliases->table);
}

/* --- evicting --- */

static void evicted(struct notifier_job *job)
{
    struct eviction *eviction = OWNER(job, struct eviction, job);
    const struct bytes name = {eviction->name, job->names.len - 1};
    if (job->error && !recorded(eviction->mount, job->ino, name))
        record(eviction->mount, job->ino, name, eviction->ino); /* AL3 */
    free(eviction);
}

static void evict(struct mount *mount, struct notifier *notifier, struct alias alias)
{
    uint64_t dir;
    INVARIANT(alias.key.len > sizeof dir);
    const size_t length = alias.key.len - sizeof dir;
    struct eviction *eviction = zalloc(sizeof *eviction + length + 1);
    memcpy(&dir, alias.key.data, sizeof dir);
    memcpy(eviction->name, alias.key.data + sizeof dir, length);
    eviction->mount = mount;
    eviction->ino = alias.ino;
    eviction->job = (struct notifier_job){.task = NOTIFIER_UNHASH,
                                          .ino = dir,
                                          .names = {eviction->name, length + 1},
                                          .done = evicted};
    alias_remove(&mount->names.aliases, alias);
    notifier_run(notifier, &eviction->job);
}

void mount_evict(struct mount *mount, const uint64_t *inos, uint32_t count)
{
    const struct aliases *aliases = &mount->names.aliases;
    struct hash_table deleted = {0};
    if (mount->severed || count == 0)
        return;
    for (uint32_t i = 0; i < count; i++)
        hash_add(&deleted, set_shape, &inos[i], NULL);
    for (uint32_t i = aliases->table.count; i-- > 0;) {
        const struct alias alias = alias_at(aliases, i);
        if (!hash_find(&deleted, set_shape, &alias.ino))
            continue;
        if (notifier_start(pages_notifier(mount)) != 0)
            break;
        evict(mount, pages_notifier(mount), alias);
    }
    hash_free(&deleted);
}
