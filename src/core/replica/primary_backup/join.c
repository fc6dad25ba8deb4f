/* SPDX-License-Identifier: MIT
 *
 * join.c: at the primary: replicas that are not in the view ask to join. One whose last record is
 * still in the log is sent what follows; another copies a snapshot first.
 */
#include "core/replica/primary_backup/private.h"

static void offer_snapshot(struct primary *p, struct peer *peer)
{
    if (!repair_offer(p->repair, peer->node))
        return; /* it asks again */
    stream_stop(peer);
    peer->stream->mode = STREAM_SNAPSHOT;
}

static void begin_joining(struct primary *p, struct peer *peer)
{
    if (!peer->joining) {
        peer->joined_at = p->group.committed;
        peer->repair_began = now_ns(p);
        peer->repaired_bytes = peer->repaired_objects = 0;
    }
    peer->joining = true;
}

void join_asked(struct primary *p, uint32_t from, const struct message *m)
{
    if (p->part != PART_PRIMARY) {
        if (p->group.view.number && p->group.view.primary != p->self)
            clients_moved(p->clients, from, m);
        return;
    }
    bool comes = follows_along(p, from) || is_assigned(p, from);
    struct peer *peer = comes ? peer_need(p, from) : NULL;
    if (!peer || !durability_believes(p, peer, m))
        return;
    peer->version = m->version;
    peer->heard = now_ns(p);
    peer->lost = 0;
    if (view_has(&p->group.view, from) && !p->agreement->stays) {
        if (!m->position.whole) {
            MARK(member_lost_its_disk);
            peer->resigned = true;
        }
        return;
    }
    if (peer->member && !p->agreement->stays)
        return; /* a view with it is being proposed */
    if (peer->full && !peer->member)
        return; /* room.c, E4 */
    if (!peer->joining && !p->agreement->stays)
        p->next_heartbeat = 0; /* it becomes a member only when it has answered one */
    begin_joining(p, peer);
    peer->outrun &= m->position.whole;
    peer->contents = m->position.contents;
    if (peer->witness) {
        stream_pump(p, peer);
        return;
    }
    if (m->position.whole &&
        (peer->stream->mode == STREAM_WINDOW || peer->stream->mode == STREAM_LOG)) {
        stream_told(p, peer, m);
    } else if (m->position.whole && stream_start(p, peer, m->position.last)) {
        peer->durable = peer->last = STAMP_ZERO;
        stream_match(p, peer, &m->position);
        repair_withdraw(p->repair, from);
    } else {
        if (m->position.whole && p->group.exports)
            repair_withdraw_stale(p->repair, from, m->position.last);
        offer_snapshot(p, peer);
    }
}

void join_tick(struct primary *p, struct peer *peer)
{
    uint64_t now = now_ns(p), patience = 10 * p->timing.failover;
    /* What a machine copies along a slow line is held here; not at the volume's cost. */
    bool costs = follows_along(p, peer->node) && store_space(p->store, WINDOW_BYTES, false);
    if (repair_offers(p->repair, peer->node) &&
        (costs || repair_unused_ns(p->repair, peer->node) > patience)) {
        MARK(donor_gave_up);
        repair_withdraw(p->repair, peer->node);
        if (peer->stream->mode == STREAM_SNAPSHOT)
            peer->stream->mode = STREAM_NONE;
        peer->joining = false;
    }
    export_limit_log(p, peer);
    if (peer->joining && !peer->member &&
        (peer->full || now - peer->heard > peer->pause_ns + patience)) {
        stream_stop(peer);
        peer->joining = false;
    }
}
