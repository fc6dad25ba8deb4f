/* SPDX-License-Identifier: MIT
 *
 * description.h: a client describes itself to a node that asks (node/cell/volumes/roster.h).
 */
#ifndef PACTFS_NODE_CLIENT_DESCRIPTION_H
#define PACTFS_NODE_CLIENT_DESCRIPTION_H

#include <stdint.h>

struct connection;

void description_send(struct connection *connection, uint32_t node);

#endif
