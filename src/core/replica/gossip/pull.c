/* SPDX-License-Identifier: MIT
 *
 * pull.c: see pull.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/gossip/gossip.h"

#define PUSH_BYTES   (16u << 10)        /* the allowance of pushes to one peer */
#define PUSH_BYTE_NS UINT64_C(250000)   /* it returns at 4 kB/s */
#define PROMPT_NS    UINT64_C(20000000) /* an answer within this time is from nearby */
#define NEAR_COST_NS UINT64_C(5000000)  /* so is one at 50 Mbit/s */
#define CHEAPER      4u                 /* LP3: by this factor */
#define DOUBLINGS    3u                 /* of the timeout */
#define STALL_MOST   4u                 /* times `failover`, on top of it */
#define PASSED_OVER  4u                 /* LP5, in times `failover`: for a better offer */
#define LEFT_MOST    150u               /* likewise, for LP3 */

/* --- the sender --- */

static bool can_pull(const struct lazy *l, const struct neighbour *n)
{
    return !l->orderer && n->known && !MUTANT(gossip_pushes_all);
}

/* LP6 */
static bool waits_for_author(struct lazy *l, struct neighbour *to, uint64_t now)
{
    if (!to->giving.lacks_ns)
        to->giving.lacks_ns = now;
    return now - to->giving.lacks_ns < l->timing.heartbeat &&
           now - to->giving.level_ns < l->timing.failover &&
           now - l->pulls.pulled_far_ns >= l->timing.heartbeat &&
           !journal_lacks(l->journal, &to->has, l->group.net->self);
}

/* A link that is prompt has room for more. */
static void note_acknowledged(struct lazy *l, struct neighbour *from)
{
    struct pull_giving *giving = &from->giving;
    if (past_covers(&from->has, journal_past(l->journal))) {
        giving->lacks_ns = 0;
        giving->level_ns = now_ns(l);
    }
    for (uint32_t i = 0; i < from->has.count && giving->push.sent_ns; i++) {
        if (from->has.last[i].time < giving->push.time)
            continue;
        if (now_ns(l) - giving->push.sent_ns < PROMPT_NS)
            giving->pushed_until_ns = 0;
        giving->push = (struct push){0};
    }
}

bool pull_pushes(struct lazy *l, struct neighbour *to)
{
    struct pull_giving *giving = &to->giving;
    const uint64_t now = now_ns(l);
    if (!can_pull(l, to))
        return true;
    if (giving->offered)
        return false;
    const uint64_t used_ns = giving->pushed_until_ns > now ? giving->pushed_until_ns - now : 0;
    const uint64_t left = PUSH_BYTES - used_ns / PUSH_BYTE_NS;
    uint64_t bytes;
    if (journal_lacks_only_own(l->journal, &to->has, left, &bytes)) {
        giving->pushed_until_ns = now + used_ns + bytes * PUSH_BYTE_NS;
        giving->push = (struct push){now, journal_time(l->journal)};
        return true;
    }
    if (waits_for_author(l, to, now))
        return false;
    giving->lacks_ns = 0;
    giving->offered = true;
    gossip_tell(l, to->node, false);
    return false;
}

struct bytes pull_answer(struct neighbour *to, uint64_t number, struct bytes updates,
                         struct message *m)
{
    INVARIANT(number != 0);
    to->giving.answered = m->updates.pull = number; /* LP2 */
    to->giving.offered = updates.len > 0;
    m->updates.is_sample = to->giving.wants_sample && updates.len / 2 > PULL_SAMPLE; /* LP4 */
    return m->updates.is_sample ? (struct bytes){updates.data, PULL_SAMPLE} : updates;
}

/* --- the fields of HAVE --- */

void pull_describe(const struct lazy *l, const struct neighbour *to, struct message *m)
{
    m->have.offers = to->giving.offered && l->serves && gossip_may_spread(l, to);
    m->have.pulls_far = l->pulls.lanes[PULL_FAR].stage != PULL_NONE;
    for (uint32_t i = 0; i < PULL_LANES; i++) {
        const struct pull *pull = &l->pulls.lanes[i];
        if (pull->stage != PULL_ASKED || pull->node != to->node)
            continue;
        m->have.pull = pull->number;
        m->have.wants_sample = !to->taking.cost_ns && l->neighbour_count > 1;
    }
}

void pull_heard(struct lazy *l, struct neighbour *from, const struct message *m)
{
    note_acknowledged(l, from);
    if (m->have.pull) {
        from->giving.asked = m->have.pull;
        from->giving.wants_sample = m->have.wants_sample;
    }
    if (!can_pull(l, from))
        from->giving = (struct pull_giving){0};
    if (m->have.offers && !from->taking.offer_ns)
        from->taking.offer_ns = now_ns(l);
    if (m->have.pulls_far)
        from->taking.pulls_far_ns = now_ns(l);
}

/* --- the cost of a peer --- */

