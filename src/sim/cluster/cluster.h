/* SPDX-License-Identifier: MIT
 *
 * cluster.h: what the files of the system "primary" share: a replicated volume, the production code
 * from the agent's remote part to the store of each replica, on simulated disks, a simulated
 * network and a simulated registry.
 *
 * Definitions
 *   node     one replica manager, with a disk of its own; numbers from 1, so that 0 is none
 *   agent    the machine that some of the run's clients share; numbers behind the nodes'
 *   whole    a node that is a member of the view, has lost nothing since it became one, and has no
 *            damage that a scrub has yet to mend
 *   turn     a time during which one node is away, see cluster_turns.c
 *
 * Law
 *   C1  What a client asks for reaches its agent by a timer of the agent's process.
 *   C2  A process dies only between two events. No history says so: nothing that was answered may
 *       be lost, whoever dies.
 *   C3  A store that has failed is ended: by a kill, after which the machine's cache still shows
 *       what a failed sync did not make durable, or by the power.
 *   C4  A disk is lost, and a bit flipped, only where another node is whole, whichever view stands
 *       in the end: what no replica has cannot be had back.
 */
#ifndef PACTFS_SIM_CLUSTER_H
#define PACTFS_SIM_CLUSTER_H

#include "core/client/stack.h"
#include "core/client/transaction/isolated.h"
#include "core/replica/manager.h"
#include "sim/acts/acts.h"
#include "sim/acts/share.h"
#include "sim/cluster/cluster_accidents.h"
#include "sim/cluster/cluster_chunks.h"
#include "sim/cluster/cluster_hoard.h"
#include "sim/cluster/cluster_mounts.h"
#include "sim/cluster/cluster_rot.h"
#include "sim/cluster/cluster_timelines.h"
#include "sim/cluster/cluster_turns.h"
#include "sim/cluster/home.h"
#include "sim/mount/journal.h"
#include "sim/mount/mount.h"
#include "sim/node.h"
#include "sim/registry/registry.h"
#include "sim/run/system.h"

#define CLUSTER_FIRST 1u /* number of the first node */
#define CLUSTER_PATH  "/volume"
#define GRANTED       "granted" /* the directory of restricted agents */

struct cluster;

struct cluster_node {
    struct sim_node base; /* first */
    struct cluster *cluster;
    uint32_t number;
    struct sim_disk *old; /* its disk as it was once; or NULL */
    struct sim_home home;
    struct arena arena;  /* of the message that is delivered */
    bool in_accident;    /* an accident keeps it down, or paused */
    bool lost;           /* it has lost what it stored, and has not been seen whole again */
    uint32_t hand_overs; /* that were asked for, and have not ended */
    bool retires;        /* an orderly end is the replica's; the process stays */
    bool disposed;       /* its guard has let the replica go */
    uint32_t registry_fault, registry_cut; /* bits: 1: the way there, 2: back */
    bool registry_held;                    /* the fault registry-delay */
    uint64_t last_orphan;                  /* that the final inspection has found here; or 0 */
    struct hoard_net hoard_net;
    struct cluster_rot rot;
    struct rate_limit repair_rate;
    bool rotten;        /* a bit has flipped, and no scrub has found all clean since */
    bool witness;       /* it votes, and has no data */
    bool torn;          /* as its last life ended, or is: it copies the volume */
    uint64_t restarted; /* when its latest process began; 0: it is the first */
};

/* A client machine. While its process is dead, the stack is closed. */
struct cluster_agent {
    struct cluster *cluster;
    uint32_t number; /* in the network */
    struct env *env;
    struct net *net;
    struct client_stack stack;
    struct cluster_hoard hoard;
    struct share *share; /* or NULL */
    struct arena arena;
    struct sim_mount *mount; /* or NULL: see agents_mount */
    struct sim_journal journal;
    struct cluster_absence absence;
    uint64_t stale_until_ns;        /* its clock has stood still, so its cache may be old */
    struct cluster_client *waiting; /* for room */
    bool room_asked;
    uint32_t forks;  /* that it has found: core/client/session/position.h */
    uint32_t losses; /* of changes that it had answered; the next fsync would report them */
};

struct cluster_client {
    struct deed deed; /* comes first */
    struct env_timer arrival;
    struct cluster *cluster;
    struct cluster_agent *agent;
    struct cluster_client *next; /* of those that wait for room */
    struct isolated isolated;    /* a transaction of several acts */
    uint32_t program;            /* its process group, which ends at an I/O error */
    uint32_t forks;              /* its agent's, when the transaction was submitted */
    uint32_t attempts;           /* how often it was aborted */
    bool busy, durable;          /* its transaction is under way; answered when it is durable */
    bool begun;                  /* the agent has the request */
    bool outlived_loss;          /* meanwhile its agent has lost a change that it had answered */
};

