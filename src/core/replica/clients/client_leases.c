/* SPDX-License-Identifier: MIT
 *
 * client_leases.c: agents answer reads by themselves, from what they were supplied with (leases:
 * Gray and Cheriton 1989; one time for all that a session holds: Burrows 2006, "Chubby", section
 * 2.8).
 *
 * Definitions
 *   lease    a session's, on an inode: what it was supplied with of it (the inode, names in it,
 *            extended attributes; data, when whoever gets the answers keeps them) is the newest
 *   promise  until then the session may answer from what it has leases on. Each answer to it
 *            renews the promise; without one it ends, and the leases rest
 *   recall   the session is asked to give leases back
 *   inherited  what an earlier primary may have promised, and has not ended
 *
 * Law
 *   H1  A change is committed only when no session but its own has both a lease on an inode that it
 *       writes and a promise that lasts. Until then it is parked. To the commit of a transaction
 *       its own session is as any other.
 *   H2  A promise ends before the lease of the primary that gave it, whatever the clocks
 *       (primary_backup/primary.c, L3). Where replicas vote, it ends before the time that the next
 *       primary inherits (primary_backup/quorum/inherit.c).
 *   H3  No change is committed before all that is inherited has ended (lease_horizon.h).
 *   H4  A session that was asked for a lease, and has not given it back within F/20, or was not
 *       waited for, is promised nothing until it has.
 *   H5  Nobody gets a lease on an inode that a parked change writes.
 *   H6  What is supplied was the newest when the lease on it was given: both in one turn of the
 *       loop, that of the commit.
 *   HE1 An answer that waited while its session's epoch ended supplies nothing. The leases that
 *       would cover it are gone.
 *   HF1 A full table is paid for by the sessions that hold more than an equal share of it, and by
 *       those whose promise has ended. The others keep their leases, and get new ones.
 *   HL1 With the contract's key `lease`, a promise outlasts the primary's own lease by a fixed time
 *       (primary_backup/lease.c), and every member inherits that much more.
 *   HL2 Such a promise also outlasts timing.silence. A session that its client has not closed
 *       keeps its locks until the promise has ended; if it ends sooner, changes wait for it.
 *
 * Of its own changes a session is not told: the answer supplies what they made. Until it has that
 * answer it uses nothing that they may have changed (core/client/cache/leases.c).
 *
 * Reads are never parked: whoever is to let go of something may have to finish one first. The time
 * of access is left as it is where others would have to be asked.
 */
#include <string.h>

#include "core/base/mutants_bound.h"
#include "core/fs/snapshots.h"
#include "core/replica/clients/private.h"
#include "core/replica/lax_reads.h"
#include "core/txn/repeatable.h"

#define TABLE_LEAST 1024u /* leases, however small the memory budget is */
#define RECALL_MAX  1024u /* inodes in one message */
#define REMIND_MAX  4u    /* the time between two recalls doubles this many times */
#define LATE        20u   /* a lease has to be given back within this part of `failover` */

/* --- recalling --- */

/* The newest recalls of a session, from `number` on. */
static void send_recall(struct clients *c, struct session *session, uint64_t number)
{
    uint64_t inos[RECALL_MAX];
    struct message m = message_new(c->group, MESSAGE_RECALL);
    const struct grant *grant = session->recalled_grants.newest;
    for (; grant && grant->number >= number && m.recall.ino_count < RECALL_MAX;
         grant = grant->older)
        inos[m.recall.ino_count++] = grant->inode->ino;
    INVARIANT(number > 0); /* 0 marks a lease that is not recalled */
    m.session = session->id;
    m.serial = c->leases.recalls;
    m.recall.epoch = session->epoch;
    m.recall.inos = inos;
    m.visit.asker = session->asker;
    if (session->from && m.recall.ino_count)
        send_message(c->group, session->from, &m);
}

static void remind_later(struct clients *c, struct session *session)
{
    uint32_t doublings = session->reminded < REMIND_MAX ? session->reminded : REMIND_MAX;
    session->remind_at = now_ns(c) + (c->timing.retry / 2 << doublings);
}

