/* SPDX-License-Identifier: MIT
 *
 * transaction.c: many operations that take effect together or not at all. What isolates them from
 * others is the scheduler's: schedule.c.
 *
 * Definitions
 *   work      of a transaction: a workspace that is kept open over its operations
 *   snapshot  the state of the volume when it began, held by a pin of the store
 *
 * An operation that names a transaction runs in its work, over its snapshot or, as the scheduler
 * wants it, over what is there now. Its answer leaves at once: nothing has changed. FS_COMMIT is an
 * ordinary change (core/fs/commit.c): it validates what was read against what is there now and
 * writes what was written, in one record, with its reply. What is too much for that, and what
 * others decide about, is prepared first (prepared.c).
 *
 * Law
 *   T1  All that a transaction reads is of one committed state, overlaid with its own writes: that
 *       in which it began, or that in which it ends.
 *   T2  Nobody else sees any of its writes before it commits; then everybody sees all of them.
 *   T3  Its operations run one after another, each once: the last answer in each slot is kept.
 *   T4  It ends with its commit, its rollback, its session, or the reign. Who asks for it later
 *       learns that it is gone (SNAPSHOT_GONE): then nothing of it happened. A commit that did is
 *       known by its reply, which is part of the volume (session.c, I1).
 *   T5  One that has lost too often is alone: it begins when no other is under way, and none begins
 *       before it has ended. Over a snapshot it meets no new change of others either. For all that
 *       nobody waits longer than timing.failover, and for a beginning not longer than TURN of it.
 *       One whose last attempt was too long for that gets twice that attempt's time, up to
 *       LONG_MOST times timing.failover, and only while its client is heard.
 *   T6  All together take a bounded amount of memory. One that would take more can only be rolled
 *       back.
 *   T7  With `replicate = available` and `virtual-partition` it commits only in the view in which
 *       it began: no copy has failed or come back meanwhile.
 *
 * Why the work is here and not at the client: each operation is judged by the node (permissions,
 * limits), so a client needs no more trust than for ordinary ones; and the snapshot is a pin in the
 * memory of this node, so a transaction that lived elsewhere would not outlive a failover either.
 */
#include "core/replica/clients/transaction.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "core/replica/clients/private.h"
#include "core/replica/fetch.h"
#include "core/replica/quota_probe.h"
#include "core/replica/reconcile/replay.h"
#include "core/replica/reconcile/trace.h"
#include "core/txn/repeatable.h"

/* Of a record, for each change: its key, length and stamps; and a checksum for each page. */
#define ENTRY_BYTES    64u
#define SUM_BYTES      5u
#define TURN           4u /* a part of timing.failover */
#define LONG_MOST      10u
#define VALIDATED_MOST 16384u /* objects, by a commit in one record */

/* At once. With session semantics each written file is one, so no client may take them all. */
#define VOLUME_TRANSACTIONS_MAX  4096u
#define SESSION_TRANSACTIONS_MAX 1024u

/* --- finding, making, freeing --- */

struct transaction *transaction_of(const struct clients *c, uint64_t session, uint64_t id)
{
    struct transaction *t = c->transactions.first;
    while (t && (t->session != session || t->id != id))
        t = t->next;
    return t;
}

static void destroy(struct transaction *t)
{
    struct clients *c = t->clients;
    if (!c->transactions.abandoned && !t->live)
        store_unpin(c->store, &t->pin);
    INVARIANT(c->transactions.bytes >= t->bytes); /* T6 */
    c->transactions.bytes -= t->bytes;
    for (uint32_t i = 0; i < SLOTS_MAX && t->slots; i++)
        free((void *)(uintptr_t)t->slots[i].quiet.value.data);
    free(t->slots);
    free((void *)(uintptr_t)t->carried.data);
    free(t->made);
    free(t->locks);
    free(t->place_of.volumes);
    ws_free(&t->ws);
    free(t);
}

void transaction_unref(struct transaction *t)
{
    INVARIANT(t->refs > 0);
    if (--t->refs == 0)
        destroy(t);
}

/* It is not found any more; its memory goes with the last of its calls. An operation that waits for
 * the disk ends by itself, those behind it, or that wait for a lock, end here. */
