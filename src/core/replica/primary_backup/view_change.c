/* SPDX-License-Identifier: MIT
 *
 * view_change.c: the role that a replica takes in a new view, where the registry decides views
 * (primary.c, L1, L6, L9).
 */
#include "core/membership/away.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/lineage.h"
#include "core/replica/primary_backup/private.h"

/* Where a view comes from, if it names this replica as the primary. */
enum appointment {
    NOT_APPOINTED,
    APPOINTED_FOUNDER, /* this process has just created the volume in this cell */
    APPOINTED_AGAIN,   /* it is the primary, and has changed the members */
    APPOINTED_NEW,     /* by its candidacy, a hand-over, a takeover or a rescue */
    APPOINTED_EARLIER, /* an earlier incarnation was, or a clone. This one starts a new view (L6) */
};

static bool equals_proposal(const struct primary *p, const struct view *view)
{
    return p->proposal.active && view_equal(view, &p->proposal.view);
}

/* FC11 */
static bool is_own_proposal(const struct primary *p, const struct view *view)
{
    return equals_proposal(p, view) && p->proposal.standing.token == p->proposal.by.token;
}

static bool founds(const struct primary *p, const struct view *view)
{
    return p->role.kind == ROLE_STARTING &&
           ((p->found.made && view->number == 1) || view->number == p->export.founded);
}

/* Also settles whether this replica has all that it acknowledged (durability.c, M4). */
static enum appointment judge_appointment(struct primary *p, const struct view *view,
                                          uint64_t revision)
{
    const bool own = is_own_proposal(p, view), starting = p->role.kind == ROLE_STARTING;
    if (own) /* FC10, FC15 */
        durability_recovered(p);
    if (view->primary != p->self)
        return NOT_APPOINTED;
    if (founds(p, view))
        return APPOINTED_FOUNDER;
    if (!own && !starting && !fence_admits_primary(p, view->number))
        durability_forget(p);
    const bool of_other_process =
        !own && revision && p->proposal.standing.node == p->self; /* FC11 */
    if (starting || of_other_process || p->durability.forgot)
        return APPOINTED_EARLIER;
    return is_primary(p) ? APPOINTED_AGAIN : APPOINTED_NEW;
}

/* SU2 of replica/succession.h: it has one member, and either takes no changes or is a lapse. */
static bool may_be_takeover(const struct primary *p, const struct view *view)
{
    return view->count == 1 && view->number > 1 &&
           (p->contract.least > 1 || view->lapse == view->number);
}

/* L9, while group.view is still the view before. */
static bool comes_from_outside(const struct primary *p)
{
    return p->role.kind != ROLE_STARTING && !is_primary(p) &&
           (!view_has(&p->group.view, p->self) || may_be_takeover(p, &p->group.view));
}

static void install(struct primary *p, const struct view *view, uint64_t revision)
{
    const bool own = is_own_proposal(p, view);
    const bool rescues =
        view->lapse == view->number && !own && p->lineage->view.number < view->number;
    char text[256];
    if (own)
        p->proposal.confirmed_at = p->proposal.proposed_at;
    if (own || founds(p, view))
        p->fence.proposed = view->number;
    if (p->role.kind == ROLE_STARTING)
        p->fence.confirmed_in = view->number; /* FC14 */
    p->rescued = view->primary == p->self && (p->rescued || rescues);
    p->group.view = *view;
    p->revision = revision;
    p->proposal.active = false;
    p->status.view_changes++;
    export_reset(p);
    tell(&p->group, "%s",
         view_is_away(view) ? "it is in another cell" : view_print(view, text, sizeof text));
    if (own && view->primary != p->self) /* its word on leases covers no later primary's */
        hand_over_appoint(p, clients_leased_until(p->clients));
}

static void continue_term(struct primary *p)
{
    adopt_members(p);
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (membership_of(p, peer) == PEER_OUTSIDE)
            stream_stop(peer);
    lease_heartbeat(p);
    commit_advance(p);
}

