/* SPDX-License-Identifier: MIT
 *
 * hand_over.c: a primary ends its term on purpose. In a hand-over it proposes its successor. In a
 * resignation it only says that it has stopped, and a backup becomes a candidate at once.
 *
 *     draining (group.yields) -> yielded (group.yielded) -> the successor's view, or a failure
 *
 * Invariants
 *   YD1  A primary yields only when no client lease lasts, no request is under way, and the
 *        successor holds its whole log.
 *   YD2  From then on it answers nothing, until it knows that its proposal has failed.
 *   YD3  Either way it tells its successor its lease horizon (clients/lease_horizon.h, HZ2).
 */
#include "core/replica/clients/planned_move.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

/* --- resignation --- */

void resign(struct primary *p)
{
    struct message m = message_new(&p->group, MESSAGE_RESIGN);
    const uint64_t now = now_ns(p), until = clients_leased_until(p->clients);
    m.resign.leases_ns = until > now ? until - now : 0; /* YD3 */
    if (p->group.stopping && p->group.whole && !p->broken && !p->durability.forgot &&
        oplog_equal(p->log, p->durable, oplog_last(p->log))) {
        m.resign.stops_with = log_pos_stamp(p->durable); /* SD1 */
        m.resign.timeline = oplog_timeline(p->log, p->durable);
    }
    for (uint32_t i = 0; i < p->peer_count; i++)
        send_message(&p->group, p->peers[i].node, &m);
    if (is_primary(p))
        step_down(p);
    as_follower(p)->resigned = true;
    as_follower(p)->heard = now_ns(p);
}

/* YD3. Release 0.6 leaves out the leases that it has inherited. */
static void believe_predecessor(struct primary *p, const struct message *m, uint64_t left_ns)
{
    if (wire_has(m->version, WIRE_FEATURE_INHERITED_LEASES))
        clients_learn_leases(p->clients, (struct lease_news){LEASES_OF_PREDECESSOR, left_ns});
}

static void primary_resigned(struct primary *p, const struct message *m)
{
    struct following *following = as_follower(p);
    MARK(primary_resigned);
    following->primary_resigned = true;
    following->heard = now_ns(p);
    if (!p->votes) /* a voter also checks that the message is not an old one: quorum/inherit.c */
        believe_predecessor(p, m, m->resign.leases_ns);
    if (m->resign.successor && m->resign.successor != p->self) /* that one first */
        p->stands_back_until = following->heard + 2 * p->timing.heartbeat;
    else if (m->resign.successor && p->group.whole && !p->group.stopping && !p->broken)
        p->agreement->stand(p);
}

void resignation_came(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (m->number != p->group.view.number)
        return;
    if (from == p->group.view.primary && p->role.kind == ROLE_BACKUP)
        primary_resigned(p, m);
    else if (is_primary(p) && peer)
        progress_event(p, peer, PEER_FAILS);
}

/* --- the successor in a hand-over --- */

void hand_over_appoint(struct primary *p, uint64_t leased_until)
{
    struct message m = message_new(&p->group, MESSAGE_TAKE_OVER);
    m.take_over.view = p->group.view;
    m.take_over.leases_ended = now_ns(p) >= leased_until; /* YD3 */
    send_message(&p->group, p->group.view.primary, &m);
}

void hand_over_came(struct primary *p, uint32_t from, const struct message *m)
{
    const struct view *view = &m->take_over.view;
    (void)from;
    p->fence.appointed_in = view->number;
    if (view_sound(view))
        p->agreement->learn(p, view, 0);
    if (m->take_over.leases_ended && is_primary(p) && p->group.term_from == view->number &&
        !planned_move_await_files(p->clients))
        believe_predecessor(p, m, 0);
}

/* --- the primary in a hand-over --- */

