/* SPDX-License-Identifier: MIT
 *
 * lax_reads.h: flags by which a reader does without another client's unsent changes, so that
 * neither has to wait for the other. Release 0.5 ignores them, and waits.
 */
#ifndef PACTFS_REPLICA_LAX_READS_H
#define PACTFS_REPLICA_LAX_READS_H

#include "core/fs/fs.h"

/* With FS_READDIR_PLUS: a listing that would wait for a silent client comes without attributes. */
#define FS_READDIR_NAMES_SUFFICE 4u
/* Of a LOOKUP, GETATTR or GETXATTR: the committed state suffices. It recalls no lease and gets
 * none, so its answer must not be kept. */
#define FS_READ_UNLEASED 1024u
/* Of a LOOKUP: if only the attributes would wait for a silent client, it is answered as with
 * FS_READ_UNLEASED. The kernel then asks for them again, without the directory's lock. */
#define FS_LOOKUP_ENTRY_SUFFICES 2048u

static inline bool fs_entry_suffices(const struct fs_op *op)
{
    return op->code == FS_LOOKUP && (op->flags & FS_LOOKUP_ENTRY_SUFFICES);
}

static inline bool fs_names_suffice(const struct fs_op *op)
{
    const uint32_t both = FS_READDIR_PLUS | FS_READDIR_NAMES_SUFFICE;
    return op->code == FS_READDIR && (op->flags & both) == both;
}

static inline bool fs_may_be_unleased(const struct fs_op *op)
{
    return op->code == FS_LOOKUP || op->code == FS_GETATTR || op->code == FS_GETXATTR;
}

static inline bool fs_is_unleased(const struct fs_op *op)
{
    return fs_may_be_unleased(op) && (op->flags & FS_READ_UNLEASED);
}

#endif
