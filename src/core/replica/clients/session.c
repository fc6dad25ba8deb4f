/* SPDX-License-Identifier: MIT
 *
 * session.c: who asks, and what each has been answered: so that a request that comes again takes
 * effect once (slots as in NFSv4.1, RFC 8881 section 2.10.6).
 *
 * Law
 *   I1  A session is an object (its id, SESSION_MARK); the reply to the last request in each of its
 *       slots that changed something is the object (id, slot), committed in one record with what it
 *       changed.
 *   I2  A request is carried out only if its slot's kept serial is smaller, and no other with that
 *       serial is under way in this reign. One that failed or changed nothing is answered from
 *       memory when it comes again, for as long as the reign lasts.
 *   I3  A request names the view that its sender knew; only those of this reign are taken. So what
 *       was sent to an earlier primary and comes late does nothing. And the sender takes no answer
 *       to a change from a view older than the one in which it was sent last
 *       (core/client/session/slots.c): what changed nothing then may do so when it is carried out
 *       by the next primary.
 *   I4  A session that was not heard of for timing.session is closed: its objects go.
 *   I5  A parked request ends without effect when its slot is used again, as after a restart of
 *       the client. It may be waiting for a lease or a delegation, which the client returns only
 *       after the new request.
 *   I6  The failure of a change is answered behind a record of this term. An earlier primary may
 *       have made that change without acknowledging it, and a log without such a record can still
 *       give way to that primary's (core/replica/succession.h, SU2).
 */
#include <stdlib.h>
#include <string.h>

#include "core/fs/quota.h"
#include "core/replica/clients/private.h"
#include "core/store/chunked.h"

static int session_order(const struct session *a, const struct session *b)
{
    return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE(sessions, session, link, session_order)

struct object_key session_key(uint64_t id, uint64_t slot)
{
    if (MUTANT(slots_share_replies) && slot != SESSION_MARK)
        slot = 0;
    return (struct object_key){.kind = OBJECT_SESSION, .ino = id, .sub = slot};
}

enum err session_commit(struct clients *c, const struct write_set *writes, bool frees)
{
    enum err err = replica_commit(c->replica, writes, frees);
    if (err != ERR_FAILED)
        return err;
    c->group->ops->broke(c->group, err);
    return ERR_AGAIN; /* its client asks again, and finds another replica */
}

enum err session_put(struct clients *c, uint64_t id, uint64_t slot, struct bytes value, bool frees)
{
    struct write write = {.action = WRITE_PUT, .key = session_key(id, slot), .value = value};
    return session_commit(c, &(struct write_set){&write, 1}, frees);
}

enum err session_mark_term(struct clients *c, uint64_t id)
{
    struct object_version mark;
    if (!stamp_equal(store_last_stamp(c->store), c->term_began))
        return OK;
    enum err err = store_get(c->store, session_key(id, SESSION_MARK), STAMP_MAX, &mark);
    if (err != OK || !mark.present)
        return err;
    arena_reset(&c->replies);
    mark.value.data = arena_copy(&c->replies, mark.value.data, mark.value.len);
    err = session_put(c, id, SESSION_MARK, mark.value, true);
    if (err == OK)
        c->group->ops->recorded(c->group);
    return err;
}

struct session *session_find(struct clients *c, uint64_t id)
{
    struct session key = {.id = id};
    return RB_FIND(sessions, &c->sessions, &key);
}

struct session *session_add(struct clients *c, uint64_t id)
{
    struct session *session = session_find(c, id);
    if (session)
        return session;
    session = calloc(1, sizeof *session);
    INVARIANT(session != NULL);
    session->id = id;
    session->heard = now_ns(c);
    session->epoch = c->group->term_from << 32 | 1;
    RB_INSERT(sessions, &c->sessions, session);
    c->session_count++;
    return session;
}

void session_drop(struct clients *c, struct session *session)
{
    for (uint32_t i = 0; i < session->slot_count; i++) {
        if (session->slots[i].call)
            session->slots[i].call->dropped = true;
        free((void *)(uintptr_t)session->slots[i].quiet.value.data);
    }
    client_leases_forget(c, session);
    bound_free(c, session);
    transactions_end(c, session->id);
    snapshot_reads_end(c, session->id);
    write_back_set_presence(c, session, PRESENT);
    footprint_free(session);
    suspension_free(session);
    removed_names_forget(c, session);
    RB_REMOVE(sessions, &c->sessions, session);
    c->session_count--;
    range_set_free(&session->holdings.inodes);
    free(session->slots);
    free(session);
}

void session_forget_all(struct clients *c)
{
    struct session *session;
    while ((session = RB_MIN(sessions, &c->sessions)))
        session_drop(c, session);
    penalties_free(c);
}

static bool load_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    uint64_t txn;
    if (key->kind != OBJECT_SESSION || object_is_of_chunk(key))
        return false;
    if (object_key_equal(key, &(struct object_key)GROUP_OBJECT))
        return true;
    if (penalties_load(ctx, key, version->value))
        return true;
    if (key->ino == ANSWERS_SESSION) {
        if (key->sub != SESSION_MARK)
            answers_load(ctx, key->sub, version->value);
        return true;
    }
    if (quota_is(key))
        return true;
    if (staged_is(key, &txn)) {
        prepared_load(ctx, txn, key->sub, version);
        return true;
    }
    struct session *session = session_add(ctx, key->ino);
    locks_loaded(session, key->sub);
    bound_load(session, key->sub);
    holdings_load(ctx, session, key->sub, version->value);
    suspension_load(session, key->sub, version);
    removed_names_load(ctx, session, key->sub, version->value);
    footprint_load(session, key->sub, version->value);
    write_back_load(ctx, session, key->sub, version->value);
    return true;
}

