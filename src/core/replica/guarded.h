/* SPDX-License-Identifier: MIT
 *
 * guarded.h: what a replica manager needs of its node, so that a disk or a registry that went back
 * in time costs no data. core/cell/guard.h provides it, in production and in the simulator.
 */
#ifndef PACTFS_REPLICA_GUARDED_H
#define PACTFS_REPLICA_GUARDED_H

#include <stdbool.h>
#include <stdint.h>

struct lineage; /* lineage.h */

/* Why a replica may lack changes that its node has acknowledged. */
enum fence_cause { FENCE_NONE, FENCE_OLD_HOME, FENCE_CLONE };

/* What the node knows of its home: core/cell/incarnation.h. */
struct rm_standing {
    bool compared;     /* with the registry; if it is outdated, the replica has been fenced */
    uint64_t revision; /* of incarnation/N, then */
    bool outdated; /* it has taken no incarnation since, so a restart fences the replica again */
    bool doubts_views; /* the registry may have gone back */
    bool unverified;   /* it is too early to tell that */
    /* It is unverified because the node has met no majority of the registry's members. */
    bool lacks_majority;
    bool displaced; /* the node has given up the registry that it has used, for a newer one */
};

struct rm_guard {
    struct lineage *lineage; /* loaded from the store; the replica manager keeps it up to date */
    /* A state transfer is about to replace a whole store. False: not yet; ask again. */
    bool (*may_overwrite)(struct rm_guard *guard);
    /* A witness is about to replace its proof that the volume has lost changes. Likewise. */
    bool (*may_forget)(struct rm_guard *guard);
    /* Makes `fenced` durable with this value. False: it could not. */
    bool (*keep_fenced)(struct rm_guard *guard, enum fence_cause cause);
    /* A client has seen changes up to this time of a stamp, which the volume lacks. May be NULL. */
    void (*note_loss)(struct rm_guard *guard, uint64_t time);
    /* To be read only in rm_new and rm_stands. */
    enum fence_cause fenced;
    struct rm_standing standing;
};

#endif
