/* SPDX-License-Identifier: MIT
 *
 * cluster_rescue.h: the option `rescues`. The nodes lose power one after another, and some come
 * back, perhaps from an old image. An administrator then tries to rescue the volume, at a node
 * without a replica. At last the other nodes return, and it begins again.
 *
 * Promises
 *   stranded   Once the replicas have had their time, a volume is called stranded exactly if it
 *              does not serve.
 *   rescue     A stranded volume with a complete replica is rescued, and then serves. The newest
 *              replica goes on. No rescue drops a member that could take over, or a newer view.
 */
#ifndef PACTFS_SIM_CLUSTER_CLUSTER_RESCUE_H
#define PACTFS_SIM_CLUSTER_CLUSTER_RESCUE_H

#include <stdbool.h>

struct cluster;
struct scenario;

/* These two give NULL, or a sentence. */
const char *rescues_refuse(const struct scenario *scenario);
const char *rescues_unrest(const struct cluster *cluster);
void rescues_begin(struct cluster *cluster);
void rescues_end(struct cluster *cluster);

struct cell_volume;
struct plane;
struct rm_status;
/* plane_ops.status of a plane that only gives commands. */
bool operator_has_no_replica(struct plane *plane, const struct cell_volume *volume,
                             struct rm_status *out);

#endif
