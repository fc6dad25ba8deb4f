/* SPDX-License-Identifier: MIT
 *
 * aliases.h: the names under which the kernel may hold each inode of a shared mount, so that it can
 * be made to forget a file that another machine has deleted (mount_evict).
 */
#ifndef PACTFS_IO_FUSE_ALIASES_H
#define PACTFS_IO_FUSE_ALIASES_H

#include "core/base/hash_table.h"

struct call;
struct mount;

/* Zeroed: there are none. */
struct aliases {
    struct hash_table table;
    uint32_t sweep_at;
};

/* The reply gives the kernel this name in the directory of its request. `ino` is counted already;
 * 0: the name is missing, or was removed. */
void aliases_told(const struct call *call, struct bytes name, uint64_t ino);
/* Before the reply to a RENAME. */
void aliases_renamed(const struct call *call);
void aliases_free(struct mount *mount);

#endif
