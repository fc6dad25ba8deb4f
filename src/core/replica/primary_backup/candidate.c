/* SPDX-License-Identifier: MIT
 *
 * candidate.c: a failover. A backup stops following the primary, collects the other members'
 * records, and proposes a view of those that have answered. FLUSH and FLUSHED play the part of
 * START_VIEW_CHANGE and DO_VIEW_CHANGE in Viewstamped Replication.
 *
 * Every member has all committed records (safety.h). The flush matters for a candidate that has
 * forgotten some, and it makes the new primary's log the longest, so that no member must truncate.
 *
 * Invariants
 *   VC1  A candidate takes records from exactly the members other than the view's primary, and none
 *        while its proposal is under way (L5).
 *   VC2  A member's answer counts only if its log does not continue the candidate's.
 *   VC3  A member that has answered ignores the primary for timing.suspect.
 *   VC4  Every wait ends: a candidate that cannot go on stands back, so that another can.
 */
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

/* --- the state of a candidate --- */

enum flush_answer *flush_answer_of(const struct primary *p, const struct peer *peer)
{
    INVARIANT(peer >= p->peers && peer < p->peers + p->peer_count);
    return &as_candidate(p)->answers[peer - p->peers];
}

bool has_flushed(const struct primary *p, const struct peer *peer)
{
    return *flush_answer_of(p, peer) >= FLUSH_FENCED;
}

void candidate_forget_answers(struct primary *p)
{
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (has_flushed(p, peer))
            *flush_answer_of(p, peer) = FLUSH_AWAITED;
}

/* VC1 */
bool candidate_takes_from(const struct primary *p, uint32_t node)
{
    return view_has(&p->group.view, node) && node != p->group.view.primary && !p->proposal.active;
}

void flush_tell_position(const struct primary *p, struct message_flush *flush)
{
    const struct log_pos last = oplog_last(p->log);
    flush->last = log_pos_stamp(last);
    flush->position.timeline = oplog_timeline(p->log, last);
    flush->position.offset = stamp_on(NULL, flush->last).offset;
}

struct log_pos flush_position(const struct message_flush *flush)
{
    return log_pos_claim(flush->last, flush->position.timeline);
}

static struct message flush_new(const struct primary *p, enum message_kind kind)
{
    struct message m = message_new(&p->group, kind);
    m.flush.forgot = p->durability.forgot;
    m.flush.fenced = p->durability.fenced;
    m.flush.doubts = p->durability.doubts;
    flush_tell_position(p, &m.flush);
    return m;
}

/* VC2: may the log that ends at `a` have all records of `b`, and more? */
static bool may_continue(const struct primary *p, struct log_pos a, struct log_pos b)
{
    switch (oplog_compare(p->log, a, b)) {
    case TIMELINE_DESCENDANT:
        return true;
    case TIMELINE_EQUAL:
    case TIMELINE_ANCESTOR:
        return false;
    case TIMELINE_FORKED:  /* both have all committed records; the rank chooses one tail */
    case TIMELINE_UNKNOWN: /* a log outranks its prefixes */
        break;
    }
    return log_pos_outranks(a, b);
}

/* --- the candidate --- */

/* One that has forgotten also asks the primary, which may only have resigned. */
static void ask_members(struct primary *p)
{
    struct message m = flush_new(p, MESSAGE_FLUSH);
    m.flush.incarnation = p->durability.incarnation;
    as_candidate(p)->next_request = now_ns(p) + p->timing.heartbeat;
    for (uint32_t i = 0; i < p->group.view.count; i++) {
        const uint32_t node = p->group.view.members[i];
        if (node != p->self && (node != p->group.view.primary || p->durability.forgot))
            send_message(&p->group, node, &m);
    }
}

void candidate_begin(struct primary *p)
{
    MARK(candidate);
    assert_candidacy(p);
    role_enter(p, ROLE_CANDIDATE);
    if (p->group.view.primary == p->self)
        tell(&p->group, "this node was the primary: starting a new view");
    else
        tell(&p->group, "failover: the primary, node %u, does not answer; proposing a new view",
             p->group.view.primary);
    candidate_tick(p);
}

