/* SPDX-License-Identifier: MIT
 *
 * cluster_chunks.h: a volume with data = chunks. Every node runs a chunk server. The limits are
 * small, so that all files migrate, many times in a run. Without chunks these calls do nothing.
 *
 * Options  chunks           copies of a chunk; it gives the volume data = chunks
 *          chunks-least     of a new one while too few nodes answer; by default as many
 *          chunks-after-ms  the volume lives for so long before that is switched on
 *          and those of cluster_appenders.h, cluster_data_nodes.h and cluster_cold.h
 */
#ifndef PACTFS_SIM_CLUSTER_CHUNKS_H
#define PACTFS_SIM_CLUSTER_CHUNKS_H

#include "core/chunk/keeper.h"
#include "sim/run/system.h"

struct cluster;
struct cluster_node;

/* A sentence if the scenario's options for chunks are not legal; else NULL. */
const char *cluster_chunks_refuses(const struct scenario *scenario);

void cluster_chunks_new(struct cluster *cluster);   /* before the nodes start */
void cluster_chunks_begin(struct cluster *cluster); /* the agents are there */
void cluster_chunks_end(struct cluster *cluster);   /* before they end */
void cluster_chunks_free(struct cluster *cluster);  /* after the nodes */

/* The node's process starts its server; the result is for rm_options. */
const struct chunk_site *cluster_chunks_start(struct cluster_node *node, struct net *net);
void cluster_chunks_bury(struct cluster_node *node);
/* A message arrives at any node: see append_watch.h. */
void cluster_chunks_watch(struct cluster *cluster, uint32_t to, const struct message *message);
/* False: it is no request to a chunk server. */
bool cluster_chunks_deliver(struct cluster_node *node, uint32_t from,
                            const struct message *message);

/* Between two times at which every chunk has all its copies, fewer failure domains may lose data
 * than a chunk has copies at least. */
bool cluster_chunks_may_lose(struct cluster *cluster);
/* One is about to. False: it may not. */
bool cluster_chunks_harm(struct cluster *cluster);
void cluster_chunks_lost(struct cluster_node *node);

/* At rest all data has migrated, dead chunks are collected, and the disks have exactly the copies
 * that the records list: whole, in different domains. False: run_broken says why not. */
bool cluster_chunks_inspect(struct cluster *cluster);

#endif
