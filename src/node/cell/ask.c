/* SPDX-License-Identifier: MIT
 *
 * ask.c: see ask.h.
 */
#include "node/cell/ask.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/contract/nearest.h"
#include "io/control/refusal.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/command_log.h"
#include "node/cell/migration/migration.h"
#include "node/cell/requests.h"
#include "node/cell/ring/ring.h"

#define NEAREST_NAMES  256u
#define FORWARDED_MOST 3

/* --- answers --- */

static void send_text(struct ask *ask, const char *text, bool last)
{
    if (ask->control && last) {
        control_finish(ask->control, text);
    } else if (ask->control) {
        control_send(ask->control, text);
    } else if (last && ask->peer) {
        struct message answer = {.kind = MESSAGE_ANSWER, .serial = ask->serial};
        answer.call.text = bytes_from(text);
        if (answer.call.text.len > WIRE_TEXT_MAX) {
            static const char too_long[] =
                "{\"ok\":false,\"code\":\"LIMIT\",\"error\":\"The answer is too long.\"}";
            answer.call.text = (struct bytes){(const uint8_t *)too_long, sizeof too_long - 1};
        }
        cell_send(ask->cell, ask->peer, &answer);
    }
}

static void send_json(struct ask *ask, json_t *json, bool last)
{
    char *line = json ? json_dumps(json, JSON_COMPACT) : NULL;
    json_decref(json);
    send_text(
        ask,
        line ? line
             : "{\"ok\":false,\"code\":\"DECODE\",\"error\":\"The answer is not valid UTF-8.\"}",
        last);
    free(line);
}

static void release(struct env_timer *timer)
{
    struct ask *ask = OWNER(timer, struct ask, timer);
    INVARIANT(ask->finished);
    json_decref(ask->json);
    free(ask->arguments);
    free(ask);
}

void ask_finish(struct ask *ask, json_t *answer)
{
    INVARIANT(!ask->finished);
    if (ask->caller[0] && !ask->dry_run && !ask->only_plans)
        command_log_end(ask, answer);
    ask->finished = true;
    if (ask->dry_run)
        json_object_set_new(answer, "dry_run", json_true());
    cell_ring_offer(ask, answer);
    send_json(ask, answer, true);
    *ask->link = ask->next;
    if (ask->next)
        ask->next->link = ask->link;
    ask->cell->asks.count--;
    ask->cell->env->ops->timer_stop(ask->cell->env, &ask->timer);
    ask->timer.fire = release;
    ask->cell->env->ops->timer_start(ask->cell->env, &ask->timer, 0);
}

void ask_progress(struct ask *ask, json_t *line)
{
    if (ask->control)
        send_json(ask, line, false);
    else
        json_decref(line);
}

void ask_done(struct ask *ask)
{
    ask_finish(ask, json_pack("{s:b}", "ok", 1));
}

void ask_fail(struct ask *ask, enum err code, const char *format, ...)
{
    char sentence[1024];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    ask_finish(ask, refusal_new(code, "%s", sentence));
}

void ask_fail_registry(struct ask *ask, enum err code)
{
    if (code == ERR_TIMEOUT)
        ask_fail(ask, code,
                 "The registry did not answer in time; the change may have been made. Check, and "
                 "try again if it was not.");
    else if (code == ERR_REGISTRY)
        ask_fail(ask, code,
                 "The registry is unreachable, so the cell's configuration cannot change. Mounted "
                 "volumes keep working. See: pactfs doctor");
    else if (code == ERR_CONFLICT)
        ask_fail(ask, code, "The change kept colliding with concurrent changes; try again.");
    else if (code == ERR_STALE)
        ask_fail(ask, ERR_NO_VOLUME,
                 "The volume '%s' was renamed or replaced meanwhile, so nothing was changed. See: "
                 "pactfs volume list",
                 json_get_string(ask->json, "volume"));
    else
        ask_fail(ask, code, "The change was not made: %s.", err_text(code));
}

/* --- what is named --- */

const char *ask_text(struct ask *ask, const char *name, size_t most)
{
    const char *text = json_get_string(ask->json, name);
    if (text && text[0] && strlen(text) <= most)
        return text;
    ask_fail(ask, ERR_USAGE, "The request has no '%s', or one that is too long.", name);
    return NULL;
}

struct cell_volume *volume_to_mount(const struct cell *cell, const char *text)
{
    const struct catalog *catalog = cell->catalog;
    struct cell_volume *volume = volume_named(cell, text);
    for (struct cell_volume *v = catalog->volumes; v && !volume && !catalog->known; v = v->next)
        if (!v->revision && !v->gone && v->sound && !v->record.deleted &&
            strcmp(v->record.name, text) == 0)
            volume = v;
    return volume;
}

bool volume_shown(const struct cell_volume *volume, enum gate_role role)
{
    if (role == GATE_RESTRICTED)
        return false;
    return role != GATE_GUEST || (volume->sound && !volume->gone && !volume->record.deleted &&
                                  volume->contract.guests == GUESTS_READ);
}

static const char *nearest_volume(const struct ask *ask, const char *name)
{
    const char *names[NEAREST_NAMES + 1];
    unsigned count = 0;
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v && count < NEAREST_NAMES;
         v = v->next)
        if (v->revision && !v->record.deleted && access_shows(ask, v))
            names[count++] = v->record.name;
    names[count] = NULL;
    return nearest_word(name, names);
}

