/* SPDX-License-Identifier: MIT
 *
 * outbid.c: see outbid.h.
 */
#include "core/replica/primary_backup/outbid.h"

#include "core/membership/unseen.h"
#include "core/replica/primary_backup/private.h"

#define JUMPS_MOST 64u /* that a lost branch can have made */

void outbid_hear(struct primary *p, const struct message *m)
{
    struct outbid *o = &p->outbid;
    const uint64_t own = p->group.view.number;
    if (m->number <= own || !is_primary(p) || o->claimed > own ||
        (m->kind != MESSAGE_WHERE && m->kind != MESSAGE_REQUEST))
        return;
    if (m->guest || m->number - own > JUMPS_MOST * view_beyond_unseen(0)) /* OB3 */
        return;
    o->claimed = m->number;
    o->since = now_ns(p);
}

static bool has_confirmed(struct primary *p, uint32_t node)
{
    const struct peer *peer = peer_find(p, node);
    return node == p->self || (peer && view_has(&p->group.view, node) &&
                               progress_of(p, peer)->lease > p->outbid.since);
}

/* OB1, OB2. 0: there is none. */
static uint32_t absent_replica(struct primary *p)
{
    for (uint32_t i = 0; i < p->group.view.count; i++)
        if (!has_confirmed(p, p->group.view.members[i]))
            return p->group.view.members[i];
    for (uint32_t i = 0; i < p->group.wanted && !p->group.rescued; i++)
        if (!has_confirmed(p, p->assigned[i].node))
            return p->assigned[i].node;
    return 0;
}

static void tell_waiting(struct primary *p, uint32_t absent)
{
    struct outbid *o = &p->outbid;
    if (o->told_in == p->group.view.number || now_ns(p) - o->since < 3 * p->timing.failover)
        return;
    o->told_in = p->group.view.number;
    tell(&p->group,
         "a client knows view %llu, which this replica does not: it waits for node %u, which may "
         "have later changes. Start that node, replace it, or mount again",
         (unsigned long long)o->claimed, absent);
}

void outbid_tick(struct primary *p)
{
    struct outbid *o = &p->outbid;
    if (!is_primary(p) || o->claimed <= p->group.view.number)
        o->claimed = 0;
    /* In a routine view change, a client is ahead for a moment. */
    if (!o->claimed || now_ns(p) - o->since < p->timing.failover || MUTANT(foreign_view_stands))
        return;
    if (!p->agreement->serves(p) || p->proposal.active || p->group.yields || p->group.stopping ||
        p->export.stage != EXPORT_SERVING)
        return;
    const uint32_t absent = absent_replica(p);
    if (absent) {
        tell_waiting(p, absent);
        return;
    }
    if (!view_registry_answers(p)) /* OB1 */
        return;
    INVARIANT(p->proposal.answered > o->since);
    tell(&p->group, "a client knows view %llu, of a history that was lost",
         (unsigned long long)o->claimed);
    o->foreign = o->claimed;
    o->claimed = 0;
    become_follower(p, true);
    p->agreement->stand(p);
}

uint64_t outbid_next(const struct primary *p, uint64_t known)
{
    return 1 + (known > p->outbid.foreign ? known : p->outbid.foreign);
}
