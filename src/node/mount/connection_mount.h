/* SPDX-License-Identifier: MIT
 *
 * connection_mount.h: the options of a mount that follow from its connection alone. A process's
 * main mount adds to them, and so do the other volumes of a transaction.
 */
#ifndef PACTFS_NODE_MOUNT_CONNECTION_MOUNT_H
#define PACTFS_NODE_MOUNT_CONNECTION_MOUNT_H

#include "io/fuse/mount.h"
#include "node/client/connection.h"

/* Their `ctx` is the connection. */
struct mount_options connection_mount_options(struct connection *connection);
/* Their `space`. */
void connection_mount_space(void *ctx, struct env_space *out);

#endif
