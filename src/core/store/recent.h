/* SPDX-License-Identifier: MIT
 *
 * recent.h: the inodes that the latest commits have written, for caches without leases.
 */
#ifndef PACTFS_STORE_RECENT_H
#define PACTFS_STORE_RECENT_H

#include "core/store/store.h"

#define RECENT_MAX 256u

struct entry;

/* Lists each inode, maybe repeatedly, of which an object was committed after `since`. False: that
 * is not known. The store keeps the record from the first call on, in memory. */
bool store_written_since(struct store *store, struct stamp since, uint64_t inos[RECENT_MAX],
                         uint32_t *count);

/* For the store itself: the entry is being applied. */
void recent_note(struct store *store, const struct entry *entry);
/* Its contents change without a commit, or it is freed. */
void recent_forget(struct store *store);

#endif
