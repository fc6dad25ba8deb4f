/* SPDX-License-Identifier: MIT
 *
 * manager.h: one replica manager, node 1, on a simulated disk. Everybody else is the test: what the
 * node sends is kept, what it shall get is handed to it, and the registry does what it is told.
 */
#ifndef PACTFS_TESTS_UNIT_REPLICA_MANAGER_H
#define PACTFS_TESTS_UNIT_REPLICA_MANAGER_H

#include "../lone_guard.h"
#include "core/registry/records.h"
#include "core/replica/primary_backup/primary.h"
#include "sim/sim.h"

#define SELF     1u
#define AGENT    50u
#define OTHER    51u /* another agent */
#define MS       UINT64_C(1000000)
#define FAILOVER (2000 * MS)
#define NODES    8u

struct sent {
    uint32_t to;
    uint64_t at;
    uint8_t *bytes;
    struct arena arena;
    struct message message;
};

struct manager {
    struct sim_disk *disk;
    struct sim *sim;
    struct env *env;
    struct store *store;
    struct replica_manager *manager;
    struct store_identity identity;
    struct contract contract;
    uint32_t record_bytes, answers, leases; /* see rm_options */
    struct lone_guard guard;
    bool has_clone; /* else the primary has proposed the views of manager_view that name it */
    struct net net;
    struct arena arena;
    struct sent *sent;
    uint32_t sent_count, sent_room, answered;
    uint64_t session, other; /* of AGENT, of OTHER (manager_open) */

    /* other nodes: who answers heartbeats, who takes records, up to where they have them */
    bool alive[NODES], takes[NODES];
    struct stamp has[NODES];
    uint64_t life[NODES]; /* of `durable = synced` */
    bool stuck[NODES];    /* its disk stands still: only this much is durable */
    struct stamp durable[NODES];
    enum store_space space[NODES]; /* on its disk */
    struct env_space disks[NODES];

    /* the registry: the view, and the revision of incarnation/1 */
    struct registry registry;
    char key[REGISTRY_KEY_MAX + 1];
    struct view view; /* number 0: none */
    uint64_t revision;
    struct view_proposer by, proposed_by; /* of `view`, of `proposed` */
    struct registry_item item;
    struct arena item_arena;
    struct registry_watch *watch;
    uint64_t node_revision;
    struct registry_read *read;
    struct registry_change *change;
    struct env_timer read_timer, change_timer;
    struct view proposed;     /* the last that was asked for; number 0: none */
    bool conditional, fenced; /* it depends on the view; on incarnation/1 */
    uint64_t condition, node_condition;
    bool holds;          /* changes are not answered, and not made */
    bool away;           /* it cannot be read */
    uint32_t complaints; /* lines of its log that say what cannot be done */
};

/* The node makes the volume and is the only member; an agent has a session. */
void manager_new(struct manager *m);
/* The same, with any contract. */
void manager_new_with(struct manager *m, const struct contract *contract);
/* The same, with `isolate`. */
void manager_new_isolating(struct manager *m, enum contract_isolate isolate);
/* The same; transactions that change more than this take effect in steps, and write ahead. */
void manager_new_writing_ahead(struct manager *m, uint32_t record_bytes);
/* The same, with `durable = synced`. */
void manager_new_synced(struct manager *m);
/* The same, with `server = stateless`, and so many answers that are kept (0: as usual). */
void manager_new_stateless(struct manager *m, uint32_t answers);
/* The same; a client may have so many leases, and answers changes before they are made. */
void manager_new_leasing(struct manager *m, uint32_t leases);
/* The same, with `replicate = quorum`: it is the only one that votes. */
void manager_new_voting(struct manager *m);
/* The same, with `server = stateful` and leases. */
void manager_new_voting_leasing(struct manager *m);
/* The same, with `replicate = available`. */
void manager_new_reading(struct manager *m);
/* The same, with `replicate = active`. */
void manager_new_hosting(struct manager *m);
/* The same, with `sync = weak`; the agent answers changes before they are made. */
void manager_new_syncing(struct manager *m);
/* The same, with `snapshots = hourly*N`. */
void manager_new_keeping(struct manager *m, uint32_t hourly);
/* The same, with `apart = yes`. */
void manager_new_apart(struct manager *m);
void manager_free(struct manager *m);
/* The process is killed and starts again. */
void manager_restart(struct manager *m);
/* Virtual time passes; those that are alive answer meanwhile. */
void manager_pass(struct manager *m, uint64_t ns);
/* This view stands in the registry from now on, and the node has heard of it. */
void manager_view(struct manager *m, uint64_t number, uint32_t primary, uint32_t members);
/* incarnation/1 changes, and the node says so. */
void manager_incarnation(struct manager *m, enum fence_cause cause);

/* A message to the node, of its view and volume; number is set when it is 0. */
void manager_give(struct manager *m, uint32_t from, struct message *message);
/* The newest message of this kind to `to`, or NULL. */
const struct message *manager_got(const struct manager *m, uint32_t to, enum message_kind kind);
void manager_forget(struct manager *m); /* what was sent so far */
/* AGENT gives back what it was asked for last. */
void manager_give_back(struct manager *m);

/* A session for this agent, which answers changes before they are made, or does not. */
uint64_t manager_open(struct manager *m, uint32_t agent, bool behind);
/* The agent's request: sent once more with the same slot and serial when it is called again. */
struct asked {
    uint32_t slot;
    uint64_t serial, number; /* number 0: as the node has it */
    struct fs_op op;
    bool caches; /* it keeps what it is supplied with */
    bool other;  /* from OTHER */
    bool durable;
    struct message_behind behind;
};
void manager_ask(struct manager *m, const struct asked *asked);
/* The answer that came since manager_forget; false: none. */
bool manager_reply(const struct manager *m, const struct asked *asked, struct message *out);
/* Asks and waits: its err, which has to come. `out` may be NULL. */
enum err manager_do(struct manager *m, const struct asked *asked, struct message *out);

/* transaction_test.c: transactions of many operations; the number of failures. */
int transactions_run(void);
/* past_test.c: the volume as it was; copying_test.c, memory_test.c: likewise. */
int pasts_run(void);
int copying_run(void);
int memory_run(void);
int stateless_run(void);
int removing_run(void);
int stopping_run(void);
int voting_run(void);
int reader_run(void);
int guests_run(void);
int keeping_run(void);
int hosted_run(void);
int closed_run(void);
int turns_run(void);
int told_run(void);
int sick_member_run(void);
int starvation_run(void);
int fence_run(void);
int outbid_run(void);
int holdings_run(void);
int view_change_run(void);
int oplog_run(void);
int horizon_run(void);

#endif
