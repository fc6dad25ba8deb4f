/* SPDX-License-Identifier: MIT
 *
 * quota_history.h: how many bytes of old versions a write leaves behind (Q7 of fs/quota_state.h).
 *
 * A file without a name is history as a whole: its pages are charged when it loses its last name
 * or when they are written, and not again when it is reclaimed.
 */
#ifndef PACTFS_REPLICA_QUOTA_HISTORY_H
#define PACTFS_REPLICA_QUOTA_HISTORY_H

#include "core/fs/inode.h"
#include "core/store/store.h"

/* For a write of a block or of attributes. `owner` is the inode as the store has it. */
enum err history_of_contents(struct store *store, const struct write *write,
                             const struct inode *owner, uint64_t *bytes);
/* For the write of an inode that has `value_bytes` in the store; a missing inode has the mode 0.
 * The old directory entries count with the inode that they name. So a directory whose names change
 * is not charged, because its owner need not be the one who changes them. */
int64_t history_of_inode(const struct inode *was, const struct inode *is, size_t value_bytes);

#endif
