/* SPDX-License-Identifier: MIT
 *
 * seen_file.h: what the mounts of a volume whose replicas answer alone have seen of it
 * (core/client/routing/seen.h), kept in the home of this machine: so a program that goes on after a
 * remount finds all that it had seen.
 */
#ifndef PACTFS_NODE_CLIENT_SEEN_FILE_H
#define PACTFS_NODE_CLIENT_SEEN_FILE_H

#include "core/base/bytes.h"

struct connection;

/* What was seen before; memory of the connection's arena. */
struct bytes seen_file_read(struct connection *connection);
/* Writes down what was seen since, once a second at most; `now` UINT64_MAX: at once. */
void seen_file_write(struct connection *connection, uint64_t now);

#endif
