/* SPDX-License-Identifier: MIT
 *
 * precondition.h: tells whether a change still meets the files that it met when a client answered
 * it. Client and primary each run the change, and compare this digest.
 */
#ifndef PACTFS_FS_PRECONDITION_H
#define PACTFS_FS_PRECONDITION_H

#include "core/fs/fs.h"

/* Of the inodes that the workspace writes, as they were before. Reading a file does not alter it,
 * nor do other names that come and go in a directory. Part of the wire protocol. */
uint64_t fs_precondition(struct workspace *ws);
/* The same for what a bound client writes back, because the primary may raise a ctime. */
uint64_t fs_precondition_without_ctime(struct workspace *ws);
/* The same for a change that writes only the inode with these attributes. */
uint64_t fs_precondition_of(const struct fs_attr *attr);

#endif
