/* SPDX-License-Identifier: MIT
 *
 * route_any.c: every replica answers for the volume, and a request takes effect once, whoever is
 * asked, and however many are: by its slot and serial. So one that is slow, or dead, costs no more
 * than a moment.
 *
 * Definitions
 *   in favour  the replica that is asked first: the primary, to which others pass on what they are
 *              asked, or while that is not known the one nearby; until another answers better
 *   usual      the time that answers of a replica take: their mean, and how far they are from it
 *   patience   four times the usual time, within bounds, and as long as what is on its way may take
 *   late       a replica that had not answered when one had that was asked after it
 *
 * Law
 *   A1  A request that is not answered within a patience goes to one more replica, too. The first
 *       answer counts.
 *   A2  Who refuses, or is lost, is not waited for.
 *   A3  When all were asked in vain, it begins anew, and waits longer.
 *   A4  Who was late is out of favour. Now and then, the more rarely the oftener it was late, those
 *       out of favour are asked a mere question; who answers that in less time than requests take
 *       is tried with one.
 *   A5  On the average one request of COPY_COST may go to one more so soon. When all replicas are
 *       slow because they have much to do, they do not get it several times over.
 */
#include <string.h>

#include "core/base/mark.h"
#include "core/client/routing/locate.h"

#define MS           UINT64_C(1000000)
#define PATIENCE_MIN (30 * MS)
#define PATIENCE_MAX (150 * MS)
#define TRIAL_NS     (4000 * MS) /* between two of one replica */
#define LATE_NS      (1000 * MS) /* until the first after it was late; doubles each time */
#define LATES_MAX    5u
#define NEVER_HEARD  (1000 * MS) /* counts as so slow */
#define MUCH_BETTER  2u          /* times as fast, to come into favour */
#define COPY_COST    8u          /* answers that earn one more copy */

/* --- candidates --- */

struct candidate *candidate_find(struct route *route, uint32_t node)
{
    for (uint32_t i = 0; i < route->candidate_count; i++)
        if (route->candidates[i].node == node)
            return &route->candidates[i];
    return NULL;
}

static uint32_t everyone(const struct route *route)
{
    return (uint32_t)((UINT64_C(1) << route->candidate_count) - 1);
}

static uint64_t usual(const struct pace *pace)
{
    return pace->mean + pace->spread;
}

static void measure(struct pace *pace, uint64_t took)
{
    uint64_t off = took > pace->mean ? took - pace->mean : pace->mean - took;
    if (pace->mean == 0) {
        *pace = (struct pace){took, took / 2};
        return;
    }
    pace->mean = pace->mean - pace->mean / 8 + took / 8;
    pace->spread = pace->spread - pace->spread / 4 + off / 4;
}

/* Who has the least is asked first. */
static uint64_t rank(const struct route *route, const struct candidate *one, bool read)
{
    uint64_t time = one->distance_ns ? one->distance_ns : NEVER_HEARD;
    if (one->pace[read].mean)
        time = usual(&one->pace[read]);
    return one->node == route->way ? 0 : time + one->lates * NEVER_HEARD;
}

static const struct candidate *best(const struct route *route, uint32_t but, bool read)
{
    const struct candidate *first = NULL;
    for (uint32_t i = 0; i < route->candidate_count; i++) {
        const struct candidate *one = &route->candidates[i];
        if (!(but >> i & 1) && (!first || rank(route, one, read) < rank(route, first, read)))
            first = one;
    }
    return first;
}

/* What is known of each stays. */
void candidates_take(struct remote *remote)
{
    struct route *route = &remote->route;
    struct candidate all[NODES_MAX];
    uint32_t nodes[NODES_MAX], count = locate_everybody(route, nodes);
    bool same = count == route->candidate_count;
    for (uint32_t i = 0; i < count; i++) {
        const struct candidate *known = candidate_find(route, nodes[i]);
        all[i] = known ? *known : (struct candidate){.node = nodes[i]};
        same = same && route->candidates[i].node == nodes[i];
    }
    if (same || count == 0)
        return;
    memcpy(route->candidates, all, sizeof *all * count);
    route->candidate_count = count;
    for (uint32_t i = 0; i < remote->slot_count; i++)
        remote->slots[i].attempts.asked_of = 0;
    if (!candidate_find(route, route->way))
        route->way = 0;
}

