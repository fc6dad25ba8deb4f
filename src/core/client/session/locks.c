/* SPDX-License-Identifier: MIT
 *
 * locks.c: what the programs of this machine hold, and what they wait for.
 *
 * The primary decides who has a lock (replica/clients/locks.c). The agent remembers what its
 * session has, because a new primary has nobody else to ask. For the files that are delegated to
 * it, the agent decides: delegations.c.
 *
 * Definitions
 *   noted     of a lock: in `table`
 *   a wait    a request for a lock that another has. It is asked, gets the answer QUEUED, and
 *             leaves its slot; it is asked again when the primary says so, and from time to time
 *   owner's   of one owner, on one file, of one kind
 *
 * Law
 *   W1  Of an owner's requests one at a time is in a slot; the others stand behind it, in their
 *       order. So they take effect in that order, however often they are sent.
 *   W2  What is noted is held, at the primary that was asked last; or the request that gives it
 *       back is in a slot.
 *   W3  Who is asked for its locks (CLAIM) says what is noted, less what the requests in slots give
 *       back or make weaker: the primary before may have done that, and others may have it by now.
 *       From then on an answer of an earlier primary is no answer.
 *   W4  That it has a lock is told to a program only within timing.failover of the question. Later,
 *       the primary may have taken the session for dead and given the lock to others: it is asked
 *       again. With options.leased it has it for timing.visit.
 *   W5  When the session ends, so does what it held. The owners are told (LOCK_LOST) whatever they
 *       ask for until they give back; changes of those files that have not been sent end likewise,
 *       as they rest on locks that others may have now.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/base/mark.h"
#include "core/client/remote_private.h"
#include "core/lock/taken.h"

#define WAIT_OF_CALL (UINT64_C(1) << 63)

enum ask_state {
    ASK_BEHIND, /* another of its owner's is in a slot */
    ASK_SENT,   /* in a slot, or waiting for one */
    ASK_QUEUED, /* the primary knows that it waits */
};

struct lock_ask {
    TAILQ_ENTRY(lock_ask) link;
    struct remote *remote;
    struct request *request;
    enum ask_state state;
    uint64_t number, sent_ns, due_ns;
    uint64_t era; /* in which it was asked */
    bool waits;
    bool told;        /* it has its lock: to be asked again at once */
    bool weakened;    /* less than before is noted, for W3 */
    struct lock lock; /* as it was asked for */
    bool undone;      /* its owner has lost a lock: what it got meanwhile is given back */
};

static bool same_owner(const struct lock *a, const struct lock *b)
{
    return a->ino == b->ino && a->owner == b->owner && a->whole == b->whole;
}

static const struct lock *lock_of(const struct lock_ask *ask)
{
    return &ask->request->op.lock;
}

/* --- what was lost --- */

static struct lock *find_lost(const struct remote *remote, const struct lock *lock)
{
    for (uint32_t i = 0; i < remote->locks.lost_count; i++)
        if (same_owner(&remote->locks.lost[i], lock))
            return &remote->locks.lost[i];
    return NULL;
}

static void lose(void *ctx, const struct lock *lock)
{
    struct remote *remote = ctx;
    struct agent_locks *locks = &remote->locks;
    unstable_fenced(remote, lock->ino);
    if (find_lost(remote, lock) || MUTANT(lock_loss_untold))
        return;
    locks->lost = grow(locks->lost, locks->lost_count, &locks->lost_room, sizeof *locks->lost);
    locks->lost[locks->lost_count++] = *lock;
}

void agent_locks_lose(struct remote *remote, const struct lock *lock)
{
    lose(remote, lock);
}

/* It gives back: it has been told, or is no more. */
static bool forget_lost(struct remote *remote, const struct lock *lock)
{
    struct lock *lost = find_lost(remote, lock);
    if (!lost)
        return false;
    *lost = remote->locks.lost[--remote->locks.lost_count];
    held_locks_save(remote);
    return true;
}

bool agent_locks_lost(const struct executor *executor, const struct lock *lock)
{
    const struct remote *remote = (const struct remote *)(const void *)executor;
    return remote->locks.lost_count > 0 && (!lock || find_lost(remote, lock));
}

bool agent_locks_fenced(const struct remote *remote, uint64_t ino)
{
    for (uint32_t i = 0; i < remote->locks.lost_count; i++)
        if (remote->locks.lost[i].ino == ino)
            return true;
    return false;
}

