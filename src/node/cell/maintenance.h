/* SPDX-License-Identifier: MIT
 *
 * maintenance.h: what a node does by itself, once a second.
 *
 *     every node            says that it runs; its part in the registry; stores that are not needed
 *                           any more; its certificates
 *     a volume's primary    its replicas follow the contract and the nodes (placement.h)
 *     the leader            nodes that have left, deleted volumes, invitations that have expired;
 *                           tells nodes that are away where the cell is
 */
#ifndef PACTFS_NODE_CELL_MAINTENANCE_H
#define PACTFS_NODE_CELL_MAINTENANCE_H

#include "node/cell/cell_private.h"

void maintenance_begin(struct cell *cell);
void maintenance_end(struct cell *cell);
/* Corrects this node's record in the registry now, and not at the next tick. */
void maintenance_refresh(struct cell *cell);

/* The nodes as placement.h wants them, for a volume with that contract; returns how many. */
uint32_t nodes_for_placement(const struct cell *cell, const struct contract *contract,
                             struct placement_node nodes[CELL_NODES_MAX]);

/* assignment.c */
#define ASSIGNMENT_ROOM_EXTRA (UINT64_C(64) << 20) /* bytes, beside what a volume needs now */
void assignment_tick(struct cell *cell);
/* leader.c */
void leader_tick(struct cell *cell);
/* This node has left, and stops: first whoever asked for that here is told. */
void leave_over(struct cell *cell);
/* renewal.c */
void renewal_tick(struct cell *cell);
void renewal_list(struct cell *cell);
/* Before the node speaks to anybody. CERTIFICATE with a sentence: its own has expired. */
enum err renewal_begin(struct cell *cell, struct store_error *error);

#endif
