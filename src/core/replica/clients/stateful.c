/* SPDX-License-Identifier: MIT
 *
 * stateful.c: replicas that remember their clients, `server = stateful`. Each client has a session,
 * and that is part of the volume. The law is in session.c, that of its locks in locks.c.
 */
#include "core/contract/traits.h"
#include "core/replica/clients/private.h"
#include "core/replica/clients/resting.h"
#include "core/store/chunked.h"

static enum err found(struct clients *c)
{
    (void)c; /* there are none yet */
    return OK;
}

static uint64_t silence(const struct timing *timing)
{
    return timing->silence;
}

/* Where replicas vote, a client needs to reach only one of them: relay.c. */
static bool is_relayed(struct clients *c, uint32_t from, const struct message *m)
{
    return contract_traits(&c->contract)->quorum && relay_passes(c, from, m);
}

static void astray(struct clients *c, uint32_t from, const struct message *m)
{
    if (!is_relayed(c, from, m))
        clients_moved(c, from, m);
}

/* --- a session begins and ends: records of their own --- */

static void answer_open(struct call *call)
{
    struct clients *c = call->clients;
    const struct message open = {.kind = MESSAGE_OPEN,
                                 .serial = call->serial,
                                 .visit.asker = call->asker,
                                 .open.position = call->position};
    struct message answer = session_answer(c, &open, call->session);
    const struct session *session = session_find(c, call->session);
    if (session) {
        answer.terms.numbers.from = session->write_back.loan.from;
        answer.terms.numbers.to = session->write_back.loan.to;
        bound_tell(c, session, &answer);
    }
    send_message(c->group, call->from, &answer);
}

static void answer_when_committed(struct clients *c, uint32_t from, uint64_t id,
                                  const struct message *m)
{
    struct session *session = session_find(c, id);
    if (!bound_is_its_own(session, m))
        return;
    bound_heard(c, session, m);
    session_heard(c, session, from, m);
    struct call *call = call_own(c, answer_open);
    call->session = id;
    call->serial = m->serial;
    call->from = from;
    call->asker = m->visit.asker;
    call->position.timeline = m->open.position.timeline;
    call->position.offset = m->open.position.offset;
    call->change = call->durable = true;
    call_wait(call, store_last_stamp(c->store));
}

static void open(struct clients *c, uint32_t from, const struct message *m)
{
    if (!serves(c) || !has_least(c) || is_draining(c) || c->group->stopping) {
        astray(c, from, m);
        return;
    }
    struct session *predecessor = session_find(c, m->session);
    if (predecessor) /* GP5 of grace_period.c */
        predecessor->absence.evicted = predecessor->absence.succeeded = true;
    /* Who asks again, maybe another primary, is given the same. */
    uint64_t id = m->serial > 1 ? m->serial >> 1 : 1;
    if (id >= CHUNK_HEAD_INO) /* the keys of chunks and quotas */
        id >>= 1;
    if (session_find(c, id)) {
        answer_when_committed(c, from, id, m);
        return;
    }
    struct message refused = message_new(c->group, MESSAGE_OPENED);
    refused.serial = m->serial;
    refused.visit.asker = m->visit.asker;
    refused.err = c->session_count >= SESSIONS_MAX ? ERR_LIMIT : ERR_AGAIN; /* it asks again */
    if (c->session_count >= SESSIONS_MAX || !store_has_room(c->store)) {
        send_message(c->group, from, &refused);
        return;
    }
    struct write_back begun;
    refused.err = write_back_open(c, id, m->open.writes_back, &begun);
    if (refused.err) {
        send_message(c->group, from, &refused);
        return;
    }
    struct session *session = session_add(c, id);
    session->write_back = begun;
    holdings_begin(c, session);
    answer_when_committed(c, from, id, m);
}

struct doomed {
    struct write writes[256];
    uint32_t count;
};

static bool doom(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct doomed *doomed = ctx;
    (void)version;
    doomed->writes[doomed->count++] = (struct write){.action = WRITE_DELETE, .key = *key};
    return doomed->count < sizeof doomed->writes / sizeof *doomed->writes;
}

