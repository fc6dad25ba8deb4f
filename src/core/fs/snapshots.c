/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: the list of the volume's snapshots, as a directory that no other directory has a
 * name of: FS_SNAPSHOTS_INO. To make a directory in it is to take a snapshot, to remove one is to
 * delete it.
 *
 * An object for each lies in the volume (store/snapshots.h). A snapshot is the volume as the commit
 * left it that put the object there, so the stamp of the object says which state it is: its time is
 * the snapshot's inode number.
 */
#include <pactfs.pb-c.h>
#include <string.h>

#include "core/base/utf8.h"
#include "core/fs/dir.h"
#include "core/fs/snapshots.h"
#include "core/txn/staged.h"

/* --- names --- */

/* As name_valid, or INVAL: it is no UTF-8, or has a control character. */
static enum err valid(struct bytes name)
{
    enum err err = name_valid(name);
    if (err != OK || name_is_dot(name) || name_is_up(name))
        return err != OK ? err : ERR_INVAL;
    for (size_t at = 0, len; at < name.len; at += len)
        if ((len = utf8_printable(name.data + at, name.len - at)) == 0)
            return ERR_INVAL;
    return OK;
}

/* --- one object --- */

enum err fs_snapshot_decode(struct arena *arena, const struct object_key *key,
                            const struct object_version *version, struct fs_entry *out)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    Pactfs__Snapshot *m =
        pactfs__snapshot__unpack(&allocator, version->value.len, version->value.data);
    if (!m || valid((struct bytes){m->name.data, m->name.len}) != OK)
        return ERR_CORRUPT;
    int64_t then = (int64_t)stamp_wall_ns(version->stamp);
    *out = (struct fs_entry){
        .cookie = key->sub,
        .name = {m->name.data, m->name.len},
        .attr = {.ino = version->stamp.time,
                 .mode = FS_DIR | 0555,
                 .uid = m->uid,
                 .nlink = 2,
                 .atime = then,
                 .mtime = then,
                 .ctime = then,
                 .btime = then,
                 .flags = m->scheduled ? FS_ATTR_SCHEDULED : 0},
    };
    return OK;
}

static struct bytes encode(const struct fs_call *call)
{
    const struct fs_op *op = call->op;
    Pactfs__Snapshot m = PACTFS__SNAPSHOT__INIT;
    m.name.data = (uint8_t *)(uintptr_t)op->name.data;
    m.name.len = op->name.len;
    m.uid = op->cred.uid;
    m.scheduled = (op->flags & FS_SNAPSHOT_SCHEDULED) != 0;
    uint8_t *value = arena_alloc(&call->ws->arena, pactfs__snapshot__get_packed_size(&m));
    return (struct bytes){value, pactfs__snapshot__pack(&m, value)};
}

/* --- the list --- */

static struct object_key key_of(const struct fs_call *call)
{
    return snapshot_key(name_hash(call->volume, call->op->name));
}

/* NOENT: there is none of this name. */
static enum err find(struct fs_call *call, struct fs_entry *out)
{
    struct ws_found object = {.key = key_of(call)};
    enum err err = ws_get(call->ws, object.key, &object.version);
    if (err == OK && !object.version.present)
        err = ERR_NOENT;
    err = err ? err : fs_snapshot_decode(&call->ws->arena, &object.key, &object.version, out);
    bool same = !err && out->name.len == call->op->name.len &&
                memcmp(out->name.data, call->op->name.data, out->name.len) == 0;
    return err || same ? err : ERR_NOENT;
}

/* Whoever owns the volume's root directory decides on its snapshots. */
static enum err may_change(struct fs_call *call)
{
    const struct fs_cred *cred = &call->op->cred;
    struct inode root;
    enum err err = inode_get(call, FS_ROOT_INO, ERR_NOENT, &root);
    if (err != OK)
        return err;
    uint64_t dir = call->op->directory;
    if (dir && dir != FS_ROOT_INO && (root.flags & INODE_SNAPSHOTS_AT_ROOT))
        return ERR_PERM;
    return cred->uid == 0 || cred->uid == root.uid ? OK : ERR_PERM;
}

static enum err lookup(struct fs_call *call)
{
    struct fs_entry entry;
    enum err err = find(call, &entry);
    if (err == OK)
        call->result->attr = entry.attr;
    return err;
}

static enum err describe(struct fs_call *call)
{
    struct inode root;
    enum err err = inode_get(call, FS_ROOT_INO, ERR_NOENT, &root);
    call->result->attr = inode_attr(&root);
    call->result->attr.ino = FS_SNAPSHOTS_INO;
    call->result->attr.mode = FS_DIR | 0755;
    return err;
}

/* While a part of a large transaction has taken effect, there is no state to be kept
 * (txn/staged.h). */
