/* SPDX-License-Identifier: MIT
 *
 * fetching.h: tells a mount's disk cache which files are open, so that it downloads them. Without
 * a cache these do nothing.
 */
#ifndef PACTFS_IO_FUSE_FETCHING_H
#define PACTFS_IO_FUSE_FETCHING_H

#include <stdint.h>

struct fs_op;
struct mount;

/* The kernel has taken the answer to an OPEN with these flags. `opener` has the inode and the
 * credentials. */
void fetching_begun(struct mount *mount, uint64_t file, int flags, const struct fs_op *opener);
/* In a RELEASE. */
void fetching_ended(struct mount *mount, uint64_t file);

#endif
