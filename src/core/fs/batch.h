/* SPDX-License-Identifier: MIT
 *
 * batch.h: which changes may be written back, and which of them committed together, as one record.
 *
 * The trash and the versions of a file are differences between records. So a batch never removes
 * what it has made: it either only adds, or only removes. And a close that makes a version
 * has a record of its own, which no later write shares.
 */
#ifndef PACTFS_FS_BATCH_H
#define PACTFS_FS_BATCH_H

#include "core/fs/fs.h"

#define FS_BATCH_MOST  32u                      /* changes */
#define FS_BATCH_VALUE ((size_t)4 * PAGE_BYTES) /* bytes of one change's data, at most */

enum fs_batch { FS_BATCH_NEVER, FS_BATCH_ADDS, FS_BATCH_REMOVES };

/* May a client with write-back answer such an operation before a replica has it? */
bool fs_may_be_written_back(const struct fs_op *op);
/* `result`: of an earlier execution; NULL: it is unknown, and a rename counts as harmless. */
enum fs_batch fs_batch_of(const struct fs_op *op, const struct fs_result *result);

#endif
