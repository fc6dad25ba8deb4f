/* SPDX-License-Identifier: MIT
 *
 * lease.c: heartbeats, the primary's lease, and whom the primary suspects (Lin et al. 2008, section
 * 3.2; Gray and Cheriton 1989).
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

/* L10 */
static uint64_t registry_lease_left(const struct primary *p)
{
    if (p->votes || !view_is_replaceable(p))
        return p->timing.lease;
    const uint64_t now = now_ns(p), end = p->proposal.confirmed_at + p->timing.lease;
    return p->proposal.confirmed_at && now < end ? end - now : 0;
}

bool lease_held(const struct primary *p)
{
    uint64_t now = now_ns(p);
    if (MUTANT(primary_serves_without_lease))
        return true;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer->member && (peer->lease == 0 || now >= peer->lease + p->timing.lease))
            return false;
    }
    return registry_lease_left(p) > 0;
}

bool lease_serves(const struct primary *p)
{
    return p->part == PART_PRIMARY && p->settled && !p->group.yielded && !p->broken &&
           now_ns(p) >= p->serves_from && lease_held(p);
}

static struct message heartbeat(struct primary *p)
{
    struct message m = message_new(&p->group, MESSAGE_HEARTBEAT);
    m.heartbeat.view = p->group.view;
    m.heartbeat.committed = p->group.committed;
    m.heartbeat.last = store_last_stamp(p->store);
    m.heartbeat.answer_us = p->answer_us;
    m.heartbeat.quiet = p->quiet;
    room_tell(p, &m);
    detector_tell(p, &m);
    return m;
}

/* AC7 of offline/follower.h */
static bool rests(const struct primary *p, const struct peer *peer, uint64_t now)
{
    return now < peer->lease + peer->pause_ns && peer->stream->mode == STREAM_WINDOW &&
           stamp_equal(peer->last, p->group.committed) &&
           stamp_equal(peer->beat_committed, p->group.committed);
}

void lease_heartbeat(struct primary *p)
{
    uint64_t now = now_ns(p);
    struct message m = heartbeat(p);
    m.heartbeat.sent_ns = now;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        if (follows_along(p, p->peers[i].node) &&
            (!p->peers[i].joining || rests(p, &p->peers[i], now)))
            continue;
        p->peers[i].beat_committed = p->group.committed;
        m.heartbeat.life = p->peers[i].life;
        reader_promise(p, &p->peers[i], &m);
        m.heartbeat.must_join =
            p->agreement->stays &&
            (p->peers[i].resigned || p->peers[i].stream->mode == STREAM_SNAPSHOT);
        send_message(&p->group, p->peers[i].node, &m);
    }
    p->next_heartbeat = now + p->timing.heartbeat;
}

/* Of no other use: nobody answers it, and those that count go out in their time. */
void lease_tell(struct primary *p)
{
    struct message m = heartbeat(p);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        m.heartbeat.life = p->peers[i].life;
        if (p->peers[i].member)
            send_message(&p->group, p->peers[i].node, &m);
    }
}

void lease_heard(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (p->part != PART_PRIMARY || !peer || m->number != p->group.view.number)
        return;
    if (!durability_believes(p, peer, m))
        return;
    uint64_t now = now_ns(p);
    peer->heard = now;
    peer->lost = 0;
    if (m->position.sent_ns > peer->lease && m->position.sent_ns >= p->reign_began &&
        m->position.sent_ns <= now)
        peer->lease = MUTANT(lease_counts_from_answer) ? now : m->position.sent_ns;
    if (m->position.clock_ns) {
        peer->clock = m->position.clock_ns;
        peer->clock_at = now;
    }
    stream_told(p, peer, m);
    clients_release(p->clients);
}

/* The time since the oldest record that is not durable there was committed here. */
static uint64_t lag(const struct record *unacked, uint64_t now)
{
    return unacked && now > unacked->at ? now - unacked->at : 0;
}

static uint64_t silence_of(const struct primary *p, const struct peer *peer)
{
    uint64_t heard = peer->heard > p->reign_began ? peer->heard : p->reign_began;
    return silence_since(p, peer_alive_at(p, peer, heard));
}

/* Why it is taken for failed; NULL: it is not. */
static const char *suspicion(const struct primary *p, const struct peer *peer, bool slow_here)
{
    if (peer->resigned)
        return "it is stopping";
    if (room_evicts(p, peer))
        return "its disk is full";
    if (silence_of(p, peer) > p->timing.suspect + detector_margin_for(p, peer))
        return "it does not answer";
    if (peer->lost && silence_since(p, peer->lost) > 2 * p->timing.heartbeat) {
        MARK(suspect_lost);
        return "the connection to it broke";
    }
    /* A slow disk is a dead one, unless all are slow: then it is the load. Or it is full, and the
     * cleaner there makes room: for as long as changes would wait for it. */
    uint64_t most = p->timing.suspect + detector_margin(p);
    if (peer->space.state == SPACE_AWAITED && most < REPLICA_STARVED_NS)
        most = REPLICA_STARVED_NS;
    if (!slow_here && stream_stalled(peer, judged_to(p)) > most) {
        MARK(suspect_slow);
        return stamp_less(peer->last, peer->stream->unacked->stamp)
                   ? "it does not accept log records"
                   : "its disk does not respond";
    }
    return NULL;
}

