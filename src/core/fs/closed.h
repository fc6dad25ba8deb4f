/* SPDX-License-Identifier: MIT
 *
 * closed.h: versions that programs make of a file by closing it. The store keeps what a file was
 * (store/versions.h); this numbers it, and says from which version each was made.
 *
 * Law
 *   V1  Whoever closes a file that it wrote says so with FS_SETATTR and FS_SET_CLOSED: `name` is
 *       its machine. What the file holds then is a version. It gets the number behind that of the
 *       last one, which is also the one that it began from, unless `length` says so: 1 + that
 *       number.
 *   V2  The numbers of a file only grow. Two versions that began from the same one were made by two
 *       who did not know of each other.
 *   V3  A new file that is made in the place of another (`ino2`, last numbered base_version or
 *       the one that it began from), or renamed over it, as many editors save, goes on with its
 *       numbers, and says which inode has the earlier versions. A file that has more versions of
 *       its own than such an editor makes keeps those.
 */
#ifndef PACTFS_FS_CLOSED_H
#define PACTFS_FS_CLOSED_H

#include "core/fs/inode.h"
#include "core/store/store.h"

#define FS_SET_CLOSED 2048u /* another bit of fs_op.set */
#define CLOSED_BY_MAX 64u

/* V1. The number is result->version_number. INVAL: that is no name of a machine. */
enum err closed_note(struct fs_call *call, struct inode *inode);
/* V3. `moved` takes the place of `other`, which loses a name then, and keeps its versions. */
void closed_replaces(const struct fs_call *call, struct inode *moved, struct inode *other);
/* For version_policy.number. */
bool closed_number(struct bytes inode, struct store_number *out);

#endif
