/* SPDX-License-Identifier: MIT
 *
 * manager.h: the face of a replica manager: one node's part in one volume that has several
 * replicas, whichever scheme they follow. Nodes and the simulator know nothing else of a scheme.
 *
 *     rm_new -> [rm_found] -> rm_assigned, rm_deliver, rm_lost ... -> rm_stop -> rm_free
 *
 * A new scheme is a folder beside this file, one table of functions, and a line in manager.c.
 */
#ifndef PACTFS_REPLICA_MANAGER_H
#define PACTFS_REPLICA_MANAGER_H

#include "core/base/rate_limit.h"
#include "core/contract/contract.h"
#include "core/metrics/waits.h"
#include "core/registry/registry.h"
#include "core/replica/guarded.h"
#include "core/store/store.h"
#include "core/wire/message.h"

struct activity_event;
struct chunk_site; /* core/chunk/keeper.h */
struct replica_manager;
struct repair;
struct rm_usage; /* core/replica/usage.h */
struct signer;   /* core/env/sign.h */

#define RM_MACHINE_NAME 64u /* bytes, with the NUL */

struct memory_budget;

struct rm_options {
    struct env *env;
    struct net *net;                       /* self is this node's number */
    struct registry *registry;             /* must outlive the replica manager, as env and net */
    const struct store_identity *identity; /* of the volume */
    const struct contract *contract;       /* copied */
    uint32_t uid, gid;                     /* of the root directory, when it is made */
    const char *name; /* of the node, for conflict copies; copied. May be NULL */
    /* Something worth a line in the log of the node happened; never called from inside a call. May
     * be NULL. */
    void (*say)(void *ctx, const char *line);
    /* The replica manager can do nothing more (its store failed): stop it, free it and make a new
     * one. Reads and syncs may still be under way, so it cannot be freed at once. May be NULL. */
    void (*failed)(void *ctx, enum err err);
    /* A client's request has been answered: for figures (core/metrics/activity.h). May be NULL. */
    void (*served)(void *ctx, const struct activity_event *event);
    /* A scheduler has aborted a transaction, for a reason that no message shows. For the
     * simulator's transcript; may be NULL. */
    void (*aborted)(void *ctx, uint64_t txn, const char *reason);
    /* The name of the machine at the other end of a connection. May be NULL. */
    void (*machine)(void *ctx, uint32_t peer, char name[RM_MACHINE_NAME]);
    /* PBFT: the replica has executed a batch. The node keeps that outside the store, and sets
     * `was_used` from then on. May be NULL. */
    void (*used)(void *ctx);
    bool was_used;
    void *ctx;
    struct rm_guard *guard; /* never NULL; must outlive the replica manager */
    struct rate_limit
        *repair_rate; /* of what it sends or orders for repairs; outlives it; or NULL */
    /* A transaction that changes more takes effect in steps; one that takes so much more memory
     * writes ahead what it has made. 0: 3 and 8 MiB */
    uint32_t record_bytes;
    uint32_t answers;             /* that are kept, where nothing is kept of clients; 0: 65,536 */
    uint32_t feed_events;         /* that are kept for watchers; 0: 65,536 */
    uint32_t leases;              /* that a client may have without `memory`; 0: 131,072 */
    struct memory_budget *memory; /* for the lease table; outlives it. May be NULL */
    uint64_t transaction_bytes;   /* of memory, for all transactions together; 0: 512 MiB */
    /* Where replicas may lie (replica/pbft): with this one's key; the volume's first record,
     * as charter_encode made it. */
    struct signer *signer;
    struct bytes charter;
    const struct chunk_site *chunks; /* copied; NULL: the volume cannot have any */
};

/* A node that shall have a replica. */
struct rm_place {
    uint32_t node;
    uint32_t votes; /* where replicas vote: so many */
    bool witness;   /* likewise: it has to be a witness, which votes and has no data */
};

struct rm_peer {
    uint32_t node;
    bool member, joining;  /* in the view / being repaired from here */
    bool witness;          /* it votes, and has no data */
    uint64_t heard_ns;     /* since it was last heard of; UINT64_MAX: never */
    struct stamp durable;  /* what it said it has */
    uint64_t behind_bytes; /* of records it has not acknowledged; while repairing: an estimate */
    uint64_t lacks;        /* where each answers alone: updates that it is not known to have */
    bool needs_transfer;   /* likewise: updates no longer bring it and this replica together */
    uint64_t repaired_bytes, repaired_objects, repair_ns; /* of the repair under way */
    uint64_t repair_left_ns;                              /* estimate; UINT64_MAX: not known */
};

