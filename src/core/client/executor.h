/* SPDX-License-Identifier: MIT
 *
 * executor.h: where an agent's operations run: on the copy in the same process (replica/execute.h),
 * or elsewhere (client/session/remote.h).
 */
#ifndef PACTFS_AGENT_EXECUTOR_H
#define PACTFS_AGENT_EXECUTOR_H

#include "core/replica/execute.h"

struct executor;

struct executor_ops {
    /* As replica_execute and replica_sync. */
    bool (*execute)(struct executor *executor, struct request *request);
    bool (*sync)(struct executor *executor, struct request *request);
    bool (*has_room)(const struct executor *executor);
    /* room(ctx) once, when has_room may be true again; maybe before it returns. One at a time. */
    void (*on_room)(struct executor *executor, void (*room)(void *ctx), void *ctx);
    /* A number for a new inode, or 0: whoever executes takes one. */
    uint64_t (*new_ino)(struct executor *executor);
    /* Nobody waits any longer for the lock that this request asks for. It ends soon: with the lock,
     * if it came just now, or HELD. NULL, as lock_lost: there are no locks here. */
    void (*cancel)(struct executor *executor, struct request *request);
    /* Has this owner lost a lock on this inode, and not given back since? NULL: anybody. */
    bool (*lock_lost)(const struct executor *executor, const struct lock *lock);
};

struct executor {
    const struct executor_ops *ops;
    struct executor *inner; /* of one that hands on what it is asked: to whom */
    bool reclaims;          /* orphans are reclaimed over there: the agent does not ask for it */
};

/* --- executor.c: for those with an `inner` --- */

bool inner_has_room(const struct executor *executor);
void inner_on_room(struct executor *executor, void (*room)(void *ctx), void *ctx);
uint64_t inner_new_ino(struct executor *executor);
bool inner_lock_lost(const struct executor *executor, const struct lock *lock);
/* There is nothing that could be synced: OK, at once. */
bool sync_nothing(struct executor *executor, struct request *request);

#endif
