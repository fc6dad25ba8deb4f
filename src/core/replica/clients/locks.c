/* SPDX-License-Identifier: MIT
 *
 * locks.c: the locks of all clients, kept by the primary.
 *
 * Who holds what is in the primary's memory alone, so a lock costs one question and no disk. A new
 * primary learns it from those who hold: what is kept in the volume is only which sessions may have
 * locks, and for those with a grace period on which files (footprint.h). (The other way, a record
 * for every change of a lock, needs no questions and gives locks at once after a failover, but
 * every fcntl(2) would cost what an fsync does; a database asks for four locks to read one row.)
 *
 * Definitions
 *   marked     of a session: the volume says that it may hold locks
 *   claimed    of a marked session: it has said in this reign what it holds, or was marked in it
 *   silent     of a session: it was not heard of for timing.silence; its agent speaks five times as
 *              often while it holds locks
 *
 * Law
 *   K1  A lock is given only when all marked sessions that may hold one on its file have claimed.
 *   K2  A session is marked, and the mark committed, before it is answered that it has a lock.
 *   K3  What a session holds lives as long as the session. It is given to others when the end of
 *       the session is committed: then every later primary refuses what the session asks for, and
 *       its agent learns that its locks are gone before anything else of it is carried out.
 *   K4  A silent session loses locks to others that want them: lock_takeover.h.
 *   K5  An answer is kept for the request that comes again, in memory: in another reign the request
 *       is carried out anew, on top of what was claimed.
 *   K6  With `durable = on-fsync`, no lock request is answered before the disks have the records
 *       about locks. A restart of all replicas could else undo a mark, or revive a fenced holder.
 *
 * Where replicas remember nothing of their clients, no session is marked: K1 to K3 are as Z4 to Z6
 * of stateless.c say.
 *
 * Who waits is told (GRANTED) when it has its lock, and asks again, as it does from time to time in
 * any case: that may be lost. A file that only one client locks is delegated to it: delegations.c.
 *
 * Sources: RFC 8881, sections 8.4.2 (a grace for those who reclaim) and 8.4.3 (what has to be
 * remembered of clients); Gray and Cheriton, "Leases" (1989); Burrows, "The Chubby lock service"
 * (2006), section 2.8: the session's life is that of its locks.
 */
#include "core/replica/clients/private.h"

/* So long between two looks means that this replica stood still. */
static uint64_t standstill(const struct clients *c)
{
    return c->timing.visit / 30;
}

/* Who stood still itself has heard nobody: the time counts for which it was there to hear. */
bool locks_silent_since(const struct clients *c, uint64_t since)
{
    uint64_t now = now_ns(c);
    if (since < c->locks.serves_since)
        since = c->locks.serves_since;
    return c->locks.serves_since && now - c->locks.looked <= standstill(c) &&
           now - since > c->server->silence(&c->timing) + grace(c);
}

bool session_is_silent(const struct clients *c, const struct session *session)
{
    return locks_silent_since(c, session->heard);
}

static void look(struct clients *c)
{
    uint64_t now = now_ns(c);
    if (!serves(c))
        c->locks.serves_since = 0;
    else if (!c->locks.serves_since || now - c->locks.looked > standstill(c))
        c->locks.serves_since = now;
    c->locks.looked = now;
}

/* --- which sessions may hold locks --- */

void locks_begin(struct clients *c)
{
    locks_end(c);
    c->locks = (struct locks){
        .table = lock_table_new(), .claiming = true, .recorded = store_last_stamp(c->store)};
}

void locks_end(struct clients *c)
{
    lock_table_free(c->locks.table);
    hash_free(&c->locks.delegated.files);
    c->locks = (struct locks){.table = NULL};
}

void locks_loaded(struct session *session, uint64_t slot)
{
    session->marked = session->marked || slot == LOCKS_MARK;
}

