/* SPDX-License-Identifier: MIT
 *
 * chunks.h: the node's chunk server, and where a volume's primary may put chunks.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_H
#define PACTFS_NODE_CELL_CHUNKS_H

#include "core/chunk/keeper.h"
#include "node/cell/ask.h"

struct cell_volume;
struct host;

/* A message for the server (chunk_server_takes) that has passed the gate. */
void cell_chunks_deliver(struct cell *cell, uint32_t from, const struct message *message);
/* The transport is about to close. */
void cell_chunks_stop(struct cell *cell);
/* The volume has been deleted for good: its copies go. */
void cell_chunks_purge(struct cell *cell, const struct cell_volume *volume);

/* For the host's replica manager. It follows the volume's contract without a restart. */
struct chunk_site cell_chunks_site(struct host *host);

#endif
