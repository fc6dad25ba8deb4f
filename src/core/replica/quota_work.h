/* SPDX-License-Identifier: MIT
 *
 * quota_work.h: what a limit that was set, moved or taken away leaves to be counted, in small
 * steps beside other work. For the replica that commits.
 */
#ifndef PACTFS_REPLICA_QUOTA_WORK_H
#define PACTFS_REPLICA_QUOTA_WORK_H

#include "core/replica/execute.h"

enum quota_work {
    QUOTA_REST,     /* there is nothing to do */
    QUOTA_LATER,    /* it could not be done: another time */
    QUOTA_MORE,     /* a step was made, and there may be others */
    QUOTA_INHERITS, /* the next one is the operation FS_INHERIT */
};

enum quota_work quota_work(struct replica *replica);
/* After DQUOT: would that change fit if its accounts retained nothing (fs/quota.h)? */
bool quota_awaits_reclaim(const struct replica *replica);

#endif