/* K1 */
static bool all_claimed(struct clients *c)
{
    if (!c->locks.claiming || MUTANT(lock_grace_skipped))
        return true;
    c->locks.claiming = !c->server->all_claimed(c);
    return !c->locks.claiming;
}

/* K2. A visitor is marked from the beginning, in no record. */
static enum err mark(struct clients *c, struct session *session, struct stamp *need)
{
    static const uint8_t value[1] = {1};
    if (session->marked) {
        if (stamp_less(*need, session->mark))
            *need = session->mark;
        return OK;
    }
    if (!has_least(c) || !store_has_room(c->store))
        return ERR_AGAIN;
    suspension_prepare(c, session);
    enum err err = MUTANT(lock_holder_not_marked)
                       ? OK
                       : session_put(c, session->id, LOCKS_MARK, (struct bytes){value, 1}, true);
    if (err != OK)
        return err;
    session->marked = session->claimed = true;
    *need = session->mark = store_last_stamp(c->store);
    return OK;
}

static void tell_session(struct clients *c, const struct session *session, enum message_kind kind,
                         uint64_t number)
{
    struct message m = message_new(c->group, kind);
    m.session = session->id;
    if (kind == MESSAGE_GRANTED)
        m.granted.wait = number;
    else
        m.serial = number;
    m.visit.asker = session->asker;
    if (session->from)
        send_message(c->group, session->from, &m);
}

/* --- what the sessions hold, in a new reign --- */

void locks_ask_claim(struct clients *c, const struct session *session)
{
    tell_session(c, session, MESSAGE_CLAIM, c->group->term);
}

static uint32_t grant_place(uint64_t ino)
{
    return (uint32_t)checksum64(&ino, sizeof ino, 0) & (LOCKS_GRANTS - 1);
}

static void note_grant(struct clients *c, uint64_t session, uint64_t ino)
{
    struct last_grant *last = &c->locks.grants[grant_place(ino)];
    uint64_t other_ns = last->session == session ? last->other_ns : last->ns;
    *last = (struct last_grant){session, now_ns(c), other_ns};
}

bool locks_undisputed(const struct clients *c, const struct message *m)
{
    for (uint32_t i = 0; i < m->claim.lock_count; i++) {
        const struct last_grant *last = &c->locks.grants[grant_place(m->claim.locks[i].ino)];
        uint64_t granted_ns = last->session == m->session ? last->other_ns : last->ns, holder;
        struct lock found;
        if (lock_test(c->locks.table, m->session, &m->claim.locks[i], &found, &holder) ||
            (granted_ns && now_ns(c) - granted_ns <= c->server->silence(&c->timing)))
            return false;
    }
    return true;
}

static void ask_claims(struct clients *c)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    if (locks_unclaimed(session))
        locks_ask_claim(c, session);
}

static void tell_granted(struct clients *c);

void locks_claimed(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = session_find(c, m->session);
    enum err err = OK;
    if (!leads(c) || !session || m->number < c->group->term_from)
        return;
    if (m->claim.delegated_ino && delegated_returned(c, m)) {
        tell_granted(c);
        calls_go_on(c);
    }
    if (m->claim.delegated_ino || session->claimed || m->serial != c->group->term)
        return;
    if (suspension_in_force(session)) /* JP4 of core/client/journal/replay.c */
        return;
    if (m->claim.generation != session->suspension.generation)
        return; /* it may list locks that were taken since */
    session_heard(c, session, from, m);
    session->lock_number = m->claim.lock_number;
    for (uint32_t i = 0; i < m->claim.lock_count && err == OK; i++)
        err = lock_take(c->locks.table, m->session, &m->claim.locks[i]);
    session->claimed = err == OK;
    if (m->claim.lock_count)
        MARK(lock_claimed);
    if (err != OK) {
        /* It cannot be: whose claim was first may be wrong, but two holders would be worse. Until
         * the session has ended, nobody is given any lock. */
        tell(c->group, "a client claims a lock that another holds: its session ends");
        lock_drop_session(c->locks.table, m->session);
        session_end(c, m->session);
        return;
    }
    confinement_check_claim(c, m);
}

