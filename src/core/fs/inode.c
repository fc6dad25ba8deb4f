/* SPDX-License-Identifier: MIT
 *
 * inode.c: reading, writing and changing inodes.
 */
#include "core/fs/inode.h"
#include "core/base/packed.h"
#include "core/fs/acl.h"
#include "core/fs/closed.h"
#include "core/fs/version.h"
#include "core/fs/xattr.h"

#include <pactfs.pb-c.h>
#include <string.h>

#define DAY_NS INT64_C(86400000000000)

static struct bytes from_pb(ProtobufCBinaryData data)
{
    return (struct bytes){data.data, data.len};
}

static ProtobufCBinaryData to_pb(struct bytes b)
{
    return (ProtobufCBinaryData){.len = b.len, .data = (uint8_t *)(uintptr_t)b.data};
}

static bool mode_known(uint32_t mode)
{
    switch (mode & FS_TYPE) {
    case FS_DIR:
    case FS_REG:
    case FS_LNK:
    case FS_CHR:
    case FS_BLK:
    case FS_FIFO:
    case FS_SOCK:
        return (mode & ~(FS_TYPE | FS_PERM)) == 0;
    default:
        return false;
    }
}

/* Only symbolic links have a target; they have no ACLs. So the value stays within its limit. */
static bool texts_fit(const Pactfs__Inode *m)
{
    if ((m->mode & FS_TYPE) != FS_LNK)
        return m->target.len == 0;
    return m->target.len <= FS_SYMLINK_MAX && m->acl_access.len == 0 && m->acl_default.len == 0;
}

static bool acl_absent_or_valid(ProtobufCBinaryData b)
{
    return b.len == 0 || (b.len <= ACL_BYTES_MAX && acl_valid(from_pb(b)));
}

static bool closed_fits(const Pactfs__Closed *closed)
{
    return !closed || closed->by.len <= CLOSED_BY_MAX;
}

static struct inode_closed closed_from_pb(const Pactfs__Closed *m)
{
    if (!m)
        return (struct inode_closed){0};
    return (struct inode_closed){.number = m->number,
                                 .began = m->began,
                                 .before = m->before,
                                 .at = m->at,
                                 .by = from_pb(m->by),
                                 .next = m->next};
}

static void closed_to_pb(const struct inode_closed *closed, Pactfs__Closed *m)
{
    pactfs__closed__init(m);
    m->number = closed->number;
    m->began = closed->began;
    m->before = closed->before;
    m->at = closed->at;
    m->by = to_pb(closed->by);
    m->next = closed->next;
}

enum err inode_decode(struct arena *arena, uint64_t ino, struct bytes value, struct inode *out)
{
    ProtobufCAllocator allocator = arena_allocator(arena);
    Pactfs__Inode *m = pactfs__inode__unpack(&allocator, value.len, value.data);
    if (!m || !mode_known(m->mode) || m->size > FS_FILE_MAX ||
        m->pages > (m->size + PAGE_BYTES - 1) / PAGE_BYTES || !texts_fit(m) ||
        m->xattr_bytes > XATTR_TOTAL_MAX || m->xattr_names > XATTR_NAMES_MAX ||
        !acl_absent_or_valid(m->acl_access) || !acl_absent_or_valid(m->acl_default) ||
        !closed_fits(m->closed))
        return ERR_CORRUPT;
    *out = (struct inode){
        .ino = ino,
        .mode = m->mode,
        .uid = m->uid,
        .gid = m->gid,
        .nlink = m->nlink,
        .size = m->size,
        .pages = m->pages,
        .rdev = m->rdev,
        .parent = m->parent,
        .entries = m->entries,
        .xattr_bytes = m->xattr_bytes,
        .xattr_names = m->xattr_names,
        .tree = m->tree,
        .atime = m->atime,
        .mtime = m->mtime,
        .ctime = m->ctime,
        .btime = m->btime,
        .version = fs_version_from_lead(m->version_lead, m->ctime),
        .data_version = fs_version_from_lead(m->data_version_lead, m->mtime),
        .target = from_pb(m->target),
        .acl_access = from_pb(m->acl_access),
        .acl_default = from_pb(m->acl_default),
        .closed = closed_from_pb(m->closed),
        .flags = m->flags,
        .mount_points = m->mount_points,
    };
    out->version_read = out->version;
    return OK;
}

