/* SPDX-License-Identifier: MIT
 *
 * view_change.c: from one view to the next: learning, proposing, the candidate's flush, handing
 * over. Laws L1, L2, L5, L6 of primary.c.
 */
#include <string.h>

#include "core/membership/away.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/lineage.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

/* --- the part that a view gives --- */

void view_members(struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        p->peers[i].member = view_has(&p->group.view, p->peers[i].node);
    for (uint32_t i = 0; i < p->group.view.count; i++)
        if (p->group.view.members[i] != p->self) {
            struct peer *peer = peer_need(p, p->group.view.members[i]);
            INVARIANT(peer != NULL);
            peer->member = true;
            peer->joining = false;
        }
}

/* What was known of the others as followers is void. */
static void reset_peers(struct primary *p)
{
    uint64_t now = now_ns(p);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct peer *peer = &p->peers[i];
        stream_stop(peer);
        repair_withdraw(p->repair, peer->node);
        peer->lease = peer->lost = 0;
        peer->heard = now;
        peer->durable = peer->last = peer->no_log = STAMP_ZERO;
        peer->resigned = peer->flushed = peer->joining = peer->leaves = false;
        peer->clock = 0;
    }
}

static void leave_part(struct primary *p)
{
    if (p->part == PART_PRIMARY)
        clients_dethrone(p->clients);
    if (p->part == PART_PRIMARY && p->durability.fenced && !p->votes) /* M7 */
        durability_forget(p);
    p->settled = false;
    export_reset(p);
    p->group.yielded = false;
    p->primary_resigned = p->resigned = false;
    p->frozen_until = p->reads_until = 0;
    detector_reset(p);
    p->heard = now_ns(p);
}

void forget_given_up(struct primary *p)
{
    struct stamp last = store_last_stamp(p->store);
    if (stamp_less(last, p->group.committed))
        p->group.committed = last;
    if (stamp_less(last, p->group.stable))
        p->group.stable = last;
}

void become_primary(struct primary *p)
{
    INVARIANT(p->group.whole); /* L7 */
    repair_copy_stop(p->repair);
    leave_part(p);
    reset_peers(p);
    p->part = PART_PRIMARY;
    durability_recovered(p);
    p->group.reign++;
    p->group.rescued = p->rescued;
    p->rescued = false;
    p->group.reign_from = p->group.view.number;
    p->reign_began = now_ns(p);
    p->settle = store_last_stamp(p->store);
    forget_given_up(p);
    if (p->replica)
        replica_succeed(p->replica);
    /* Mounts may still have files open that were made in what is lost: nobody else's file may get
     * their numbers, so counting ends. The first reign after a lapse may have a later view. */
    if (p->group.view.lapse)
        numbering_keep_off(replica_numbering(p->replica), DRAWN_INO);
    clients_reign(p->clients);
    view_members(p);
    p->agreement->heartbeat(p);
    sync_kick(p);
    stream_commit(p);
}

void become_follower(struct primary *p, bool member)
{
    if (!member || p->part == PART_PRIMARY)
        repair_copy_stop(p->repair);
    leave_part(p);
    reset_peers(p);
    clients_inherit_leases(p->clients);
    p->part = member && (p->group.whole || MUTANT(torn_takes_part)) ? PART_BACKUP : PART_JOINING;
    p->next_join = 0;
    view_members(p);
    shutdown_follow(p);
}

/* The primary's own change: it goes on. */
static void go_on(struct primary *p)
{
    view_members(p);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct peer *peer = &p->peers[i];
        if (!peer->member && !peer->joining)
            stream_stop(peer);
        if (!peer->member)
            peer->resigned = false;
    }
    lease_heartbeat(p);
    stream_commit(p);
}

/* L9 */
static void outwait_leases(struct primary *p)
{
    INVARIANT(p->part != PART_PRIMARY);
    clients_inherit_leases(p->clients);
    p->serves_from = now_ns(p) + p->timing.suspect + p->contract.lease_ns / 4 * 5; /* H3, HL1 */
}

/* SU2 of replica/succession.h: it has one member, and either takes no changes or is a lapse. */
static bool may_be_takeover(const struct primary *p, const struct view *view)
{
    return view->count == 1 && view->number > 1 &&
           (p->contract.least > 1 || view->lapse == view->number);
}