/* --- a session ends: K3 --- */

static void tell_granted(struct clients *c)
{
    uint64_t id, number;
    while (lock_granted(c->locks.table, &id, &number)) {
        const struct session *session = session_find(c, id);
        if (session)
            tell_session(c, session, MESSAGE_GRANTED, number);
    }
}

static void ended(struct call *call)
{
    struct clients *c = call->clients;
    lock_drop_session(c->locks.table, call->session);
    delegated_drop(c, call->session);
    tell_granted(c);
}

bool locks_held_by(const struct clients *c, uint64_t session)
{
    return lock_count(c->locks.table, session) > 0 || delegated_to(c, session);
}

void locks_session_ended(struct clients *c, uint64_t id, struct stamp record)
{
    if (!c->locks.table)
        return;
    if (stamp_less(c->locks.recorded, record))
        c->locks.recorded = record;
    if (!locks_held_by(c, id) || stamp_equal(record, STAMP_ZERO)) {
        lock_drop_session(c->locks.table, id); /* what it waited for, too */
        tell_granted(c);
        return;
    }
    struct call *call = call_own(c, ended);
    call->session = id;
    call_wait(call, MUTANT(lock_freed_early) ? STAMP_ZERO : record);
}

static uint64_t other_holder(const struct clients *c, uint64_t ino, uint64_t but)
{
    const struct lock all = {.ino = ino, .last = LOCK_END, .type = LOCK_EXCLUSIVE};
    struct lock found;
    uint64_t holder = 0;
    bool held = c->locks.table && lock_test(c->locks.table, but, &all, &found, &holder);
    return held && holder != but ? holder : 0;
}

bool locks_of_others(void *ctx, uint64_t ino)
{
    const struct call *call = OWNER(ctx, struct call, request);
    return !call->clients->replay && other_holder(call->clients, ino, call->session);
}

/* The inode in ctx becomes 0 when a lock on it is found. */
static void cross_out(void *ctx, const struct lock *lock)
{
    uint64_t *ino = ctx;
    *ino = lock->ino == *ino ? 0 : *ino;
}

uint64_t clients_locker(const struct clients *c, uint64_t ino, uint64_t but)
{
    uint64_t holder = c->server == &server_stateless ? other_holder(c, ino, but) : 0;
    if (holder)
        lock_each(c->locks.table, but, cross_out, &ino);
    return ino ? holder : 0;
}

void clients_break_locks(struct clients *c, uint64_t session)
{
    struct session *visitor = session_find(c, session);
    INVARIANT(c->server == &server_stateless);
    if (visitor)
        visitor->era++; /* as the client's, when it has been told */
    locks_session_ended(c, session, STAMP_ZERO);
}

/* --- what is asked for --- */

/* K4. A holder that is gone, or silent beyond its grace period, will not hold the lock much longer:
 * the request has to come again. */
static bool is_leaving(struct clients *c, uint64_t holder, const struct lock *lock)
{
    struct session *session = session_find(c, holder);
    if (!session || suspension_took_locks(session))
        return true;
    if (!session_is_silent(c, session) || grace_protects(c, session))
        return false;
    lock_takeover(c, session, &(struct taken_lock){.ino = lock->ino, .owner = lock->owner});
    return true;
}

static enum err held(struct clients *c, const struct call *call)
{
    struct lock found;
    uint64_t id;
    if (!lock_test(c->locks.table, call->session, &call->request.op.lock, &found, &id))
        return ERR_HELD;
    return id != call->session && is_leaving(c, id, &found) ? ERR_AGAIN : ERR_HELD;
}