static void end(struct clients *c, struct session *session)
{
    struct doomed doomed = {.count = 0};
    uint64_t id = session->id;
    enum err err =
        store_scan(c->store, OBJECT_SESSION, id, 0, UINT64_MAX, STAMP_MAX, doom, &doomed);
    if (err == OK && doomed.count)
        err = replica_commit(c->replica, &(struct write_set){doomed.writes, doomed.count}, true);
    if (err != OK || doomed.count == sizeof doomed.writes / sizeof *doomed.writes)
        return; /* another time */
    client_leases_outlive(c, session);
    session_drop(c, session);
    locks_session_ended(c, id, store_last_stamp(c->store));
    c->group->ops->recorded(c->group);
}

/* False: it holds nothing that its client could come back for. */
static bool suspend_expired(struct clients *c, struct session *session)
{
    return session->write_back.ahead && suspension_is_possible(session) &&
           suspension_begin(c, session, REVOKE_LOCKS_TOO);
}

static bool has_expired(const struct clients *c, const struct session *session, uint64_t now)
{
    bool waits = suspension_in_force(session) && c->session_count < SESSIONS_MAX / 2;
    return (now - session->heard) / (waits ? SUSPENDED_SESSIONS : 1) > c->timing.session;
}

/* I4 */
static void tick(struct clients *c)
{
    struct session *session;
    uint64_t now = now_ns(c);
    holdings_tick(c);
    if (!serves(c) || !has_least(c))
        return;
    RB_FOREACH(session, sessions, &c->sessions)
    if (has_expired(c, session, now)) {
        MARK(session_expired);
        if (!suspend_expired(c, session))
            session_end(c, session->id);
        return; /* one a tick: it is a commit */
    }
}

/* --- what its client says --- */

/* Who renews or asks for something is told that its session is gone. */
static bool hears(struct clients *c, uint32_t from, const struct message *m)
{
    if (m->kind != MESSAGE_REQUEST && is_relayed(c, from, m))
        return false;
    if (m->user.bound && !bound_is_its_own(session_find(c, m->session), m))
        return false;
    return m->kind == MESSAGE_RENEW || m->kind == MESSAGE_REQUEST || session_find(c, m->session);
}

static void renew(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = session_find(c, m->session);
    if (session && leads(c)) { /* it is there, whatever we can do for it */
        session_heard(c, session, from, m);
        bound_heard(c, session, m);
        client_clock_heard(c, &session->clock, m);
    }
    /* A primary that does not know yet that it was deposed lacks the sessions of later views. */
    if (!serves(c) ||
        (session ? !client_clock_admits(c, &session->clock) : m->number > c->group->view.number)) {
        clients_moved(c, from, m);
        return;
    }
    struct message answer = session_answer(c, m, m->session);
    if (session && m->renew.resume.generation > session->suspension.generation) {
        clients_moved(c, from, m);
        if (m->number <= c->group->view.number) /* the volume has lost that record */
            session_end(c, session->id);
        return;
    }
    answer.err = session ? OK : ERR_SESSION;
    if (session && !suspension_hears(c, session, &m->renew.resume)) {
        if (!suspension_tell(c, session, &answer.terms.resume))
            return;
    } else if (session) {
        if (m->renew.caches)
            client_leases_answer(c, session, m->scopes, &answer.terms.lease);
        removed_names_renewed(c, session, &m->renew.behind);
        write_back_heard(c, session, m);
        session = session_find(c, m->session); /* that may have ended it */
        if (!session) {
            clients_moved(c, from, m); /* it renews again, and is told then */
            return;
        }
        answer.terms.pause_ns = resting_renewed(c, session, m->renew.pause_ns);
        bound_tell(c, session, &answer);
    }
    send_message(c->group, from, &answer);
}

