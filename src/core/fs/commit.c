/* SPDX-License-Identifier: MIT
 *
 * commit.c: a transaction that was carried out in a workspace of its own takes effect: backward
 * validation and the update phase of optimistic concurrency control (Kung and Robinson 1981,
 * sections 3 and 4). Its reading phase is over: op->work has what it read, and at which version,
 * and what it would change.
 *
 * Law
 *   C1  It takes effect only if every object that it read has the version that it read, and every
 *       range that it scanned the objects that it found: then all its operations, run one after
 *       another now, would give the answers that they gave, so now is the moment at which it took
 *       place.
 *   C2  It writes what the transaction wrote, and nothing else.
 *   C3  The exception is a directory in which others have only added or removed names. Names are
 *       objects of their own, which C1 covers. Its counts are merged, and the transaction may have
 *       seen its times and counts as they were before.
 *
 * As an operation it is executed like any other: by whoever orders the volume's changes, whole in
 * one record, once.
 */
#include "core/fs/inode.h"
#include "core/txn/staged.h"

bool fs_made(const uint64_t *made, uint32_t count, uint64_t ino)
{
    uint32_t from = 0, to = count;
    while (from < to) {
        uint32_t middle = from + (to - from) / 2;
        if (made[middle] < ino)
            from = middle + 1;
        else
            to = middle;
    }
    return from < count && made[from] == ino;
}

struct validation {
    struct fs_call *call;
    uint32_t from, at; /* among the objects that were read, and then the ranges */
    uint32_t left;     /* objects that this step may look at */
    enum err err;      /* ABORTED as soon as something differs; NEED while something lacks */
};

/* True: look at the next one. */
static bool judge(struct validation *v, enum err err, bool same)
{
    if (err == OK && !same)
        err = ERR_ABORTED;
    if (err != OK)
        v->err = err;
    return err == OK || err == ERR_NEED;
}

/* What it has made nobody else has changed, but maybe itself, when it wrote ahead. */
static bool is_own(const struct validation *v, const struct object_key *key)
{
    const struct fs_work *work = v->call->op->work;
    return fs_made(work->made, work->made_count, key->ino);
}

/* --- C3 --- */

/* A directory as the transaction found it, as it leaves it, and as it is now. */
struct dir_versions {
    struct inode base, ours, theirs;
    bool is_written;
};

static bool decode_dir(struct arena *arena, uint64_t ino, const struct object_version *version,
                       struct inode *out)
{
    return version->present && version->value.len &&
           inode_decode(arena, ino, version->value, out) == OK && inode_is_dir(out) && out->nlink;
}

/* Compares the encodings, so that a new field counts as a difference. */
static bool differs_in_names_only(struct arena *arena, const struct inode *base, struct inode other)
{
    other.nlink = base->nlink;
    other.entries = base->entries;
    other.atime = base->atime;
    other.mtime = base->mtime;
    other.ctime = base->ctime;
    other.version = base->version;
    other.data_version = base->data_version;
    struct bytes a = inode_encode(arena, base), b = inode_encode(arena, &other);
    return a.len == b.len && memcmp(a.data, b.data, a.len) == 0;
}

/* False also if nobody else has changed it. */
static bool load_versions(struct fs_call *call, struct object_key key, struct dir_versions *out)
{
    struct workspace *work = call->op->work->ws;
    struct arena *arena = &call->ws->arena;
    struct object_version base, ours, theirs;
    if (key.kind != OBJECT_INODE || !call->volume->versioned || !ws_supplied(work, key, &base) ||
        !ws_supplied(call->ws, key, &theirs) || stamp_compare(base.stamp, theirs.stamp) == 0 ||
        ws_get(work, key, &ours) != OK)
        return false;
    out->is_written = ours.value.data != base.value.data;
    return decode_dir(arena, key.ino, &base, &out->base) &&
           decode_dir(arena, key.ino, &ours, &out->ours) &&
           decode_dir(arena, key.ino, &theirs, &out->theirs);
}

/* A refusal with NOTEMPTY rests on the count alone. */
static bool may_become_empty(const struct fs_work *work, const struct dir_versions *dir)
{
    uint64_t names = 0;
    if (dir->theirs.entries >= dir->base.entries)
        return false;
    for (size_t i = 0; dir->is_written && i < work->writes.count; i++)
        names += work->writes.items[i].key.kind == OBJECT_DIRENT &&
                 work->writes.items[i].key.ino == dir->base.ino;
    return dir->theirs.entries <= names;
}

static bool commutes(struct fs_call *call, struct object_key key, struct dir_versions *dir)
{
    struct arena *arena = &call->ws->arena;
    if (!load_versions(call, key, dir) || !differs_in_names_only(arena, &dir->base, dir->theirs) ||
        may_become_empty(call->op->work, dir))
        return false;
    return !dir->is_written || (dir->ours.data_version != dir->base.data_version &&
                                differs_in_names_only(arena, &dir->base, dir->ours) &&
                                (uint64_t)dir->theirs.nlink + dir->ours.nlink <= FS_LINK_MAX);
}

