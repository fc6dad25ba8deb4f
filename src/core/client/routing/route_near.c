/* SPDX-License-Identifier: MIT
 *
 * route_near.c: each replica answers alone, so one is asked for everything: that on this machine,
 * or else whichever answers; and another as soon as that one is silent.
 *
 * Definitions
 *   way       the replica that is asked
 *   silent    it was asked something, and has said nothing for two of timing.retry since
 *   behind    a replica that lacks something which was seen here: it refuses requests (seen.h)
 *
 * Law
 *   NR1  What is asked goes to one replica, which has what was done here before. That on this
 *        machine is asked first.
 *   NR2  When it is silent, or the connection to it breaks, all are asked a question. The first who
 *        answers takes its place, and gets what was not answered: with the same identity, so that
 *        it takes effect once.
 *   NR3  That on this machine takes its place again when it answers, unless programs here hold
 *        locks, which another replica does not know. When it turns out to be behind, it is left
 *        alone for a while that doubles: programs wait each time that it is tried.
 *   NR4  A replica that is behind is asked again, and others are, in turn. When none has had what
 *        was seen here for options.forgets_ns, that is forgotten, and the owner is told. Whatever
 *        rests on it then fails (PO6 of session/position.h), and so does a barrier. But not
 *        while a replica is merging: it may have that, and answers when it is done. Locks stay
 *        at a replica that is merging, which renews them meanwhile.
 *   NR5  Where each replica keeps locks alone, they move with this client: it counts its moves, and
 *        reclaims them only at the replica that it asks (ZM1 of replica/clients/stateless.c).
 *   NR6  A short detour does not make another site's full disk this machine's problem. The client
 *        leaves a remote replica that has no space, unless locks, transactions or write-back tie it
 *        there. It does so for FULL_FAILOVERS in each detour, as the volume itself may be full.
 *   NR7  A change is pending at each replica that got it, until that one refuses it for lack of
 *        space. While it is pending anywhere it may have been made, and a full replica cannot learn
 *        of that. So the program gets UNSURE instead of NOSPC (cache/policy_gossip.c).
 */
#include <string.h>

#include "core/base/assert.h"
#include "core/client/routing/locate.h"
#include "core/replica/barrier.h"

#define FULL_FAILOVERS 4u

static bool is_silent(const struct remote *remote)
{
    const struct route *route = &remote->route;
    return route->heard_ns < route->asked_ns &&
           remote_now(remote) - route->heard_ns > 2 * remote->timing.retry;
}

/* --- whom to ask --- */

static uint32_t whom(const struct remote *remote, const struct slot *slot)
{
    (void)slot;
    return remote->session && remote->route.serves ? remote->route.way : 0;
}

/* Time for an answer: longer each time. */
static uint64_t sent(struct remote *remote, struct slot *slot)
{
    uint32_t doublings =
        slot->attempts.count - 1 < BACKOFF_MAX ? slot->attempts.count - 1 : BACKOFF_MAX;
    const bool elsewhere =
        slot->identity.inherited ||
        (slot->attempts.pending_at && slot->attempts.pending_at != slot->attempts.to);
    slot->attempts.pending_at = elsewhere ? PENDING_AT_SEVERAL : slot->attempts.to; /* NR7 */
    if (remote->route.asked_ns <= remote->route.heard_ns)
        remote->route.asked_ns = remote_now(remote);
    return 2 * remote->timing.retry << doublings;
}

static void ask(struct remote *remote, const struct message *question)
{
    struct route *route = &remote->route;
    uint64_t now = remote_now(remote);
    bool all = !remote->session || !route->serves || !route->way;
    candidates_take(remote);
    /* What is done here by several processes is to be in one place from the beginning. */
    bool first = !route->asked_ns && candidate_find(route, remote->options.near);
    if (route->asked_ns <= route->heard_ns)
        route->asked_ns = now;
    for (uint32_t i = 0; i < route->candidate_count; i++) {
        const struct candidate *one = &route->candidates[i];
        bool returns =
            one->node == remote->options.near && now >= one->again_ns && now >= route->near_ns;
        if (first ? one->node == remote->options.near : all || one->node == route->way || returns)
            remote_say(remote, one->node, question);
    }
}

