/* SPDX-License-Identifier: MIT
 *
 * lazy.h: replica managers of volumes whose replicas all take changes: `replicate = gossip`.
 */
#ifndef PACTFS_REPLICA_LAZY_LAZY_H
#define PACTFS_REPLICA_LAZY_LAZY_H

#include "core/replica/manager.h"

extern const struct rm_ops lazy_scheme;

/* This replica asks the others for digests of the updates that it has now (comparison.h). `run`
 * names that comparison, and is not 0. */
void lazy_compare(struct replica_manager *rm, uint64_t run);
/* This replica's digest in that comparison. NOENT: it has not been asked; NEED: not finished; BUSY:
 * it has later updates that it cannot undo; TIMEOUT; errors of the store. */
struct tree_sum;
enum err lazy_digest(const struct replica_manager *rm, uint64_t run, struct tree_sum *out);

struct journal;
const struct journal *lazy_journal(const struct replica_manager *rm); /* for tests */

#endif
