/* SPDX-License-Identifier: MIT
 *
 * schedule.c: the schedulers of a volume's transactions, behind one interface. Which one, a
 * transaction is told when it begins.
 *
 * isolate = optimistic (Kung and Robinson 1981): nobody waits. A transaction reads the state in
 * which it began, and core/fs/commit.c judges at its end whether that still holds.
 *
 * isolate = 2pl (txn/two_phase_locking.h) and timestamp (txn/timestamp_ordering.h): a transaction
 * reads what is there now, and others may not change that before it has ended. Its commit finds
 * everything as it read it.
 *
 * Law, of the last two
 *   Y1  Nothing is read or written for a transaction before the scheduler agrees; single operations
 *       commit only what no transaction has used.
 *   Y2  Single operations read without asking: what is committed, all at one moment. They come
 *       before every transaction that is under way, and none of those has answered anybody else.
 *   Y3  Of transactions that wait for one another in a circle (2pl) the youngest is aborted, at
 *       once; one that comes too late (timestamp) is. Whoever has lost too often goes before
 *       others.
 *   Y4  A single operation waits for timing.failover at most: then whoever is in its way is
 *       aborted, unless that has precedence (T5 of transaction.c). A transaction waits for others
 *       PATIENCE times as long; then it is aborted itself.
 *   Y5  One whose client was not heard of for timing.silence is aborted.
 *   Y6  One that goes over several volumes, and waits for another that is prepared, does so for a
 *       moment only: that one may be waiting for it elsewhere, where it is not prepared yet.
 *   Y7  A transaction that has ended or was aborted uses no item: nobody would release it.
 */
#include "core/replica/clients/schedule.h"

#include "core/replica/clients/private.h"

#define PATIENCE 10u
#define BARRED   4u /* a part of timing.failover */
#define YOUNG    (UINT64_C(1) << 62)

static struct transaction *of_owner(struct two_phase_owner *owner)
{
    return OWNER(owner, struct transaction, owner);
}

static struct transaction *of_place(struct timestamp_owner *place)
{
    return OWNER(place, struct transaction, place);
}

static bool nobody_uses(const struct clients *c)
{
    return RB_EMPTY(&c->schedule.locks.items) && RB_EMPTY(&c->schedule.timestamps.items);
}

/* --- whose turn has come --- */

/* Not at once: whoever ends may be in the middle of something. */
static void wake_soon(struct clients *c)
{
    struct schedule *schedule = &c->schedule;
    if (!schedule->locks.woken && !schedule->woken)
        return;
    schedule->locks.woken = schedule->woken = false;
    c->env->ops->timer_start(c->env, &schedule->wake, 0);
}

static void wake(struct env_timer *timer)
{
    struct clients *c = OWNER(timer, struct clients, schedule.wake);
    prepared_tick(c);
    transactions_go_on(c);
    calls_go_on(c);
}

void schedule_wake(struct clients *c)
{
    c->schedule.wake.fire = wake;
    c->schedule.woken = true;
    wake_soon(c);
}

/* --- beginning and ending --- */

/* One that goes over several volumes has the same timestamp in all: else two could wait for each
 * other, each as the later one. Unless its client's clock is far off. */
static uint64_t timestamp_of(const struct transaction *t, uint64_t ahead, bool elder)
{
    const struct schedule *schedule = &t->clients->schedule;
    uint64_t began = (uint64_t)t->place_of.began, begun = schedule->begun;
    uint64_t off = began > begun ? began - begun : begun - began;
    bool joint = t->place_of.count && off < t->clients->timing.failover;
    uint64_t at = joint ? 4 * (began + ahead) + elder : 4 * (begun + ahead) + 2 + elder;
    while (timestamp_is_taken(&schedule->timestamps, at))
        at += 4;
    return at;
}

/* One that has lost too often (elder): with locks it is older than all that have not; with
 * timestamps it is ahead of all that begin within the next moment, so that they are late, and not
 * it. */
static void take_place(struct transaction *t, bool elder)
{
    struct schedule *schedule = &t->clients->schedule;
    struct env *env = t->clients->env;
    uint64_t now = env->ops->wall_ns(env), ahead = elder ? t->clients->timing.failover : 0;
    schedule->begun = now > schedule->begun ? now : schedule->begun + 1;
    if (t->isolate == ISOLATE_2PL)
        t->owner.age = schedule->begun + (elder ? 0 : YOUNG);
    else if (t->isolate == ISOLATE_TIMESTAMP)
        timestamp_begin(&schedule->timestamps, &t->place, timestamp_of(t, ahead, elder));
}

void schedule_begin(struct transaction *t, bool elder)
{
    t->isolate = t->clients->contract.isolate;
    t->live = t->isolate != ISOLATE_OPTIMISTIC;
    t->clients->schedule.wake.fire = wake;
    take_place(t, elder);
}

