/* SPDX-License-Identifier: MIT
 *
 * plane_host.h: connects the control plane (core/cell/plane.h) to this process. It decides nothing.
 */
#ifndef PACTFS_NODE_CELL_PLANE_HOST_H
#define PACTFS_NODE_CELL_PLANE_HOST_H

struct cell;

/* Once the registry is open. */
void plane_host_open(struct cell *cell);
/* After the home's replicas are loaded: restores the saved registry, and begins the watch. */
void plane_host_begin(struct cell *cell);

#endif