static void ask_back(struct clients *c, struct grant *grant)
{
    struct session *session = grant->session;
    uint64_t now = now_ns(c);
    if (grant->prefetched) {
        prefetch_back_off(c, grant);
    } else if (now - grant->since < c->timing.failover / FOUGHT_OVER) {
        uint64_t ino = grant->inode->ino;
        c->leases.resting[ino % RESTING].ino = ino;
        c->leases.resting[ino % RESTING].until = now + c->timing.heartbeat;
    }
    grant->since = now;
    grant_recall(&c->leases.grants, grant, c->leases.recalls + 1);
    c->leases.recalled++;
    if (session->due)
        return;
    session->due = true;
    session->due_next = c->leases.due;
    c->leases.due = session;
}

void client_leases_forget(struct clients *c, struct session *session)
{
    struct session **link = &c->leases.due;
    while (*link && *link != session)
        link = &(*link)->due_next;
    if (*link)
        *link = session->due_next;
    grants_drop_all(&c->leases.grants, session);
}

void client_leases_asked(struct clients *c)
{
    uint64_t number = c->leases.recalls + 1;
    if (c->leases.due)
        c->leases.recalls = number;
    while (c->leases.due) {
        struct session *session = c->leases.due;
        c->leases.due = session->due_next;
        INVARIANT(session->due && session->recalled_grants.oldest);
        session->due = false;
        if (session->recalled_grants.oldest->number >= number) {
            session->reminded = 0;
            remind_later(c, session);
        } /* else it is to be reminded of earlier ones, however many follow */
        send_recall(c, session, number);
    }
}

uint64_t client_leases_ask_in_reply(struct clients *c, struct grant *grant)
{
    struct session *session = grant->session;
    client_leases_asked(c);
    if (!session->recalled_grants.oldest) {
        session->reminded = 0;
        remind_later(c, session); /* the reply may be lost */
    }
    grant->since = now_ns(c);
    grant_recall(&c->leases.grants, grant, ++c->leases.recalls);
    c->leases.recalled++;
    return grant->number;
}

void client_leases_returned(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = lessee_find(c, m->session);
    if (!leads(c) || !session || m->recall.epoch != session->epoch)
        return;
    session_heard(c, session, from, m);
    session->reminded = 0;
    if (m->serial > session->write_back.flushed && m->serial <= c->leases.recalls)
        session->write_back.flushed = m->serial;
    for (uint32_t i = 0; i < m->recall.ino_count; i++) {
        struct granted *inode = grants_find(&c->leases.grants, m->recall.inos[i]);
        struct grant *grant = inode ? grant_find(inode, session) : NULL;
        if (grant && grant->number && grant->number <= m->serial)
            grant_drop(&c->leases.grants, grant);
    }
    session->passed_over &= session->recalled_grants.oldest != NULL;
    bound_go_on(c, session);
    calls_go_on(c);
}

void client_leases_recall_more(struct clients *c, struct session *session)
{
    const bool exclusive_first =
        session->exclusive_count && session->held_grants.count > RECALL_MAX;
    struct grant *grant = session->held_grants.oldest, *newer;
    for (uint32_t asked = 0; grant && asked < RECALL_MAX; grant = newer) {
        newer = grant->newer;
        if (exclusive_first && !grant->exclusive)
            continue;
        ask_back(c, grant);
        asked++;
    }
    client_leases_asked(c);
}

/* --- changes wait for others' promises --- */

struct writing {
    struct call *call;
    uint64_t last;
    uint64_t ignored;     /* an inode whose leases do not count; or 0 */
    struct session *lost; /* J3 of write_back.c: is to be ended */
    bool asks, waits;     /* asks: others give back what they have; else it is only looked at */
    bool writes;          /* the objects at hand; else it reads them */
};

static void want(struct call *call, struct granted *inode)
{
    time_slices_note_wait(call, inode->ino);
    if (call->want_count == CALL_WANTS)
        return;                      /* the next attempt finds the others */
    INVARIANT(inode->first != NULL); /* H1: it waits for a lease */
    inode->wanted++;
    call->wants[call->want_count++] = inode;
}

void client_leases_unwant(struct call *call)
{
    call->lease_waits += call->want_count > 0;
    call->missing_ino = 0;
    while (call->want_count) {
        struct granted *inode = call->wants[--call->want_count];
        INVARIANT(inode->wanted > 0); /* H5 */
        inode->wanted--;
        grants_leave(&call->clients->leases.grants, inode);
    }
}

