/* SPDX-License-Identifier: MIT
 *
 * orphans.c: inodes without a name are reclaimed when nobody has them open any more.
 *
 * Where replicas remember nothing of their clients (stateless.c), each is asked when it is heard
 * of, for as long as one may be silent; then those are reclaimed that nobody has said to know.
 *
 * In rounds: those that are there are noted; after timing.failover, when every answer that named
 * one has arrived, all sessions are asked which of them their kernels know; those that nobody knows
 * are reclaimed. A session whose client is absent holds what it may have open: holdings.c.
 */
#include <stdlib.h>

#include "core/replica/clients/private.h"

#define RECLAIMS 64u /* begun at once */

void orphans_reset(struct clients *c)
{
    struct orphans *o = &c->orphans;
    free(o->inos);
    range_set_free(&o->created);
    *o = (struct orphans){.step = ORPHANS_REST, .round = o->round};
}

static bool note(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct orphans *o = ctx;
    (void)version;
    o->inos[o->count++] = key->sub;
    return o->count < WIRE_ENTRIES_MAX;
}

static void look(struct clients *c, uint64_t now)
{
    struct orphans *o = &c->orphans;
    if (now - o->since < c->timing.failover)
        return;
    o->since = now;
    o->count = o->next = 0;
    if (!o->inos)
        o->inos = calloc(WIRE_ENTRIES_MAX, sizeof *o->inos);
    INVARIANT(o->inos != NULL);
    if (store_scan(c->store, OBJECT_ORPHAN, 0, o->from, UINT64_MAX, STAMP_MAX, note, o) == OK &&
        o->count)
        o->step = ORPHANS_SEEN;
    /* Those that are kept for offline clients must not hide the others. */
    o->from = o->count == WIRE_ENTRIES_MAX ? o->inos[o->count - 1] + 1 : 0;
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

static void ask(struct clients *c, uint64_t now)
{
    struct orphans *o = &c->orphans;
    if (now - o->since < c->timing.failover && !MUTANT(orphan_reclaimed_at_once))
        return;
    o->since = now;
    o->round++;
    o->step = ORPHANS_ASKED;
    c->server->ask_holders(c);
}

static void forget(struct orphans *o, uint64_t ino)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < o->count; i++)
        if (o->inos[i] != ino)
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
    for (uint32_t i = 0; i < m->holds.ino_count; i++)
        forget(o, m->holds.inos[i]);
}

static void reclaimed(struct call *call)
{
    (void)call; /* nobody waits for it */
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
    ask_for_leases(c);
    while (o->next < o->count && started < RECLAIMS && c->call_count < CALLS_MAX / 2 &&
           store_has_room(c->store)) {
        uint64_t ino = o->inos[o->next++];
        struct call *call = call_own(c, reclaimed);
        call->request.op.code = FS_RECLAIM;
        call->request.op.ino = ino;
        call->request.op.cred.checked = true;
        call->dropped = true;
        call_execute(call);
        started++;
    }
    if (o->next == o->count)
        o->step = ORPHANS_REST;
}

void orphans_tick(struct clients *c)
{
    struct orphans *o = &c->orphans;
    uint64_t now = now_ns(c);
    if (!serves(c) || !has_least(c) || c->group->yields)
        return;
    switch (o->step) {
    case ORPHANS_REST:
        look(c, now);
        break;
    case ORPHANS_SEEN:
        ask(c, now);
        break;
    case ORPHANS_ASKED:
        o->step = c->server->holders_asked(c);
        break;
    case ORPHANS_RECLAIM:
        reclaim(c);
        break;
    }
}
