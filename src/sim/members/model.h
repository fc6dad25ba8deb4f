/* SPDX-License-Identifier: MIT
 *
 * model.h: machines that run the controller of core/cell/members.h (machine.c) against a model of
 * etcd's membership (etcd.c). The model has no log: a change commits at once if a leader exists.
 *
 * Promises
 *   majority  No change of the members takes the majority away, unless a fault struck after the
 *             probe that the change rests on. The second voter is exempt: two need each other.
 *   data      No member starts without its data, and the data of no listed member is discarded.
 *   progress  After the faults, three voters work and are recorded, and all departures are over.
 *   stalls    If the registry has had a leader, and lacked a member under the same faults for 30 s,
 *             a node has a wait. It blames a node that is at fault.
 */
#ifndef PACTFS_SIM_MEMBERS_MODEL_H
#define PACTFS_SIM_MEMBERS_MODEL_H

#include "core/cell/members.h"
#include "sim/run/system.h"

#define MODEL_NODES_MAX 12u
#define MODEL_VERSION   305u
#define MODEL_MS        UINT64_C(1000000)

struct model_list {
    struct members_entry entries[MEMBERS_MAX];
    bool moved[MEMBERS_MAX]; /* its machine has another address than the list says */
    uint32_t count;
};

struct model_record {
    struct members_node node; /* number 0: it has left */
    uint64_t revision;
};

struct machine {
    struct model *model;
    uint32_t number; /* from 1; in the network, one less */
    struct sim_disk *disk;
    struct chance chance;
    uint32_t version;
    bool destroyed;      /* it never starts again */
    bool firewalled;     /* its etcd reaches no peer */
    bool hidden;         /* its etcd reaches its peers, but no other machine reaches it */
    uint64_t renewed_ns; /* its lease */
    /* etcd */
    uint64_t data; /* the member whose data it has; 0: none */
    bool corrupt;
    struct model_list known; /* the list that its member answers with */
    bool supervised, running;
    /* the node's process */
    struct env *env; /* NULL: down */
    struct env_timer tick, step, reply, launch;
    struct members_state state;
    struct members_action action;
    bool acting, answered;
    uint32_t expel;
    struct model_list list, arriving;
    uint64_t probed_faults; /* model_faults at the last probe */
    struct model_record records[MODEL_NODES_MAX];
    bool records_known;
};

struct model {
    struct system system;
    struct env_timer tick;
    struct machine machines[MODEL_NODES_MAX];
    struct model_record records[MODEL_NODES_MAX];
    uint32_t count;
    struct model_list list;
    uint64_t serial;                 /* of members and revisions */
    uint64_t led_ns;                 /* since when there is a leader; 0: there is none */
    uint64_t still_digest, still_ns; /* stalls.c */
    /* clients */
    uint32_t *registers;
    uint32_t waiting[SCENARIO_CLIENTS_MAX]; /* a transaction + 1, or 0 */
};

/* --- etcd.c --- */
struct members_entry *model_entry(struct model *model, uint32_t node); /* or NULL */
bool model_has_leader(struct model *model);
/* Can this machine commit a change? */
bool model_serves(struct model *model, const struct machine *client);
bool model_works(struct model *model, const struct members_entry *entry);
/* Differs whenever the running processes or the cut links do. */
uint64_t model_faults(struct model *model);
/* Members catch up and announce themselves, and leases expire. */
void model_advance(struct model *model);
/* False: no member answers. */
bool model_list(struct model *model, struct machine *client, bool probes, struct model_list *out);
/* Adds, updates, promotes or removes as client->action says. False: refused. */
bool model_change(struct model *model, struct machine *client);

/* --- stalls.c --- */
void model_check_stalls(struct model *model);

/* --- machine.c --- */
void model_machine_start(struct machine *machine);
void model_machine_stop(struct machine *machine);
/* Its etcd exits, if it runs. */
void model_machine_crash_etcd(struct machine *machine);

#endif
