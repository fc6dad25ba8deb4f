/* SPDX-License-Identifier: MIT
 *
 * told.h: the list of a volume's conflicts. told.c describes its entries.
 */
#ifndef PACTFS_REPLICA_RECONCILE_TOLD_H
#define PACTFS_REPLICA_RECONCILE_TOLD_H

#include "core/fs/fs.h"
#include "core/store/store.h"

/* Answers `op`, a READDIR of FS_TOLD_INO, from the store's newest state, with the entries that its
 * user may see. The result's memory is in `arena`. Errors are those of store_scan. */
enum err told_list(struct store *store, const struct fs_volume *volume, const struct fs_op *op,
                   struct arena *arena, struct fs_result *result);

#endif
