/* SPDX-License-Identifier: MIT
 *
 * space.c: see space.h.
 */
#include "core/replica/gossip/space.h"

#include "core/replica/gossip/gossip.h"

#define NEAR_BYTES  (4u << 20)
#define WORTH_BYTES (256u << 10) /* for less, removals on a full volume would crawl */

static bool all_are_heard(const struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (!n->known || !n->whole || n->full || now_ns(l) - n->heard > 2 * l->timing.failover)
            return false;
    }
    return true;
}

void lazy_space_update(struct lazy *l, uint64_t bytes)
{
    struct lazy_space *s = &l->space;
    struct journal_status status;
    journal_status(l->journal, &status);
    bool late = s->since_ns && now_ns(l) - s->since_ns > l->timing.failover;
    s->untrimmed = late || !status.updates ? 0 : s->untrimmed + bytes;
    if (s->untrimmed < WORTH_BYTES || store_may_grow(l->store, NEAR_BYTES) || !all_are_heard(l))
        s->since_ns = 0;
    else if (!s->since_ns)
        s->since_ns = now_ns(l);
}

void lazy_space_tick(struct lazy *l)
{
    lazy_space_update(l, 0);
    if (!l->space.since_ns)
        clients_go_on(l->clients);
}
