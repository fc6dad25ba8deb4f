/* SPDX-License-Identifier: MIT
 *
 * open_version.h: an open file stays with its side's version when two versions of the file meet.
 *
 * Where that can happen, the answer to a read, write or truncation has a token that names the
 * version, and the inode that has it. Whoever holds the file open uses that inode from then on, and
 * shows the token with its next request. On an offline client, the answer to a removal or rename
 * has a token too, for the file that has lost its last name: a save may later reuse that inode.
 */
#ifndef PACTFS_REPLICA_OPEN_VERSION_H
#define PACTFS_REPLICA_OPEN_VERSION_H

#include "core/base/stamp.h"
#include "core/fs/fs.h"

/* The token of a caller that stands for one who opens the file by its name each time. */
#define OPEN_VERSION_BY_NAME ((struct stamp){UINT64_MAX, 0})

static inline bool open_version_applies(const struct fs_op *op)
{
    return op->code == FS_READ || op->code == FS_WRITE || op->code == FS_FALLOCATE ||
           (op->code == FS_SETATTR && (op->set & FS_SET_SIZE));
}

/* These too go to the version whose token they show, and then get the next. */
static inline bool open_version_routes(const struct fs_op *op)
{
    return open_version_applies(op) || op->code == FS_GETATTR ||
           (op->code == FS_SEEK &&
            (op->flags == 3 /* SEEK_DATA */ || op->flags == 4 /* SEEK_HOLE */));
}

static inline void open_version_show(struct fs_op *op, struct open_version version)
{
    op->ino = version.ino;
    op->version = version.token;
}

/* Time 0: it shows none. */
static inline struct stamp open_version_shown(const struct fs_op *op)
{
    return open_version_routes(op) ? op->version : STAMP_ZERO;
}

#endif
