/* SPDX-License-Identifier: MIT
 *
 * prepared.c: transactions that are ready to take effect: kept from others, decided, carried out.
 *
 * Definitions
 *   prepared  what the transaction changes is in the store, and it will do as is decided
 *             (core/fs/prepare.c)
 *   barred    of an inode: a prepared transaction writes it, or has read it and somebody wants to
 *             write it
 *
 * Law
 *   Q1  Whatever a transaction has read and written is locked before PREPARE looks whether it is as
 *       it was, and until the last record of its end. So what was found then holds until it takes
 *       effect.
 *   Q2  Nobody is answered from an inode that a prepared transaction writes: the decision may have
 *       been taken elsewhere, and others may have seen its effect there. Agents have given back
 *       their leases on such inodes before PREPARED is recorded, and get none.
 *   Q3  Who takes part with others, and is in the way of another that is prepared, does not wait:
 *       it is aborted. So nobody waits in a circle.
 *   Q4  A new primary knows all that is prepared before it answers anybody.
 *   Q5  A decision that is in the store is carried out by whoever is the primary. One that has not
 *       come is asked for: of the other participants, by the rule of the protocol.
 *   Q6  Who is asked, and has not prepared, has promised nothing; when the client is not heard of
 *       any more, the transaction ends here, and then the answer is that it is gone: for ever.
 *   Q7  That answer is a read: it leaves when no later primary can have prepared the transaction.
 *   Q8  Nothing is taken back while the steps of its PREPARE are executed, even if its transaction
 *       has ended: they would go on, and commit what is left.
 *   Q9  A commit in steps is answered after its last step, and the answer rests on that record. The
 *       states before it lack the changes, and backups and snapshots show those states.
 *   Q10 A PREPARE that an earlier primary has left unfinished is never continued, although its
 *       transaction may live on at its host. Its locks were lost, so its validation is void.
 */
#include "core/replica/clients/prepared.h"

#include <stdlib.h>
#include <string.h>

#include "core/replica/clients/private.h"
#include "core/txn/three_phase_commit.h"
#include "core/txn/two_phase_commit.h"

static struct prepared *find(const struct clients *c, uint64_t txn)
{
    struct prepared *one = c->preparations.first;
    while (one && one->txn != txn)
        one = one->next;
    return one;
}

static struct prepared *need(struct clients *c, uint64_t txn)
{
    struct prepared *one = find(c, txn);
    if (one)
        return one;
    one = calloc(1, sizeof *one);
    INVARIANT(one != NULL);
    one->clients = c;
    one->txn = txn;
    one->since = now_ns(c);
    one->next = c->preparations.first;
    c->preparations.first = one;
    return one;
}

/* What waited for it goes on. */
static void drop(struct prepared *one)
{
    struct clients *c = one->clients;
    struct prepared **at = &c->preparations.first;
    while (*at != one)
        at = &(*at)->next;
    *at = one->next;
    two_phase_release(&c->preparations.locks, &one->owner);
    c->preparations.locks.woken = false;
    free(one);
    schedule_wake(c);
}

void prepared_end_all(struct clients *c)
{
    while (c->preparations.first)
        drop(c->preparations.first);
}

/* --- who may use what: Q1, Q2 --- */

struct locking {
    struct transaction *t;
    struct prepared *one;
    uint64_t last;
    bool refused;
};

static bool lock(struct locking *l, const struct object_key *key, bool writes)
{
    struct two_phase *all = &l->one->clients->preparations.locks;
    uint64_t what = key->ino * 2 + writes;
    if (lock_is_free(key) || what == l->last || transaction_made(l->t, key->ino))
        return true;
    l->last = what;
    l->refused = !two_phase_lock(all, &l->one->owner, key->ino, writes);
    return !l->refused;
}

static bool lock_read(void *ctx, const struct object_key *key, struct stamp stamp)
{
    (void)stamp;
    return lock(ctx, key, false);
}

