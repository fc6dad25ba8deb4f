/* SPDX-License-Identifier: MIT
 *
 * route_primary.c: the primary of the newest view is asked for everything; with options.read_one, a
 * replica nearby for reads.
 *
 * What `serves` and `cautious` mean is in remote.c.
 */
#include "core/base/mark.h"
#include "core/client/cache/leased_reads.h"
#include "core/client/routing/locate.h"

/* --- whom to ask --- */

uint32_t primary_nearby(const struct remote *remote)
{
    const struct view *view = &remote->route.view;
    uint32_t near = remote->options.near;
    if (!near || !view_has(view, near))
        near = view->members[remote->session % view->count];
    return near;
}

/* May the replica nearby answer it? With leases the primary gives what is to be kept: all but the
 * later parts of files. While it does not answer, any copy is better than nothing. */
static bool may_ask_nearby(const struct remote *remote, const struct slot *slot)
{
    const struct fs_op *op = &slot->asked.request->op;
    bool keeps = remote->options.tokens ? tokens_orders(remote, slot)
                                        : remote->options.caches && remote->route.serves &&
                                              !(op->code == FS_READ && op->offset > 0);
    bool alone = remote->options.alone && !remote->route.serves; /* there is nobody else to ask */
    return remote->options.read_one && slot->read && !op->txn &&
           (!slot_needs_primary(slot) || alone) && !keeps &&
           remote_now(remote) >= remote->route.near_ns;
}

/* The view has left out the replica on this machine, which may be on this side of a partition (RL4
 * of reader.c). */
static bool has_outsider(const struct remote *remote)
{
    uint32_t near = remote->options.near;
    return remote->options.alone && near && !view_has(&remote->route.view, near);
}

/* It may also be down, so every second try goes to a member. */
static bool tries_outsider(const struct remote *remote, const struct slot *slot)
{
    return has_outsider(remote) && !remote->route.serves && slot->attempts.count % 2 == 0;
}

/* One change at a time, as long as none is answered; what has been answered here first: a new
 * primary lets all others wait for that. */
static bool may_try(const struct remote *remote, const struct slot *slot)
{
    uint64_t sequence = slot->asked.sequence;
    if (!remote->route.cautious || slot->read)
        return true;
    if (sequence && sequence != slots_first_unmade(remote))
        return false;
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        const struct slot *other = &remote->slots[i];
        if (other->phase == SLOT_SENT && !other->read && (!sequence || other->asked.sequence))
            return false;
    }
    return remote_now(remote) >= remote->route.trial_ns;
}

uint32_t primary_whom(const struct remote *remote, const struct slot *slot)
{
    const struct route *route = &remote->route;
    if (route->view.number == 0 || !remote->session)
        return 0;
    uint32_t host = host_whom(remote, slot);
    if (host != 0 && host != route->view.primary)
        return host;
    if (may_ask_nearby(remote, slot) && tries_outsider(remote, slot))
        return remote->options.near;
    uint32_t near =
        may_ask_nearby(remote, slot) ? primary_nearby(remote) : leased_read_backup(remote, slot);
    if (near != 0 && (near != route->view.primary || remote->options.alone))
        return near;
    return route->serves && may_try(remote, slot) ? locate_primary(remote) : 0;
}

static void ask(struct remote *remote, const struct message *question)
{
    remote_say(remote, remote->route.view.primary, question);
}

bool primary_speaks(const struct remote *remote, uint32_t from)
{
    return from && (from == remote->route.view.primary || from == remote->route.way);
}

/* Twice as long each time. For what has been answered
 * here others wait, and a new primary not for long. */
uint64_t primary_sent(struct remote *remote, struct slot *slot)
{
    uint32_t most = slot->asked.sequence ? 0 : BACKOFF_MAX;
    uint32_t doublings = slot->attempts.count - 1 < most ? slot->attempts.count - 1 : most;
    return 2 * remote->timing.retry << doublings;
}

/* --- what it says --- */

/* The primary of an earlier view may answer after all, and the next has the request too, or will.
 * Had the first changed nothing or failed, the next would not know, and carry it out behind its
 * end. (Number 0: it was refused at the node's door.) */
bool primary_counts(const struct remote *remote, const struct slot *slot,
                    const struct message *answer)
{
    if (!slot->read && answer->number && answer->number < slot->message.view) {
        MARK(answer_overtaken);
        return false;
    }
    return !agent_locks_outdated(remote, slot, answer);
}

static void opened(struct remote *remote, uint32_t from)
{
    (void)from;
    locate_serves(remote);
}

