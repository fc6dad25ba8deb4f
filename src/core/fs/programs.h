/* SPDX-License-Identifier: MIT
 *
 * programs.h: the files that a machine may be executing, and the operations that fail with TXTBSY
 * while another does (core/replica/clients/programs.h).
 */
#ifndef PACTFS_FS_PROGRAMS_H
#define PACTFS_FS_PROGRAMS_H

#include "core/fs/fs.h"
#include "core/fs/inode.h"

static inline bool fs_is_executable(uint32_t mode)
{
    return (mode & FS_TYPE) == FS_REG && (mode & 0111u);
}

static inline bool fs_is_program(uint32_t mode, uint64_t size)
{
    return fs_is_executable(mode) && size > 0;
}

/* Does it open op->ino for writing, or truncate it? */
static inline bool fs_overwrites(const struct fs_op *op)
{
    if (op->code == FS_OPEN)
        return (op->mask & 2) || (op->flags & FS_OPEN_TRUNCATE);
    return op->code == FS_SETATTR && (op->set & FS_SET_SIZE);
}

#endif
