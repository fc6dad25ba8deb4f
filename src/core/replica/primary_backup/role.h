/* SPDX-License-Identifier: MIT
 *
 * role.h: the role of a replica, with the data that exists only in that role.
 *
 *     starting  -> joining, backup, primary (it has founded the volume)
 *     joining   -> backup, primary (a rescue, or a takeover of replica/succession.h)
 *     backup    -> joining, candidate, primary (a hand-over)
 *     candidate -> joining, backup, primary
 *     primary   -> joining, backup
 *
 * A backup or a joining replica also enters its role anew with each view.
 *
 * Invariants
 *   RO1  Only role_enter changes the role, and only along those arrows.
 *   RO2  The data of a role begins empty. An access from another role is a failed assertion.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_ROLE_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_ROLE_H

#include "core/membership/view.h"
#include "core/replica/primary_backup/primary.h"
#include "core/replica/primary_backup/progress.h"

#define GUESTS_MAX 64u /* hoards and replicas in other cells that are connected */
#define PEERS_MAX  (GROUP_MAX + GUESTS_MAX)

/* The time for which a replica is the primary without a break. It can span several views. */
struct term {
    uint64_t began, next_heartbeat;
    struct log_pos inherited;             /* the end of the log when the term began */
    bool settled;                         /* L4: that record is committed */
    bool resigns;                         /* at the next tick: group_ops.resign */
    struct progress followers[PEERS_MAX]; /* in the order of primary.peers */
};

/* What a member has answered a candidate. From FLUSH_FENCED on, the candidate has its records. */
enum flush_answer {
    FLUSH_AWAITED,
    FLUSH_UNFIT,    /* it has no whole store, or a forked log */
    FLUSH_FENCED,   /* it may lack even synced records (durability.c, M7) */
    FLUSH_FORGOT,   /* it may lack records that it had in memory (M3) */
    FLUSH_COMPLETE, /* it has all that it has acknowledged. Also a vote */
};

struct candidacy {
    uint64_t since, next_request;
    bool registry_answered;               /* since the candidacy began */
    enum flush_answer answers[PEERS_MAX]; /* in the order of primary.peers */
};

/* Of every role but the primary's: the replica's relation to the primary of its view. It outlasts a
 * candidacy, and begins anew with each view. */
struct following {
    uint64_t heard;        /* when the primary was last heard */
    uint64_t frozen_until; /* L5: it has answered a candidate, and ignores the primary so long */
    uint64_t reads_until;  /* its read lease: reader.c */
    uint64_t next_join;    /* when it asks to join again */
    uint64_t gap_told;     /* when it last reported a missing record */
    bool primary_resigned; /* the primary has said so */
    bool resigned;         /* this replica has, and grants no lease */
};

struct role {
    enum replica_role kind;
    union {
        struct term term; /* ROLE_PRIMARY */
        struct {          /* all others */
            struct following following;
            struct candidacy candidacy; /* ROLE_CANDIDATE */
        } other;
    } as;
};

/* RO1: the table of the arrows. */
bool role_may_follow(enum replica_role now, enum replica_role next);
/* The transition function. */
void role_enter(struct primary *p, enum replica_role next);
/* Peer `from` takes the place `to` of another. Its old place is empty afterwards. */
void role_move_peer(struct primary *p, uint32_t to, uint32_t from);

/* These take the role that group.view gives, and begin to act in it. */
void become_primary(struct primary *p);
void become_follower(struct primary *p, bool member);
/* Notes that a primary may just have granted the longest client lease. */
void follower_assume_leases(struct primary *p);
/* A primary becomes a backup in its own view, so that another member can succeed it. */
void step_down(struct primary *p);
/* Makes peers of the members of group.view. To a primary, exactly those count from now on. */
void adopt_members(struct primary *p);

#endif
