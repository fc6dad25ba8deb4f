/* SPDX-License-Identifier: MIT
 *
 * usage.c: see usage.h.
 */
#include "core/replica/usage.h"

struct listing {
    const struct rm_usage *usage;
    uint64_t session;
};

static void list_held(void *ctx, const struct lock *lock)
{
    const struct listing *l = ctx;
    l->usage->lock(l->usage->ctx, l->session, lock, LOCK_IS_HELD);
}

static void list_awaited(void *ctx, const struct lock_waiting *waiting)
{
    const struct listing *l = ctx;
    l->usage->lock(l->usage->ctx, l->session, &waiting->lock, LOCK_IS_AWAITED);
}

void usage_list(const struct rm_usage *usage, const struct usage_session *session,
                const struct lock_table *table)
{
    struct listing listing = {usage, session->id};
    usage->session(usage->ctx, session);
    if (!table)
        return;
    lock_each(table, session->id, list_held, &listing);
    lock_each_wait(table, session->id, list_awaited, &listing);
}
