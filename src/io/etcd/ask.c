/* SPDX-License-Identifier: MIT
 *
 * ask.c: one request, tried at one endpoint after another until it is answered or its time is up.
 *
 * Law
 *   A1  What is marked `once` is not tried again after any of it may have reached an etcd, but when
 *       that one said that it did not make the change.
 *   A2  TIMEOUT when it may have been received, REGISTRY when not.
 *   A3  An endpoint that failed is left, for all asks; the one that answered last is stayed with.
 *   A4  An outage begins when an ask that could try other endpoints has failed, or when each
 *       endpoint has failed since the last answer. The next answer ends it.
 *   A5  An endpoint has at most QUEUED_AT_ONCE reads and changes under way; the others wait here.
 *       In libcurl's queue they would delay the probes and the lease, and their timeouts would
 *       count against a sound endpoint. One that has waited for half the deadline is not sent any
 *       more, because a call that is given up closes its connection.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/etcd/private.h"

/* gRPC's codes */
#define CODE_INVALID_ARGUMENT 3
#define CODE_NOT_FOUND        5
#define CODE_PERMISSION       7
#define CODE_EXHAUSTED        8
#define CODE_PRECONDITION     9
#define CODE_UNIMPLEMENTED    12
#define CODE_UNAUTHENTICATED  16

#define QUEUED_AT_ONCE (HTTP_TO_ONE_MAX - 3) /* the stream, its probe and the lease need one each */

static void ask_try(struct ask *ask);
static bool ready(struct ask *ask);
static void set_again(struct client *client);

static uint64_t time_left(const struct ask *ask)
{
    uint64_t now = uv_hrtime();
    return ask->until > now ? ask->until - now : 0;
}

/* --- endpoints --- */

uint32_t client_share_ms(const struct client *client)
{
    uint64_t share = client->registry.deadline_ns / (client->url_count + 1) / NS_PER_MS;
    return share < 50 ? 50 : (uint32_t)share;
}

static void note_trouble(struct client *client, size_t at, const char *why)
{
    const char *url = at < client->url_count ? client->urls[at] : "etcd";
    snprintf(client->trouble, sizeof client->trouble, "%.200s: %.200s", url, why);
    if (at < client->url_count)
        client->endpoints[at].failed_since_answer = true;
    size_t failed = 0;
    for (size_t i = 0; i < client->url_count; i++)
        failed += client->endpoints[i].failed_since_answer;
    client->outage |= failed == client->url_count; /* A4 */
}

/* A3. */
void client_rotate(struct client *client, size_t from, const char *why)
{
    bool another_answers = !client->trouble[0] && client->current != from;
    if (why && !another_answers)
        note_trouble(client, from, why);
    if (client->current == from || client->current >= client->url_count)
        client->current = (from + 1) % client->url_count;
}

static void client_good(struct client *client, size_t at)
{
    if (at < client->url_count) {
        client->current = at;
        client->endpoints[at].failed = 0;
    }
    for (size_t i = 0; i < client->url_count; i++)
        client->endpoints[i].failed_since_answer = false;
    client->trouble[0] = 0;
    client->outage = false;
    backoff_note_answer(client);
}

/* --- A5 --- */

static bool has_time_after_queue(const struct ask *ask)
{
    return time_left(ask) >= ask->client->registry.deadline_ns / 2;
}

/* At the current endpoint. */
static bool has_turn(struct ask *ask)
{
    const struct client *client = ask->client;
    uint32_t under_way = 0;
    if (ask->is_queued && !has_time_after_queue(ask))
        return false;
    for (const struct ask *other = client->asks; other; other = other->next)
        under_way += other->under_way && other->kind->queues && other->at == client->current;
    ask->is_queued = under_way >= QUEUED_AT_ONCE;
    return !ask->is_queued;
}

/* A call has ended. Several may follow it, because another endpoint may be current by then. */
static void advance_queue(struct client *client)
{
    uint32_t woken = 0;
    for (struct ask *ask = client->asks; ask && woken < QUEUED_AT_ONCE; ask = ask->next)
        if (ask->is_queued && has_time_after_queue(ask)) {
            ask->held_until = 0;
            woken++;
        }
    if (woken)
        set_again(client);
}

/* --- asks --- */

static void unlink_ask(struct ask *ask)
{
    *ask->link = ask->next;
    if (ask->next)
        ask->next->link = ask->link;
    else
        ask->client->asks_end = ask->link;
}

static void release(struct ask *ask)
{
    text_free(&ask->url);
    text_free(&ask->body);
    free(ask->direct);
    free(ask);
}

void ask_free(struct ask *ask)
{
    if (ask->under_way)
        http_cancel(ask->client->http, &ask->call);
    unlink_ask(ask);
    release(ask);
}

