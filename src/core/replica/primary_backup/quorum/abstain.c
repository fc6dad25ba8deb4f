/* SPDX-License-Identifier: MIT
 *
 * abstain.c: a voter that is fenced (primary_backup/fence.h). Another copy of its home may have
 * committed records with its vote, so an election must not count on this log.
 *
 * Elections do not go through the registry. A voter that cannot reach it is fenced only if
 * another node knows a later incarnation of its home.
 *
 * Invariants
 *   VA1  A fenced replica neither votes nor stands. That ends when it holds the log that a
 *        primary has named since, or when it is the primary and a read quorum has confirmed that.
 *   VA2  After a pause that is long enough for a clone to start, a replica abstains until it has
 *        found incarnation/N unchanged, or has tried for CHECK_NS.
 *   VA3  So it does after its start, until its home has been compared with the registry. That time
 *        begins anew with each replica that it meets, whose node may complete the registry.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#define PAUSE_NS UINT64_C(2000000000) /* a starting node waits so long for its original */
#define CHECK_NS UINT64_C(5000000000)

void abstain_begin(struct primary *p)
{
    p->votes->abstention.starts_until = now_ns(p) + CHECK_NS;
    fence_begin(p);
}

void abstain_fenced(struct primary *p)
{
    p->durability.fenced = true;
    p->votes->abstention.since = now_ns(p);
    p->votes->abstention.owed_in = 0;
    if (is_candidate(p))
        role_enter(p, ROLE_BACKUP);
}

/* Messages may be read before the first tick after the pause. */
static bool has_paused(const struct primary *p)
{
    uint64_t ticked = p->votes->abstention.ticked;
    return ticked && now_ns(p) - ticked > PAUSE_NS;
}

bool abstains(struct primary *p)
{
    if (p->durability.fenced && !is_primary(p))
        durability_tell_waiting(p);
    const struct abstention *abstention = &p->votes->abstention;
    return (p->durability.fenced && !MUTANT(fenced_serves_alone)) || has_paused(p) ||
           now_ns(p) < abstention->checks_until ||
           (!p->fence.standing.compared && now_ns(p) < abstention->starts_until);
}

/* VA3 */
void abstain_hear(struct primary *p, uint32_t from)
{
    struct abstention *abstention = &p->votes->abstention;
    if (p->fence.standing.compared || abstention->met_count == GROUP_MAX || !peer_find(p, from))
        return;
    for (uint32_t i = 0; i < abstention->met_count; i++)
        if (abstention->met[i] == from)
            return;
    abstention->met[abstention->met_count++] = from;
    abstention->starts_until = now_ns(p) + CHECK_NS;
}

void abstain_heartbeat(struct primary *p, const struct message *heartbeat)
{
    struct abstention *abstention = &p->votes->abstention;
    INVARIANT(!is_primary(p));
    if (!p->durability.fenced)
        return;
    if (abstention->owed_in != p->group.view.number)
        abstention->owed = heartbeat->heartbeat.last;
    abstention->owed_in = p->group.view.number;
    if (!p->agreement->counts(p)) /* else both records are in the primary's log */
        return;
    const struct stamp held = p->votes->witness ? p->votes->seen.last : store_last_stamp(p->store);
    if (oplog_includes(p->log, oplog_at(p->log, held),
                       oplog_at(p->log, abstention->owed))) /* VA1 */
        durability_recovered(p);
}

static void checked(struct registry_read *read)
{
    struct primary *p = read->ctx;
    struct abstention *abstention = &p->votes->abstention;
    INVARIANT(abstention->reading);
    abstention->reading = false;
    abstention->next_read = now_ns(p) + p->timing.retry;
    if (read->err != OK || abstention->read_for != abstention->checks_until)
        return;
    if (p->fence.standing.compared &&
        p->fence.standing.revision == (read->count ? read->items[0].revision : 0))
        abstention->checks_until = 0;
}

void abstain_tick(struct primary *p)
{
    struct abstention *abstention = &p->votes->abstention;
    uint64_t now = now_ns(p);
    if (has_paused(p)) /* VA2 */
        abstention->checks_until = now + CHECK_NS;
    abstention->ticked = now;
    if (p->durability.fenced && is_primary(p) && votes_confirmed(p, abstention->since)) /* VA1 */
        durability_recovered(p);
    if (now >= abstention->checks_until || abstention->reading || now < abstention->next_read)
        return;
    abstention->reading = true;
    abstention->read_for = abstention->checks_until;
    abstention->read = (struct registry_read){.key = p->fence.key, .done = checked, .ctx = p};
    p->registry->ops->read(p->registry, &abstention->read);
}
