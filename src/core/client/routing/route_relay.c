/* SPDX-License-Identifier: MIT
 *
 * route_relay.c: each replica takes any request, and passes on what only the primary can do
 * (replica/clients/relay.c). So the primary is asked, and, while it is not heard, others are, in
 * turn. The one by way of which it answers is the way to it, until it is heard itself.
 */
#include "core/base/mark.h"
#include "core/client/routing/locate.h"

/* A session ends when its client is silent, so a renewal without an answer counts, too. */
static bool renews_in_vain(const struct remote *remote)
{
    const struct route *route = &remote->route;
    return !remote->options.stateless && route->asked_ns > route->heard_ns &&
           remote_now(remote) - route->asked_ns > 2 * remote->timing.retry;
}

/* The primary has said nothing since something was asked, whatever it could have said. */
static bool is_unheard(const struct remote *remote)
{
    uint64_t heard = remote->route.heard_ns;
    uint64_t since = heard > remote->asked_ns ? heard : remote->asked_ns;
    return !remote->route.serves || renews_in_vain(remote) ||
           (remote->busy && remote_now(remote) - since > 2 * remote->timing.retry);
}

/* Another member that may pass on what the primary is not heard to answer; 0: there is none, or no
 * need. */
static uint32_t detour(struct remote *remote)
{
    struct route *route = &remote->route;
    const struct view *view = &route->view;
    if (route->way || view->count < 2 || !is_unheard(remote))
        return route->way;
    do
        route->next_way = (route->next_way + 1) % view->count;
    while (view->members[route->next_way] == view->primary);
    return view->members[route->next_way];
}

static void ask(struct remote *remote, const struct message *question)
{
    uint32_t other = detour(remote);
    if (remote->route.asked_ns <= remote->route.heard_ns)
        remote->route.asked_ns = remote_now(remote);
    remote_say(remote, remote->route.view.primary, question);
    if (other)
        remote_say(remote, other, question);
}

/* Any replica may have given the session. */
static void opened(struct remote *remote, uint32_t from)
{
    if (from == remote->route.view.primary || !remote->route.serves)
        session_probe(remote, remote_now(remote));
}

static bool renewed(struct remote *remote, uint32_t from, uint64_t asked_ns)
{
    struct route *route = &remote->route;
    (void)asked_ns;
    if (from == route->view.primary) {
        route->way = 0;
    } else if (from != route->way && view_has(&route->view, from) && is_unheard(remote)) {
        MARK(went_round);
        route->way = from;
        slots_hasten(remote, remote_now(remote));
    }
    return primary_speaks(remote, from);
}

const struct route_ops route_relay = {
    .needs_view = true,
    .whom = primary_whom,
    .ask = ask,
    .sent = primary_sent,
    .speaks = primary_speaks,
    .counts = primary_counts,
    .opened = opened,
    .renewed = renewed,
    .answered = primary_answered,
    .put_off = primary_put_off,
    .refused = primary_refused,
    .late = primary_late,
    .lost = primary_lost,
    .learned = primary_learned,
    .tick = primary_tick,
};
