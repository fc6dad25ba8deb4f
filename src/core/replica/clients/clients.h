/* SPDX-License-Identifier: MIT
 *
 * clients.h: the part of a replica manager that serves clients, whichever scheme the replicas
 * follow: sessions, each request once, answers that outlive a replica, leases, locks, transactions.
 * The five phases of a request are in serve.c; what the files here share, in private.h.
 *
 * The scheme makes it, gives it what clients say, and tells it when this replica begins and ceases
 * to lead. What it asks of the scheme is in core/replica/group.h.
 */
#ifndef PACTFS_REPLICA_CLIENTS_H
#define PACTFS_REPLICA_CLIENTS_H

#include "core/replica/clients/lease_horizon.h"
#include "core/replica/execute.h"
#include "core/replica/group.h"
#include "core/replica/manager.h"

struct clients;
struct hosting_ops;
struct replay_ops;
struct cache_hint_ops;

struct clients_options {
    struct group *group; /* all of these outlive it */
    struct store *store;
    struct replica *replica;          /* the executor */
    const struct timing *timing;      /* copied */
    const struct rm_options *manager; /* env, registry, contract and limits are copied */
    /* What the scheme adds (extension.h); each may be NULL. */
    const struct hosting_ops *host;
    const struct replay_ops *replay;
    const struct cache_hint_ops *cache_hints;
};

/* Never NULL. */
struct clients *clients_new(const struct clients_options *options);
/* No call is being executed. */
void clients_free(struct clients *c);
void clients_abandon(struct clients *c); /* as if the process had died */

/* For the node that makes the volume, once. */
enum err clients_found(struct clients *c);
/* As rm_ops.follow. */
void clients_follow(struct clients *c, const struct contract *contract);
/* This replica leads from now on / leads no more: who waits is told to ask elsewhere. */
void clients_begin_term(struct clients *c);
void clients_end_term(struct clients *c);
void clients_turn_away(struct clients *c); /* likewise, but what is known of them stays */
void clients_tick(struct clients *c);      /* while it leads */
void clients_keep(struct clients *c);      /* whether or not it does */
/* This copy is made anew: nobody reads an earlier state here. */
void clients_let_go(struct clients *c);
/* Whoever has waited too long for a read that any copy may answer is sent to another one. */
void clients_tire(struct clients *c);

/* A message that a client may send, or another replica for it. */
void clients_deliver(struct clients *c, uint32_t from, const struct message *message);
/* An answer for a client that asked by way of this replica; then it is on its way. */
bool clients_pass_answer(struct clients *c, const struct message *message);
void clients_moved(struct clients *c, uint32_t to, const struct message *about); /* ask elsewhere */

/* More is committed, or may be answered: those who waited for it are. */
void clients_release(struct clients *c);
/* There may be room for changes that were held. */
void clients_go_on(struct clients *c);

/* --- locks (locks.c) --- */

/* Of a stateless server: a session with a record lock on the file, if `but` has none; or 0. */
uint64_t clients_locker(const struct clients *c, uint64_t ino, uint64_t but);
/* Such a session loses its locks, and is told at its next request. */
void clients_break_locks(struct clients *c, uint64_t session);

/* --- leases of clients (client_leases.c) --- */

const struct lease_horizon *clients_horizon(const struct clients *c);
/* Moves the horizon, by horizon_after. */
void clients_learn_leases(struct clients *c, struct lease_news news);
/* The end of the horizon. A primary hands over after that. */
uint64_t clients_leased_until(const struct clients *c);
/* Do changes wait for leases that this replica cannot recall? */
bool clients_owe_leases(const struct clients *c);
/* How often leases were extended before they had expired, since start: clients are at work. */
uint64_t clients_leases_extended(const struct clients *c);

/* Whose request is being committed. `value`: of a write, as its client has it under way. */
struct author {
    uint32_t node, slot;
    uint64_t session, serial;
    struct bytes value;
};
/* Inside store_on_record, once for each record; false: nobody's. */
bool clients_author(struct clients *c, struct author *out);

/* A transaction is prepared, or its commit is remembered for other volumes. */
bool clients_have_prepared(const struct clients *c);
struct clients_latency {
    uint64_t calls, total_ns; /* of those that were answered since the start */
    bool waiting;             /* another is under way */
};
struct clients_latency clients_latency(const struct clients *c);
uint64_t clients_requests(const struct clients *c);                  /* since start */
bool clients_calls(const struct clients *c);                         /* one is under way */
bool clients_execute(const struct clients *c);                       /* one is with the executor */
bool clients_wait(const struct clients *c);                          /* one waits to be answered */
void clients_usage(struct clients *c, const struct rm_usage *usage); /* as rm_ops.usage */
void clients_status(const struct clients *c, struct rm_status *out); /* its part of it */
void clients_check(const struct clients *c);                         /* invariants; slow */

#endif