/* --- locks as leases --- */

uint64_t agent_locks_fence(const struct remote *remote)
{
    return lock_count_all(remote->locks.table) ? remote->locks.era : 0;
}

uint64_t agent_locks_rest(const struct remote *remote, const struct fs_op *op)
{
    const struct lock_table *table = remote->locks.table;
    if (!remote->locks.era || (op->code != FS_LOCK && answer_is_read(op)))
        return 0;
    bool rests = op->code == FS_LOCK || lock_any(table, op->ino) ||
                 (op->code == FS_COPY && lock_any(table, op->ino2));
    return rests ? remote->locks.era : 0;
}

static void renewed_at(struct remote *remote, uint64_t asked_ns)
{
    uint64_t until = asked_ns + remote->timing.visit;
    if (remote->locks.until < until)
        remote->locks.until = until;
}

/* Others may have them soon. */
static void expire(struct remote *remote)
{
    if (!agent_locks_fence(remote) || remote_now(remote) <= remote->locks.until ||
        MUTANT(locks_kept_unrenewed))
        return;
    agent_locks_session_lost(remote);
    slots_refuse_fenced(remote);
}

void agent_locks_renewed(struct remote *remote, const struct message *renewed)
{
    uint64_t fence = agent_locks_fence(remote);
    if (!fence || renewed->terms.sent_ns > remote_now(remote))
        return;
    if (renewed->err == ERR_LOCK_LOST)
        remote->locks.until = 0;
    else if (renewed->err == OK && renewed->visit.fence == fence)
        renewed_at(remote, renewed->terms.sent_ns);
    expire(remote);
}

/* --- asking --- */

static void answered(struct request *request);

/* W1 */
static bool is_alone(const struct lock_ask *ask)
{
    const struct lock_ask *other;
    TAILQ_FOREACH(other, &ask->remote->locks.asks, link)
    if (other != ask && other->state == ASK_SENT && same_owner(lock_of(other), lock_of(ask)))
        return false;
    return true;
}

/* How many requests are under way for this file; 0: for any. */
static uint32_t count_asks(const struct remote *remote, uint64_t ino)
{
    const struct lock_ask *ask;
    uint32_t count = 0;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    count += !ino || lock_of(ask)->ino == ino;
    return count;
}

static void send_ask(struct lock_ask *ask)
{
    INVARIANT(is_alone(ask));
    struct fs_op *op = &ask->request->op;
    ask->state = ASK_SENT;
    ask->told = false;
    ask->sent_ns = remote_now(ask->remote);
    ask->era = ask->remote->locks.era;
    op->wait = ask->number; /* also when it waits no more: then that is its end */
    op->flags = ask->waits ? FS_LOCK_WAIT : 0;
    delegation_request(ask->remote, op, count_asks(ask->remote, op->ino) == 1,
                       count_asks(ask->remote, 0));
    if (slots_execute(&ask->remote->executor, ask->request))
        answered(ask->request);
}

/* W1: the slot is free for the next of the same owner. */
static void go_on(struct remote *remote, const struct lock *lock)
{
    struct lock_ask *ask;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    if (ask->state == ASK_BEHIND && same_owner(lock_of(ask), lock)) {
        send_ask(ask);
        return;
    }
}

static void finish(struct lock_ask *ask, enum err err)
{
    struct remote *remote = ask->remote;
    struct request *request = ask->request;
    struct lock lock = request->op.lock;
    bool frees = ask->state == ASK_SENT;
    request->op.lock = ask->lock;
    request->err = err;
    request_pop(request);
    TAILQ_REMOVE(&remote->locks.asks, ask, link);
    free(ask);
    if (frees)
        go_on(remote, &lock);
    request->done(request);
}

static void note_none(struct remote *remote, const struct lock *lock)
{
    struct lock none = *lock;
    none.type = LOCK_NONE;
    lock_note(remote->locks.table, 0, &none);
    held_locks_note(remote, &none);
}

/* It was asked for together with locks that have been lost since. */
static bool of_lost_era(const struct lock_ask *ask)
{
    return ask->era != ask->remote->locks.era && lock_of(ask)->type != LOCK_NONE;
}

/* W4 */
static bool too_late(const struct lock_ask *ask)
{
    const struct remote *remote = ask->remote;
    uint64_t most = remote->options.leased ? remote->timing.visit : remote->timing.failover;
    return lock_of(ask)->type != LOCK_NONE && !MUTANT(lock_answer_however_old) &&
           remote_now(remote) - ask->sent_ns > most;
}