void session_load_all(struct clients *c)
{
    struct store_walk walk = {
        .from = session_key(0, 0), .at = STAMP_MAX, .most = UINT32_MAX, .more = true};
    session_forget_all(c);
    c->away_until = 0;
    if (MUTANT(sessions_forgotten))
        return;
    enum err err = store_walk(c->store, &walk, load_one, c);
    if (err == OK && walk.more && object_is_of_chunk(&walk.next)) { /* there may be millions */
        walk.from = session_key(CHUNK_RECORD_INO + 1, 0);
        err = store_walk(c->store, &walk, load_one, c);
    }
    if (err != OK)
        c->group->ops->broke(c->group, err);
}

struct slot *session_slot(struct session *session, uint32_t slot)
{
    if (slot >= SLOTS_MAX)
        return NULL;
    if (slot >= session->slot_count) {
        uint32_t count = session->slot_count ? session->slot_count : 4;
        while (count <= slot)
            count *= 2;
        session->slots = realloc(session->slots, sizeof *session->slots * count);
        INVARIANT(session->slots != NULL);
        memset(session->slots + session->slot_count, 0,
               sizeof *session->slots * (count - session->slot_count));
        session->slot_count = count;
    }
    return &session->slots[slot];
}

void slot_keep(struct slot *slot, const struct call *call, struct stamp rests_on)
{
    struct arena *arena = &call->clients->replies;
    arena_reset(arena);
    struct bytes reply = wire_keep_reply(call->serial, OK, &call->request.result, arena);
    uint8_t *kept = realloc((void *)(uintptr_t)slot->quiet.value.data, reply.len);
    INVARIANT(kept != NULL);
    memcpy(kept, reply.data, reply.len);
    slot->quiet =
        (struct object_version){.stamp = rests_on, .present = true, .value = {kept, reply.len}};
}

void session_heard(struct clients *c, struct session *session, uint32_t from,
                   const struct message *m)
{
    session->from = from;
    session->version = m->version;
    session->asker = m->visit.asker;
    holdings_heard(session);
    session->heard = now_ns(c);
    session->absence.succeeded = false;
}

struct message session_answer(struct clients *c, const struct message *question, uint64_t id)
{
    struct message m =
        message_new(c->group, question->kind == MESSAGE_OPEN ? MESSAGE_OPENED : MESSAGE_RENEWED);
    message_echo(&m, question);
    m.session = id;
    m.terms.view = c->group->view;
    m.terms.position = positions_confirm(
        c, question->kind == MESSAGE_OPEN ? &question->open.position : &question->renew.position);
    c->group->ops->tell_room(c->group, &m);
    m.terms.space.near_quota = replica_near_limits(c->replica, c->session_count);
    m.terms.space.has_quotas = replica_has_limits(c->replica);
    m.terms.near_trees = replica_near_trees(c->replica, NULL);
    m.terms.direct_least = chunk_direct_least(replica_chunks(c->replica));
    return m;
}

void session_end(struct clients *c, uint64_t id)
{
    struct session *session = session_find(c, id);
    if (session && serves(c))
        c->server->end(c, session);
}