static struct write merged_write(struct fs_call *call, const struct dir_versions *dir)
{
    struct inode merged = dir->theirs;
    INVARIANT(dir->is_written);
    merged.nlink += dir->ours.nlink - dir->base.nlink;
    merged.entries += dir->ours.entries - dir->base.entries;
    inode_touch(call, &merged);
    if (dir->ours.mtime != dir->ours.ctime) /* a program has set it */
        merged.mtime = dir->ours.mtime;
    return (struct write){.action = WRITE_PUT,
                          .key = key_inode(merged.ino),
                          .value = inode_encode(&call->ws->arena, &merged)};
}

static bool was_directory(struct fs_call *call, struct object_key key)
{
    const struct fs_work *work = call->op->work;
    struct object_version base;
    struct inode inode;
    return key.kind == OBJECT_INODE && call->volume->versioned &&
           !fs_made(work->made, work->made_count, key.ino) && ws_supplied(work->ws, key, &base) &&
           decode_dir(&call->ws->arena, key.ino, &base, &inode);
}

enum err fs_merge_directory(struct fs_call *call, struct write *write)
{
    struct object_version theirs;
    struct dir_versions dir;
    if (!was_directory(call, write->key))
        return OK;
    const enum err err = ws_get(call->ws, write->key, &theirs);
    if (err == OK && commutes(call, write->key, &dir))
        *write = merged_write(call, &dir);
    return err;
}

/* --- validating --- */

/* What was never there, or was forgotten, has the stamp zero. */
static bool object_is_same(void *ctx, const struct object_key *key, struct stamp stamp)
{
    struct validation *v = ctx;
    struct object_version now = {0};
    struct dir_versions dir;
    if (v->at >= v->from && !v->left)
        return false;
    if (v->at++ < v->from || is_own(v, key))
        return true;
    v->left--;
    enum err err = ws_get(v->call->ws, *key, &now);
    bool absent = stamp_compare(stamp, STAMP_ZERO) == 0 && !now.present;
    bool same = absent || stamp_compare(now.stamp, stamp) == 0;
    return judge(v, err, same || commutes(v->call, *key, &dir));
}

static bool same_objects(const struct ws_scan *was, const struct ws_scan *now)
{
    if (now->count != was->count || (now->more && !was->more))
        return false;
    for (uint32_t i = 0; i < was->count; i++)
        if (now->found[i].key.sub != was->found[i].key.sub ||
            stamp_compare(now->found[i].version.stamp, was->found[i].version.stamp) != 0)
            return false;
    return true;
}

static bool range_is_same(void *ctx, const struct ws_need *range, const struct ws_scan *was)
{
    struct validation *v = ctx;
    struct ws_scan now = {0};
    struct ws_range asked = {range->key.kind, range->key.ino, range->from, range->to, range->limit};
    if (v->at >= v->from && !v->left)
        return false;
    if (v->at++ < v->from || is_own(v, &range->key))
        return true;
    v->left -= was->count < v->left ? was->count + 1 : v->left;
    enum err err = ws_scan(v->call->ws, &asked, &now);
    return judge(v, err, err == OK && same_objects(was, &now));
}

enum err fs_validate(struct fs_call *call, uint32_t *from, uint32_t most)
{
    struct workspace *work = call->op->work->ws;
    struct validation v = {.call = call, .from = *from, .left = most, .err = OK};
    if (MUTANT(commit_unvalidated)) {
        *from = UINT32_MAX;
        return OK;
    }
    const bool all =
        ws_each_read(work, object_is_same, &v) && ws_each_scan(work, range_is_same, &v);
    *from = all ? UINT32_MAX : v.at;
    return v.err;
}

/* The others that take part will ask for the outcome: this is the decision (two_phase_commit.h). */
static enum err note_decision(struct fs_call *call)
{
    struct staged staged;
    if (call->op->value.len == 0)
        return OK;
    if (staged_decode(call->op->value, &staged) != OK)
        return ERR_INVAL;
    staged.state = PARTICIPANT_COMMITTED;
    ws_put(call->ws, staged_key(call->op->txn, STAGED_HEAD),
           staged_encode(&staged, &call->ws->arena));
    return OK;
}

enum err fs_commit(struct fs_call *call)
{
    const struct fs_work *work = call->op->work;
    uint32_t from = 0;
    if (!work)
        return ERR_INVAL;
    enum err err = fs_validate(call, &from, UINT32_MAX);
    if (err != OK)
        return err;
    for (size_t i = 0; i < work->writes.count; i++) {
        struct dir_versions dir;
        struct write write = work->writes.items[i];
        if (commutes(call, write.key, &dir))
            write = merged_write(call, &dir);
        ws_write(call->ws, &write, true);
    }
    return note_decision(call);
}
