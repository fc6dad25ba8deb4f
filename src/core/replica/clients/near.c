/* SPDX-License-Identifier: MIT
 *
 * near.c: calls that any replica may answer. They pass through serve.c, whose C4 is kept here.
 */
#include "core/contract/programs.h"
#include "core/fs/programs.h"
#include "core/replica/clients/backup_reads.h"
#include "core/replica/clients/private.h"

/* Behind what is committed are records of which nobody knows what will become: the state before
 * them, unless the client has seen more. */
static void read_held(struct call *call)
{
    struct clients *c = call->clients;
    struct stamp held = c->group->held;
    if (!stamp_less(STAMP_ZERO, held) || stamp_less(held, call->need) ||
        stamp_equal(held, store_last_stamp(c->store)))
        return;
    call->request.at = call->near.state = held;
    store_pin(c->store, held, &call->near.pin);
    call->near.pinned = true;
}

/* RL6 of primary_backup/reader.c. A pinned state has no partial commit; a hosted transaction checks
 * its state when it begins. */
static bool reads_hidden_state(const struct call *call)
{
    return !call->near.pinned && call->kind != CALL_HOSTED && prepared_hides(call->clients);
}

struct call *near_call(struct clients *c, enum call_kind kind, uint32_t from,
                       const struct message *m)
{
    struct call *call = call_of(c, kind, from, m);
    call->need = m->request.seen;
    /* Its client was answered that: it is committed. */
    call->near.state =
        stamp_less(c->group->committed, m->request.seen) ? m->request.seen : c->group->committed;
    read_held(call);
    call_adopt(call, m);
    fs_forget_atime(&call->request.op);
    /* What the client has seen before has to be here, too. */
    if (stamp_less(store_last_stamp(c->store), m->request.seen) || reads_hidden_state(call)) {
        MARK(near_behind);
        call_redirect(call);
        return NULL;
    }
    return call;
}

/* May any copy answer it? Where machines hold tokens, one that is to keep what it is told, or has
 * answered changes that it has to see, asks the primary: core/client/cache/tokens.c, TK4. */
static bool may_be_near(const struct clients *c, const struct message *m)
{
    if (fs_overwrites(&m->request.op) && contract_guards_programs(&c->contract) && leads(c))
        return false; /* programs.h */
    return contract_reads_any(&c->contract) && serve_only_reads(&m->request.op) &&
           !m->request.op.txn && !m->request.durable && m->request.op.code != FS_LOCK &&
           !(m->request.caches && contract_has_tokens(&c->contract));
}

bool near_takes(struct clients *c, uint32_t from, const struct message *m)
{
    if (!positions_admit(c, &m->request.position)) /* it may still be passed on */
        return false;
    if ((c->host && c->host->takes(c->hosting, from, m)) || backup_read_takes(c, from, m))
        return true;
    if (!may_be_near(c, m) || !c->group->ops->answers_reads(c->group))
        return false;
    struct call *call = near_call(c, CALL_NEAR, from, m);
    if (call)
        call_execute(call);
    return true;
}

/* C4 */
bool near_counts(const struct call *call)
{
    const struct clients *c = call->clients;
    if (call->kind == CALL_GUEST)
        return guests_may_read(c);
    if (call->request.op.code == FS_BEGIN ? leads(c) && serves(c) : call->transaction != NULL)
        return true; /* of a transaction that this replica hosts */
    return !contract_reads_here(&c->contract) || c->group->ops->answers_reads(c->group);
}

bool near_executed(struct call *call)
{
    enum err *err = &call->request.err;
    INVARIANT(call_is_near(call) && call->phase == CALL_EXECUTED);
    if (call->kind == CALL_GUEST)
        guests_executed(call->clients);
    if (call->transaction && (*err == ERR_IO || *err == ERR_CORRUPT))
        *err = ERR_SNAPSHOT_GONE; /* nobody else has the transaction: it begins anew */
    /* A read that waited for the disk may have been executed again, on a later state. */
    return near_counts(call) && !reads_hidden_state(call) && backup_read_confirm(call);
}

struct stamp near_need(struct call *call)
{
    struct stamp need = call->request.seen;
    INVARIANT(call_is_near(call));
    if (call->near.pinned &&
        stamp_less(call->near.state, need)) /* what is not there left no trace */
        need = call->near.state;
    if (stamp_less(call->near.state, need))
        call->near.state = need;
    if (call->durable && !call->change) /* a sync */
        need = store_last_stamp(call->clients->store);
    /* What its client has seen before is committed. */
    return stamp_less(call->need, need) && !MUTANT(read_not_waiting) ? need : STAMP_ZERO;
}

/* What such a read rests on may never be committed while nobody is heard. */
void clients_tire(struct clients *c)
{
    uint64_t patience = 2 * c->timing.retry;
    for (struct call *call = c->waiting.first, *next; call; call = next) {
        next = call->wait_next;
        if (!call_is_near(call) || now_ns(c) - call->read_at <= patience)
            continue;
        MARK(near_in_vain);
        call_redirect(call);
    }
}
