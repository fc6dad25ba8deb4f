/* SPDX-License-Identifier: MIT
 *
 * write_back.c: agents that answer changes before they are made (`cache = write-back`).
 *
 * Definitions
 *   exclusive  a lease on an inode on which nobody else has one
 *   ahead      a session that was given exclusive leases: it may have answered changes of which
 *              nobody else knows
 *   turn       the change of a session that is to be made next, by the number that it gave it
 *
 * Law
 *   J1  Others neither read nor change an inode before an exclusive lease on it has been given
 *       back, and it is given back only when every change has been made that was answered before
 *       (core/client/cache/write_back.c).
 *   J2  Changes that a session has answered are made in the order of their numbers, each once;
 *       whatever else it asks for is done behind those that it had answered by then. One that its
 *       agent does not wait for any more is not made: those before it may never come.
 *   J3  A session that is ahead, and has not given back a lease when its promise and its grace
 *       period (grace_period.c) have ended, is ended by a record before that is done to which it
 *       was in the way: no primary makes a change of it any more. If its client has a journal, it
 *       is suspended instead: suspension.c.
 *   J4  A new primary lets others use an inode only when each session that may have changed it has
 *       come back, and all that it had answered has been made, or it has been ended.
 *   J5  That a session is ahead is committed before the session knows it.
 *   J6  A transaction begins when there are no exclusive leases, and none are given while there are
 *       transactions: what has been answered is in their snapshots, and what they validate against.
 *       Only that of an open file does not wait for a silent session.
 *   J7  When an answered change cannot be made, no change is made that its client sent behind it
 *       before it knew of that, answered or not: any may depend on it. The client keeps them, in
 *       its hoard or as unsent changes (core/client/journal/replay.c, JP6).
 *   J8  J3 and J4 end no session that is heard and has made progress within 2 F. It does when a
 *       change that it has answered is made, or waits for the replicas or for chunk servers, and,
 *       while it owes changes, when data moves on its connection. That ends: it is promised nothing
 *       meanwhile (H4). Moving data counts as being heard even if it owes nothing: its answer may
 *       be queued behind it. For a bound session, BO4 of bound.h limits all this.
 *   J9  No two sessions are lent the same inode number.
 *   J10 An exclusive lease becomes shared when its client has released the last request that used
 *       it (core/client/cache/idle_leases.h).
 *   J11 An answered change that has failed keeps its turn until its client says that it knows.
 *       Until then the client would send it to the next primary, which may make it. So nobody is
 *       shown that it is absent.
 */
#include <inttypes.h>

#include "core/base/mutants_strong.h"
#include "core/chunk/reader.h"
#include "core/replica/clients/private.h"

#define LOAN_TRIES 32u

/* --- inode numbers --- */

static bool overlap(struct ino_range a, struct ino_range b)
{
    return a.from < b.to && b.from < a.to;
}

/* J9: what is left of a drawn range below the next loan. */
static struct ino_range not_lent(struct clients *c, struct ino_range range)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        struct ino_range other = session->write_back.loan;
        if (overlap(other, range))
            range.to = other.from > range.from ? other.from : range.from;
    }
    return range;
}

static bool is_lent(struct clients *c, struct ino_range range)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    if (overlap(session->write_back.loan, range))
        return true;
    return false;
}

/* Drawn loans shrink as sessions grow in number: SESSIONS_MAX of them fill half of their space. */
static struct ino_range lend(struct clients *c)
{
    uint64_t most = COUNTED_LOAN * 32 / (c->session_count + 32);
    struct ino_range best = {0};
    for (uint32_t i = 0; i < LOAN_TRIES && best.to - best.from < most / 2; i++) {
        struct ino_range range = not_lent(c, numbering_lend(replica_numbering(c->replica), most));
        if (range.to - range.from > best.to - best.from)
            best = range;
    }
    INVARIANT(!is_lent(c, best)); /* J9 */
    return best;
}

/* --- what is recorded --- */

struct bytes write_back_mark(const struct write_back *w, uint8_t mark[WRITE_BACK_MARK])
{
    struct cursor cur = cursor_over(mark, WRITE_BACK_MARK);
    put_u8(&cur, w->ahead ? 3 : w->able ? 2 : 1);
    put_u64(&cur, w->loan.to);
    return (struct bytes){mark, w->able ? WRITE_BACK_MARK : 1};
}