static bool renewed(struct remote *remote, uint32_t from, uint64_t asked_ns)
{
    (void)asked_ns;
    return primary_speaks(remote, from);
}

bool primary_answered(struct remote *remote, const struct slot *slot, uint32_t from)
{
    bool ends = remote->route.cautious && !slot->read && primary_speaks(remote, from);
    if (ends)
        remote->route.cautious = false;
    return ends;
}

void primary_put_off(struct remote *remote, struct slot *slot, uint32_t from)
{
    uint32_t doublings = slot->attempts.count < BACKOFF_MAX ? slot->attempts.count : BACKOFF_MAX;
    if (primary_speaks(remote, from))
        slot_defer(slot, remote_now(remote) + (remote_quick(remote) << doublings));
    else
        slot_route_to_primary(slot);
}

/* Too few replicas for changes, or none to speak for: which of the two, a renewal tells. */
static void change_refused(struct remote *remote)
{
    uint64_t now = remote_now(remote);
    remote->route.cautious = true;
    remote->route.trial_ns = now + remote_quick(remote);
    remote_wake(remote, remote->route.trial_ns);
    session_probe(remote, now);
    locate_ask(remote, now);
}

void primary_refused(struct remote *remote, struct slot *slot, uint32_t from)
{
    bool change = slot && !slot->read, primary = primary_speaks(remote, from);
    if (slot && slot->phase == SLOT_SENT && slot->attempts.to == from) {
        bool near = slot->read && remote->options.alone;
        slot_take_back(remote, slot);
        if (!primary || near)
            slot_route_to_primary(slot);
        if (slot_is_leased(slot) && !primary) /* LR3 of leased_reads.c */
            remote->route.near_ns = remote_now(remote) + remote->timing.failover / 4;
        if (near && !remote->route.serves) /* it may be asked again, but not at once */
            slot_defer(slot, remote_now(remote) + remote_quick(remote));
    }
    if (primary && change)
        change_refused(remote);
    else if (primary)
        locate_doubt(remote);
    slots_send(remote);
}

/* --- what it does not say --- */

/* A read that the replica nearby does not answer goes to the primary, and for a while so do
 * others. */
bool primary_late(struct remote *remote, struct slot *slot)
{
    if (host_late(remote, slot))
        return true;
    if (slot->read && !primary_speaks(remote, slot->attempts.to)) {
        slot_route_to_primary(slot);
        if (remote->route.serves || !remote->options.alone)
            remote->route.near_ns = remote_now(remote) + remote->timing.failover;
    } else if (slot->read && has_outsider(remote)) { /* the partition may have reached us since */
        remote->route.near_ns = 0;
        locate_doubt(remote);
    }
    return true;
}

void primary_lost(struct remote *remote, uint32_t node)
{
    struct route *route = &remote->route;
    uint64_t now = remote_now(remote);
    host_lost(remote, node);
    if (!primary_speaks(remote, node)) {
        bool reads = remote->options.read_one || node == remote->options.near;
        if (reads && route->view.number && node == primary_nearby(remote))
            route->near_ns = now + remote->timing.failover;
        return;
    }
    locate_doubt(remote);
    if ((remote->busy || !remote->session) && now >= route->lost_ns) {
        route->lost_ns = now + remote_quick(remote);
        route->where_ns = route->probe_ns = 0;
        locate_ask(remote, now);
        session_probe(remote, now);
    }
}

/* --- views, time --- */

/* What was asked of the primary of an older view may be lost, whether or not the new one is the
 * same node: between the two there may have been others. */
void primary_learned(struct remote *remote, bool same)
{
    struct route *route = &remote->route;
    uint64_t now = remote_now(remote);
    if (same) {
        slots_hasten(remote, now + remote_quick(remote));
        return;
    }
    route->serves = false;
    route->way = 0;
    route->cautious = false;
    route->heard_ns = now;
    route->refusing_ns = 0;
    slots_unsend(remote, 0);
    agent_locks_view_changed(remote);
    route->probe_ns = 0;
    session_probe(remote, now);
}

void primary_tick(struct remote *remote)
{
    const struct route *route = &remote->route;
    uint64_t now = remote_now(remote), patience = 2 * remote->timing.retry;
    bool unknown = !remote->session || !route->serves;
    if (!remote->busy && (!remote->write_back.able || remote->options.leased))
        patience += session_pause(remote); /* it is asked only so often */
    if (!unknown && (remote->rest.is_quiet || locate_silence(remote, now) <= patience))
        return;
    locate_ask(remote, now);
    session_probe(remote, now);
    remote_wake(remote, now + remote_quick(remote));
}

const struct route_ops route_primary = {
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
