/* SPDX-License-Identifier: MIT
 *
 * lost.h: what a running node does to find the cell again, and to be found (discovery.h).
 */
#ifndef PACTFS_NODE_CELL_LOST_H
#define PACTFS_NODE_CELL_LOST_H

#include "node/cell/cell_private.h"

struct lost;

struct lost *lost_new(struct cell *cell);
/* The registry has listed the nodes, and still answers. */
bool registry_in_reach(const struct cell *cell);
/* Once a second. */
void lost_tick(struct lost *lost);
/* Why the cell is not found, and what to do; "" when it is, or may be yet. */
const char *lost_trouble(const struct lost *lost);

/* nodes.c: what another node says of the cell's nodes, while the registry cannot (N1). */
void nodes_learn(struct cell *cell, const struct cell_file *found);
/* The same for the address of one node that is known. */
void nodes_learn_address(struct cell *cell, uint32_t number, const char *address);

#endif
