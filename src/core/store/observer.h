/* SPDX-License-Identifier: MIT
 *
 * observer.h: sees the state before and after each store_commit, without holding an old version.
 */
#ifndef PACTFS_STORE_OBSERVER_H
#define PACTFS_STORE_OBSERVER_H

#include "core/store/store.h"

/* Both functions may read the store, and must not change it. */
struct store_observer {
    /* The writes are in the log, but reads do not show them yet. */
    void (*before)(struct store_observer *observer, const struct write_set *writes);
    /* Follows each `before`, even if the store has failed in between. */
    void (*after)(struct store_observer *observer);
};

/* A store has one observer at most. NULL removes it. */
void store_observe(struct store *store, struct store_observer *observer);

#endif
