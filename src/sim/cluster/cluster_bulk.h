/* SPDX-License-Identifier: MIT
 *
 * cluster_bulk.h: before the workload, one program creates a tree of thousands of files, moves them
 * all, creates as many in one transaction, and removes everything. It moves and removes while it is
 * partitioned, if the contract lets it work then. Another client checks each result.
 *
 * Option  bulk-files  so many; 0: there is no such program
 */
#ifndef PACTFS_SIM_CLUSTER_BULK_H
#define PACTFS_SIM_CLUSTER_BULK_H

#include <stdbool.h>

struct cluster;

/* False: a promise is broken. */
bool bulk_run(struct cluster *cluster);

#endif
