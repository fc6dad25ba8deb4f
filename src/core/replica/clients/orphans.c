/* SPDX-License-Identifier: MIT
 *
 * orphans.c: inodes without a name are reclaimed when nobody has them open any more.
 *
 * Where replicas remember nothing of their clients (stateless.c), each is asked when it is heard
 * of, for as long as one may be silent; then those are reclaimed that nobody has said to know.
 *
 * In rounds: the time of the last commit is noted; after timing.failover every answer that named an
 * orphan of that time has arrived. Then all sessions are asked which of them their kernels know, as
 * many at once as a message takes; those that nobody knows are reclaimed. A session whose client is
 * absent holds what it may have open: holdings.c.
 *
 * Invariants
 *   ORP1  An answer counts only for the question that it answers, as it says nothing about other
 *         inodes. A late one can reach the next primary, so no two primaries number a question
 *         alike: the number is the time of day.
 *   ORP2  An orphan counts for its quotas until it is reclaimed, also if it is closed. So a write
 *         that only retained bytes keep from fitting waits for a round, and then tries again.
 */
#include <stdlib.h>

#include "core/fs/quota_state.h"
#include "core/replica/clients/private.h"
#include "core/replica/quota_work.h"

#define RECLAIMS 64u /* begun at once, when no more than that are under way */

void orphans_reset(struct clients *c)
{
    struct orphans *o = &c->orphans;
    c->env->ops->timer_stop(c->env, &o->timer);
    free(o->inos);
    range_set_free(&o->created);
    *o = (struct orphans){.step = ORPHANS_REST, .round = o->round};
}

static bool note_first(void *ctx, const struct object_key *key,
                       const struct object_version *version)
{
    struct orphans *o = ctx;
    (void)version;
    o->from = key->sub;
    o->step = ORPHANS_SEEN;
    return false;
}

static void look(struct clients *c, uint64_t now)
{
    struct orphans *o = &c->orphans;
    if (now - o->since < c->timing.failover && !stamp_less(o->done, o->awaited))
        return;
    o->since = now;
    o->seen = store_last_stamp(c->store);
    (void)store_scan(c->store, OBJECT_ORPHAN, 0, 0, UINT64_MAX, STAMP_MAX, note_first, o);
    if (o->step == ORPHANS_REST)
        o->done = o->seen;
}

static bool note(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct orphans *o = ctx;
    if (!stamp_less(o->seen, version->stamp))
        o->inos[o->count++] = key->sub;
    return o->count < WIRE_ENTRIES_MAX;
}

void orphans_ask(struct clients *c, uint32_t to, uint64_t session, uint32_t asker)
{
    const struct orphans *o = &c->orphans;
    struct message m = message_new(c->group, MESSAGE_HOLDS);
    if (o->step != ORPHANS_ASKED || !o->count)
        return;
    m.session = session;
    m.serial = o->round;
    m.visit.asker = asker;
    m.holds.inos = o->inos;
    m.holds.ino_count = o->count;
    send_message(c->group, to, &m);
}

/* ORP1 */
static uint64_t next_question(const struct clients *c)
{
    const uint64_t now = c->env->ops->wall_ns(c->env);
    return now > c->orphans.round ? now : c->orphans.round + 1;
}

/* For the round's next orphans; without any it ends. */
static void ask(struct clients *c)
{
    struct orphans *o = &c->orphans;
    INVARIANT(o->step == ORPHANS_SEEN || o->step == ORPHANS_RECLAIM);
    o->step = ORPHANS_REST;
    o->count = o->next = 0;
    if (!o->inos)
        o->inos = zalloc(WIRE_ENTRIES_MAX * sizeof *o->inos);
    if (!o->from ||
        store_scan(c->store, OBJECT_ORPHAN, 0, o->from, UINT64_MAX, STAMP_MAX, note, o) != OK ||
        !o->count) {
        o->done = o->seen;
        return;
    }
    o->from = o->count == WIRE_ENTRIES_MAX ? o->inos[o->count - 1] + 1 : 0;
    o->since = now_ns(c);
    o->round = next_question(c);
    o->step = ORPHANS_ASKED;
    c->server->ask_holders(c);
}

static int ino_order(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static void forget(struct orphans *o, const struct message_holds *held)
{
    bool is_held[WIRE_ENTRIES_MAX] = {false};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < held->ino_count; i++) {
        const uint64_t *found =
            bsearch(&held->inos[i], o->inos, o->count, sizeof *o->inos, ino_order);
        if (found)
            is_held[found - o->inos] = true;
    }
    for (uint32_t i = 0; i < o->count; i++)
        if (!is_held[i])
            o->inos[kept++] = o->inos[i];
    o->count = kept;
}

void orphans_spare(struct clients *c, const struct session *session)
{
    struct orphans *o = &c->orphans;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < o->count; i++)
        if (!holdings_include(c, session, o->inos[i]))
            o->inos[kept++] = o->inos[i];
    o->count = kept;
}