/* One that was not heard of until its promise ended is not waited for; H4 does the rest. One that
 * may know more than anybody else is, while it is alive and makes progress (write_back.c, J8): it
 * gives nothing back before the changes that it has answered are committed. */
static bool is_returning(const struct clients *c, const struct grant *grant)
{
    const struct session *session = grant->session;
    uint64_t now = now_ns(c), asked = now - grant->since;
    if (now < session->promised_until || planned_move_protects(c, session))
        return true;
    if (session->bound.is_bound && !grant->exclusive && asked >= c->timing.failover &&
        grace_period_of(c, session) && !MUTANT(bound_holds_for_ever)) /* BO4 of bound.h */
        return false;
    bool alive = now - session->heard < c->timing.suspect + grace(c) ||
                 asked < c->timing.heartbeat + grace(c);
    return session->write_back.ahead && grant->number && alive &&
           !write_back_is_stuck(c, session, grant->since);
}

bool client_leases_awaits(const struct clients *c, const struct grant *grant)
{
    return is_returning(c, grant) || (grant->exclusive && grace_protects(c, grant->session));
}

/* J3 of write_back.c. A session with a grace period survives the loss of a shared lease. */
static bool ends_session(const struct clients *c, const struct grant *grant)
{
    return grant->session->write_back.ahead &&
           (grant->exclusive || !grace_period_of(c, grant->session));
}

/* lessees.c, LE6 */
static bool is_unforeseen(const struct call *call, const struct session *session)
{
    return call->stateless.irregular ||
           (call->clients->lessees.soft && call->stateless.moves < session->moves);
}

/* What a transaction changes, the kernel of its session's other mounts does not know. */
static bool is_own(const struct call *call, const struct grant *grant)
{
    return grant->session->id == call->session && !call->transaction &&
           (call->sequence || !call->change || !is_unforeseen(call, grant->session));
}

static bool write_of(void *ctx, const struct ws_found *object)
{
    struct writing *w = ctx;
    struct clients *c = w->call->clients;
    uint64_t ino = object->key.ino;
    if (ino == w->last || object->key.kind == OBJECT_SESSION || ino == 0)
        return true;
    w->last = ino;
    struct granted *inode = grants_find(&c->leases.grants, ino);
    bool waits = false;
    for (struct grant *grant = inode ? inode->first : NULL; grant; grant = grant->next) {
        if (is_own(w->call, grant)) {
            if (w->writes) /* J10 of write_back.c */
                grant_written(grant, w->call->order);
            /* It cannot return the lease before this change is made. */
            if (w->call->sequence && w->call->stateless.irregular && !grant->number)
                ask_back(c, grant);
            continue;
        }
        if (w->asks && !grant->number)
            ask_back(c, grant);
        bool lasts = client_leases_awaits(c, grant);
        waits |= !w->asks || lasts;
        if (w->asks && lasts)
            bound_hinders(grant->session, w->call);
        grant->session->passed_over |= w->asks && !lasts;
        if (w->asks && !lasts && ends_session(c, grant))
            w->lost = grant->session;
    }
    if (waits && w->asks)
        want(w->call, inode);
    w->waits |= waits;
    return true;
}

/* What others have an exclusive lease on may be newer with them (write_back.c, J1). */
static bool read_of(void *ctx, const struct ws_found *object)
{
    struct writing *w = ctx;
    const struct granted *inode = grants_find(&w->call->clients->leases.grants, object->key.ino);
    if (inode && inode->first && inode->first->exclusive && object->key.ino != w->ignored)
        write_of(ctx, object);
    return true;
}

/* J4 of write_back.c */
static bool note_missing(void *ctx, const struct ws_found *object)
{
    struct writing *w = ctx;
    if (object->key.kind == OBJECT_SESSION || (w->ignored && object->key.ino == w->ignored) ||
        !write_back_misses(w->call, object->key.ino))
        return true;
    w->call->missing_ino = object->key.ino;
    w->waits = true;
    return false;
}

/* What is being prepared is in the transaction's workspace: leases go before it is recorded (Q2 of
 * prepared.c), and none are given after that. */
static struct workspace *work_of(struct call *call)
{
    struct request *request = &call->request;
    return request->op.code == FS_PREPARE && request->op.work ? request->op.work->ws : &request->ws;
}

