/* SPDX-License-Identifier: MIT
 *
 * precondition.c: see precondition.h.
 */
#include "core/fs/precondition.h"

#include "core/fs/inode.h"
#include "core/fs/version.h"

struct digest {
    struct workspace *ws;
    bool ignores_ctime;
    uint64_t sum; /* so the order of the inodes does not matter */
};

static uint64_t digest_of(const struct fs_attr *attr)
{
    uint8_t text[28] = {0};
    struct cursor cur = cursor_over(text, sizeof text);
    put_u32(&cur, attr->mode);
    put_u32(&cur, attr->uid);
    put_u32(&cur, attr->gid);
    if ((attr->mode & FS_TYPE) != FS_DIR) {
        put_u64(&cur, attr->size);
        put_u64(&cur, (uint64_t)fs_version_tag(attr));
    }
    INVARIANT(!cur.bad);
    return checksum64(text, sizeof text, attr->ino);
}

static bool add_inode(void *ctx, const struct ws_found *object)
{
    struct digest *digest = ctx;
    struct object_version before;
    struct inode inode;
    if (object->key.kind != OBJECT_INODE || !ws_supplied(digest->ws, object->key, &before) ||
        inode_decode(&digest->ws->arena, object->key.ino, before.value, &inode) != OK)
        return true;
    struct fs_attr attr = inode_attr(&inode);
    if (digest->ignores_ctime) /* the mtime then tells two changes with one version apart */
        attr.ctime = attr.mtime;
    digest->sum += digest_of(&attr);
    return true;
}

uint64_t fs_precondition_of(const struct fs_attr *attr)
{
    return digest_of(attr);
}

uint64_t fs_precondition(struct workspace *ws)
{
    struct digest digest = {.ws = ws};
    ws_each_object(ws, true, add_inode, &digest);
    return digest.sum;
}

uint64_t fs_precondition_without_ctime(struct workspace *ws)
{
    struct digest digest = {.ws = ws, .ignores_ctime = true};
    ws_each_object(ws, true, add_inode, &digest);
    return digest.sum;
}
