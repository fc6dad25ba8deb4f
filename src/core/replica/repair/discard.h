/* SPDX-License-Identifier: MIT
 *
 * discard.h: the first step of a state transfer to a replica that has diverged: it deletes the
 * objects that were written after the fork. The transfer takes two objects with one timestamp for
 * equal, but a node and its clone can issue the same timestamp on both sides of a fork.
 *
 * Invariants
 *   FK1  The ancestry is deleted last, so a replica that restarts meanwhile finds the fork again.
 *   FK2  GROUP_OBJECT stays. A voter needs it during the transfer, to know how far its log went.
 */
#ifndef PACTFS_REPLICA_REPAIR_DISCARD_H
#define PACTFS_REPLICA_REPAIR_DISCARD_H

#include "core/store/replicate.h"

struct discard {
    bool active;
    uint64_t fork; /* the time of the last record that both logs have */
    struct object_key next;
};

/* `at` and `ancestry` are of the donor's snapshot. Without a proven fork, nothing is to be done. */
void discard_begin(struct discard *discard, struct store *store, struct stamp at,
                   struct bytes ancestry);
/* Does a bounded part, and clears `active` with the last. After an error it can be called again. */
enum err discard_step(struct discard *discard, struct store *store);

#endif
