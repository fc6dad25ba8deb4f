/* SPDX-License-Identifier: MIT
 *
 * election.c: one replica asks the others to make it the primary.
 *
 * It asks twice. First whether they would: who hears the primary says nothing, and nothing has been
 * promised. Then for their votes, each of which is a promise on a disk.
 *
 * Law
 *   VE1  A replica gives its vote in each view once, and takes nothing of an earlier view from then
 *       on, also after a crash (VB2 of votes.h).
 *   VE2  A vote counts when the candidate has all that the voter had. Whoever has more sends it.
 *   VE3  A candidate that is elected writes the first record of its view; what is on other disks
 *       counts in that view when this record is there, too.
 *   VE4  A vote request costs bounded work: it is answered with one batch of records at most, and
 *       with none while the batch before it may be on its way.
 *   VE5  The election timeout doubles with each view in which a replica votes in vain, and begins
 *       anew whenever the candidate gets a record.
 *
 * tests/model tries VE1 to VE3 in every order of events.
 */
#include "core/replica/clients/planned_move.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/quorum/voting.h"

#define GIVE_BYTES (256u << 10) /* of records, for one vote request */

static struct tip tip_here(const struct primary *p)
{
    if (p->votes->witness)
        return p->votes->seen;
    return (struct tip){p->votes->poll.view, store_last_stamp(p->store)};
}

/* --- the candidate --- */

static void give_up(struct primary *p)
{
    uint64_t again = votes_patience(p) - p->timing.heartbeat;
    MARK(election_given_up);
    role_enter(p, p->group.whole ? ROLE_BACKUP : ROLE_JOINING);
    as_follower(p)->heard = now_ns(p) > again
                                ? now_ns(p) - again
                                : 0; /* who comes first next time depends on the rank (follow.c) */
}

static void ask(struct primary *p)
{
    struct votes *v = p->votes;
    struct message m = message_new(&p->group, MESSAGE_FLUSH);
    m.number = v->stands_for;
    m.flush.newest_view = v->poll.view;
    flush_tell_position(p, &m.flush);
    m.flush.pre_vote = !v->promised;
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (peer_counts(p, &p->peers[i]) && !has_flushed(p, &p->peers[i]))
            send_message(&p->group, p->peers[i].node, &m);
    as_candidate(p)->next_request = now_ns(p) + p->timing.heartbeat / 2;
}

static uint64_t has_voted(const struct primary *p, const struct seat *seat)
{
    if (seat->node == p->self)
        return seat->life == p->votes->life;
    const struct peer *peer = seat_peer(p, seat);
    return peer && has_flushed(p, peer) && peer->incarnation == seat->life;
}

static void elected(struct primary *p)
{
    struct votes *v = p->votes;
    char text[256];
    v->replaced = as_follower(p)->primary_resigned || p->group.view.primary == p->self
                      ? 0
                      : p->group.view.primary;
    p->group.view = poll_view(p, v->stands_for, p->self);
    p->status.view_changes++;
    p->quiet = v->measures = false;
    p->votes->answer_us = v->rounds = 0;
    replica_succeed(p->replica);
    if (poll_begin_view(p) != OK) { /* VE3 */
        give_up(p);
        p->stands_back_until = now_ns(p) + p->timing.failover; /* its disk is full, maybe */
        return;
    }
    tell(&p->group, "%s, by votes", view_print(&p->group.view, text, sizeof text));
    inherit_begin_term(p);
    become_primary(p);
    if (!v->replaced) /* no primary was taken for dead */
        planned_move_await_files(p->clients);
    poll_mark_witnesses(p);
}

static void go_on(struct primary *p)
{
    struct votes *v = p->votes;
    if (!poll_has_us(p)) { /* as the records say that it was sent */
        give_up(p);
        role_enter(p, ROLE_JOINING);
        return;
    }
    if (v->syncing || !poll_reach(p, has_voted, seats_elect))
        return;
    if (v->promised) {
        elected(p);
        return;
    }
    if (votes_held(p, p->self))
        return;
    if (promise_vote(&v->promise, v->stands_for, p->self))
        election_promise(p, 0);
    else
        give_up(p);
}

