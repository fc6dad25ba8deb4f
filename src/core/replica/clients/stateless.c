/* SPDX-License-Identifier: MIT
 *
 * stateless.c: replicas that remember nothing of their clients, `server = stateless`. Each request
 * says all that is needed to carry it out; a client that is gone leaves nothing behind, and one
 * that comes back, after however long, goes on where it was.
 *
 * Definitions
 *   seal       a hash that only replicas of the volume can make, for they have the key
 *   handle     what an open file may be used for, with its seal
 *   era        of a client's locks: begins anew whenever it has lost them
 *   visitor    a client that has locks, as the primary has it in memory
 *
 * Law
 *   Z1  A client is whoever shows a session's number with its seal. Any replica seals one, and any
 *       can see that another has; there is no list of them.
 *   Z2  A change takes effect once: see answers.c.
 *   Z3  Any replica takes any request, and passes on what only the primary can do: see relay.c.
 *   Z4  A lock is a lease. Its client renews it, and takes it for lost when that did not succeed
 *       for timing.visit; others get it one timing.failover later.
 *   Z5  A new primary gives no lock while one of an earlier reign may be held: its clients have
 *       as long to say what they have as one may be silent.
 *   Z6  A change to a file that its client has locked is made only while the client has its locks
 *       of that era. So one that was sent in time and arrives late does no harm.
 *   Z7  A file that is open is used by its handle: its rights are those of the moment of opening,
 *       and nobody here knows that it is open.
 *   Z8  A file without a name is reclaimed when all clients that are there could say that they have
 *       it open, and none has: see orphans.c.
 *   ZM1 Where each replica keeps locks alone, a client that has moved reclaims its locks before
 *       anything rests on them, and what it had here before counts no more. It loses them if
 *       another client has, or has just had, a lock here that they should have kept out.
 *
 * Sources: Sandberg et al., "Design and implementation of the Sun network filesystem" (1985),
 * sections on the server's statelessness; Gray and Cheriton, "Leases" (1989); RFC 1813, section 4.
 */
#include <string.h>

#include "core/contract/traits.h"
#include "core/replica/clients/private.h"

/* --- seals: Z1 --- */

enum sealed { SEALED_SESSION = 1, SEALED_HANDLE };

/* A backup may not have the record yet: then nothing is known. */
static bool read_key(struct clients *c)
{
    struct object_version key;
    if (c->sealing.known)
        return true;
    if (store_get(c->store, session_key(ANSWERS_SESSION, SESSION_MARK), STAMP_MAX, &key) != OK ||
        !key.present || key.value.len != sizeof c->sealing.key)
        return false;
    memcpy(c->sealing.key, key.value.data, sizeof c->sealing.key);
    c->sealing.known = true;
    return true;
}

static enum err found(struct clients *c)
{
    uint8_t key[ENV_SEAL_KEY] = {0};
    struct cursor cur = cursor_over(key, sizeof key);
    if (read_key(c))
        return OK; /* asked for again */
    while (cursor_left(&cur))
        put_u64(&cur, c->env->ops->random(c->env));
    return session_put(c, ANSWERS_SESSION, SESSION_MARK, (struct bytes){key, sizeof key}, false);
}

struct sealing_of {
    enum sealed kind;
    uint64_t session, ino;
    uint32_t uid, rights;
};

static void seal(struct clients *c, const struct sealing_of *what, uint8_t out[ENV_SEAL])
{
    uint8_t text[48] = {0};
    struct cursor cur = cursor_over(text, sizeof text);
    put_u8(&cur, (uint8_t)what->kind);
    put_bytes(&cur, c->group->identity.uuid, sizeof c->group->identity.uuid);
    put_u64(&cur, what->session);
    put_u64(&cur, what->ino);
    put_u32(&cur, what->uid);
    put_u32(&cur, what->rights);
    INVARIANT(!cur.bad);
    c->env->ops->seal(c->env, c->sealing.key, (struct bytes){text, sizeof text - cursor_left(&cur)},
                      out);
}

/* In a time that does not depend on where they differ. */
static bool same_seal(const uint8_t a[ENV_SEAL], const uint8_t b[ENV_SEAL])
{
    uint8_t differs = 0;
    for (uint32_t i = 0; i < ENV_SEAL; i++)
        differs |= a[i] ^ b[i];
    return differs == 0;
}