/* Who is told may close the client, which frees all asks. */
static void finish(struct ask *ask, enum err err, const struct etcd_answer *answer)
{
    const bool may_move = ask->pinned == NO_PIN && !(ask->kind->once && ask->maybe); /* A1 */
    if (err && !ask->verdict && may_move && ask->client->trouble[0])
        ask->client->outage = true; /* A4 */
    unlink_ask(ask);
    ask->kind->answered(ask, err, answer);
    release(ask);
}

static void hold(struct ask *ask, uint64_t ns)
{
    ask->held_until = uv_hrtime() + ns;
    set_again(ask->client);
}

/* Elsewhere, as long as there is time; with a pause when all have been tried. */
static void try_again(struct ask *ask)
{
    if (ask->pinned != NO_PIN || time_left(ask) == 0)
        finish(ask, ask->maybe ? ERR_TIMEOUT : ERR_REGISTRY, NULL);
    else if (ask->tries % ask->client->url_count == 0)
        hold(ask, RETRY_NS);
    else if (ready(ask)) /* the lease may have ended meanwhile */
        ask_try(ask);
    else
        hold(ask, time_left(ask));
}

/* etcd said that it did not do what it was asked for. */
static bool surely_not(const struct etcd_answer *answer)
{
    switch (answer->code) {
    case CODE_INVALID_ARGUMENT:
    case CODE_NOT_FOUND:
    case CODE_PERMISSION:
    case CODE_EXHAUSTED:
    case CODE_PRECONDITION:
    case CODE_UNIMPLEMENTED:
    case CODE_UNAUTHENTICATED:
        return true;
    default: /* there is no leader to propose it to */
        return strstr(answer->error, "proposal dropped") != NULL;
    }
}

static bool later(const struct etcd_answer *answer)
{
    return strstr(answer->error, "proposal dropped") || strstr(answer->error, "too many requests");
}

static void refused(struct ask *ask, const struct etcd_answer *answer)
{
    struct client *client = ask->client;
    note_trouble(client, ask->at, answer->error);
    if (surely_not(answer) && ask->kind->needs_lease && answer->code == CODE_NOT_FOUND) {
        client->lease = 0; /* it was not heard of for too long: another one */
        try_again(ask);
    } else if (surely_not(answer) && later(answer)) {
        try_again(ask);
    } else if (surely_not(answer)) {
        finish(ask, strstr(answer->error, "too large") ? ERR_LIMIT : ERR_REGISTRY, answer);
    } else {
        client_rotate(client, ask->at, answer->error);
        ask->maybe = true;
        if (ask->kind->once)
            finish(ask, ERR_TIMEOUT, answer);
        else
            try_again(ask);
    }
}

/* The last try has what is left of the time: when that was little, an earlier one knows more. */
static bool hardly_tried(const struct ask *ask)
{
    return ask->call.late && ask->call.timeout_ms < client_share_ms(ask->client);
}

static const char *reason(const struct ask *ask)
{
    return hardly_tried(ask) && ask->client->trouble[0] ? NULL : ask->call.why;
}

static void not_answered(struct ask *ask)
{
    client_rotate(ask->client, ask->at, reason(ask));
    if (!hardly_tried(ask))
        backoff_suspend(ask->client, ask->at);
    if (ask->call.late)
        backoff_note_timeout(ask->client);
    if (ask->call.outcome != HTTP_NOT_SENT)
        ask->maybe = true;
    if (ask->maybe && ask->kind->once)
        finish(ask, ERR_TIMEOUT, NULL);
    else
        try_again(ask);
}

/* Whatever another status than 200 comes with is no success: what stands between here and etcd has
 * words of its own. */
static bool understood(const struct ask *ask, struct arena *arena, struct etcd_answer *answer)
{
    const struct http_call *call = &ask->call;
    return etcd_answer_read(text_string(&call->answer), call->answer.len, ask->client->prefix,
                            arena, answer) == OK &&
           (call->status == 200 || answer->error);
}

static void on_done(struct http_call *call)
{
    struct ask *ask = call->ctx;
    struct client *client = ask->client;
    struct etcd_answer answer;
    struct arena arena;
    ask->under_way = false;
    advance_queue(client);
    if (call->outcome == HTTP_TOO_LONG) {
        finish(ask, ask->kind->once ? ERR_TIMEOUT : ERR_LIMIT, NULL);
        return;
    }
    arena_init(&arena);
    if (call->outcome == HTTP_ANSWERED && !understood(ask, &arena, &answer)) {
        call->outcome = HTTP_BROKEN;
        snprintf(call->why, sizeof call->why, "sends an answer that is not etcd's (HTTP %ld)",
                 call->status);
    }
    if (ask->direct) {
        bool good = call->outcome == HTTP_ANSWERED && !answer.error;
        finish(ask, good ? OK : ERR_TIMEOUT, good ? &answer : NULL);
    } else if (call->outcome != HTTP_ANSWERED) {
        not_answered(ask);
    } else if (answer.error) {
        refused(ask, &answer);
    } else {
        client_good(client, ask->at);
        finish(ask, OK, &answer);
    }
    arena_free(&arena);
}

/* --- trying --- */

