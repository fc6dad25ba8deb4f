/* SPDX-License-Identifier: MIT
 *
 * told.c: what somebody should know of changes that machines made apart: a listing of FS_TOLD_INO,
 * which is no inode. FS_UNLINK there forgets one: replica/reconcile/take.c.
 */
#include "core/replica/reconcile/serving/told.h"

#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/replica/reconcile/trace.h"
#include "core/wire/listings.h"

#define MOST 1024u /* entries in one answer */

struct found {
    uint64_t key;
    struct trace trace;
};

struct listing {
    struct store *store;
    const struct fs_volume *volume;
    uint32_t uid; /* of the caller */
    struct arena *arena;
    struct found *found;
    uint32_t count;
    uint64_t next; /* goes on there */
    bool more;
};

static bool add(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct listing *l = ctx;
    struct trace trace;
    if (l->count == MOST) {
        l->more = true;
        return false;
    }
    l->next = key->sub + 1;
    if (trace_decode(version->value, &trace) != OK)
        return true;
    trace.name.data = arena_copy(l->arena, trace.name.data, trace.name.len);
    l->found[l->count++] = (struct found){key->sub & TRACE_HASH, trace};
    return true;
}

/* Of files that are there, their owner may know; of the others, root; of a rule, who asked for it.
 * *gone: it has no name. */
static bool may_know(const struct listing *l, uint64_t ino, uint32_t asker, bool *gone)
{
    struct object_version version;
    struct inode inode;
    uint32_t uid = l->uid;
    bool there = store_get(l->store, key_inode(ino), STAMP_MAX, &version) == OK &&
                 version.present && inode_decode(l->arena, ino, version.value, &inode) == OK;
    *gone = !there || inode.nlink == 0;
    return uid == 0 || trace_asked_by(asker, uid) || (there && inode.uid == uid);
}

/* Somebody has given it another name, or put it in the place of the other version. */
static bool has_moved(const struct listing *l, const struct conflict_entry *entry)
{
    struct object_version version;
    struct dir_bucket bucket = {
        .key = {OBJECT_DIRENT, entry->dir, name_hash(l->volume, entry->name)}};
    if (store_get(l->store, bucket.key, STAMP_MAX, &version) != OK)
        return false;
    if (version.present && bucket_decode(l->arena, version.value, &bucket) != OK)
        return false;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].ino == entry->ino)
            return false;
    return true;
}

/* A change of attributes names nothing: where the file was put last, as far as is known. */
static void name_it(const struct listing *l, struct conflict_entry *entry)
{
    struct object_version version;
    struct trace place;
    entry->name = bytes_from("?");
    entry->dir = 0;
    if (store_get(l->store, trace_key(entry->ino, TRACE_PLACE), STAMP_MAX, &version) != OK ||
        !version.present || trace_decode(version.value, &place) != OK || !place.name.len)
        return;
    entry->name =
        (struct bytes){arena_copy(l->arena, place.name.data, place.name.len), place.name.len};
    entry->dir = place.dir;
}

static uint32_t list_conflicts(const struct listing *l, struct fs_entry *entries)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < l->count; i++) {
        const struct trace *trace = &l->found[i].trace;
        bool gone;
        if (!may_know(l, trace->ino, trace->asker, &gone))
            continue;
        struct conflict_entry entry = {.name = trace->name,
                                       .dir = trace->dir,
                                       .ino = trace->ino,
                                       .key = l->found[i].key,
                                       .made_ns = stamp_wall_ns(trace->when),
                                       /* earlier versions noted the place of the change itself */
                                       .state_time =
                                           trace->order < trace->when.time ? trace->order : 0,
                                       .machine = trace->when.node,
                                       .other = trace->other.node,
                                       .fate = trace->fate};
        entry.moved = gone || has_moved(l, &entry);
        if (!entry.name.len)
            name_it(l, &entry);
        entries[count++] = conflict_entry_encode(&entry, i + 1);
    }
    return count;
}

static uint32_t list_machines(const struct listing *l, struct fs_entry *entries)
{
    for (uint32_t i = 0; i < l->count; i++) {
        const struct trace *trace = &l->found[i].trace;
        const struct machine_entry entry = {.name = trace->name,
                                            .number = (uint32_t)l->found[i].key,
                                            .heard_ns = stamp_wall_ns(trace->when),
                                            .dismissed = trace->fate != 0};
        entries[i] = machine_entry_encode(&entry, i + 1);
    }
    return l->count;
}

enum err told_list(struct store *store, const struct fs_volume *volume, const struct fs_op *op,
                   struct arena *arena, struct fs_result *result)
{
    struct listing l = {.store = store, .volume = volume, .arena = arena, .uid = op->cred.uid};
    const bool machines = op->flags & FS_TOLD_MACHINES;
    uint64_t kind = machines ? TRACE_MACHINE : TRACE_TOLD;
    struct object_key from = trace_key(0, op->from_sub > kind ? op->from_sub : kind);
    l.found = ARENA_ARRAY(arena, struct found, MOST);
    enum err err =
        store_scan(store, from.kind, from.ino, from.sub, kind | TRACE_HASH, STAMP_MAX, add, &l);
    struct fs_entry *entries = ARENA_ARRAY(arena, struct fs_entry, l.count + 1);
    uint32_t count = machines ? list_machines(&l, entries) : list_conflicts(&l, entries);
    *result = (struct fs_result){
        .entries = entries, .entry_count = count, .next_sub = l.next, .end = !l.more};
    return err;
}