extern const struct rm_ops cluster_sole; /* cluster_sole.c: for nodes = 1 */

struct cluster_locks;

/* Where in the world a cluster is: several may share it, each with a volume. */
struct cluster_place {
    uint32_t first, nodes;         /* the number of its first node; how many */
    uint32_t first_agent;          /* the number of its first agent */
    struct sim_registry *registry; /* of all; NULL: of its own */
    enum contract_isolate isolate;
    const struct rm_ops *manager; /* NULL: the contract's */
    void *owner;                  /* for that */
    /* Not NULL: the cluster has neither a volume nor agents, and this volume may move there. */
    const struct store_identity *awaits;
};

struct cluster {
    struct system system; /* comes first */
    struct cluster_place place;
    struct acts acts;
    struct store_identity identity;
    struct contract contract;
    struct volume_options options; /* as production derives them from it */
    struct sim_registry *registry;
    uint32_t node_count, agent_count, restricted, bound;
    struct cluster_node nodes[SCENARIO_NODES_MAX];
    struct cluster_agent agents[SCENARIO_CLIENTS_MAX];
    struct cluster_client clients[SCENARIO_CLIENTS_MAX];
    uint32_t assigned[GROUP_MAX];
    uint32_t programs;                 /* so far */
    uint32_t outages;                  /* of the registry, that have not ended */
    uint64_t view_before_restore;      /* an earlier view does not say who has all changes */
    bool ever_erred, ever_rotted;      /* a disk error was asked for; a bit was flipped */
    bool was_forced;                   /* a standby was promoted by force */
    bool founded, found_again, fences; /* fences: who is away may lose what it has answered */
    uint64_t messages;                 /* 1: are in the transcript; 2: heartbeats, too */
    bool inside, gave_up, sole; /* the registry is in the network; it is over; cluster_sole */
    bool fsyncs;                /* a change that is to be durable is followed by a sync */
    uint64_t patience_ns;       /* of the agents; 0: the contract's */
    uint64_t inos, isolated;    /* numbers given to trees; transactions of several acts so far */
    const char *unrest;         /* why it was not at rest, when that was asked last */
    const bool *own_over;       /* see cluster_do */
    struct sim_homes homes;
    struct cluster_turns turns;
    struct cluster_places places;
    struct cluster_resize resize;
    struct cluster_away away;
    struct cluster_mounts mounts;
    struct cluster_locks *locks;             /* see cluster_locks.c; NULL: none */
    struct cluster_past *past;               /* see cluster_past.h, likewise */
    struct cluster_chunks *chunks;           /* see cluster_chunks.h, likewise */
    struct savers *savers;                   /* see cluster_savers.h, likewise */
    struct lock_files *lock_files;           /* see cluster_lock_files.h, likewise */
    struct observers *observers;             /* see cluster_watchers.h, likewise */
    struct cluster_limits *limits;           /* see cluster_limits.c, likewise */
    struct cluster_tolerance *tolerance;     /* see cluster_tolerance.h, likewise */
    struct cluster_rescues *rescues;         /* likewise */
    struct cluster_accidents *accidents;     /* likewise */
    struct cluster_timelines *timelines;     /* likewise */
    struct guests *guests;                   /* likewise */
    struct cluster_connections *connections; /* likewise */
    struct observer *observer;               /* see sim/observer/observer.h, likewise */
    struct barrier_probe *barrier;           /* likewise */
    struct workstations *workstations;       /* likewise */
};

static inline struct cluster *cluster_of(struct system *system)
{
    return (struct cluster *)(void *)system;
}

static inline struct run *cluster_run(const struct cluster *cluster)
{
    return cluster->system.run;
}

static inline struct env *cluster_env(const struct cluster *cluster)
{
    return sim_env(cluster_run(cluster)->sim);
}

/* NULL: run_broken says why. Ended by system_primary.free. */
struct cluster *cluster_new(struct run *run, const struct cluster_place *place);

/* --- cluster_node.c: the life of a node --- */

