/* SPDX-License-Identifier: MIT
 *
 * batching.h: answered changes are *held* for a moment, and sent together. The primary makes them
 * as one record, and sends one reply (core/replica/clients/batch.h).
 *
 * Invariants
 *   BA1  A change is held for HELD_NS at most, and goes out before anything else. Soon after a sync
 *        that is SYNCING_NS: the next sync will send it, and whatever arrives before that costs the
 *        replicas a write of its own. Where changes show only at the next lock, it is LOCK_NS.
 *        While a large write keeps growing (joining.h), it is GROWING_NS.
 *   BA2  Each change keeps its own slot, serial and journal entry, and is resent alone.
 *   BA3  Only changes of one kind follow each other in a batch (core/fs/batch.h).
 *   BA4  A change that is too large for a batch is held only while it is the last, and may grow.
 */
#ifndef PACTFS_CLIENT_CACHE_BATCHING_H
#define PACTFS_CLIENT_CACHE_BATCHING_H

#include "core/env/env.h"
#include "core/fs/batch.h"

struct message;
struct remote;
struct slot;

struct batching {
    struct slot *held[FS_BATCH_MOST];
    uint32_t count;
    struct env_timer timer;
};

/* The slot has just got its request. It is held, or sent behind those that were. */
void batching_add(struct remote *remote, struct slot *slot);
void batching_send(struct remote *remote);
/* The slot of the last answered change, while that has never been sent; or NULL. */
struct slot *batching_last(const struct remote *remote);
/* The slot of a change for which this reply to an earlier one also stands; or NULL. */
struct slot *batching_follower(struct remote *remote, const struct message *reply,
                               uint64_t sequence);

#endif