/* --- another takes its place: NR2 --- */

static void leave(struct remote *remote)
{
    remote->route.probe_ns = 0;
    slots_unsend(remote, 0);
    locate_doubt(remote);
    session_probe(remote, remote_now(remote));
}

static void go_to(struct remote *remote, uint32_t node)
{
    if (!remote->options.hosted) /* NR5 */
        remote->route.moves++;
    remote->route.way = node;
    remote->route.heard_ns = remote_now(remote);
}

/* The replica on this machine is behind, so it is left alone for a while: NR3. */
void route_near_move(struct remote *remote, uint32_t node)
{
    uint64_t again_ns = remote_now(remote) + remote->timing.failover;
    if (node != remote->options.near && remote->route.near_ns < again_ns)
        remote->route.near_ns = again_ns;
    go_to(remote, node);
    locate_serves(remote);
}

/* --- what they say --- */

static bool speaks(const struct remote *remote, uint32_t from)
{
    return from && from == remote->route.way;
}

static bool counts(const struct remote *remote, const struct slot *slot,
                   const struct message *answer)
{
    return !agent_locks_outdated(remote, slot, answer);
}

static void opened(struct remote *remote, uint32_t from)
{
    go_to(remote, from);
    locate_serves(remote);
    session_probe(remote, remote_now(remote));
}

/* NR3 */
static bool renewed(struct remote *remote, uint32_t from, uint64_t asked_ns)
{
    struct route *route = &remote->route;
    const struct candidate *one = candidate_find(route, from);
    (void)asked_ns;
    if (!one || from == route->way)
        return one != NULL;
    bool returns = from == remote->options.near && remote_now(remote) >= route->near_ns;
    bool wanted = !route->way || (returns && !agent_locks_in_use(remote));
    if (!wanted || remote_now(remote) < one->again_ns)
        return false;
    go_to(remote, from);
    return true;
}

static bool answered(struct remote *remote, const struct slot *slot, uint32_t from)
{
    struct candidate *one = candidate_find(&remote->route, from);
    (void)slot;
    remote->route.behind_ns = 0;
    if (from == remote->options.near)
        remote->route.full_ns = 0;
    if (one)
        one->lates = 0;
    return false;
}

/* --- what they do not say --- */

static void put_off(struct remote *remote, struct slot *slot, uint32_t from)
{
    uint32_t doublings = slot->attempts.count < BACKOFF_MAX ? slot->attempts.count : BACKOFF_MAX;
    (void)from;
    slot_defer(slot, remote_now(remote) + (remote_quick(remote) << doublings));
}

/* NR4. False: all that was seen comes from earlier mounts, whose programs are gone. */
static bool rests_on_sight(const struct remote *remote)
{
    bool rests = remote->replied_ns || remote->journal.resumed;
    for (uint32_t i = 0; i < remote->slot_count && !rests; i++)
        rests = slot_is_busy(&remote->slots[i]) &&
                barrier_precedes(&remote->slots[i].asked.request->op);
    return rests;
}

/* NR4. The changes of awaited causality tokens are never forgotten. */
static bool may_forget(const struct remote *remote, uint64_t now)
{
    const struct route *route = &remote->route;
    const struct seen *awaited = route->causal_waits.awaited;
    const uint64_t most = remote->options.forgets_ns;
    return most && now - route->behind_ns >= most && now - route->merging_ns >= most &&
           !(awaited && awaited->past.floor >= remote->sight->past.floor &&
             past_covers(&awaited->past, &remote->sight->past));
}