/* A replica that has been caught: two things that it signed contradict each other. */
struct rm_liar {
    uint32_t node;
    uint64_t place;   /* in the order of changes, about which it was */
    const char *what; /* "signed two different proposals"; static */
};

/* What decisions need to know of `part`, which is for people. */
enum rm_role { RM_ORDINARY, RM_WITNESS, RM_JOINING, RM_WIPED };

struct rm_status {
    const char *part; /* in a word of the scheme: "primary", "backup", "joining"; static */
    enum rm_role role;
    bool member;                /* it takes part in `view` */
    bool leads;                 /* what it says of its peers is the latest that anybody knows */
    struct view view, proposed; /* proposed: the outcome is not known; number 0: none */
    bool serves;                /* may answer clients */
    bool writes;                /* `least` members are there */
    struct stamp committed, last, durable; /* durable: on the disk here */
    bool whole;                            /* the store is the volume as it was at `last` */
    enum fence_cause fenced;               /* FC4 of primary_backup/fence.h */
    bool doubts_view;                      /* it waits for all members: guarded.h */
    bool limits;                           /* somebody has one (fs/quota.h); only who leads knows */
    uint64_t view_changes, requests, repeated, refused, ignored; /* since start */
    uint64_t records_sent, records_received;
    uint32_t sessions, waiting;  /* requests that wait for other replicas */
    uint32_t awaits[WAIT_COUNT]; /* requests under way, by what they wait for */
    uint32_t leases;             /* of agents, on inodes */
    uint32_t locks;              /* of their programs */
    uint32_t prepared;           /* transactions that are decided or in doubt, and not over */
    uint64_t recalled;           /* leases that others' changes, or want of room, took back */
    uint64_t mended;             /* damaged objects fetched anew */
    uint64_t replaced;           /* likewise, that were not what most replicas have */
    uint64_t unsettled;          /* of which it could not be found out who is right */
    uint32_t doubts;             /* of which that is being found out */
    /* Where each replica answers alone: updates that others may come before yet; of those made
     * here, so many nobody else is known to have */
    uint64_t tentative, unsent;
    uint32_t undone; /* transactions, after a cut, of which people have not said that they know */
    uint32_t mended_from; /* the node that the last of them came from */
    struct rm_peer peers[GROUP_MAX];
    uint32_t peer_count;
    uint32_t full[GROUP_MAX], full_count; /* nodes whose disk other data has filled */
    struct rm_liar liars[GROUP_MAX];      /* that the volume has proofs of */
    uint32_t liar_count;
    uint64_t held_ms; /* so long calls may still wait for a silent client's write lease */
};

/* A replica that looks whether it is as it should be, and mends itself: every byte is verified,
 * damaged objects are fetched anew from other members, their places given up; what is whole is
 * compared with what the others hold, and where replicas differ, most of them are right. */
struct rm_scrub {
    struct store_scrub store; /* comes first; figures, all the time */
    void (*problem)(struct rm_scrub *scrub, const char *file, uint64_t offset,
                    const char *what); /* each damaged place */
    /* An object here was whole, but not what most replicas have; it is now that of node `from`. */
    void (*differs)(struct rm_scrub *scrub, const struct object_key *key, uint32_t from);
    void (*done)(struct rm_scrub *scrub);
    enum err err;              /* of verifying */
    uint32_t damaged;          /* objects */
    uint64_t mended, replaced; /* fetched anew: damaged ones, and ones that differed */
    uint32_t from;             /* the node that the last of them came from */
    enum err mend_err, discard_err, compare_err;
    bool compared; /* this replica with the others, to the end */
    /* of core/replica/repair */
    struct repair *repair;
    struct object_key *keys;
    uint32_t room;
    struct store_sync sync;
    uint64_t mended_before, replaced_before;
    void (*then)(struct rm_scrub *scrub); /* a scheme's own way to mend; may be NULL */
    void *ctx;                            /* for that */
};

/* The wish to take a multi-site replica out of the volume. */
struct rm_removal {
    uint32_t node;
    uint64_t revision; /* of the volume's record */
    bool is_reachable; /* if not, the administrator has accepted a loss */
};

typedef void rm_done(void *ctx, enum err err); /* runs once */