static void look_at_others(struct writing *w, bool writes)
{
    struct clients *c = w->call->clients;
    struct workspace *ws = work_of(w->call);
    if (c->missing_count &&
        !(ws_each_object(ws, true, note_missing, w) && ws_each_object(ws, false, note_missing, w)))
        return;
    do {
        if (w->lost && !write_back_end(c, w->lost)) {
            w->waits = true; /* it is tried again */
            break;
        }
        w->lost = NULL;
        w->last = 0;
        w->writes = w->asks;
        if (writes)
            ws_each_object(ws, true, write_of, w);
        w->writes = false;
        if (c->leases.grants.exclusive && !MUTANT(exclusive_lease_read))
            ws_each_object(ws, false, read_of, w);
    } while (w->lost);
    client_leases_asked(c);
}

void client_leases_ask_ahead(struct clients *c, const struct session *session, uint64_t ino)
{
    const struct granted *inode = grants_find(&c->leases.grants, ino);
    for (struct grant *grant = inode ? inode->first : NULL; grant; grant = grant->next)
        if (grant->session != session && !grant->number)
            ask_back(c, grant);
}

/* Files that one client has written and another reads often pass to that one. So the writer's lease
 * is recalled as if it were still exclusive, but nobody waits for it. */
struct grant *client_leases_grant(const struct call *call, struct session *session,
                                  struct granted *inode)
{
    struct clients *c = call->clients;
    if (inode->first && inode->first->released && !inode->first->number)
        ask_back(c, inode->first);
    struct grant *grant = grant_new(&c->leases.grants, inode, session);
    grant->since = now_ns(c);
    c->leases.made++;
    return grant;
}

bool client_leases_recall(struct clients *c, uint64_t ino)
{
    const struct granted *inode = grants_find(&c->leases.grants, ino);
    bool waits = false;
    for (struct grant *grant = inode ? inode->first : NULL; grant; grant = grant->next) {
        if (!grant->number)
            ask_back(c, grant);
        bool lasts = client_leases_awaits(c, grant);
        grant->session->passed_over |= !lasts;
        waits |= lasts;
    }
    return waits;
}

/* No unsent change can alter a snapshot, or the list of them. */
static bool reads_snapshot(const struct call *call)
{
    const struct request *request = &call->request;
    if (request->op.ino == FS_SNAPSHOTS_INO && !call->change)
        return !call->caches; /* the answer would lease the live root */
    return (request->op.txn & FS_TXN_SNAPSHOT) && stamp_less(STAMP_ZERO, request->at);
}

/* Only a grace period keeps the call waiting for one of its inodes. */
static bool waits_for_silent(const struct call *call)
{
    const struct clients *c = call->clients;
    for (uint32_t i = 0; i < call->want_count; i++)
        for (const struct grant *g = call->wants[i]->first; g; g = g->next)
            if (!is_own(call, g) && client_leases_awaits(c, g) && !is_returning(c, g))
                return true;
    return write_back_misses(call, call->missing_ino);
}

/* The kernel holds a directory's lock during a listing, so other programs would wait too. */
static bool does_without_attributes(const struct call *call)
{
    return fs_names_suffice(&call->request.op) && waits_for_silent(call);
}

/* Likewise during a lookup. Nobody can have changed the entry without a lease on its directory. */
static bool may_do_with_entry(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    for (uint32_t i = 0; i < call->want_count; i++)
        if (call->wants[i]->ino == op->ino)
            return false;
    return fs_entry_suffices(op) && !write_back_misses(call, op->ino) && waits_for_silent(call);
}

static bool waits_only_for_child(struct call *call)
{
    struct request *request = &call->request;
    struct writing w = {.call = call, .asks = true, .ignored = request->result.attr.ino};
    request->op.flags &= ~(uint32_t)FS_LOOKUP_ENTRY_SUFFICES; /* one attempt */
    if (request->err != OK || w.ignored == request->op.ino)
        return false;
    look_at_others(&w, false);
    return !w.waits;
}