static void take_role(struct primary *p, enum appointment appointment)
{
    const bool can_lead = p->group.whole && !p->broken;
    if (appointment == APPOINTED_AGAIN)
        continue_term(p);
    else if ((appointment == APPOINTED_FOUNDER || appointment == APPOINTED_NEW) && can_lead)
        become_primary(p);
    else
        become_follower(p, view_has(&p->group.view, p->self));
    if (appointment == APPOINTED_FOUNDER && is_primary(p) &&
        p->group.view.number == p->export.founded)
        planned_move_await_files(p->clients);
    if (appointment == APPOINTED_EARLIER && p->group.whole) {
        MARK(primary_restarted);
        candidate_begin(p);
    }
}

void view_learn(struct primary *p, const struct view *view, uint64_t revision)
{
    if (view->number == p->group.view.number && revision)
        p->revision = revision;
    if (view->number <= p->group.view.number || generation_refuses(p, view))
        return;
    if (!revision && equals_proposal(p, view)) { /* FC11: only the registry has the token */
        view_ask_registry(p);
        return;
    }
    const enum appointment appointment = judge_appointment(p, view, revision);
    if (appointment == APPOINTED_FOUNDER)
        clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_NONE});
    else if (appointment != NOT_APPOINTED && comes_from_outside(p))
        clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_OF_OTHER_HISTORY});
    else if (appointment == APPOINTED_NEW && !is_own_proposal(p, view)) /* FC13 */
        clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
    install(p, view, revision);
    take_role(p, appointment);
}

/* FC3. A primary goes on in a view that it proposed, as a clone serves only in a later one (L6).
 * FC6 and FC10 are the exceptions. */
static bool fence_deposes(const struct primary *p)
{
    return p->group.view.number != p->fence.proposed || p->fence.standing.displaced ||
           (p->proposal.active && !MUTANT(proposal_outlives_fence));
}

/* A proposal is dropped. If the registry has accepted it, L6 applies as after a restart. */
static void fenced(struct primary *p)
{
    p->durability.fenced = true;
    p->fence.view_unread_since = MUTANT(deposed_primary_ends_fence) ? 0 : now_ns(p) + 1;
    if (!is_primary(p)) {
        durability_forget(p);
        as_follower(p)->heard = now_ns(p); /* its clone may have renewed the lease just now */
        p->proposal.active &= !is_candidate(p) && MUTANT(backup_repeats_proposal); /* FC10 */
    }
    if (is_candidate(p) && !MUTANT(flush_outlives_fence)) {
        candidate_forget_answers(p); /* M9 */
    } else if (is_primary(p) && fence_deposes(p)) {
        p->proposal.active = false;
        become_follower(p, true);
        candidate_begin(p);
    }
    INVARIANT(is_primary(p) || p->durability.forgot); /* M7 */
}

/* --- the agreement by views --- */

static void tick(struct primary *p)
{
    view_tick(p);
    if (is_primary(p))
        lease_tick(p);
    else if (is_candidate(p))
        candidate_tick(p);
}

static bool counts(const struct primary *p)
{
    (void)p; /* the primary matches each position that a member reports */
    return true;
}

/* Nobody else commits anything while it serves. */
static bool confirms(struct primary *p, uint64_t since)
{
    (void)p;
    (void)since;
    return true;
}

static uint64_t patience(const struct primary *p)
{
    return p->timing.suspect + detector_margin_for(p, peer_find(p, p->group.view.primary));
}

static void (*const handlers[])(struct primary *p, uint32_t from, const struct message *m) = {
    [MESSAGE_HEARTBEAT] = follow_heartbeat,
    [MESSAGE_FLUSH] = candidate_flush,
    [MESSAGE_FLUSHED] = candidate_flushed,
};

static bool deliver(struct primary *p, uint32_t from, const struct message *m)
{
    return MESSAGE_TAKEN(handlers, p, from, m);
}

const struct agreement by_views = {
    .begin = fence_begin,
    .tick = tick,
    .learn = view_learn,
    .fenced = fenced,
    .serves = lease_serves,
    .serves_for = lease_for_clients,
    .confirms = confirms,
    .heartbeat = lease_heartbeat,
    .has_room = stream_has_room,
    .space = room_worst,
    .others_suffice = room_others_suffice,
    .count = commit_count_all,
    .counts = counts,
    .takes = follow_takes,
    .patience = patience,
    .stand = candidate_begin,
    .pass = hand_over_propose,
    .deliver = deliver,
    .when_diverged = "has diverged: it leaves the view and is repaired",
};
