/* SPDX-License-Identifier: MIT
 *
 * call.c: see call.h.
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/clients/private.h"
#include "core/wire/binding.h"

static struct call *take(struct clients *c, enum call_kind kind,
                         void (*finished)(struct call *call))
{
    struct call *call = c->free_calls;
    if (call) {
        c->free_calls = call->next;
    } else {
        call = calloc(1, sizeof *call);
        INVARIANT(call != NULL);
        arena_init(&call->reply);
    }
    request_begin(&call->request);
    memset((uint8_t *)call + offsetof(struct call, clients), 0,
           sizeof *call - offsetof(struct call, clients));
    call->clients = c;
    call->kind = kind;
    call->finished = finished;
    call->reign = c->group->term;
    call->passer.passes = true;
    call->began_ns = now_ns(c);
    call->next = c->calls;
    if (c->calls)
        c->calls->prev = call;
    c->calls = call;
    c->call_count++;
    c->guests.count += kind == CALL_GUEST;
    call_enter(call, CALL_READY);
    return call;
}

struct call *call_own(struct clients *c, void (*finished)(struct call *call))
{
    return take(c, CALL_OWN, finished);
}

void call_confine(struct call *call, struct bytes scopes)
{
    INVARIANT(!call_is_confined(call));
    if (!scopes.len)
        return;
    uint8_t *at = zalloc(scopes.len);
    call->scopes = bytes_copy(&at, scopes);
}

struct call *call_of(struct clients *c, enum call_kind kind, uint32_t from, const struct message *m)
{
    struct call *call = take(c, kind, NULL);
    call->session = m->session;
    call->serial = m->serial;
    call->slot = m->slot;
    call->from = from;
    call->asker = m->visit.asker;
    call->position.timeline = m->request.position.timeline;
    call->position.offset = m->request.position.offset;
    call_confine(call, m->scopes);
    if (m->user.bound)
        call->bound.digest = binding_digest(&m->user);
    /* May it know of all inodes? */
    if (!m->request.op.cred.bound && !m->request.op.cred.walks && !call_is_confined(call))
        call->extension.cached = m->request.written.since;
    call->durable = m->request.durable || fs_settles(m->request.op.code);
    return call;
}

/* --- lists --- */

static void list_add(struct call_list *list, struct call *before, struct call *call)
{
    INVARIANT(!call->list);
    call->list = list;
    call->wait_prev = before;
    call->wait_next = before ? before->wait_next : list->first;
    *(call->wait_next ? &call->wait_next->wait_prev : &list->last) = call;
    *(before ? &before->wait_next : &list->first) = call;
}

static void list_remove(struct call *call)
{
    struct call_list *list = call->list;
    *(call->wait_next ? &call->wait_next->wait_prev : &list->last) = call->wait_prev;
    *(call->wait_prev ? &call->wait_prev->wait_next : &list->first) = call->wait_next;
    call->list = NULL;
}

static void enqueue(struct call *call)
{
    struct clients *c = call->clients;
    struct call_list *list = &c->parked;
    enum wait_cause metric = WAIT_LEASES;
    if (call->phase == CALL_COMMITTING) {
        list = &c->waiting;
        metric = WAIT_REPLICAS;
    } else if (call->reason == REASON_BACKLOG) {
        list = &c->held;
        metric = WAIT_BACKLOG;
    } else if (call->reason == REASON_THROTTLE || call->reason == REASON_ORPHANS) {
        metric = WAIT_BACKLOG;
    } else if (call->reason == REASON_GUESTS || call->reason == REASON_PATH) {
        list = call->reason == REASON_GUESTS ? &c->guests.waiting : &c->paths.searching;
        metric = WAIT_NONE;
    } else if (call->reason == REASON_STEPS) {
        list = &c->preparations.commits;
        metric = WAIT_CHANGES;
    }
    struct call *before = list->last;
    while (list == &c->waiting && before && stamp_less(call->need, before->need))
        before = before->wait_prev;
    waited_begin(&call->request.waited, metric, now_ns(c));
    list_add(list, before, call);
}

static void dequeue(struct call *call)
{
    if (!call->list)
        return;
    waited_end(&call->request.waited, now_ns(call->clients));
    list_remove(call);
}

/* Its wait goes on, so the clock is not read. */
static void move_to(struct call_list *list, struct call *call)
{
    list_remove(call);
    list_add(list, list->last, call);
}

/* --- phases --- */

