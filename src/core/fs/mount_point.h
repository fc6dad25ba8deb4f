/* SPDX-License-Identifier: MIT
 *
 * mount_point.h: a directory on which the cell's tree mounts another volume. A client that does not
 * show that volume there must neither put files into it, nor take it away from the others.
 *
 * Invariants
 *   MP1  Only an empty directory gets the mark, and only uid 0 sets or removes it.
 *   MP2  A marked directory gets no entries, and is neither removed, renamed nor replaced (perm.c).
 */
#ifndef PACTFS_FS_MOUNT_POINT_H
#define PACTFS_FS_MOUNT_POINT_H

#include "core/fs/call.h"

/* The mark, as an extended attribute without a value. It is not listed, so copies lack it. */
#define FS_MOUNT_POINT "system.pactfs.mountpoint"

bool mount_point_is_attribute(struct bytes name);
/* NODATA: the inode has no mark. */
enum err mount_point_get(struct fs_call *call);
/* PERM, NOTDIR, NOTEMPTY: MP1. NODATA: there is no mark to remove. */
enum err mount_point_mark(struct fs_call *call, bool marked);

#endif
