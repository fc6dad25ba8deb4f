/* SPDX-License-Identifier: MIT
 *
 * lease.c: heartbeats, the primary's lease, and whom the primary suspects (Lin et al. 2008, section
 * 3.2; Gray and Cheriton 1989).
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"
#include "core/replica/primary_backup/shutdown.h"

/* L10 */
static uint64_t registry_lease_left(const struct primary *p)
{
    if (p->votes || !view_is_replaceable(p))
        return p->timing.lease;
    const uint64_t now = now_ns(p), end = p->proposal.confirmed_at + p->timing.lease;
    return p->proposal.confirmed_at && now < end ? end - now : 0;
}

bool lease_of_registry_held(const struct primary *p)
{
    return registry_lease_left(p) > 0;
}

/* L3: for how long the member's answer keeps it from becoming a candidate. */
static uint64_t member_lease_left(const struct primary *p, const struct peer *peer)
{
    const uint64_t now = now_ns(p), from = progress_of(p, peer)->lease;
    return from && now < from + p->timing.lease ? from + p->timing.lease - now : 0;
}

static uint64_t shortest_lease(const struct primary *p)
{
    uint64_t left = registry_lease_left(p);
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (peer_counts(p, peer) && member_lease_left(p, peer) < left)
            left = member_lease_left(p, peer);
    return left;
}

bool lease_held(const struct primary *p)
{
    return shortest_lease(p) > 0 || MUTANT(primary_serves_without_lease);
}

/* L9 */
static bool outwaits_leases(const struct primary *p)
{
    return now_ns(p) < clients_horizon(p->clients)->unseen;
}

/* SP6 */
bool lease_serves(const struct primary *p)
{
    return is_settled(p) && !p->group.yielded && !p->broken && !outwaits_leases(p) && lease_held(p);
}

static struct message heartbeat(struct primary *p)
{
    struct message m = message_new(&p->group, MESSAGE_HEARTBEAT);
    m.heartbeat.view = p->group.view;
    m.heartbeat.committed = p->group.committed;
    m.heartbeat.last = log_pos_stamp(oplog_last(p->log));
    m.heartbeat.timeline = oplog_timeline(p->log, oplog_last(p->log));
    m.heartbeat.answer_us = p->votes ? p->votes->answer_us : 0;
    m.heartbeat.quiet = p->quiet;
    room_tell(p, &m);
    detector_tell(p, &m);
    return m;
}

/* AC7 of offline/follower.h */
static bool rests(const struct primary *p, const struct peer *peer)
{
    const struct progress *progress = progress_of(p, peer);
    const struct log_pos committed = oplog_committed(p->log);
    return now_ns(p) < progress->lease + progress->guest.pause_ns &&
           peer->stream->mode == STREAM_WINDOW &&
           oplog_equal(p->log, progress->received, committed) &&
           oplog_equal(p->log, progress->guest.told_committed, committed);
}

void lease_heartbeat(struct primary *p)
{
    struct message m = heartbeat(p);
    m.heartbeat.sent_ns = now_ns(p);
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        if (is_guest(peer->node) && (!peer_joins(p, peer) || rests(p, peer)))
            continue;
        progress_of(p, peer)->guest.told_committed = oplog_committed(p->log);
        m.heartbeat.incarnation = peer->incarnation;
        reader_promise(p, peer, &m);
        m.heartbeat.must_join = p->agreement->stays && (peer_is_expelled(p, peer) ||
                                                        peer->stream->mode == STREAM_SNAPSHOT);
        send_message(&p->group, peer->node, &m);
    }
    as_primary(p)->next_heartbeat = m.heartbeat.sent_ns + p->timing.heartbeat;
}

/* Of no other use: nobody answers it, and those that count go out in their time. */
void lease_tell(struct primary *p)
{
    struct message m = heartbeat(p);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        m.heartbeat.incarnation = p->peers[i].incarnation;
        if (peer_counts(p, &p->peers[i]))
            send_message(&p->group, p->peers[i].node, &m);
    }
}

void lease_heard(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (!is_primary(p) || !peer || m->number != p->group.view.number)
        return;
    if (!durability_believes(p, peer, m))
        return;
    struct progress *progress = progress_of(p, peer);
    const uint64_t now = now_ns(p), sent = m->position.sent_ns;
    peer->heard = now;
    peer->lost = 0;
    if (sent > progress->lease && sent >= as_primary(p)->began && sent <= now) /* L3 */
        progress->lease = MUTANT(lease_counts_from_answer) ? now : sent;
    if (m->position.clock_ns) {
        progress->reader.clock = m->position.clock_ns;
        progress->reader.clock_at = now;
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
    uint64_t heard = peer->heard > as_primary(p)->began ? peer->heard : as_primary(p)->began;
    return silence_since(p, peer_alive_at(p, peer, heard));
}

/* Why it is taken for failed; NULL: it is not. */
static const char *suspicion(const struct primary *p, const struct peer *peer, bool slow_here)
{
    if (peer_is_expelled(p, peer))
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
        const struct log_pos owed = oplog_at(p->log, stream_unacked(peer->stream)->stamp);
        return oplog_includes(p->log, progress_of(p, peer)->received, owed)
                   ? "its disk does not respond"
                   : "it does not accept log records";
    }
    return NULL;
}

/* The primary whose own disk stands still, while others have what it has not, gives up. */
static bool stands_still(const struct primary *p)
{
    if (lag(p->own_unacked, judged_to(p)) <= p->timing.suspect + detector_margin(p))
        return false;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (peer_counts(p, &p->peers[i]) &&
            !oplog_includes(p->log, p->durable, progress_of(p, &p->peers[i])->durable) &&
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
        if (out && !progress_of(p, peer)->reader.leaves && view_has(&p->group.view, peer->node))
            tell(&p->group, "removing node %u from the view: %s", peer->node, why);
        progress_of(p, peer)->reader.leaves = out || !is_assigned(p, peer->node);
        if (!view_has(&p->group.view, peer->node) || !out || reader_lasts(p, peer))
            continue;
        view_remove(&next, peer->node);
        if (peer_is_expelled(p, peer))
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

/* SP4. It must also answer heartbeats: a member that does not would stop the volume. */
static bool is_ready(const struct primary *p, const struct peer *peer)
{
    const uint64_t now = now_ns(p);
    return membership_of(p, peer) == PEER_JOINING && peer->stream->mode == STREAM_WINDOW &&
           is_assigned(p, peer->node) && !is_guest(peer->node) &&
           now - peer->heard <= p->timing.heartbeat * 2 && member_lease_left(p, peer) > 0 &&
           (durability_has_all(p, peer) || MUTANT(join_before_durable)) &&
           (stream_stalled(peer, now) <= p->timing.heartbeat || MUTANT(join_too_early));
}

static void take_in(struct primary *p)
{
    if (outwaits_leases(p) || p->group.view.count == GROUP_MAX)
        return;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        if (!is_ready(p, peer))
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
    return lag(p->own_unacked, now_ns(p)) > p->timing.heartbeat ? 0 : shortest_lease(p);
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
    if (now >= as_primary(p)->next_heartbeat && !p->broken)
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
    if (!is_primary(p))
        return;
    if (!p->proposal.active && !p->group.yields && is_settled(p))
        take_in(p);
    view_confirm(p);
    for (uint32_t i = 0; i < p->peer_count; i++)
        join_tick(p, &p->peers[i]);
}