/* Only for a view that this node has proposed: its word on leases covers no later primary's. */
static void appoint_successor(struct primary *p, uint64_t leased_until)
{
    struct message m = message_new(&p->group, MESSAGE_TAKE_OVER);
    m.take_over.view = p->group.view;
    m.take_over.leases_ended = now_ns(p) >= leased_until;
    send_message(&p->group, p->group.view.primary, &m);
}

void view_learn(struct primary *p, const struct view *view, uint64_t revision)
{
    char text[256];
    if (view->number == p->group.view.number && revision)
        p->revision = revision;
    if (view->number <= p->group.view.number || generation_refuses(p, view))
        return;
    bool reigns = p->part == PART_PRIMARY && p->group.view.primary == p->self;
    bool looking = p->part == PART_LOOKING;
    /* The first view, made by this very process just now: no reign was lost with a memory (L6). */
    bool founds =
        looking && ((p->found.made && view->number == 1) || view->number == p->export.founded);
    /* Whom an earlier life of this node proposed, it does not know any more (durability.c, M4). */
    bool own = p->proposal.active && view_equal(view, &p->proposal.view);
    if (founds)
        p->fence.proposed = view->number;
    if (own)
        p->proposal.confirmed_at = p->proposal.proposed_at;
    if (own && (reigns || p->part == PART_CANDIDATE))
        durability_recovered(p);
    if (view->primary == p->self && !own && !looking && !fence_admits_primary(p, view->number)) {
        durability_forget(p);
        reigns = false;
    }
    bool rescues = view->lapse == view->number && !own && p->lineage->view.number < view->number;
    p->rescued = view->primary == p->self && (p->rescued || rescues);
    if (view->primary == p->self && !founds && !looking && p->part != PART_PRIMARY &&
        (!view_has(&p->group.view, p->self) || may_be_takeover(p, &p->group.view)))
        outwait_leases(p);
    p->group.view = *view;
    p->revision = revision;
    p->proposal.active = false;
    p->status.view_changes++;
    export_reset(p);
    tell(&p->group, "%s",
         view_is_away(view) ? "it is in another cell" : view_print(view, text, sizeof text));
    if (own && view->primary != p->self)
        appoint_successor(p, clients_leased_until(p->clients));
    if (founds)
        clients_inherit_leases_for(p->clients, 0);
    if (reigns && view->primary == p->self)
        go_on(p);
    else if (view->primary == p->self && p->group.whole &&
             ((!looking && !p->durability.forgot) || founds) && !p->broken)
        become_primary(p);
    else
        become_follower(p, view_has(view, p->self));
    if (founds && view->number == p->export.founded && p->part == PART_PRIMARY)
        planned_move_await_files(p->clients);
    if ((looking || p->durability.forgot) && !founds && view->primary == p->self &&
        p->group.whole) {
        MARK(primary_restarted);
        candidate_begin(p); /* a reign that was lost with the memory is not gone on with: L6 */
    }
}

/* FC3. A primary goes on in a view that it proposed, as a clone serves only in a later one (L6).
 * FC6 and FC10 are the exceptions. */
static void fenced(struct primary *p)
{
    const bool proposes = p->proposal.active && !MUTANT(proposal_outlives_fence);
    const bool deposed = p->part == PART_PRIMARY && (p->group.view.number != p->fence.proposed ||
                                                     p->fence.standing.displaced || proposes);
    p->durability.fenced = true;
    if (p->part != PART_PRIMARY)
        durability_forget(p);
    if (p->part != PART_PRIMARY)
        p->heard = now_ns(p); /* its clone may have renewed the primary's lease just now */
    if (p->part == PART_CANDIDATE || deposed)
        p->proposal.active = false; /* if it was accepted, L6 applies as after a restart */
    for (uint32_t i = 0; i < p->peer_count && !MUTANT(flush_outlives_fence); i++)
        p->peers[i].flushed = false; /* M9 */
    if (deposed) {
        become_follower(p, true);
        candidate_begin(p);
    }
    INVARIANT(p->part == PART_PRIMARY || p->durability.forgot); /* M7 */
}

/* --- the registry --- */