static bool ready(struct ask *ask)
{
    struct client *client = ask->client;
    if (ask->kind->needs_base && !client->base_known) {
        client_want_base(client);
        return false;
    }
    if (ask->kind->needs_lease && !client->lease) {
        client_want_lease(client);
        return false;
    }
    return ask->pinned != NO_PIN ||
           (backoff_choose(client) && (!ask->kind->queues || has_turn(ask)));
}

static void ask_try(struct ask *ask)
{
    struct client *client = ask->client;
    uint32_t left = (uint32_t)(time_left(ask) / NS_PER_MS) + 1, share = client_share_ms(client);
    ask->at = ask->pinned == NO_PIN ? client->current : (size_t)ask->pinned % client->url_count;
    ask->tries++;
    text_clear(&ask->url);
    text_clear(&ask->body);
    text_add(&ask->url, "%s%s", ask->direct ? ask->direct : client->urls[ask->at], ask->kind->path);
    ask->kind->build(ask, &ask->body);
    bool all = ask->kind->once || ask->pinned != NO_PIN; /* its time at one endpoint */
    ask->call = (struct http_call){
        .url = text_string(&ask->url),
        .body = text_string(&ask->body),
        .once = ask->kind->once,
        .connect_ms = share < left && ask->pinned == NO_PIN ? share : left,
        .timeout_ms = all || left < share ? left : share,
        .done = on_done,
        .ctx = ask,
    };
    ask->under_way = true;
    http_begin(client->http, &ask->call);
}

/* One held ask whose time has come; those before it in the list may be gone after each. */
static bool look_at_one(struct client *client, uint64_t now)
{
    for (struct ask *ask = client->asks; ask; ask = ask->next) {
        if (ask->under_way || (ask->held_until > now && ask->until > now))
            continue;
        if (ask->verdict) {
            finish(ask, ask->verdict, NULL);
        } else if (ask->until <= now) {
            backoff_note_expiry(client);
            finish(ask, ask->maybe ? ERR_TIMEOUT : ERR_REGISTRY, NULL);
        } else if (ready(ask)) {
            ask_try(ask);
        } else {
            ask->held_until = ask->until;
        }
        return true;
    }
    return false;
}

static void on_again(uv_timer_t *timer)
{
    struct client *client = timer->data;
    uint64_t now = uv_hrtime();
    while (look_at_one(client, now))
        ;
    set_again(client);
}

static void set_again(struct client *client)
{
    uint64_t next = UINT64_MAX, now = uv_hrtime();
    for (const struct ask *ask = client->asks; ask; ask = ask->next) {
        uint64_t at = ask->held_until < ask->until ? ask->held_until : ask->until;
        if (!ask->under_way && at < next)
            next = at;
    }
    if (next == UINT64_MAX || uv_is_closing((uv_handle_t *)&client->again)) {
        uv_timer_stop(&client->again);
        return;
    }
    uint64_t ms = next > now ? (next - now + NS_PER_MS - 1) / NS_PER_MS : 0;
    uv_update_time(client->loop);
    INVARIANT(uv_timer_start(&client->again, on_again, ms, 0) == 0);
}

void asks_kick(struct client *client)
{
    for (struct ask *ask = client->asks; ask; ask = ask->next)
        if (!ask->under_way && ask->pinned == NO_PIN)
            ask->held_until = 0;
    set_again(client);
}

/* --- beginning --- */

static struct ask *ask_new(struct client *client, const struct ask_kind *kind, void *ctx,
                           uint64_t deadline_ns)
{
    struct ask *ask = zalloc(sizeof *ask);
    ask->kind = kind;
    ask->client = client;
    ask->ctx = ctx;
    ask->pinned = NO_PIN;
    ask->until = uv_hrtime() + deadline_ns;
    ask->link = client->asks_end;
    *client->asks_end = ask;
    client->asks_end = &ask->next;
    return ask;
}

struct ask *ask_begin(struct client *client, const struct ask_kind *kind, void *ctx,
                      uint64_t deadline_ns)
{
    struct ask *ask = ask_new(client, kind, ctx, deadline_ns);
    hold(ask, 0);
    return ask;
}

struct ask *ask_refuse(struct client *client, const struct ask_kind *kind, void *ctx,
                       enum err verdict)
{
    struct ask *ask = ask_new(client, kind, ctx, client->registry.deadline_ns);
    ask->verdict = verdict;
    hold(ask, 0);
    return ask;
}

struct ask *ask_pinned(struct client *client, const struct ask_kind *kind, size_t at,
                       uint64_t deadline_ns)
{
    struct ask *ask = ask_new(client, kind, NULL, deadline_ns);
    ask->pinned = (int)at;
    hold(ask, 0);
    return ask;
}

struct ask *ask_direct(struct client *client, const struct ask_kind *kind, void *ctx,
                       const char *url)
{
    struct ask *ask = ask_pinned(client, kind, 0, client->registry.deadline_ns);
    ask->ctx = ctx;
    ask->direct = allocated(strdup(url));
    return ask;
}
