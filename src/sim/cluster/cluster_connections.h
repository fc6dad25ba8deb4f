/* SPDX-License-Identifier: MIT
 *
 * cluster_connections.h: connections that break, and say so. The simulated network only carries
 * messages. A real transport also tells nodes and clients that a peer's connection has ended, and
 * they take other paths then. The news comes at once, late or never.
 */
#ifndef PACTFS_SIM_CLUSTER_CONNECTIONS_H
#define PACTFS_SIM_CLUSTER_CONNECTIONS_H

#include <stdint.h>

struct cluster;
struct cluster_node;

/* The node's process has ended. With the option `resets`, the others may hear of that. */
void connections_close(struct cluster_node *node);
/* The fault `disconnect`: one of the node's connections breaks, or all do, and their messages are
 * lost. Both ends hear of it. */
void connections_break(struct cluster_node *node, uint32_t strength);
/* After all processes have stopped. */
void connections_end(struct cluster *cluster);

#endif
