/* SPDX-License-Identifier: MIT
 *
 * server.h: a chunk server: it stores copies of chunks for any volume of the cell, on the node's
 * disks. It has no index, no view and no lease, and reads nothing at its start.
 *
 * Invariants
 *   S1  An append or a pull is answered OK only when its frames are durable: here, and on
 *       the rest of its chain.
 *   S2  The writes and deletions of a disk run one job at a time, in the order in which they are
 *       ready. An append overtakes only appends, to join the job of the one that it continues.
 *   S3  A read is answered with verified frames or with an error.
 *   S4  Requests that wait for a disk hold a bounded amount of memory; beyond it the answer is
 *       AGAIN. They delay no request for another disk.
 *   S5  A disk that is not mounted answers IO and no size, never that a copy is missing.
 *   S6  A client, which is no node, may only read and append. Which clients reach a server at all
 *       is for the gate to say (node/cell/gate.h).
 *   S7  A disk that is ahead of its home deletes nothing: the copy goes into quarantine.
 *   S8  No append changes an intact frame, so no client can overwrite what a file or snapshot has.
 */
#ifndef PACTFS_CHUNK_SERVER_H
#define PACTFS_CHUNK_SERVER_H

#include "core/chunk/packet.h"

struct chunk_server;
struct copy_quarantine_ops;

/* `home` is disk 0, a directory that exists; it is copied. Touches no file yet. */
struct chunk_server *chunk_server_new(struct env *env, struct net *net, const char *home);

/* Adds a disk, or changes its state; UNKNOWN removes it. `path` is copied. At most CHUNK_DISKS_MAX
 * are known at a time, and each has its label (copy_file.h). */
void chunk_server_set_disk(struct chunk_server *server, uint32_t number, const char *path,
                           enum chunk_disk_state state);

/* Of a disk that the server has. */
void chunk_server_set_condition(struct chunk_server *server, uint32_t number,
                                struct chunk_disk_condition condition);
/* Before any disk is added. Without it, a copy that is due for quarantine stays where it is. */
void chunk_server_set_quarantine(struct chunk_server *server,
                                 const struct copy_quarantine_ops *ops);

/* Jobs go there instead of to env.submit, with the same rules. A disk has up to CHUNK_DISK_JOBS. */
#define CHUNK_DISK_JOBS 3u
void chunk_server_set_workers(struct chunk_server *server,
                              void (*submit)(void *ctx, uint32_t disk, struct env_job *job),
                              void *ctx);

/* Small reads of the home need no worker from now on (loop_read.h). For a node whose loop depends
 * on that disk anyway; other disks keep their workers, for S4 and S5. */
void chunk_server_read_home_on_loop(struct chunk_server *server);

/* Is it a request to a chunk server, or the answer to one that a chunk server has made? */
bool chunk_server_takes(const struct message *message);
/* Such a message, of a node or a trusted client. */
void chunk_server_deliver(struct chunk_server *server, uint32_t from,
                          const struct message *message);
/* It begins nothing and sends nothing any more, so the net may be closed. */
void chunk_server_stop(struct chunk_server *server);
/* After the env has finished or dropped its jobs. NULL is allowed. */
void chunk_server_free(struct chunk_server *server);

#endif