static void open(struct clients *c, uint32_t from, const struct message *m)
{
    uint64_t id = m->serial > 1 ? m->serial >> 1 : 1;
    if (!c->group->whole || !read_key(c)) {
        clients_moved(c, from, m);
        return;
    }
    struct message answer = session_answer(c, m, id);
    seal(c, &(struct sealing_of){.kind = SEALED_SESSION, .session = id}, answer.visit.seal);
    lessees_answer(c, from, m, &answer);
    send_message(c->group, from, &answer);
}

static bool is_sealed(struct clients *c, const struct message *m)
{
    uint8_t right[ENV_SEAL];
    seal(c, &(struct sealing_of){.kind = SEALED_SESSION, .session = m->session}, right);
    return same_seal(right, m->visit.seal);
}

/* This replica's key may have been damaged when it was read, and mended since. */
static bool is_sealed_by_now(struct clients *c, const struct message *m)
{
    c->sealing.known = false;
    return read_key(c) && is_sealed(c, m);
}

static bool knows(struct clients *c, uint32_t from, const struct message *m)
{
    if (!read_key(c)) {
        clients_moved(c, from, m);
        return false;
    }
    if (is_sealed(c, m) || is_sealed_by_now(c, m) || MUTANT(seals_not_checked))
        return true;
    c->refused++;
    /* A backup's key may be the damaged part, and a refusal would cost the client its locks. */
    if ((m->kind == MESSAGE_RENEW || m->kind == MESSAGE_REQUEST) && !relay_passes(c, from, m))
        serve_refuse(c, from, m, ERR_SESSION);
    return false;
}

/* --- open files: Z7 --- */

/* What a handle may give the right to, of all that an operation can do. */
static uint32_t right_for(const struct fs_op *op)
{
    switch (op->code) {
    case FS_READ:
    case FS_READDIR:
        return 4;
    case FS_WRITE:
    case FS_FALLOCATE:
        return 2;
    case FS_SETATTR:
        return (op->set & ~(uint32_t)FS_SET_MTIME_NOW) == FS_SET_SIZE ? 2 : 0;
    default:
        return 0;
    }
}

static void seal_handle(struct call *call, uint32_t rights, uint8_t out[ENV_SEAL])
{
    const struct fs_op *op = &call->request.op;
    seal(call->clients,
         &(struct sealing_of){.kind = SEALED_HANDLE,
                              .session = call->session,
                              .ino = op->ino,
                              .uid = op->cred.uid,
                              .rights = rights},
         out);
}

static void use_handle(struct call *call)
{
    struct fs_op *op = &call->request.op;
    uint32_t right = right_for(op);
    uint8_t seal[ENV_SEAL];
    if (op->cred.checked || !(op->handle.rights & right) || !read_key(call->clients))
        return;
    seal_handle(call, op->handle.rights, seal);
    if (!same_seal(seal, op->handle.seal))
        return;
    MARK(handle_used);
    op->cred.checked = true;
}

static void give_handle(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    struct fs_handle *handle = &call->request.result.handle;
    if (op->code != FS_OPEN || op->cred.checked || !read_key(call->clients))
        return;
    handle->rights = (op->mask & 6) | (op->flags & FS_OPEN_TRUNCATE ? 2 : 0);
    seal_handle(call, handle->rights, handle->seal);
}

/* --- locks: Z4 to Z6 --- */

static uint64_t silence(const struct timing *timing)
{
    return timing->visit + timing->failover;
}

/* The visitor with locks of this era; of an earlier one it has none any more. */
static struct session *visitor_find(struct clients *c, uint64_t id, uint64_t era)
{
    struct session *visitor = session_find(c, id);
    if (visitor && visitor->era < era) {
        session_end(c, id);
        return NULL;
    }
    return visitor;
}

static struct session *visitor_add(struct clients *c, uint64_t id, uint64_t era)
{
    struct session *visitor = session_add(c, id);
    visitor->era = era;
    visitor->marked = true;
    visitor->claimed = !c->locks.claiming;
    return visitor;
}

/* NULL: the locks of this era are lost. `begins`: it may have had none yet. */
static struct session *visitor_heard(struct clients *c, uint32_t from, const struct message *m,
                                     bool begins)
{
    struct session *visitor = visitor_find(c, m->session, m->visit.fence);
    if (!visitor && begins)
        visitor = visitor_add(c, m->session, m->visit.fence);
    if (!visitor || visitor->era != m->visit.fence)
        return NULL;
    session_heard(c, visitor, from, m);
    return visitor;
}