bool client_leases_delay_read(struct call *call)
{
    struct clients *c = call->clients;
    struct writing w = {.call = call, .asks = true};
    client_leases_unwant(call);
    if ((c->leases.grants.exclusive || c->missing_count) && !reads_snapshot(call) &&
        !fs_is_unleased(&call->request.op))
        look_at_others(&w, false);
    if (w.waits && does_without_attributes(call)) { /* it is executed again at the next tick */
        call->request.op.flags &= ~(uint32_t)FS_READDIR_PLUS;
        client_leases_unwant(call);
    }
    if (w.waits && may_do_with_entry(call) && waits_only_for_child(call)) {
        call->request.op.flags |= FS_READ_UNLEASED;
        client_leases_unwant(call);
        return false;
    }
    return w.waits;
}

/* The transaction of an open file reads only that file, for which its open has waited. */
static bool is_of_open_file(const struct call *call)
{
    return call && (call->request.op.flags & FS_BEGIN_REPEATABLE);
}

/* write_back.c, J6: the exclusive leases of a session. */
static void gather_from(struct clients *c, struct writing *w, struct session *session)
{
    struct grant *grant = session->held_grants.oldest, *newer;
    if (session->exclusive_count && w->call)
        bound_hinders(session, w->call);
    else if (session->exclusive_count && session->bound.is_bound)
        bound_withdraw(c, session); /* BO5, for one who has no time to count from */
    for (uint32_t asked = 0; grant && asked < RECALL_MAX; grant = newer) {
        newer = grant->newer;
        if (!grant->exclusive)
            continue;
        ask_back(c, grant);
        asked++;
    }
    for (grant = session->recalled_grants.oldest; grant; grant = grant->newer) {
        if (!grant->exclusive)
            continue;
        bool own = w->call && session->id == w->call->session;
        bool lasts = own || client_leases_awaits(c, grant);
        w->waits |= lasts && (own || !is_of_open_file(w->call) || is_returning(c, grant));
        session->passed_over |= !lasts;
        if (!lasts && session->write_back.ahead)
            w->lost = session;
    }
}

static bool gather(struct clients *c, struct call *call)
{
    struct writing w = {.call = call, .waits = c->missing_count && !is_of_open_file(call)};
    struct session *session;
    if (c->leases.grants.exclusive)
        RB_FOREACH(session, sessions, lessees_of(c))
    gather_from(c, &w, session);
    client_leases_asked(c);
    if (w.lost) {
        (void)write_back_end(c, w.lost);
        return true; /* there may be others: it is tried again */
    }
    return w.waits;
}

bool client_leases_gather(struct call *call)
{
    return gather(call->clients, call);
}

bool client_leases_gather_all(struct clients *c)
{
    return gather(c, NULL);
}

enum flush client_leases_flush(struct clients *c, struct session *session)
{
    if (!session->recalled_grants.oldest)
        ask_back(c, session->held_grants.oldest);
    if (is_returning(c, session->recalled_grants.oldest))
        return FLUSH_UNDER_WAY;
    if (grace_protects(c, session))
        return FLUSH_SILENT;
    session->passed_over = true;
    return FLUSH_OVER;
}

/* H3. What was answered under exclusive leases nobody else can have been promised. */
static bool is_inherited(const struct call *call)
{
    return !call_is_written_back(call) && clients_owe_leases(call->clients);
}

/* H1 and H4, for an object of a change that is about to be committed. */
static bool check_written(void *ctx, const struct ws_found *object)
{
    const struct call *call = ctx;
    if (object->key.kind == OBJECT_SESSION || object->key.ino == 0)
        return true;
    const struct granted *inode = grants_find(&call->clients->leases.grants, object->key.ino);
    for (const struct grant *grant = inode ? inode->first : NULL; grant; grant = grant->next)
        INVARIANT(is_own(call, grant) || (grant->number && grant->session->passed_over &&
                                          now_ns(call->clients) >= grant->session->promised_until));
    return true;
}

bool client_leases_delay(struct call *call)
{
    struct writing w = {.call = call};
    struct transaction *t = call->request.op.code == FS_PREPARE ? call->transaction : NULL;
    w.asks = call->change || call->kind == CALL_OWN;
    client_leases_unwant(call);
    if (!call->request.ws.writes || (t && t->recalled) || MUTANT(leases_not_looked_at))
        return false;
    if (is_inherited(call) && !MUTANT(reign_owes_nothing)) {
        MARK(change_owed);
        return true;
    }
    look_at_others(&w, true);
    w.waits |= w.asks && passes_delay(call, work_of(call));
    if (w.waits) {
        MARK(change_parked);
        return !MUTANT(recall_not_waited_for);
    }
    ws_each_object(work_of(call), true, check_written, call);
    if (t)
        t->recalled = true;
    return false;
}