void transaction_end(struct transaction *t)
{
    struct clients *c = t->clients;
    struct transactions *all = &c->transactions;
    struct transaction **at = &all->first;
    while (*at != t)
        at = &(*at)->next;
    *at = t->next;
    all->count--;
    t->ended = true;
    if (all->alone == t->id)
        all->alone = 0; /* those that were held go on with the next turn */
    c->schedule.woken |= all->queued > 0;
    schedule_end(t);
    if (t->spilled && !t->closing && !all->abandoned)
        prepared_look(c, t->id); /* it is taken back */
    struct call **rest = t->first && !t->waits ? &t->first->wait_next : &t->first;
    while (*rest) {
        struct call *call = *rest;
        *rest = call->wait_next;
        call->request.err = ERR_SNAPSHOT_GONE;
        call_executed(call);
    }
    transaction_unref(t);
}

void transactions_end(struct clients *c, uint64_t session)
{
    struct transaction *t = c->transactions.first, *next;
    for (; t; t = next) {
        next = t->next;
        if (!session || t->session == session)
            transaction_end(t);
    }
}

/* It has begun, or will not. */
static void leave_queue(struct call *call)
{
    call->clients->transactions.queued -= call->ticket != 0;
    call->ticket = 0;
}

void transaction_leave(struct call *call)
{
    struct transaction *t = call->transaction;
    struct clients *c = call->clients;
    enum err err = call->request.err;
    uint64_t id = call->request.op.txn;
    leave_queue(call);
    if (!t && call->request.op.code == FS_DECIDE && call->kind != CALL_OWN &&
        !c->transactions.abandoned)
        prepared_look(c, id);
    if (!t)
        return;
    prepared_leave(call);
    call->transaction = NULL;
    struct call **at = &t->first;
    while (*at && *at != call)
        at = &(*at)->wait_next;
    if (*at)
        *at = call->wait_next; /* the process dies: it will never be carried out */
    bool commits = fs_settles(call->request.op.code);
    INVARIANT(!commits || !t->live || t->broken || err != ERR_ABORTED); /* schedule.c, Y1 */
    bool kept = commits && err == ERR_ABORTED && (call->request.op.flags & FS_COMMIT_KEEP);
    t->closing &= !kept;
    bool over = call->request.op.code == FS_ROLLBACK ||
                (commits && !kept && err != ERR_MOVED && err != ERR_AGAIN);
    if (over && !t->ended)
        transaction_end(t);
    if (t->waits)
        schedule_wake(c); /* it may wait for its answers: see make_room */
    transaction_unref(t);
    if (commits && !c->transactions.abandoned &&
        (call->request.op.code == FS_PREPARE || call->request.op.value.len))
        prepared_look(c, id);
}

/* --- beginning --- */

/* It goes over several volumes. */
static void note_place(struct transaction *t, const struct fs_op *op)
{
    uint32_t count = (uint32_t)(op->value.len / 16);
    if (!(op->flags & FS_BEGIN_JOINT) || count == 0 || count > PARTICIPANTS_MAX)
        return;
    t->place_of = (struct deadlock_place){
        .volumes = malloc((size_t)count * 16), .count = count, .began = op->now};
    INVARIANT(t->place_of.volumes != NULL);
    memcpy(t->place_of.volumes, op->value.data, (size_t)count * 16);
}

struct transaction *transaction_make(struct clients *c, uint64_t session, const struct fs_op *op)
{
    struct transactions *all = &c->transactions;
    struct transaction *t = calloc(1, sizeof *t);
    INVARIANT(t != NULL);
    t->clients = c;
    t->session = session;
    t->id = op->txn;
    t->view = c->group->view.number;
    t->began_ns = now_ns(c);
    t->repeat.state = op->flags & FS_BEGIN_REPEATABLE ? REPEAT_POSSIBLE : REPEAT_NEVER;
    t->at = store_last_stamp(c->store);
    ws_init(&t->ws);
    note_place(t, op);
    schedule_begin(t, op->flags & FS_BEGIN_ALONE);
    if (!t->live)
        store_pin(c->store, t->at, &t->pin);
    t->refs = 1;
    t->next = all->first;
    all->first = t;
    all->count++;
    return t;
}

