/* SPDX-License-Identifier: MIT
 *
 * earlier.h: who may read a snapshot, or a mount of an earlier state. The kernel checks the
 * permissions that the files had then, and the mount adds those of the present.
 *
 * Invariants
 *   EA1  A user reads an old file only if the file, the one that has its name now, and the
 *        directories that it was in admit that user now. What is deleted refuses nobody, and no
 *        file refuses its owner.
 *   EA2  Where the kernel sends OPEN, that is checked. Elsewhere each LOOKUP is, and the kernel
 *        keeps no name of a snapshot.
 *   EA3  The mount refuses only what the old permissions grant to the user as it sees that user.
 *        Otherwise the kernel knows better, by a capability or an ID mapping.
 */
#ifndef PACTFS_IO_FUSE_EARLIER_H
#define PACTFS_IO_FUSE_EARLIER_H

#include "io/fuse/private.h"

typedef void earlier_opener(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

/* For an OPEN or OPENDIR: runs `open`, maybe later, unless it refuses the request. */
void earlier_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, earlier_opener *open);
/* For a LOOKUP that the agent has answered: runs `reply`, maybe later and with an error. */
void earlier_looked_up(struct call *call, void (*reply)(struct call *call));
/* The reply carries this name in the call's directory. False: the kernel must not keep it. */
bool earlier_name(struct call *call, struct bytes name, const struct fs_attr *attr);

#endif
