/* SPDX-License-Identifier: MIT
 *
 * idle_leases.c: see idle_leases.h.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"

/* IL2. False: not yet. */
static bool release(struct remote *remote)
{
    struct idle_leases *idle = &remote->leases.idle;
    const uint64_t owned_from = remote->leases.cache.owned_from;
    if (slots_first_unmade(remote) <= idle->after && !MUTANT(lease_released_early))
        return false;
    if (owned_from)
        idle->released = restart_floor(remote) + owned_from - 1;
    return true;
}

/* Nobody waits for a client with a hoard, so it keeps its leases until it wants to rest. */
void idle_leases_tick(struct remote *remote, uint64_t now)
{
    struct idle_leases *idle = &remote->leases.idle;
    struct cache *cache = &remote->leases.cache;
    const bool keeps = remote->write_back.heir.ready && !rest_is_due(remote, now);
    if (!remote->options.releases_idle || keeps || !release(remote) || now < idle->period_ends_ns)
        return;
    INVARIANT(cache->owned_from <= idle->period_from);
    cache->owned_from = idle->period_from; /* IL1, IL3 */
    idle->period_from = remote->order + 1;
    idle->period_ends_ns = now + remote->timing.failover / 2;
    idle->after = remote->write_back.last;
    release(remote);
}