/* T5 */
static bool is_alone_for_long(const struct clients *c)
{
    const struct transactions *all = &c->transactions;
    if (!all->alone || now_ns(c) >= all->alone_long_until)
        return false;
    const struct transaction *t = transaction_find(c, all->alone);
    const struct session *session = t && !t->broken ? session_find(t->clients, t->session) : NULL;
    return session && !session_is_silent(c, session);
}

static bool is_alone(const struct clients *c)
{
    return (c->transactions.alone && now_ns(c) < c->transactions.alone_until) ||
           is_alone_for_long(c);
}

const struct transaction *transactions_awaited(const struct clients *c)
{
    return is_alone(c) ? transaction_find(c, c->transactions.alone) : nullptr;
}

bool transaction_has_precedence(const struct transaction *t)
{
    return t->clients->transactions.alone == t->id && is_alone_for_long(t->clients);
}

/* 0: timing.failover is enough, or the most would not be. */
static uint64_t long_precedence(const struct clients *c, uint64_t attempt_ms)
{
    const uint64_t most = LONG_MOST * c->timing.failover, ms = UINT64_C(1000000);
    if (attempt_ms > most / ms || 2 * attempt_ms * ms <= c->timing.failover)
        return 0;
    return 2 * attempt_ms * ms < most ? 2 * attempt_ms * ms : most;
}

/* A snapshot would lack what others have seen to be committed elsewhere (Q2 of prepared.c). */
static bool must_doubt(const struct clients *c)
{
    return c->contract.isolate == ISOLATE_OPTIMISTIC && prepared_unsettled(c) &&
           !MUTANT(transaction_begins_in_doubt);
}

static bool has_too_many(const struct transactions *all, uint64_t session)
{
    uint32_t own = 0;
    for (const struct transaction *t = all->first; t; t = t->next)
        own += t->session == session;
    return own >= SESSION_TRANSACTIONS_MAX || all->count >= VOLUME_TRANSACTIONS_MAX;
}

/* Only its client says so. PN2 of penalties.h */
static bool has_lost(const struct call *call)
{
    const struct session *session = bound_session_of(call);
    return (call->request.op.flags & FS_BEGIN_ALONE) &&
           !(session && penalty_applies(call->clients, session));
}

/* Asked for twice, it begins once. */
static enum err begin(struct clients *c, struct call *call)
{
    struct transactions *all = &c->transactions;
    const struct fs_op *op = &call->request.op;
    struct transaction *t = transaction_of(c, call->session, op->txn);
    if (op->txn >> 63)
        return ERR_INVAL;
    if (!t && has_too_many(all, call->session))
        return ERR_LIMIT;
    if (!t && must_doubt(c))
        return ERR_ABORTED;
    const bool lost = has_lost(call);
    if (!lost)
        call->request.op.flags &= ~(uint32_t)FS_BEGIN_ALONE; /* for the scheduler */
    if (!t)
        t = transaction_make(c, call->session, op);
    if (lost && !is_alone(c)) {
        MARK(transaction_alone);
        all->alone = t->id;
        all->alone_live = t->live;
        all->alone_until = now_ns(c) + c->timing.failover;
        all->alone_long_until = now_ns(c) + long_precedence(c, op->length);
    }
    if (c->host)
        c->host->begun(c->hosting, call, t);
    call->request.seen = t->at;
    return OK;
}

/* T5. As with locks: who wants to be alone waits until nobody is there, and who comes after it
 * waits for it. */
static bool queues(struct call *call)
{
    struct clients *c = call->clients;
    struct transactions *all = &c->transactions;
    if (!call->ticket) {
        call->ticket = ++all->tickets;
        call->ticket_since = now_ns(c);
        all->queued++;
    }
    if (now_ns(c) - call->ticket_since >= c->timing.failover / TURN)
        return is_alone_for_long(c);
    bool waits = is_alone(c) || (has_lost(call) && all->first);
    for (const struct call *other = c->calls; other && !waits; other = other->next)
        waits = other->ticket && other->ticket < call->ticket && has_lost(other);
    return waits;
}

