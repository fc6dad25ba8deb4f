/* SPDX-License-Identifier: MIT
 *
 * cluster_data_nodes.h: nodes that run nothing but a chunk server, and the faults that strike
 * chunks: a node or a whole rack fails, with or without its disks; a node drains; a copy is damaged
 * or disappears. Node i, counting the replicas' nodes first, stands in rack i % racks.
 *
 * Options  data-nodes       how many there are
 *          racks            the failure domains; 0: each node is one
 *          chunk-faults-ms  one such fault strikes in this time, on average
 */
#ifndef PACTFS_SIM_CLUSTER_DATA_NODES_H
#define PACTFS_SIM_CLUSTER_DATA_NODES_H

#include "core/chunk/keeper.h"
#include "sim/sim.h"

struct cluster;
struct data_nodes;

struct data_nodes *data_nodes_new(struct cluster *cluster);
void data_nodes_begin_faults(struct data_nodes *all);
/* No fault follows; every node runs and takes chunks. */
void data_nodes_heal(struct data_nodes *all);
void data_nodes_free(struct data_nodes *all);

/* These count the replicas' nodes, too. */
uint32_t data_nodes_total(const struct data_nodes *all);
uint32_t data_nodes_number(const struct data_nodes *all, uint32_t index);
struct sim_disk *data_nodes_disk(const struct data_nodes *all, uint32_t number);
uint32_t data_nodes_domain(const struct data_nodes *all, uint32_t number);
void data_nodes_list(const struct data_nodes *all, struct chunk_servers *out);

#endif
