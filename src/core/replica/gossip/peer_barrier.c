/* SPDX-License-Identifier: MIT
 *
 * peer_barrier.c: see peer_barrier.h.
 */
#include "core/replica/gossip/peer_barrier.h"

#include <string.h>

#include "core/base/mark.h"
#include "core/replica/clients/barrier.h"
#include "core/replica/gossip/gossip.h"

#define SILENT_FAILOVERS  2u                   /* a peer is unreachable after so long */
#define CLOSED_FAILOVERS  3u                   /* SB4 */
#define STALLED_FAILOVERS 10u                  /* SB2 */
#define DRAIN_NS          UINT64_C(4000000000) /* a removal that is not renewed is given up */

/* A replica that is being rebuilt has changes; one that copies the volume has none. */
static bool takes_part(const struct lazy *l, const struct neighbour *n)
{
    return n->known && now_ns(l) - n->heard <= SILENT_FAILOVERS * l->timing.failover &&
           (n->whole || n->rebuilding);
}

/* --- asking --- */

static void ask(struct lazy *l, struct neighbour *n)
{
    n->barrier.question = l->incarnation + 2 * ++l->rounds.questions; /* odd, so never 0 */
    n->barrier.has_answered = false;
    gossip_tell(l, n->node, true);
}

static bool has_arrived(const struct lazy *l, const struct neighbour *n)
{
    bool all = n->barrier.has_answered;
    for (uint32_t i = 0; all && i < n->barrier.awaited_count; i++)
        all = past_has(&l->durable_past, n->barrier.awaited[i]);
    return all;
}

/* The next HAVE of a release without barriers has to do for an answer. */
static void take_answer(struct neighbour *from, uint64_t answer)
{
    struct peer_barrier *peer = &from->barrier;
    const bool answers =
        peer->question && from->whole && (answer == peer->question || !from->barrier.can_answer);
    if (answers && !peer->has_answered) {
        peer->awaited_count = from->has.count;
        memcpy(peer->awaited, from->room, from->has.count * sizeof *peer->awaited);
    }
    peer->has_answered = answers; /* SB4 */
}

/* --- rounds: SB1, SB2 --- */

static void begin_round(struct lazy *l)
{
    struct barrier_rounds *r = &l->rounds;
    INVARIANT(r->begun == r->ended && r->wanted > r->ended);
    r->begun++;
    r->began_ns = r->moved_ns = now_ns(l);
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        ask(l, &l->neighbours[i]);
}

static void end_round(struct lazy *l, enum err err, const struct barrier_sites *blamed)
{
    struct barrier_rounds *r = &l->rounds;
    r->ended = r->begun;
    r->err = err;
    r->blamed = *blamed;
    for (struct neighbour *n = l->neighbours; n < l->neighbours + l->neighbour_count; n++)
        if (n->barrier.drain.stage == DRAIN_NONE)
            n->barrier.question = 0;
}

static uint64_t distance_to(const struct past *have, struct stamp awaited)
{
    for (uint32_t i = 0; i < have->count; i++)
        if (have->last[i].node == awaited.node)
            return awaited.time > have->last[i].time ? awaited.time - have->last[i].time : 0;
    return 0;
}

/* One message of updates can take long on a slow link. */
static void note_progress(struct lazy *l)
{
    struct barrier_rounds *r = &l->rounds;
    uint64_t lacked = 0;
    for (const struct neighbour *n = l->neighbours; n < l->neighbours + l->neighbour_count; n++)
        for (uint32_t i = 0; n->barrier.has_answered && i < n->barrier.awaited_count; i++)
            lacked += distance_to(&l->durable_past, n->barrier.awaited[i]);
    if (lacked != r->lacked)
        r->moved_ns = now_ns(l);
    r->lacked = lacked;
    for (const struct pull *pull = l->pulls.lanes; pull < l->pulls.lanes + PULL_LANES; pull++)
        if (pull->moved_ns > pull->began_ns && pull->moved_ns > r->moved_ns)
            r->moved_ns = pull->moved_ns;
}

static void judge_round(struct lazy *l)
{
    const struct barrier_rounds *r = &l->rounds;
    const uint64_t now = now_ns(l), failover = l->timing.failover;
    struct barrier_sites awaited = {.count = 0}, absent = {.count = 0};
    for (struct neighbour *n = l->neighbours; n < l->neighbours + l->neighbour_count; n++) {
        struct barrier_sites *list = takes_part(l, n) ? &awaited : &absent;
        const bool copies = n->known && n->heard >= r->began_ns && !n->whole && !n->rebuilding;
        if (!n->barrier.question) /* it has been added meanwhile */
            ask(l, n);
        if (!has_arrived(l, n) && !copies)
            list->nodes[list->count++] = n->node;
    }
    const bool may_yet_answer = absent.count && now - r->began_ns < l->timing.suspect;
    if (!awaited.count && !may_yet_answer)
        end_round(l, OK, &absent);
    else if (now - r->moved_ns > STALLED_FAILOVERS * failover ||
             now - r->began_ns > BARRIER_MOST_FAILOVERS * failover)
        end_round(l, ERR_TIMEOUT, awaited.count ? &awaited : &absent);
}

static void go_on(struct lazy *l)
{
    const struct barrier_rounds *r = &l->rounds;
    if (r->begun > r->ended)
        judge_round(l);
    if (r->begun == r->ended && r->wanted > r->ended) {
        begin_round(l);
        judge_round(l); /* there may be no peer */
    }
}