/* This node, and the members whose records it has. */
static struct view next_view(const struct primary *p)
{
    struct view next = {.number = outbid_next(p, p->group.view.number),
                        .primary = p->self,
                        .count = 1,
                        .members = {p->self},
                        .lapse = p->group.view.lapse};
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++)
        if (view_has(&p->group.view, peer->node) && has_flushed(p, peer) &&
            !MUTANT(candidate_alone))
            view_add(&next, peer->node);
    return next;
}

/* VC4. The members that its requests have frozen may do better. */
static void stand_back(struct primary *p, const char *why)
{
    MARK(candidate_stands_back);
    tell(&p->group, "%s: leaving the view change to another replica", why);
    role_enter(p, ROLE_BACKUP);
    p->stands_back_until = now_ns(p) + 3 * p->timing.suspect;
}

/* The time since the candidacy began, or since records of a member were last on their way. */
static uint64_t time_waited(struct primary *p)
{
    const uint64_t began = as_candidate(p)->since;
    uint64_t since = began;
    peers_watch_links(p);
    for (const struct peer *peer = p->peers; peer < p->peers + p->peer_count; peer++) {
        const uint64_t alive = peer_alive_at(p, peer, began);
        if (view_has(&p->group.view, peer->node) && peer->node != p->group.view.primary &&
            alive > since)
            since = alive;
    }
    return now_ns(p) - since;
}

/* A backup waits as long before it becomes a candidate. This one was fenced only afterwards. */
static bool owes_lease_of_clone(const struct primary *p)
{
    const uint64_t heard = as_follower(p)->heard;
    return p->durability.fenced && p->group.view.primary != p->self &&
           heard > as_candidate(p)->since && now_ns(p) - heard < p->timing.suspect;
}

/* False: it is too early to propose `next`. */
static bool has_waited(struct primary *p, const struct view *next, uint64_t waited)
{
    const uint64_t margin = detector_margin(p);
    const uint32_t expected = p->group.view.count - (p->group.view.primary == p->self ? 0 : 1);
    if (next->count < expected && (waited < p->timing.flush + margin || !reader_may_leave_out(p)))
        return false;
    /* With too few, the primary may yet be well and remove this node: it goes first. */
    const bool too_few = next->count < p->contract.least && next->count < p->group.view.count;
    const uint64_t primary_first = p->timing.flush + p->timing.suspect / 2;
    if (too_few && waited < primary_first + margin)
        return false;
    /* A proposal without an answer blocks this replica (L2). So it first sees whether the registry
     * is in reach. */
    if (!as_candidate(p)->registry_answered) {
        view_ask_registry(p);
        return false;
    }
    return !too_few || !detector_is_isolated(p) ||
           waited >= primary_first + DELAYS_MOST_NS; /* FD7 */
}

void candidate_tick(struct primary *p)
{
    const uint64_t waited = time_waited(p);
    if (p->proposal.active)
        return;
    if (!p->group.whole || p->broken || p->group.stopping) {
        role_enter(p, p->group.whole ? ROLE_BACKUP : ROLE_JOINING);
        return;
    }
    if (!as_candidate(p)->registry_answered &&
        waited > 2 * p->timing.suspect + detector_margin(p) && !MUTANT(candidate_blocks_others)) {
        stand_back(p, "the registry does not answer this node");
        return;
    }
    if (now_ns(p) >= as_candidate(p)->next_request)
        ask_members(p);
    struct view next = next_view(p);
    if (!owes_lease_of_clone(p) && has_waited(p, &next, waited) && !p->export.held &&
        !shutdown_defers(p, &next) && !durability_withholds(p, &next) && !fence_defers(p, &next) &&
        durability_suffices(p, &next))
        view_propose(p, &next);
}

static enum flush_answer answer_in(const struct message_flush *flush)
{
    if (!flush->forgot)
        return FLUSH_COMPLETE;
    return flush->fenced ? FLUSH_FENCED : FLUSH_FORGOT;
}

