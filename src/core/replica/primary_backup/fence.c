/* SPDX-License-Identifier: MIT
 *
 * fence.c: see fence.h.
 */
#include "core/replica/primary_backup/fence.h"

#include "core/replica/lineage.h"
#include "core/replica/primary_backup/private.h"

/* FC4, FC15 */
static bool may_be_exempt(const struct primary *p)
{
    return is_primary(p) || (p->proposal.active && p->proposal.made_as == ROLE_PRIMARY &&
                             !MUTANT(exemption_ends_with_term));
}

void fence_stands(struct primary *p, enum fence_cause cause)
{
    if (p->fence.standing.lacks_majority && !p->group.guard->standing.lacks_majority)
        p->fence.met_majority = now_ns(p);
    p->fence.standing = p->group.guard->standing;
    if (cause != FENCE_NONE) {
        p->fence.cause = p->fence.kept ? p->fence.cause : cause;
        p->fence.since = now_ns(p);
        p->agreement->fenced(p);
    } else if (p->durability.fenced && may_be_exempt(p) && p->fence.standing.displaced) {
        p->agreement->fenced(p); /* FC6 */
    }
    /* Elections do not rest on the registry's view. */
    if (p->fence.standing.doubts_views && !p->votes)
        durability_doubt(p);
    fence_keep(p);
}

void fence_begin(struct primary *p)
{
    record_key_number(p->fence.key, "incarnation", p->self);
    p->fence.cause = p->group.guard->fenced;
    p->fence.kept = p->fence.cause != FENCE_NONE;
    fence_stands(p, p->fence.cause); /* FC4 */
}

/* Also if a state transfer has replaced that record, and is on the disk itself. */
static bool is_on_disk(const struct primary *p, struct log_pos pos)
{
    return oplog_compare(p->log, p->durable, pos) != TIMELINE_ANCESTOR;
}

bool fence_binds(const struct primary *p)
{
    return p->durability.fenced && (!may_be_exempt(p) || p->fence.view_unread_since);
}

void fence_keep(struct primary *p)
{
    struct fence *fence = &p->fence;
    /* An exempt primary that stops stays exempt, and a rescue stops the replica. */
    bool needed = fence->kept ? fence_binds(p) || !is_on_disk(p, fence->caught_up)
                              : fence_binds(p) && !p->group.stopping;
    INVARIANT(!needed || fence->cause != FENCE_NONE);
    if (needed != fence->kept &&
        p->group.guard->keep_fenced(p->group.guard, needed ? fence->cause : FENCE_NONE))
        fence->kept = needed;
}

void fence_ends(struct primary *p)
{
    INVARIANT(p->durability.fenced);
    p->fence.caught_up = oplog_last(p->log);
    if (!is_primary(p) && !MUTANT(fence_hides_leases)) /* FC16 */
        follower_assume_leases(p);
    if (!p->fence.kept) /* else fence_keep says so, once the disk has those records */
        (void)p->group.guard->keep_fenced(p->group.guard, FENCE_NONE);
}

bool fence_would_return(const struct primary *p)
{
    return p->fence.kept || p->fence.standing.outdated;
}

struct registry_condition fence_condition(const struct primary *p)
{
    INVARIANT(p->fence.standing.compared); /* FC1 */
    return (struct registry_condition){p->fence.key, p->fence.standing.revision};
}

/* FC8. A member that has lost its disk still answers heartbeats, but with an empty log. */
static bool has_successor(const struct primary *p, const struct view *view)
{
    if (!is_primary(p))
        return view->count > 1; /* they have answered its flush (durability.c, M9) */
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        const struct progress *progress = progress_of(p, peer);
        if (view_has(view, peer->node) && progress->lease >= p->fence.since &&
            oplog_includes(p->log, progress->received, oplog_committed(p->log)))
            return true;
    }
    return false;
}

bool fence_lets_propose(const struct primary *p, const struct view *view)
{
    return p->fence.standing.compared &&
           (!fence_would_return(p) || has_successor(p, view) || MUTANT(outdated_home_stays_alone));
}

static void tell_lack_of_majority(struct primary *p)
{
    if (p->fence.awaited_in != p->group.view.number)
        tell(&p->group, "this node has not reached a majority of the nodes that run the registry, "
                        "so its view may be an old one: waiting for them, or for all replicas");
    p->fence.awaited_in = p->group.view.number;
}

bool fence_defers(struct primary *p, const struct view *next)
{
    const struct fence *fence = &p->fence;
    INVARIANT(as_candidate(p)->registry_answered);
    if (!fence->standing.unverified || p->lineage->current || next->count >= p->group.view.count ||
        MUTANT(members_not_awaited))
        return false;
    if (now_ns(p) - p->proposal.answered < FENCE_MEETING_NS)
        return true;
    if (fence->standing.lacks_majority) {
        tell_lack_of_majority(p);
        return true;
    }
    return fence->met_majority && now_ns(p) - fence->met_majority < FENCE_MEETING_NS;
}

bool fence_excludes(const struct primary *p, const struct message_flush *flush)
{
    return p->durability.fenced && !flush->fenced &&
           oplog_compare(p->log, flush_position(flush), oplog_last(p->log)) == TIMELINE_FORKED;
}

/* The view's primary gives no records (candidate.c, VC1). */
bool fence_vouches_for_log(const struct primary *p)
{
    if (p->durability.fenced)
        return MUTANT(fenced_supplies_records);
    return p->group.view.primary == p->self || MUTANT(unconfirmed_supplies_records) ||
           (p->fence.standing.compared && p->fence.confirmed_in == p->group.view.number);
}

/* FC9, FC14 */
static bool has_suspect_records(const struct primary *p, const struct message_flush *flush)
{
    return !fence_vouches_for_log(p) && log_pos_outranks(oplog_last(p->log), flush_position(flush));
}

bool fence_withholds(const struct primary *p, const struct message_flush *flush)
{
    return has_suspect_records(p, flush) && !flush->forgot;
}

static bool leases_outlast(const struct primary *p, uint64_t last_answer)
{
    return now_ns(p) - last_answer < lease_bounds_of(&p->contract).of_other_history;
}

/* Every lease of this view rests on an answer of this replica or of its clone. */
bool fence_awaits_leases(const struct primary *p, const struct message_flush *flush)
{
    return p->durability.fenced && has_suspect_records(p, flush) &&
           leases_outlast(p, as_follower(p)->heard);
}

/* An unknown clone may still answer the primary. The candidate does not, for as long as it asks. */
bool fence_delays_answer(struct primary *p, const struct message_flush *flush)
{
    struct fence *fence = &p->fence;
    if (!fence->asked_first || now_ns(p) - fence->asked_last >= p->timing.suspect)
        fence->asked_first = now_ns(p);
    fence->asked_last = now_ns(p);
    if (p->durability.fenced)
        return fence_awaits_leases(p, flush);
    return has_suspect_records(p, flush) && leases_outlast(p, fence->asked_first);
}

bool fence_admits_primary(const struct primary *p, uint64_t view)
{
    return !is_primary(p) && view == p->fence.appointed_in;
}