void election_stand(struct primary *p)
{
    struct votes *v = p->votes;
    uint64_t last = v->promise.view > v->heard_of ? v->promise.view : v->heard_of;
    if (!MUTANT(poll_ignored))
        poll_load(p);
    if (!poll_has_us(p) || v->syncing || v->witness || abstains(p)) /* VW3, VA1 */
        return;
    if (p->group.stopping || fence_would_return(p)) /* shutdown.h, SD4; fence.h, FC8 */
        return;
    MARK(election);
    v->stands_for = outbid_next(p, last > p->group.view.number ? last : p->group.view.number);
    v->promised = false;
    role_enter(p, ROLE_CANDIDATE);
    ask(p);
    go_on(p); /* it may be alone */
}

void election_tick(struct primary *p)
{
    uint64_t now = now_ns(p);
    if (!p->group.whole || p->broken || p->group.stopping ||
        silence_since(p, as_candidate(p)->since) >
            p->timing.suspect + votes_backoff(p) + detector_margin(p))
        give_up(p);
    else if (now >= as_candidate(p)->next_request)
        ask(p);
    if (is_candidate(p) && !p->votes->promised)
        go_on(p); /* it may have waited for the end of a lease */
}

bool election_takes(const struct primary *p, uint32_t from, const struct message *m)
{
    return is_candidate(p) && m->number == p->votes->stands_for && view_has(&p->group.view, from);
}

void election_answered(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    struct peer *peer = peer_find(p, from);
    if (m->flush.newest_view > v->heard_of && m->err)
        v->heard_of = m->flush.newest_view;
    if (!peer || !is_candidate(p) || m->number != v->stands_for ||
        m->flush.pre_vote == v->promised || m->err)
        return;
    peer->incarnation = m->flush.incarnation;
    if (tip_compare((struct tip){m->flush.newest_view, m->flush.last}, tip_here(p)) > 0 &&
        !MUTANT(elected_with_less))
        return; /* VE2: it is asked again when its records have come */
    *flush_answer_of(p, peer) = FLUSH_COMPLETE;
    inherit_vote_came(p, m);
    go_on(p);
}

/* --- the voter --- */

/* VE4: the next records behind `last`. False: they are not at hand, are others, or are more
 * than one batch. */
static bool send_behind(struct primary *p, uint32_t to, struct log_pos last, uint64_t view)
{
    struct votes *v = p->votes;
    struct record *record;
    uint64_t now = now_ns(p), bytes = 0;
    if (!window_find(p, last, &record))
        return false;
    if (v->given.to == to && v->given.view == view &&
        !oplog_includes(p->log, last, v->given.last) &&
        now - v->given.at < p->timing.suspect / 2 + detector_margin(p))
        return true;
    v->given.to = to;
    v->given.view = view;
    v->given.at = now;
    for (; record && bytes < GIVE_BYTES; record = record->next) {
        record_send(p, to, record, view);
        bytes += sizeof *record + record->head_len + record->payload_len;
        v->given.last = oplog_at(p->log, record->stamp);
    }
    return record == NULL;
}

static bool may_stand(const struct primary *p)
{
    return !p->votes->witness && p->group.whole && !repair_copies(p->repair);
}

static void answer(struct primary *p, uint32_t to, const struct message *asked)
{
    struct message m = message_new(&p->group, MESSAGE_FLUSHED);
    struct tip here = tip_here(p);
    m.number = asked->number;
    m.flush.pre_vote = asked->flush.pre_vote;
    m.flush.newest_view = here.view;
    m.flush.last = here.last;
    m.flush.incarnation = p->votes->life;
    inherit_tell(p, &m);
    /* Whoever has more than can be given stands itself. */
    if (tip_compare(here, (struct tip){asked->flush.newest_view, asked->flush.last}) > 0 &&
        may_stand(p) && !send_behind(p, to, flush_position(&asked->flush), asked->number) &&
        !is_primary(p)) {
        as_follower(p)->primary_resigned = true;
        p->stands_back_until = 0;
    }
    send_message(&p->group, to, &m);
}