/* A link that has turned slow may be this replica's own, so the others have to be measured anew. */
static void forget_near_peers(struct lazy *l)
{
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        struct pull_taking *taking = &l->neighbours[i].taking;
        if (taking->is_near)
            taking->cost_ns = 0;
        taking->is_near = false;
    }
}

static void measure(struct lazy *l, struct neighbour *n, uint64_t bytes, uint64_t took_ns)
{
    struct pull_taking *taking = &n->taking;
    const uint64_t cost_ns = 1 + (bytes > PULL_SAMPLE ? took_ns * PULL_SAMPLE / bytes : took_ns);
    if (took_ns < l->timing.suspect)
        taking->timeouts = 0;
    if (bytes < PULL_SAMPLE / 2)
        return; /* it says nothing about the bandwidth */
    const bool is_near = took_ns < PROMPT_NS || cost_ns < NEAR_COST_NS;
    if (taking->is_near && !is_near)
        forget_near_peers(l);
    taking->cost_ns = cost_ns;
    taking->is_near = is_near;
}

/* --- whom to pull from --- */

static bool pulls_far(const struct lazy *l, const struct neighbour *n)
{
    return n->taking.pulls_far_ns && now_ns(l) - n->taking.pulls_far_ns < l->timing.suspect;
}

static bool may_supply(const struct lazy *l, const struct neighbour *n)
{
    return n->known && n->whole && !n->retention.parted && !rebuild_awaits(l, n);
}

/* LP3. The other one gets the offer at the same time, and has a moment to say that it pulls. */
static bool is_left_to_another(const struct lazy *l, const struct neighbour *far)
{
    const uint64_t now = now_ns(l), waited = now - far->taking.offer_ns;
    if (far->taking.is_near || waited > LEFT_MOST * l->timing.failover ||
        MUTANT(gossip_all_pull_from_afar))
        return false;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (n != far && n->node < l->group.net->self && can_pull(l, n) && may_supply(l, n) &&
            !n->full && now - n->heard < l->timing.failover &&
            CHEAPER * n->taking.cost_ns < far->taking.cost_ns &&
            (waited < l->timing.suspect || pulls_far(l, n)))
            return true;
    }
    return false;
}

static bool is_candidate(const struct lazy *l, const struct neighbour *n, uint32_t lane)
{
    const struct pull *other = &l->pulls.lanes[lane == PULL_NEAR ? PULL_FAR : PULL_NEAR];
    return n->taking.offer_ns && n->taking.is_near == (lane == PULL_NEAR) &&
           now_ns(l) >= n->taking.again_ns && may_supply(l, n) &&
           (other->stage == PULL_NONE || other->node != n->node) && !is_left_to_another(l, n);
}

/* A peer that pulls from afar has a slow link itself. An unknown cost is worth a sample. */
static bool is_better(const struct lazy *l, const struct neighbour *a, const struct neighbour *b)
{
    if (!a->taking.cost_ns || !b->taking.cost_ns)
        return !a->taking.cost_ns && (b->taking.cost_ns || a->taking.offer_ns < b->taking.offer_ns);
    if (a->taking.is_near)
        return a->taking.offer_ns < b->taking.offer_ns;
    if (pulls_far(l, a) != pulls_far(l, b))
        return pulls_far(l, b);
    return a->taking.cost_ns < b->taking.cost_ns;
}

static struct neighbour *choose(struct lazy *l, uint32_t lane)
{
    /* Each is judged once, because the clock goes on meanwhile. */
    struct neighbour *candidates[GROUP_MAX], *best = NULL, *oldest = NULL;
    uint32_t count = 0;
    for (struct neighbour *n = l->neighbours; n < l->neighbours + l->neighbour_count; n++) {
        if (!is_candidate(l, n, lane))
            continue;
        candidates[count++] = n;
        if (!best || is_better(l, n, best))
            best = n;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct neighbour *n = candidates[i];
        if (!past_covers(&best->has, &n->has) &&
            now_ns(l) - n->taking.offer_ns > PASSED_OVER * l->timing.failover &&
            (!oldest || n->taking.offer_ns < oldest->taking.offer_ns))
            oldest = n; /* LP5 */
    }
    return oldest ? oldest : best;
}

/* --- one pull --- */

static void begin(struct lazy *l, struct pull *pull, struct neighbour *from)
{
    const uint64_t now = now_ns(l);
    INVARIANT(pull->stage == PULL_NONE); /* LP1 */
    *pull = (struct pull){.stage = PULL_ASKED,
                          .node = from->node,
                          .number = l->incarnation + 2 * ++l->pulls.count, /* odd, so never 0 */
                          .began_ns = now,
                          .moved_ns = now};
    from->owed = false;
    gossip_tell(l, from->node, false);
    pull->transfer = transfer_begin(l->group.net, from->node);
}

static void end(struct pull *pull)
{
    free((void *)(uintptr_t)pull->updates.data);
    *pull = (struct pull){0};
}

/* Other peers get their turn before this one is tried again. */
static void fail(struct lazy *l, struct pull *pull)
{
    struct neighbour *from = neighbour_find(l, pull->node);
    if (from) {
        from->taking.offer_ns = 0;
        from->taking.again_ns = now_ns(l) + l->timing.retry;
    }
    end(pull);
}

