/* SPDX-License-Identifier: MIT
 *
 * volume.h: one volume, put together from its stopped replicas. All calls block.
 *
 * Invariants
 *   SV2  The tree is that of one replica, the best by stopped_compare. The others contribute only
 *        the records and pages that it cannot read.
 *   SV3  No node can start on a replica while it is open here.
 */
#ifndef PACTFS_NODE_SALVAGE_VOLUME_H
#define PACTFS_NODE_SALVAGE_VOLUME_H

#include "core/base/text.h"
#include "node/salvage/find.h"
#include "node/salvage/stopped.h"

struct salvaged_replica {
    struct stopped_replica about;
    struct store *store; /* loaded; NULL: it is unreadable, or running */
    bool running;
    int lock;
};

struct salvaged_volume {
    struct env *env;    /* of read_only_env.h */
    const char *wanted; /* name or UUID; NULL: there must be only one */
    bool rebuild_index;
    /* out */
    struct salvaged_replica *replicas, *best;
    uint32_t count;
    struct store_error unidentified; /* why a store's volume is not known; or "" */
};

/* NO_VOLUME, USAGE (there are several), LOCKED or NOT_A_STORE, with a sentence in `why`, which may
 * list many volumes. */
enum err salvaged_open(struct salvaged_volume *volume, const struct paths *stores,
                       struct text *why);
/* Also after an error. The env has finished its jobs. */
void salvaged_close(struct salvaged_volume *volume);

#endif
