/* SPDX-License-Identifier: MIT
 *
 * cluster_mounts.h: the machines that mount the volume: their faults and grants, and the judgement
 * on what their programs were told.
 */
#ifndef PACTFS_SIM_CLUSTER_MOUNTS_H
#define PACTFS_SIM_CLUSTER_MOUNTS_H

#include "core/base/hash_table.h"
#include "core/wire/message.h"
#include "sim/scenario/scenario.h"

struct cluster;
struct cluster_agent;
struct cluster_client;

/* Of one machine. */
struct cluster_absence {
    uint32_t outages, downs; /* faults under way: of its network, and of its process */
    uint64_t since, until;   /* the last absence; those that follow closely count as one */
    bool outlasted_grace;    /* ever */
};

struct cluster_mounts {
    struct text scopes;         /* of the restricted machines */
    struct hash_table receipts; /* cluster_receipts.c */
    uint64_t dead_may_hold;     /* the inodes of a tree up to this number; 0: none has died */
};

/* --- cluster_absence.c --- */

/* NULL, or a sentence: why the scenario cannot have its faults of clients. */
const char *absence_refuses(const struct scenario *scenario);
void absence_fault(struct cluster_agent *agent, enum fault_kind kind, bool begins,
                   uint32_t strength);
/* May acknowledged changes be refused, or applied late: of any machine; of this one? */
bool absence_fences(const struct cluster *cluster);
bool absence_excuses(const struct cluster_agent *agent);
/* May a machine that has died keep this inode from being reclaimed? */
bool absence_holds(const struct cluster *cluster, uint64_t ino);

/* --- cluster_grants.c --- */

bool is_restricted(const struct cluster *cluster, uint32_t number);
/* Makes the granted directory the workload's root. False: run_broken says why. */
bool granted_begin(struct cluster *cluster);
/* As the gate of a node does. */
void granted_attach(const struct cluster *cluster, uint32_t from, struct message *message);
void granted_inspect(struct cluster *cluster);

/* --- cluster_receipts.c --- */

/* The client's act has succeeded. */
void receipts_acknowledged(const struct cluster_client *client);
/* A sim_journal_kept of the cluster. */
void receipts_kept(void *ctx, const struct fs_op *op);
void receipts_inspect(struct cluster *cluster);

#endif
