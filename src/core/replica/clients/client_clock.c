/* SPDX-License-Identifier: MIT
 *
 * client_clock.c: see client_clock.h.
 */
#include "core/replica/clients/client_clock.h"

#include "core/contract/traits.h"
#include "core/replica/clients/private.h"

#define MS UINT64_C(1000000)

static bool serves_under_a_lease(const struct clients *c)
{
    const struct traits *traits = contract_traits(&c->contract);
    return !traits->independent && !traits->optimistic && !traits->byzantine;
}

/* Half of the time between the end of the lease and the earliest view change. */
static uint64_t harmless_lag(const struct clients *c)
{
    const struct timing own = contract_timing(&c->contract);
    return (own.suspect - own.lease) / 2;
}

static uint64_t lag_since(const struct clients *c, const struct client_clock *clock,
                          struct clock_sample sample)
{
    const uint64_t ours = now_ns(c) - sample.ours_ns;
    const uint64_t theirs =
        clock->said_ns > sample.theirs_ns ? clock->said_ns - sample.theirs_ns : 0;
    if (!sample.theirs_ns || theirs <= ours)
        return 0;
    return theirs - ours > harmless_lag(c) ? theirs - ours - harmless_lag(c) : 0;
}

static uint64_t may_promise(const struct clients *c)
{
    return serves(c) ? c->group->ops->serves_for(c->group) : 0;
}

static void prove(const struct clients *c, struct client_clock *clock)
{
    if (!clock->waiting.theirs_ns ||
        now_ns(c) + may_promise(c) < clock->waiting.ours_ns + c->timing.lease)
        return;
    clock->proven[1] = clock->proven[0];
    clock->proven[0] = clock->waiting;
    clock->waiting.theirs_ns = 0;
}

/* A request can wait behind much data, so it is a sample only where renewals are rare. */
static bool is_sample(const struct clients *c, const struct client_clock *clock, bool renews)
{
    if (clock->waiting.theirs_ns)
        return renews && lag_since(c, clock, clock->waiting) > 0;
    return renews || now_ns(c) - clock->proven[0].ours_ns > c->timing.failover;
}

void client_clock_heard(const struct clients *c, struct client_clock *clock,
                        const struct message *m)
{
    const bool renews = m->kind == MESSAGE_RENEW;
    const struct clock_sample sample = {renews ? m->renew.sent_ns : m->request.sent_ms * MS,
                                        now_ns(c)};
    if (!sample.theirs_ns || (!clock->said_ns && !serves_under_a_lease(c)))
        return;
    if (!clock->said_ns) /* CK3 */
        clock->proven[0] = clock->proven[1] = sample;
    if (renews || sample.theirs_ns > clock->said_ns) /* a request is repeated with its first time */
        clock->said_ns = sample.theirs_ns;
    prove(c, clock);
    if (!is_sample(c, clock, renews))
        return;
    clock->waiting = (struct clock_sample){clock->said_ns, sample.ours_ns};
    if (client_clock_lag(c, clock)) /* the only replica proves it at once */
        prove(c, clock);
}

uint64_t client_clock_lag(const struct clients *c, const struct client_clock *clock)
{
    const uint64_t one = lag_since(c, clock, clock->proven[0]);
    const uint64_t other = lag_since(c, clock, clock->proven[1]);
    return one < other ? one : other;
}

bool client_clock_admits(const struct clients *c, const struct client_clock *clock)
{
    const uint64_t lag = client_clock_lag(c, clock);
    if (!lag)
        return true;
    /* HL1 of client_leases.c */
    const uint64_t beyond_own = c->timing.lease - contract_timing(&c->contract).lease;
    return may_promise(c) > beyond_own && lag < may_promise(c) - beyond_own;
}