static void view_seen(struct primary *p, const struct view *view, uint64_t revision)
{
    if (p->found.active && view->number == 1 && view->primary == p->self)
        p->found.revision = revision; /* the answer will say who made it */
    else
        p->agreement->learn(p, view, revision);
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct primary *p = watch->ctx;
    struct view view;
    if (strcmp(item->key, p->view_key) != 0 || !item->value.data)
        return;
    if (record_decode_view(item->value, &view) != OK) {
        tell(&p->group, "the registry's view of this volume cannot be read");
        return;
    }
    p->view_read = true;
    p->fence.appointed_in = view.number;
    view_seen(p, &view, item->revision);
}

void view_watch(struct primary *p)
{
    p->watch = (struct registry_watch){.prefix = p->view_key, .changed = changed, .ctx = p};
    p->watching = true;
    p->registry->ops->watch(p->registry, &p->watch);
}

void view_unwatch(struct primary *p)
{
    if (p->watching)
        p->registry->ops->unwatch(p->registry, &p->watch);
    p->watching = false;
    p->registry->ops->forget(p->registry, p);
}

/* --- proposing --- */

static void proposal_settled(struct primary *p)
{
    p->proposal.next_try = now_ns(p) + p->timing.retry;
}

static void read_view_done(struct registry_read *read)
{
    struct primary *p = read->ctx;
    struct view view;
    p->proposal.reading = false;
    if (read->err == OK && read->count == 1 &&
        record_decode_view(read->items[0].value, &view) == OK) {
        p->view_read = p->registry_fresh = true;
        p->proposal.answered = now_ns(p);
        view_seen(p, &view, read->items[0].revision);
        if (view.number == p->group.view.number)
            p->proposal.confirmed_at = p->proposal.read_at;
        if (p->part == PART_PRIMARY && view_is_replaceable(p))
            clients_release(p->clients);
    }
    proposal_settled(p);
    if (read->err == OK && p->part == PART_PRIMARY)
        lease_tick(p); /* it may have waited for that */
}

static void read_view(struct primary *p)
{
    if (p->proposal.reading)
        return;
    p->proposal.reading = true;
    p->proposal.read_at = now_ns(p);
    p->proposal.read = (struct registry_read){.key = p->view_key, .done = read_view_done, .ctx = p};
    p->registry->ops->read(p->registry, &p->proposal.read);
}

static void change_done(struct registry_change *change)
{
    struct primary *p = change->ctx;
    struct view view = p->proposal.view;
    p->proposal.sending = false;
    proposal_settled(p);
    if (change->err == OK)
        p->fence.proposed = view.number; /* FC11 */
    if (!p->proposal.active)
        return;
    if (change->err == OK) {
        view_learn(p, &view, change->revision);
        hand_over_tick(p);
    } else if (change->err == ERR_CONFLICT) {
        MARK(proposal_lost);
        read_view(p); /* a later view stands, or soon will be seen to */
    } else if ((change->err == ERR_REGISTRY && !p->proposal.unsure) ||
               MUTANT(unsure_proposal_dropped)) {
        p->proposal.active = false; /* it certainly did not happen */
        p->group.yielded = p->export.stage == EXPORT_FROZEN;
        view_members(p);
    } else {
        MARK(proposal_unsure);
        p->proposal.unsure = true;
        read_view(p);
    }
}

/* L2 */
static bool counts_all(const struct primary *p, const struct view *view)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (view_has(view, p->peers[i].node) && !p->peers[i].member)
            return false;
    return true;
}

static void send_proposal(struct primary *p)
{
    INVARIANT(p->part != PART_PRIMARY || counts_all(p, &p->proposal.view) ||
              MUTANT(join_before_has_all));
    const struct registry_condition conditions[] = {{p->view_key, p->revision}, fence_condition(p)};
    p->proposal.fence_revision = conditions[1].revision;
    arena_reset(&p->group.arena);
    struct registry_write write = {p->view_key,
                                   record_encode_view(&p->proposal.view, &p->group.arena), false};
    p->proposal.sending = true;
    p->proposal.change =
        (struct registry_change){.conditions = conditions,
                                 .condition_count = MUTANT(view_without_condition) ? 0 : 2,
                                 .writes = &write,
                                 .write_count = 1,
                                 .done = change_done,
                                 .ctx = p};
    p->registry->ops->change(p->registry, &p->proposal.change);
}

