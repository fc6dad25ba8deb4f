/* SPDX-License-Identifier: MIT
 *
 * cluster_tolerance.h: holds core/cell/health.h to its word (option tolerance). Each round waits
 * until the volume is called healthy, impairs the cell, and asks again. It then kills as many nodes
 * as were called tolerable, or else one that was called unneeded, and the clients must go on.
 *
 * The registry's members are on the first three nodes, and it stops without a majority of them.
 * The scenario's own faults must not stop anything, because the verdict cannot foresee them.
 */
#ifndef PACTFS_SIM_CLUSTER_TOLERANCE_H
#define PACTFS_SIM_CLUSTER_TOLERANCE_H

struct cluster;

void tolerance_begin(struct cluster *cluster);
void tolerance_end(struct cluster *cluster);

#endif
