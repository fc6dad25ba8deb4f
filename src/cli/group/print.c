/* SPDX-License-Identifier: MIT
 *
 * print.c: the events of a group as text, as JSON, or as a program's input.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "admin/output.h"
#include "cli/group/private.h"
#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/json.h"
#include "io/json_name.h"

/* --- text --- */

static void add_view(struct text *text, const struct group_view *view)
{
    text_add(text, "view %" PRIu64 ":", view->number);
    for (uint32_t i = 0; i < view->count; i++)
        text_add(text, " %s", view->members[i].name);
    text_add_bytes(text, "\n", 1);
}

/* A message stays on one line. A terminal gets no control character but the tab. */
static void add_contents(struct text *text, struct bytes rest, bool terminal)
{
    while (rest.len) {
        const uint8_t *stop = memchr(rest.data, terminal ? '\t' : '\n', rest.len);
        size_t len = stop ? (size_t)(stop - rest.data) : rest.len;
        if (terminal)
            text_add_shown(text, (struct bytes){rest.data, len});
        else
            text_add_bytes(text, rest.data, len);
        if (!stop)
            return;
        text_add(text, "%s", terminal ? "\t" : "\\x0a");
        rest = (struct bytes){stop + 1, rest.len - len - 1};
    }
}

static void add_message(struct relay *relay, const struct group_event *event)
{
    const char *name = relay->link.view.members[event->sender].name;
    if (relay->format == FORMAT_PROGRAM) {
        text_add_bytes(&relay->output, event->bytes.data, event->bytes.len);
    } else {
        text_add_bytes(&relay->output, name, strlen(name));
        text_add_bytes(&relay->output, ": ", 2);
        add_contents(&relay->output, event->bytes, relay->format == FORMAT_TERMINAL);
    }
    text_add_bytes(&relay->output, "\n", 1);
}

/* --- JSON --- */

static void add_json(struct text *text, json_t *json)
{
    char *line = allocated(json_dumps(json, JSON_COMPACT | JSON_ENSURE_ASCII));
    text_add_bytes(text, line, strlen(line));
    text_add_bytes(text, "\n", 1);
    free(line);
    json_decref(json);
}

/* As text, because many readers of JSON round large numbers. */
static json_t *id_json(uint64_t id)
{
    return json_sprintf("%" PRIx64, id);
}

static json_t *view_json(const struct group_link *link)
{
    json_t *members = json_array();
    for (uint32_t i = 0; i < link->view.count; i++)
        json_array_append_new(members, json_pack("{s:s, s:o}", "name", link->view.members[i].name,
                                                 "id", id_json(link->view.members[i].id)));
    return json_pack("{s:s, s:o, s:o, s:o, s:s}", "event", "view", "view",
                     json_number(link->view.number), "members", members, "self",
                     id_json(link->joined.self), "order", group_order_name(link->joined.order));
}

static json_t *message_json(const struct group_link *link, const struct group_event *event)
{
    json_t *json = json_pack(
        "{s:s, s:s, s:o, s:o}", "event", "message", "from", link->view.members[event->sender].name,
        "id", id_json(link->view.members[event->sender].id), "number", json_number(event->number));
    json_t *text = json_stringn((const char *)event->bytes.data, event->bytes.len);
    if (text) {
        json_object_set_new(json, "text", text);
        return json;
    }
    char *hex = zalloc(2 * event->bytes.len + 1);
    json_object_set_new(json, "hex",
                        json_string(hex_print(event->bytes.data, event->bytes.len, hex)));
    free(hex);
    return json;
}

void print_failure(struct text *output, const char *sentence)
{
    add_json(output, json_pack("{s:s, s:b, s:o, s:i}", "event", "error", "ok", 0, "error",
                               json_name(sentence), "exit_code", 1));
}

/* --- any format --- */

void print_event(struct relay *relay, const struct group_event *event)
{
    const struct group_link *link = &relay->link;
    bool history = link->view.number < link->joined.first_view;
    if (relay->format == FORMAT_JSON) {
        json_t *json = event->kind == GROUP_VIEW ? view_json(link) : message_json(link, event);
        json_object_set_new(json, "history", json_boolean(history));
        add_json(&relay->output, json);
    } else if (event->kind == GROUP_MESSAGE) {
        add_message(relay, event);
    } else if (relay->format != FORMAT_PROGRAM) {
        add_view(&relay->output, &link->view);
    } else if (!history) {
        struct text line = {0};
        add_view(&line, &link->view);
        fputs(text_string(&line), stderr);
        text_free(&line);
    }
}