extern const struct home_ops node_home_ops;
void node_begin(struct cluster *cluster, uint32_t index);
/* `copy` gets the number and a copy of the disk, and is down. */
void node_copy(const struct cluster_node *node, struct cluster_node *copy);
void node_free(struct cluster_node *node);
/* Starts the node, unless it is up; when it cannot now, it tries again by itself. */
void node_start(struct cluster_node *node);
/* The process dies now: by the power, or (cut is false) alone. */
void node_die(struct cluster_node *node, bool cut, const char *why);
/* It ends in order: hands over, closes its store. */
void node_end(struct cluster_node *node);
/* The disk is empty from now on; the process is gone. */
void node_lose(struct cluster_node *node, const char *why);
/* After each event: what died in it is buried. */
void node_stepped(struct cluster_node *node);
/* A process that only opens the store, which is made when there is none. */
enum err node_open_store(struct cluster_node *node, struct store_error *error);

/* --- cluster_view.c: the view as seen from outside --- */

/* As the registry has it; false: there is none. */
bool cluster_view(const struct cluster *cluster, struct view *view);
/* Updates `torn`. Call it before a node's process ends, too. */
void cluster_note_torn(struct cluster_node *node);
/* C4: whether another node than this one is whole. */
bool cluster_has_other(struct cluster *cluster, const struct cluster_node *node);
/* The node that serves as the primary, or NULL. */
struct cluster_node *cluster_primary(struct cluster *cluster);
/* Asks the primary to hand over to that node; to any other, if that is the primary. */
void node_hand_over(struct cluster_node *node, uint32_t to); /* 0: to any member */
void cluster_hand_over(struct cluster *cluster, uint32_t to);
/* All nodes are in the view, have the same last record, and nothing is under way. Else a sentence
 * says why not. */
const char *cluster_unrest(struct cluster *cluster);
const char *cluster_replicas_unrest(struct cluster *cluster); /* whatever the agents do */
/* A line of the transcript for a message that arrives, under the option `messages`. */
void cluster_trace(const struct cluster *cluster, uint32_t to, uint32_t from,
                   const struct message *message);
/* Who does not reach the registry: by a fault; and, where its members are in the network
 * (`inside`), who is cut off from most of them. */
void cluster_registry_cuts(struct cluster *cluster);
/* Steps the world until wanted(cluster), at most for `ns`. */
bool cluster_wait(struct cluster *cluster, bool (*wanted)(struct cluster *cluster), uint64_t ns);

/* --- cluster_agent.c --- */

/* False: the clients run transactions, and so use libpactfs without a kernel. */
bool agents_mount(const struct scenario *scenario);
void agent_begin(struct cluster *cluster, uint32_t index);
void agent_end(struct cluster_agent *agent);
/* It gets a new kernel; its process starts; that dies. */
void agent_boot(struct cluster_agent *agent);
void agent_start(struct cluster_agent *agent);
void agent_kill(struct cluster_agent *agent);
struct executor *agent_executor(struct cluster_agent *agent);
/* Runs a request of the system's own to its end, past the kernel: of this agent, or the first. */
enum err agent_do(struct cluster_agent *agent, struct request *request);
enum err cluster_do(void *cluster, struct request *request);

/* --- cluster_client.c --- */

void cluster_submit(struct system *system, uint32_t client, uint32_t txn, bool durable);
void client_end(struct cluster_client *client, enum outcome outcome);
/* An error that something explains. */
bool client_expects(const struct cluster_client *client, enum err err);
/* Ends every transaction that is under way. */
void cluster_give_up(struct system *system);
/* The agent's clients: those that wait for room begin; their calls end without an answer; their
 * unsynced changes are in doubt. */
void programs_admit(void *ctx);
void programs_abandon(struct cluster_agent *agent);
void programs_lose(struct cluster_agent *agent);

/* --- cluster_transaction.c: transactions of several acts --- */

bool client_isolates(const struct cluster_client *client);
void client_begin_isolated(struct cluster_client *client);

/* --- cluster_locks.c --- */

void locks_begin_all(struct cluster *cluster);
/* The faults have ended: the programs give back what they have, and ask for no more. */
void locks_heal(struct cluster *cluster);
const char *locks_unrest(const struct cluster *cluster); /* NULL: nobody holds or wants anything */
void locks_end_all(struct cluster *cluster);

/* --- cluster_limits.c --- */
void limits_begin(struct cluster *cluster);
const char *limits_unrest(struct cluster *cluster); /* NULL: all that limits are about is counted */
void limits_end(struct cluster *cluster);

/* --- cluster_inspect.c --- */

void cluster_inspect(struct system *system);
/* Breaks the promise `leases` if the agent would answer with anything else than the store has. */
void agent_check_cache(struct cluster_agent *agent, struct store *store);

#endif
