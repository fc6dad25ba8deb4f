/* SPDX-License-Identifier: MIT
 *
 * maintenance.h: what a node does by itself, once a second.
 *
 *     every node    says that it runs; runs the controllers of core/cell/plane.h; its part in the
 *                   registry; stores that are not needed any more; its certificates
 *     the leader    invitations that have expired; tells nodes that are away where the cell is
 */
#ifndef PACTFS_NODE_CELL_MAINTENANCE_H
#define PACTFS_NODE_CELL_MAINTENANCE_H

#include "node/cell/cell_private.h"

void maintenance_begin(struct cell *cell);
void maintenance_end(struct cell *cell);

/* renewal.c */
void renewal_tick(struct cell *cell);
void renewal_list(struct cell *cell);
/* Before the node speaks to anybody. CERTIFICATE with a sentence: its own has expired. */
enum err renewal_begin(struct cell *cell, struct store_error *error);

#endif
