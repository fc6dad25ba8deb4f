/* SPDX-License-Identifier: MIT
 *
 * transact.h: what a transaction has read and done becomes one update.
 */
#ifndef PACTFS_REPLICA_OPTIMIST_TRANSACT_H
#define PACTFS_REPLICA_OPTIMIST_TRANSACT_H

#include "core/replica/gossip/private.h"

/* `op` is its commit: op->work has what it read, op->value its changes as gossip/optimistic/deeds.c
 * wrote them down. In the arena. */
enum err transact_describe(struct journal *j, struct workspace *ws, const struct fs_op *op,
                           struct bundle *out);

#endif
