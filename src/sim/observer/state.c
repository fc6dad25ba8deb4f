/* SPDX-License-Identifier: MIT
 *
 * state.c: the abstract state of a volume: what its protocol's next decisions depend on, without
 * times, numbers and the names of the nodes. The search prefers runs that reach rare ones.
 */
#include "sim/observer/private.h"

enum log_relation relation_of_log(const struct observer *o, struct observed_end end)
{
    const struct observed *primary = replica_of(o, o->view.primary);
    if (end.record == RECORD_UNKNOWN)
        return LOG_TORN;
    const bool is_foreign =
        primary && primary->last != RECORD_UNKNOWN && !holds(o, primary->last, end.record);
    if (is_foreign && !holds(o, end.record, primary->last))
        return stamp_compare(end.stamp, primary->probe.last) > 0 ? LOG_FORKED_LATER
                                                                 : LOG_FORKED_EARLIER;
    if (!holds(o, end.record, o->acknowledged))
        return LOG_BEHIND;
    return is_foreign ? LOG_FOREIGN : LOG_CURRENT;
}

enum log_relation relation_of(const struct observer *o, const struct observed *r)
{
    const enum log_relation relation =
        relation_of_log(o, (struct observed_end){r->last, r->probe.last});
    const bool has_all = relation == LOG_CURRENT || relation == LOG_FOREIGN;
    return has_all && r->last != o->acknowledged && has_unique_record(o, r) ? LOG_UNIQUE : relation;
}

static uint64_t with_flags(uint64_t state, const bool *flags, size_t count)
{
    for (size_t i = 0; i < count; i++)
        state = state << 1 | flags[i];
    return state;
}

static uint64_t replica_state(const struct observer *o, const struct observed *r)
{
    const struct primary_probe *p = &r->probe;
    const bool flags[] = {view_has(&o->view, r->number),
                          r->number == o->view.primary,
                          r->env && p->view != o->view.number,
                          r->excused,
                          p->fenced,
                          p->frozen,
                          p->proposal != PROPOSAL_NONE,
                          p->yields || p->stopping,
                          p->role == ROLE_PRIMARY && earlier_holder(o, r)};
    /* A paused original shows nothing, but its log decides what happens when it resumes. */
    const uint64_t logs = (uint64_t)relation_of_log(o, r->original) << 3 | relation_of(o, r);
    return with_flags((uint64_t)p->role << 6 | logs, flags, sizeof flags / sizeof *flags);
}

/* What a replica's own decisions also depend on. */
static uint64_t with_surroundings(const struct observer *o, const struct observed *r,
                                  uint64_t state)
{
    const struct observed *primary = replica_of(o, o->view.primary);
    const struct cluster_node *node = &o->cluster->nodes[r->index];
    const bool flags[] = {
        r->probe.stopping,
        r->probe.has_flushes,
        r->probe.proposal != PROPOSAL_NONE && r->probe.proposed.count > o->view.count,
        r->probe.proposal != PROPOSAL_NONE && (node->registry_cut || node->registry_held),
        r->env && r->probe.view + 1 < o->view.number,
        o->view.count < o->cluster->contract.least,
        primary && primary->probe.role == ROLE_PRIMARY,
        primary && primary->env && earlier_holder(o, primary)};
    return with_flags(state, flags, sizeof flags / sizeof *flags);
}

/* A sum does not depend on the order of the nodes. */
bool note_states(struct observer *o)
{
    const uint64_t was = o->state;
    o->state = 0;
    for (struct observed *r = o->replicas; r < o->replicas + o->count; r++) {
        const uint64_t state = replica_state(o, r), own = with_surroundings(o, r, state);
        const uint64_t mixed = (state + 1) * UINT64_C(0x9e3779b97f4a7c15);
        o->state += (mixed ^ mixed >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
        if (own != r->state)
            run_reached(o->run, STATE_OF_REPLICA, own);
        r->state = own;
    }
    if (o->state != was)
        run_reached(o->run, STATE_OF_VOLUME, o->state);
    return o->state != was;
}
