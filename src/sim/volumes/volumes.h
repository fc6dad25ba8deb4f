/* SPDX-License-Identifier: MIT
 *
 * volumes.h: what the files of the system "volumes" share: several replicated volumes
 * (sim/cluster), each on nodes of its own, with one registry, and clients whose transactions go
 * over all of them.
 *
 * Definitions
 *   home   of a key: the volume that has its file
 *
 * Law
 *   V1  A transaction of several acts is one of core/client/transaction/joint.h; one of a single
 *       act goes the way that it goes in the system "primary".
 *   V2  A client may die at any moment of its commit, and comes back as another, with new sessions.
 *       What became of the transaction it does not know.
 */
#ifndef PACTFS_SIM_VOLUMES_H
#define PACTFS_SIM_VOLUMES_H

#include "core/client/transaction/joint.h"
#include "sim/cluster/cluster.h"

#define VOLUMES_MAX 4u

struct volumes;

/* One try of a transaction; it may outlive its answer. */
struct attempt {
    struct joint joint; /* comes first */
    struct attempt *next, **link;
    struct volumes_client *client;
};

struct volumes_client {
    struct deed deed; /* comes first */
    struct env_timer arrival, death;
    struct volumes *volumes;
    struct attempt *attempt; /* the last one, or NULL */
    uint32_t number, tries;
    bool busy;
};

struct volumes {
    struct system system; /* comes first */
    struct cluster *clusters[VOLUMES_MAX];
    struct sim_registry *registry;
    uint32_t count, nodes; /* nodes: of each */
    bool three_phase;
    uint64_t lost_per_mille; /* commits in which the client dies */
    uint32_t die_in;         /* enum joint_phase: client 0 dies there, once; 0: chance decides */
    uint64_t first_away_ns;  /* then the nodes of the first volume are away for so long, too */
    struct env_timer back;
    uint64_t doubted, doubt_since; /* the transaction that was under way; 0: none */
    uint32_t takers;               /* volumes that it had used */
    uint64_t txns;
    struct attempt *attempts;
    struct volumes_client clients[SCENARIO_CLIENTS_MAX];
};

static inline struct cluster *volumes_home(const struct volumes *volumes, uint32_t key)
{
    return volumes->clusters[key % volumes->count];
}

/* --- volumes_client.c --- */

void volumes_submit(struct system *system, uint32_t client, uint32_t txn, bool durable);
/* After each step: has the moment come at which client 0 is to die? */
void volumes_stepped(struct volumes *volumes);
/* Every transaction that is under way ends; the agents have given up. */
void volumes_give_up(struct volumes *volumes);
void volumes_free_clients(struct volumes *volumes);

#endif
