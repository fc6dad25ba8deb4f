/* SPDX-License-Identifier: MIT
 *
 * stop_lock.h: the lock that `pactfs down --if-safe` takes before it checks, so that two nodes do
 * not both stop because each counted on the other. The key `stopping` names its holder.
 *
 * Invariants
 *   SL1  Of the nodes that the registry knows to run, at most one holds the lock.
 *   SL2  A node holds it until it has stopped, has released it, or has not begun to stop in time.
 */
#ifndef PACTFS_CORE_CELL_STOP_LOCK_H
#define PACTFS_CORE_CELL_STOP_LOCK_H

#include "core/cell/edit.h"

#define STOP_LOCK_NS (60000 * CELL_MS) /* far longer than the check can take */

/* One for each process; zeroed at first. */
struct stop_lock {
    uint64_t until_ns;
    bool clearing;
};

struct stop_claim {
    struct edit edit; /* first; a command that stop_lock_make makes */
    struct stop_lock *lock;
    struct store_error why; /* with BUSY */
    bool claimed;           /* private */
};

enum err stop_lock_make(struct edit *edit);
/* When that edit has ended. */
void stop_lock_end(struct stop_claim *claim, enum err err);
void stop_lock_release(struct stop_lock *lock, struct plane *plane);
void stop_lock_tick(struct stop_lock *lock, struct plane *plane); /* once a second */

#endif