void orphans_held(struct clients *c, uint32_t from, const struct message *m)
{
    struct orphans *o = &c->orphans;
    struct session *session = session_find(c, m->session);
    if (m->holds.references.len) {
        if (session && leads(c))
            holdings_reported(c, session, m);
        return;
    }
    if (!leads(c) || o->step != ORPHANS_ASKED || m->serial != o->round)
        return;
    if (session) {
        session_heard(c, session, from, m);
        session->held = true;
    }
    forget(o, &m->holds);
}

static void go_on(struct env_timer *timer);

static void reclaimed(struct call *call)
{
    struct clients *c = call->clients;
    struct orphans *o = &c->orphans;
    o->running -= o->running > 0;
    o->progressed = true;
    o->reclaims += call->request.err == OK;
    if (o->step != ORPHANS_RECLAIM || o->running > RECLAIMS)
        return;
    o->timer.fire = go_on;
    c->env->ops->timer_start(c->env, &o->timer, 0);
}

/* One question for all of them: an agent has places for few. */
static void ask_for_leases(struct clients *c)
{
    const struct orphans *o = &c->orphans;
    for (uint32_t i = o->next; i < o->count && i < o->next + RECLAIMS; i++)
        client_leases_ask_ahead(c, NULL, o->inos[i]);
    client_leases_asked(c);
}

static void reclaim(struct clients *c)
{
    struct orphans *o = &c->orphans;
    uint32_t started = 0;
    if (o->running > RECLAIMS)
        return;
    ask_for_leases(c);
    while (o->next < o->count && started < RECLAIMS && c->call_count < CALLS_MAX / 2 &&
           store_has_room(c->store)) {
        uint64_t ino = o->inos[o->next++];
        struct call *call = call_own(c, reclaimed);
        call->request.op.code = FS_RECLAIM;
        call->request.op.ino = ino;
        call->request.op.cred.checked = true;
        o->running++;
        call_execute(call);
        started++;
    }
    if (o->next == o->count)
        ask(c);
}

static bool may_reclaim(const struct clients *c)
{
    return serves(c) && has_least(c) && !c->group->yields;
}

static void go_on(struct env_timer *timer)
{
    struct clients *c = OWNER(timer, struct clients, orphans.timer);
    if (c->orphans.step == ORPHANS_RECLAIM && may_reclaim(c) && !c->group->stopping)
        reclaim(c);
}

/* The round needs an answer of the call's client, which release 0.6 gives only after the call. And
 * behind a change that it has answered, a client keeps its leases on the orphans. */
static bool may_wait(const struct call *call)
{
    const struct session *session = session_find(call->clients, call->session);
    return call->kind == CALL_LEADER && !call->sequence && quota_may_delay(&call->request.op) &&
           (!session || wire_has(session->version, WIRE_FEATURE_QUOTA_TERMS));
}

/* ORP2. Others may take the space that a round has freed, so the call may need another. */
bool orphans_delay(struct call *call)
{
    struct clients *c = call->clients;
    struct orphans *o = &c->orphans;
    if (call->request.err != ERR_DQUOT || !quota_awaits_reclaim(c->replica) || !may_wait(call))
        return false;
    if (!call->orphans.until_ns)
        call->orphans.until_ns =
            now_ns(c) + 3 * c->timing.failover + c->server->silence(&c->timing);
    else if (now_ns(c) >= call->orphans.until_ns || call->orphans.reclaims == o->reclaims)
        return false;
    call->orphans.up_to = o->awaited = store_last_stamp(c->store);
    call->orphans.reclaims = o->reclaims;
    if (!stamp_less(o->done, o->awaited)) /* files may have been closed since that round */
        o->done = STAMP_ZERO;
    return true;
}

bool orphans_block(const struct call *call)
{
    const struct orphans *o = &call->clients->orphans;
    return call->reason == REASON_ORPHANS && now_ns(call->clients) < call->orphans.until_ns &&
           (stamp_less(o->done, call->orphans.up_to) || o->running);
}

void orphans_tick(struct clients *c)
{
    struct orphans *o = &c->orphans;
    uint64_t now = now_ns(c);
    if (!o->progressed) /* those that wait for a silent client's lease must not hold up the rest */
        o->running = 0;
    o->progressed = false;
    if (!may_reclaim(c))
        return;
    switch (o->step) {
    case ORPHANS_REST:
        look(c, now);
        break;
    case ORPHANS_SEEN:
        if (now - o->since >= c->timing.failover || MUTANT(orphan_reclaimed_at_once))
            ask(c);
        break;
    case ORPHANS_ASKED:
        o->step = c->server->holders_asked(c);
        break;
    case ORPHANS_RECLAIM:
        reclaim(c);
        break;
    }
}
