/* SPDX-License-Identifier: MIT
 *
 * progress.h: a follower as its primary sees it: whether commits wait for it, and how much of the
 * primary's log it has. It exists for one term (role.h). stream.h has the state of the sending.
 *
 *     outside --asks--> joining --is proposed--> admitted --is in the view--> member
 *        ^                                                                      |
 *        +---- a view without it <---- expelled <---- fails, resigns, diverges -+
 *
 * Invariants
 *   PG1  A follower's positions are records of the primary's log, and only progress_report
 *        advances them (safety.h, SP2). So a member that has diverged holds back all commits until
 *        it has left the view.
 *   PG2  A replica counts for commits from the moment that it is proposed until a view without it
 *        is known to stand (primary.c, L2).
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_PROGRESS_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_PROGRESS_H

#include "core/replica/primary_backup/oplog.h"

struct message_position;
struct peer;
struct primary;

enum membership {
    PEER_OUTSIDE,
    PEER_JOINING,  /* it catches up, and counts for nothing */
    PEER_ADMITTED, /* it catches up and counts: it is proposed, or a voter that is repaired */
    PEER_MEMBER,
    PEER_EXPELLED, /* it counts until it has left the view; a voter, until it asks to join */
    MEMBERSHIPS,
};

enum membership_event {
    PEER_ASKS_TO_JOIN,
    PEER_STOPS_JOINING,
    PEER_IS_PROPOSED,
    PEER_IS_IN_VIEW,     /* of a view that stands, with no proposal under way */
    PEER_IS_NOT_IN_VIEW, /* likewise */
    PEER_FAILS,          /* it has resigned, diverged or lost its disk */
    MEMBERSHIP_EVENTS,
};

struct progress {
    enum membership membership;
    struct log_pos received, durable; /* PG1 */
    struct log_pos joined_at;         /* the commit point when it asked to join */
    uint64_t lease;                   /* when the last heartbeat was sent that it answered (L3) */
    uint64_t witness_told;            /* when a witness was last told how far the log goes */
    struct {                          /* of a member that answers reads: reader.c */
        uint64_t clock, clock_at;     /* as it said last, and when that was heard */
        uint64_t until;               /* its read lease may last so long, on the clock here */
        bool leaves;                  /* it gets no further one */
    } reader;
    struct {               /* of a hoard, or a replica in another cell */
        uint32_t contents; /* enum wire_contents: stream.c, S7 */
        bool keeps_data;   /* window.c, W3 */
        bool outrun;       /* export.h, EX3: it is not served from the log until it copies */
        uint64_t pause_ns; /* offline/follower.h, AC7; 0: it does not rest */
        struct log_pos told_committed; /* in its last heartbeat */
    } guest;
};

/* Only a primary has it. */
struct progress *progress_of(const struct primary *p, const struct peer *peer);

/* The transition function of a follower. */
enum membership membership_after(enum membership now, enum membership_event event);
void progress_event(struct primary *p, struct peer *peer, enum membership_event event);

/* In any role. To a replica that is not the primary, the view says who is a member. */
enum membership membership_of(const struct primary *p, const struct peer *peer);
bool peer_counts(const struct primary *p, const struct peer *peer); /* PG2 */
bool peer_joins(const struct primary *p, const struct peer *peer);
bool peer_is_expelled(const struct primary *p, const struct peer *peer);

/* As oplog_match, for a position of that peer; in any role. */
bool progress_match(const struct primary *p, const struct peer *peer, struct log_pos *claim);
/* PG1. The follower says how far its log goes. A position that cannot be matched is ignored. */
void progress_report(struct primary *p, struct peer *peer, const struct message_position *said);
/* What it has said is void. */
void progress_forget(struct primary *p, struct peer *peer);

#endif