/* Is it about to begin one, and has to wait for others (T5), or for what agents have answered and
 * not written back (write_back.c, J6)? */
static bool begins_later(struct call *call)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    if (op->code != FS_BEGIN || transaction_of(c, call->session, op->txn))
        return false;
    if (c->host && c->host->waits(c->hosting, call))
        return true;
    if (planned_move_bars(c) && !(op->flags & FS_BEGIN_REPEATABLE))
        return true;
    if (must_doubt(c)) {
        call->doubt_since = call->doubt_since ? call->doubt_since : now_ns(c);
        return now_ns(c) - call->doubt_since < c->timing.failover;
    }
    if (queues(call)) {
        MARK(transaction_queued);
        return true;
    }
    if (MUTANT(transaction_begins_at_once) || !client_leases_gather(call)) {
        leave_queue(call);
        return false;
    }
    MARK(transaction_gathers);
    c->transactions.gathers_until = now_ns(c) + c->timing.heartbeat;
    return true;
}

bool transactions_gather(const struct clients *c)
{
    if (MUTANT(transaction_begins_at_once))
        return false;
    return c->transactions.first || now_ns(c) < c->transactions.gathers_until;
}

bool transactions_hold(const struct clients *c, uint64_t txn)
{
    const struct transactions *all = &c->transactions;
    return is_alone(c) && !all->alone_live && all->alone != txn;
}

/* --- operations --- */

bool transaction_made(const struct transaction *t, uint64_t ino)
{
    return fs_made(t->made, t->made_count, ino);
}

static void note_made(struct transaction *t, const struct request *request)
{
    uint64_t ino = request->result.attr.ino;
    if (!fs_makes_inode(request->op.code) || ino != request->op.new_ino)
        return;
    INVARIANT(t->made_count == 0 || t->made[t->made_count - 1] < ino);
    t->made = grow(t->made, t->made_count, &t->made_room, sizeof *t->made);
    t->made[t->made_count++] = ino;
}

/* True: the answer is known without the file service. */
static bool is_decided(const struct transaction *t, struct request *request)
{
    const struct fs_op *op = &request->op;
    const struct replay_ops *replay = t->clients->replay;
    /* Y7 of schedule.c: it may have ended while this operation waited for the disk. */
    request->err = t->closing || t->ended          ? ERR_SNAPSHOT_GONE
                   : replay && replay->refuses(op) ? ERR_NOTSUP
                                                   : t->broken;
    /* What others may have open is reclaimed after the commit, by the primary. */
    return request->err != OK || (op->code == FS_RECLAIM && !transaction_made(t, op->ino));
}

/* U3 of spill.c; `own`: what it has made itself. */
static struct stamp snapshot(const struct transaction *t, bool own)
{
    return own || t->live || MUTANT(transaction_reads_newest) ? STAMP_MAX : t->at;
}

static bool is_own(void *ctx, const struct object_key *key)
{
    return transaction_made(ctx, key->ino);
}

static void read_done(struct store_read *read);

/* For machines that are away. */
static void leave_traces(struct transaction *t, const struct request *request)
{
    const struct replica *replica = t->clients->replica;
    struct apart apart = {
        .ws = &t->ws, .volume = replica_volume(replica), .order = TRACE_ORDER_LATER};
    if (replica_leaves_traces(replica) && !fs_only_reads(&request->op) && t->ws.writes)
        apart_note(&apart, (struct stamp){TRACE_ORDER_LATER, request->op.life}, &request->op,
                   &request->result);
}

/* An operation of a transaction, and what the scheduler says of what it needs, or wrote. */
struct attempt {
    struct transaction *t;
    struct request *request;
    enum schedule_answer answer;
};

static struct stamp state_of_needs(struct transaction *t)
{
    return snapshot(t, t->spilled && ws_narrow_needs(&t->ws, is_own, t));
}

static enum err supply(void *ctx, struct workspace *ws)
{
    struct attempt *a = ctx;
    if (a->answer == SCHEDULE_GO)
        a->answer = schedule_reads(a->t, &a->request->op);
    if (a->answer != SCHEDULE_GO)
        return ERR_NEED;
    return fetch_at_hand(ws, a->t->clients->store, state_of_needs(a->t));
}