struct bytes inode_encode(struct arena *arena, const struct inode *inode)
{
    Pactfs__Inode m = PACTFS__INODE__INIT;
    m.mode = inode->mode;
    m.uid = inode->uid;
    m.gid = inode->gid;
    m.nlink = inode->nlink;
    m.size = inode->size;
    m.pages = inode->pages;
    m.rdev = inode->rdev;
    m.parent = inode->parent;
    m.entries = inode->entries;
    m.xattr_bytes = inode->xattr_bytes;
    m.xattr_names = inode->xattr_names;
    m.tree = inode->tree;
    m.atime = inode->atime;
    m.mtime = inode->mtime;
    m.ctime = inode->ctime;
    m.btime = inode->btime;
    m.version_lead = fs_version_lead(inode->version, inode->ctime);
    m.data_version_lead = fs_version_lead(inode->data_version, inode->mtime);
    m.target = to_pb(inode->target);
    m.acl_access = to_pb(inode->acl_access);
    m.acl_default = to_pb(inode->acl_default);
    m.flags = inode->flags;
    m.mount_points = inode->mount_points;
    Pactfs__Closed closed;
    if (inode->closed.number) {
        closed_to_pb(&inode->closed, &closed);
        m.closed = &closed;
    }
    size_t len;
    const uint8_t *buf = packed_in_arena(&m.base, 0, arena, &len);
    INVARIANT(len <= OBJECT_VALUE_MAX);
    return (struct bytes){buf, len};
}

/* VS4 */
static void limit_to_volume(const struct fs_call *call, struct inode *inode)
{
    if (!call->volume->versioned)
        inode->version = inode->data_version = 0;
}

enum err inode_get(struct fs_call *call, uint64_t ino, enum err missing, struct inode *out)
{
    struct object_version version;
    enum err err = ws_get(call->ws, key_inode(ino), &version);
    if (err != OK)
        return err;
    if (!version.present)
        return missing;
    err = inode_decode(&call->ws->arena, ino, version.value, out);
    limit_to_volume(call, out);
    return err;
}

void inode_put(struct fs_call *call, const struct inode *inode)
{
    INVARIANT(mode_known(inode->mode));
    INVARIANT(inode->size <= FS_FILE_MAX);
    fs_expect(call, inode->pages <= (inode->size + PAGE_BYTES - 1) / PAGE_BYTES); /* I3 */
    struct inode stored = *inode;
    limit_to_volume(call, &stored);
    ws_put(call->ws, key_inode(inode->ino), inode_encode(&call->ws->arena, &stored));
}

struct fs_attr inode_attr(const struct inode *inode)
{
    return (struct fs_attr){
        .ino = inode->ino,
        .size = inode->size,
        .blocks = inode->pages * (PAGE_BYTES / 512),
        .mode = inode->mode,
        .uid = inode->uid,
        .gid = inode->gid,
        .nlink = inode->nlink,
        .rdev = inode->rdev,
        .atime = inode->atime,
        .mtime = inode->mtime,
        .ctime = inode->ctime,
        .btime = inode->btime,
        .version = inode->version,
        .data_version = inode->data_version,
        .flags = inode->flags & INODE_SEALED ? FS_ATTR_SEALED : 0,
    };
}

void inode_changed(const struct fs_call *call, struct inode *inode)
{
    inode->ctime = call->op->now;
    inode->version = fs_version_next(inode->version_read, call->op->now); /* VS1 */
    limit_to_volume(call, inode);
}

void inode_touch(const struct fs_call *call, struct inode *inode)
{
    inode_changed(call, inode);
    inode->mtime = inode->ctime;
    inode->data_version = inode->version; /* VS2 */
}

bool inode_accessed(const struct fs_call *call, struct inode *inode)
{
    int64_t now = call->op->now;
    bool stale = inode->atime <= inode->mtime || inode->atime <= inode->ctime ||
                 (now > inode->atime && now - inode->atime >= DAY_NS);
    if (!stale || inode->atime == now)
        return false;
    inode->atime = now;
    return true;
}

void inode_make_orphan(struct fs_call *call, const struct inode *inode)
{
    INVARIANT(inode->nlink == 0);
    if (MUTANT(orphan_mark_lost))
        return;
    ws_put(call->ws, key_orphan(inode->ino), (struct bytes){0});
}

void inode_unlinked(struct fs_call *call, struct inode *inode)
{
    if (!fs_expect(call, inode->nlink > 0)) /* I1: the name that goes was one */
        return;
    if (inode_is_dir(inode)) {
        fs_expect(call, inode->nlink == 2 && inode->entries == 0);
        inode->nlink = 0;
    } else if (!MUTANT(unlink_keeps_count)) {
        inode->nlink--;
    }
    inode_changed(call, inode);
    if (inode->nlink == 0) {
        MARK(unlink_last_name);
        inode_make_orphan(call, inode);
    }
    inode_put(call, inode);
}
