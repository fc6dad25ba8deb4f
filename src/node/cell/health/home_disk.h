/* SPDX-License-Identifier: MIT
 *
 * home_disk.h: notices that the disk of the node's home refuses writes. The node announces that
 * with its liveness, and gets no new replicas meanwhile. A full disk is reported as such instead.
 */
#ifndef PACTFS_NODE_CELL_HEALTH_HOME_DISK_H
#define PACTFS_NODE_CELL_HEALTH_HOME_DISK_H

#include "node/cell/cell_private.h"

/* Once a second: probes the disk on a worker thread, and sets cell->home_disk.read_only. */
void home_disk_tick(struct cell *cell);
/* Of any node, as far as this one knows. */
bool node_read_only(const struct cell *cell, uint32_t number);

#endif