static struct session *locker(struct call *call)
{
    const struct message m = {.session = call->session,
                              .visit = {.fence = call->stateless.fence, .asker = call->asker}};
    return visitor_heard(call->clients, call->from, &m, true);
}

static bool all_claimed(struct clients *c)
{
    return locks_silent_since(c, 0);
}

static void take_back(struct clients *c)
{
    struct session *visitor, *next;
    for (visitor = RB_MIN(sessions, &c->sessions); visitor; visitor = next) {
        next = RB_NEXT(sessions, &c->sessions, visitor);
        bool late = !visitor->claimed && !c->locks.claiming && !visitor->moves;
        if (!late && !session_is_silent(c, visitor))
            continue;
        MARK(visitor_gone);
        session_end(c, visitor->id);
    }
}

enum err visitor_may(const struct call *call)
{
    const struct session *visitor = session_find(call->clients, call->session);
    if (!call->stateless.fence || MUTANT(change_without_lock))
        return OK;
    return visitor && visitor->claimed && visitor->era == call->stateless.fence ? OK
                                                                                : ERR_LOCK_LOST;
}

/* It may say in a moment that it has its locks. */
static bool may_claim_yet(struct clients *c, const struct message *m)
{
    const struct session *visitor = session_find(c, m->session);
    bool later = visitor && visitor->era > m->visit.fence;
    bool expected = c->locks.claiming || (visitor && visitor->moves);
    return m->visit.fence && expected && !later && !(visitor && visitor->claimed);
}

/* --- locks that move with their client: ZM1 --- */

/* NULL: the message is from before its last move, or its locks of that era are lost. */
static struct session *mover_heard(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *visitor = visitor_find(c, m->session, m->visit.fence);
    INVARIANT(m->visit.moves && m->visit.fence);
    if (!visitor && m->kind != MESSAGE_CLAIMED) {
        visitor = visitor_add(c, m->session, m->visit.fence);
        visitor->moves = m->visit.moves;
        /* Who brings locks along renews them here before it asks for another. */
        visitor->claimed &= m->kind == MESSAGE_REQUEST && m->request.op.code == FS_LOCK;
    }
    if (!visitor || visitor->era != m->visit.fence || visitor->moves > m->visit.moves)
        return NULL;
    if (visitor->moves < m->visit.moves) {
        visitor->moves = m->visit.moves;
        visitor->claimed = false;
        locks_session_ended(c, visitor->id, STAMP_ZERO);
    }
    session_heard(c, visitor, from, m);
    return visitor;
}

/* False: the message is to be ignored. */
static bool follow_move(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *visitor = mover_heard(c, from, m);
    if (!visitor || visitor->claimed)
        return m->kind != MESSAGE_CLAIMED;
    if (m->kind != MESSAGE_CLAIMED) {
        locks_ask_claim(c, visitor);
        return true;
    }
    if (locks_undisputed(c, m))
        return true;
    visitor->era++; /* as the client's, when it has been told */
    return false;
}

/* --- what clients say --- */

static void astray(struct clients *c, uint32_t from, const struct message *m)
{
    if (!relay_passes(c, from, m))
        clients_moved(c, from, m);
}

/* The transaction that the message names, if this replica hosts it. */
static struct transaction *hosted(const struct clients *c, const struct message *m)
{
    return c->host ? c->host->find(c->hosting, m) : NULL;
}

static bool hears(struct clients *c, uint32_t from, const struct message *m)
{
    if (!knows(c, from, m))
        return false;
    if (m->visit.moves && m->visit.fence && leads(c) &&
        contract_traits(&c->contract)->independent && !follow_move(c, from, m))
        return false;
    if (m->kind == MESSAGE_REQUEST)
        return true;
    bool elsewhere = c->replay && !leads(c);
    if (m->kind == MESSAGE_RENEW && m->visit.txn_life && !elsewhere) { /* of a transaction here */
        struct transaction *t = hosted(c, m);
        if (t)
            t->heard_ns = now_ns(c);
        return false;
    }
    if (relay_passes(c, from, m))
        return false;
    return m->kind != MESSAGE_CLAIMED || !leads(c) || visitor_heard(c, from, m, c->locks.claiming);
}

static struct slot *slot_of(const struct call *call)
{
    const struct transaction *t = call_is_near(call) ? call->transaction : NULL;
    if (call->stateless.answer)
        return &call->stateless.answer->slot;
    return t && t->slots ? &t->slots[call->slot] : NULL;
}

