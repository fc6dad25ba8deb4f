/* SPDX-License-Identifier: MIT
 *
 * suspension.c: where others cannot wait for a silent client (J3 and J4 of write_back.c, K4 of
 * locks.c), the session of one with a journal is suspended instead of ended. It keeps its replies
 * and inode numbers, so the client can send its changes later, exactly once. The client's half is
 * core/client/journal/replay.c.
 *
 * Invariants
 *   SN1  A suspension is a record that begins the session's next generation. No request of an
 *        earlier generation is executed behind it, by any primary.
 *   SN2  It revokes all leases. It revokes the locks that others want (lock_takeover.h), and lists
 *        them until the client is back.
 *   SN3  The client learns the generation when the record is committed and revoked locks are gone.
 *   SN4  A change that was answered in an earlier generation is committed only if its precondition
 *        holds, and no other session has removed one of its names (removed_names.h). It waits for
 *        others' leases like any change, and gets none.
 *   SN5  Nobody waits for a suspended session, except for its locks.
 *   SN6  The record deletes an object of the session, as its end would: a hoard stops following
 *        there (P8 of core/client/offline/apart.h). So two slots take turns.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "core/fs/precondition.h"
#include "core/replica/clients/private.h"

#define SUSPENSION_MARKS UINT64_C(0xfffffffc) /* this slot, and the next */
#define SHORT_MARK_BYTES 17u                  /* without taken locks */
#define MARK_BYTES       (SHORT_MARK_BYTES + 8 + TAKEN_MAX * TAKEN_BYTES)

STATIC_ASSERT(MARK_BYTES <= OBJECT_VALUE_MAX, "the list of taken locks fits into an object");

/* --- what is recorded --- */

static uint64_t slot_of(uint64_t generation)
{
    return SUSPENSION_MARKS + generation % 2;
}

static struct bytes encode(const struct suspension *suspension, uint8_t mark[MARK_BYTES])
{
    struct cursor cur = cursor_over(mark, MARK_BYTES);
    put_u8(&cur, suspension->state == SUSPENSION_IN_FORCE);
    put_u64(&cur, suspension->generation);
    if (suspension->taken.len)
        put_u64(&cur, suspension->generation); /* filler: the list has a fixed place */
    put_u64(&cur, suspension->locks_lost);
    if (suspension->taken.len)
        put_bytes(&cur, suspension->taken.data, suspension->taken.len);
    INVARIANT(!cur.bad);
    return (struct bytes){mark, MARK_BYTES - cursor_left(&cur)};
}

void suspension_free(struct session *session)
{
    free((void *)(uintptr_t)session->suspension.taken.data);
}

/* Copies the list. */
static void replace(struct session *session, struct suspension next)
{
    uint8_t *at = next.taken.len ? zalloc(next.taken.len) : NULL;
    INVARIANT(taken_sound(next.taken));
    next.taken = at ? bytes_copy(&at, next.taken) : (struct bytes){NULL, 0};
    suspension_free(session);
    session->suspension = next;
}

void suspension_load(struct session *session, uint64_t slot, const struct object_version *version)
{
    struct cursor cur = cursor_over(version->value.data, version->value.len);
    struct suspension stored = {.recorded = version->stamp};
    if ((slot != slot_of(0) && slot != slot_of(1)) || version->value.len < SHORT_MARK_BYTES)
        return;
    stored.state = get_u8(&cur) ? SUSPENSION_IN_FORCE : SUSPENSION_POSSIBLE;
    stored.generation = get_u64(&cur);
    stored.locks_lost = get_u64(&cur);
    const uint64_t locks_lost = get_u64(&cur);
    const struct bytes taken = {cur.at, cursor_left(&cur)};
    if (!cur.bad && taken_sound(taken)) {
        stored.locks_lost = locks_lost;
        stored.taken = taken;
    }
    replace(session, stored);
}

static bool record_possible(struct clients *c, struct session *session)
{
    uint8_t mark[MARK_BYTES] = {0};
    struct suspension next = session->suspension;
    next.state = SUSPENSION_POSSIBLE;
    next.taken.len = 0;
    if (session_put(c, session->id, slot_of(next.generation), encode(&next, mark), true) != OK)
        return false;
    if (session->suspension.taken.len) /* else a new primary would take them for free */
        c->locks.taken = store_last_stamp(c->store);
    replace(session, next);
    return true;
}

void suspension_prepare(struct clients *c, struct session *session)
{
    if (session->suspension.incarnation && session->suspension.state == SUSPENSION_IMPOSSIBLE)
        record_possible(c, session);
}

/* SN1, SN6 */
static bool record_suspension(struct clients *c, struct session *session, enum revocation what,
                              struct bytes taken)
{
    uint8_t mark[MARK_BYTES] = {0}, exists[WRITE_BACK_MARK] = {0}, scope[NAME_SCOPE_BYTES] = {0};
    const uint64_t id = session->id;
    struct suspension next = session->suspension;
    struct write_back level = session->write_back;
    level.ahead = false;
    next.state = SUSPENSION_IN_FORCE;
    next.generation++;
    next.taken = what == REVOKE_LOCKS_TOO ? (struct bytes){NULL, 0} : taken;
    if (what == REVOKE_LOCKS_TOO)
        next.locks_lost = next.generation;
    const struct write tracking = removed_names_begin(session, next.generation, scope);
    struct write writes[] = {
        tracking,
        {.action = WRITE_PUT,
         .key = session_key(id, slot_of(next.generation)),
         .value = encode(&next, mark)},
        {.action = WRITE_DELETE, .key = session_key(id, slot_of(next.generation - 1))},
        {.action = WRITE_PUT,
         .key = session_key(id, SESSION_MARK),
         .value = write_back_mark(&level, exists)},
        {.action = WRITE_DELETE, .key = session_key(id, LOCKS_MARK)},
    };
    uint32_t count = what == REVOKE_LOCKS_TOO && session->marked ? 5 : 4;
    if (replica_commit(c->replica, &(struct write_set){writes, count}, true) != OK)
        return false;
    removed_names_load(c, session, tracking.key.sub, tracking.value);
    next.recorded = store_last_stamp(c->store);
    replace(session, next);
    return true;
}

