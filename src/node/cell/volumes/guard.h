/* SPDX-License-Identifier: MIT
 *
 * guard.h: keeps a replica from being lost because the registry, or another replica, went back in
 * time. It asks the other replicas for their lineages, and carries out the verdict of
 * core/replica/succession.h.
 *
 *     IDLE -> ASKING -> [CORRECTING the registry | PRESERVING a clone] -> IDLE
 *
 * Invariants
 *   GU1  A whole store is overwritten only in the state that was found redundant, or was preserved.
 *   GU2  A replica is erased only if it is redundant, or its volume was purged. Any other that the
 *        cell does not want goes into quarantine.
 *   GU3  The registry is corrected by compare-and-swap on the view that was judged, so a watch that
 *        merely lags changes nothing.
 */
#ifndef PACTFS_NODE_CELL_GUARD_H
#define PACTFS_NODE_CELL_GUARD_H

#include "node/cell/ask.h"
#include "node/cell/volumes/host.h"

/* All on the main loop, with the volume recalled. */
struct guard *guard_new(struct host *host);
void guard_free(struct guard *guard); /* not while it is busy */
bool guard_busy(const struct guard *guard);
/* The store has been opened, or is being closed. */
void guard_reset(struct guard *guard);

/* As rm_options.may_overwrite. */
bool guard_may_overwrite(struct guard *guard);
/* Once a second. Anything but REPLICA_STAYS is for a closed replica that the cell does not want. */
enum replica_fate guard_tick(struct guard *guard);

/* "replica-lineage" {volume} -> {whole, lineage} */
void request_replica_lineage(struct ask *ask);

#endif
