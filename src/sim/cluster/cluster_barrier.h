/* SPDX-License-Identifier: MIT
 *
 * cluster_barrier.h: checks core/replica/barrier.h for snapshots: option barriers-ms. One machine
 * writes a counter, and another then takes a snapshot, which must have it or name a site.
 * cluster_places.c checks the removal of a replica.
 */
#ifndef PACTFS_SIM_CLUSTER_BARRIER_H
#define PACTFS_SIM_CLUSTER_BARRIER_H

struct cluster;

/* NULL without the option. */
struct barrier_probe *barrier_probe_new(struct cluster *cluster);
/* Before the agents end; and after. Both accept NULL. */
/* Why the cluster is not at rest, or NULL. */
const char *barrier_probe_unrest(const struct barrier_probe *probe);
void barrier_probe_stop(struct barrier_probe *probe);
void barrier_probe_free(struct barrier_probe *probe);

#endif
