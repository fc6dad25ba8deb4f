/* SPDX-License-Identifier: MIT
 *
 * lessees.c: leases at a replica that answers alone (gossip, Bayou). They are those of
 * client_leases.c and write_back.c, with this replica in the primary's place. The client's half is
 * in core/client/cache/grantor.c.
 *
 * A client's cache equals this replica's state for as long as its promise lasts. So a cached answer
 * is one that the replica would give at that moment, and has the same guarantees. After a restart
 * of the replica, the cache keeps the last state before it until the promise ends.
 *
 * Definitions
 *   lessee     a client that caches, as this replica has it in memory
 *   update     here: a commit that no client of this replica has asked for
 *   irregular  a call that uses other inodes than it names, or leaves something else than fs_apply
 *
 * Invariants
 *   LE1  Nothing of a lessee is stored. It is forgotten only when it says so, when its promise has
 *        ended, or with the replica's state. Each gets a random epoch, so its client notices.
 *   LE2  An update is committed only when no lessee has both a promise and a lease on an inode that
 *        it writes, or of which it leaves a trace: traces decide where an open file goes on.
 *   LE3  While an update waits, no lease is granted or made exclusive. So gossip waits for one
 *        round of recalls.
 *   LE4  An update after which the replica does not serve waits for all exclusive leases, because
 *        their holders can return them only while it serves.
 *   LE5  Changes that a client has answered are never fenced. If it was passed over, or comes from
 *        another replica, they are made in their order, like calls that took that long. Only a
 *        request advances that order: it has shown that this replica has the earlier changes (LC1
 *        of gossip/lazy.c).
 *   LE6  An irregular call recalls its own client's leases too, and so does one that its client
 *        sent before it last changed its replica. An irregular read brings no lease.
 *   LE7  No lease is exclusive on a file whose writes have been rerouted by a merge. So the tokens
 *        of open files that its holder has seen mean this inode (GR5 of grantor.c).
 */
#include "core/replica/clients/lessees.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/replica/clients/private.h"
#include "core/replica/reconcile/trace.h"

#define SILENT_FAILOVERS 4u   /* a lessee that is not heard for so long is forgotten */
#define RECALL_BATCH     512u /* inodes of one update that are recalled together */
#define LANE_TRIES       4u

struct sessions *lessees_of(struct clients *c)
{
    return c->lessees.soft ? &c->lessees.all : &c->sessions;
}

struct session *lessee_find(struct clients *c, uint64_t id)
{
    struct session key = {.id = id};
    return RB_FIND(sessions, lessees_of(c), &key);
}

static struct session *find_soft(struct clients *c, uint64_t id)
{
    return c->lessees.soft ? lessee_find(c, id) : NULL;
}

/* --- beginning and end: LE1 --- */

static uint64_t draw_epoch(const struct clients *c)
{
    return MUTANT(lessee_epoch_repeats) ? 1 : c->env->ops->random(c->env) >> 1 | 1;
}

static struct session *add(struct clients *c, const struct message *m)
{
    struct session *lessee = zalloc(sizeof *lessee);
    lessee->id = m->session;
    lessee->epoch = draw_epoch(c);
    lessee->write_back.able = lessee->write_back.ahead = m->request.behind.able;
    lessee->write_back.turn = 1; /* a probe for a causality token names no change */
    const struct session *other = RB_INSERT(sessions, &c->lessees.all, lessee);
    INVARIANT(c->lessees.soft && !other);
    return lessee;
}

/* Its calls that wait for their turn would run out of turn. */
static void drop(struct clients *c, struct session *lessee)
{
    for (struct call *call = c->parked.first, *next; call; call = next) {
        next = call->wait_next;
        if (call->kind != CALL_OWN && call->session == lessee->id)
            call_free(call);
    }
    client_leases_forget(c, lessee);
    INVARIANT(!lessee->held_grants.count && !lessee->recalled_grants.count);
    RB_REMOVE(sessions, &c->lessees.all, lessee);
    free(lessee);
}

void lessees_close(struct clients *c, uint64_t id)
{
    struct session *lessee = find_soft(c, id);
    if (!lessee)
        return;
    drop(c, lessee);
    calls_go_on(c);
}

void lessees_tick(struct clients *c)
{
    struct session *lessee, *next;
    uint64_t now = now_ns(c);
    for (lessee = RB_MIN(sessions, &c->lessees.all); lessee; lessee = next) {
        next = RB_NEXT(sessions, &c->lessees.all, lessee);
        bool silent = now - lessee->heard > SILENT_FAILOVERS * c->timing.failover;
        if ((silent && now >= lessee->promised_until) || MUTANT(lessee_forgotten_early)) {
            barriers_lose(c, lessee);
            drop(c, lessee);
        }
    }
}

void lessees_forget_all(struct clients *c)
{
    struct session *lessee;
    while ((lessee = RB_MIN(sessions, &c->lessees.all)))
        drop(c, lessee);
}

void lessee_revoke(struct clients *c, struct session *lessee)
{
    INVARIANT(c->lessees.soft && now_ns(c) >= lessee->promised_until);
    if (lessee->write_back.owes)
        tell(c->group,
             "a client that was silent for %" PRIu64
             " ms loses its leases: changes that it has not written back will come late",
             (now_ns(c) - lessee->heard) / 1000000);
    client_leases_forget(c, lessee);
    lessee->epoch = draw_epoch(c);
    lessee->due = lessee->passed_over = lessee->crowded = false;
}

/* --- requests --- */

static bool may_number(const struct clients *c, const struct message *m)
{
    uint64_t ino = m->request.op.new_ino;
    return c->lessees.soft && m->request.behind.sequence && m->request.op.cred.checked &&
           ino >= APART_INO && ino < 2 * APART_INO;
}

