/* SPDX-License-Identifier: MIT
 *
 * penalties.c: see penalties.h.
 */
#include "core/replica/clients/penalties.h"

#include <inttypes.h>

#include "core/base/mutants_bound.h"
#include "core/replica/clients/private.h"

/* Plus the user, in ANSWERS_SESSION. Release 0.6 ignores slots that are so high. */
#define PENALTY_MARKS (UINT64_C(1) << 32)
#define MARK_BYTES    12u
#define HOLDS_FIRST   2u
#define GROWTH        4u

struct penalty {
    uint32_t uid;
    uint32_t holds;    /* its length */
    uint64_t until_ns; /* on the wall clock, which the next primary has too */
    bool is_recorded;
};

static const struct hash_shape by_uid = {sizeof(uint32_t), sizeof(struct penalty)};

static uint64_t wall_ns(const struct clients *c)
{
    return c->env->ops->wall_ns(c->env);
}

static bool is_of_user(const struct session *session, uint32_t uid)
{
    return session->bound.user.digest && session->bound.user.cred.uid == uid;
}

bool penalty_applies(const struct clients *c, const struct session *session)
{
    const struct bound_user *user = &session->bound.user;
    const struct penalty *penalty =
        user->digest ? hash_find(&c->penalties, by_uid, &user->cred.uid) : nullptr;
    return penalty && wall_ns(c) < penalty->until_ns;
}

/* --- offences --- */

/* PN1, PN2, PN3 */
static void impose(struct clients *c, const struct session *offender)
{
    const uint32_t uid = offender->bound.user.cred.uid;
    struct session *session;
    if (!offender->bound.user.digest || penalty_applies(c, offender) ||
        MUTANT(bound_never_penalised))
        return;
    struct penalty *penalty = hash_add(&c->penalties, by_uid, &uid, nullptr);
    const uint32_t holds = penalty->holds ? penalty->holds * GROWTH : HOLDS_FIRST;
    penalty->holds = holds < PENALTY_HOLDS_MOST ? holds : PENALTY_HOLDS_MOST;
    const uint64_t length = penalty->holds * bound_hold_ns(c);
    penalty->until_ns = wall_ns(c) + length;
    penalty->is_recorded = false;
    INVARIANT(penalty_applies(c, offender)); /* PN1 */
    RB_FOREACH(session, sessions, &c->sessions)
    if (is_of_user(session, uid))
        bound_withdraw(c, session);
    tell(c->group,
         "a bound client of the user %" PRIu32 " has kept others waiting: this user's clients get "
         "no leases for %" PRIu64 " s",
         uid, length / 1000000000);
}

static bool is_late(const struct clients *c, uint64_t since)
{
    return now_ns(c) >= since + c->timing.failover / 4 * 3 + grace(c);
}

/* A client could return each lease in time, and take the next one that the call needs. */
void penalties_note_wait(struct call *call, const struct session *session)
{
    struct clients *c = call->clients;
    struct bound_call *bound = &call->bound;
    if (!bound->awaits_since || !is_of_user(session, bound->awaited_uid)) {
        bound->awaited_uid = session->bound.user.cred.uid;
        bound->awaits_since = session->bound.user.digest ? now_ns(c) : 0;
    } else if (is_late(c, bound->awaits_since)) {
        impose(c, session);
    }
}

static bool withholds(const struct clients *c, const struct session *session)
{
    const struct bound_session *bound = &session->bound;
    if (bound->is_withdrawing && is_late(c, bound->withdrawn_ns) && bound_holds(c, session))
        return true;
    for (const struct grant *grant = session->recalled_grants.oldest;
         grant && is_late(c, grant->since); grant = grant->newer)
        if (client_leases_awaits(c, grant))
            return true;
    return false;
}

/* Changes stay held if one short transaction with precedence follows the other. */
static void look_at_precedence(struct clients *c)
{
    const struct transaction *t = transactions_awaited(c);
    const struct session *session = t ? session_find(c, t->session) : nullptr;
    const struct call *held = c->held.first;
    if (session && (is_late(c, t->began_ns) || (held && is_late(c, held->began_ns))))
        impose(c, session);
}

/* --- records: PN4 --- */

static struct object_key key_of(uint32_t uid)
{
    return session_key(ANSWERS_SESSION, PENALTY_MARKS + uid);
}

static bool commit(struct clients *c, struct write write)
{
    if (session_commit(c, &(struct write_set){&write, 1}, true) != OK)
        return false;
    c->group->ops->recorded(c->group);
    return true;
}

static void record(struct clients *c, struct penalty *penalty)
{
    uint8_t mark[MARK_BYTES] = {};
    struct cursor cur = cursor_over(mark, sizeof mark);
    const uint32_t uid = penalty->uid;
    put_u32(&cur, penalty->holds);
    put_u64(&cur, penalty->until_ns);
    const struct write write = {
        .action = WRITE_PUT, .key = key_of(uid), .value = {mark, sizeof mark}};
    if (commit(c, write) && (penalty = hash_find(&c->penalties, by_uid, &uid)))
        penalty->is_recorded = true; /* a commit may end the term, and the table with it */
}

static void forget(struct clients *c, uint32_t uid)
{
    if (commit(c, (struct write){.action = WRITE_DELETE, .key = key_of(uid)}) &&
        hash_find(&c->penalties, by_uid, &uid))
        hash_remove(&c->penalties, by_uid, &uid);
}

/* One commit a tick. A clock that is set back does not prolong a penalty beyond its length. */
static void maintain(struct clients *c)
{
    struct penalty *all = c->penalties.entries, *due = nullptr;
    const uint64_t now = wall_ns(c), hold = bound_hold_ns(c);
    for (uint32_t i = 0; i < c->penalties.count; i++) {
        if (all[i].until_ns > now + all[i].holds * hold)
            all[i].until_ns = now + all[i].holds * hold;
        if (!all[i].is_recorded || now >= all[i].until_ns + PENALTY_HOLDS_MOST * hold)
            due = &all[i];
    }
    if (due && !due->is_recorded)
        record(c, due);
    else if (due)
        forget(c, due->uid);
}

void penalties_tick(struct clients *c)
{
    struct session *session;
    if (!clients_may_record(c)) /* nor could a client write back now */
        return;
    if (c->withdrawing || c->leases.grants.recalled)
        RB_FOREACH(session, sessions, &c->sessions)
        {
            if (session->bound.user.digest && !penalty_applies(c, session) && withholds(c, session))
                impose(c, session);
        }
    look_at_precedence(c);
    if (c->penalties.count)
        maintain(c);
}

bool penalties_load(struct clients *c, const struct object_key *key, struct bytes value)
{
    struct cursor cur = cursor_over(value.data, value.len);
    struct penalty stored = {.uid = (uint32_t)key->sub, .is_recorded = true};
    if (key->ino != ANSWERS_SESSION || key->sub != PENALTY_MARKS + stored.uid)
        return false;
    stored.holds = get_u32(&cur);
    stored.until_ns = get_u64(&cur);
    if (!cur.bad && stored.holds <= PENALTY_HOLDS_MOST && !MUTANT(penalty_ends_with_term))
        *(struct penalty *)hash_add(&c->penalties, by_uid, &stored.uid, nullptr) = stored;
    return true;
}

void penalties_free(struct clients *c)
{
    hash_free(&c->penalties);
}
