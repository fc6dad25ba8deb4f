/* SPDX-License-Identifier: MIT
 *
 * private.h: what the files of the clients' part share.
 *
 *   requests           serve.c: one in its five phases; call.h: its states; near.c: at any replica
 *   who asks           session.c; server.h: what is remembered, by stateful.c or by stateless.c
 *                      with answers.c and relay.c
 *   silent clients     grace_period.c, footprint.c, then suspension.c, lock_takeover.c and
 *                      removed_names.c
 *   lost histories     positions.c
 *   guests             guests.c: machines of which nothing is remembered, and that only read
 *   bound clients      bound.c; bound_leases.c; penalties.c; paths.c, passes.c: the directories
 *                      above an inode
 *   restricted ones    confinement.c: the directories that they were granted
 *   leases             client_leases.c: given and asked back; grants.c: who has which;
 *                      lease_supply.c, lease_ahead.c: what goes with an answer; write_back.c;
 *                      prefetch.c, time_slices.c, extras.c: leases that it did not need;
 *                      lessees.c: where each replica answers alone
 *   snapshots, backups barrier.c: they wait for the changes that clients have answered
 *   locks, open files  locks.c, orphans.c, programs.c
 *   large writes       throttle.c: small changes pass them
 *   limits             counting.c
 *   transactions       transaction.c; schedule.c: isolation; spill.c: large ones; snapshot_read.c
 *   several volumes    prepared.c: commit; deadlock.c; elsewhere.c: messages to other volumes
 *   planned moves      planned_move.c
 *   the change feed    watchers.c
 *   what schemes add   extension.h
 */
#ifndef PACTFS_REPLICA_CLIENTS_PRIVATE_H
#define PACTFS_REPLICA_CLIENTS_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/snapshots.h"
#include "core/metrics/activity.h"
#include "core/registry/records.h"
#include "core/replica/clients/answers.h"
#include "core/replica/clients/barrier.h"
#include "core/replica/clients/batch.h"
#include "core/replica/clients/bound_leases.h"
#include "core/replica/clients/client_leases.h"
#include "core/replica/clients/clients.h"
#include "core/replica/clients/confinement.h"
#include "core/replica/clients/elsewhere.h"
#include "core/replica/clients/extension.h"
#include "core/replica/clients/guests.h"
#include "core/replica/clients/lessees.h"
#include "core/replica/clients/lock_takeover.h"
#include "core/replica/clients/locks.h"
#include "core/replica/clients/passes.h"
#include "core/replica/clients/paths.h"
#include "core/replica/clients/penalties.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/clients/positions.h"
#include "core/replica/clients/prepared.h"
#include "core/replica/clients/serve.h"
#include "core/replica/clients/server.h"
#include "core/replica/clients/snapshot_read.h"
#include "core/replica/clients/transaction.h"
#include "core/replica/clients/watchers.h"
#include "core/replica/trim.h"
#include "core/store/snapshots.h"

struct clients {
    struct group *group;             /* what the scheme lets it know */
    const struct server_ops *server; /* what is remembered of clients */
    struct env *env;
    struct registry *registry;
    struct store *store;
    struct replica *replica; /* the executor */
    struct contract contract;
    struct timing timing;
    uint32_t record_bytes, spill_bytes; /* of a transaction: see rm_options */
    uint64_t transaction_bytes;         /* of all, likewise */
    struct arena replies;
    struct author author;    /* node 0: nobody's */
    struct stamp term_began; /* the last record before this term */