bool client_leases_block(const struct call *call)
{
    const struct clients *c = call->clients;
    INVARIANT(call->phase == CALL_BLOCKED);
    if (does_without_attributes(call) || may_do_with_entry(call))
        return false;
    if ((is_inherited(call) && call->change) || write_back_misses(call, call->missing_ino) ||
        passes_block(call))
        return true;
    for (uint32_t i = 0; i < call->want_count; i++)
        for (const struct grant *g = call->wants[i]->first; g; g = g->next)
            if (!is_own(call, g) && client_leases_awaits(c, g))
                return true;
    return false;
}

/* --- promising --- */

static bool is_late(const struct clients *c, const struct session *session)
{
    const struct grant *oldest = session->recalled_grants.oldest;
    return session->passed_over ||
           (oldest && now_ns(c) - oldest->since > c->timing.failover / LATE);
}

/* Who gets a promise counts it from when it asked, on a clock that may be slower by a quarter. */
void client_leases_promise(struct clients *c, struct session *session, struct message_lease *lease)
{
    uint64_t now = now_ns(c), left = 0, most = c->timing.lease - c->timing.lease / 8;
    lease->epoch = session->epoch;
    if (serves(c) && !c->group->stopping &&
        (!c->group->yields || MUTANT(hand_over_within_promises)))
        left = MUTANT(promise_outlasts_lease) ? 2 * c->timing.failover
                                              : c->group->ops->serves_for(c->group);
    const uint64_t lag = client_clock_lag(c, &session->clock);
    left = left > lag ? left - lag : 0; /* CK1 of client_clock.h */
    if (left > most && !MUTANT(promise_outlasts_lease))
        left = most; /* so that nobody waits for more than F/2 */
    if (is_late(c, session) && !MUTANT(promise_while_recalled))
        left = 0;
    INVARIANT(left <= c->timing.lease || MUTANT(promise_outlasts_lease));        /* H2 */
    INVARIANT(!left || !session->passed_over || MUTANT(promise_while_recalled)); /* H4 */
    lease->left_ns = left;
    c->leases.extended += now < session->promised_until;
    if (left && now + left + left / 4 > session->promised_until)
        session->promised_until = now + left + left / 4;
    if (session->promised_until > c->leases.horizon.granted)
        c->leases.horizon.granted = session->promised_until;
}

void client_leases_answer(struct clients *c, struct session *session, struct bytes scopes,
                          struct message_lease *lease)
{
    if (lease->epoch != session->epoch) /* HE1 */
        lease->known = false;
    if (confined_leases_allow(c, session, scopes) && !session->bound.is_withdrawing) { /* BO1 */
        client_leases_promise(c, session, lease);
        return;
    }
    lease->epoch = session->epoch;
    lease->left_ns = 0;
}

void clients_learn_leases(struct clients *c, struct lease_news news)
{
    c->leases.horizon =
        horizon_after(c->leases.horizon, news, lease_bounds_of(&c->contract), now_ns(c));
    if (news.kind == LEASES_OF_PREDECESSOR && leads(c))
        calls_go_on(c);
}

/* A session is committed before it gets a promise, and outlasts a long one (HL2). So such a volume
 * owes nothing if it has no sessions. */
void client_leases_reign(struct clients *c)
{
    if (c->contract.lease_ns && c->session_count == 0)
        clients_learn_leases(c, (struct lease_news){.kind = LEASES_NONE});
}

bool client_leases_protect(const struct clients *c, const struct session *session)
{
    uint64_t now = now_ns(c);
    return c->contract.lease_ns && !MUTANT(long_lease_ends_with_session) &&
           (now < session->promised_until || now < client_leases_owed_until(&c->leases)); /* HL2 */
}

void client_leases_outlive(struct clients *c, const struct session *session)
{
    if (client_leases_protect(c, session) && c->leases.held_until < session->promised_until)
        c->leases.held_until = session->promised_until; /* HL2 */
}