static enum err test(struct clients *c, struct call *call)
{
    struct lock *found = &call->request.result.lock;
    uint64_t id;
    if (!lock_test(c->locks.table, call->session, &call->request.op.lock, found, &id))
        *found = (struct lock){.type = LOCK_NONE};
    else if (id != call->session && is_leaving(c, id, found))
        return ERR_AGAIN;
    else if (id != call->session)
        found->pid = 0; /* of another machine: here it would be somebody else's */
    return OK;
}

static enum err change(struct clients *c, struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const bool waits = (op->flags & FS_LOCK_WAIT) && op->wait && op->lock.type != LOCK_NONE;
    if (op->wait && !waits)
        lock_cancel(c->locks.table, call->session, &op->lock, op->wait);
    if (!lock_has_room(c->locks.table, call->session, &op->lock, op->wait))
        return ERR_NOLCK;
    if (waits)
        return lock_wait(c->locks.table, call->session, &op->lock, op->wait);
    const enum err err = lock_take(c->locks.table, call->session, &op->lock);
    return err == ERR_HELD ? held(c, call) : err;
}

/* It could not be marked; so this is all it has. */
static void give_back(struct clients *c, const struct call *call)
{
    struct lock none = call->request.op.lock;
    none.type = LOCK_NONE;
    enum err err = lock_take(c->locks.table, call->session, &none);
    INVARIANT(err == OK || err == ERR_NOLCK);
}

/* K1. A session that has lost locks gets none while its record still lists them. */
static bool may_execute(struct clients *c, const struct session *session, const struct lock *lock)
{
    if (c->group->yields || locks_unclaimed(session))
        return false;
    return lock->type == LOCK_NONE || (!session->suspension.taken.len &&
                                       (all_claimed(c) || lock_takeover_unclaimed(c, lock->ino)));
}

static struct stamp execute(struct call *call, struct stamp need)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    struct session *session = c->server->locker(call);
    enum err *err = &call->request.err;
    bool gives_back = op->lock.type == LOCK_NONE;
    if (!session) {
        *err = ERR_LOCK_LOST;
        return need;
    }
    if (!may_execute(c, session, &op->lock)) {
        *err = ERR_AGAIN;
        return need;
    }
    if (stamp_less(need, c->locks.taken)) /* TV3 */
        need = c->locks.taken;
    if (op->flags & FS_LOCK_TEST) {
        *err = test(c, call);
        delegated_executed(call, session);
        return need;
    }
    *err = gives_back ? OK : footprint_add_lock(c, session, op->lock.ino, &need);
    if (*err == OK)
        *err = change(c, call);
    if (*err == OK && !gives_back) {
        *err = mark(c, session, &need);
        if (*err != OK)
            give_back(c, call);
    }
    if (*err == OK && op->lock.type == LOCK_EXCLUSIVE)
        note_grant(c, call->session, op->lock.ino);
    delegated_executed(call, session);
    if (*err != ERR_AGAIN) { /* K5 */
        struct slot *slot = call_slot(call);
        slot->failed = call->serial;
        slot->failed_err = *err;
    }
    tell_granted(c);
    return need;
}

struct stamp locks_execute(struct call *call, struct stamp need)
{
    struct clients *c = call->clients;
    const struct stamp before = store_last_stamp(c->store);
    need = execute(call, need);
    if (!stamp_equal(before, store_last_stamp(c->store)))
        c->locks.recorded = store_last_stamp(c->store);
    if (c->contract.durable != DURABLE_SYNCED || !stamp_less(c->group->stable, c->locks.recorded))
        return need;
    call->durable = true; /* K6 */
    return stamp_less(need, c->locks.recorded) ? c->locks.recorded : need;
}

void locks_tick(struct clients *c)
{
    look(c);
    if (!serves(c) || c->group->yields)
        return;
    if (!all_claimed(c))
        ask_claims(c);
    delegated_tick(c);
    c->server->take_back(c);
    tell_granted(c);
}
