/* SPDX-License-Identifier: MIT
 *
 * shutdown.c: see shutdown.h.
 */
#include "core/replica/primary_backup/shutdown.h"

#include "core/replica/lineage.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#define DELAY_MOST_NS UINT64_C(2000000000)

/* SD5 */
static uint64_t delay_most(const struct primary *p)
{
    return p->timing.failover < DELAY_MOST_NS ? p->timing.failover : DELAY_MOST_NS;
}

/* --- who has stopped --- */

void shutdown_hear(const struct primary *p, struct peer *peer, const struct message *m)
{
    /* A view change may have crossed the message. */
    bool is_recent = m->number + 1 >= p->group.view.number && m->number <= p->group.view.number + 1;
    bool stops = m->kind == MESSAGE_RESIGN && is_recent && view_has(&p->group.view, peer->node) &&
                 p->role.kind != ROLE_JOINING;
    struct log_pos end =
        stops ? log_pos_claim(m->resign.stops_with, m->resign.timeline) : LOG_START;
    peer->stopped_with = progress_match(p, peer, &end) ? end : LOG_START;
    peer->stopped_in = m->number;
}

/* It may then have records that no other has. If a hand-over crossed its stop, it has not: it
 * serves only once this member has answered its heartbeat (L3), which shutdown_hear would see. */
static bool may_have_led(const struct primary *p, const struct peer *peer)
{
    return peer->node == p->group.view.primary && p->group.view.number > peer->stopped_in + 1;
}

void shutdown_follow(struct primary *p)
{
    for (struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (p->role.kind == ROLE_JOINING || may_have_led(p, peer))
            peer->stopped_with = LOG_START;
}

bool shutdown_has_stopped(const struct peer *peer)
{
    return !log_pos_is_start(peer->stopped_with);
}

bool shutdown_is_complete(const struct primary *p, const struct peer *peer)
{
    struct rm_status status = {.sessions = 0};
    if (!shutdown_has_stopped(peer) || !is_assigned(p, peer->node))
        return false;
    clients_status(p->clients, &status);
    const struct log_pos needed = status.sessions || p->contract.server != SERVER_STATEFUL
                                      ? oplog_last(p->log)
                                      : oplog_at(p->log, p->lineage->written.last);
    return oplog_includes(p->log, peer->stopped_with, needed) || MUTANT(stale_replica_readmitted);
}

/* --- SD3 --- */

bool shutdown_defers(const struct primary *p, const struct view *next)
{
    bool writes = next->count >= p->contract.least;
    INVARIANT(next->count <= p->group.view.count);
    if (next->count == p->group.view.count || MUTANT(stop_shrinks_view))
        return false;
    if (p->group.stopping) /* it needs a smaller view only to hand over */
        return next->count == 1 || !p->group.yields;
    if (writes && (next->count > 1 || clients_wait(p->clients)))
        return false;
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (view_has(&p->group.view, peer->node) && shutdown_has_stopped(peer) && !peer->lost &&
            silence_since(p, peer->heard) < delay_most(p))
            return true;
    return false;
}

/* --- the replica's own stop --- */

/* SD2. True: the outcome is not known yet. */
static bool readmits(struct primary *p)
{
    struct view next = p->group.view;
    INVARIANT(is_primary(p) && !p->proposal.active);
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (next.count < GROUP_MAX && shutdown_is_complete(p, peer))
            view_add(&next, peer->node);
    if (next.count == p->group.view.count || p->export.stage != EXPORT_SERVING ||
        MUTANT(stop_shrinks_view))
        return false;
    MARK(stopped_replicas_readmitted);
    p->group.yielded = true;
    next.number++;
    view_propose(p, &next);
    return true;
}

/* Another replica with data that would go on after this one has stopped; 0: none. */
static uint32_t survivor(const struct primary *p)
{
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (peer_counts(p, peer) && poll_has_copy(p, peer->node) && !peer->disconnected &&
            !shutdown_has_stopped(peer))
            return peer->node;
    return 0;
}

/* SD4 */
static bool awaits_successor(struct primary *p)
{
    uint32_t to = survivor(p);
    if (!to || p->votes->witness || MUTANT(stop_leaves_successor_alone))
        return false;
    if (is_primary(p) && !p->group.yielded) { /* its hand-over has failed */
        p->group.yielded = true;
        p->agreement->pass(p, to);
    }
    return p->group.view.primary == p->self || as_follower(p)->primary_resigned ||
           !p->agreement->counts(p);
}

bool shutdown_lingers(struct primary *p)
{
    INVARIANT(p->group.stopping);
    if (p->broken || !p->group.whole || time_since_leases(p, p->stop_since) > delay_most(p))
        return false;
    if (p->votes)
        return awaits_successor(p);
    /* SD1: each tick begins a sync. */
    return !oplog_includes(p->log, p->durable, oplog_last(p->log)) || p->proposal.active ||
           (is_primary(p) && readmits(p));
}