void hand_over_begin(struct primary *p, uint32_t to, rm_done *done, void *ctx)
{
    if (!is_primary(p) || p->group.yields || p->group.view.count < 2) {
        done(ctx, p->group.yields ? ERR_BUSY : ERR_NOTSUP);
    } else if (to && (to == p->self || !view_has(&p->group.view, to))) {
        done(ctx, ERR_INVAL);
    } else {
        p->group.yields = true;
        p->group.yielded = false;
        p->hand_over = (struct hand_over){.to = to, .since = now_ns(p), .done = done, .ctx = ctx};
        hand_over_tick(p);
    }
}

static void report(struct primary *p, enum err err)
{
    rm_done *done = p->hand_over.done;
    p->hand_over.done = NULL;
    if (done)
        done(p->hand_over.ctx, err);
}

static void finish(struct primary *p, enum err err)
{
    p->group.yields = is_primary(p) && MUTANT(failed_hand_over_lasts);
    p->group.yielded = false;
    planned_move_end(p->clients);
    report(p, err);
}

/* YD1: a member that holds the whole log, and is the chosen one if there is one; or 0. */
static uint32_t successor(const struct primary *p)
{
    for (const struct peer *peer = p->peers; is_primary(p) && peer < p->peers + p->peer_count;
         peer++)
        if (view_has(&p->group.view, peer->node) && !peer->witness && !shutdown_has_stopped(peer) &&
            (!p->hand_over.to || p->hand_over.to == peer->node) &&
            oplog_equal(p->log, durability_held(p, peer), oplog_last(p->log)))
            return peer->node;
    return 0;
}

/* A primary that stops cannot wait for the chosen successor, so it takes any (shutdown.h, SD4). */
static void give_up_choice(struct primary *p)
{
    INVARIANT(p->group.stopping && !p->group.yielded);
    p->hand_over.to = 0;
    p->hand_over.since = now_ns(p);
    report(p, ERR_TIMEOUT);
}

/* Once the leases have ended. */
static void drain(struct primary *p)
{
    const bool may_wait = !p->proposal.active && !p->group.yielded && !p->group.stopping;
    const enum planned_phase planned = may_wait ? planned_move_step(p->clients) : PLANNED_NONE;
    if (planned == PLANNED_BLOCKED) {
        finish(p, ERR_HELD);
        return;
    }
    if (p->proposal.active)
        return;
    if (time_since_leases(p, p->hand_over.since) > p->timing.failover) {
        finish(p, ERR_TIMEOUT);
        return;
    }
    const uint32_t to = planned != PLANNED_WINDING_DOWN && is_settled(p) ? successor(p) : 0;
    if (!to || clients_execute(p->clients) || clients_wait(p->clients)) /* YD1 */
        return;
    p->group.yielded = true; /* YD2 */
    p->agreement->pass(p, to);
}

void hand_over_tick(struct primary *p)
{
    const struct view *view = &p->group.view;
    if (!p->group.yields || p->export.stage != EXPORT_SERVING)
        return;
    if (!is_primary(p) && view->primary != p->self) {
        if (MUTANT(late_take_over_ends_leases))
            hand_over_appoint(p, clients_horizon(p->clients)->granted);
        finish(p, !p->hand_over.to || p->hand_over.to == view->primary ? OK : ERR_TIMEOUT);
        return;
    }
    const bool has_choice = p->hand_over.to && !p->group.yielded && !p->proposal.active;
    if (has_choice && p->group.stopping && !successor(p)) {
        give_up_choice(p);
    } else if (has_choice && !view_has(view, p->hand_over.to)) {
        finish(p, ERR_TIMEOUT); /* clients would wait for it in vain */
        return;
    }
    if (now_ns(p) >= clients_leased_until(p->clients) || MUTANT(hand_over_within_promises))
        drain(p);
}

void hand_over_propose(struct primary *p, uint32_t to)
{
    struct view next = p->group.view;
    next.number++;
    next.primary = to;
    view_propose(p, &next);
    if (!p->proposal.active)
        p->group.yielded = false; /* YD2 */
}
