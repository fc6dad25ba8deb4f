/* SPDX-License-Identifier: MIT
 *
 * room.c: the disks of a volume's replicas differ in size, and fill at different times.
 *
 * Law
 *   E1  A member says that it is short of room while it can still take UNACKED_BYTES: what was
 *       committed before the primary knew.
 *   E2  Changes that take space wait, or are refused, while a member is short: as for the disk here
 *       (replica/starved.c). A member of an older version says nothing, and has room.
 *   E3  Who waits for its cleaner is not taken for a slow disk (lease.c).
 */
#include "core/replica/primary_backup/private.h"

void room_say(struct primary *p, struct message *m)
{
    struct env_space space;
    store_left(p->store, &space);
    m->space = (struct message_space){.total = space.total,
                                      .left = space.available,
                                      .state = (uint32_t)store_space_told(p->store, UNACKED_BYTES),
                                      .limits = 1};
    p->short_said = m->space.state != SPACE_THERE;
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
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].member && p->peers[i].space.state > worst)
            worst = p->peers[i].space.state;
    return worst > SPACE_NONE ? SPACE_NONE : (enum store_space)worst;
}

void room_heard(struct primary *p, struct peer *peer, const struct message *m)
{
    peer->space = m->space;
    room_judge(p);
}

bool room_knows_limits(const struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        bool knows = peer->member ? peer->space.limits : peer->version >= SNAPSHOTS_SINCE;
        if ((peer->member || peer->joining) && !peer->witness && !knows)
            return false;
    }
    return true;
}

void room_least(struct primary *p, struct message *m)
{
    struct env_space here;
    store_left(p->store, &here);
    m->space = (struct message_space){.total = here.total, .left = here.available};
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer->member && peer->space.total && peer->space.left < m->space.left)
            m->space = (struct message_space){.total = peer->space.total, .left = peer->space.left};
    }
}