static bool lock_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    (void)found;
    return lock(ctx, &range->key, false);
}

static bool lock_written(void *ctx, const struct ws_found *object)
{
    return lock(ctx, &object->key, true);
}

static void list_lock(void *ctx, uint64_t ino, bool alone)
{
    struct transaction *t = ctx;
    t->locks[t->work.lock_count++] = ino * 2 + alone;
}

/* Q3 */
static enum err refuse(struct call *call, uint64_t what)
{
    MARK(prepared_in_the_way);
    call->barred_ino = what / 2;
    call->barred_writes = what & 1;
    if (call->request.op.value.len == 0)
        return ERR_BUSY;
    transaction_abort(call->transaction);
    return ERR_ABORTED;
}

enum err prepared_lock(struct call *call)
{
    struct transaction *t = call->transaction;
    struct clients *c = t->clients;
    struct locking l = {.t = t, .one = need(c, t->id)};
    if (l.one->inherited && l.one->staged.state <= PARTICIPANT_WORKING) { /* Q10 */
        transaction_abort(t);
        return ERR_ABORTED;
    }
    l.one->preparer = call;
    if (l.one->owner.hold_count || l.one->staged.state)
        return OK; /* it has, before it was parked */
    if (!MUTANT(prepared_unlocked) && ws_each_object(&t->ws, true, lock_written, &l) &&
        ws_each_read(&t->ws, lock_read, &l))
        ws_each_scan(&t->ws, lock_range, &l);
    if (l.refused) {
        drop(l.one);
        return refuse(call, l.last);
    }
    free(t->locks);
    t->locks = calloc(l.one->owner.hold_count + 1, sizeof *t->locks);
    INVARIANT(t->locks != NULL);
    t->work.lock_count = 0;
    two_phase_each_held(&l.one->owner, list_lock, t);
    t->work.locks = t->locks;
    return OK;
}

void prepared_leave(const struct call *call)
{
    struct prepared *one = find(call->clients, call->transaction->id);
    if (one && one->preparer == call)
        one->preparer = NULL;
}

bool prepared_bars(const struct clients *c, uint64_t ino, bool writes)
{
    return c->preparations.first && two_phase_held(&c->preparations.locks, ino, writes) &&
           !MUTANT(prepared_bars_nobody);
}

struct looking {
    struct call *call;
    bool writes;
};

static bool look(struct looking *l, const struct object_key *key)
{
    if (lock_is_free(key) || !prepared_bars(l->call->clients, key->ino, l->writes))
        return true;
    l->call->barred_ino = key->ino;
    l->call->barred_writes = l->writes;
    return false;
}

static bool look_at(void *ctx, const struct ws_found *object)
{
    return look(ctx, &object->key);
}

static bool look_at_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    (void)found;
    return look(ctx, &range->key);
}

bool prepared_delays(struct call *call)
{
    enum fs_code code = call->request.op.code;
    struct workspace *ws = &call->request.ws;
    struct looking reads = {call, false}, writes = {call, true};
    call->barred_ino = 0;
    if (!call->clients->preparations.first || code == FS_PREPARE || code == FS_DECIDE)
        return false;
    if (ws_each_object(ws, true, look_at, &writes) && ws_each_object(ws, false, look_at, &reads) &&
        ws_each_scan(ws, look_at_range, &reads))
        return false;
    MARK(barred_by_prepared);
    return true;
}

bool prepared_blocks(const struct call *call)
{
    return call->barred_ino && prepared_bars(call->clients, call->barred_ino, call->barred_writes);
}

static bool found_partly(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    (void)key;
    *(struct stamp *)ctx = version->stamp;
    return false;
}

enum err prepared_partly(struct clients *c, struct stamp at, struct stamp *began)
{
    *began = STAMP_ZERO;
    return store_scan(c->store, OBJECT_ORPHAN, staged_partly_key(0).ino, 0, UINT64_MAX, at,
                      found_partly, began);
}

