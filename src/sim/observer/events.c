/* SPDX-License-Identifier: MIT
 *
 * events.c: turns what the observer sees into triggers and victims for strikes
 * (sim/scenario/strike.h), and into rare situations (sim/run/coverage.h).
 */
#include "core/base/assert.h"
#include "sim/observer/private.h"

#define BIT(number) (UINT64_C(1) << (number))

static void count_if(struct observer *o, bool happens, enum situation situation)
{
    if (happens)
        run_situation(o->run, situation);
}

static void trigger_if(struct observer *o, bool happens, enum trigger event,
                       const struct observed *r)
{
    if (happens)
        run_trigger(o->run, event, r->index);
}

/* --- one replica --- */

static bool becomes(const struct observed *was, const struct observed *r, enum replica_role role)
{
    return was->probe.role != role && r->probe.role == role;
}

static bool has_answered_flush(const struct observed *was, const struct observed *r)
{
    return r->probe.frozen && r->probe.frozen_until != was->probe.frozen_until;
}

static void note_triggers(struct observer *o, const struct observed *was, const struct observed *r)
{
    const struct primary_probe *a = &was->probe, *b = &r->probe;
    trigger_if(o, b->role == ROLE_PRIMARY && was->last != r->last, TRIGGER_RECORD, r);
    trigger_if(o, becomes(was, r, ROLE_CANDIDATE), TRIGGER_CANDIDACY, r);
    trigger_if(o, has_answered_flush(was, r), TRIGGER_FLUSH, r);
    trigger_if(o, a->proposal == PROPOSAL_NONE && b->proposal != PROPOSAL_NONE, TRIGGER_PROPOSAL,
               r);
    trigger_if(o, becomes(was, r, ROLE_PRIMARY), TRIGGER_REIGN, r);
    trigger_if(o, !a->serves && b->serves, TRIGGER_SERVICE, r);
    trigger_if(o, !a->yields && b->yields, TRIGGER_HAND_OVER, r);
    trigger_if(o, !a->resigned && b->resigned, TRIGGER_RESIGNATION, r);
    trigger_if(o, r->env != was->env, TRIGGER_START, r);
    trigger_if(o, !a->fenced && b->fenced, TRIGGER_FENCE, r);
    trigger_if(o, a->fenced && !b->fenced, TRIGGER_RECOVERY, r);
    trigger_if(o, becomes(was, r, ROLE_JOINING), TRIGGER_JOIN, r);
    trigger_if(o, a->whole && !b->whole, TRIGGER_TRANSFER, r);
    trigger_if(o, !a->whole && b->whole, TRIGGER_TRANSFERRED, r);
}

static bool has_granted(const struct observer *o, const struct observed *r)
{
    for (uint32_t i = 0; i < o->cluster->agent_count; i++)
        if (o->leases[i].grantor.node == r->number && lease_lasts(o, i))
            return true;
    return false;
}

static void note_proposal(struct observer *o, const struct observed *was, const struct observed *r)
{
    const struct primary_probe *a = &was->probe, *b = &r->probe;
    if (a->proposal == PROPOSAL_NONE)
        return;
    const bool is_decided = o->view.number >= a->proposed.number;
    if (a->proposal != PROPOSAL_SENT && is_decided)
        run_situation(o->run, view_equal(&o->view, &a->proposed) ? SITUATION_UNSURE_ACCEPTED
                                                                 : SITUATION_UNSURE_LOST);
    count_if(o, b->proposal == PROPOSAL_REPEATED && is_decided, SITUATION_REPETITION_REFUSED);
    count_if(
        o, a->role == ROLE_PRIMARY && b->role != ROLE_PRIMARY && a->proposed.count > o->view.count,
        SITUATION_CHANGE_IN_JOIN);
}

void note_replica(struct observer *o, const struct observed *was, const struct observed *r)
{
    const struct primary_probe *a = &was->probe, *b = &r->probe;
    note_proposal(o, was, r);
    if (!r->env)
        return;
    note_triggers(o, was, r);
    count_if(o,
             b->role == ROLE_BACKUP && a->role == ROLE_BACKUP && b->frozen_until &&
                 was->last != r->last,
             SITUATION_RECORD_AFTER_FLUSH);
    count_if(o, becomes(was, r, ROLE_PRIMARY) && earlier_holder(o, r), SITUATION_REIGN_IN_LEASE);
    count_if(o, !a->yields && b->yields && earlier_holder(o, r), SITUATION_HAND_OVER_IN_LEASE);
    count_if(o, r->env != was->env && has_granted(o, r), SITUATION_RESTART_IN_LEASE);
    count_if(o, a->has_flushes && !a->fenced && b->fenced && b->view == o->view.number,
             SITUATION_FENCE_AFTER_FLUSH);
    count_if(o, b->stopping && b->role == ROLE_STARTING, SITUATION_STOP_BEFORE_VIEW);
    count_if(o, has_answered_flush(was, r) && b->primary == r->number, SITUATION_PRIMARY_FLUSHES);
}

