/* SPDX-License-Identifier: MIT
 *
 * policy_primary.c: see policy.h.
 */
#include "core/base/assert.h"
#include "core/client/cache/leased_reads.h"
#include "core/client/cache/logged_pages.h"
#include "core/client/cache/policy.h"

bool policy_answer_leased(struct remote *remote, struct request *request)
{
    if (programs_need_primary(remote, &request->op))
        return false;
    return leases_answer(remote, request) || write_back_answer(remote, request) ||
           leased_read_answer(remote, request);
}

static uint32_t whom(struct remote *remote, struct slot *slot)
{
    return remote->route.ops->whom(remote, slot);
}

void policy_take_leases(struct remote *remote, struct slot *slot, const struct message *m)
{
    INVARIANT(m->kind == MESSAGE_REPLY && slot_is_busy(slot));
    leases_take(remote, slot, m);
    if (m->err == OK && m->reply.lease.exclusive && !slot->asked.sequence)
        programs_note_reply(remote, slot->asked.request);
    leased_read_answered(remote, slot);
    logged_pages_replied(remote, slot);
}

/* R4 of remote.h */
void policy_note_seen(struct remote *remote, const struct request *request)
{
    if (stamp_compare(request->seen, remote->seen) > 0)
        remote->seen = request->seen;
}

static bool learn(struct remote *remote, struct slot *slot, uint32_t from, const struct message *m)
{
    (void)from;
    leases_found(remote, slot);
    policy_take_leases(remote, slot, m);
    policy_note_seen(remote, slot->asked.request);
    return true;
}

const struct cache_policy policy_primary = {
    .answer = policy_answer_leased,
    .whom = whom,
    .learn = learn,
};