bool view_registry_answers(struct primary *p)
{
    bool answers = p->proposal.answered && now_ns(p) - p->proposal.answered < p->timing.heartbeat;
    if (!answers && now_ns(p) >= p->proposal.next_try)
        read_view(p);
    return answers || MUTANT(deaf_primary_proposes);
}

bool view_is_replaceable(const struct primary *p)
{
    return p->group.view.count < p->contract.least && !MUTANT(replaced_primary_reads_on);
}

/* A proposal without a result reads the view anyway. */
void view_confirm(struct primary *p)
{
    const struct proposal *proposal = &p->proposal;
    if (view_is_replaceable(p) && !proposal->active &&
        now_ns(p) - proposal->read_at >= p->timing.heartbeat)
        read_view(p);
}

void view_propose(struct primary *p, const struct view *view)
{
    INVARIANT(view_sound(view) && view->number > p->group.view.number); /* L1 */
    if (p->revision == 0) {
        if (now_ns(p) >= p->proposal.next_try)
            read_view(p);
        return;
    }
    if (p->proposal.sending || p->proposal.reading || !fence_lets_propose(p, view))
        return;
    p->proposal.active = true;
    p->proposal.unsure = false;
    p->proposal.view = *view;
    p->proposal.proposed_at = now_ns(p);
    /* Whoever may be a member from now on has to have everything, and may wait out our lease only
     * from now on (L2). */
    uint64_t now = now_ns(p);
    for (uint32_t i = 0; i < view->count; i++) {
        struct peer *peer = view->members[i] == p->self ? NULL : peer_need(p, view->members[i]);
        INVARIANT(view_has(&p->group.view, view->members[i]) ||
                  (peer && (peer->joining || shutdown_is_complete(p, peer)))); /* L1 */
        INVARIANT(p->part != PART_CANDIDATE || !peer || peer->flushed);        /* L5 */
        if (peer && !peer->member && p->part == PART_PRIMARY && !MUTANT(join_before_has_all)) {
            peer->member = true;
            if (peer->lease < now)
                peer->lease = now;
        }
    }
    send_proposal(p);
}

void view_tick(struct primary *p)
{
    /* The node's own next incarnation may have overtaken it. */
    bool overtaken = p->proposal.active && p->proposal.fence_revision != p->fence.standing.revision;
    if (p->proposal.sending || p->proposal.reading ||
        (now_ns(p) < p->proposal.next_try && !overtaken))
        return;
    if (p->proposal.active && !(p->proposal.unsure && MUTANT(proposal_not_repeated)))
        send_proposal(p); /* the same again: whichever wins, the revision moves on */
    else if (!p->view_read || (p->revision == 0 && p->group.view.number))
        read_view(p);
}

/* --- the candidate --- */

static void ask_flush(struct primary *p)
{
    struct message m = message_new(&p->group, MESSAGE_FLUSH);
    m.flush.last = store_last_stamp(p->store);
    m.flush.life = p->durability.life;
    m.flush.forgot = p->durability.forgot;
    m.flush.fenced = p->durability.fenced;
    if (m.flush.forgot)
        m.flush.position = fence_position(p);
    for (uint32_t i = 0; i < p->group.view.count; i++) {
        uint32_t node = p->group.view.members[i];
        if (node != p->self && (node != p->group.view.primary || p->durability.forgot))
            send_message(&p->group, node, &m);
    }
}

void candidate_begin(struct primary *p)
{
    MARK(candidate);
    p->part = PART_CANDIDATE;
    p->candidate_since = now_ns(p);
    p->next_heartbeat = 0;
    p->registry_fresh = false;
    for (uint32_t i = 0; i < p->peer_count; i++)
        p->peers[i].flushed = p->peers[i].is_unfit = false;
    if (p->group.view.primary == p->self)
        tell(&p->group, "this node was the primary: starting a new view");
    else
        tell(&p->group, "failover: the primary, node %u, does not answer; proposing a new view",
             p->group.view.primary);
    candidate_tick(p);
}

