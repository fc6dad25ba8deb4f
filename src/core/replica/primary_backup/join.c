/* SPDX-License-Identifier: MIT
 *
 * join.c: at the primary: a replica that is not in the view asks to join. If its last record is
 * still in the log, it is sent what follows. Otherwise it gets a state transfer first.
 */
#include "core/replica/primary_backup/private.h"

#define ABSENT_FAILOVERS 10u /* a joining replica that is silent so long has given up */

static void offer_snapshot(struct primary *p, struct peer *peer)
{
    if (!repair_offer(p->repair, peer->node))
        return; /* it asks again */
    stream_stop(peer);
    stream_enter(peer->stream, STREAM_SNAPSHOT);
}

static void begin_joining(struct primary *p, struct peer *peer)
{
    progress_of(p, peer)->joined_at = oplog_committed(p->log);
    peer->repair_began = now_ns(p);
    peer->repaired_bytes = peer->repaired_objects = 0;
    if (!p->agreement->stays) /* it becomes a member only when it has answered a heartbeat */
        as_primary(p)->next_heartbeat = 0;
    progress_event(p, peer, PEER_ASKS_TO_JOIN);
}

static void send_missing(struct primary *p, struct peer *peer, const struct message *m)
{
    const struct message_position *said = &m->position;
    const enum stream_mode mode = peer->stream->mode;
    if (peer->witness) {
        stream_pump(p, peer);
    } else if (said->whole && (mode == STREAM_WINDOW || mode == STREAM_LOG)) {
        stream_told(p, peer, m);
    } else if (said->whole && stream_start(p, peer, log_pos_claim(said->last, said->timeline))) {
        progress_forget(p, peer);
        progress_report(p, peer, said);
        repair_withdraw(p->repair, peer->node);
    } else {
        if (said->whole && p->group.exports)
            repair_withdraw_stale(p->repair, peer->node, said->last);
        offer_snapshot(p, peer);
    }
}

void join_asked(struct primary *p, uint32_t from, const struct message *m)
{
    if (!is_primary(p)) {
        if (p->group.view.number && p->group.view.primary != p->self)
            clients_moved(p->clients, from, m);
        return;
    }
    struct peer *peer = is_guest(from) || is_assigned(p, from) ? peer_need(p, from) : NULL;
    if (!peer || !durability_believes(p, peer, m))
        return;
    peer->version = m->version;
    peer->heard = now_ns(p);
    peer->lost = 0;
    if (peer_counts(p, peer) && !p->agreement->stays) {
        if (view_has(&p->group.view, from) && !m->position.whole) {
            MARK(member_lost_its_disk);
            progress_event(p, peer, PEER_FAILS);
        }
        return; /* it has not heard of its view yet, or that is being proposed */
    }
    if (peer->full && !peer_counts(p, peer))
        return; /* room.c, E4 */
    if (!peer_joins(p, peer))
        begin_joining(p, peer);
    progress_of(p, peer)->guest.outrun &= m->position.whole;
    progress_of(p, peer)->guest.contents = m->position.contents;
    send_missing(p, peer, m);
}

void join_tick(struct primary *p, struct peer *peer)
{
    const uint64_t timeout = ABSENT_FAILOVERS * p->timing.failover;
    /* A snapshot that a guest copies over a slow link must not fill the volume's disk. */
    const bool costs = is_guest(peer->node) && store_space(p->store, WINDOW_BYTES, false);
    if (repair_offers(p->repair, peer->node) &&
        (costs || repair_unused_ns(p->repair, peer->node) > timeout)) {
        MARK(donor_gave_up);
        repair_withdraw(p->repair, peer->node);
        if (peer->stream->mode == STREAM_SNAPSHOT)
            stream_stop(peer);
        progress_event(p, peer, PEER_STOPS_JOINING);
    }
    export_limit_log(p, peer);
    const uint64_t silence = now_ns(p) - peer->heard;
    if (membership_of(p, peer) == PEER_JOINING &&
        (peer->full || silence > progress_of(p, peer)->guest.pause_ns + timeout)) {
        stream_stop(peer);
        progress_event(p, peer, PEER_STOPS_JOINING);
    }
}