struct head_look {
    struct object_key key; /* of the first object at or behind it */
    bool open;
};

/* Is it the head of a transaction that may have been answered, and has not taken effect here? */
static bool look_at_head(void *ctx, const struct object_key *key,
                         const struct object_version *version)
{
    struct head_look *look = ctx;
    struct staged staged;
    uint64_t txn;
    look->key = *key;
    if (staged_is(key, &txn) && key->sub == STAGED_HEAD)
        look->open = staged_decode(version->value, &staged) != OK ||
                     (staged.state != PARTICIPANT_WORKING && !staged_is_done(&staged));
    return false;
}

#define HEADS_MOST 64u

/* A replica that does not lead has no list of them. */
static bool has_unsettled(struct store *store)
{
    struct object_key from = staged_key(0, STAGED_HEAD);
    for (uint32_t i = 0; i < HEADS_MOST; i++) {
        struct store_walk walk = {.from = from, .at = STAMP_MAX, .most = 1, .brief = true};
        struct head_look look = {.key = {.kind = OBJECT_NOTE}};
        uint64_t txn;
        if (store_walk(store, &walk, look_at_head, &look) != OK || look.open)
            return true;
        if (look.key.kind == OBJECT_NOTE && walk.more && staged_is(&walk.next, &txn))
            return true; /* one may lie behind all these deleted ones: the primary knows */
        if (!staged_is(&look.key, &txn) || look.key.ino == UINT64_MAX)
            return false;
        from = (struct object_key){look.key.kind, look.key.ino + 1, STAGED_HEAD};
    }
    return true;
}

/* Answers of any one replica are of committed states; in the middle of a large commit there is
 * none. Where they are the newest, a transaction that is prepared may have been committed elsewhere
 * already. */
bool prepared_hides(struct clients *c)
{
    struct preparations *all = &c->preparations;
    struct stamp began, last = store_last_stamp(c->store);
    if (!stamp_equal(all->looked, last)) /* each read asks */
        all->hides = prepared_partly(c, STAMP_MAX, &began) != OK || began.time ||
                     (contract_reads_here(&c->contract) && has_unsettled(c->store) &&
                      !MUTANT(unsettled_shown));
    all->looked = all->hides ? STAMP_ZERO : last;
    return all->hides;
}

/* Nobody is in doubt, but of three phases the client might still ask for the second, as long as it
 * has its session: E4 of three_phase_commit.h. */
static bool only_remembers(const struct prepared *one)
{
    return one->staged.three_phase && staged_is_done(&one->staged) &&
           !MUTANT(commit_forgotten_early);
}

uint32_t prepared_count(const struct clients *c)
{
    uint32_t count = 0;
    for (const struct prepared *one = c->preparations.first; one; one = one->next)
        count += !only_remembers(one);
    return count;
}

bool prepared_unsettled(const struct clients *c)
{
    const struct prepared *one = c->preparations.first;
    while (one && !one->owner.hold_count)
        one = one->next;
    return one != NULL;
}

/* --- what the store says: Q4 --- */

static void load_locks(struct prepared *one, struct bytes value)
{
    struct cursor cur = cursor_over(value.data, value.len);
    struct two_phase *all = &one->clients->preparations.locks;
    while (cursor_left(&cur) >= 8 && !MUTANT(prepared_forgets_locks)) {
        uint64_t what = get_u64(&cur);
        if (!two_phase_lock(all, &one->owner, what / 2, what & 1))
            two_phase_leave(all, &one->owner); /* of two that cannot both be prepared */
    }
}

void prepared_load(struct clients *c, uint64_t txn, uint64_t sub,
                   const struct object_version *version)
{
    struct prepared *one = need(c, txn);
    one->inherited = true;
    if (sub == STAGED_HEAD && staged_decode(version->value, &one->staged) == OK) {
        MARK(prepared_found);
        numbering_keep_off(replica_numbering(c->replica), one->staged.last_ino + 1);
    } else if (sub >= STAGED_LOCKS && sub < STAGED_DATA) {
        load_locks(one, version->value);
    }
}