static enum err operate(void *ctx, struct workspace *ws)
{
    struct attempt *a = ctx;
    struct request *request = a->request;
    const struct clients *c = a->t->clients;
    const uint64_t mark = ws_mark(ws);
    request->err = fs_apply(ws, replica_volume(c->replica), &request->op, &request->result);
    if (request->err == OK)
        leave_traces(a->t, request);
    if (request->err == OK && c->replay)
        request->err = c->replay->note(a->t, request);
    if (request->err == OK && a->answer == SCHEDULE_GO)
        a->answer = schedule_writes(a->t, mark);
    return request->err;
}

/* T6 */
static struct budget budget_left(const struct transaction *t)
{
    const uint64_t others = t->clients->transactions.bytes - t->bytes;
    const uint64_t most = t->clients->transaction_bytes;
    return (struct budget){.mib = (uint32_t)((others < most ? most - others : 0) >> 20) + 1};
}

static enum schedule_answer attempt(struct transaction *t, struct request *request)
{
    struct attempt a = {t, request, SCHEDULE_GO};
    struct ws_execution run = {
        .operation = operate, .supply = supply, .ctx = &a, .budget = budget_left(t)};
    const uint64_t mark = ws_mark(&t->ws);
    request->err = execution_run(&run, &t->ws);
    if (a.answer == SCHEDULE_GO && !run.has_failed)
        return a.answer;
    ws_rollback(&t->ws, mark);
    ws_clear_needs(&t->ws);
    t->waits = a.answer == SCHEDULE_WAIT;
    if (a.answer != SCHEDULE_GO)
        request->err = t->broken;
    return a.answer;
}

/* True: it has been carried out. */
static bool apply(struct transaction *t, struct request *request)
{
    struct clients *c = t->clients;
    enum fetch_outcome fetched = FETCH_DONE;
    if (is_decided(t, request))
        return true;
    while (fetched == FETCH_DONE) {
        enum schedule_answer answer = attempt(t, request);
        if (answer != SCHEDULE_GO)
            return answer == SCHEDULE_ABORT;
        if (request->err == OK && request->result.again)
            continue; /* it sees what it wrote */
        if (request->err != ERR_NEED)
            return true;
        t->read.at = state_of_needs(t);
        t->read.done = read_done;
        fetched = fetch_needs(&t->ws, c->store, &t->read);
    }
    if (fetched == FETCH_LATER)
        return false;
    ws_clear_needs(&t->ws);
    request->err = t->read.err;
    return true;
}

/* True: the bytes of a read are there. */
static bool gather(struct transaction *t, struct request *request)
{
    if (request->err != OK || request->op.code != FS_READ || request->result.length == 0)
        return true;
    struct fetch_pieces pieces = {request->result.pieces, request->result.piece_count,
                                  request->result.length};
    t->read.at = snapshot(t, t->spilled && transaction_made(t, request->op.ino));
    t->read.done = read_done;
    if (!fetch_gather(&t->ws, t->clients->store, &pieces, request->into, &t->read))
        return false;
    request->err = t->read.err;
    return true;
}

/* T6 */
static void count_bytes(struct transaction *t, const struct call *call)
{
    struct transactions *all = &t->clients->transactions;
    uint64_t bytes = t->ws.arena.held + t->ws.bytes;
    all->bytes += bytes - t->bytes;
    t->bytes = bytes;
    if (all->bytes <= t->clients->transaction_bytes || t->broken)
        return;
    MARK(transaction_too_large);
    t->broken = ERR_LIMIT;
    char machine[RM_MACHINE_NAME];
    tell(t->clients->group,
         "a transaction of the client '%s' is refused: the volume's transactions need over %u MiB",
         call_machine(call, machine), (unsigned)(t->clients->transaction_bytes >> 20));
}