/* A4 */
static void was_late(struct route *route, struct candidate *one, uint64_t now)
{
    if (one->lates && now < one->again_ns)
        return; /* the same once more */
    if (MUTANT(any_prefers_late))
        return;
    one->lates += one->lates < LATES_MAX;
    one->distance_ns = 0;
    one->on_trial = false;
    one->again_ns = now + (LATE_NS << (one->lates - 1));
    if (one->node == route->way)
        route->way = 0;
}

/* --- whom to ask --- */

static uint32_t whom(const struct remote *remote, const struct slot *slot)
{
    const struct route *route = &remote->route;
    uint32_t asked =
        slot->attempts.asked_of == everyone(route) ? 0 : slot->attempts.asked_of; /* A3 */
    if (!remote->session || !route->serves ||
        (MUTANT(any_never_retries) && slot->attempts.count >= route->candidate_count))
        return 0;
    for (uint32_t i = 0; i < route->candidate_count && !asked; i++)
        if (route->candidates[i].on_trial)
            return route->candidates[i].node;
    return best(route, MUTANT(any_asks_same_replica) ? 0 : asked, slot->read)->node;
}

/* How often all have been asked for it. */
static uint32_t rounds(const struct route *route, const struct slot *slot)
{
    uint32_t count = slot->attempts.count / route->candidate_count;
    return count < BACKOFF_MAX ? count : BACKOFF_MAX;
}

/* A1, A3 */
static uint64_t sent(struct remote *remote, struct slot *slot)
{
    struct route *route = &remote->route;
    struct candidate *to = candidate_find(route, slot->attempts.to);
    uint64_t now = remote_now(remote), wait = 4 * usual(&to->pace[slot->read]);
    if (slot->attempts.asked_of == everyone(route))
        slot->attempts.asked_of = 0;
    slot->attempts.asked_of |= 1u << (to - route->candidates);
    slot->attempts.last_ns = now;
    to->on_trial = false;
    wait = wait < PATIENCE_MIN ? PATIENCE_MIN : wait > PATIENCE_MAX ? PATIENCE_MAX : wait;
    if (slot->attempts.asked_of == everyone(route))
        wait = remote->timing.retry << rounds(route, slot);
    if (MUTANT(any_waits_long))
        wait = remote->timing.retry << BACKOFF_MAX;
    remote_wake(remote, now + wait + drain_takes_ns(&remote->drain, remote->on_way));
    return wait;
}

/* Whoever may be as good as the one in favour is asked, too; when that is silent, all are, and the
 * first who answers takes its place. */
static void ask(struct remote *remote, const struct message *question)
{
    struct route *route = &remote->route;
    uint64_t now = remote_now(remote);
    bool silent = route->heard_ns < route->asked_ns;
    bool all = silent || !remote->session || !route->serves;
    candidates_take(remote);
    if (silent)
        route->way = 0;
    route->asked_ns = now;
    for (uint32_t i = 0; i < route->candidate_count; i++) {
        struct candidate *one = &route->candidates[i];
        if (!all && one->node != route->way && now < one->again_ns)
            continue;
        one->distance_ns = 0;
        remote_say(remote, one->node, question);
    }
}

/* --- what they say --- */

static void favour(struct remote *remote, uint32_t otherwise)
{
    struct route *route = &remote->route;
    uint32_t primary = route->view.primary, near = remote->options.near;
    const struct candidate *one = candidate_find(route, primary);
    if (one && !one->lates)
        route->way = primary;
    else if (otherwise)
        route->way = candidate_find(route, near) ? near : otherwise;
}

static bool speaks(const struct remote *remote, uint32_t from)
{
    (void)remote;
    return from != 0;
}

static void opened(struct remote *remote, uint32_t from)
{
    favour(remote, from);
    remote->route.credit = COPY_COST * remote->slot_count;
    locate_serves(remote);
    session_probe(remote, remote_now(remote));
}

static bool renewed(struct remote *remote, uint32_t from, uint64_t asked_ns)
{
    struct route *route = &remote->route;
    struct candidate *one = candidate_find(route, from);
    const struct candidate *way = candidate_find(route, route->way);
    uint64_t now = remote_now(remote);
    if (!one || asked_ns > now)
        return false;
    one->distance_ns = now - asked_ns;
    if (!way) {
        route->way = from;
    } else if (one != way && now >= one->again_ns) {
        one->again_ns = now + TRIAL_NS;
        one->on_trial =
            one->distance_ns < usual(&way->pace[0]) || one->distance_ns < usual(&way->pace[1]);
    }
    return true;
}

