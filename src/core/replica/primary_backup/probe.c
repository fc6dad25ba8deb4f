/* SPDX-License-Identifier: MIT
 *
 * probe.c: see probe.h.
 */
#include "core/replica/primary_backup/probe.h"

#include "core/replica/primary_backup/private.h"

static const struct primary *probed(const struct replica_manager *rm)
{
    INVARIANT(rm->ops == &primary_scheme);
    return (const struct primary *)(const void *)rm;
}

static enum probe_proposal proposal_of(const struct proposal *proposal)
{
    if (!proposal->active)
        return PROPOSAL_NONE;
    if (!proposal->unsure)
        return PROPOSAL_SENT;
    return proposal->sending ? PROPOSAL_REPEATED : PROPOSAL_UNSURE;
}

static void probe_followers(const struct primary *p, struct primary_probe *out)
{
    out->follower_count = 0;
    for (uint32_t i = 0; is_primary(p) && i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer_counts(p, peer) && out->follower_count < GROUP_MAX)
            out->followers[out->follower_count++] =
                (struct probe_follower){peer->node, log_pos_stamp(durability_held(p, peer))};
    }
}

void primary_probe(const struct replica_manager *rm, struct primary_probe *out)
{
    const struct primary *p = probed(rm);
    const struct following following = is_primary(p) ? (struct following){0} : *as_follower(p);
    out->role = p->role.kind;
    out->view = p->group.view.number;
    out->primary = p->group.view.primary;
    out->term_from = p->group.term_from;
    out->last = store_last_stamp(p->store);
    out->durable = log_pos_stamp(p->durable);
    out->committed = p->group.committed;
    out->frozen_until = following.frozen_until;
    out->frozen = following.frozen_until && now_ns(p) < following.frozen_until;
    out->proposal = proposal_of(&p->proposal);
    if (p->proposal.active)
        out->proposed = p->proposal.view;
    out->whole = p->group.whole;
    out->serves = p->agreement->serves(p);
    out->writes = out->serves && p->group.view.count >= p->contract.least;
    out->fenced = p->durability.fenced;
    out->forgot = p->durability.forgot;
    out->yields = p->group.yields;
    out->stopping = p->group.stopping;
    out->resigned =
        following.resigned || (following.primary_resigned && p->group.view.primary == p->self);
    out->has_flushes = false;
    for (uint32_t i = 0; is_candidate(p) && i < p->peer_count; i++)
        out->has_flushes |= has_flushed(p, &p->peers[i]);
    out->outwaits = now_ns(p) < clients_horizon(p->clients)->unseen;
    out->owes = is_primary(p) && clients_owe_leases(p->clients);
    probe_followers(p, out);
}

bool primary_probe_record(const struct replica_manager *rm, struct stamp stamp,
                          struct stamp *before)
{
    const struct record *record = window_record(&probed(rm)->window, stamp);
    if (record)
        *before = record->before;
    return record != NULL;
}