struct cell_volume *ask_volume(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *name = ask_text(ask, "volume", RECORD_NAME_MAX);
    struct cell_volume *volume = name ? volume_named(cell, name) : NULL;
    if (name && migration_intercepts(ask, name, volume))
        return NULL;
    if (!name || (volume && access_shows(ask, volume)))
        return volume;
    const char *near = nearest_volume(ask, name);
    if (!cell->catalog->known || (access_asker(ask) && !access_known(cell)))
        ask_fail(ask, ERR_REGISTRY,
                 "This node has not reached the registry yet, so it cannot look up '%s'. See: "
                 "pactfs status",
                 name);
    else if (access_asker(ask))
        ask_fail(ask, ERR_NO_VOLUME,
                 "This machine has no grant on a volume '%s'. It is restricted to those of: pactfs "
                 "grant list",
                 name);
    else if (near)
        ask_fail(ask, ERR_NO_VOLUME, "There is no volume '%s'; did you mean '%s'?", name, near);
    else
        ask_fail(ask, ERR_NO_VOLUME, "There is no volume '%s'. See: pactfs volume list", name);
    return NULL;
}

struct cell_volume *ask_deleted_volume(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    const char *name = volume ? json_get_string(ask->json, "volume") : NULL;
    for (struct cell_volume *v = name ? ask->cell->catalog->volumes : NULL; v; v = v->next)
        if (v->revision && strcmp(v->record.name, name) == 0 &&
            v->record.deleted > volume->record.deleted)
            volume = v;
    return volume;
}

struct cell_node *ask_node(struct ask *ask, const char *name)
{
    char digits[24];
    const json_t *value = json_object_get(ask->json, name);
    snprintf(digits, sizeof digits, "%lld", (long long)json_integer_value(value));
    const char *text = json_is_integer(value) ? digits : json_string_value(value);
    struct cell_node *node = text ? catalog_node_named(ask->cell->catalog, text) : NULL;
    if (!text)
        ask_fail(ask, ERR_USAGE, "The request names no node ('%s').", name);
    else if (!node)
        ask_fail(ask, ERR_NOENT, "There is no node '%.80s'. See: pactfs node list", text);
    return node;
}

/* --- forwarding --- */

static void forwarded(void *ctx, enum err err, json_t *answer)
{
    struct ask *ask = ctx;
    if (err == OK)
        ask_finish(ask, json_incref(answer));
    else
        ask_fail(ask, err, "The responsible node did not answer: %s.", err_text(err));
}

void ask_forward(struct ask *ask, uint32_t to, uint32_t timeout_ms)
{
    json_int_t times = json_get_integer(ask->json, "forwarded");
    if (times >= FORWARDED_MOST) { /* two that take each other for the one? */
        ask_fail(ask, ERR_UNREACHABLE, "The responsible node is not known at present; try again.");
        return;
    }
    json_object_set_new(ask->json, "forwarded", json_integer(times + 1));
    call_node(ask->cell, to,
              &(struct call_options){.json = json_incref(ask->json),
                                     .timeout_ms = timeout_ms,
                                     .done = forwarded,
                                     .ctx = ask});
}

/* --- questions --- */

/* Who is no node has a bound; strangers have one for all, and so have guests. */
static bool asks_too_much(const struct ask *who)
{
    uint32_t own = 0, alike = 0;
    if (who->control || who->role == GATE_NODE)
        return false;
    for (const struct ask *ask = who->cell->asks.first; ask; ask = ask->next) {
        own += !ask->control && ask->peer == who->peer;
        alike += !ask->control && ask->role == who->role;
    }
    return own > CELL_GUEST_ASKS || (who->role <= GATE_GUEST && alike > CELL_PUBLIC_ASKS);
}

/* Where an answer goes; the rest is filled by `begin`. */
static struct ask *begin(const struct ask *who)
{
    struct cell *cell = who->cell;
    struct ask *ask = allocated(malloc(sizeof *ask));
    *ask = *who;
    ask->next = cell->asks.first;
    ask->link = &cell->asks.first;
    if (ask->next)
        ask->next->link = &ask->next;
    ask->began_ns = cell_now(cell);
    cell->asks.first = ask;
    cell->asks.count++;
    return ask;
}

static void run(struct ask *ask, const char *text, size_t len)
{
    struct cell *cell = ask->cell;
    json_error_t fault;
    ask->json = json_loadb(text, len, JSON_REJECT_DUPLICATES, &fault);
    ask->request = "";
    if (cell->asks.count > CELL_ASKS_MAX || asks_too_much(ask)) {
        cell->refused.full++;
        ask_fail(ask, ERR_BUSY, "Too many requests at once; try again.");
    } else {
        request_run(ask);
    }
}

void ask_control(void *ctx, struct control_peer *peer, char *line, size_t len)
{
    struct cell *cell = ctx;
    struct ask who = {.cell = cell, .role = GATE_NODE, .control = peer};
    run(begin(&who), line, len);
}

void ask_peer(struct cell *cell, uint32_t peer, enum gate_role role, const struct message *message)
{
    struct ask who = {.cell = cell, .role = role, .peer = peer, .serial = message->serial};
    run(begin(&who), (const char *)message->call.text.data, message->call.text.len);
}

void asks_lost(struct cell *cell, uint32_t peer)
{
    for (struct ask *ask = cell->asks.first; ask; ask = ask->next)
        if (!ask->control && ask->peer == peer && peer >= TRANSPORT_GUESTS)
            ask->peer = 0;
}
