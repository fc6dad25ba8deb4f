/* SPDX-License-Identifier: MIT
 *
 * events.c: see events.h.
 */
#include "node/cell/overview/events.h"

#include <string.h>

#include "io/json.h"

static const char *const names[EVENT_KINDS] = {
    [EVENT_LOST] = "lost",
    [EVENT_BACK] = "back",
    [EVENT_PRIMARY] = "primary",
    [EVENT_REGISTRY_LOST] = "registry-lost",
    [EVENT_REGISTRY_BACK] = "registry-back",
    [EVENT_PARTITIONED] = "partitioned",
    [EVENT_RECONNECTED] = "reconnected",
    [EVENT_DELETED] = "deleted",
    [EVENT_RESTORED] = "restored",
};

void events_add(struct events *events, const struct event *event)
{
    events->all[events->count++ % EVENTS_MAX] = *event;
}

void events_withdraw(struct events *events, const char *node, uint64_t at_ms)
{
    for (struct event *event = events->all; event < events->all + EVENTS_MAX; event++)
        if (event->kind == EVENT_LOST && event->at_ms == at_ms && strcmp(event->node, node) == 0)
            event->withdrawn = true;
}

static void add_name(json_t *json, const char *key, const char *name)
{
    if (name[0])
        json_object_set_new(json, key, json_string(name));
}

static json_t *event_json(const struct event *event)
{
    json_t *json =
        json_pack("{s:o, s:s}", "at_ms", json_number(event->at_ms), "what", names[event->kind]);
    add_name(json, "node", event->node);
    add_name(json, "was", event->was);
    add_name(json, "volume", event->volume);
    add_name(json, "others", event->others.text);
    return json;
}

json_t *events_json(const struct events *events, uint64_t now_ms)
{
    json_t *list = json_array();
    uint64_t kept = events->count < EVENTS_MAX ? events->count : EVENTS_MAX;
    for (uint64_t i = 1; i <= kept; i++) {
        const struct event *event = &events->all[(events->count - i) % EVENTS_MAX];
        if (!event->withdrawn && event->at_ms + EVENTS_AGE_MS >= now_ms)
            json_array_append_new(list, event_json(event));
    }
    return list;
}

uint64_t events_since_ms(const struct events *events, uint64_t started_ms, uint64_t now_ms)
{
    const uint64_t kept_ms =
        events->count > EVENTS_MAX ? events->all[events->count % EVENTS_MAX].at_ms : started_ms;
    return kept_ms + EVENTS_AGE_MS < now_ms ? now_ms - EVENTS_AGE_MS : kept_ms;
}

static bool is_of_partition(const json_t *event)
{
    const char *what = or_empty(json_get_string(event, "what"));
    return strcmp(what, names[EVENT_PARTITIONED]) == 0 ||
           strcmp(what, names[EVENT_RECONNECTED]) == 0;
}

bool events_show_partition(const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (is_of_partition(json_array_get(list, i)))
            return true;
    return false;
}

void events_add_partitions(json_t *list, const json_t *other)
{
    size_t at = 0;
    for (size_t i = 0; i < json_array_size(other) && i < EVENTS_MAX; i++) {
        json_t *event = json_array_get(other, i);
        const json_int_t at_ms = json_get_integer(event, "at_ms");
        while (at < json_array_size(list) &&
               json_get_integer(json_array_get(list, at), "at_ms") > at_ms)
            at++;
        if (is_of_partition(event) && json_array_size(list) < (size_t)2 * EVENTS_MAX)
            json_array_insert(list, at++, event);
    }
}