static void refuse(struct primary *p, uint32_t to, const struct message *asked)
{
    struct message m = message_new(&p->group, MESSAGE_FLUSHED);
    m.number = asked->number;
    m.flush.newest_view = p->votes->promise.view;
    m.err = ERR_MOVED;
    send_message(&p->group, to, &m);
}

/* The primary is well, as far as is known here. */
static bool has_primary(struct primary *p, uint32_t from)
{
    const struct peer *primary = peer_find(p, p->group.view.primary);
    uint64_t now = now_ns(p), most = (p->timing.suspect + detector_margin_for(p, primary)) / 2;
    if (is_primary(p))
        return !p->group.yielded && now > most && votes_confirmed(p, now - most);
    return !is_candidate(p) && !as_follower(p)->primary_resigned && from != p->group.view.primary &&
           now - as_follower(p)->heard < most;
}

/* Of two candidates for one view, the one with more, then the one with the smaller number. */
static bool goes_first(const struct primary *p, uint32_t from, const struct message *m)
{
    int order = tip_compare((struct tip){m->flush.newest_view, m->flush.last}, tip_here(p));
    return order > 0 || (order == 0 && from < p->self);
}

/* Whether this vote counts, the candidate's log says. The log here may lack the record that made
 * this replica a voter, or have the one that ends that. One in the middle of a copy votes, too: it
 * knows how far its log went, as a witness does. */
void election_asked(struct primary *p, uint32_t from, const struct message *m)
{
    struct votes *v = p->votes;
    if (p->broken || v->syncing || has_primary(p, from) ||
        (!m->flush.pre_vote && votes_held(p, from)) || abstains(p))
        return;
    if (is_candidate(p) && !v->promised && !goes_first(p, from, m))
        return;
    if (m->flush.pre_vote && m->number > v->promise.view) {
        answer(p, from, m);
        return;
    }
    if (m->flush.pre_vote || !promise_vote(&v->promise, m->number, from)) {
        refuse(p, from, m);
        return;
    }
    v->inherit.voted_in = m->number;
    if (is_primary(p))
        become_follower(p, true);
    role_enter(p, poll_has_us(p) && may_stand(p) ? ROLE_BACKUP : ROLE_JOINING);
    as_follower(p)->heard = now_ns(p);
    v->asked_by = *m; /* without what it points to */
    election_promise(p, from);
}

/* --- promises --- */

static void promised(struct store_sync *sync, enum err err)
{
    struct votes *v = OWNER(sync, struct votes, sync);
    struct primary *p = v->primary;
    uint32_t to = v->answer_to;
    v->syncing = false;
    if (err != OK) {
        broke(p, err);
        return;
    }
    if (to && v->promise.voted == to && v->promise.view == v->asked_by.number) {
        answer(p, to, &v->asked_by);
    } else if (!to && is_candidate(p) && v->promise.view == v->stands_for) {
        v->promised = true;
        candidate_forget_answers(p);
        ask(p);
        go_on(p);
    }
}

void election_promise(struct primary *p, uint32_t to)
{
    struct votes *v = p->votes;
    v->answer_to = to;
    if (votes_note(p) != OK)
        return; /* no promise, no vote: it is asked for again */
    v->syncing = true;
    v->ballots += v->ballot != v->promise.view;
    v->ballot = v->promise.view;
    if (MUTANT(promise_not_kept)) {
        promised(&v->sync, OK);
        return;
    }
    v->sync.done = promised;
    store_sync(p->store, &v->sync);
}