/* Who has lost a lock shall get none before it knows. */
static void undo(struct lock_ask *ask)
{
    struct lock *lock = &ask->request->op.lock;
    ask->undone = true;
    ask->waits = false;
    lock->type = LOCK_NONE;
    lock->first = 0;
    lock->last = LOCK_END;
    send_ask(ask);
}

static void queued(struct lock_ask *ask)
{
    struct remote *remote = ask->remote;
    if (lock_of(ask)->whole)
        note_none(remote, lock_of(ask)); /* as flock(2): it is given up first */
    if (ask->told || !ask->waits) {
        send_ask(ask);
        return;
    }
    ask->state = ASK_QUEUED;
    delegations_reveal(remote, lock_of(ask));
    ask->due_ns = remote_now(remote) + remote->timing.failover;
    remote_wake(remote, ask->due_ns);
    go_on(remote, lock_of(ask));
}

static void answered(struct request *request)
{
    struct lock_ask *ask = request_owner(request);
    struct remote *remote = ask->remote;
    const struct lock *lock = &request->op.lock;
    enum err err = request->err;
    bool counts = delegation_take_reply(remote, request);
    if (err != OK && ask->weakened)
        remote_lose_lock(remote, lock);
    bool lost = find_lost(remote, lock) && !remote->given_up;
    if (lost && !ask->undone && lock->type != LOCK_NONE) {
        undo(ask);
        return;
    }
    /* It may be asked twice for the same. */
    bool again = !counts || err == ERR_UNSURE || (err == OK && too_late(ask));
    if (again || (of_lost_era(ask) && !lost)) {
        send_ask(ask);
        return;
    }
    if (err == ERR_QUEUED) {
        queued(ask);
        return;
    }
    if (err == ERR_LOCK_LOST && lock->type == LOCK_NONE)
        err = OK; /* nothing is left to give back */
    if (err == OK) {
        renewed_at(remote, ask->sent_ns);
        lock_note(remote->locks.table, 0, lock);
        held_locks_note(remote, lock);
        acquired_lock(remote, lock);
    }
    if (lost && !ask->undone)
        forget_lost(remote, lock);
    finish(ask, lost ? ERR_LOCK_LOST : err);
}

static bool has_ask(const struct remote *remote, const struct lock *lock, bool in_slot)
{
    const struct lock_ask *ask;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    if (same_owner(lock_of(ask), lock) && (!in_slot || ask->state != ASK_QUEUED))
        return true;
    return false;
}

/* An owner that has lost a lock is told so on the usual way: W5. */
static bool answered_here(struct remote *remote, struct request *request)
{
    struct lock lock = request->op.lock;
    lock.ino = request->op.ino;
    return request->op.code == FS_LOCK && !remote->given_up && !find_lost(remote, &lock) &&
           count_asks(remote, lock.ino) == 0 && delegation_answer(remote, request);
}

/* Every close(2) gives back the locks of its owner, who mostly has none. */
static void note_unlocking(struct remote *remote, const struct fs_op *op)
{
    struct lock lock = op->lock;
    lock.ino = op->ino;
    if (op->code == FS_LOCK && !(op->flags & FS_LOCK_TEST) &&
        (lock.type != LOCK_EXCLUSIVE || lock.whole) && lock_holds(remote->locks.table, 0, &lock))
        unstable_unlocked(remote, op->ino);
}

