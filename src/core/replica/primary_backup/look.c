/* SPDX-License-Identifier: MIT
 *
 * look.c: what a replica manager says of itself, and its invariants.
 */
#include "core/replica/primary_backup/private.h"

static const char *role_name(enum replica_role role)
{
    switch (role) {
    case ROLE_STARTING:
        return "looking";
    case ROLE_JOINING:
        return "joining";
    case ROLE_BACKUP:
        return "backup";
    case ROLE_CANDIDATE:
        return "candidate";
    case ROLE_PRIMARY:
        return "primary";
    }
    return "unknown";
}

enum replica_role primary_role(const struct replica_manager *rm)
{
    return ((const struct primary *)(const void *)rm)->role.kind;
}

struct repair *primary_repairs(struct replica_manager *rm)
{
    return primary_of(rm)->repair;
}

static uint64_t repair_left(const struct primary *p, const struct peer *peer)
{
    const struct stream *stream = peer->stream;
    if (repair_offers(p->repair, peer->node))
        return repair_left_ns(p->repair, peer->node);
    if (stream->mode != STREAM_LOG || !stream->tail)
        return UINT64_MAX;
    return repair_estimate(peer->repaired_bytes, store_tail_behind(stream->tail),
                           now_ns(p) - peer->repair_began);
}

static bool has_copy(const struct primary *p, uint32_t node)
{
    return !p->agreement->has_copy || p->agreement->has_copy(p, node);
}

static void peer_status(const struct primary *p, const struct peer *peer, struct rm_peer *out)
{
    const struct log_pos durable = is_primary(p) ? progress_of(p, peer)->durable : LOG_START;
    uint64_t now = now_ns(p);
    *out =
        (struct rm_peer){.node = peer->node,
                         .member = view_has(&p->group.view, peer->node),
                         .joining = peer_joins(p, peer),
                         .witness = !has_copy(p, peer->node),
                         .heard_ns = peer->heard ? now - peer->heard : UINT64_MAX,
                         .durable = log_pos_stamp(durable),
                         .behind_bytes = peer->stream->unacked_bytes,
                         .repaired_bytes = peer->repaired_bytes,
                         .repaired_objects = peer->repaired_objects,
                         .repair_ns = peer_joins(p, peer) ? now - peer->repair_began : 0,
                         .repair_left_ns = peer_joins(p, peer) ? repair_left(p, peer) : UINT64_MAX};
}

void primary_status(const struct replica_manager *rm, struct rm_status *out)
{
    const struct primary *p = (const struct primary *)(const void *)rm;
    *out = p->status;
    out->part = role_name(p->role.kind);
    out->role = p->role.kind == ROLE_JOINING ? RM_JOINING : RM_ORDINARY;
    out->leads = is_primary(p);
    out->member = (out->leads || p->role.kind == ROLE_BACKUP) &&
                  (!p->agreement->is_member || p->agreement->is_member(p));
    out->view = p->group.view;
    out->proposed = p->proposal.active ? p->proposal.view : (struct view){0};
    out->serves = p->agreement->serves(p);
    out->writes = out->serves && p->group.view.count >= p->contract.least;
    out->whole = p->group.whole && !p->broken;
    out->fenced = fence_binds(p) ? p->fence.cause : FENCE_NONE;
    out->doubts_view = p->durability.doubts;
    out->limits = out->leads && replica_has_limits(p->replica);
    out->committed = p->group.committed;
    out->durable = log_pos_stamp(p->durable);
    out->last = store_last_stamp(p->store);
    if (p->agreement->says) {
        struct message here = {.position.last = out->last, .position.durable = out->durable};
        p->agreement->says(p, &here);
        out->last = here.position.last;
        out->durable = here.position.durable;
    }
    if (!has_copy(p, p->self)) {
        out->part = "witness";
        out->role = RM_WITNESS;
    }
    out->full_count = room_full_nodes(p, out->full);
    clients_status(p->clients, out);
    repair_status(p->repair, out);
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (!is_guest(p->peers[i].node))
            peer_status(p, &p->peers[i], &out->peers[out->peer_count++]);
}

void primary_check(const struct replica_manager *rm)
{
    const struct primary *p = (const struct primary *)(const void *)rm;
    INVARIANT(p->group.view.number == 0 || view_sound(&p->group.view));
    INVARIANT(!is_primary(p) || p->group.view.primary == p->self);
    INVARIANT(!is_primary(p) || (p->group.whole && !p->durability.forgot)); /* L7, M3 */
    INVARIANT(is_primary(p) || !p->group.yielded);                          /* YD2 */
    INVARIANT(!is_settled(p) ||
              oplog_includes(p->log, oplog_committed(p->log), as_primary(p)->inherited)); /* L4 */
    INVARIANT(oplog_includes(p->log, oplog_last(p->log), p->durable) || !p->group.whole); /* F2 */
    INVARIANT(!repair_copies(p->repair) || !p->group.whole);
    clients_check(p->clients);
    window_check(&p->window);
    if (is_primary(p))
        for (uint32_t i = 0; i < p->group.view.count; i++) {
            const struct peer *peer = peer_find(p, p->group.view.members[i]);
            INVARIANT(p->group.view.members[i] == p->self || (peer && peer_counts(p, peer)));
        }
}
