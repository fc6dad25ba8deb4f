/* SPDX-License-Identifier: MIT
 *
 * room.c: the disks of a volume's replicas differ in size, and fill at different times.
 *
 * Law
 *   E1  A member says that it is short of room while it can still take UNACKED_BYTES: what was
 *       committed before the primary knew.
 *   E2  Changes that take space wait, or are refused, while a member is short: as for the disk here
 *       (replica/starved.c).
 *   E3  Who waits for its cleaner is not taken for a slow disk (lease.c).
 *   E4  A replica is full when other data has filled its disk, until SPARE_BYTES are free again. A
 *       full member leaves the view if `least` members have that much, and joins when it is no
 *       longer full. Where the volume itself fills a disk, changes are refused instead: a replica
 *       without room to catch up would never see the deletions that make room.
 *   E5  A primary that is full hands over, if the others can commit changes without it.
 *   E6  Heartbeats say which replicas are full, so that every node can report it.
 *   E7  A member's cleaner gets half of the time that changes wait, counted from the member's last
 *       report of free space to this node. So a failover never restarts that wait.
 */
#include "core/replica/primary_backup/private.h"

#define SPARE_BYTES    (UINT64_C(4) * UNACKED_BYTES)
#define RESERVED_BYTES (UINT64_C(80) << 20) /* a store holds so much back, at most */

/* --- full disks --- */

/* A disk of this size would have room for the volume, were it not for other data. */
static bool could_hold_volume(const struct primary *p, uint64_t disk_bytes)
{
    uint64_t live = store_live_bytes(p->store), index = live / 4;
    uint64_t reserved = disk_bytes / 2 < RESERVED_BYTES ? disk_bytes / 2 : RESERVED_BYTES;
    return disk_bytes > live + index + (reserved > SPARE_BYTES ? reserved : SPARE_BYTES);
}

bool room_to_spare(const struct primary *p, const struct peer *peer)
{
    return peer_counts(p, peer) && !peer_is_expelled(p, peer) && !peer->lost &&
           peer->space.state == SPACE_THERE && peer->space.left >= SPARE_BYTES &&
           silence_since(p, peer->heard) < p->timing.suspect + detector_margin(p);
}

static uint32_t backups_with_room(const struct primary *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->peer_count; i++)
        count += !p->peers[i].witness && room_to_spare(p, &p->peers[i]);
    return count;
}

bool room_others_suffice(const struct primary *p)
{
    uint32_t count = backups_with_room(p);
    return count > 0 && count >= p->contract.least;
}

bool room_evicts(const struct primary *p, const struct peer *peer)
{
    struct env_space here;
    if (!peer->full)
        return false;
    store_left(p->store, &here);
    return backups_with_room(p) + (here.available >= SPARE_BYTES) >= p->contract.least;
}

/* E4, E7 */
static void note_space(struct primary *p, struct peer *peer, const struct message_space *space)
{
    uint64_t now = now_ns(p);
    peer->space = *space;
    if (space->state == SPACE_THERE) {
        peer->had_room_at = now;
        peer->full &= space->left < SPARE_BYTES;
        return;
    }
    const bool has_time = peer->had_room_at && now - peer->had_room_at <= REPLICA_STARVED_NS / 2;
    if (space->state != SPACE_AWAITED || !has_time)
        peer->full = could_hold_volume(p, space->total);
}

void room_received(struct primary *p, struct peer *peer, const struct message *m)
{
    if (!peer || m->number != p->group.view.number)
        return;
    if (m->kind == MESSAGE_HEARTBEAT && peer->node == p->group.view.primary)
        p->full_told = m->heartbeat.full_places;
    else if (m->kind == MESSAGE_HEARD && is_primary(p) && !peer_counts(p, peer))
        note_space(p, peer, &m->position.space);
}

static void handed_over(void *ctx, enum err err)
{
    (void)ctx;
    (void)err; /* the next tick tries again */
}

static uint32_t backup_with_most_room(const struct primary *p)
{
    const struct peer *best = NULL;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (!peer->witness && room_to_spare(p, peer) &&
            (!best || peer->space.left > best->space.left))
            best = peer;
    }
    INVARIANT(best != NULL); /* the others suffice */
    return best->node;
}

/* E5 */
void room_tick(struct primary *p)
{
    struct env_space here;
    bool moves = p->agreement->others_suffice(p);
    if (moves) {
        store_left(p->store, &here);
        moves = could_hold_volume(p, here.total);
    }
    replica_move_when_full(p->replica, moves);
    if (!moves || p->group.yields || p->group.stopping ||
        store_space_told(p->store, UNACKED_BYTES) != SPACE_NONE)
        return;
    tell(&p->group, "the local disk is full: handing over the primary role");
    rm_hand_over(&p->face, backup_with_most_room(p), handed_over, NULL);
}

/* E6. One bit for each place in `assigned`, which all nodes have from the registry. */
static uint64_t full_places(const struct primary *p)
{
    uint64_t bits = 0;
    if (!is_primary(p))
        return p->full_told;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct rm_place *place = p->peers[i].full ? place_find(p, p->peers[i].node) : NULL;
        if (place)
            bits |= UINT64_C(1) << (place - p->assigned);
    }
    return bits;
}

void room_tell(const struct primary *p, struct message *m)
{
    m->heartbeat.full_places = full_places(p);
}

uint32_t room_full_nodes(const struct primary *p, uint32_t nodes[GROUP_MAX])
{
    uint64_t bits = full_places(p);
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->group.wanted; i++)
        if (bits >> i & 1)
            nodes[count++] = p->assigned[i].node;
    return count;
}

/* --- what members say, and what follows for changes --- */

void room_say(struct primary *p, struct message *m)
{
    struct env_space space;
    store_left(p->store, &space);
    m->position.space =
        (struct message_space){.total = space.total,
                               .left = space.available,
                               .state = (uint32_t)store_space_told(p->store, UNACKED_BYTES),
                               .counts_quotas = true};
    p->short_said = m->position.space.state != SPACE_THERE;
}

bool room_came(struct primary *p)
{
    return p->short_said && store_space_told(p->store, UNACKED_BYTES) == SPACE_THERE;
}

void room_judge(struct primary *p)
{
    enum store_space space = p->agreement->space(p);
    if (space != SPACE_THERE)
        MARK(room_elsewhere);
    replica_space_elsewhere(p->replica, space);
}

enum store_space room_worst(const struct primary *p)
{
    uint32_t worst = SPACE_THERE;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        uint32_t state = room_evicts(p, peer) ? SPACE_AWAITED : peer->space.state;
        if (peer_counts(p, peer) && state > worst)
            worst = state;
    }
    return worst > SPACE_NONE ? SPACE_NONE : (enum store_space)worst;
}

void room_heard(struct primary *p, struct peer *peer, const struct message *m)
{
    if (m->kind != MESSAGE_JOIN) /* which says nothing of it */
        note_space(p, peer, &m->position.space);
    room_judge(p);
}

void room_least(struct primary *p, struct message *m)
{
    struct env_space here;
    store_left(p->store, &here);
    m->terms.space = (struct message_space){.total = here.total, .left = here.available};
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer->full && p->agreement->space(p) != SPACE_NONE)
            continue; /* changes go on without it */
        if (peer_counts(p, peer) && peer->space.total && peer->space.left < m->terms.space.left)
            m->terms.space =
                (struct message_space){.total = peer->space.total, .left = peer->space.left};
    }
}