bool pull_answered(struct lazy *l, struct neighbour *from, const struct message *m)
{
    struct pull *pull = l->pulls.lanes;
    while (
        pull < l->pulls.lanes + PULL_LANES &&
        (pull->stage != PULL_ASKED || pull->node != from->node || pull->number != m->updates.pull))
        pull++;
    if (pull == l->pulls.lanes + PULL_LANES)
        return false;
    measure(l, from, m->payload.len, now_ns(l) - pull->began_ns);
    from->taking.offer_ns = m->payload.len ? now_ns(l) : 0;
    if (m->payload.len && !m->updates.is_sample) {
        uint8_t *copy = allocated(malloc(m->payload.len));
        memcpy(copy, m->payload.data, m->payload.len);
        pull->updates = (struct bytes){copy, m->payload.len};
        pull->stage = PULL_ARRIVED;
    } else {
        end(pull);
    }
    pull_go_on(l);
    return true;
}

void pull_taken(struct lazy *l, enum err err)
{
    for (struct pull *pull = l->pulls.lanes; pull < l->pulls.lanes + PULL_LANES; pull++) {
        if (pull->stage != PULL_TAKING)
            continue;
        if (pull == &l->pulls.lanes[PULL_FAR])
            l->pulls.pulled_far_ns = now_ns(l);
        pull->stage = PULL_SYNCING;
        pull->stamp = store_last_stamp(l->store);
        struct neighbour *from = neighbour_find(l, pull->node);
        if (from && (err != OK || stamp_equal(l->take.request.stamp, STAMP_ZERO)))
            from->taking.again_ns = now_ns(l) + l->timing.retry; /* it may bring the same */
    }
}

void pull_lost(struct lazy *l, uint32_t node)
{
    for (struct pull *pull = l->pulls.lanes; pull < l->pulls.lanes + PULL_LANES; pull++)
        if (pull->stage == PULL_ASKED && pull->node == node)
            fail(l, pull);
}

/* TCP stalls for seconds on a slow link that drops packets, and then goes on. */
static uint64_t timeout_ns(const struct lazy *l, const struct pull *pull,
                           const struct neighbour *from)
{
    const uint64_t most = STALL_MOST * l->timing.failover, stall = 8 * from->taking.cost_ns;
    const bool has_begun = pull->moved_ns > pull->began_ns;
    return (l->timing.suspect << from->taking.timeouts) +
           (has_begun || stall > most ? most : stall);
}

/* LP2 */
static void watch(struct lazy *l, struct pull *pull)
{
    struct neighbour *from = neighbour_find(l, pull->node);
    const uint64_t now = now_ns(l);
    if (transfer_answering(&pull->transfer, l->group.net))
        pull->moved_ns = now;
    if (from && now - pull->moved_ns <= timeout_ns(l, pull, from))
        return;
    if (from && from->taking.timeouts < DOUBLINGS)
        from->taking.timeouts++;
    fail(l, pull);
}

static void take(struct lazy *l, struct pull *pull)
{
    const struct bytes updates = pull->updates;
    pull->updates = (struct bytes){0};
    pull->stage = PULL_TAKING;
    work_take_over(l, pull->node, updates);
}

void pull_go_on(struct lazy *l)
{
    for (uint32_t lane = 0; lane < PULL_LANES; lane++) {
        struct pull *pull = &l->pulls.lanes[lane];
        if (!l->serves || l->broken || rebuild_isolates(l)) {
            end(pull);
            continue;
        }
        if (pull->stage == PULL_ASKED)
            watch(l, pull);
        const struct neighbour *from = neighbour_find(l, pull->node);
        if (pull->stage == PULL_ARRIVED && from && !may_supply(l, from))
            end(pull);
        if (pull->stage == PULL_ARRIVED && work_may_take(l))
            take(l, pull);
        if (pull->stage == PULL_SYNCING && !stamp_less(l->durable, pull->stamp))
            end(pull);
        struct neighbour *next = pull->stage == PULL_NONE && !l->stopped ? choose(l, lane) : NULL;
        if (next)
            begin(l, pull, next);
    }
}

/* A request may have been lost, and the peers with higher numbers wait for word by LP3. */
void pull_repeat(struct lazy *l)
{
    const struct pull *far = &l->pulls.lanes[PULL_FAR];
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        bool tells =
            far->stage != PULL_NONE && n->node > l->group.net->self && n->node != far->node;
        for (const struct pull *pull = l->pulls.lanes; pull < l->pulls.lanes + PULL_LANES; pull++)
            tells |= pull->stage == PULL_ASKED && pull->node == n->node &&
                     now_ns(l) - pull->moved_ns >= l->timing.heartbeat;
        if (tells)
            gossip_tell(l, n->node, false);
    }
}

void pull_free(struct lazy *l)
{
    for (uint32_t i = 0; i < PULL_LANES; i++)
        end(&l->pulls.lanes[i]);
}