static enum err take(struct fs_call *call)
{
    struct ws_scan list, partly;
    struct object_version there;
    struct object_key key = key_of(call);
    uint64_t parts = staged_partly_key(0).ino;
    enum err err = valid(call->op->name);
    if (err != OK)
        return err;
    ws_want(call->ws, key);
    ws_want(call->ws, (struct object_key){.kind = OBJECT_INODE, .ino = FS_ROOT_INO});
    enum err scanned = ws_scan(
        call->ws,
        &(struct ws_range){OBJECT_ORPHAN, OBJECT_SNAPSHOTS, 0, UINT64_MAX, FS_SNAPSHOTS_MAX},
        &list);
    err = ws_scan(call->ws, &(struct ws_range){OBJECT_ORPHAN, parts, 0, UINT64_MAX, 1}, &partly);
    err = err ? err : scanned;
    err = err ? err : may_change(call);
    err = err ? err : ws_get(call->ws, key, &there);
    if (err != OK)
        return err;
    if (there.present)
        return ERR_EXIST;
    if (partly.count || list.count >= FS_SNAPSHOTS_MAX)
        return partly.count ? ERR_BUSY : ERR_LIMIT;
    ws_put(call->ws, key, encode(call));
    return OK;
}

static enum err drop(struct fs_call *call)
{
    struct fs_entry entry;
    ws_want(call->ws, (struct object_key){.kind = OBJECT_INODE, .ino = FS_ROOT_INO});
    enum err err = find(call, &entry);
    err = err ? err : may_change(call);
    if (err != OK)
        return err;
    ws_delete(call->ws, key_of(call));
    call->result->attr = entry.attr;
    return OK;
}

static enum err list(struct fs_call *call)
{
    const struct fs_op *op = call->op;
    uint32_t most = op->length < FS_SNAPSHOTS_MAX ? (uint32_t)op->length : FS_SNAPSHOTS_MAX;
    struct fs_entry *entries = ARENA_ARRAY(&call->ws->arena, struct fs_entry, most + 1);
    struct ws_scan scan;
    if (!most)
        return ERR_INVAL;
    enum err err = ws_scan(
        call->ws,
        &(struct ws_range){OBJECT_ORPHAN, OBJECT_SNAPSHOTS, op->offset + 1, UINT64_MAX, most},
        &scan);
    for (uint32_t i = 0; !err && i < scan.count; i++) {
        const struct ws_found *found = &scan.found[i];
        err = fs_snapshot_decode(&call->ws->arena, &found->key, &found->version, &entries[i]);
    }
    if (err != OK)
        return err;
    call->result->entries = entries;
    call->result->entry_count = scan.count;
    call->result->end = !scan.more;
    return OK;
}

enum err fs_snapshots(struct fs_call *call)
{
    switch (call->op->code) {
    case FS_LOOKUP:
        return lookup(call);
    case FS_GETATTR:
        return describe(call);
    case FS_MKDIR:
        return take(call);
    case FS_RMDIR:
        return drop(call);
    case FS_READDIR:
        return list(call);
    case FS_COPY: /* FS_COPY_SHARE, where nothing can be shared */
        return ERR_NOTSUP;
    default:
        return ERR_PERM;
    }
}

/* --- where mkdir and rmdir work --- */

static bool is_text(struct bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.data, text, bytes.len) == 0;
}

bool fs_snapshots_is_setting(struct bytes name)
{
    return is_text(name, FS_SNAPSHOTS_SETTING);
}

enum err fs_snapshots_get_setting(struct fs_call *call)
{
    struct inode root;
    if (call->op->ino != FS_ROOT_INO)
        return ERR_NODATA;
    enum err err = inode_get(call, FS_ROOT_INO, ERR_STALE, &root);
    if (err == OK)
        call->result->value =
            bytes_from(root.flags & INODE_SNAPSHOTS_AT_ROOT ? "root" : "anywhere");
    return err;
}

enum err fs_snapshots_set_setting(struct fs_call *call)
{
    const struct fs_op *op = call->op;
    struct inode root;
    bool at_root = is_text(op->value, "root");
    if (op->ino != FS_ROOT_INO)
        return ERR_NOTSUP;
    if (!at_root && !is_text(op->value, "anywhere"))
        return ERR_INVAL;
    enum err err = may_change(call);
    err = err ? err : inode_get(call, FS_ROOT_INO, ERR_STALE, &root);
    if (err != OK)
        return err;
    root.flags &= ~(uint32_t)INODE_SNAPSHOTS_AT_ROOT;
    root.flags |= at_root ? INODE_SNAPSHOTS_AT_ROOT : 0;
    inode_changed(call, &root);
    inode_put(call, &root);
    return OK;
}
