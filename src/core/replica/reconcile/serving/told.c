/* SPDX-License-Identifier: MIT
 *
 * told.c: what somebody should know of changes that machines made apart: a listing of FS_TOLD_INO,
 * which is no inode. FS_UNLINK there forgets one: replica/reconcile/take.c.
 *
 * An entry has the name of what a change was about, or of what lies beside it; and of its
 * attributes `rdev` is the directory's inode (0: the name is not known), `ino` its own, `ctime`
 * when the change was made, `btime` the time that names the state which its author had seen (0: it
 * is not known), `uid` the machine, `gid` that of the change which it met (0: it is not known),
 * `nlink` what became of it (enum apart_fate), and `size` the number by which it is forgotten. With
 * flags 1 the machines are listed: the name, and the number as `ino`. `flags` 1: what the entry is
 * about was removed, or has another name.
 */
#include "core/replica/reconcile/serving/told.h"

#include "core/fs/dir.h"
#include "core/fs/inode.h"
#include "core/replica/reconcile/trace.h"

#define MOST 1024u /* entries in one answer */

struct listing {
    struct store *store;
    const struct fs_volume *volume;
    uint32_t uid; /* of the caller */
    struct arena *arena;
    struct fs_entry *entries;
    uint32_t *askers; /* of each */
    uint32_t count;
    uint64_t next; /* goes on there */
    bool machines, more;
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
    l->askers[l->count] = trace.asker;
    struct fs_entry *out = &l->entries[l->count++];
    *out = (struct fs_entry){
        .name = {arena_copy(l->arena, trace.name.data, trace.name.len), trace.name.len},
        .cookie = l->count,
        .attr = {.ino = l->machines ? key->sub & TRACE_HASH : trace.ino,
                 .rdev = trace.dir,
                 .ctime = (int64_t)stamp_wall_ns(trace.when),
                 /* earlier versions noted the place of the change itself */
                 .btime = trace.order < trace.when.time ? (int64_t)trace.order : 0,
                 .uid = trace.when.node,
                 .gid = trace.other.node,
                 .nlink = trace.fate,
                 .size = key->sub & TRACE_HASH}};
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
static bool has_moved(const struct listing *l, const struct fs_entry *entry)
{
    struct object_version version;
    struct dir_bucket bucket = {
        .key = {OBJECT_DIRENT, entry->attr.rdev, name_hash(l->volume, entry->name)}};
    if (store_get(l->store, bucket.key, STAMP_MAX, &version) != OK)
        return false;
    if (version.present && bucket_decode(l->arena, version.value, &bucket) != OK)
        return false;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].ino == entry->attr.ino)
            return false;
    return true;
}

/* A change of attributes names nothing: where the file was put last, as far as is known. */
static void name_it(const struct listing *l, struct fs_entry *entry)
{
    struct object_version version;
    struct trace place;
    entry->name = bytes_from("?");
    entry->attr.rdev = 0;
    if (store_get(l->store, trace_key(entry->attr.ino, TRACE_PLACE), STAMP_MAX, &version) != OK ||
        !version.present || trace_decode(version.value, &place) != OK || !place.name.len)
        return;
    entry->name =
        (struct bytes){arena_copy(l->arena, place.name.data, place.name.len), place.name.len};
    entry->attr.rdev = place.dir;
}

static void leave_out(struct listing *l)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < l->count; i++) {
        bool gone;
        if (!may_know(l, l->entries[i].attr.ino, l->askers[i], &gone))
            continue;
        l->entries[kept] = l->entries[i];
        l->entries[kept].attr.flags = gone || has_moved(l, &l->entries[i]);
        if (!l->entries[kept].name.len)
            name_it(l, &l->entries[kept]);
        kept++;
    }
    l->count = kept;
}

enum err told_list(struct store *store, const struct fs_volume *volume, const struct fs_op *op,
                   struct arena *arena, struct fs_result *result)
{
    struct listing l = {.store = store,
                        .volume = volume,
                        .arena = arena,
                        .uid = op->cred.uid,
                        .machines = op->flags & 1};
    uint64_t kind = l.machines ? TRACE_MACHINE : TRACE_TOLD;
    struct object_key from = trace_key(0, op->from_sub > kind ? op->from_sub : kind);
    l.entries = ARENA_ARRAY(l.arena, struct fs_entry, MOST);
    l.askers = ARENA_ARRAY(l.arena, uint32_t, MOST);
    enum err err =
        store_scan(store, from.kind, from.ino, from.sub, kind | TRACE_HASH, STAMP_MAX, add, &l);
    if (!l.machines)
        leave_out(&l);
    *result = (struct fs_result){
        .entries = l.entries, .entry_count = l.count, .next_sub = l.next, .end = !l.more};
    return err;
}
