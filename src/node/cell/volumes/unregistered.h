/* SPDX-License-Identifier: MIT
 *
 * unregistered.h: a replica whose volume the registry does not know.
 *
 *     the registry has purged/UUID                   -> it was purged while this node was away
 *     the registry was rescued, or had the volume    -> the registry went back in time: the volume
 *     when this node last saw it                        is registered again
 *     otherwise                                      -> quarantine
 */
#ifndef PACTFS_NODE_CELL_UNREGISTERED_H
#define PACTFS_NODE_CELL_UNREGISTERED_H

#include "node/cell/volumes/host.h"

/* Once a second while the volume is gone. The host must live while host->unregistered.busy. */
enum replica_fate unregistered_tick(struct host *host);

#endif