void prepared_look(struct clients *c, uint64_t txn)
{
    struct prepared *one = find(c, txn);
    struct object_version head = {0};
    struct staged staged = {0};
    if (!leads(c))
        return;
    if (store_get(c->store, staged_key(txn, STAGED_HEAD), STAMP_MAX, &head) != OK)
        return; /* it stays as it is: the next look may say more */
    if (!head.present) {
        if (one && !one->deciding)
            drop(one);
        return;
    }
    one = need(c, txn);
    if (staged_decode(head.value, &staged) != OK)
        return;
    if (staged.state != one->staged.state)
        one->since = now_ns(c);
    one->staged = staged;
    if (staged_is_done(&staged)) {
        two_phase_release(&c->preparations.locks, &one->owner);
        c->preparations.locks.woken = false;
    }
    schedule_wake(c); /* it is gone on with, or others go on */
}

/* --- carrying out --- */

static void decided(struct call *call)
{
    struct clients *c = call->clients;
    struct prepared *one = find(c, call->request.op.txn);
    if (one)
        one->deciding = false;
    prepared_look(c, call->request.op.txn);
}

static void decide(struct prepared *one, enum decision decision)
{
    struct clients *c = one->clients;
    struct call *call = call_own(c, decided);
    one->deciding = true;
    call->request.op.code = FS_DECIDE;
    call->request.op.txn = one->txn;
    call->request.op.flags = (uint32_t)decision;
    call->request.op.cred.checked = true;
    call_execute(call);
}

/* --- the answer to a commit in steps: Q9 --- */

bool prepared_has_steps(const struct clients *c, uint64_t txn)
{
    const struct prepared *one = find(c, txn);
    return one && one->staged.count == 0 && one->staged.state == PARTICIPANT_COMMITTED;
}

bool prepared_defers_answer(struct call *call)
{
    struct fs_op *op = &call->request.op;
    if (op->code != FS_PREPARE || !(op->flags & FS_PREPARE_COMMITS) || call->request.err != OK)
        return false;
    op->work = NULL;
    transaction_leave(call); /* the steps would wait for the transaction's own locks */
    call_block(call, REASON_STEPS);
    schedule_wake(call->clients);
    return true;
}

static void answer_commits(struct clients *c)
{
    struct call *call = c->preparations.commits.first;
    while (call) {
        INVARIANT(call->reason == REASON_STEPS && !call->transaction);
        if (prepared_has_steps(c, call->request.op.txn)) {
            call = call->wait_next;
            continue;
        }
        call_enter(call, CALL_READY);
        call_wait(call, store_last_stamp(c->store));
        call = c->preparations.commits.first; /* others may have ended */
    }
}

/* --- the others: Q5 --- */

static enum participant_state state_here(struct clients *c, uint64_t txn)
{
    const struct prepared *one = find(c, txn);
    if (one && one->staged.state > PARTICIPANT_WORKING)
        return one->staged.state;
    return one || transaction_lives(c, txn) ? PARTICIPANT_WORKING : PARTICIPANT_GONE; /* Q6 */
}

/* The call's operation has the volume that asked, and the state that was read for it. */
static void inform(struct call *call)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    struct message answer = {
        .kind = MESSAGE_INFORM, .inquiry.txn = call->serial, .inquiry.state = op->flags};
    INVARIANT(serves(c) && op->value.len == sizeof answer.volume); /* Q7 */
    memcpy(answer.volume, op->value.data, sizeof answer.volume);
    answer.inquiry.sender = (struct bytes){c->group->identity.uuid, sizeof c->group->identity.uuid};
    send_message(c->group, call->from, &answer);
}