enum err peer_barrier_gather(struct lazy *l, struct replica_barrier *barrier,
                             struct barrier_sites *out)
{
    struct barrier_rounds *r = &l->rounds;
    if (l->orderer) /* a change is on all reachable replicas when it returns */
        return OK;
    if (MUTANT(barrier_skips_sites))
        return OK;
    if (!barrier->round)
        r->wanted = barrier->round = r->begun + 1; /* SB1 */
    go_on(l);
    if (r->ended < barrier->round)
        return ERR_AGAIN;
    *out = r->blamed;
    return r->err;
}

/* --- removal: SB3 to SB5 --- */

static void advance_drain(struct lazy *l, struct neighbour *n)
{
    struct peer_barrier *peer = &n->barrier;
    if (peer->drain.stage != DRAIN_NONE && now_ns(l) - peer->drain.renewed_ns > DRAIN_NS) {
        peer->drain.stage = DRAIN_NONE;
        peer->question = 0;
        peer->has_answered = false;
    } else if (peer->drain.stage == DRAIN_OPEN && has_arrived(l, n)) {
        peer->drain.stage = DRAIN_CLOSED;
        ask(l, n);
    }
}

static bool may_drop_silent(const struct lazy *l, const struct neighbour *n)
{
    if (!n->known) /* this replica may have just started */
        return now_ns(l) - l->retention.since_ns > SILENT_FAILOVERS * l->timing.failover;
    return !n->barrier.drain.was_reachable || past_covers(&l->durable_past, &n->has);
}

/* After a change of the record, the peer may have the changes of one that it has removed. */
bool peer_barrier_drain(struct lazy *l, const struct rm_removal *removal)
{
    struct neighbour *n = neighbour_find(l, removal->node);
    if (!n || !l->serves || rebuild_isolates(l))
        return false;
    if (MUTANT(removal_skips_barrier))
        return true;
    struct peer_barrier *peer = &n->barrier;
    const bool is_new = peer->drain.revision != removal->revision;
    peer->drain.was_reachable = removal->is_reachable || (peer->drain.was_reachable && !is_new);
    peer->drain.revision = removal->revision;
    peer->drain.renewed_ns = now_ns(l);
    if (is_new || peer->drain.stage == DRAIN_NONE) {
        peer->drain.stage = DRAIN_OPEN;
        ask(l, n);
    }
    if (!takes_part(l, n))
        return may_drop_silent(l, n);
    return peer->drain.stage == DRAIN_CLOSED && has_arrived(l, n) &&
           now_ns(l) - n->heard <= l->timing.suspect &&
           (n->barrier.can_answer || past_covers(&l->durable_past, &n->has));
}

/* --- answering --- */

/* Followers of an orderer make no changes, and the orderer's are on all reachable replicas. */
static void admit(struct lazy *l)
{
    bool closed = false;
    for (uint32_t i = 0; i < l->neighbour_count; i++)
        closed |= l->neighbours[i].barrier.asked.closes;
    if (!l->orderer)
        barrier_admit(l->clients, l->leaves ? ADMISSION_REMOVED
                                  : closed  ? ADMISSION_CLOSED
                                            : ADMISSION_OPEN);
}

/* A silent client is left out, as an unreachable site is. */
static bool is_flushed(struct lazy *l, struct peer_barrier *peer)
{
    if (l->orderer)
        return true;
    if (peer->asked.closes)
        return barrier_is_closed(l->clients);
    return barrier_flush_clients(l->clients, &peer->flush, 0) != ERR_AGAIN;
}

/* A HAVE tells only what is on the disk, and a change is acknowledged once it is there. */
static bool may_answer(struct lazy *l, struct peer_barrier *peer)
{
    return l->serves && !rebuild_isolates(l) && is_flushed(l, peer) &&
           (!peer->asked.closes ||
            !journal_lacks(l->journal, &l->durable_past, l->group.net->self));
}

static void answer(struct lazy *l, struct neighbour *to)
{
    struct peer_barrier *peer = &to->barrier;
    if (peer->asked.closes && now_ns(l) >= peer->closed_until_ns)
        peer->asked = (struct barrier_report){0}; /* SB4 */
    admit(l);
    if (peer->asked.answer == peer->asked.question || !may_answer(l, peer))
        return;
    peer->asked.answer = peer->asked.question;
    gossip_tell(l, to->node, false);
}

/* --- messages and time --- */

struct barrier_report peer_barrier_report(const struct neighbour *to)
{
    if (!to || !to->known || !to->barrier.can_answer)
        return (struct barrier_report){0};
    return (struct barrier_report){to->barrier.question, to->barrier.asked.answer,
                                   to->barrier.drain.stage == DRAIN_CLOSED};
}

/* A late message must not open this replica, so only time does. */
void peer_barrier_heard(struct lazy *l, struct neighbour *from, struct barrier_report report,
                        uint32_t version)
{
    struct peer_barrier *peer = &from->barrier;
    peer->can_answer = wire_has(version, WIRE_FEATURE_BARRIERS);
    take_answer(from, report.answer);
    if (report.question != peer->asked.question) {
        peer->asked = (struct barrier_report){.question = report.question,
                                              .closes = report.closes || peer->asked.closes};
        peer->flush = (struct replica_barrier){0};
    }
    if (report.closes)
        peer->closed_until_ns = now_ns(l) + CLOSED_FAILOVERS * l->timing.failover;
    answer(l, from);
}

void peer_barrier_tick(struct lazy *l)
{
    struct barrier_rounds *r = &l->rounds;
    const bool repeats = now_ns(l) - r->repeated_ns >= l->timing.heartbeat;
    if (repeats)
        r->repeated_ns = now_ns(l);
    if (r->begun > r->ended)
        note_progress(l);
    go_on(l);
    admit(l);
    for (struct neighbour *n = l->neighbours; n < l->neighbours + l->neighbour_count; n++) {
        advance_drain(l, n);
        answer(l, n);
        if (repeats && n->barrier.question)
            gossip_tell(l, n->node, true);
    }
}
