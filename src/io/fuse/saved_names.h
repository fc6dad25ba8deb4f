/* SPDX-License-Identifier: MIT
 *
 * saved_names.h: the kernel's names in the ledger (core/client/kernel/records.c, KN5).
 */
#ifndef PACTFS_IO_FUSE_SAVED_NAMES_H
#define PACTFS_IO_FUSE_SAVED_NAMES_H

#include "core/client/kernel/kernel_cache.h"

struct mount;

/* kernel_ops.save_name */
uint32_t saved_names_put(struct kernel_cache *cache, const struct kernel_dentry *dentry);
/* Hands those of the last process to the cache, after kernel_inherit. */
void saved_names_restore(struct mount *mount);

#endif