/* --- the registry --- */

void note_view(struct observer *o, const struct view *was)
{
    const struct observed *primary = replica_of(o, o->view.primary);
    if (primary)
        run_trigger(o->run, TRIGGER_VIEW, primary->index);
    if (was->primary == o->view.primary)
        return;
    o->former = was->primary;
    count_if(o, !view_has(was, o->view.primary) && !o->view_went_back, SITUATION_TAKEOVER);
    EACH_REPLICA (o, r)
        count_if(o, r->env && !r->probe.whole, SITUATION_CHANGE_IN_TRANSFER);
}

/* --- all together, when the abstract state has changed --- */

static bool leads(const struct observer *o, const struct observed *r)
{
    return o->has_views && r->probe.role == ROLE_PRIMARY && r->probe.view == o->view.number;
}

static void note_divergence(struct observer *o, const struct observed *primary)
{
    const bool in_outage = o->cluster->outages || o->cluster->nodes[primary->index].registry_cut;
    EACH_REPLICA (o, r) {
        if (r->last == RECORD_UNKNOWN || !r->env || !view_has(&o->view, r->number) ||
            holds(o, primary->last, r->last))
            continue;
        run_situation(o->run, stamp_compare(r->probe.last, primary->probe.last) > 0
                                  ? SITUATION_DIVERGED_LATER
                                  : SITUATION_DIVERGED_EARLIER);
        count_if(o, in_outage, SITUATION_DIVERGED_IN_OUTAGE);
    }
}

static bool is_ahead(const struct observer *o, const struct observed *r,
                     const struct observed *other)
{
    return r->last != RECORD_UNKNOWN && other->last != RECORD_UNKNOWN && r->last != other->last &&
           holds(o, r->last, other->last);
}

static bool is_ahead_of_candidate(const struct observer *o, const struct observed *r)
{
    EACH_REPLICA (o, other)
        if (other->probe.role == ROLE_CANDIDATE && !other->probe.forgot &&
            other->probe.view == o->view.number && is_ahead(o, r, other))
            return true;
    return false;
}

static void note_fenced(struct observer *o, const struct observed *r)
{
    const struct observed *primary = replica_of(o, o->view.primary);
    const bool is_member = r->env && view_has(&o->view, r->number);
    const bool is_candidate = r->probe.role == ROLE_CANDIDATE;
    count_if(o, is_candidate, SITUATION_FENCED_CANDIDATE);
    count_if(o, has_unique_record(o, r), SITUATION_FENCED_LONGEST);
    if (!is_member || !primary || r == primary)
        return;
    count_if(o, is_ahead(o, r, primary), SITUATION_FENCED_AHEAD);
    count_if(o, is_ahead_of_candidate(o, r), SITUATION_FENCED_SUPPLIER);
    count_if(o, is_candidate && primary->env && !leads(o, primary) && is_ahead(o, primary, r),
             SITUATION_PRIMARY_AHEAD);
}

/* The logs that clones leave behind, beside the log of a primary in its term. */
static void note_clones(struct observer *o, const struct observed *primary)
{
    EACH_REPLICA (o, r) {
        if (!r->env || !view_has(&o->view, r->number))
            continue;
        const enum log_relation original = relation_of_log(o, r->original);
        count_if(o, original == LOG_FOREIGN, SITUATION_ORIGINAL_AHEAD);
        count_if(o, original == LOG_FORKED_LATER, SITUATION_ORIGINAL_DIVERGED);
        count_if(o, r->probe.fenced && is_ahead(o, r, primary), SITUATION_FENCED_ABANDONED);
        count_if(o, r->probe.fenced && relation_of(o, r) == LOG_FORKED_LATER,
                 SITUATION_FENCED_DIVERGED);
    }
}