/* --- suspending --- */

bool suspension_is_possible(const struct session *session)
{
    return session->suspension.state != SUSPENSION_IMPOSSIBLE;
}

bool suspension_in_force(const struct session *session)
{
    return session->suspension.state == SUSPENSION_IN_FORCE;
}

bool suspension_took_locks(const struct session *session)
{
    return suspension_in_force(session) && !session->marked &&
           session->suspension.locks_lost == session->suspension.generation;
}

static void revoke_leases(struct clients *c, struct session *session)
{
    struct write_back *w = &session->write_back;
    for (uint32_t i = 0; i < session->slot_count; i++)
        if (session->slots[i].call)
            session->slots[i].call->dropped = session->slots[i].call->revoked = true;
    client_leases_outlive(c, session);
    client_leases_forget(c, session);
    INVARIANT(!session->held_grants.count && !session->recalled_grants.count); /* SN2 */
    session->epoch++;
    session->due = session->passed_over = session->crowded = false;
    write_back_set_presence(c, session, PRESENT);
    w->ahead = w->owes = false;
}

static void revoke_locks(struct clients *c, struct session *session)
{
    session->marked = false;
    session->claimed = true; /* a claim that is on its way counts no more */
    INVARIANT(suspension_took_locks(session));
    locks_session_ended(c, session->id, session->suspension.recorded);
}

static void tell_suspended(const struct clients *c, const struct session *session,
                           const char *locks)
{
    if (session->write_back.presence != PRESENT)
        tell(c->group,
             "the session of a client that has not returned since the failover is suspended: it "
             "loses its leases%s",
             locks);
    else
        tell(c->group,
             "the session of a client that was silent for %" PRIu64
             " ms is suspended: it loses its leases%s",
             (now_ns(c) - session->heard) / 1000000, locks);
}

static bool suspend(struct clients *c, struct session *session, enum revocation what,
                    struct bytes taken)
{
    const bool told = session->suspension.taken.len > 0;
    INVARIANT(session->suspension.state != SUSPENSION_IMPOSSIBLE);
    if (!serves(c) || !record_suspension(c, session, what, taken))
        return false;
    if (what == REVOKE_LOCKS_TOO)
        tell_suspended(c, session, " and locks");
    else if (!told)
        tell_suspended(c, session, taken.len ? ", and the locks that others want" : "");
    barriers_lose(c, session);
    revoke_leases(c, session);
    transactions_end(c, session->id); /* SN5 */
    if (what == REVOKE_LOCKS_TOO)
        revoke_locks(c, session);
    c->group->ops->recorded(c->group);
    return true;
}

bool suspension_begin(struct clients *c, struct session *session, enum revocation what)
{
    return suspend(c, session, what, session->suspension.taken);
}

bool suspension_take_lock(struct clients *c, struct session *session, const struct taken_lock *lock)
{
    uint8_t list[TAKEN_MAX * TAKEN_BYTES] = {0};
    struct cursor cur = cursor_over(list, sizeof list);
    const struct bytes before = session->suspension.taken;
    if (before.len)
        put_bytes(&cur, before.data, before.len);
    taken_put(&cur, lock);
    if (!cur.bad)
        return suspend(c, session, REVOKE_LEASES, (struct bytes){list, before.len + TAKEN_BYTES});
    suspension_begin(c, session, REVOKE_LOCKS_TOO);
    return false;
}

/* --- resuming --- */

/* What only the last process knew of ends, and recalls that it missed are repeated. */
static void note_restart(struct clients *c, struct session *session)
{
    transactions_end(c, session->id);
    snapshot_reads_end(c, session->id);
    session->reminded = 0;
    session->remind_at = 0;
}

bool suspension_hears(struct clients *c, struct session *session, const struct message_resume *said)
{
    struct suspension *suspension = &session->suspension;
    if (said->incarnation > suspension->incarnation) {
        if (suspension->incarnation)
            note_restart(c, session);
        suspension->incarnation = said->incarnation;
    }
    if (said->generation != suspension->generation) /* SN1 */
        return false;
    if (suspension_in_force(session) && clients_may_record(c) && record_possible(c, session))
        c->group->ops->recorded(c->group);
    return true;
}

/* SN3 */
bool suspension_tell(const struct clients *c, const struct session *session,
                     struct message_resume *out)
{
    const struct suspension *suspension = &session->suspension;
    out->generation = suspension->generation;
    out->locks_lost = suspension->locks_lost;
    out->taken = suspension->taken;
    return !stamp_less(c->group->committed, suspension->recorded) &&
           !(locks_held_by(c, session->id) && suspension_took_locks(session));
}

/* SN1, SN4 */
enum err suspension_permits(struct call *call)
{
    if (call->revoked)
        return ERR_MOVED;
    INVARIANT(call->replay != REPLAY_NEVER);
    if (call->replay == REPLAY_NONE || call->stepped)
        return OK;
    INVARIANT(!call->caches);
    struct workspace *ws = &call->request.ws;
    const bool is_bound = bound_call_is(&call->bound) && call->sequence;
    const bool holds =
        (is_bound ? fs_precondition_without_ctime(ws) : fs_precondition(ws)) == call->precondition;
    return holds && !removed_names_conflict(call) ? OK : ERR_ABORTED;
}
