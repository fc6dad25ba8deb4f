/* SPDX-License-Identifier: MIT
 *
 * retention.h: the bound on the updates that a replica retains for absent ones. Beyond it the
 * replicas that reach each other omit updates (omitted.h). When two replicas then meet that cannot
 * exchange updates any more, one yields: it salvages its changes as files, and is rebuilt from the
 * other by state transfer (rebuild/rebuild.h).
 *
 * Definitions
 *   retained  the updates, their undo data, and the removed files that wait for them
 *   excused   a peer that is not waited for
 *   parted    two replicas of which one lacks an update that the other has omitted, or has refused
 *             one of the other's updates
 *
 * Invariants
 *   RT1  A peer is first excused when the retained bytes exceed a quarter of the volume's capacity
 *        or its free space, or changes wait for space. It stays excused while it is absent,
 *        as it needs a transfer anyway.
 *   RT2  A peer that is heard and can take updates is never excused.
 *   RT4  Parted replicas exchange no updates. With the same knowledge of each other, exactly one
 *        of them yields, and never the one that knows a later decision.
 *   RT5  A replica takes one salvage at a time, and does not yield meanwhile. So changes that
 *        several replicas have are salvaged once.
 *   RT6  A replica that has just started yields only when it knows whether it has a majority. A
 *        peer that copies its volume counts for that. So merged changes are seldom salvaged again.
 *   RT7  Where the order is committed, only acceptors make a majority that waits for it. A rebuilt
 *        replica is none while another is absent (LD5 of bayou/council.h).
 *   RT8  Beyond the bound, a snapshot is kept only for a peer that is still copying it.
 */
#ifndef PACTFS_REPLICA_GOSSIP_RETENTION_H
#define PACTFS_REPLICA_GOSSIP_RETENTION_H

#include "core/replica/gossip/journal.h"

struct lazy;
struct neighbour;
struct have;

/* What a replica adds to its anti-entropy messages. */
struct retention_report {
    bool present;
    bool parted;   /* it cannot follow the receiver */
    bool majority; /* it has one: RT6 */
    bool abstains; /* RT7 */
    uint64_t time; /* as have.time, but also while its start is unconfirmed */
    uint64_t decided;
    uint32_t guest; /* the node that may salvage to it, or 0 */
    struct past omitted, unbased;
    struct node_list absent; /* that it would excuse */
};
size_t retention_report_bytes(const struct retention_report *report);
void put_retention_report(struct cursor *c, const struct retention_report *report);
struct retention_report get_retention_report(struct cursor *c, struct arena *arena);

/* What is known of one peer. */
struct retention_peer {
    bool refused;       /* an update that this incarnation has sent */
    bool cannot_follow; /* this replica cannot follow the peer */
    bool refuses;       /* this replica's updates, whoever sends them: OM1 of omitted.h */
    bool parted, excused, abstains;
    bool told; /* the log says that it is excused */
    uint64_t time;
    uint32_t guest;
    struct node_list absent;
};

struct retention {
    uint64_t given_time; /* as in journal_floor */
    struct node_list absent;
    uint32_t guest;    /* RT5 */
    uint64_t since_ns; /* it serves */
};

/* Once in each round, while the replica serves. */
void retention_tick(struct lazy *l);
/* May updates be omitted at all? */
bool retention_is_bounded(const struct lazy *l);
/* `to` NULL: it is no replica. The clocks last until the next commit. */
struct retention_report retention_report(const struct lazy *l, const struct neighbour *to);
/* `echoes`: the peer has heard of this start. */
void retention_heard(struct lazy *l, struct neighbour *n, const struct have *have, bool echoes);
/* The journal has refused one of its updates. */
void retention_refused(struct lazy *l, struct neighbour *n);

/* Fills in whom a new floor is among. */
void retention_scope(const struct lazy *l, struct journal_floor *floor);
/* Nothing is made here up to this time, for a floor that excuses some replicas. */
uint64_t retention_time(const struct lazy *l);
bool retention_needs_transfer(const struct lazy *l, const struct neighbour *n);

#endif
