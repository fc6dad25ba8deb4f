/* SPDX-License-Identifier: MIT
 *
 * bulk.h: before the workload, one program creates a tree of thousands of files, moves them all,
 * creates as many in one transaction, and removes everything. It moves and removes while it is
 * partitioned, if the contract lets it work then. Another client checks each result.
 *
 * It can also move a directory to the bottom of a deep tree, and truncate a huge file.
 *
 * Its purpose is the promise `budget`: no event does work (sim/work.h), and no request takes
 * memory, in proportion to such a tree.
 *
 * Options  bulk-files   so many; 0: there is no such program
 *          bulk-reads   absent names that another transaction looks up
 *          bulk-depth   of the deep tree; 0: there is none
 *          bulk-blocks  of the huge file; 0: there is none
 */
#ifndef PACTFS_SIM_ACTS_BULK_H
#define PACTFS_SIM_ACTS_BULK_H

#include "core/replica/request.h"
#include "sim/node.h"

enum bulk_client { BULK_WORKER, BULK_CHECKER };

/* What a system gives to the program. */
struct bulk_host {
    struct run *run;
    void *ctx;
    /* Runs the request to its end, and the world with it. TIMEOUT: it did not end. */
    enum err (*perform)(void *ctx, enum bulk_client client, struct request *request);
    /* Until all replicas agree. NULL: each answer means that. */
    void (*rest)(void *ctx);
    /* Of the worker. NULL: it cannot work in a partition. */
    void (*partition)(void *ctx, bool begins);
    /* The worker's requests until `commit` are one transaction. NULL: there are none. */
    void (*begin)(void *ctx);
    enum err (*commit)(void *ctx);
};

/* False: a promise is broken. */
bool bulk_work(const struct bulk_host *host);
/* Afterwards, for each node: has a request taken too much memory there? */
void bulk_inspect(const struct sim_node *node);

#endif
