/* SPDX-License-Identifier: MIT
 *
 * batch.c: see batch.h.
 */
#include "core/fs/batch.h"

#include "core/fs/closed.h"
#include "core/fs/quota.h"
#include "core/fs/snapshots.h"

bool fs_may_be_written_back(const struct fs_op *op)
{
    if (op->txn || op->ino >= FS_VERSIONS_INO)
        return false;
    switch (op->code) {
    case FS_WRITE:
        return !(op->flags & FS_WRITE_CHANGES);
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_LINK:
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RENAME:
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return true;
    default:
        return false;
    }
}

static enum fs_batch adds_if(bool harmless)
{
    return harmless ? FS_BATCH_ADDS : FS_BATCH_NEVER;
}

enum fs_batch fs_batch_of(const struct fs_op *op, const struct fs_result *result)
{
    if (op->txn || op->ino >= FS_VERSIONS_INO || op->value.len > FS_BATCH_VALUE)
        return FS_BATCH_NEVER;
    switch (op->code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_LINK:
        return FS_BATCH_ADDS;
    case FS_WRITE:
        return adds_if(!(op->flags & FS_WRITE_CHANGES));
    case FS_SETATTR:
        return adds_if(!(op->set & (FS_SET_SIZE | FS_SET_CLOSED)));
    case FS_SETXATTR:
        return adds_if(!quota_is_attribute(op->name));
    case FS_RENAME:
        return adds_if(!result || !result->attr2.ino);
    case FS_UNLINK:
    case FS_RMDIR:
        return FS_BATCH_REMOVES;
    default:
        return FS_BATCH_NEVER;
    }
}
