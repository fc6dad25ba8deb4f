/* SPDX-License-Identifier: MIT
 *
 * cluster_past.h: machines that read the volume as it was: options look-back-ms, snapshots.
 */
#ifndef PACTFS_SIM_CLUSTER_PAST_H
#define PACTFS_SIM_CLUSTER_PAST_H

#include <stdbool.h>

struct cluster;

void past_begin_all(struct cluster *cluster);
/* At rest: every replica has the states that were read, and the same. False: the run is broken. */
bool past_inspect(struct cluster *cluster);
void past_end_all(struct cluster *cluster);

#endif