/* answers.c, N1 */
static enum err keep(struct call *call)
{
    struct clients *c = call->clients;
    INVARIANT(call->stateless.answer != NULL); /* Z2 */
    give_handle(call);
    struct bytes reply = wire_keep_reply(call->serial, OK, &call->request.result, &c->replies);
    ws_put(&call->request.ws, answers_key(call->stateless.answer),
           answers_wrap(c, call->stateless.answer, reply, &c->replies));
    return OK;
}

/* Where replicas do not order all changes there are none. What the moment was that it reads from,
 * it says again. */
static bool transact(struct call *call)
{
    if (contract_certifies(&call->clients->contract))
        return transaction_takes(call);
    call_answer_now(call, call->request.op.code == FS_BEGIN ? ERR_NOTSUP : ERR_SNAPSHOT_GONE);
    return true;
}

static void load(struct clients *c)
{
    answers_begin(c);
    session_load_all(c);
    answers_loaded(c);
}

/* Only what changes something, or takes a lock, must not happen twice. */
static void request(struct clients *c, uint32_t from, const struct message *m)
{
    bool once = !serve_only_reads(&m->request.op) || m->request.op.code == FS_LOCK;
    if (m->slot >= SLOTS_MAX || !lessees_hear(c, from, m)) {
        c->refused++;
        serve_refuse(c, from, m, ERR_PERM);
        return;
    }
    struct answer *answer = once ? answers_find(c, m) : NULL;
    if (once && !answer && !answers_know(c, m)) {
        MARK(answer_forgotten);
        serve_refuse(c, from, m, ERR_UNSURE);
        return;
    }
    enum before before =
        answer ? serve_asked_before(c, &answer->slot, answers_key(answer), from, m) : BEFORE_NEVER;
    if (before == BEFORE_DONE)
        lessees_repeated(c, m);
    if (before != BEFORE_NEVER)
        return;
    if (m->request.op.code != FS_LOCK && may_claim_yet(c, m)) {
        serve_refuse(c, from, m, ERR_AGAIN);
        return;
    }
    struct call *call = call_of(c, CALL_LEADER, from, m);
    lessees_begin_call(call, m);
    call->stateless.fence = m->visit.fence;
    call->stateless.answer = once ? answers_take(c, m) : NULL;
    call->transaction = fs_settles(m->request.op.code) ? hosted(c, m) : NULL;
    if (call->transaction)
        call->transaction->refs++;
    serve_new(call, slot_of(call), m);
}

static void renew(struct clients *c, uint32_t from, const struct message *m)
{
    bool keeps_locks = m->visit.fence && merges(c) && session_find(c, m->session);
    if (!serves(c) && !keeps_locks) {
        clients_moved(c, from, m);
        return;
    }
    struct message answer = session_answer(c, m, m->session);
    answer.visit.noted = c->answers.last;
    if (m->visit.fence) {
        const struct session *visitor = visitor_heard(c, from, m, c->locks.claiming);
        if (!visitor)
            answer.err = ERR_LOCK_LOST;
        else if (visitor->claimed)
            answer.visit.fence = visitor->era;
    }
    lessees_answer(c, from, m, &answer);
    send_message(c->group, from, &answer);
    orphans_ask(c, from, m->session, m->visit.asker);
}

/* It has locks, and nothing of it is in the volume. */
static void end(struct clients *c, struct session *visitor)
{
    uint64_t id = visitor->id;
    session_drop(c, visitor);
    locks_session_ended(c, id, STAMP_ZERO);
}

static void ask_holders(struct clients *c)
{
    (void)c; /* each when it is heard of */
}

/* Z8 */
static enum orphan_step holders_asked(struct clients *c)
{
    bool silent = locks_silent_since(c, c->orphans.since) || MUTANT(visitors_not_heard);
    return silent ? ORPHANS_RECLAIM : ORPHANS_ASKED;
}

const struct server_ops server_stateless = {
    .found = found,
    .load = load,
    .tick = snapshot_reads_tick,
    .silence = silence,
    .open = open,
    .hears = hears,
    .astray = astray,
    .request = request,
    .renew = renew,
    .end = end,
    .slot = slot_of,
    .keep = keep,
    .kept = answers_unwrap,
    .use_handle = use_handle,
    .give_handle = give_handle,
    .transact = transact,
    .all_claimed = all_claimed,
    .locker = locker,
    .take_back = take_back,
    .ask_holders = ask_holders,
    .holders_asked = holders_asked,
};
