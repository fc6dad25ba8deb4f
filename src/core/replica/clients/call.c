/* SPDX-License-Identifier: MIT
 *
 * call.c: the life of a call: from the free list, through the lists that it waits in, back.
 */
#include <stdlib.h>
#include <string.h>

#include "core/replica/clients/private.h"

struct call *call_take(struct clients *c)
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
    call->reign = c->group->reign;
    call->passer.passes = true;
    call->began_ns = c->served ? now_ns(c) : 0;
    call->next = c->calls;
    if (c->calls)
        c->calls->prev = call;
    c->calls = call;
    c->call_count++;
    return call;
}

struct call *call_of(struct clients *c, uint32_t from, const struct message *m)
{
    struct call *call = call_take(c);
    call->session = m->session;
    call->serial = m->serial;
    call->slot = m->slot;
    call->from = from;
    call->asker = m->visit.asker;
    call->durable = m->request.durable || fs_settles(m->request.op.code);
    return call;
}

static enum wait_cause awaits(const struct clients *c, const struct call_list *list)
{
    if (list == &c->waiting)
        return WAIT_REPLICAS;
    if (list == &c->held)
        return WAIT_BACKLOG;
    return list == &c->parked ? WAIT_LEASES : WAIT_NONE;
}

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

void call_enlist(struct call_list *list, struct call *before, struct call *call)
{
    waited_begin(&call->request.waited, awaits(call->clients, list), now_ns(call->clients));
    list_add(list, before, call);
}

void call_leave(struct call *call)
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

/* To be executed anew, as if for the first time. */
static void call_renew(struct call *call)
{
    struct request *request = &call->request;
    request_again(request);
    request->op.now = call->now;
    call->delayed = false;
    call->lease = (struct message_lease){0};
    call->ino_count = 0;
    call->direct.references = (struct bytes){NULL, 0};
}

void call_park(struct call *call)
{
    call_renew(call);
    call_enlist(&call->clients->parked, call->clients->parked.last, call);
}

static bool is_blocked(const struct call *call)
{
    return write_back_waits(call) || schedule_blocks(call) || prepared_blocks(call) ||
           client_leases_block(call) || delegated_blocks(call);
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
        if (is_blocked(call)) {
            move_to(&c->parked, call);
            continue;
        }
        call_leave(call);
        call_execute(call);
    }
}

struct slot *call_slot(const struct call *call)
{
    return call->finished ? NULL : call->clients->server->slot(call);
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
    call_leave(call);
    client_leases_unwant(call);
    schedule_leave(call);
    slot_leave(call);
    if (call->prev)
        call->prev->next = call->next;
    else
        c->calls = call->next;
    if (call->next)
        call->next->prev = call->prev;
    c->call_count--;
    c->guests.count -= call->guest;
    shared_unref(call->payload);
    call->payload = NULL;
    if (call->pinned && !c->transactions.abandoned)
        store_unpin(c->store, &call->pin);
    transaction_leave(call);
}

void call_free(struct call *call)
{
    struct clients *c = call->clients;
    call_unlink(call);
    request_end(&call->request);
    arena_reset(&call->reply);
    if (call->into_room > FS_IO_MAX / 4) { /* large buffers are not hoarded */
        free(call->into);
        call->into = NULL;
        call->into_room = 0;
    }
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
    while (c->calls) {
        struct call *call = c->calls;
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
