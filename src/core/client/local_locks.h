/* SPDX-License-Identifier: MIT
 *
 * local_locks.h: file locks among the programs of one mount, of which no replica hears.
 */
#ifndef PACTFS_CLIENT_LOCAL_LOCKS_H
#define PACTFS_CLIENT_LOCAL_LOCKS_H

#include "core/client/executor.h"

/* Zeroed, it has none. */
struct local_locks {
    struct lock_table *table;
    struct request *waiting;
    uint64_t waits; /* numbers them */
};

/* As executor_ops.execute, for FS_LOCK. */
bool local_locks_execute(struct local_locks *locks, struct request *request);
/* As executor_ops.cancel. False: the request does not wait here. */
bool local_locks_cancel(struct local_locks *locks, struct request *request);
void local_locks_free(struct local_locks *locks);

#endif
