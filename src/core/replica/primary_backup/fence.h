/* SPDX-License-Identifier: MIT
 *
 * fence.h: keeps a replica from forming a view after a clone has acted in its node's name. The
 * clone may have acknowledged records that this store lacks, and the view does not show that.
 *
 * Each node process writes its start time into the registry's node/N. A replica is *fenced*
 * when a later start time than its own appears there (durability.c, M7; quorum/abstain.c).
 *
 * Invariants
 *   FC1  A proposal is accepted only if node/N is as this replica last saw it. So a replica whose
 *        watch lags cannot propose before it has learned that it is fenced.
 *   FC2  Neither the start time that it finds first nor an earlier one fences a replica. They
 *        come from a predecessor with a fast clock, or from a restored registry.
 *   FC3  A view that names this node as the primary may be its clone's. Unless the replica proposed
 *        it, it serves there only if it is not the primary yet, and has the view from the former
 *        primary or from the watch, which reports node/N first. Otherwise it acts as if restarted.
 *   FC4  A fenced replica that is not the primary stays fenced across restarts, until its disk has
 *        the records with which it caught up, or a rescue gives up the clone's.
 */
#ifndef PACTFS_REPLICA_PRIMARY_FENCE_H
#define PACTFS_REPLICA_PRIMARY_FENCE_H

#include "core/base/stamp.h"
#include "core/registry/registry.h"

struct primary;

struct fence {
    int64_t started_ms;                   /* of this process; 0: there is no fence */
    int64_t seen_ms;                      /* the last start time in node/N; 0: none yet */
    uint64_t revision;                    /* of node/N */
    uint64_t appointed_in;                /* the last view from one of the sources in FC3 */
    bool (*keep)(void *ctx, bool fenced); /* rm_options.keep_fenced */
    bool kept;                            /* a restart would find the replica fenced */
    struct stamp caught_up;               /* its last record when it ceased to be */
    char key[REGISTRY_KEY_MAX + 1];
    struct registry_watch watch;
};

/* fence.started_ms, keep and kept are set before. */
void fence_begin(struct primary *p);
void fence_end(struct primary *p);
/* FC4. A write that fails is repeated at the next call. */
void fence_keep(struct primary *p);
/* node/N, as the registry has it. */
void fence_see(struct primary *p, const struct registry_item *item);
/* FC3, for a view that the replica has not proposed. */
bool fence_admits_primary(const struct primary *p, uint64_t view);
/* FC1. False: there is no fence. */
bool fence_condition(const struct primary *p, struct registry_condition *out);

#endif