bool lessees_hear(struct clients *c, uint32_t from, const struct message *m)
{
    if (m->request.op.new_ino && !may_number(c, m))
        return false;
    if (!c->lessees.soft || !m->request.caches)
        return true;
    struct session *lessee = lessee_find(c, m->session);
    if (!lessee)
        lessee = add(c, m);
    if (lessee->write_back.able && !lessee->footprint.machine[0] && c->machine) /* for barrier.c */
        c->machine(c->served_ctx, from, lessee->footprint.machine);
    if (lessee->moves < m->visit.moves)
        lessee->moves = m->visit.moves;
    session_heard(c, lessee, from, m);
    write_back_heard(c, lessee, m);
    return true;
}

void lessees_repeated(struct clients *c, const struct message *m)
{
    struct session *lessee = find_soft(c, m->session);
    if (lessee)
        write_back_done(c, lessee, m->request.behind.sequence);
}

void lessees_begin_call(struct call *call, const struct message *m)
{
    const struct session *lessee = find_soft(call->clients, m->session);
    if (!lessee || !m->request.caches)
        return;
    call->caches = true; /* every answer names the epoch: LE1 */
    call->stateless.moves = m->visit.moves;
    call->stateless.irregular = !m->request.op.cred.checked || m->request.op.txn;
    call->able = m->request.behind.able && lessee->write_back.able;
    if (!call->able)
        return;
    call->sequence = m->request.behind.sequence;
    call->after = m->request.behind.after;
    call->first = m->request.behind.first;
    call->lacks_blocks = m->request.behind.lacks_blocks;
}

/* --- numbers for the inodes that a client makes --- */

static bool note_key(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)version;
    *(struct object_key *)ctx = *key;
    return false;
}

static bool is_free_lane(struct clients *c, uint64_t from)
{
    struct store_walk walk = {
        .from = {OBJECT_INODE, from, 0}, .at = STAMP_MAX, .most = 1, .more = true};
    struct object_key next = {0};
    INVARIANT(from % INODE_LANE == 0);
    if (store_walk(c->store, &walk, note_key, &next) != OK)
        return false;
    return next.kind != OBJECT_INODE || next.ino >= from + INODE_LANE;
}

static void give_numbers(struct clients *c, struct message_numbers *out)
{
    for (uint32_t i = 0; i < LANE_TRIES && !out->to; i++) {
        uint64_t lane = c->env->ops->random(c->env) & ((1u << INODE_LANE_BITS) - 1);
        uint64_t from = APART_INO | lane * INODE_LANE;
        if (is_free_lane(c, from))
            *out = (struct message_numbers){.from = from, .to = from + INODE_LANE};
    }
}

void lessees_answer(struct clients *c, uint32_t from, const struct message *question,
                    struct message *answer)
{
    if (!c->lessees.soft)
        return;
    const struct message_renew *renew = question->kind == MESSAGE_RENEW ? &question->renew : NULL;
    if (renew ? renew->behind.able && !renew->numbers_end : question->open.writes_back)
        give_numbers(c, &answer->terms.numbers);
    struct session *lessee = lessee_find(c, question->session);
    if (!renew || !lessee || !serves(c))
        return;
    session_heard(c, lessee, from, question);
    client_leases_answer(c, lessee, question->scopes, &answer->terms.lease);
    struct message heard = *question;
    heard.renew.behind.first = 0; /* LE5 */
    write_back_heard(c, lessee, &heard);
    lessee->write_back.owes &= renew->behind.first <= renew->behind.sequence;
}

/* --- exclusive leases --- */

/* LE3, LE7 */
bool lessees_may_exclude(struct clients *c, uint64_t ino)
{
    struct object_key first = trace_key(ino, TRACE_REROUTED), found = {0};
    if (!c->lessees.soft)
        return true;
    enum err err = store_scan(c->store, first.kind, first.ino, first.sub, first.sub | TRACE_HASH,
                              STAMP_MAX, note_key, &found);
    return err == OK && !found.ino;
}

/* --- updates: LE2 to LE4 --- */

struct clearing {
    struct clients *clients;
    uint64_t last, recalled;
    bool waits;
};

static bool clear(void *ctx, const struct ws_found *object)
{
    struct clearing *clearing = ctx;
    struct clients *c = clearing->clients;
    uint64_t ino = object->key.ino;
    if (trace_is_key(&object->key) && object->version.present)
        ino ^= trace_key(0, 0).ino;
    if (ino == clearing->last || object->key.kind == OBJECT_SESSION)
        return true;
    clearing->last = ino;
    clearing->waits |= client_leases_recall(c, ino);
    if (c->leases.recalled - clearing->recalled >= RECALL_BATCH) {
        clearing->recalled = c->leases.recalled;
        client_leases_asked(c);
    }
    return true;
}

bool lessees_block_update(struct clients *c)
{
    c->lessees.gathers = c->lessees.gathers && client_leases_gather_all(c);
    return c->lessees.gathers;
}

bool lessees_delay_update(struct clients *c, struct workspace *ws, bool interrupts)
{
    struct clearing clearing = {.clients = c, .recalled = c->leases.recalled};
    if (!c->leases.grants.count || !ws->writes || MUTANT(gossip_overtakes_leases))
        return false;
    INVARIANT(c->lessees.soft);
    c->lessees.gathers |= interrupts;
    if (lessees_block_update(c))
        return true;
    ws_each_object(ws, true, clear, &clearing);
    client_leases_asked(c);
    return clearing.waits && !MUTANT(gossip_recall_unawaited);
}

void lessees_withhold(struct clients *c, bool begins)
{
    INVARIANT(begins || c->lessees.withheld > 0);
    c->lessees.withheld = begins ? c->lessees.withheld + 1 : c->lessees.withheld - 1;
}
