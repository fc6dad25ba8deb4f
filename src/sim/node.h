/* SPDX-License-Identifier: MIT
 *
 * node.h: what every simulated node with a store has in common: a disk, and a process that starts,
 * looks after its store, and ends in order or dies. Each system embeds it, and adds what runs on
 * the store.
 *
 * Invariants
 *   SND1  Only a node with an env has a store or a manager.
 *   SND2  A process is buried between two events, never from one of its own callbacks. Those set
 *         `restart`, `failed` or `closed`.
 */
#ifndef PACTFS_SIM_NODE_H
#define PACTFS_SIM_NODE_H

#include "core/replica/manager.h"
#include "sim/run/system.h"

#define SIM_NODE_RETRY_NS UINT64_C(100000000) /* from a process's end to the next start */
#define SIM_ERROR_WITHIN  40u /* a disk error strikes one of so many next operations */

struct sim_node;

struct sim_node_ops {
    void (*start)(struct sim_node *node); /* when sim_node_start_later has asked for it */
    /* Abandons the manager and all else that runs on the store. The env has stopped. */
    void (*abandon)(struct sim_node *node);
    /* At each look after an intact store; `draw` is from 0 to 3. May be NULL. */
    void (*tend)(struct sim_node *node, uint32_t draw);
    uint32_t tend_ms; /* the most between two such looks */
};

struct sim_node {
    const struct sim_node_ops *ops;
    struct run *run;
    uint32_t index;         /* its number in transcripts */
    const bool *ever_erred; /* a disk error was asked for, so a store may fail */
    struct sim_disk *disk;
    struct store_options options;
    struct env *env; /* of the living process, or NULL */
    struct store *store;
    struct replica_manager *manager; /* NULL on a local volume */
    bool up;                         /* everything is open */
    bool held;                       /* a fault keeps it down; its end starts it again */
    bool formatted;                  /* the disk has a store */
    bool restart;                    /* the process is to die: its store has failed */
    bool failed;                     /* its manager has called rm_options.failed */
    bool ending, closed;             /* an orderly end is under way; has closed the store */
    bool disk_erred;                 /* since the last power cut */
    bool upkeep_busy;
    struct env_timer start_timer; /* of the clients' env, which outlives the process */
    struct env_timer tend_timer;
    struct store_sync upkeep;
};

/* A line of the transcript. The signature suits sim_log_to and rm_options.say. */
void sim_node_say(void *node, const char *line);

/* --- starting --- */

/* Cancels a later start. False: the node runs or is held, or the run is broken. */
bool sim_node_may_start(struct sim_node *node);
void sim_node_start_later(struct sim_node *node, uint64_t ns);
/* After SIM_NODE_RETRY_NS, and up to as much again. */
void sim_node_start_soon(struct sim_node *node);
/* An env whose disk sometimes answers AGAIN. */
void sim_node_new_env(struct sim_node *node);
/* Some starts after a power cut are cut short too. */
void sim_node_may_cut_start(struct sim_node *node);
/* Makes the store in options.path, unless the disk has one. */
enum err sim_node_format(struct sim_node *node, struct store_error *error);
/* Says why, and buries the process. True: a fault other than damage explains it. */
bool sim_node_start_failed(struct sim_node *node, enum err err, const struct store_error *error);
bool sim_node_is_damage(enum err err);
/* From now on it checkpoints and cleans its store at random times. */
void sim_node_tend_later(struct sim_node *node);

/* --- ending --- */

/* Stops the manager and closes the store; `closed` follows. */
void sim_node_end(struct sim_node *node);
/* Lets go of the process, if there is one. */
void sim_node_bury(struct sim_node *node);
/* The process dies now: by a power cut, or alone. */
void sim_node_die(struct sim_node *node, bool cut, const char *why);
/* After an event. True: its power or its store has failed, and the caller lets it die. */
bool sim_node_is_doomed(const struct sim_node *node);
/* Frees the process and the disk. */
void sim_node_free(struct sim_node *node);

#endif
