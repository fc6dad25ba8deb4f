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
    for (uint32_t i = 0; p->part == PART_PRIMARY && i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (peer->member && out->follower_count < GROUP_MAX)
            out->followers[out->follower_count++] =
                (struct probe_follower){peer->node, durability_held(p, peer)};
    }
}

void primary_probe(const struct replica_manager *rm, struct primary_probe *out)
{
    const struct primary *p = probed(rm);
    out->part = p->part;
    out->view = p->group.view.number;
    out->primary = p->group.view.primary;
    out->reign_from = p->group.reign_from;
    out->last = store_last_stamp(p->store);
    out->durable = p->durable;
    out->committed = p->group.committed;
    out->frozen_until = p->frozen_until;
    out->frozen = p->frozen_until && now_ns(p) < p->frozen_until;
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
    out->resigned = p->resigned || (p->primary_resigned && p->group.view.primary == p->self);
    out->has_flushes = false;
    for (uint32_t i = 0; p->part == PART_CANDIDATE && i < p->peer_count; i++)
        out->has_flushes |= p->peers[i].flushed;
    out->outwaits = now_ns(p) < p->serves_from;
    out->owes = p->part == PART_PRIMARY && clients_owe_leases(p->clients);
    probe_followers(p, out);
}

bool primary_probe_record(const struct replica_manager *rm, struct stamp stamp,
                          struct stamp *before)
{
    const struct window *window = &probed(rm)->window;
    for (uint32_t i = window->count; i-- > 0;) {
        const struct record *record = window->ring[(window->head + i) % window->capacity];
        if (stamp_equal(record->stamp, stamp)) {
            *before = record->before;
            return true;
        }
    }
    return false;
}