void schedule_end(struct transaction *t)
{
    struct schedule *schedule = &t->clients->schedule;
    two_phase_release(&schedule->locks, &t->owner);
    schedule->woken |= t->waits || t->place.link; /* it is told; others ask again */
    timestamp_end(&schedule->timestamps, &t->place);
    wake_soon(t->clients);
}

/* --- who waits for whom --- */

struct awaiting {
    void (*each)(void *ctx, struct transaction *other);
    void *ctx;
};

static void tell_holder(void *ctx, struct two_phase_owner *other)
{
    const struct awaiting *awaiting = ctx;
    awaiting->each(awaiting->ctx, of_owner(other));
}

static void tell_earlier(void *ctx, struct timestamp_owner *other)
{
    const struct awaiting *awaiting = ctx;
    awaiting->each(awaiting->ctx, of_place(other));
}

void schedule_each_awaited(struct transaction *t,
                           void (*each)(void *ctx, struct transaction *other), void *ctx)
{
    struct awaiting awaiting = {each, ctx};
    two_phase_each_awaited(&t->owner, tell_holder, &awaiting);
    if (t->place.link)
        timestamp_each_awaited(&t->clients->schedule.timestamps, &t->place, tell_earlier,
                               &awaiting);
}

/* --- operations of transactions --- */

static enum schedule_answer wait_for_others(struct transaction *t)
{
    MARK(transaction_waits);
    if (!t->waits_since)
        t->waits_since = now_ns(t->clients);
    return SCHEDULE_WAIT;
}

/* Y3 */
static enum schedule_answer settle_circle(struct transaction *t)
{
    struct two_phase *all = &t->clients->schedule.locks;
    while (two_phase_waits(&t->owner) && !MUTANT(two_phase_circle_unseen)) {
        struct two_phase_owner *victim = two_phase_deadlock(all, &t->owner);
        if (!victim)
            break;
        MARK(transaction_deadlock);
        transaction_abort_for(of_owner(victim), "deadlock: it is the youngest in a cycle of waits");
        if (victim == &t->owner)
            return SCHEDULE_ABORT;
    }
    return t->owner.wants ? wait_for_others(t) : SCHEDULE_GO;
}

static enum schedule_answer lock(struct transaction *t, uint64_t ino, bool writes)
{
    if (two_phase_lock(&t->clients->schedule.locks, &t->owner, ino, writes))
        return SCHEDULE_GO;
    return settle_circle(t);
}

static enum schedule_answer order(struct transaction *t, uint64_t ino, bool writes, bool reads)
{
    struct timestamps *all = &t->clients->schedule.timestamps;
    enum timestamp_answer answer = reads ? timestamp_read(all, &t->place, ino) : TIMESTAMP_GO;
    if (answer == TIMESTAMP_GO && writes)
        answer = timestamp_write(all, &t->place, ino);
    if (answer == TIMESTAMP_WAIT)
        return wait_for_others(t);
    if (answer == TIMESTAMP_GO)
        return SCHEDULE_GO;
    MARK(transaction_late);
    transaction_abort_for(t, "too late: a later timestamp has used the file");
    return SCHEDULE_ABORT;
}

static enum schedule_answer use(struct transaction *t, const struct object_key *key, bool writes,
                                bool reads)
{
    INVARIANT(!t->ended && t->broken != ERR_ABORTED); /* Y7 */
    if (lock_is_free(key))
        return SCHEDULE_GO;
    if (prepared_bars(t->clients, key->ino, writes)) {
        t->barred = true;
        return wait_for_others(t);
    }
    return t->isolate == ISOLATE_2PL ? lock(t, key->ino, writes)
                                     : order(t, key->ino, writes, reads);
}

/* What an operation is about, it will write, if it writes: that is said at once, because of two
 * that read first, and write later, one is aborted. */
enum schedule_answer schedule_reads(struct transaction *t, const struct fs_op *op)
{
    enum schedule_answer answer = SCHEDULE_GO;
    if (!t->live || MUTANT(two_phase_read_unlocked))
        return answer;
    for (uint32_t i = 0; i < t->ws.need_count && answer == SCHEDULE_GO; i++) {
        const struct object_key *key = &t->ws.needs[i].key;
        bool writes = !fs_only_reads(op) && (key->ino == op->ino || key->ino == op->ino2);
        answer = use(t, key, writes, true);
    }
    return answer;
}

struct writes {
    struct transaction *t;
    enum schedule_answer answer;
};

static bool write_one(void *ctx, const struct object_key *key)
{
    struct writes *w = ctx;
    w->answer = use(w->t, key, true, false);
    return w->answer == SCHEDULE_GO;
}