/* The next view: this node, and those that gave what they have. */
static struct view next_view(const struct primary *p)
{
    struct view next = {.number = outbid_next(p, p->group.view.number),
                        .primary = p->self,
                        .count = 1,
                        .members = {p->self},
                        .lapse = p->group.view.lapse};
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (view_has(&p->group.view, p->peers[i].node) && p->peers[i].flushed &&
            !MUTANT(candidate_alone))
            view_add(&next, p->peers[i].node);
    return next;
}

/* Those who are frozen by its flushes may do better. */
static void stand_back(struct primary *p, const char *why)
{
    MARK(candidate_stands_back);
    tell(&p->group, "%s: leaving the view change to another replica", why);
    p->part = PART_BACKUP;
    p->stands_back_until = now_ns(p) + 3 * p->timing.suspect;
}

/* The time since the candidacy began, or since records of a member were last on their way. */
static uint64_t flush_stalled(struct primary *p)
{
    uint64_t since = p->candidate_since;
    peers_watch_links(p);
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        uint64_t alive = peer_alive_at(p, peer, p->candidate_since);
        if (view_has(&p->group.view, peer->node) && peer->node != p->group.view.primary &&
            alive > since)
            since = alive;
    }
    return now_ns(p) - since;
}

/* A backup waits as long before it becomes a candidate. This one was fenced only afterwards. */
static bool owes_lease_of_clone(const struct primary *p)
{
    return p->durability.fenced && p->group.view.primary != p->self &&
           p->heard > p->candidate_since && now_ns(p) - p->heard < p->timing.suspect;
}

void candidate_tick(struct primary *p)
{
    uint64_t now = now_ns(p), waited = flush_stalled(p), margin = detector_margin(p);
    if (p->proposal.active)
        return;
    if (!p->group.whole || p->broken || p->group.stopping) {
        p->part = p->group.whole ? PART_BACKUP : PART_JOINING;
        return;
    }
    if (!p->registry_fresh && waited > 2 * p->timing.suspect + margin &&
        !MUTANT(candidate_blocks_others)) {
        stand_back(p, "the registry does not answer this node");
        return;
    }
    if (now >= p->next_heartbeat) {
        p->next_heartbeat = now + p->timing.heartbeat;
        ask_flush(p);
    }
    if (owes_lease_of_clone(p))
        return;
    struct view next = next_view(p);
    uint32_t expected = p->group.view.count - (p->group.view.primary == p->self ? 0 : 1);
    bool all = next.count >= expected;
    if (!all && (waited < p->timing.flush + margin || !reader_may_leave_out(p)))
        return;
    /* With too few, the primary may yet be well and take this node out: it goes first. */
    const bool too_few = next.count < p->contract.least && next.count < p->group.view.count;
    const uint64_t primary_first = p->timing.flush + p->timing.suspect / 2;
    if (too_few && waited < primary_first + margin)
        return;
    /* Whoever proposes and hears no more of it has to stand still until it does. So it looks first
     * whether the registry is in reach. */
    if (!p->registry_fresh) {
        if (now >= p->proposal.next_try)
            read_view(p);
        return;
    }
    if (too_few && detector_is_isolated(p) && waited < primary_first + DELAYS_MOST_NS) /* FD7 */
        return;
    if (!p->export.held && !shutdown_defers(p, &next) && !fence_defers(p, &next) &&
        durability_suffices(p, &next))
        view_propose(p, &next);
}

static void send_behind(struct primary *p, uint32_t to, struct stamp last, bool *whole)
{
    struct record *record;
    *whole = window_find(p, last, &record);
    /* A candidate that has more than this node is behind nothing. */
    if (!*whole && stamp_less(store_last_stamp(p->store), last))
        *whole = true;
    for (; record && !MUTANT(flush_gives_nothing); record = record->next)
        record_send(p, to, record, p->group.view.number);
}

