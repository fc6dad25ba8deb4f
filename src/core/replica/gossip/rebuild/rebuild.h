/* SPDX-License-Identifier: MIT
 *
 * rebuild.h: a replica whose history is not that of the others salvages what only it has
 * (salvage.h), discards its state, and copies the volume from another replica.
 *
 * That happens when a comparison finds another digest (comparison.h), and when the replica is
 * stale: the others have discarded updates that it lacks, because it had acknowledged them before
 * its disk was restored from a backup. Its own clock cannot show that once it has made updates.
 * And it happens when the replica yields after a long absence (retention.h).
 *
 * Definitions
 *   horizon  the journal's time when the replica started, until the start is confirmed; it is on
 *            the disk, and outlasts further starts
 *   frozen   the replica takes no changes and no updates, and gives no updates
 *
 * Invariants
 *   RB1  A replica acknowledges no time after its horizon. So a peer's floor after the horizon
 *        rests on an acknowledgement that this disk has forgotten, and the replica is stale.
 *   RB2  A start is confirmed when every peer has heard of it, and has then reported a floor that
 *        is not after the horizon.
 *   RB3  A frozen replica discards its state only after a peer that is not frozen has answered its
 *        whole salvage. So replicas never discard theirs in a cycle.
 *   RB4  A replica that knows that it is stale exchanges no updates, and reports unsent changes.
 *   RB5  A replica is stale too if it lacks an update that a peer's floor stands for, or has one
 *        that the floor covers but does not stand for (discarded.h).
 *   RB6  A salvage's base has only updates that its peer has, and the peer has all that this
 *        replica has discarded.
 */
#ifndef PACTFS_REPLICA_GOSSIP_REBUILD_H
#define PACTFS_REPLICA_GOSSIP_REBUILD_H

#include "core/store/store.h"
#include "core/wire/message.h"

struct lazy;
struct neighbour;
struct salvage;

struct rebuild {
    enum rebuild_stage {
        REBUILD_NONE,
        REBUILD_WAITS,    /* stale, and serves its clients until a peer takes its changes */
        REBUILD_SALVAGES, /* frozen from here on */
        REBUILD_LINGERS,  /* the salvaged changes spread before its clients go elsewhere */
        REBUILD_DISCARDS,
    } stage;
    enum rebuild_cause { REBUILD_DIFFERS, REBUILD_STALE, REBUILD_YIELDS } cause;
    bool unconfirmed, noted; /* it has a horizon; which is in the store's note */
    uint64_t horizon;
    uint32_t peer, failures;
    uint64_t frozen_ns, next_ns;
    struct salvage *salvage;
    struct store_sync sync;
    bool syncing;
};

/* Before the replica serves. */
void rebuild_start(struct lazy *l);
void rebuild_free(struct lazy *l);
void rebuild_tick(struct lazy *l);
bool rebuild_busy(const struct lazy *l); /* the store works for it */

/* A peer with a floor after this time has discarded updates that are not here. */
uint64_t rebuild_horizon(const struct lazy *l);
/* RB1: the part of `time` that may be acknowledged. */
uint64_t rebuild_limit(const struct lazy *l, uint64_t time);
/* The peer has said what it has. `floor`: as in LG4; `echoes`: it has heard of this start. */
void rebuild_heard(struct lazy *l, struct neighbour *n, uint64_t floor, bool echoes);
/* A comparison has found that this replica differs from the peer, which is taken to be right. */
void rebuild_from(struct lazy *l, uint32_t peer);
/* This replica is parted from the peer, which keeps its state: RT4 of retention.h. */
void rebuild_yield(struct lazy *l, const struct neighbour *n);

/* This replica may be stale, and the peer has yet to say so or not. They exchange no updates. */
bool rebuild_awaits(const struct lazy *l, const struct neighbour *n);
bool rebuild_isolates(const struct lazy *l); /* it exchanges no updates */
bool rebuild_is_frozen(const struct lazy *l);
/* False: it has been frozen for so long that its clients had better ask another replica. */
bool rebuild_keeps_clients(const struct lazy *l);
/* Takes answers to the salvage, and requests that have to wait. */
bool rebuild_deliver(struct lazy *l, uint32_t from, const struct message *m);
/* Is this node's request a part of its salvage to this replica? */
bool rebuild_is_salvage(struct lazy *l, uint32_t from, const struct fs_op *op);
/* The changes that may be here alone; at least 1 while a rebuild has not salvaged them. */
uint64_t rebuild_unsent(const struct lazy *l);

#endif