enum schedule_answer schedule_writes(struct transaction *t, uint64_t mark)
{
    struct writes w = {t, SCHEDULE_GO};
    if (t->live && !MUTANT(two_phase_write_unlocked))
        ws_each_write_since(&t->ws, mark, write_one, &w);
    return w.answer;
}

bool schedule_holds(const struct transaction *t)
{
    return two_phase_waits(&t->owner);
}

bool schedule_commits(struct transaction *t)
{
    if (!t->place.link)
        return true;
    if (timestamp_waits(&t->place)) {
        wait_for_others(t);
        return false;
    }
    timestamp_commit(&t->place);
    return true;
}

/* --- single operations --- */

struct passing {
    struct call *call;
    bool waits;
};

static bool pass(void *ctx, const struct ws_found *object)
{
    struct passing *passing = ctx;
    struct call *call = passing->call;
    struct schedule *schedule = &call->clients->schedule;
    uint64_t ino = object->key.ino;
    if (lock_is_free(&object->key))
        return true;
    call->passes_ino = timestamp_may_pass(&schedule->timestamps, ino) ? 0 : ino;
    passing->waits = call->passes_ino || !two_phase_pass(&schedule->locks, &call->passer, ino);
    return !passing->waits;
}

bool schedule_delays(struct call *call, bool asks)
{
    struct passing passing = {.call = call};
    /* What is decided takes effect before those that have locks, and wait for it. */
    bool decided = call->request.op.code == FS_DECIDE;
    if ((call->transaction && call->transaction->live) || nobody_uses(call->clients) || decided ||
        MUTANT(two_phase_singles_pass))
        return false;
    ws_each_object(&call->request.ws, true, pass, &passing);
    if (passing.waits && asks) {
        MARK(change_waits_for_transaction);
        call->passes_since = call->passes_since ? call->passes_since : now_ns(call->clients);
    } else {
        schedule_leave(call);
    }
    return passing.waits;
}

bool schedule_guards(struct clients *c, uint64_t ino)
{
    return two_phase_held(&c->schedule.locks, ino, true) ||
           !timestamp_may_pass(&c->schedule.timestamps, ino);
}

bool schedule_blocks(const struct call *call)
{
    const struct transaction *t = call->transaction;
    if (t && t->place.link)
        return timestamp_waits(&t->place);
    return two_phase_waits(&call->passer) ||
           (call->passes_ino &&
            !timestamp_may_pass(&call->clients->schedule.timestamps, call->passes_ino));
}

void schedule_leave(struct call *call)
{
    call->passes_ino = 0;
    if (!call->passer.wants)
        return;
    two_phase_leave(&call->clients->schedule.locks, &call->passer);
    wake_soon(call->clients);
}

/* --- time: Y4 --- */

static void give_way(struct transaction *t)
{
    if (t->closing || transaction_has_precedence(t)) /* it ends by itself */
        return;
    MARK(transaction_in_the_way);
    transaction_abort(t);
}

/* Y5: nobody may ever hear of its client again. */
static void end_silent(struct clients *c)
{
    for (struct transaction *t = c->transactions.first; t; t = t->next) {
        const struct session *session = session_find(c, t->session);
        if (t->closing || t->broken || (session && !session_is_silent(c, session)) ||
            MUTANT(silent_keep_locks))
            continue;
        MARK(transaction_silent);
        transaction_abort(t);
    }
}

static void abort_holder(void *ctx, struct two_phase_owner *holder)
{
    (void)ctx;
    give_way(of_owner(holder));
}

static void abort_user(void *ctx, struct timestamp_owner *user)
{
    (void)ctx;
    give_way(of_place(user));
}

/* Y4, Y6 */
static uint64_t patience(const struct transaction *t)
{
    uint64_t failover = t->clients->timing.failover;
    return t->barred && t->place_of.count ? failover / BARRED : PATIENCE * failover;
}

void schedule_tick(struct clients *c)
{
    uint64_t now = now_ns(c);
    wake_soon(c);
    if (nobody_uses(c))
        return;
    end_silent(c);
    for (struct call *call = c->calls; call; call = call->next) {
        if (call->transaction || !schedule_blocks(call) ||
            now - call->passes_since <= c->timing.failover)
            continue;
        two_phase_each_in_way(&call->passer, abort_holder, c);
        timestamp_each_user(&c->schedule.timestamps, call->passes_ino, abort_user, c);
    }
    for (struct transaction *t = c->transactions.first; t; t = t->next)
        if (t->waits_since && !t->closing && !t->broken && now - t->waits_since > patience(t))
            transaction_abort(t);
    wake_soon(c);
}

void schedule_free(struct clients *c)
{
    c->env->ops->timer_stop(c->env, &c->schedule.wake);
    timestamps_free(&c->schedule.timestamps);
}

void schedule_check(const struct clients *c)
{
    two_phase_check(&c->schedule.locks);
    timestamps_check(&c->schedule.timestamps);
}