void prepared_asked(struct clients *c, uint32_t from, const struct message *m)
{
    if (!serves(c) || m->inquiry.sender.len != sizeof m->volume || c->call_count >= CALLS_MAX)
        return;
    struct call *call = call_own(c, inform);
    struct fs_op *op = &call->request.op;
    op->value =
        (struct bytes){arena_copy(&call->reply, m->inquiry.sender.data, m->inquiry.sender.len),
                       m->inquiry.sender.len};
    op->flags = (uint32_t)state_here(c, m->inquiry.txn);
    call->from = from;
    call->serial = m->inquiry.txn;
    call_wait(call, MUTANT(deposed_primary_informs) ? STAMP_ZERO : c->group->committed);
}

static void go_by_protocol(struct prepared *one)
{
    struct participants *all = &one->others;
    all->count = one->staged.count;
    all->self = one->staged.self;
    all->states[all->self] = one->staged.state;
    enum decision decision =
        one->staged.three_phase ? three_phase_commit(all) : two_phase_commit(all);
    if (decision == DECISION_NONE || one->deciding)
        return;
    MARK(prepared_settled_itself);
    decide(one, decision);
}

void prepared_told(struct clients *c, uint32_t from, const struct message *m)
{
    (void)from;
    struct prepared *one = find(c, m->inquiry.txn);
    if (!one || !serves(c) || one->staged.state <= PARTICIPANT_WORKING ||
        m->inquiry.state >= PARTICIPANT_STATES || m->inquiry.sender.len != 16)
        return;
    for (uint32_t i = 0; i < one->staged.count; i++)
        if (memcmp(one->staged.volumes[i], m->inquiry.sender.data, 16) == 0)
            one->others.states[i] = (enum participant_state)m->inquiry.state;
    go_by_protocol(one);
}

/* Who is in doubt asks soon, and who has committed, whether it may forget that; soon, too, if
 * the volume is to leave the cell, where nobody could ask it any more. */
static uint64_t patience(const struct prepared *one)
{
    const struct timing *timing = &one->clients->timing;
    return only_remembers(one) && !one->clients->group->exports ? timing->session : timing->suspect;
}

static void ask_others(struct prepared *one)
{
    struct clients *c = one->clients;
    const struct staged *staged = &one->staged;
    const struct message m = {
        .kind = MESSAGE_INQUIRE,
        .inquiry.txn = one->txn,
        .inquiry.sender = {c->group->identity.uuid, sizeof c->group->identity.uuid}};
    uint64_t now = now_ns(c);
    if (now - one->since < patience(one) || now - one->asked < c->timing.suspect / 2)
        return;
    MARK(prepared_in_doubt);
    one->asked = now;
    for (uint32_t i = 0; i < staged->count; i++)
        if (i != staged->self)
            elsewhere_tell(c, staged->volumes[i], &m);
}

/* --- time --- */

static bool is_preparing(struct clients *c, const struct prepared *one)
{
    const bool executes = one->preparer && one->preparer->phase == CALL_EXECUTING; /* Q8 */
    return one->staged.state <= PARTICIPANT_WORKING && (transaction_lives(c, one->txn) || executes);
}

static void go_on(struct prepared *one)
{
    const struct staged *staged = &one->staged;
    if (one->deciding || is_preparing(one->clients, one))
        return;
    if (staged->state <= PARTICIPANT_WORKING)
        decide(one, DECISION_ABORT);
    else if (staged->state == PARTICIPANT_COMMITTED && !staged_is_done(staged))
        decide(one, DECISION_COMMIT);
    else if (staged->count > 1)
        ask_others(one);
}

void prepared_tick(struct clients *c)
{
    answer_commits(c);
    if (!serves(c) || !has_least(c) || c->group->yields)
        return;
    for (struct prepared *one = c->preparations.first, *next; one; one = next) {
        next = one->next;
        go_on(one);
    }
}
