/* SPDX-License-Identifier: MIT
 *
 * lease_horizon.c: see lease_horizon.h.
 */
#include "core/replica/clients/lease_horizon.h"

#include "core/base/assert.h"
#include "core/base/mutants_strong.h"
#include "core/contract/sessions.h"
#include "core/contract/traits.h"

static uint64_t earlier(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Each of two clocks may be wrong by a tenth. */
static uint64_t with_drift(uint64_t ns)
{
    return ns + ns / 4;
}

struct lease_bounds lease_bounds_of(const struct contract *contract)
{
    const struct timing timing = contract_session_timing(contract);
    const uint64_t long_lease = with_drift(contract->lease_ns); /* client_leases.c, HL1 */
    struct lease_bounds bounds = {.of_other_history = timing.suspect + long_lease};
    /* Voters keep a horizon whatever `access` is now, because that can change. */
    if (contract_traits(contract)->quorum)
        bounds.longest = contract->server == SERVER_STATEFUL ? with_drift(timing.lease) : 0;
    else if (contract->access != ACCESS_REMOTE)
        bounds.longest = later(timing.suspect, MUTANT(long_lease_not_inherited) ? 0 : long_lease);
    else if (contract->read == READ_PRIMARY || contract_reads_here(contract))
        bounds.longest = timing.suspect; /* HZ4 */
    return bounds;
}

struct lease_horizon horizon_after(struct lease_horizon before, struct lease_news news,
                                   struct lease_bounds bounds, uint64_t now)
{
    struct lease_horizon after = before;
    const uint64_t left = earlier(news.left_ns, bounds.longest); /* HZ3 */
    switch (news.kind) {
    case LEASES_OF_OTHER_HISTORY:
        after.unseen = now + bounds.of_other_history;
        after.inherited = later(before.inherited, now + bounds.longest);
        break;
    case LEASES_POSSIBLE:
        after.inherited = later(before.inherited, now + bounds.longest); /* HZ1 */
        break;
    case LEASES_OF_VOTER:
        after.inherited = later(before.inherited, now + left);
        break;
    case LEASES_OF_PREDECESSOR:
        after.inherited = earlier(before.inherited, now + with_drift(left));
        break;
    case LEASES_NONE:
        after.inherited = 0;
        break;
    case LEASE_NEWS_KINDS:
        INVARIANT(false);
    }
    INVARIANT(after.inherited >= before.inherited || news.kind == LEASES_OF_PREDECESSOR ||
              news.kind == LEASES_NONE);                                         /* HZ2 */
    INVARIANT(after.inherited <= later(before.inherited, now + bounds.longest)); /* HZ3 */
    return after;
}

uint64_t horizon_end(const struct lease_horizon *horizon)
{
    return later(horizon->granted, horizon->inherited);
}
