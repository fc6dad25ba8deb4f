/* SPDX-License-Identifier: MIT
 *
 * resting.c: see resting.h.
 */
#include "core/replica/clients/resting.h"

#include "core/replica/clients/private.h"

#define PAUSE_MOST 30u /* times timing.failover */

static bool has_transaction(const struct clients *c, const struct session *session)
{
    for (const struct transaction *t = c->transactions.first; t; t = t->next)
        if (t->session == session->id)
            return true;
    return false;
}

/* RZ1 */
static bool holds_nothing(const struct clients *c, const struct session *session)
{
    return !session->exclusive_count && !session->recalled_grants.oldest &&
           session->write_back.presence == PRESENT && !session->write_back.owes &&
           !locks_unclaimed(session) && !locks_held_by(c, session->id) &&
           !has_transaction(c, session);
}

/* RZ2. A session without a footprint, as that of a hoard, ceases to be ahead instead. */
static bool is_recorded(struct clients *c, struct session *session)
{
    if (session->write_back.ahead && !session->footprint.is_kept) {
        write_back_unrecord(c, session);
        return false;
    }
    return !session->write_back.ahead || (footprint_is_empty(session, FOOTPRINT_LEASES) &&
                                          !session->footprint.unrecorded[FOOTPRINT_LEASES]);
}

uint64_t resting_renewed(struct clients *c, struct session *session, uint64_t pause_ns)
{
    const uint64_t most = PAUSE_MOST * c->timing.failover;
    const bool rests = pause_ns && holds_nothing(c, session) && is_recorded(c, session);
    session->pause_ns = !rests ? 0 : pause_ns < most ? pause_ns : most;
    return session->pause_ns;
}
