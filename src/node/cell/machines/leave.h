/* SPDX-License-Identifier: MIT
 *
 * leave.h: the requests by which a node leaves the cell, and the effects that
 * core/cell/departure.h needs.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_LEAVE_H
#define PACTFS_NODE_CELL_MACHINES_LEAVE_H

#include "node/cell/ask.h"

/* "leave" {node}: answers {left} when the node has gone, or after a while. */
void request_leave(struct ask *ask);
/* "leave-cancel" {node} */
void request_leave_cancel(struct ask *ask);

/* As plane_ops.retire. */
void leave_retire(struct plane *plane, uint32_t node);
/* This node has left, and stops: first whoever asked for that here is told. */
void leave_over(struct cell *cell);

#endif
