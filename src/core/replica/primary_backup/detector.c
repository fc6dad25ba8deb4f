/* SPDX-License-Identifier: MIT
 *
 * detector.c: tells a slow peer from a dead one, and dead peers from a fault of this node.
 *
 * Invariants
 *   FD1  Timeouts for silence and for disks have the margin of core/membership/delays.h. It grows
 *        with late ticks and slow syncs of this process, and with gaps in the heartbeats between
 *        the primary and the other replicas.
 *   FD2  A peer whose connection broke gets no margin: a crash is detected as fast under load.
 *   FD3  Time during which this process did not read its messages counts against no client.
 *   FD4  A primary steps down instead of removing silent members when it hears nobody at all, or
 *        when the silent ones are `least` and the rest is not. Replicas outside the view count as
 *        silent unless they answer its heartbeats: they could join another primary's view. It steps
 *        down only while the registry answers: without one, nobody could succeed it.
 *   FD5  After that it is a candidate only when the others have had time to form a view: after
 *        one timeout at most if it hears somebody, else after ALONE times `failover`.
 *   FD6  A backup waits for the primary at least as long as the primary does for it: heartbeats
 *        carry the margin. Else one that is deaf or cut off would take over with a view of itself
 *        alone before the primary had removed it. The margin lasts until the primary changes.
 *   FD7  The primary's margin may grow after its last heartbeat. So a candidate that nobody has
 *        reached since then waits for the largest margin before it forms a view below `least`.
 */
#include "core/replica/primary_backup/private.h"

#define ALONE 4u

/* --- the margin --- */

uint64_t detector_margin(const struct primary *p)
{
    return delays_margin(&p->detector.delays, now_ns(p));
}

uint64_t detector_margin_for(const struct primary *p, const struct peer *peer)
{
    uint64_t own = detector_margin(p), told = p->detector.primary_margin;
    if (peer && peer->disconnected) /* FD2 */
        return 0;
    return told > own ? told : own; /* FD6 */
}

bool detector_is_isolated(struct primary *p)
{
    const struct peer *primary = peer_find(p, p->group.view.primary);
    bool may_lead = primary && !primary->disconnected && !as_follower(p)->primary_resigned;
    INVARIANT(is_candidate(p));
    return may_lead && p->detector.received < as_follower(p)->heard + p->timing.suspect / 2;
}

void detector_tell(const struct primary *p, struct message *m)
{
    if (!p->votes) /* there, a replica alone wins no election */
        m->heartbeat.margin_ns = detector_margin(p);
}

/* FD3. Between two ticks, less than a heartbeat's time is unread. */
uint64_t detector_grace(const struct primary *p)
{
    uint64_t unread = now_ns(p) - judged_to(p);
    return detector_margin(p) + (unread > p->timing.heartbeat ? unread : 0);
}

/* FD1. Only the primary and the others exchange heartbeats, and rarely while it is idle. */
static void note_gap(struct primary *p, struct peer *peer, uint64_t now)
{
    bool regular = (is_primary(p) || peer->node == p->group.view.primary) && !p->quiet &&
                   !is_guest(peer->node);
    if (regular && peer->received)
        delays_note(&p->detector.delays, peer->received + p->timing.heartbeat * 5 / 4, now);
    peer->received = regular ? now : 0;
}

/* FD6. This heartbeat may be the first news of its view. */
static void note_margin(struct primary *p, const struct peer *peer, const struct message *m)
{
    const uint64_t margin = m->heartbeat.margin_ns;
    if (peer->node != p->group.view.primary && m->heartbeat.view.number <= p->group.view.number)
        return;
    p->detector.primary_margin = margin < DELAYS_MOST_NS ? margin : DELAYS_MOST_NS;
    p->detector.told_by = peer->node;
}

void detector_received(struct primary *p, struct peer *peer, const struct message *m)
{
    struct detector *d = &p->detector;
    d->received = now_ns(p);
    if (d->may_stand) /* FD5 */
        p->stands_back_until = d->may_stand;
    if (!peer)
        return;
    peer->disconnected = false;
    if (m->kind == MESSAGE_HEARTBEAT)
        note_margin(p, peer, m);
    if (m->kind == MESSAGE_HEARTBEAT || m->kind == MESSAGE_HEARD || peer->received)
        note_gap(p, peer, d->received);
}

void detector_lost(struct peer *peer)
{
    peer->disconnected = true;
    peer->received = 0;
}

void detector_reset(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        p->peers[i].received = 0;
    if (p->detector.may_stand)
        p->stands_back_until = 0;
    p->detector.may_stand = 0;
    if (p->detector.told_by != p->group.view.primary) /* FD6 */
        p->detector.primary_margin = 0;
}

bool detector_links_loaded(struct primary *p, uint64_t within_ns)
{
    struct detector *d = &p->detector;
    struct net_flow flow = net_flow_of(p->group.net, p->self);
    if (d->moved && d->moved != flow.arrived + flow.received)
        d->moved_at = now_ns(p);
    d->moved = flow.arrived + flow.received;
    return d->moved_at && now_ns(p) - d->moved_at < within_ns;
}

/* --- a primary that may be the faulty one --- */

/* For longer than a client that waits for an answer stays silent. */
static bool hears_nobody(const struct primary *p)
{
    return silence_since(p, p->detector.received) > p->timing.suspect * 7 / 10;
}

/* A connection that breaks after a silence has timed out, which may be this node's fault. */
static bool has_crashed(const struct peer *peer, uint64_t lately)
{
    return peer->lost && peer->lost <= peer->heard + lately;
}

/* FD4. One that only asks to join may not hear this node. */
static uint32_t silent_outsiders(const struct primary *p, uint64_t lately)
{
    uint32_t known = p->group.view.count;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        known += !view_has(&p->group.view, peer->node) && !is_guest(peer->node) &&
                 silence_since(p, progress_of(p, peer)->lease) <= lately;
    return p->contract.replicas > known ? p->contract.replicas - known : 0;
}

/* FD4. A member that has resigned or crashed will not take over. */
static bool others_may_do_better(const struct primary *p)
{
    uint64_t lately = p->timing.suspect / 2;
    uint32_t silent = 0, heard = 1;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (!view_has(&p->group.view, peer->node) || peer_is_expelled(p, peer) ||
            has_crashed(peer, lately))
            continue;
        if (silence_since(p, peer->heard) > lately)
            silent++;
        else
            heard++;
    }
    const bool are_enough = silent + silent_outsiders(p, lately) >= p->contract.least;
    return silent > 0 && (hears_nobody(p) || (are_enough && heard < p->contract.least));
}

bool detector_steps_down(struct primary *p)
{
    if (!others_may_do_better(p))
        return false;
    if (!view_registry_answers(p))
        return true;
    tell(&p->group, "too few replicas answer: this primary steps down");
    uint64_t wait = hears_nobody(p) ? p->timing.suspect / 2 : p->timing.suspect;
    resign(p);
    INVARIANT(p->role.kind == ROLE_BACKUP);
    as_follower(p)->resigned = false;
    as_follower(p)->primary_resigned = true;
    p->detector.may_stand = now_ns(p) + wait + detector_margin(p);
    p->stands_back_until = now_ns(p) + ALONE * p->timing.failover + detector_margin(p); /* FD5 */
    return true;
}