static void note_repeat(struct repeat *repeat, const struct request *request)
{
    const struct fs_attr *attr = &request->result.attr;
    if (repeat->state != REPEAT_POSSIBLE || request->op.code != FS_GETATTR)
        return;
    if (request->op.flags & FS_GETATTR_PIN)
        repeat->state = REPEAT_PINNED;
    else if (!repeat->opened.ino && request->err == OK)
        *repeat = (struct repeat){REPEAT_POSSIBLE, *attr};
}

static void finish(struct transaction *t, struct call *call)
{
    struct request *request = &call->request;
    note_repeat(&t->repeat, request);
    t->waits_since = 0;
    t->barred = false;
    if (request->err == OK && request->op.code == FS_GETATTR &&
        (request->op.flags & FS_GETATTR_QUOTA))
        request->err = replica_probe_quota(t->clients->replica, &t->ws, request->op.ino);
    count_bytes(t, call);
    if (request->err == OK && !fs_only_reads(&request->op)) {
        note_made(t, request);
        if (call_slot(call) && !MUTANT(transaction_repeats))
            slot_keep(call_slot(call), call, t->at);
    }
    request->seen = t->live ? store_last_stamp(t->clients->store) : t->at;
    call_executed(call);
}

/* Answers that are on their way point into its memory. */
static bool has_answers(const struct transaction *t)
{
    uint32_t refs = 2; /* of the list, and of go_on */
    for (const struct call *call = t->first; call; call = call->wait_next)
        refs++;
    return t->refs > refs;
}

/* True when it may go on. */
static bool make_room(struct transaction *t)
{
    if (!spill_is_due(t))
        return true;
    if (!has_answers(t) && spill_may(t->clients)) {
        spill(t);
        return true;
    }
    t->waits = true;
    t->clients->schedule.woken = true; /* it is tried again with the next turn */
    return false;
}

/* As far as it goes without waiting for the disk. */
static void go_on(struct transaction *t)
{
    t->refs++;
    while (t->first) {
        struct call *call = t->first;
        if (t->step == STEP_APPLY && (!make_room(t) || !apply(t, &call->request)))
            break;
        bool gathers = t->step != STEP_DONE;
        t->step = STEP_DONE;
        if (gathers && !gather(t, &call->request))
            break;
        t->step = STEP_APPLY;
        t->first = call->wait_next;
        finish(t, call);
    }
    transaction_unref(t);
}

static void read_done(struct store_read *read)
{
    struct transaction *t = OWNER(read, struct transaction, read);
    if (t->step == STEP_DONE || read->err != OK) {
        t->first->request.err = read->err;
        t->step = STEP_DONE;
        ws_clear_needs(&t->ws);
    } else {
        fetch_pages_arrived(&t->ws, read);
    }
    go_on(t);
}

/* --- locks --- */

void transaction_abort(struct transaction *t)
{
    if (!t->broken)
        t->broken = ERR_ABORTED;
    schedule_end(t);
}

void transaction_abort_for(struct transaction *t, const char *reason)
{
    if (t->clients->aborted)
        t->clients->aborted(t->clients->served_ctx, t->id, reason);
    transaction_abort(t);
}

void transactions_go_on(struct clients *c)
{
    struct transaction *t;
    for (t = c->transactions.first; t; t = t->next)
        t->woken = t->waits && !schedule_holds(t);
    t = c->transactions.first;
    while (t) {
        bool goes = t->woken && t->waits;
        t->woken = false;
        if (goes) {
            t->waits = false;
            go_on(t);
        }
        t = goes ? c->transactions.first : t->next; /* others may have ended */
    }
}

/* --- requests --- */

/* How long the record would be, at most. */
static uint64_t record_bytes(const struct write_set *writes)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < writes->count; i++)
        bytes += ENTRY_BYTES + writes->items[i].value.len + SUM_BYTES * writes->items[i].pages;
    return bytes;
}

/* What is too much for one record, or to be validated at once, is prepared, with its decision: then
 * it is carried out in steps (core/fs/prepare.c). */
