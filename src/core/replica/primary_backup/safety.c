/* SPDX-License-Identifier: MIT
 *
 * safety.c: see safety.h. The assertions take the members from the views themselves, but must
 * believe the followers' reports. The simulator's observer checks those against the disks. A mutant
 * is let through where the simulator is to catch it.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

static bool holds(const struct primary *p, uint32_t node, struct log_pos pos)
{
    const struct peer *peer = peer_find(p, node);
    if (node == p->self)
        return oplog_includes(p->log, durability_held_here(p), pos);
    return peer && oplog_includes(p->log, durability_held(p, peer), pos);
}

static bool all_hold(const struct primary *p, const struct view *view, struct log_pos pos)
{
    for (uint32_t i = 0; i < view->count; i++)
        if (!holds(p, view->members[i], pos))
            return false;
    return true;
}

void assert_commit(const struct primary *p, struct log_pos pos)
{
    const struct log_pos last = oplog_last(p->log);
    INVARIANT(is_primary(p) && p->group.view.primary == p->self); /* SP1 */
    INVARIANT(oplog_includes(p->log, last, pos));
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        INVARIANT(oplog_includes(p->log, last, progress_of(p, peer)->received) ||
                  MUTANT(later_stamp_acknowledges)); /* SP2 */
    if (p->votes || MUTANT(commit_without_all))
        return;
    INVARIANT(all_hold(p, &p->group.view, pos)); /* SP3 */
    INVARIANT(!p->proposal.active || all_hold(p, &p->proposal.view, pos) ||
              MUTANT(join_before_has_all)); /* SP3 */
}

/* A replica that has stopped may lack records of sessions that have ended (shutdown.h, SD2). */
static bool may_be_admitted(const struct primary *p, uint32_t node)
{
    const struct peer *peer = peer_find(p, node);
    return is_primary(p) && peer &&
           (holds(p, node, oplog_committed(p->log)) || shutdown_is_complete(p, peer) ||
            MUTANT(join_before_durable));
}

/* With `durable = on-ack`, a replica that only doubts the registry has all that it acknowledged. */
static bool has_committed_records(const struct primary *p, const struct view *next)
{
    bool has = !p->durability.forgot || next->lapse == next->number ||
               (p->durability.doubts && p->contract.durable != DURABLE_SYNCED);
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        has |= view_has(next, peer->node) && *flush_answer_of(p, peer) == FLUSH_COMPLETE;
    return has || MUTANT(proposed_without_memory);
}

void assert_proposal(const struct primary *p, const struct view *next)
{
    const struct view *view = &p->group.view;
    INVARIANT(view_sound(next) && next->number > view->number && p->revision); /* SP1 */
    for (uint32_t i = 0; i < next->count; i++)
        INVARIANT(view_has(view, next->members[i]) ||
                  may_be_admitted(p, next->members[i]));        /* SP4 */
    INVARIANT(view_has(view, next->primary) && p->group.whole); /* SP5 */
    if (is_primary(p))
        INVARIANT(next->primary == p->self ||
                  holds(p, next->primary, oplog_last(p->log))); /* SP5 */
    else
        INVARIANT(next->primary == p->self && has_committed_records(p, next)); /* SP5 */
}

void assert_appended(const struct primary *p, struct log_pos before)
{
    const struct log_pos predecessor = oplog_at(p->log, p->window.last->before);
    INVARIANT(!is_primary(p) && p->group.whole);
    INVARIANT(oplog_equal(p->log, predecessor, before) || MUTANT(record_over_gap)); /* SP2 */
}

/* The lease counts from the sending of a heartbeat, which was before this replica heard it. */
void assert_candidacy(const struct primary *p)
{
    const struct following *following = as_follower(p);
    INVARIANT(p->group.view.primary == p->self || following->primary_resigned ||
              now_ns(p) - following->heard > p->timing.lease ||
              MUTANT(takeover_within_lease)); /* SP6 */
}

void assert_settled(const struct primary *p)
{
    const struct log_pos inherited = as_primary(p)->inherited;
    INVARIANT(oplog_includes(p->log, oplog_committed(p->log), inherited)); /* SP6 */
    INVARIANT(p->votes || all_hold(p, &p->group.view, inherited) ||
              MUTANT(commit_without_all)); /* SP6 */
}
