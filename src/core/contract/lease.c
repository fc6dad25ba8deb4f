/* SPDX-License-Identifier: MIT
 *
 * lease.c: see lease.h. The replicas' side is HL1 and HL2 of replica/clients/client_leases.c.
 */
#include "core/contract/lease.h"

#include "core/contract/duration.h"
#include "core/contract/explain_private.h"

static const char *obstacle(const struct contract *c)
{
    if (c->access == ACCESS_REMOTE)
        return "clients have no leases (access = remote)";
    if (c->cache == CACHE_EXPIRE)
        return "clients have no leases (cache = expire)";
    if (c->apart)
        return "an offline client changes files without waiting for a lease (offline = yes)";
    return NULL;
}

enum err lease_check(struct reading *r)
{
    const struct contract *c = &r->contract;
    const uint64_t usual = timing_of(c->failover_ns).lease;
    char text[DURATION_TEXT_MAX];
    if (!c->lease_ns)
        return OK;
    INVARIANT(c->lease_ns <= LEASE_MOST_NS);
    r->number = r->where[KEY_LEASE];
    if (obstacle(c))
        return contract_refuse(
            r, "'lease' is not legal here: %s; the nearest legal line is 'lease = auto'",
            obstacle(c));
    if (c->lease_ns <= usual)
        return contract_refuse(r,
                               "'lease' is not legal: it must be longer than %s, two fifths of "
                               "failover; the nearest legal line is 'lease = auto'",
                               rounded(usual, text));
    return OK;
}

void lease_explain(struct speaker *s, const struct contract *c)
{
    char lease[DURATION_TEXT_MAX], wait[DURATION_TEXT_MAX];
    if (!c->lease_ns)
        return;
    say(s,
        "Clients keep their caches through a pause of up to %s (lease = %s). The price: changes "
        "wait up to %s after the primary is lost, and for a client that has failed, as do locks "
        "that it held. This replaces the shorter times given here; reads wait so long only for a "
        "failed client with write-back. A planned handover of the primary takes as long, but calls "
        "continue meanwhile.",
        duration_print(c->lease_ns, lease), lease, rounded(c->lease_ns + c->lease_ns / 4, wait));
}