static void request(struct clients *c, uint32_t from, const struct message *m)
{
    struct session *session = session_find(c, m->session);
    if (!session || m->slot >= SLOTS_MAX) {
        c->refused++;
        serve_refuse(c, from, m, ERR_SESSION);
        return;
    }
    session_heard(c, session, from, m);
    bound_heard(c, session, m);
    session->pause_ns = 0;
    client_clock_heard(c, &session->clock, m);
    if (!client_clock_admits(c, &session->clock) ||
        !suspension_hears(c, session, &m->request.resume)) {
        clients_moved(c, from, m); /* so it renews its session */
        return;
    }
    write_back_heard(c, session, m);
    if (!session_find(c, m->session) ||
        session->suspension.generation != m->request.resume.generation)
        return; /* others went on, and it was in their way */
    struct slot *slot = session_slot(session, m->slot);
    switch (serve_asked_before(c, slot, session_key(m->session, m->slot), from, m)) {
    case BEFORE_NEVER:
        break;
    case BEFORE_DONE:
        write_back_done(c, session, m->request.behind.sequence);
        return;
    case BEFORE_UNDER_WAY:
        return;
    }
    if (m->request.op.new_ino &&
        (!m->request.behind.sequence || !write_back_may_make(c, session, m->request.op.new_ino))) {
        c->refused++;
        serve_refuse(c, from, m, ERR_PERM);
        return;
    }
    struct call *call = call_of(c, CALL_LEADER, from, m);
    /* A transaction sees another state; and what a machine that was apart has changed is too much
     * to be named. */
    const bool checks = m->user.bound ? bound_may_cache(c, session, m) : m->request.op.cred.checked;
    call->caches = m->request.caches && checks && !m->request.op.txn &&
                   !(m->request.op.code == FS_WRITE && (m->request.op.flags & FS_WRITE_CHANGES));
    call->able = m->request.behind.able && session->write_back.able;
    call->sequence = m->request.behind.sequence;
    call->after = m->request.behind.after;
    call->first = m->request.behind.first;
    call->order = m->request.behind.order;
    call->followed = m->request.behind.followed;
    call->lacks_blocks = m->request.behind.lacks_blocks;
    call->round_trip_ns = m->request.behind.round_trip_ns;
    call->replay = m->request.resume.replay;
    call->precondition = m->request.resume.precondition;
    call->caches &= call->replay == REPLAY_NONE;
    serve_new(call, slot, m);
}

/* --- its requests --- */

static struct slot *slot_of(const struct call *call)
{
    const struct session *session = session_find(call->clients, call->session);
    return session && call->slot < session->slot_count ? &session->slots[call->slot] : NULL;
}

/* I1. Who asks again is told the same. */
static enum err keep(struct call *call)
{
    static const struct fs_result nothing;
    struct clients *c = call->clients;
    struct request *request = &call->request;
    const struct fs_result *result = serve_tells(call) ? &request->result : &nothing;
    if (!session_find(c, call->session))
        return ERR_SESSION;
    ws_put(&request->ws, session_key(call->session, call->slot),
           wire_keep_reply(call->serial, OK, result, &c->replies));
    return OK;
}

static struct bytes kept(struct bytes value, const struct message *m)
{
    (void)m;
    return value;
}

static void no_handle(struct call *call)
{
    (void)call; /* the session holds what is open: orphans.c */
}

/* --- its locks --- */

static bool all_claimed(struct clients *c)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    if (locks_unclaimed(session))
        return false;
    return true;
}

static struct session *locker(struct call *call)
{
    return session_find(call->clients, call->session);
}

/* --- what its machine has open --- */

static void ask_holders(struct clients *c)
{
    struct session *session;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        session->held = MUTANT(orphan_holders_not_asked);
        if (session->from)
            orphans_ask(c, session->from, session->id, session->asker);
    }
}

static enum orphan_step holders_asked(struct clients *c)
{
    struct session *session;
    const bool due = now_ns(c) - c->orphans.since > c->timing.failover;
    RB_FOREACH(session, sessions, &c->sessions)
    {
        if (session->held)
            continue;
        if (!due || !holdings_apply(c, session))
            return due ? ORPHANS_REST : ORPHANS_ASKED;
        orphans_spare(c, session);
    }
    return ORPHANS_RECLAIM;
}

const struct server_ops server_stateful = {
    .found = found,
    .load = session_load_all,
    .tick = tick,
    .silence = silence,
    .open = open,
    .hears = hears,
    .astray = astray,
    .request = request,
    .renew = renew,
    .end = end,
    .slot = slot_of,
    .keep = keep,
    .kept = kept,
    .use_handle = no_handle,
    .give_handle = no_handle,
    .transact = transaction_takes,
    .all_claimed = all_claimed,
    .locker = locker,
    .take_back = lock_takeover_tick,
    .ask_holders = ask_holders,
    .holders_asked = holders_asked,
};