void candidate_flushed(struct primary *p, uint32_t from, const struct message *m)
{
    const struct peer *peer = peer_find(p, from);
    if (!is_candidate(p) || m->number != p->group.view.number || !peer)
        return;
    durability_share_doubt(p, &m->flush);
    enum flush_answer *answer = flush_answer_of(p, peer);
    if (!has_flushed(p, peer))
        *answer = m->err == ERR_NOENT || m->err == ERR_FORKED ? FLUSH_UNFIT : FLUSH_AWAITED;
    if (m->err || !durability_trusts_flush(p, m))
        return;
    if (fence_excludes(p, &m->flush) && !p->proposal.active) {
        stand_back(p, "this replica's records are of another history than those of the view");
        return;
    }
    if (fence_awaits_leases(p, &m->flush))
        return;
    const bool lacks = may_continue(p, flush_position(&m->flush), oplog_last(p->log));
    const bool supplies =
        m->flush.gapless && (from != p->group.view.primary || MUTANT(candidate_holds_primary));
    if (lacks && !supplies && generation_defers(p))
        stand_back(p, "another member has more records");
    if (!is_candidate(p) || !m->flush.gapless || (lacks && !MUTANT(candidate_takes_less)))
        return; /* VC2. If records were lost on the way, the next FLUSH asks again. */
    *answer = answer_in(&m->flush);
    candidate_tick(p);
}

/* --- a member that is asked --- */

/* False: the candidate may lack records that cannot be sent from here. */
static bool send_missing_records(struct primary *p, uint32_t to, const struct message_flush *flush)
{
    const struct log_pos theirs = flush_position(flush);
    struct record *record;
    if (!window_find(p, theirs, &record))
        return may_continue(p, theirs, oplog_last(p->log));
    INVARIANT(!record || fence_vouches_for_log(p) || flush->forgot); /* FC9, FC14 */
    for (; record && !MUTANT(flush_gives_nothing); record = record->next)
        record_send(p, to, record, p->group.view.number);
    return true;
}

/* True: this replica is a backup now, and has no reason to stay with the primary. */
static bool supports(struct primary *p, uint32_t from, const struct message *m)
{
    if (is_candidate(p) && durability_goes_first(p, from, m) && !p->proposal.active) {
        MARK(candidate_yields);
        role_enter(p, ROLE_BACKUP);
        return true;
    }
    if (p->role.kind != ROLE_BACKUP)
        return false;
    const struct following *following = as_follower(p);
    if (following->primary_resigned || from == p->group.view.primary ||
        silence_since(p, following->heard) >= p->timing.suspect / 2)
        return true;
    MARK(flush_refused);
    return false;
}

void candidate_flush(struct primary *p, uint32_t from, const struct message *m)
{
    const struct log_pos theirs = flush_position(&m->flush);
    struct record *next;
    if (m->number != p->group.view.number || !view_has(&p->group.view, from))
        return;
    durability_share_doubt(p, &m->flush);
    if (!p->group.whole || fence_excludes(p, &m->flush) || fence_withholds(p, &m->flush)) {
        struct message refusal = message_new(&p->group, MESSAGE_FLUSHED); /* durability.c, M8 */
        refusal.err = p->group.whole ? ERR_FORKED : ERR_NOENT;
        send_message(&p->group, from, &refusal);
        return;
    }
    if (!supports(p, from, m) || fence_delays_answer(p, &m->flush))
        return;
    /* VC4: it has forgotten what cannot be sent from here, so this replica does not wait for it. */
    if (m->flush.forgot && !p->durability.forgot && !window_find(p, theirs, &next))
        return;
    as_follower(p)->frozen_until = now_ns(p) + p->timing.suspect; /* VC3 */
    struct message answer = flush_new(p, MESSAGE_FLUSHED);
    answer.flush.incarnation = m->flush.incarnation;
    answer.flush.gapless = send_missing_records(p, from, &m->flush);
    send_message(&p->group, from, &answer);
}