bool agent_locks_execute(struct executor *executor, struct request *request)
{
    struct remote *remote = (struct remote *)(void *)executor;
    const struct lock *lock = &request->op.lock;
    bool gives_back = lock->type == LOCK_NONE;
    expire(remote);
    fencing_note_lock(remote, request);
    note_unlocking(remote, &request->op);
    const bool publishes = unlocks_must_wait(remote, request);
    if (answered_here(remote, request)) {
        if (!publishes || request->err != OK)
            return true;
        unlocks_wait(remote, request);
        return false;
    }
    if (request->op.code != FS_LOCK || (request->op.flags & FS_LOCK_TEST) || remote->given_up)
        return slots_execute(executor, request);
    request->op.lock.ino = request->op.ino;
    request->err = OK;
    if (!gives_back && find_lost(remote, lock)) {
        request->err = ERR_LOCK_LOST;
        return true;
    }
    if (gives_back && !lock_holds(remote->locks.table, 0, lock) && !has_ask(remote, lock, true)) {
        request->err = forget_lost(remote, lock) ? ERR_LOCK_LOST : OK;
        if (request->err != OK || remote->options.sync == SYNC_ALWAYS)
            return true; /* else it is a release all the same: AQ2, AQ3 of acquired.c */
    }
    struct lock_ask *ask = calloc(1, sizeof *ask);
    INVARIANT(ask != NULL);
    *ask = (struct lock_ask){.remote = remote,
                             .request = request,
                             .lock = *lock,
                             .waits = !gives_back && (request->op.flags & FS_LOCK_WAIT)};
    if (ask->waits) /* after a restart, the same call is the same wait */
        ask->number = request->token && remote->journal.file ? request->token | WAIT_OF_CALL
                                                             : ++remote->locks.number;
    request_push(request, ask, answered);
    bool behind = has_ask(remote, lock, true);
    TAILQ_INSERT_TAIL(&remote->locks.asks, ask, link);
    if (!behind)
        send_ask(ask);
    return false;
}

void agent_locks_cancel(struct executor *executor, struct request *request)
{
    struct remote *remote = (struct remote *)(void *)executor;
    struct lock_ask *ask;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    if (ask->request == request)
        break;
    if (!ask || !ask->waits)
        return;
    ask->waits = false;
    MARK(lock_interrupted);
    if (ask->state == ASK_BEHIND)
        finish(ask, ERR_HELD);
    else if (ask->state == ASK_QUEUED && !has_ask(remote, lock_of(ask), true))
        send_ask(ask);
    else if (ask->state == ASK_QUEUED)
        ask->state = ASK_BEHIND;
}

/* --- what the primary says --- */

/* What is asked about again must not overtake another of its owner's. */
static void ask_again(struct lock_ask *ask)
{
    if (has_ask(ask->remote, lock_of(ask), true))
        ask->state = ASK_BEHIND;
    else
        send_ask(ask);
}

void agent_locks_granted(struct remote *remote, const struct message *message)
{
    struct lock_ask *ask;
    if (message->session != remote->session || message->granted.wait == 0)
        return;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    if (ask->number == message->granted.wait)
        break;
    if (ask && ask->state == ASK_QUEUED)
        ask_again(ask);
    else if (ask)
        ask->told = true;
}

struct claim {
    struct lock *locks;
    uint32_t count;
};

static void add_claim(void *ctx, const struct lock *lock)
{
    struct claim *claim = ctx;
    claim->locks[claim->count++] = *lock;
}

/* `locks` is the caller's, by free. */
static struct claim list_held(const struct remote *remote)
{
    struct claim all = {.locks =
                            zalloc(sizeof *all.locks * (lock_count(remote->locks.table, 0) + 1))};
    lock_each(remote->locks.table, 0, add_claim, &all);
    return all;
}

/* W3 */
static void weaken(struct remote *remote)
{
    struct lock_ask *ask;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    {
        const struct lock *lock = lock_of(ask);
        if (ask->state != ASK_SENT || MUTANT(lock_claims_given_back))
            continue;
        if (lock->type == LOCK_NONE || (lock->whole && ask->waits))
            note_none(remote, lock);
        else if (lock->type == LOCK_SHARED && lock_soften(remote->locks.table, 0, lock))
            ask->weakened = true;
    }
}

void agent_locks_claim(struct remote *remote, uint32_t from, const struct message *message)
{
    if (!remote->session || message->session != remote->session ||
        message->number < remote->locks.claimed)
        return;
    if (remote->route.moves && !remote->route.ops->speaks(remote, from)) /* route_near.c, NR5 */
        return;
    if (message->claim.delegated_ino) {
        delegation_recalled(remote, from, message);
        return;
    }
    if (remote->journal.kernel_unknown || replay_is_pending(remote) || reboot_is_pending(remote))
        return; /* it comes again; W3 needs the calls of the last process */
    remote->locks.claimed = message->number;
    if (!MUTANT(delegation_survives_claim))
        delegations_forget(remote);
    weaken(remote);
    held_locks_save(remote);
    const struct claim claim = list_held(remote);
    struct message claimed = remote_message(remote, MESSAGE_CLAIMED);
    claimed.number = message->number;
    claimed.session = remote->session;
    claimed.visit.fence = remote->locks.era;
    claimed.serial = message->serial;
    claimed.claim.generation = remote->journal.generation;
    claimed.claim.lock_number = remote->locks.delegations.number;
    claimed.claim.locks = claim.locks;
    claimed.claim.lock_count = claim.count < WIRE_LOCKS_MAX ? claim.count : WIRE_LOCKS_MAX;
    remote_say(remote, from, &claimed);
    free(claim.locks);
}

