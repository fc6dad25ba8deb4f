/* SPDX-License-Identifier: MIT
 *
 * cluster_bulk.h: the program of sim/acts/bulk.h on a cluster, with its partitions and
 * transactions.
 */
#ifndef PACTFS_SIM_CLUSTER_BULK_H
#define PACTFS_SIM_CLUSTER_BULK_H

#include <stdbool.h>

struct cluster;

/* False: a promise is broken. */
bool bulk_run(struct cluster *cluster);

#endif
