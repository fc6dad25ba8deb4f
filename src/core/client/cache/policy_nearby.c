/* SPDX-License-Identifier: MIT
 *
 * policy_nearby.c: see policy.h.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/cache/policy.h"

#define SLOW_MOST 60u /* times the patience */

/* The same question was answered a moment ago. */
static bool answered_lately(struct remote *remote, struct request *request)
{
    if (!tokens_may_repeat(remote, &request->op) || !memo_answer(remote, request))
        return false;
    if (tokens_amend(remote, request))
        return true;
    request_again(request);
    return false;
}

static bool answer(struct remote *remote, struct request *request)
{
    if (!policy_answer_leased(remote, request))
        return answered_lately(remote, request);
    acquired_shown(remote, &request->op, &request->result, remote->seen); /* AQ4 of acquired.c */
    return true;
}

static uint32_t whom(struct remote *remote, struct slot *slot)
{
    if (remote->memo.promises.token) /* they are being recalled */
        return 0;
    tokens_choose(remote, slot);
    return remote->route.ops->whom(remote, slot);
}

static void describe(struct remote *remote, struct slot *slot, uint32_t to, struct message *m)
{
    (void)to;
    INVARIANT(m->kind == MESSAGE_REQUEST);
    m->request.caches &= tokens_orders(remote, slot);
    if (remote->options.alone && !remote->options.tokens)
        m->request.written.since = remote->memo.newest; /* memo.c, ME7 */
    m->visit.txn_life = host_life(remote, &m->request.op);
}

static bool learn(struct remote *remote, struct slot *slot, uint32_t from, const struct message *m)
{
    struct request *request = slot->asked.request;
    if (tokens_orders(remote, slot)) {
        leases_found(remote, slot); /* a replica nearby notes nothing of slots */
    } else if (!tokens_amend(remote, request)) {
        MARK(token_asks_primary);
        slot->cache.order = READ_ORDER_DUE; /* the replica lacks what has to be seen here */
        return false;
    }
    policy_take_leases(remote, slot, m);
    memo_keep(remote, slot, m);
    host_answered(remote, slot, from, m);
    policy_note_seen(remote, request);
    if (slot->read && slot->asked.durable)
        acquired_sync(remote);
    if (tokens_orders(remote, slot) && request->op.code != FS_LOCK)
        acquired_shown(remote, &request->op, &request->result, remote->seen);
    return true;
}

/* The short patience of options.alone is for partitions. While a primary that takes changes is
 * heard, a request is only slow: the replicas are busy, or locks wait for a grace period. */
static void note_working_primary(struct remote *remote, struct slot *slot, uint64_t now)
{
    const struct route *route = &remote->route;
    if (!remote->options.alone || !route->serves || route->cautious || route->refusing_ns ||
        now - slot->asked.at_ns > SLOW_MOST * remote->options.patience_ns)
        return;
    if (slot->attempts.moved_ns < route->heard_ns)
        slot->attempts.moved_ns = route->heard_ns;
    if (remote->drain.moved_ns < route->heard_ns)
        remote->drain.moved_ns = route->heard_ns;
}

const struct cache_policy policy_nearby = {
    .answer = answer,
    .whom = whom,
    .learn = learn,
    .changes = promises_before_change,
    .describe = describe,
    .delays = promises_delay,
    .waits = note_working_primary,
    .failed = host_ended,
};
