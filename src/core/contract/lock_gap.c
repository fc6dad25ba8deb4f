/* SPDX-License-Identifier: MIT
 *
 * lock_gap.c: see lock_gap.h.
 */
#include "core/contract/lock_gap.h"

#define USE_STRONG "Use a volume with preset strong"

const char *contract_lock_gap(const struct contract *c)
{
    if (contract_is_lazy(c))
        return "replicas of this volume accept changes independently, so locks do not hold across "
               "machines. " USE_STRONG;
    if (c->share != SHARE_UNIX)
        return "files of this volume cannot be changed in place by several programs. Use a volume "
               "with share = unix";
    if (c->cache == CACHE_EXPIRE || c->order != ORDER_TOTAL || c->sync == SYNC_ENTRY)
        return "a program on this volume can read stale data while it holds a lock. " USE_STRONG;
    return NULL;
}
