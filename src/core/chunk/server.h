/* SPDX-License-Identifier: MIT
 *
 * server.h: a chunk server: it stores copies of chunks for any volume of the cell. It has no index,
 * no view and no lease, and reads nothing at its start.
 *
 * Invariants
 *   S1  An append is answered OK only when its frames are durable.
 *   S2  Appends and deletions run one at a time, in the order of their arrival.
 *   S3  A read is answered with verified frames or with an error.
 *   S4  Requests that wait hold a bounded amount of memory; beyond it the answer is AGAIN.
 */
#ifndef PACTFS_CHUNK_SERVER_H
#define PACTFS_CHUNK_SERVER_H

#include "core/wire/message.h"

struct chunk_server;

/* `disk` is a directory that exists; it is copied. Touches no file yet. */
struct chunk_server *chunk_server_new(struct env *env, struct net *net, const char *disk);
/* A MESSAGE_CHUNK_REQUEST of a node. */
void chunk_server_deliver(struct chunk_server *server, uint32_t from,
                          const struct message *message);
/* It begins nothing and sends nothing any more, so the net may be closed. */
void chunk_server_stop(struct chunk_server *server);
/* After the env has finished or dropped its jobs. NULL is allowed. */
void chunk_server_free(struct chunk_server *server);

#endif
