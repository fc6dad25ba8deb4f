/* SPDX-License-Identifier: MIT
 *
 * peer.c: see peer.h.
 */
#include "core/replica/primary_backup/private.h"

#define EXCUSED_FAILOVERS 2u
#define EXCUSED_BYTES     (3u << 20) /* more than a heartbeat queues behind */

struct peer *peer_find(const struct primary *p, uint32_t node)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].node == node)
            return &unconst(p)->peers[i];
    return NULL;
}

/* PE2 */
static bool make_place(struct primary *p, bool for_guest)
{
    uint32_t count = 0;
    struct peer *idle = NULL;
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        if (is_guest(peer->node) != for_guest)
            continue;
        count++;
        if (membership_of(p, peer) == PEER_OUTSIDE && peer->stream->reading == READ_NONE)
            idle = peer;
    }
    if (count < (for_guest ? GUESTS_MAX : GROUP_MAX))
        return true;
    if (!idle)
        return false;
    stream_free(idle);
    *idle = p->peers[--p->peer_count];
    role_move_peer(p, (uint32_t)(idle - p->peers), p->peer_count);
    return true;
}

struct peer *peer_need(struct primary *p, uint32_t node)
{
    struct peer *peer = peer_find(p, node);
    if (peer || node == p->self)
        return peer;
    if (!make_place(p, is_guest(node)))
        return NULL;
    peer = &p->peers[p->peer_count++];
    *peer = (struct peer){.node = node, .heard = now_ns(p)};
    stream_init(p, peer);
    return peer;
}

/* --- PE1 --- */

/* When the wait for this peer began anew. */
static uint64_t awaited_since(const struct primary *p, const struct peer *peer)
{
    const bool is_followed = !is_primary(p) && peer->node == p->group.view.primary;
    const uint64_t heard = is_followed ? as_follower(p)->heard : peer->heard;
    return is_candidate(p) && as_candidate(p)->since > heard ? as_candidate(p)->since : heard;
}

static void watch_link(struct primary *p, struct peer *peer)
{
    struct link_watch *link = &peer->link;
    const struct net_flow flow = net_flow_of(p->group.net, peer->node);
    const uint64_t moved = flow.arrived + flow.received;
    if (awaited_since(p, peer) >= link->looked || !link->moved)
        link->moved_when_heard = moved;
    if (moved < link->moved)
        link->alive = 0; /* the connection broke */
    else if (link->moved && moved > link->moved && moved - link->moved_when_heard <= EXCUSED_BYTES)
        link->alive = link->looked;
    link->moved = moved;
    link->looked = now_ns(p);
}

void peers_watch_links(struct primary *p)
{
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (!is_candidate(p) || !has_flushed(p, peer)) /* it has sent all that it has */
            watch_link(p, peer);
}

uint64_t peer_alive_at(const struct primary *p, const struct peer *peer, uint64_t heard)
{
    const uint64_t latest = heard + EXCUSED_FAILOVERS * p->timing.failover;
    if (!peer || peer->link.alive <= heard)
        return heard;
    return peer->link.alive < latest ? peer->link.alive : latest;
}