void note_all(struct observer *o)
{
    const struct observed *primary = replica_of(o, o->view.primary);
    uint32_t candidates = 0, members = 0, fenced = 0;
    EACH_REPLICA (o, r) {
        const bool is_member = r->env && view_has(&o->view, r->number);
        candidates += r->probe.role == ROLE_CANDIDATE;
        members += is_member;
        fenced += is_member && r->probe.fenced;
        if (r->probe.fenced)
            note_fenced(o, r);
        count_if(o,
                 r->env && r->probe.has_flushes && r->last != RECORD_UNKNOWN &&
                     !holds(o, r->last, o->acknowledged),
                 SITUATION_CANDIDATE_BEHIND);
        if (leads(o, r)) {
            note_divergence(o, r);
            note_clones(o, r);
        }
    }
    const bool is_fenced_alone = members == 1 && fenced == 1;
    count_if(o, candidates > 1, SITUATION_TWO_CANDIDATES);
    count_if(o, is_fenced_alone, SITUATION_FENCED_ALONE);
    count_if(o, is_fenced_alone && o->view.count > 1 && primary && leads(o, primary),
             SITUATION_FENCED_PRIMARY_ALONE);
    count_if(o, o->cluster->homes.quarantined > 0, SITUATION_QUARANTINE);
}

/* --- messages and connections --- */

void observer_node_hears(struct observer *o, uint32_t node, uint32_t from, const struct message *m)
{
    if (!o || (m->kind != MESSAGE_RESIGN && m->kind != MESSAGE_TAKE_OVER))
        return;
    const struct observed *r = replica_of(o, node), *sender = replica_of(o, from);
    INVARIANT(r && sender);
    if (m->kind == MESSAGE_TAKE_OVER)
        check_take_over(o, sender, m);
    count_if(o, m->number < r->probe.view,
             m->kind == MESSAGE_RESIGN ? SITUATION_LATE_RESIGNATION : SITUATION_LATE_TAKE_OVER);
    count_if(o, m->kind == MESSAGE_RESIGN && from == r->probe.primary && earlier_holder(o, sender),
             SITUATION_RESIGNATION_IN_LEASE);
}

void observer_node_loses(struct observer *o, uint32_t node)
{
    STATIC_ASSERT(SITUATION_BROKEN_PRIMARY - SITUATION_BROKEN_LOOKING ==
                      ROLE_PRIMARY - ROLE_STARTING,
                  "a situation for each role, in their order");
    const struct observed *r = o ? replica_of(o, node) : NULL;
    if (r && r->env)
        run_situation(o->run, (enum situation)(SITUATION_BROKEN_LOOKING +
                                               (int)(r->probe.role - ROLE_STARTING)));
}

void observer_client_heard(struct observer *o, const struct cluster_agent *agent, uint32_t from,
                           const struct message *m)
{
    if (!o || !agent->stack.remote)
        return;
    const uint32_t index = (uint32_t)(agent - o->cluster->agents);
    const uint64_t until = remote_promised_until(agent->stack.remote);
    struct observed_lease *lease = &o->leases[index];
    if (m->number >= lease->newest.view) /* a reply may take effect only with a later message */
        lease->newest = (struct observed_grantor){from, m->number};
    if (until <= lease->until)
        return;
    lease->until = until;
    lease->at_ns = sim_now(o->run->sim);
    lease->grantor = lease->newest;
    run_trigger(o->run, TRIGGER_LEASE, index);
}

/* Without a primary that could have answered, a read under a lease came from a cache. */
void observer_client_read(struct observer *o, const struct cluster_agent *agent)
{
    if (!o)
        return;
    const uint32_t index = (uint32_t)(agent - o->cluster->agents);
    const struct observed *grantor = replica_of(o, o->leases[index].grantor.node);
    count_if(o, grantor && grantor->probe.role != ROLE_PRIMARY && lease_lasts(o, index),
             SITUATION_READ_AFTER_GRANTOR);
}

/* --- victims --- */

static bool has_role(const struct observer *o, const struct observed *r, enum victim victim)
{
    switch (victim) {
    case VICTIM_PRIMARY:
        return o->has_views ? r->number == o->view.primary : r->probe.role == ROLE_PRIMARY;
    case VICTIM_FORMER:
        return r->number == o->former;
    case VICTIM_CANDIDATE:
        return r->probe.role == ROLE_CANDIDATE;
    case VICTIM_BACKUP:
        return r->probe.role == ROLE_BACKUP;
    case VICTIM_JOINER:
        return r->probe.role == ROLE_JOINING;
    default:
        return false;
    }
}

uint64_t observer_victims(const struct observer *o, enum victim victim)
{
    uint64_t set = 0;
    if (!o)
        return 0;
    for (uint32_t i = 0; victim == VICTIM_HOLDER && i < o->cluster->agent_count; i++)
        set |= lease_lasts(o, i) ? BIT(i) : 0;
    EACH_REPLICA (o, r)
        set |= has_role(o, r, victim) ? BIT(r->index) : 0;
    return set;
}