struct rm_ops {
    /* The store stays the caller's: it opens it before, with the volume's identity, and closes it
     * after `free`. A store that is empty and new belongs to a replica that has yet to copy
     * everything, or to the founder. */
    enum err (*make)(const struct rm_options *options, struct store *store,
                     struct replica_manager **out);
    /* For the node that makes the volume, once: makes the root directory and the first view, of
     * which it is the only member. EXIST: the volume has a view already. */
    void (*found)(struct replica_manager *rm, rm_done *done, void *ctx);
    /* A message for this volume; kinds that it does not take are ignored. The message's memory (and
     * the bytes it points into) is only read during the call. */
    void (*deliver)(struct replica_manager *rm, uint32_t from, const struct message *message);
    /* The connection to `peer` broke: a hint, answers on their way may be lost. */
    void (*lost)(struct replica_manager *rm, uint32_t peer);
    /* Which nodes shall have a replica: as the registry says, now and at each change. A member that
     * is not among them is taken out of the view, as soon as there are `least` others. */
    void (*assigned)(struct replica_manager *rm, const struct rm_place *places, uint32_t count);
    /* True: that replica may be taken out now, because this one has all that it has acknowledged,
     * and it accepts no more. Repeat it every second until then. May be NULL. */
    bool (*drain)(struct replica_manager *rm, const struct rm_removal *removal);
    /* The volume's contract has changed. It takes the keys that need no reopening
     * (core/contract/effects.h), and ignores the others. May be NULL. */
    void (*follow)(struct replica_manager *rm, const struct contract *contract);
    /* The guard's `standing` has changed, or `cause` fences the replica. May be NULL. */
    void (*stands)(struct replica_manager *rm, enum fence_cause cause);
    /* Its special part, where it has one, goes to member `to` (0: any) without an error to clients.
     * OK when a later view stands with another in that part; NOTSUP: it has none; INVAL: `to` is no
     * member; BUSY; TIMEOUT. */
    void (*hand_over)(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx);
    /* One at a time. The struct is the caller's until its `done`, which runs once: also when the
     * replica manager is freed meanwhile, then not before the store has closed. */
    void (*scrub)(struct replica_manager *rm, struct rm_scrub *scrub);
    void (*status)(const struct replica_manager *rm, struct rm_status *out);
    /* Lists the sessions and locks that this replica knows. May be NULL. */
    void (*usage)(struct replica_manager *rm, const struct rm_usage *usage);
    void (*check)(const struct replica_manager *rm); /* asserts its invariants; slow */
    /* Hands over, answers nothing any more, lets requests end. done once; then free. It serves on
     * before that, for half of `failover` at most, until what it has promised to agents has ended;
     * then `failover`, or two seconds, suffice. Changes that wait for space are sent elsewhere. */
    void (*stop)(struct replica_manager *rm, void (*done)(void *ctx), void *ctx);
    void (*free)(struct replica_manager *rm);
    /* As if the process had died, after the env dropped all jobs; the store is then abandoned by
     * the caller. */
    void (*abandon)(struct replica_manager *rm);
};

struct replica_manager {
    const struct rm_ops *ops;
}; /* a scheme's struct begins with this */

/* Of the scheme that the contract names. */
enum err rm_new(const struct rm_options *options, struct store *store,
                struct replica_manager **out);

static inline void rm_found(struct replica_manager *rm, rm_done *done, void *ctx)
{
    rm->ops->found(rm, done, ctx);
}

static inline void rm_deliver(struct replica_manager *rm, uint32_t from,
                              const struct message *message)
{
    rm->ops->deliver(rm, from, message);
}

static inline void rm_lost(struct replica_manager *rm, uint32_t peer)
{
    rm->ops->lost(rm, peer);
}

static inline void rm_assigned(struct replica_manager *rm, const struct rm_place *places,
                               uint32_t count)
{
    rm->ops->assigned(rm, places, count);
}

static inline bool rm_drain(struct replica_manager *rm, const struct rm_removal *removal)
{
    return !rm->ops->drain || rm->ops->drain(rm, removal);
}

static inline void rm_follow(struct replica_manager *rm, const struct contract *contract)
{
    if (rm->ops->follow)
        rm->ops->follow(rm, contract);
}

static inline void rm_stands(struct replica_manager *rm, enum fence_cause cause)
{
    if (rm->ops->stands)
        rm->ops->stands(rm, cause);
}

static inline void rm_hand_over(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx)
{
    rm->ops->hand_over(rm, to, done, ctx);
}

static inline void rm_scrub(struct replica_manager *rm, struct rm_scrub *scrub)
{
    rm->ops->scrub(rm, scrub);
}

static inline void rm_status(const struct replica_manager *rm, struct rm_status *out)
{
    rm->ops->status(rm, out);
}

static inline void rm_check(const struct replica_manager *rm)
{
    rm->ops->check(rm);
}

static inline void rm_stop(struct replica_manager *rm, void (*done)(void *ctx), void *ctx)
{
    rm->ops->stop(rm, done, ctx);
}

static inline void rm_free(struct replica_manager *rm)
{
    if (rm)
        rm->ops->free(rm);
}

static inline void rm_abandon(struct replica_manager *rm)
{
    rm->ops->abandon(rm);
}

#endif
