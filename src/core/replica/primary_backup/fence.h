/* SPDX-License-Identifier: MIT
 *
 * fence.h: keeps a replica from forming a view after another copy of its home has acted in its
 * node's name. That copy may have acknowledged records that this store lacks, and the view does not
 * show that. The node finds it out (core/cell/incarnation.h), and *fences* the replica
 * (durability.c, M7; quorum/abstain.c).
 *
 * Invariants
 *   FC1  A proposal is accepted only if incarnation/N is as the node last saw it. So a replica
 *        whose node lags cannot propose before it has been fenced.
 *   FC3  A view that names this node as the primary may be its clone's. Unless the replica proposed
 *        it, it serves there only if it is not the primary yet, and has the view from the former
 *        primary or from the watch, and only until it is fenced. Otherwise it acts as if restarted.
 *   FC4  A fenced replica stays fenced across restarts, until its disk has the records with which
 *        it caught up, or a rescue gives up the others. A primary is exempt once the registry has
 *        shown that its view still stands: then the clone has acknowledged nothing.
 *   FC5  A candidate that is not current leaves no member out while its node has not verified the
 *        registry, whose view may be an old one. Once the node has met a majority of the registry's
 *        members that wait is bounded, because a further one may be connected but paused.
 *   FC6  A fenced primary stops if its node's registry is displaced. Its proposal there proves
 *        nothing: a node that was restored from the time when it was alone has its own registry.
 *   FC7  A fenced replica whose log has forked from an unfenced member's takes no part in the next
 *        view. Its clone earned its place, so a later stamp does not mean that it has more.
 *   FC8  A replica that a restart would find fenced stands in no election, and proposes a view only
 *        with another member that has shown since the fence that it has the committed records.
 *        Otherwise no member could form the next view after that restart.
 *   FC9  A fenced replica gives an unfenced member no records beyond that one's log. They may be
 *        of an earlier term, and later terms have granted leases without them. If that member has
 *        forgotten records, or the fenced replica is the candidate, they may be needed. Then they
 *        wait until those leases have ended.
 *   FC10 A proposal from before a fence does not end it, because the registry may have accepted it
 *        before the clone ran. It is dropped in every role, and a primary acts as if restarted.
 *   FC11 A view is the replica's own only if the registry has it with the token that the replica
 *        drew for its proposal. Its clone may have proposed an equal one. Nor does it lead a
 *        view that another process of its node has proposed, because that one may lead it too.
 *   FC12 A replica that is fenced ignores its primary until it has read the view from the registry.
 *        Its clone may have deposed that primary, whose word must then not end the fence.
 *   FC13 A clone may have granted leases in a view of FC3. The replica waits for those, unless the
 *        former primary's word reaches it, and so no clone.
 *   FC14 A member may be asked for records before it learns that it is fenced. So FC9 also holds
 *        for one that cannot vouch for its log: its node has not compared its incarnation yet, or
 *        the view has changed since a primary's message showed that it has the last record.
 *   FC15 A primary stays exempt after its term while the registry may still accept its proposal,
 *        which may name no other member (FC8). If the registry does, the fence ends in every role:
 *        no view has come between the two, so the clone has acknowledged nothing.
 *   FC16 Client leases may rest on heartbeats that only the clone has answered. So a follower
 *        assumes at the end of its fence that the longest lease has just been granted.
 */
#ifndef PACTFS_REPLICA_PRIMARY_FENCE_H
#define PACTFS_REPLICA_PRIMARY_FENCE_H

#include "core/registry/registry.h"
#include "core/replica/guarded.h"
#include "core/replica/primary_backup/oplog.h"

/* FC5, from the registry's answer or the meeting with a majority, whichever is later. A node
 * repeats an unanswered hello twice in this time. */
#define FENCE_MEETING_NS UINT64_C(10000000000)

struct message_flush;
struct primary;
struct view;

struct fence {
    struct rm_standing standing;
    enum fence_cause cause;     /* of the last time */
    uint64_t since;             /* the last time */
    uint64_t view_unread_since; /* FC12: when it was fenced; 0: it has read the view since */
    uint64_t met_majority;      /* FC5: when its node last did; 0: it has never lacked one */
    uint64_t awaited_in;        /* FC5: the last view in which it logged that it lacks one */
    bool kept;                  /* a restart would find the replica fenced */
    uint64_t appointed_in;      /* the last view from one of the sources in FC3 */
    uint64_t proposed;          /* the last view that came from its own proposal: FC11 */
    struct log_pos caught_up;   /* its last record when it ceased to be fenced */
    uint64_t confirmed_in;      /* FC14: the view of that message, or the first since the start */
    uint64_t asked_first;       /* FC14: the first and the last of the latest series of FLUSHes */
    uint64_t asked_last;
    char key[REGISTRY_KEY_MAX + 1];
};

void fence_begin(struct primary *p);
/* As rm_ops.stands. */
void fence_stands(struct primary *p, enum fence_cause cause);
/* FC4: is it fenced, and not exempt? */
bool fence_binds(const struct primary *p);
/* FC4. A write that fails is repeated at the next call. */
void fence_keep(struct primary *p);
/* The replica has caught up. Its home may now take a new incarnation. */
void fence_ends(struct primary *p);
/* FC8: would a restart find the replica fenced? */
bool fence_would_return(const struct primary *p);
/* FC3, for a view that the replica has not proposed. */
bool fence_admits_primary(const struct primary *p, uint64_t view);
/* FC9: would this FLUSH get records from here that it must not have? */
bool fence_withholds(const struct primary *p, const struct message_flush *flush);
/* FC9: is it too early for a view with the sender of this FLUSH or FLUSHED? */
bool fence_awaits_leases(const struct primary *p, const struct message_flush *flush);
/* FC14: is it too early to answer this FLUSH? To be called for each one. */
bool fence_delays_answer(struct primary *p, const struct message_flush *flush);
/* FC14: may the records of this log be given to a candidate without a wait? */
bool fence_vouches_for_log(const struct primary *p);
/* FC1, FC8 */
bool fence_lets_propose(const struct primary *p, const struct view *view);
/* FC5. True: the candidate must not propose `next` yet. Logs a wait that has no bound. */
bool fence_defers(struct primary *p, const struct view *next);
/* FC7, for the sender of a FLUSH or FLUSHED. True: this replica takes no part in the next view. */
bool fence_excludes(const struct primary *p, const struct message_flush *flush);
/* FC1 */
struct registry_condition fence_condition(const struct primary *p);

#endif