void candidate_flush(struct primary *p, uint32_t from, const struct message *m)
{
    uint64_t now = now_ns(p);
    if (m->number != p->group.view.number || !view_has(&p->group.view, from))
        return;
    /* durability.c, M8. Release 0.5 ignores the refusal, as it is not gapless. */
    if (!p->group.whole || fence_has_forked(p, &m->flush) || fence_withholds(p, &m->flush)) {
        struct message refusal = message_new(&p->group, MESSAGE_FLUSHED);
        refusal.err = p->group.whole ? ERR_FORKED : ERR_NOENT;
        send_message(&p->group, from, &refusal);
        return;
    }
    if (p->part == PART_CANDIDATE && durability_goes_first(p, from, m) && !p->proposal.active) {
        MARK(candidate_yields);
        p->part = PART_BACKUP;
    } else if (p->part != PART_BACKUP) {
        return;
    } else if (!p->primary_resigned && silence_since(p, p->heard) < p->timing.suspect / 2 &&
               from != p->group.view.primary) {
        MARK(flush_refused); /* the primary is heard of from here */
        return;
    }
    /* Who has forgotten what this node cannot give it any more shall not be waited for. */
    if (m->flush.forgot && !p->durability.forgot && !window_has(p, m->flush.last))
        return;
    p->frozen_until = now + p->timing.suspect;
    struct message answer = message_new(&p->group, MESSAGE_FLUSHED);
    answer.flush.life = m->flush.life;
    answer.flush.forgot = p->durability.forgot;
    answer.flush.fenced = p->durability.fenced;
    send_behind(p, from, m->flush.last, &answer.flush.gapless);
    answer.flush.last = store_last_stamp(p->store);
    if (m->flush.forgot)
        answer.flush.position = fence_position(p);
    send_message(&p->group, from, &answer);
}

void candidate_flushed(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (p->part != PART_CANDIDATE || m->number != p->group.view.number || !peer)
        return;
    peer->is_unfit = m->err == ERR_NOENT || m->err == ERR_FORKED;
    if (m->err || !durability_trusts_flush(p, m))
        return;
    if (fence_has_forked(p, &m->flush) && !p->proposal.active) {
        stand_back(p, "this replica's records are of another history than those of the view");
        return;
    }
    bool lacks = stamp_less(store_last_stamp(p->store), m->flush.last);
    /* L5: the records of the view's primary are refused, also if they answer this flush. */
    bool supplies =
        m->flush.gapless && (from != p->group.view.primary || MUTANT(candidate_holds_primary));
    if (lacks && !supplies && generation_defers(p))
        stand_back(p, "another member has more records");
    if (!m->flush.gapless || (lacks && !MUTANT(candidate_takes_less)))
        return; /* records were lost on the way: the next FLUSH asks again */
    peer->flushed = true;
    peer->forgot = m->flush.forgot;
    peer->fenced = m->flush.fenced;
    candidate_tick(p);
}

/* --- ends on purpose --- */

void resign(struct primary *p)
{
    struct message m = message_new(&p->group, MESSAGE_RESIGN);
    uint64_t now = now_ns(p);
    uint64_t until = clients_leased_until(p->clients);
    m.resign.leases_ns = until > now ? until - now : 0;
    if (p->group.stopping && p->group.whole && !p->broken && !p->durability.forgot &&
        stamp_equal(p->durable, store_last_stamp(p->store)))
        m.resign.stops_with = p->durable; /* SD1 */
    for (uint32_t i = 0; i < p->peer_count; i++)
        send_message(&p->group, p->peers[i].node, &m);
    if (p->part == PART_PRIMARY) {
        leave_part(p);
        reset_peers(p);
        clients_inherit_leases(p->clients);
        p->part = PART_BACKUP;
    }
    p->resigned = true;
    p->heard = now_ns(p);
}

static void handed(struct primary *p, enum err err)
{
    void (*done)(void *ctx, enum err err) = p->handing.done;
    p->group.yields = p->part == PART_PRIMARY && MUTANT(failed_hand_over_lasts);
    p->group.yielded = false;
    planned_move_end(p->clients);
    p->handing.done = NULL;
    if (done)
        done(p->handing.ctx, err);
}

/* Who has everything, `to` if it may be chosen. */
static uint32_t successor(const struct primary *p)
{
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (view_has(&p->group.view, peer->node) && !peer->witness && !shutdown_has_stopped(peer) &&
            (!p->handing.to || p->handing.to == peer->node) &&
            stamp_equal(durability_held(p, peer), store_last_stamp(p->store)))
            return peer->node;
    }
    return 0;
}