/* A loan without the second object is a counted one. */
enum err write_back_open(struct clients *c, uint64_t id, bool wanted, struct write_back *out)
{
    uint8_t mark[WRITE_BACK_MARK], from[8] = {0};
    struct cursor cur = cursor_over(from, sizeof from);
    struct ino_range loan = wanted ? lend(c) : (struct ino_range){0};
    *out = (struct write_back){.able = loan.to > loan.from, .loan = loan};
    put_u64(&cur, loan.from);
    struct write writes[] = {
        {.action = WRITE_PUT,
         .key = session_key(id, SESSION_MARK),
         .value = write_back_mark(out, mark)},
        {.action = WRITE_PUT, .key = session_key(id, LOAN_MARK), .value = {from, sizeof from}},
    };
    bool shorter = out->able && loan.to - loan.from != COUNTED_LOAN;
    return session_commit(c, &(struct write_set){writes, shorter ? 2 : 1}, true);
}

void write_back_load(struct clients *c, struct session *session, uint64_t slot, struct bytes value)
{
    struct cursor cur = cursor_over(value.data, value.len);
    struct write_back *w = &session->write_back;
    if (slot == LOAN_MARK)
        w->loan.from = get_u64(&cur);
    if (slot != SESSION_MARK || value.len != WRITE_BACK_MARK)
        return;
    w->able = true;
    w->ahead = get_u8(&cur) == 3;
    w->loan.to = get_u64(&cur);
    if (!w->loan.from)
        w->loan.from = w->loan.to - COUNTED_LOAN;
    numbering_keep_off(replica_numbering(c->replica), w->loan.to);
    if (w->ahead && !footprint_is_empty(session, FOOTPRINT_LEASES))
        write_back_set_presence(c, session, AWAY);
}

bool write_back_record(struct clients *c, struct session *session)
{
    uint8_t mark[WRITE_BACK_MARK];
    if (session->write_back.ahead)
        return true;
    if (!bound_record(c, session))
        return false;
    suspension_prepare(c, session);
    session->write_back.ahead = true;
    struct bytes value = write_back_mark(&session->write_back, mark);
    if (session_put(c, session->id, SESSION_MARK, value, false) == OK)
        return true;
    session->write_back.ahead = false;
    return false;
}

void write_back_unrecord(struct clients *c, struct session *session)
{
    uint8_t mark[WRITE_BACK_MARK];
    struct write_back level = session->write_back;
    INVARIANT(level.ahead && !session->exclusive_count);
    level.ahead = false;
    if (!clients_may_record(c) ||
        session_put(c, session->id, SESSION_MARK, write_back_mark(&level, mark), false) != OK)
        return;
    session->write_back.ahead = false;
    c->group->ops->recorded(c->group);
}

bool write_back_end(struct clients *c, struct session *session)
{
    uint64_t id = session->id;
    INVARIANT(!grace_protects(c, session)); /* GP1 */
    barriers_lose(c, session);
    if (c->lessees.soft) {
        lessee_revoke(c, session);
        return true;
    }
    if (!session->write_back.cut_off && suspension_is_possible(session))
        return suspension_begin(c, session, REVOKE_LEASES);
    if (!session->write_back.cut_off)
        tell(c->group,
             "the session of a client that was silent for %" PRIu64
             " ms is ended: changes that it has not written back are lost",
             (now_ns(c) - session->heard) / 1000000);
    MARK(session_fenced);
    session->write_back.cut_off = true;
    for (uint32_t i = 0; i < 4 && session_find(c, id); i++)
        session_end(c, id); /* in steps */
    return !session_find(c, id);
}

/* --- turns --- */

void write_back_set_presence(struct clients *c, struct session *session, enum presence presence)
{
    const enum presence was = session->write_back.presence;
    INVARIANT(presence != MISSING || (was == AWAY && session->footprint.is_kept));
    c->away_count = c->away_count - (was == AWAY) + (presence == AWAY);
    c->missing_count = c->missing_count - (was == MISSING) + (presence == MISSING);
    session->write_back.presence = presence;
}

/* A footprint may still have an inode that has passed to another session. So a change that was
 * answered under an exclusive lease does not wait. */
bool write_back_misses(const struct call *call, uint64_t ino)
{
    struct clients *c = call->clients;
    struct session *session;
    if (!c->missing_count || !ino || call_is_written_back(call) || MUTANT(footprint_ignored))
        return false;
    RB_FOREACH(session, sessions, &c->sessions)
    if (session->write_back.presence == MISSING && session->id != call->session &&
        footprint_has(session, FOOTPRINT_LEASES, ino))
        return true;
    return false;
}

