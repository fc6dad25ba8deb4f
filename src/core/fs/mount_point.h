/* SPDX-License-Identifier: MIT
 *
 * mount_point.h: a directory on which the cell's tree mounts another volume. A client that does not
 * show that volume there must neither put files into it, nor take it away from the others.
 *
 * Invariants
 *   MP1  Only an empty directory gets the mark, and only uid 0 sets or removes it.
 *   MP2  A marked directory gets no entries, and is neither removed, renamed nor replaced (perm.c).
 *   MP3  Each directory but the root counts the marks below it, and is not renamed while it has any
 *        (rename.c). So a mount point keeps its path, and only marking changes the counts.
 */
#ifndef PACTFS_FS_MOUNT_POINT_H
#define PACTFS_FS_MOUNT_POINT_H

#include "core/fs/call.h"

/* The mark, as an extended attribute without a value. It is not listed, so copies lack it. */
#define FS_MOUNT_POINT "system.pactfs.mountpoint"

bool mount_point_is_attribute(struct bytes name);
/* NODATA: the inode has no mark. */
enum err mount_point_get(struct fs_call *call);
/* PERM, NOTDIR, NOTEMPTY: MP1. NODATA: there is no mark to remove. NAMETOOLONG: it lies deeper than
 * any volume's path. */
enum err mount_point_mark(struct fs_call *call, bool marked);

#endif
