/* SPDX-License-Identifier: MIT
 *
 * cluster_hoard.h: with `apart = yes`, every agent but the first hoards the volume on a disk of its
 * own, and goes on with that while it is disconnected. Workloads with locks, transactions or a tree
 * run without hoards: their checkers assume one order of all changes.
 */
#ifndef PACTFS_SIM_CLUSTER_HOARD_H
#define PACTFS_SIM_CLUSTER_HOARD_H

#include "core/client/executor.h"
#include "core/env/net.h"

struct cluster;
struct cluster_agent;
struct cluster_node;

struct cluster_hoard {
    struct sim_disk *disk; /* NULL: the agent has none */
    struct store *store;
    struct env_timer tick;
    struct executor executor;
};

/* A primary knows a hoard from a replica by its number, which no node can have. */
struct hoard_net {
    struct net net, *inner;
    void (*deliver)(void *ctx, uint32_t from, struct bytes message);
    void *ctx;
};

bool cluster_hoards(const struct cluster *cluster);
/* The node's network: `inner`, or one that gives agents such numbers. */
struct net *hoard_net(struct cluster_node *node, struct net *inner);

/* The agent's stack is open, and its process has hoard.disk. */
void hoard_begin(struct cluster_agent *agent);
/* Its stack has been abandoned. */
void hoard_end(struct cluster_agent *agent);
/* It has no hoard; or it is connected, and the hoard is up to date. */
bool hoard_rests(const struct cluster_agent *agent);

#endif