static enum err hand_over(struct transaction *t, struct call *call)
{
    struct fs_op *op = &call->request.op;
    uint32_t most = t->clients->record_bytes;
    if (!t->work.ws)
        t->work = (struct fs_work){.ws = &t->ws,
                                   .writes = ws_write_set(&t->ws),
                                   .step_bytes = most < STAGED_BYTES ? most : STAGED_BYTES,
                                   .made = t->made,
                                   .made_count = t->made_count};
    const bool has_read_much = t->ws.object_count > VALIDATED_MOST && !t->clients->replay;
    if (op->code == FS_COMMIT &&
        (t->spilled || has_read_much || record_bytes(&t->work.writes) > most)) {
        MARK(transaction_in_steps);
        op->code = FS_PREPARE;
        op->flags |= FS_PREPARE_COMMITS;
    }
    enum err err = op->code == FS_PREPARE ? prepared_lock(call) : OK;
    t->closing = err == OK;
    op->work = &t->work;
    return err;
}

struct transaction *transaction_find(const struct clients *c, uint64_t id)
{
    struct transaction *t = c->transactions.first;
    while (t && t->id != id)
        t = t->next;
    return t;
}

bool transaction_lives(struct clients *c, uint64_t id)
{
    struct transaction *t = transaction_find(c, id);
    if (!t)
        return false;
    const struct session *session = session_find(c, t->session);
    bool alive = session && !session_is_silent(c, session);
    if (alive || t->closing)
        return true;
    transaction_end(t);
    return false;
}

static void enqueue(struct transaction *t, struct call *call)
{
    struct call **at = &t->first;
    while (*at)
        at = &(*at)->wait_next;
    call->wait_next = NULL;
    *at = call;
    if (t->first == call)
        go_on(t);
}

/* T7; HO4 of hosted.c */
static enum err fate(struct transaction *t)
{
    const struct clients *c = t->clients;
    if (t->broken == OK && c->host && !c->host->may_commit(c->hosting, t))
        return ERR_ABORTED;
    bool validates = contract_ends_with_view(&c->contract) && !MUTANT(view_not_validated);
    bool same = t->closing || t->view == c->group->view.number;
    if (validates && !same)
        transaction_abort(t);
    return t->broken;
}

/* Commit or prepare: false: it is for the replica manager. */
static bool close_takes(struct transaction *t, struct call *call)
{
    struct request *request = &call->request;
    request->err = schedule_commits(t) ? hand_over(t, call) : ERR_BUSY;
    if (request->err == OK)
        return false;
    if (request->err == ERR_BUSY) {
        call_block(call, REASON_TRANSACTION);
        return true;
    }
    call_answer_now(call, request->err);
    return true;
}

/* That it is about; NULL: it is gone. Where transactions have hosts, the call knows it already. */
static struct transaction *subject(const struct call *call)
{
    struct clients *c = call->clients;
    if (!contract_certifies(&c->contract))
        return transaction_of(c, call->session, call->request.op.txn);
    return call->transaction && !call->transaction->ended ? call->transaction : NULL;
}

bool transaction_takes(struct call *call)
{
    struct clients *c = call->clients;
    struct request *request = &call->request;
    enum fs_code code = request->op.code;
    struct transaction *t = NULL;
    if (begins_later(call)) {
        call_block(call, REASON_TRANSACTION);
        return true;
    }
    if (code == FS_DECIDE)
        return false;
    if (code == FS_BEGIN)
        request->err = begin(c, call);
    else if (!(t = subject(call)))
        request->err = code == FS_ROLLBACK ? OK : ERR_SNAPSHOT_GONE;
    if (t && !call->transaction) { /* else it was parked, and is executed anew */
        call->transaction = t;
        t->refs++;
    }
    bool closes = fs_settles(code) || code == FS_ROLLBACK;
    /* Whoever ends it has waited for its answers: what is left are requests that came twice. */
    if (t && closes && t->first) {
        call_block(call, REASON_TRANSACTION);
        return true;
    }
    if (t && closes)
        request->err = code == FS_ROLLBACK ? OK : fate(t);
    if (t && fs_settles(code) && request->err == OK)
        return close_takes(t, call);
    call_enter(call, CALL_EXECUTING);
    if (t && !closes) {
        if (request->op.now == 0)
            request->op.now = (int64_t)c->env->ops->wall_ns(c->env);
        enqueue(t, call);
    } else {
        call_executed(call);
    }
    return true;
}