    struct sessions sessions;
    uint32_t session_count;
    struct session *tracked; /* removed_names.h */
    struct call *calls, *free_calls;
    uint32_t call_count, executing;
    struct call_list waiting;          /* for `need` to be committed, in its order */
    struct call_list held;             /* changes, for room, in their order */
    struct call_list parked, resuming; /* for others; about to be executed anew */
    bool room_asked;
    struct throttle throttle;
    struct env_timer throttle_opens;
    struct env_timer batch_due;
    struct orphans orphans;
    struct counting counting;
    struct client_leases leases;
    struct barriers barriers;
    uint64_t program_round; /* the last: programs.h */
    struct confined_leases confined_leases;
    struct lessees lessees;
    struct locks locks;
    struct answers answers;
    struct sealing sealing;
    struct positions positions;
    struct transactions transactions;
    const struct hosting_ops *host; /* the extensions; each may be NULL */
    struct hosting *hosting;
    const struct replay_ops *replay;
    const struct cache_hint_ops *cache_hints;
    struct snapshot_reads snapshot_reads;
    struct keeping {
        uint64_t next; /* look whether a snapshot is due */
        char name[KEPT_NAME_MAX];
        char told[KEPT_NAME_MAX]; /* of this one was said that it cannot be */
    } keeping;
    struct trim trim;
    struct planned_move planned;
    struct schedule schedule;
    struct preparations preparations;
    struct guests guests;
    struct paths paths;
    struct passes passes;
    uint32_t withdrawing;        /* sessions: bound.h */
    struct hash_table penalties; /* penalties.h */
    struct watchers watchers;
    struct letter *letters;
    uint32_t away_count, missing_count; /* sessions that are AWAY, and MISSING: write_back.h */
    uint64_t away_until;
    uint64_t grace_looked;                         /* the last grace_tick */
    uint64_t requests, repeated, refused, ignored; /* since start */
    uint64_t answered, answered_ns; /* likewise: calls, and the time that they took */
    void (*served)(void *ctx, const struct activity_event *event); /* as in rm_options */
    void (*aborted)(void *ctx, uint64_t txn, const char *reason);
    void (*machine)(void *ctx, uint32_t peer, char name[RM_MACHINE_NAME]);
    void *served_ctx;
};

void keeping_tick(struct clients *c); /* keeping.c: snapshots that the contract asks for */
/* trash.c: answers a question for what was removed; false: it is another. */
bool trash_takes(struct call *call);
/* closed_list.c: likewise, for what a file held before. */
bool closed_list_takes(struct call *call);

/* extension.c */
bool conflicts_takes(struct call *call);  /* likewise, for the list of conflicts */
void extension_commit(struct call *call); /* its change is about to be committed */
void extension_reply(struct call *call, struct message *m);

/* near.c */
bool near_takes(struct clients *c, uint32_t from, const struct message *m); /* else: the leader */
/* A read that is READY. NULL: this replica lags, as the client is told. */
struct call *near_call(struct clients *c, enum call_kind kind, uint32_t from,
                       const struct message *m);
bool near_counts(const struct call *call); /* this replica may still answer it */
bool near_executed(struct call *call);     /* likewise, with the result that it has now */
struct stamp near_need(struct call *call); /* what has to be committed before the answer */

static inline uint64_t now_ns(const struct clients *c)
{
    return c->env->ops->mono_ns(c->env);
}

static inline bool leads(const struct clients *c)
{
    return c->group->ops->leads(c->group);
}

static inline bool serves(const struct clients *c)
{
    return c->group->ops->serves(c->group);
}

static inline bool merges(const struct clients *c)
{
    return c->group->ops->merges && c->group->ops->merges(c->group);
}

/* What is added to a timeout before a client is taken for dead. */
static inline uint64_t grace(const struct clients *c)
{
    return c->group->ops->grace ? c->group->ops->grace(c->group) : 0;
}

/* Enough replicas are there for changes. */
static inline bool has_least(const struct clients *c)
{
    return c->group->view.count >= c->contract.least;
}

/* May this replica commit a record for which no client has asked? */
static inline bool clients_may_record(const struct clients *c)
{
    return serves(c) && has_least(c) && !c->group->yields && !c->group->stopping;
}

/* Another replica is to lead, and what was promised has ended: nothing new is begun. */
static inline bool is_draining(const struct clients *c)
{
    return c->group->yields && now_ns(c) >= clients_leased_until(c) &&
           (c->planned.phase != PLANNED_WINDING_DOWN || c->group->stopping);
}

#endif
