/* SPDX-License-Identifier: MIT
 *
 * dated.h: asks the cell whether a time names a state of the volume. It does not in a period when
 * the clocks were ahead (node/cell/machines/clock.h).
 */
#ifndef PACTFS_NODE_CLIENT_DATED_H
#define PACTFS_NODE_CLIENT_DATED_H

#include "node/client/connection.h"

/* `done` runs once, later. SNAPSHOT_GONE: the time is in such a period; AGAIN: no node can tell
 * now. Nodes up to release 0.3 know of no period. */
void dated_check(const struct connection *connection, uint64_t ns,
                 void (*done)(void *ctx, enum err err), void *ctx);

#endif
