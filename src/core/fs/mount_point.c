/* SPDX-License-Identifier: MIT
 *
 * mount_point.c: see mount_point.h.
 */
#include "core/fs/mount_point.h"

#include <string.h>

#include "core/base/volume_path.h"
#include "core/fs/inode.h"

bool mount_point_is_attribute(struct bytes name)
{
    return name.len == strlen(FS_MOUNT_POINT) && memcmp(name.data, FS_MOUNT_POINT, name.len) == 0;
}

enum err mount_point_get(struct fs_call *call)
{
    struct inode dir;
    const enum err err = inode_get(call, call->op->ino, ERR_STALE, &dir);
    if (err != OK)
        return err;
    call->result->value = bytes_from("");
    return dir.flags & INODE_MOUNT_POINT ? OK : ERR_NODATA;
}

/* MP3 */
static enum err count_above(struct fs_call *call, uint64_t ino, bool marked)
{
    struct inode dir;
    for (uint32_t depth = 0; ino != FS_ROOT_INO; depth++, ino = dir.parent) {
        if (depth == VOLUME_PATH_MAX)
            return ERR_NAMETOOLONG;
        const enum err err = inode_get(call, ino, ERR_STALE, &dir);
        if (err != OK)
            return err;
        if (marked)
            dir.mount_points++;
        else if (dir.mount_points) /* a node of release 0.6 drops the count */
            dir.mount_points--;
        inode_changed(call, &dir);
        inode_put(call, &dir);
    }
    return OK;
}

enum err mount_point_mark(struct fs_call *call, bool marked)
{
    struct inode dir;
    const enum err err = inode_get(call, call->op->ino, ERR_STALE, &dir);
    if (err != OK)
        return err;
    if (call->op->cred.uid != 0 || call->op->cred.restricted || dir.ino == FS_ROOT_INO)
        return ERR_PERM;
    if (!inode_is_dir(&dir))
        return ERR_NOTDIR;
    if (marked && dir.entries)
        return ERR_NOTEMPTY;
    if (marked == !!(dir.flags & INODE_MOUNT_POINT))
        return marked ? OK : ERR_NODATA;
    if (!dir.nlink)
        return ERR_NOENT;
    dir.flags &= ~(uint32_t)INODE_MOUNT_POINT;
    dir.flags |= marked ? INODE_MOUNT_POINT : 0;
    inode_changed(call, &dir);
    inode_put(call, &dir);
    return count_above(call, dir.parent, marked);
}
