/* SPDX-License-Identifier: MIT
 *
 * usage.h: the sessions and locks that a replica knows, for administrators (rm_ops.usage).
 */
#ifndef PACTFS_REPLICA_USAGE_H
#define PACTFS_REPLICA_USAGE_H

#include "core/lock/table.h"

struct usage_session {
    uint64_t id;
    const char *machine; /* empty: unknown */
    uint64_t silent_ns;  /* since it was last heard */
    bool unclaimed;      /* it may hold locks that it has not reported since a failover */
};

enum lock_standing {
    LOCK_IS_HELD,
    LOCK_IS_AWAITED,
    LOCK_IS_DELEGATED, /* the session grants the file's locks itself; only `ino` is set */
};

/* The callbacks must not call the replica. */
struct rm_usage {
    void (*session)(void *ctx, const struct usage_session *session);
    void (*lock)(void *ctx, uint64_t session, const struct lock *lock, enum lock_standing standing);
    void *ctx;
};

/* Lists the session, and what it holds and waits for in `table`, which may be NULL. */
void usage_list(const struct rm_usage *usage, const struct usage_session *session,
                const struct lock_table *table);

#endif