bool agent_locks_outdated(const struct remote *remote, const struct slot *slot,
                          const struct message *answer)
{
    if (slot->asked.request->op.code != FS_LOCK || MUTANT(lock_answer_of_old_reign))
        return false;
    if (!answer->number) /* it was refused at the node's door */
        return false;
    bool outdated = answer->number < slot->message.view || answer->number < remote->locks.claimed;
    if (outdated)
        MARK(lock_answer_late);
    return outdated;
}

/* --- the session, views, time --- */

void agent_locks_session_lost(struct remote *remote)
{
    struct agent_locks *locks = &remote->locks;
    uint32_t count = lock_count(locks->table, 0);
    struct lock_ask *ask;
    lock_each(locks->table, 0, lose, remote);
    lock_drop_session(locks->table, 0);
    held_locks_save(remote);
    delegations_forget(remote);
    locks->era += locks->era > 0;
    TAILQ_FOREACH(ask, &locks->asks, link)
    ask->due_ns = 0;
    if (count && remote->options.locks_lost)
        remote->options.locks_lost(remote->options.ctx, count);
}

void agent_locks_taken(struct remote *remote, struct bytes taken)
{
    const struct claim held = list_held(remote);
    uint32_t count = 0;
    for (const struct lock *lock = held.locks; lock < held.locks + held.count; lock++) {
        if (!taken_has(taken, &(struct taken_lock){.ino = lock->ino, .owner = lock->owner}))
            continue;
        lose(remote, lock);
        lock_drop_owner(remote->locks.table, 0, lock->ino, lock->owner);
        count++;
    }
    free(held.locks);
    held_locks_save(remote);
    for (struct taken_lock one; taken_next(&taken, &one);)
        delegation_revoked(remote, one.ino);
    if (count && remote->options.locks_lost)
        remote->options.locks_lost(remote->options.ctx, count);
}

void agent_locks_view_changed(struct remote *remote)
{
    uint64_t soon = remote_now(remote) + remote_quick(remote);
    struct lock_ask *ask;
    TAILQ_FOREACH(ask, &remote->locks.asks, link)
    if (ask->due_ns > soon)
        ask->due_ns = soon;
}

bool agent_locks_in_use(const struct remote *remote)
{
    return lock_count_all(remote->locks.table) > 0 || !TAILQ_EMPTY(&remote->locks.asks) ||
           delegations_in_use(remote);
}

void agent_locks_tick(struct remote *remote, uint64_t now)
{
    expire(remote);
    delegations_tick(remote, now);
    unlocks_tick(remote, now);
    struct lock_ask *ask = TAILQ_FIRST(&remote->locks.asks);
    while (ask) {
        bool due = ask->state == ASK_QUEUED && now >= ask->due_ns;
        if (due)
            ask_again(ask);
        /* What ends meanwhile may be the next: from the beginning; what was due is so no more. */
        ask = due ? TAILQ_FIRST(&remote->locks.asks) : TAILQ_NEXT(ask, link);
    }
}

/* --- making and ending --- */

void agent_locks_init(struct remote *remote)
{
    remote->locks.table = lock_table_new();
    remote->locks.era = remote->options.stateless || remote->options.leased;
    TAILQ_INIT(&remote->locks.asks);
}

void agent_locks_give_up(struct remote *remote)
{
    unlocks_give_up(remote);
    struct lock_ask *ask = TAILQ_FIRST(&remote->locks.asks);
    while (ask) {
        bool ends = ask->state != ASK_SENT;
        if (ends)
            finish(ask, ERR_TIMEOUT);
        ask = ends ? TAILQ_FIRST(&remote->locks.asks) : TAILQ_NEXT(ask, link);
    }
}

void agent_locks_free(struct remote *remote)
{
    struct lock_ask *ask;
    while ((ask = TAILQ_FIRST(&remote->locks.asks))) {
        TAILQ_REMOVE(&remote->locks.asks, ask, link);
        free(ask);
    }
    lock_table_free(remote->locks.table);
    free(remote->locks.lost);
    free(remote->locks.unlocks.waiting);
}