/* The primary whose own disk stands still, while others have what it has not, gives up. */
static bool stands_still(const struct primary *p)
{
    if (lag(p->own_unacked, judged_to(p)) <= p->timing.suspect + detector_margin(p))
        return false;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].member && stamp_less(p->durable, p->peers[i].durable) &&
            silence_since(p, p->peers[i].heard) < p->timing.suspect)
            return true;
    return false;
}

/* Of its members, so many are not about to be taken for failed, too. */
static uint32_t well_heard(const struct primary *p, const struct view *view)
{
    uint32_t count = view->count;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (view_has(view, p->peers[i].node) && silence_of(p, &p->peers[i]) > p->timing.suspect / 2)
            count--;
    return count;
}

static void take_out(struct primary *p)
{
    struct view next = p->group.view;
    uint64_t longest = 0;
    bool slow_here = lag(p->own_unacked, judged_to(p)) > p->timing.suspect;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct peer *peer = &p->peers[i];
        uint64_t silence = silence_of(p, peer);
        const char *why = suspicion(p, peer, slow_here);
        bool out = why != NULL;
        if (out && !peer->leaves && view_has(&p->group.view, peer->node))
            tell(&p->group, "removing node %u from the view: %s", peer->node, why);
        peer->leaves = out || !is_assigned(p, peer->node);
        if (!view_has(&p->group.view, peer->node) || !out || reader_lasts(p, peer))
            continue;
        view_remove(&next, peer->node);
        if (peer->resigned)
            longest = UINT64_MAX; /* there is nothing that it could do better */
        else if (silence > longest)
            longest = silence;
    }
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (view_has(&next, p->peers[i].node) && !is_assigned(p, p->peers[i].node) &&
            next.count > p->contract.least && !reader_lasts(p, &p->peers[i]))
            view_remove(&next, p->peers[i].node);
    if (next.count == p->group.view.count || shutdown_defers(p, &next) || detector_steps_down(p))
        return;
    /* With too few left, those that are cut off from here may do better among themselves: they go
     * first. A view in between would have them begin to wait anew. */
    if (well_heard(p, &next) < p->contract.least && longest < p->timing.suspect * 3 / 2)
        return;
    /* A primary that hears nobody may still be heard, by the registry too: its view of itself alone
     * would stand, it would not know, and the others could not go on. */
    if (!view_registry_answers(p))
        return;
    next.number++;
    view_propose(p, &next);
}

/* One that joins and holds all that is committed becomes a member, once it answers heartbeats: a
 * member that does not hear the primary would stop the volume. */
static void take_in(struct primary *p, uint64_t now)
{
    if (now < p->serves_from) /* L9 */
        return;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct peer *peer = &p->peers[i];
        if (peer->member || !peer->joining || peer->stream->mode != STREAM_WINDOW ||
            p->group.view.count == GROUP_MAX || !is_assigned(p, peer->node) ||
            follows_along(p, peer->node) || now - peer->heard > p->timing.heartbeat * 2 ||
            !peer->lease || now - peer->lease > p->timing.lease ||
            (!durability_has_all(p, peer) && !MUTANT(join_before_durable)) ||
            (stream_stalled(peer, now) > p->timing.heartbeat && !MUTANT(join_too_early)))
            continue;
        struct view next = p->group.view;
        next.number++;
        view_add(&next, peer->node);
        tell(&p->group, "node %u has caught up and joins: %llu objects and records, %llu bytes",
             peer->node, (unsigned long long)peer->repaired_objects,
             (unsigned long long)peer->repaired_bytes);
        view_propose(p, &next);
        return;
    }
}

uint64_t lease_left(const struct primary *p)
{
    uint64_t now = now_ns(p), left = registry_lease_left(p);
    if (lag(p->own_unacked, now) > p->timing.heartbeat)
        return 0;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        uint64_t end = p->peers[i].lease + p->timing.lease;
        if (p->peers[i].member && (p->peers[i].lease == 0 || end <= now))
            return 0;
        if (p->peers[i].member && end - now < left)
            left = end - now;
    }
    return left;
}

/* clients/client_leases.c, HL1 */
uint64_t lease_for_clients(const struct primary *p)
{
    uint64_t left = lease_left(p), longer = p->contract.lease_ns;
    INVARIANT(!longer || longer > p->timing.lease);
    return left && longer ? left + (longer - p->timing.lease) : left;
}

void lease_tick(struct primary *p)
{
    uint64_t now = now_ns(p);
    room_judge(p);
    peers_watch_links(p);
    if (now >= p->next_heartbeat && !p->broken)
        lease_heartbeat(p);
    if (stands_still(p) || p->broken) {
        MARK(primary_stands_still);
        tell(&p->group, "the local disk %s: handing over the primary role",
             p->broken ? "has failed" : "has not answered in time");
        resign(p);
        return;
    }
    if (!p->proposal.active)
        take_out(p); /* who hands over waits for what is to be committed, as others do */
    if (p->part != PART_PRIMARY)
        return;
    if (!p->proposal.active && !p->group.yields && p->settled)
        take_in(p, now);
    view_confirm(p);
    for (uint32_t i = 0; i < p->peer_count; i++)
        join_tick(p, &p->peers[i]);
}