static void look_whether_back(struct clients *c, struct session *session)
{
    struct write_back *w = &session->write_back;
    if (w->presence == PRESENT || !w->back || (w->turn <= w->last && !MUTANT(back_before_replay)))
        return;
    write_back_set_presence(c, session, PRESENT);
    if (c->away_count == 0)
        calls_go_on(c);
}

void write_back_heard(struct clients *c, struct session *session, const struct message *m)
{
    struct write_back *w = &session->write_back;
    const struct message_behind *behind =
        m->kind == MESSAGE_RENEW ? &m->renew.behind : &m->request.behind;
    if (!w->able || m->number < c->group->term_from)
        return;
    if (m->kind == MESSAGE_RENEW)
        w->owes = behind->sequence && behind->first <= behind->sequence;
    else
        w->hoards |= m->request.op.life != 0;
    if (behind->released && behind->released >= session->released) /* J10 */
        prefetch_unused(c, session, grants_release(&c->leases.grants, session, behind->released));
    bool skips = w->turn < behind->first;
    if (skips)
        w->turn = behind->first;
    if (m->kind == MESSAGE_RENEW && m->renew.epoch == session->epoch && !w->back) {
        w->back = true; /* in this epoch it has answered nothing yet */
        w->last = behind->sequence;
    }
    look_whether_back(c, session);
    if (skips) /* what waited for its turn ends */
        calls_go_on(c);
}

void write_back_inquired(struct clients *c, uint32_t from, const struct message *renew)
{
    if (!serves(c)) {
        c->server->astray(c, from, renew);
        return;
    }
    const struct session *session = session_find(c, renew->session);
    struct message answer = session_answer(c, renew, renew->session);
    if (session && !session_is_silent(c, session)) {
        if (now_ns(c) - session->heard > c->timing.failover)
            return; /* this replica stood still: AGAIN would say that the session is in use */
        answer.err = ERR_AGAIN;
    } else if (session && session->write_back.failed < renew->renew.behind.first) {
        answer.terms.resume.next = session->write_back.turn;
        answer.terms.resume.generation = session->suspension.generation;
    }
    send_message(c->group, from, &answer);
}

bool write_back_waits(const struct call *call)
{
    struct clients *c = call->clients;
    if (call->revoked)
        return false;
    if (c->away_count && !call_is_written_back(call) && !MUTANT(reign_waits_for_nobody))
        return true;
    const struct session *session = call->kind == CALL_OWN ? NULL : lessee_find(c, call->session);
    return session && session->write_back.able && call->after >= session->write_back.turn &&
           !MUTANT(changes_out_of_turn);
}

/* J7: its client sent it before it knew of the failure. */
static bool follows_failure(const struct write_back *w, const struct call *call)
{
    const uint64_t after = call->sequence ? call->sequence - 1 : call->after;
    return call->first && call->first <= w->failed && w->failed <= after &&
           !MUTANT(owed_after_failed);
}

enum err write_back_refuses(const struct call *call)
{
    const bool ordered =
        call->sequence || (call->after && call->change && call->request.op.code != FS_LOCK);
    const struct session *session = ordered ? lessee_find(call->clients, call->session) : NULL;
    const struct write_back *w = session ? &session->write_back : NULL;
    if (call->revoked)
        return ERR_MOVED;
    if (call->replay == REPLAY_NEVER)
        return ERR_LOCK_LOST;
    if (!w || !w->able)
        return OK;
    if (call->sequence && call->sequence < w->turn && !MUTANT(owed_after_gap))
        return ERR_ABORTED;
    return follows_failure(w, call) ? w->failed_err : OK;
}

void write_back_failed(struct session *session, const struct call *call, enum err err)
{
    struct write_back *w = &session->write_back;
    if (err == OK || call->first <= w->failed)
        return;
    w->failed = call->sequence;
    if (call->kind == CALL_LEADER)
        w->keeps_turn = call->sequence;
    /* An error such as EXIST would be a false answer to a later call, unless a hoard repeats it. */
    const bool explains_all = err == ERR_NOSPC || err == ERR_DQUOT || call->request.op.life;
    w->failed_err = explains_all ? err : ERR_LOCK_LOST;
}

