/* SPDX-License-Identifier: MIT
 *
 * siblings.h: read-ahead across files. core/client/read_order.h predicts the files, and ahead.h
 * fetches and validates their data. Only for mounts that have `ahead`.
 */
#ifndef PACTFS_IO_FUSE_SIBLINGS_H
#define PACTFS_IO_FUSE_SIBLINGS_H

#include "core/fs/fs.h"

struct call;
struct mount;

/* The kernel gets the first `count` entries of this READDIR. */
void siblings_listed(const struct call *call, uint32_t count);
/* A file was opened for reading, and the kernel has none of its pages. */
void siblings_opened(struct mount *mount, uint64_t ino);
/* The kernel has asked for the file's bytes up to `end`. */
void siblings_read(struct mount *mount, uint64_t ino, uint64_t end);

#endif
