/* SPDX-License-Identifier: MIT
 *
 * policy_gossip.c: see policy.h.
 */
#include "core/base/assert.h"
#include "core/client/cache/policy.h"

static uint32_t whom(struct remote *remote, struct slot *slot)
{
    slot_outdate(slot); /* what was seen may be forgotten by now: NR4 of route_near.c */
    return grantor_choose(remote, slot, remote->route.ops->whom(remote, slot));
}

static void describe(struct remote *remote, struct slot *slot, uint32_t to, struct message *m)
{
    INVARIANT(remote->sight && m->kind == MESSAGE_REQUEST);
    if (to != slot->attempts.to)
        m->visit.noted = slot->identity.noted = *remote_noted(remote, to);
    causal_wait_restore(remote);
    m->body = remote_seen(remote);
    m->visit.txn_life = host_life(remote, &m->request.op);
}

/* Where both sides of a cut go on, who does not know of a transaction cannot say that it was not
 * committed: it may have been on the other side, which was asked before. */
static bool is_in_doubt(const struct remote *remote, const struct slot *slot,
                        const struct message *answer)
{
    if (answer->err == ERR_NOSPC) /* NR7 of route_near.c */
        return !slot->read && slot->attempts.pending_at;
    return remote->options.hosted && slot->attempts.count > 1 &&
           slot->asked.request->op.code == FS_COMMIT && answer->err == ERR_SNAPSHOT_GONE;
}

static bool learn(struct remote *remote, struct slot *slot, uint32_t from, const struct message *m)
{
    if (is_in_doubt(remote, slot, m))
        slot->asked.request->err = ERR_UNSURE;
    leases_found(remote, slot);
    policy_take_leases(remote, slot, m);
    host_answered(remote, slot, from, m);
    seen_add(remote->sight, m->body);
    return true;
}

const struct cache_policy policy_gossip = {
    .answer = policy_answer_leased,
    .whom = whom,
    .learn = learn,
    .describe = describe,
    .believes = grantor_speaks,
    .failed = host_ended,
};