void call_enter(struct call *call, enum call_phase phase)
{
    struct clients *c = call->clients;
    const enum call_phase was = call->phase;
    INVARIANT((call->list != NULL) == (was == CALL_BLOCKED || was == CALL_COMMITTING)); /* CA2 */
    INVARIANT((call->finished != NULL) == (call->kind == CALL_OWN));
    INVARIANT(!call_is_near(call) || (!call->caches && !call->sequence)); /* CA4 */
    dequeue(call);
    call->phase = phase;
    switch (phase) {
    case CALL_READY:
        INVARIANT(was == CALL_FREE || was == CALL_BLOCKED);
        call->reason = REASON_NONE;
        break;
    case CALL_BLOCKED:
        INVARIANT((was == CALL_READY || was == CALL_EXECUTED) && call->reason); /* CA3 */
        INVARIANT(call->reason != REASON_BACKLOG || call->change);
        enqueue(call);
        break;
    case CALL_EXECUTING:
        INVARIANT(was == CALL_READY && !call->reason);
        c->executing++;
        break;
    case CALL_EXECUTED:
        INVARIANT(was == CALL_EXECUTING && c->executing > 0);
        c->executing--;
        break;
    case CALL_COMMITTING:
        INVARIANT((was == CALL_READY || was == CALL_EXECUTED) && !call->reason); /* CA3 */
        enqueue(call);
        break;
    case CALL_FREE:
        INVARIANT(was != CALL_FREE && was != CALL_EXECUTING); /* CA1 */
    }
}

void call_block(struct call *call, enum call_reason reason)
{
    if (reason >= REASON_WRITE_BACK) { /* it may have been executed */
        request_again(&call->request);
        call->request.op.now = call->now;
        call->lease = (struct message_lease){0};
        call->ino_count = 0;
        call->direct.references = (struct bytes){NULL, 0};
    }
    call->reason = reason;
    call_enter(call, CALL_BLOCKED);
}

/* A lazy replica answers alone, and the other writes bring no data into the log by themselves. */
bool call_is_large_write(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return op->code == FS_WRITE && op->value.len >= THROTTLE_LARGE && call->kind == CALL_LEADER &&
           !op->txn && !(op->flags & FS_WRITE_CHANGES) && !call->request.direct &&
           !contract_is_lazy(&call->clients->contract);
}

bool call_is_throttled(const struct call *call)
{
    const struct clients *c = call->clients;
    return call_is_large_write(call) && !call->revoked && !throttle_admits(&c->throttle, now_ns(c));
}

/* Another reason may have come while it waited. Only execution shows those that are not here. */
static enum call_reason obstacle(const struct call *call)
{
    if (write_back_waits(call))
        return REASON_WRITE_BACK;
    if (batch_is_incomplete(call))
        return REASON_BATCH;
    if (schedule_blocks(call))
        return REASON_ISOLATION;
    if (prepared_blocks(call))
        return REASON_PREPARED;
    if (client_leases_block(call))
        return REASON_LEASES;
    if (orphans_block(call))
        return REASON_ORPHANS;
    if (call_is_throttled(call))
        return REASON_THROTTLE;
    return delegated_blocks(call) ? REASON_DELEGATION : REASON_NONE;
}

/* Executing one may end others, and park it again. */
void calls_go_on(struct clients *c)
{
    struct call *call;
    if (c->resuming.first)
        return;
    while ((call = c->parked.first))
        move_to(&c->resuming, call);
    while ((call = c->resuming.first)) {
        enum call_reason reason = obstacle(call);
        if (reason) {
            call->reason = reason;
            move_to(&c->parked, call);
            continue;
        }
        call_execute(call);
    }
}

struct slot *call_slot(const struct call *call)
{
    return call->kind == CALL_OWN ? NULL : call->clients->server->slot(call);
}

static void slot_leave(struct call *call)
{
    struct slot *slot = call_slot(call);
    if (slot && slot->call == call)
        slot->call = NULL;
}

static void call_unlink(struct call *call)
{
    struct clients *c = call->clients;
    client_leases_unwant(call);
    passes_leave(call);
    schedule_leave(call);
    slot_leave(call);
    if (call->prev)
        call->prev->next = call->next;
    else
        c->calls = call->next;
    if (call->next)
        call->next->prev = call->prev;
    c->call_count--;
    c->guests.count -= call->kind == CALL_GUEST;
    shared_unref(call->payload);
    call->payload = NULL;
    free((void *)(uintptr_t)call->scopes.data);
    call->scopes = (struct bytes){NULL, 0};
    if (call->near.pinned && !c->transactions.abandoned)
        store_unpin(c->store, &call->near.pin);
    transaction_leave(call);
}

void call_free(struct call *call)
{
    struct clients *c = call->clients;
    INVARIANT(!batch_next(call)); /* BT4 of batch.h */
    call_enter(call, CALL_FREE);
    call_unlink(call);
    request_end(&call->request);
    arena_reset(&call->reply);
    call->next = c->free_calls;
    c->free_calls = call;
}

static void call_destroy(struct call *call)
{
    arena_free(&call->reply);
    free(call->bytes);
    free(call->into);
    free(call);
}

void calls_abandon(struct clients *c)
{
    if (c->throttle_opens.fire)
        c->env->ops->timer_stop(c->env, &c->throttle_opens);
    if (c->batch_due.fire)
        c->env->ops->timer_stop(c->env, &c->batch_due);
    while (c->calls) {
        struct call *call = c->calls;
        dequeue(call);
        call_unlink(call);
        request_abandon(&call->request);
        call_destroy(call);
    }
    INVARIANT(c->call_count == 0);
    while (c->free_calls) {
        struct call *call = c->free_calls;
        c->free_calls = call->next;
        request_free(&call->request);
        call_destroy(call);
    }
}