/* A primary that stops cannot wait for the chosen successor, so it takes any (shutdown.h, SD4). */
static void give_up_choice(struct primary *p)
{
    void (*done)(void *ctx, enum err err) = p->handing.done;
    INVARIANT(p->group.stopping && !p->group.yielded);
    p->handing.to = 0;
    p->handing.since = now_ns(p);
    p->handing.done = NULL;
    if (done)
        done(p->handing.ctx, ERR_TIMEOUT);
}

/* Clients would wait for it in vain. */
static bool has_lost_successor(const struct primary *p)
{
    return p->handing.to && !view_has(&p->group.view, p->handing.to) && !p->group.yielded &&
           !p->proposal.active;
}

void hand_over_tick(struct primary *p)
{
    if (!p->group.yields || p->export.stage != EXPORT_SERVING)
        return;
    if (p->part != PART_PRIMARY && p->group.view.primary != p->self) {
        if (MUTANT(late_take_over_ends_leases))
            appoint_successor(p, clients_granted_until(p->clients));
        handed(p, !p->handing.to || p->handing.to == p->group.view.primary ? OK : ERR_TIMEOUT);
        return;
    }
    if (p->group.stopping && p->handing.to && !p->group.yielded && !p->proposal.active &&
        !successor(p))
        give_up_choice(p);
    if (has_lost_successor(p)) {
        handed(p, ERR_TIMEOUT);
        return;
    }
    if (now_ns(p) < clients_leased_until(p->clients) && !MUTANT(hand_over_within_promises))
        return;
    bool may_wait = !p->proposal.active && !p->group.yielded && !p->group.stopping;
    enum planned_phase planned = may_wait ? planned_move_step(p->clients) : PLANNED_NONE;
    if (planned == PLANNED_BLOCKED) {
        handed(p, ERR_HELD);
        return;
    }
    if (since_promises(p, p->handing.since) > p->timing.failover && !p->proposal.active) {
        handed(p, ERR_TIMEOUT);
        return;
    }
    if (planned == PLANNED_WINDING_DOWN)
        return;
    uint32_t to = p->part == PART_PRIMARY && p->settled ? successor(p) : 0;
    if (p->proposal.active || clients_execute(p->clients) || clients_wait(p->clients) || !to)
        return;
    p->group.yielded = true; /* nothing is answered from now on: the lease is given up */
    p->agreement->pass(p, to);
}

static void pass(struct primary *p, uint32_t to)
{
    struct view next = p->group.view;
    next.number++;
    next.primary = to;
    view_propose(p, &next);
    if (!p->proposal.active)
        p->group.yielded = false;
}

/* --- the agreement by views --- */

static void tick(struct primary *p)
{
    view_tick(p);
    if (p->part == PART_PRIMARY)
        lease_tick(p);
    else if (p->part == PART_CANDIDATE)
        candidate_tick(p);
}

/* stream.c, S3 */
static void count(const struct primary *p, struct stamp *committed, struct stamp *stable)
{
    *committed = durability_held_here(p);
    *stable = p->durable;
    for (uint32_t i = 0; i < p->peer_count; i++) {
        const struct peer *peer = &p->peers[i];
        if (!peer->member || MUTANT(commit_without_all))
            continue;
        if (stamp_less(durability_held(p, peer), *committed))
            *committed = durability_held(p, peer);
        if (stamp_less(peer->durable, *stable))
            *stable = peer->durable;
    }
    /* M1. An overtaken acknowledgement sets `last` back, so that the stream can be rewound. */
    if (stamp_less(*committed, *stable))
        *stable = *committed;
}

static bool counts(const struct primary *p)
{
    (void)p; /* a member has what the primary has, and nothing else */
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
    const struct peer *primary = peer_find((struct primary *)(uintptr_t)p, p->group.view.primary);
    return p->timing.suspect + detector_margin_for(p, primary);
}

static void diverged(struct primary *p, struct peer *peer)
{
    if (peer->resigned)
        return;
    tell(&p->group, "node %u has diverged: it leaves the view and is repaired", peer->node);
    peer->resigned = true;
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
    .count = count,
    .counts = counts,
    .takes = follow_takes,
    .diverged = diverged,
    .patience = patience,
    .stand = candidate_begin,
    .pass = pass,
    .deliver = deliver,
};
