/* SPDX-License-Identifier: MIT
 *
 * groups.h: the node's process groups (core/multicast/groups/groups.h), and the sockets of their
 * programs.
 *
 * A program sends {"request": "group", "name", "order"?, "history"?, "safe"?, "force"?, "keep"?,
 * "buffer"?} on the control socket. After the answer {"ok": true}, that connection carries the
 * frames of core/multicast/groups/frame.h.
 */
#ifndef PACTFS_NODE_CELL_GROUPS_H
#define PACTFS_NODE_CELL_GROUPS_H

#include "node/cell/ask.h"

void request_group(struct ask *ask);
/* The payload of a MESSAGE_MULTICAST. */
void cell_groups_deliver(struct cell *cell, uint32_t from, struct bytes packet);
void cell_groups_stop(struct cell *cell);

#endif