const struct lease_horizon *clients_horizon(const struct clients *c)
{
    return &c->leases.horizon;
}

uint64_t clients_leased_until(const struct clients *c)
{
    const bool forgets =
        leads(c) ? MUTANT(hand_over_drops_inherited) : MUTANT(resignation_drops_inherited);
    return forgets ? c->leases.horizon.granted : horizon_end(&c->leases.horizon);
}

bool clients_owe_leases(const struct clients *c)
{
    return now_ns(c) < client_leases_owed_until(&c->leases);
}

uint64_t clients_leases_extended(const struct clients *c)
{
    return c->leases.extended;
}

/* --- time --- */

/* What it has is void in another epoch; it has no promise. */
static void forget(struct clients *c, struct session *session)
{
    barriers_lose(c, session);
    grants_drop_all(&c->leases.grants, session);
    INVARIANT(now_ns(c) >= session->promised_until); /* H1: nobody will wait for it */
    if (!session->passed_over || !MUTANT(silent_client_keeps_epoch))
        session->epoch++;
    session->crowded = session->passed_over = session->outdated = false;
}

static bool may_forget(const struct clients *c, const struct session *session)
{
    return now_ns(c) >= session->promised_until && (!session->exclusive_count || c->lessees.soft);
}

/* Its expired leases would keep others from getting exclusive ones. */
static bool is_left_behind(const struct clients *c, const struct session *session)
{
    return session->passed_over && grace_period_of(c, session) && session_is_silent(c, session) &&
           may_forget(c, session);
}

static void make_room(struct clients *c, struct session *session)
{
    if (may_forget(c, session)) {
        forget(c, session);
        return;
    }
    for (uint32_t i = 0; i < RECALL_MAX && session->held_grants.oldest; i++)
        ask_back(c, session->held_grants.oldest);
    client_leases_asked(c);
    session->crowded = session->held_grants.count >= c->leases.most;
}

void client_leases_resize(struct clients *c)
{
    struct client_leases *leases = &c->leases;
    if (!leases->memory.budget)
        return;
    const uint64_t bytes = (uint64_t)leases->grants.count * GRANT_BYTES;
    uint64_t most = memory_report(&leases->memory, bytes, 0) / GRANT_BYTES;
    most = most < TABLE_LEAST ? TABLE_LEAST : most;
    leases->most_all = most < UINT32_MAX / 2 ? (uint32_t)most : UINT32_MAX / 2;
    leases->most = leases->most_all < GRANTS_MAX ? leases->most_all : GRANTS_MAX;
    leases->crowded |= leases->grants.count - leases->grants.recalled > leases->most_all;
    INVARIANT(leases->most > 0);
}

/* HF1 */
static uint32_t equal_share(struct clients *c)
{
    struct session *session;
    uint32_t holders = 0;
    RB_FOREACH(session, sessions, lessees_of(c))
    holders += session->held_grants.oldest != NULL;
    return c->leases.most_all / (holders ? holders : 1);
}

static bool pays_for_room(const struct clients *c, const struct session *session)
{
    return session->held_grants.oldest &&
           (session->held_grants.count >= c->leases.share || may_forget(c, session));
}

void client_leases_tick(struct clients *c)
{
    struct session *session;
    uint64_t now = now_ns(c);
    client_leases_resize(c);
    bool crowded = c->leases.crowded;
    const bool outdated = c->confined_leases.any_outdated;
    c->leases.crowded = c->confined_leases.any_outdated = false;
    if (crowded)
        c->leases.share = equal_share(c);
    if (outdated || crowded || c->leases.grants.recalled ||
        c->leases.grants.count >= c->leases.most)
        RB_FOREACH(session, sessions, lessees_of(c))
        {
            const bool is_void = session->outdated || session->bound.is_withdrawing;
            if (is_left_behind(c, session) || (is_void && may_forget(c, session)))
                forget(c, session);
            c->confined_leases.any_outdated |= session->outdated; /* confined_leases.h, CS3 */
            if (session->recalled_grants.oldest && now >= session->remind_at) {
                session->reminded++;
                remind_later(c, session);
                send_recall(c, session, 1);
            }
            if (session->crowded || (crowded && pays_for_room(c, session)))
                make_room(c, session);
        }
    calls_go_on(c);
}