/* NR4. True: the requests that were under way have ended. */
static bool note_behind(struct remote *remote)
{
    struct route *route = &remote->route;
    const uint64_t now = remote_now(remote);
    if (!route->behind_ns)
        route->behind_ns = now;
    if (!may_forget(remote, now))
        return false;
    const bool forks = rests_on_sight(remote);
    route->behind_ns = 0;
    seen_init(remote->sight);
    if (remote->options.forgot)
        remote->options.forgot(remote->options.ctx);
    if (forks)
        position_fork(remote);
    return forks;
}

/* NR3: once for all that it refuses at a time. */
static void note_late(struct remote *remote, struct candidate *one, uint64_t now)
{
    if (one->node != remote->options.near || now < remote->route.near_ns)
        return;
    remote->route.near_ns = now + (remote->timing.failover << one->lates);
    one->lates += one->lates < BACKOFF_MAX;
}

/* It may have heard of it in a moment; until then others are preferred. */
static void refused(struct remote *remote, struct slot *slot, uint32_t from)
{
    struct route *route = &remote->route;
    struct candidate *one = candidate_find(route, from);
    uint64_t now = remote_now(remote);
    if (!slot || slot->phase != SLOT_SENT || slot->attempts.to != from || !one)
        return;
    slot_take_back(remote, slot);
    slot_defer(slot, now + remote_quick(remote));
    remote_wake(remote, now + remote_quick(remote));
    if (note_behind(remote))
        return;
    note_late(remote, one, now);
    one->again_ns = now + remote->timing.retry;
    bool stays = now - route->merging_ns < remote->timing.retry && agent_locks_in_use(remote);
    if (from == route->way && !stays && now - route->behind_ns > remote->timing.retry)
        leave(remote);
}

/* NR6 */
static bool avoids_full(struct remote *remote, struct slot *slot, uint32_t from)
{
    struct route *route = &remote->route;
    const struct remote_options *options = &remote->options;
    struct candidate *one = candidate_find(route, from);
    const uint64_t now = remote_now(remote);
    const bool tied = options->hosted || options->delegations || agent_locks_in_use(remote);
    if (slot->attempts.pending_at == from) /* NR7 */
        slot->attempts.pending_at = 0;
    if (!one || tied || from == options->near || !candidate_find(route, options->near))
        return false;
    if (!route->full_ns)
        route->full_ns = now;
    if (now - route->full_ns >= FULL_FAILOVERS * remote->timing.failover)
        return false;
    one->again_ns = now + remote->timing.failover;
    if (from == route->way)
        leave(remote);
    INVARIANT(route->way != from);
    return true;
}

static bool late(struct remote *remote, struct slot *slot)
{
    (void)slot;
    if (is_silent(remote))
        leave(remote);
    return true;
}

static void lost(struct remote *remote, uint32_t node)
{
    if (node == remote->route.way)
        leave(remote);
}

static void learned(struct remote *remote, bool same)
{
    (void)same;
    candidates_take(remote);
}

/* NR3: has that on this machine begun to answer? */
static void look_nearby(struct remote *remote, uint64_t now)
{
    const struct route *route = &remote->route;
    if (route->way == remote->options.near || !candidate_find(&remote->route, remote->options.near))
        return;
    session_probe(remote, now);
    remote_wake(remote, now + remote->timing.failover / 4);
}

static void tick(struct remote *remote)
{
    const struct route *route = &remote->route;
    uint64_t now = remote_now(remote);
    bool unknown = !remote->session || !route->serves;
    if (!unknown)
        look_nearby(remote, now);
    if (!unknown && locate_silence(remote, now) <= 2 * remote->timing.retry)
        return;
    if (!unknown && remote->busy && is_silent(remote))
        leave(remote);
    session_probe(remote, now);
    remote_wake(remote, now + remote_quick(remote));
}

const struct route_ops route_near = {
    .whom = whom,
    .ask = ask,
    .sent = sent,
    .speaks = speaks,
    .counts = counts,
    .opened = opened,
    .renewed = renewed,
    .answered = answered,
    .put_off = put_off,
    .refused = refused,
    .avoids_full = avoids_full,
    .late = late,
    .lost = lost,
    .learned = learned,
    .tick = tick,
};
