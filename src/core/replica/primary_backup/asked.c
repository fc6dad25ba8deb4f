/* SPDX-License-Identifier: MIT
 *
 * asked.c: what the parts that all schemes share ask of the order: core/replica/group.h and
 * repair/repair.h.
 */
#include "core/replica/primary_backup/private.h"

static struct primary *of(struct group *group)
{
    return OWNER(group, struct primary, group);
}

static const struct primary *seen(const struct group *group)
{
    return of((struct group *)(uintptr_t)group);
}

static bool leads(const struct group *group)
{
    return seen(group)->role.kind == ROLE_PRIMARY;
}

static bool serves(const struct group *group)
{
    return seen(group)->agreement->serves(seen(group));
}

static uint64_t serves_for(const struct group *group)
{
    return seen(group)->agreement->serves_for(seen(group));
}

static bool answers_reads(const struct group *group)
{
    const struct primary *p = seen(group);
    if (contract_reads_here(&p->contract))
        return reader_serves(p);
    if (contract_reads_alone(&p->contract))
        return reader_goes_on(p);
    return p->role.kind == ROLE_BACKUP && now_ns(p) >= as_follower(p)->frozen_until;
}

static bool knows_leader(const struct group *group)
{
    struct primary *p = of((struct group *)(uintptr_t)group);
    if (p->agreement->wanted && !is_primary(p))
        p->agreement->wanted(p);
    return p->role.kind == ROLE_BACKUP && p->group.view.primary != p->self &&
           now_ns(p) - as_follower(p)->heard < p->agreement->patience(p);
}

static bool has_room(const struct group *group)
{
    return seen(group)->agreement->has_room(seen(group));
}

static void tell_room(struct group *group, struct message *m)
{
    room_least(of(group), m);
    struct env_space space = {m->terms.space.total, m->terms.space.left};
    chunk_keeper_left(of(group)->chunks, &space);
    m->terms.space.total = space.total;
    m->terms.space.left = space.available;
}

static void recorded(struct group *group)
{
    durability_recorded(of(group));
    stream_pump_all(of(group));
}

static void awaits(struct group *group, struct stamp need, bool durable, bool told)
{
    struct primary *p = of(group);
    durability_awaited(p, oplog_at(p->log, need), durable, told);
    stream_pump_all(p);
    durability_committed(p);
}

static bool confirms(struct group *group, uint64_t since)
{
    return of(group)->agreement->confirms(of(group), since);
}

static bool all_have(const struct group *group, enum wire_feature feature)
{
    const struct primary *p = seen(group);
    for (uint32_t i = 0; i < p->peer_count; i++)
        if ((peer_counts(p, &p->peers[i]) || peer_joins(p, &p->peers[i])) &&
            !wire_has(p->peers[i].version, feature))
            return false;
    return true;
}

static uint64_t grace(const struct group *group)
{
    return detector_grace(seen(group));
}

static void store_broke(struct group *group, enum err err)
{
    broke(of(group), err);
}

static void give_up(struct group *group)
{
    struct primary *p = of(group);
    if (is_primary(p))
        as_primary(p)->resigns = true;
}

const struct group_ops primary_group = {
    .leads = leads,
    .serves = serves,
    .serves_for = serves_for,
    .answers_reads = answers_reads,
    .knows_leader = knows_leader,
    .all_have = all_have,
    .has_room = has_room,
    .tell_room = tell_room,
    .recorded = recorded,
    .awaits = awaits,
    .confirms = confirms,
    .grace = grace,
    .broke = store_broke,
    .resign = give_up,
};

/* --- repair --- */

static bool has_copy(const struct group *group, uint32_t node)
{
    const struct agreement *agreement = seen(group)->agreement;
    return !agreement->has_copy || agreement->has_copy(seen(group), node);
}

static bool takes_part(const struct group *group)
{
    enum replica_role role = seen(group)->role.kind;
    return (role == ROLE_BACKUP || role == ROLE_PRIMARY) && has_copy(group, seen(group)->self);
}

static bool may_copy_from(const struct group *group, uint32_t node)
{
    const struct primary *p = seen(group);
    return p->role.kind == ROLE_JOINING && node == group->view.primary && !p->broken;
}

static bool sent_all(struct group *group, uint32_t node)
{
    struct primary *p = of(group);
    struct peer *peer = peer_find(p, node);
    if (!peer)
        return false;
    stream_pump(p, peer);
    return peer->stream->mode == STREAM_WINDOW && !stream_unsent(peer->stream);
}

static bool gives_log(const struct group *group)
{
    const struct primary *p = seen(group);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        enum stream_mode mode = p->peers[i].stream->mode;
        if (mode == STREAM_LOG || mode == STREAM_SNAPSHOT ||
            repair_offers(p->repair, p->peers[i].node))
            return true;
    }
    return false;
}

static bool replays_log(const struct group *group, uint32_t node)
{
    (void)group;
    return !is_guest(node);
}

static void gave(struct group *group, uint32_t node, uint64_t bytes, uint32_t objects)
{
    struct peer *peer = peer_find(of(group), node);
    if (!peer)
        return;
    peer->heard = now_ns(of(group));
    peer->repaired_bytes += bytes;
    peer->repaired_objects += objects;
}

static void adopted(struct group *group)
{
    sync_kick(of(group));
}

static void now_whole(struct group *group, bool whole)
{
    set_whole(of(group), whole);
}

static void copied(struct group *group)
{
    struct primary *p = of(group);
    window_clear(p);
    p->durable = p->sync_to = LOG_START; /* also of a sync that began before */
    as_follower(p)->next_join = 0;
    oplog_replaced(p->log);
    if (p->agreement->took)
        p->agreement->took(p);
    sync_kick(p);
}

const struct repair_ops primary_repair = {
    .takes_part = takes_part,
    .has_copy = has_copy,
    .may_copy_from = may_copy_from,
    .sent_all = sent_all,
    .gives_log = gives_log,
    .replays_log = replays_log,
    .gave = gave,
    .adopted = adopted,
    .set_whole = now_whole,
    .copied = copied,
};
