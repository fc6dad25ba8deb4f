/* SPDX-License-Identifier: MIT
 *
 * calls.c: see calls.h.
 */
#include "node/cell/calls.h"

#include <stdlib.h>
#include <string.h>

#include "node/cell/cell_private.h"

struct call {
    struct env_timer timer; /* first: its deadline, or its end when it could not be sent */
    struct cell *cell;
    struct call *next;
    struct call_options options;
    uint64_t serial;
    uint32_t to;
    enum err outcome;
};

static void finish(struct call *call, enum err err, json_t *answer)
{
    struct cell *cell = call->cell;
    struct call **link = &cell->calls.first;
    while (*link != call)
        link = &(*link)->next;
    *link = call->next;
    cell->calls.count--;
    cell->env->ops->timer_stop(cell->env, &call->timer);
    call->options.done(call->options.ctx, err, answer);
    free(call);
}

static void too_late(struct env_timer *timer)
{
    struct call *call = (struct call *)timer;
    finish(call, call->outcome, NULL);
}

static enum err send_call(struct call *call)
{
    struct cell *cell = call->cell;
    struct message message = {.kind = MESSAGE_CALL, .serial = call->serial};
    char *text = json_dumps(call->options.json, JSON_COMPACT);
    if (!text)
        return ERR_DECODE;
    enum err err = ERR_LIMIT;
    message.call.text = bytes_from(text);
    arena_reset(&cell->out);
    if (message.call.text.len <= WIRE_TEXT_MAX && cell->calls.count <= CELL_CALLS_MAX)
        err = wire_send(&cell->versions.net, call->to, &message, NULL, 0, &cell->out);
    free(text);
    return err;
}

void call_node(struct cell *cell, uint32_t to, const struct call_options *options)
{
    struct call *call = zalloc(sizeof *call);
    call->cell = cell;
    call->options = *options;
    call->serial = ++cell->calls.serial;
    call->to = to;
    call->next = cell->calls.first;
    cell->calls.first = call;
    cell->calls.count++;
    enum err err = send_call(call);
    json_decref(call->options.json);
    call->outcome = err == OK ? ERR_TIMEOUT : err;
    call->timer.fire = too_late;
    cell->env->ops->timer_start(cell->env, &call->timer,
                                err == OK ? options->timeout_ms * CELL_MS : 0);
}

json_t *volume_state_request(const uint8_t volume[16])
{
    char uuid[33];
    record_uuid_print(volume, uuid);
    return json_pack("{s:s, s:s}", "request", "volume-state", "volume", uuid);
}

void call_volume_state(struct cell *cell, uint32_t to, const uint8_t volume[16],
                       const struct call_options *options)
{
    struct call_options call = *options;
    call.json = volume_state_request(volume);
    call_node(cell, to, &call);
}

/* --- several nodes --- */

struct fan_out {
    struct cell *cell;
    json_t *request;
    void (*done)(void *ctx, const struct call_set *answered);
    void *ctx;
    uint32_t asked, ended;
    struct call_set set;
    struct fan_out *self[CELL_NODES_MAX]; /* a call's context, whose place tells its node */
};

void call_set_add(struct call_set *set, uint32_t node, uint32_t timeout_ms)
{
    uint32_t at = 0;
    while (at < set->count && set->of[at].node != node)
        at++;
    INVARIANT(at < CELL_NODES_MAX);
    if (at == set->count || set->of[at].timeout_ms < timeout_ms)
        set->of[at] = (struct gathered){.node = node, .timeout_ms = timeout_ms};
    set->count += at == set->count;
}

static void fan_step(struct fan_out *fan);

static void one_ended(void *ctx, enum err err, json_t *answer)
{
    struct fan_out **self = ctx, *fan = *self;
    struct gathered *one = &fan->set.of[self - fan->self];
    one->err = err;
    one->answer = err == OK ? json_incref(answer) : NULL;
    fan->ended++;
    fan_step(fan);
}

static void fan_step(struct fan_out *fan)
{
    const struct call_set *set = &fan->set;
    for (; fan->asked < set->count && (!set->at_once || fan->asked - fan->ended < set->at_once);
         fan->asked++) {
        fan->self[fan->asked] = fan;
        call_node(fan->cell, set->of[fan->asked].node,
                  &(struct call_options){.json = json_incref(fan->request),
                                         .timeout_ms = set->of[fan->asked].timeout_ms,
                                         .done = one_ended,
                                         .ctx = &fan->self[fan->asked]});
    }
    if (fan->ended < set->count)
        return;
    fan->done(fan->ctx, set);
    for (uint32_t i = 0; i < set->count; i++)
        json_decref(set->of[i].answer);
    json_decref(fan->request);
    free(fan);
}

void call_nodes(struct cell *cell, const struct call_set *set, json_t *request,
                void (*done)(void *ctx, const struct call_set *answered), void *ctx)
{
    struct fan_out *fan = allocated(malloc(sizeof *fan));
    *fan =
        (struct fan_out){.cell = cell, .request = request, .done = done, .ctx = ctx, .set = *set};
    fan_step(fan);
}

/* --- from the transport --- */

void calls_answered(struct cell *cell, uint32_t from, const struct message *message)
{
    struct call *call = cell->calls.first;
    while (call && (call->serial != message->serial || call->to != from))
        call = call->next;
    if (!call)
        return; /* too late, or never asked */
    json_t *answer =
        json_loadb((const char *)message->call.text.data, message->call.text.len, 0, NULL);
    finish(call, json_is_object(answer) ? OK : ERR_DECODE, answer);
    json_decref(answer);
}

void calls_lost(struct cell *cell, uint32_t peer)
{
    for (struct call *call = cell->calls.first; call; call = call->next)
        if (call->to == peer) {
            call->outcome = ERR_UNREACHABLE;
            cell->env->ops->timer_start(cell->env, &call->timer, 0);
        }
}
