/* SPDX-License-Identifier: MIT
 *
 * cluster_bulk.h: before the workload, one program creates a tree of thousands of files, moves them
 * all, creates as many in one transaction, and removes everything. It moves and removes while it is
 * partitioned, if the contract lets it work then. Another client checks each result.
 *
 * It can also move a directory to the bottom of a deep tree, and truncate a huge file.
 *
 * Options  bulk-files   so many; 0: there is no such program
 *          bulk-reads   absent names that another transaction looks up
 *          bulk-depth   of the deep tree; 0: there is none
 *          bulk-blocks  of the huge file; 0: there is none
 */
#ifndef PACTFS_SIM_CLUSTER_BULK_H
#define PACTFS_SIM_CLUSTER_BULK_H

#include <stdbool.h>

struct cluster;

/* False: a promise is broken. */
bool bulk_run(struct cluster *cluster);

#endif