void write_back_done(struct clients *c, struct session *session, uint64_t sequence)
{
    if (!sequence || sequence < session->write_back.turn ||
        sequence == session->write_back.keeps_turn)
        return;
    session->write_back.turn = sequence + 1;
    session->write_back.progressed = now_ns(c);
    look_whether_back(c, session);
    calls_go_on(c);
}

bool write_back_may_make(struct clients *c, const struct session *session, uint64_t ino)
{
    struct object_version there;
    struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    bool own =
        c->contract.apart && !session->bound.is_bound && ino >= APART_INO && ino < 2 * APART_INO;
    bool given = ino >= session->write_back.loan.from && ino < session->write_back.loan.to;
    return (given || own) && store_get(c->store, key, STAMP_MAX, &there) == OK && !there.present;
}

/* --- progress: J8 --- */

static void note_link(struct clients *c, struct session *session)
{
    struct write_back *w = &session->write_back;
    if (session->asker)
        return; /* the connection is a replica's, on which data always moves */
    struct net_flow flow = net_flow_of(c->group->net, session->from);
    const uint64_t now = now_ns(c), moved = flow.arrived + flow.received;
    /* At the first look, the data may have moved before a long silence began. */
    const bool old =
        now - w->link_looked > c->timing.suspect && session->absence.ns > c->timing.suspect;
    /* One large write can take longer than the timeout, and no whole message arrives meanwhile. */
    if (w->moved < moved && !old) {
        session->heard = now;
        w->progressed = w->owes ? now : w->progressed;
    }
    w->moved = moved;
    w->link_looked = now;
}

/* The delay is the cell's, not the session's. */
static void note_waiting(struct clients *c, const struct call *call)
{
    struct session *session = call->sequence ? lessee_find(c, call->session) : NULL;
    if (session)
        session->write_back.progressed = now_ns(c);
}

static void note_calls(struct clients *c, const struct call_list *list)
{
    for (const struct call *call = list->first; call; call = call->wait_next)
        note_waiting(c, call);
}

/* A write to part of a page needs the rest from its chunk. The reader's timeout bounds that. */
static void note_chunk_reads(struct clients *c)
{
    if (!store_has_chunks(c->store))
        return;
    for (const struct call *call = c->calls; call; call = call->next)
        if (chunk_reader_waits(store_chunk_reader(c->store), &call->request.read))
            note_waiting(c, call);
}

static void note_progress(struct clients *c)
{
    struct session *session;
    if (!c->away_count && !c->missing_count && !c->leases.grants.recalled)
        return; /* nobody is waited for */
    RB_FOREACH(session, sessions, lessees_of(c))
    if (session->write_back.owes || (session->write_back.ahead && session->recalled_grants.oldest))
        note_link(c, session);
    note_calls(c, &c->held);
    note_calls(c, &c->waiting);
    note_calls(c, &c->paths.searching);
    for (const struct call *call = c->parked.first; call; call = call->wait_next)
        if (call->reason == REASON_THROTTLE)
            note_waiting(c, call);
    note_chunk_reads(c);
}

bool write_back_is_stuck(const struct clients *c, const struct session *session, uint64_t since)
{
    uint64_t progressed = session->write_back.progressed;
    return bound_has_held(c, session, since) ||
           now_ns(c) >=
               (progressed > since ? progressed : since) + 2 * c->timing.failover + grace(c);
}

/* --- who does not come back --- */

/* It is heard of: what it says may get lost, or have to wait for a view. */
static bool is_at_it(const struct clients *c, const struct session *session, uint64_t now)
{
    return session->from && now - session->heard < c->timing.suspect + grace(c) &&
           !write_back_is_stuck(c, session, c->away_until);
}

void write_back_tick(struct clients *c)
{
    struct session *session;
    uint64_t now = now_ns(c);
    note_progress(c);
    if ((!c->away_count && !c->missing_count) || !serves(c) || !has_least(c))
        return;
    if (!c->away_until)
        c->away_until = now + c->timing.failover / 4;
    if (now < c->away_until + grace(c) || now < client_leases_owed_until(&c->leases))
        return;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        const enum presence presence = session->write_back.presence;
        if (presence == PRESENT || is_at_it(c, session, now))
            continue;
        if (!grace_protects(c, session)) {
            write_back_end(c, session);
            return; /* one a tick: it is a commit */
        }
        if (presence == AWAY)
            write_back_set_presence(c, session, MISSING);
    }
}