static bool answered(struct remote *remote, const struct slot *slot, uint32_t from)
{
    struct route *route = &remote->route;
    struct candidate *one = candidate_find(route, from);
    uint64_t now = remote_now(remote);
    if (!one)
        return false;
    struct pace *pace = &one->pace[slot->read];
    route->credit += route->credit < COPY_COST * remote->slot_count;
    if (slot->attempts.count <= route->candidate_count) /* else it may have been asked twice */
        measure(pace, now - (from == slot->attempts.to ? slot->attempts.last_ns
                                                       : slot->attempts.first_ns));
    for (uint32_t i = 0; i < route->candidate_count && from == slot->attempts.to; i++)
        if ((slot->attempts.asked_of >> i & 1) && route->candidates[i].node != from)
            was_late(route, &route->candidates[i], now);
    one->lates -= one->lates > 0;
    const struct candidate *way = candidate_find(route, route->way);
    if (!way || (!one->lates && MUCH_BETTER * usual(pace) < usual(&way->pace[slot->read])))
        route->way = from;
    return false;
}

/* --- what they do not say --- */

/* A2, A3 */
static void put_off(struct remote *remote, struct slot *slot, uint32_t from)
{
    const struct route *route = &remote->route;
    (void)from;
    if (slot->attempts.asked_of == everyone(route))
        slot_defer(slot, remote_now(remote) + (remote_quick(remote) << rounds(route, slot)));
}

/* When all have refused, mere questions find out who serves again. */
static void refused(struct remote *remote, struct slot *slot, uint32_t from)
{
    struct route *route = &remote->route;
    if (!slot || slot->phase != SLOT_SENT || slot->attempts.to != from)
        return;
    slot_take_back(remote, slot);
    if (slot->message.view != route->view.number) {
        slot->attempts.asked_of = 0; /* it may take it in the new view */
    } else if (slot->attempts.asked_of == everyone(route)) {
        route->serves = false;
        if (rounds(route, slot) > 1)
            put_off(remote, slot, from);
        session_probe(remote, remote_now(remote));
        remote_wake(remote, remote_now(remote) + remote_quick(remote));
    }
    slots_send(remote);
}

/* A5. What is sent again goes to one more, for the slot remembers who was asked. */
static bool late(struct remote *remote, struct slot *slot)
{
    struct route *route = &remote->route;
    const struct candidate *to = candidate_find(route, slot->attempts.to);
    uint64_t long_enough = slot->attempts.last_ns + 2 * remote->timing.retry;
    if (to)
        long_enough += 4 * usual(&to->pace[slot->read]);
    if (route->credit >= COPY_COST) {
        route->credit -= COPY_COST;
        return true;
    }
    if (remote_now(remote) >= long_enough)
        return true;
    slot_defer(slot, long_enough);
    return false;
}

static void lost(struct remote *remote, uint32_t node)
{
    struct candidate *one = candidate_find(&remote->route, node);
    if (one)
        was_late(&remote->route, one, remote_now(remote));
}

/* --- views, time --- */

/* What was asked for may be lost with the view. */
static void learned(struct remote *remote, bool same)
{
    candidates_take(remote);
    favour(remote, 0);
    slots_hasten(remote, remote_now(remote) + remote_quick(remote));
    if (!same)
        agent_locks_view_changed(remote);
}

static void tick(struct remote *remote)
{
    uint64_t now = remote_now(remote);
    primary_tick(remote);
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (remote->slots[i].phase == SLOT_SENT && remote->slots[i].flight.timeout_ns > now)
            remote_wake(remote, remote->slots[i].flight.timeout_ns);
}

const struct route_ops route_any = {
    .whom = whom,
    .ask = ask,
    .sent = sent,
    .speaks = speaks,
    .counts = primary_counts,
    .opened = opened,
    .renewed = renewed,
    .answered = answered,
    .put_off = put_off,
    .refused = refused,
    .late = late,
    .lost = lost,
    .learned = learned,
    .tick = tick,
};
