/* SPDX-License-Identifier: MIT
 *
 * precondition.c: see precondition.h.
 */
#include "core/fs/precondition.h"

#include "core/fs/inode.h"
#include "core/fs/version.h"

struct digest {
    struct workspace *ws;
    bool versioned;
    uint64_t sum; /* so the order of the inodes does not matter */
};

static bool add_inode(void *ctx, const struct ws_found *object)
{
    struct digest *digest = ctx;
    struct object_version before;
    struct inode inode;
    uint8_t text[28] = {0};
    if (object->key.kind != OBJECT_INODE || !ws_supplied(digest->ws, object->key, &before) ||
        inode_decode(&digest->ws->arena, object->key.ino, before.value, &inode) != OK)
        return true;
    struct cursor cur = cursor_over(text, sizeof text);
    put_u32(&cur, inode.mode);
    put_u32(&cur, inode.uid);
    put_u32(&cur, inode.gid);
    if (!inode_is_dir(&inode)) {
        const struct fs_attr attr = inode_attr(&inode);
        put_u64(&cur, inode.size);
        put_u64(&cur, (uint64_t)(digest->versioned ? fs_version_tag(&attr) : attr.ctime));
    }
    INVARIANT(!cur.bad);
    digest->sum += checksum64(text, sizeof text, inode.ino);
    return true;
}

uint64_t fs_precondition(struct workspace *ws, bool versioned)
{
    struct digest digest = {.ws = ws, .versioned = versioned};
    ws_each_object(ws, true, add_inode, &digest);
    return digest.sum;
}
