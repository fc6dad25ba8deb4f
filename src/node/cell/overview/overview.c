/* SPDX-License-Identifier: MIT
 *
 * overview.c: see overview.h.
 */
#include "node/cell/overview/overview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/ask.h"
#include "node/cell/calls.h"
#include "node/cell/figures.h"
#include "node/cell/health/evidence.h"
#include "node/cell/migration/migration.h"
#include "node/cell/overview/events.h"
#include "node/cell/overview/gather.h"
#include "node/cell/overview/hour.h"
#include "node/cell/registry/manager.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"
#include "node/metrics/quotas.h"
#include "node/volume_health.h"

#define TOGETHER_MS  15000u /* nodes that go or return within this time do so for one reason */
#define BLIPS        3u     /* the registry has to be lost for so many seconds to be told of */
#define FIGURES_MS   3000u
#define VOLUMES_TOLD 300u /* in one answer; those that are not well come first */
#define MS_OF_NS     UINT64_C(1000000)

/* Of clients' calls since the start; a replica that closes takes its part with it. */
struct totals {
    uint64_t calls, took_us, waited_us[WAIT_COUNT], bytes;
    uint64_t behind; /* now */
};

/* In a second, of late. */
struct rates {
    double calls, took_us, waited_us[WAIT_COUNT];
};

struct overview {
    struct cell *cell;
    struct gathering *now, *hour;
    json_t *hours; /* what each node said last of its hour, by its number: it may be lost since */
    struct events events;
    struct hour history;
    struct totals last;
    uint64_t looked_ns;
    struct rates rates;
    uint64_t registry_lost; /* for so many looks */
    bool partitioned;
    uint64_t turned_ms; /* when that last changed */
    bool asks_silent;
};

static uint64_t wall_ms(const struct cell *cell)
{
    return (uint64_t)cell_wall(cell) / MS_OF_NS;
}

/* --- what happens --- */

static void name_of(struct cell *cell, uint32_t number, char out[RECORD_NAME_MAX])
{
    const struct cell_node *node = cell_node(cell, number);
    if (node)
        snprintf(out, RECORD_NAME_MAX, "%s", node->record.name);
    else
        snprintf(out, RECORD_NAME_MAX, "node %u", number);
}

/* The registry notices some seconds later that a process has died than those who talk to it. */
static bool is_gone(const struct cell *cell, const struct cell_node *node)
{
    uint32_t number = node->record.number;
    if (number == cell->file.node)
        return false;
    return (cell->catalog->known && !node_alive(cell, number)) ||
           transport_trouble(cell->transport, number)[0] || node->silent;
}

static struct event own_event(const struct overview *overview, enum event_kind kind)
{
    struct event event = {.kind = kind, .at_ms = wall_ms(overview->cell)};
    name_of(overview->cell, overview->cell->file.node, event.node);
    return event;
}

/* This node has seen it go. One that was never there may only start later. */
static bool is_lost(const struct cell *cell, const struct cell_node *node)
{
    return is_gone(cell, node) && node->looked_at && (!node->gone || node->gone_ms);
}

/* A node that loses most others cannot tell whose fault that is, so it blames none of them. */
static void look_at_partition(struct overview *overview)
{
    struct cell *cell = overview->cell;
    const struct cell_node *nodes = cell->catalog->nodes, *end = nodes + cell->catalog->node_count;
    const bool isolated = cell->partition.deaf || cell->partition.mute;
    struct name_list lost = {.count = 0};
    for (const struct cell_node *node = nodes; node < end; node++)
        if (is_lost(cell, node))
            name_list_add(&lost, node->record.name);
    if (overview->partitioned == (isolated || 2 * lost.count > cell->catalog->node_count))
        return;
    overview->partitioned = !overview->partitioned;
    struct event event =
        own_event(overview, overview->partitioned ? EVENT_PARTITIONED : EVENT_RECONNECTED);
    overview->turned_ms = event.at_ms;
    name_list_end(&lost);
    if (overview->partitioned && !isolated)
        event.others = lost;
    for (const struct cell_node *node = nodes; node < end && event.others.count; node++)
        if (is_lost(cell, node) && node->gone_ms + TOGETHER_MS > event.at_ms)
            events_withdraw(&overview->events, node->record.name, node->gone_ms);
    events_add(&overview->events, &event);
}

/* Is a node's loss or return only a part of this node's partition, or of its end? */
static bool is_explained(const struct overview *overview, bool gone, uint64_t now_ms)
{
    const struct partition *partition = &overview->cell->partition;
    return partition->deaf || partition->mute ||
           (gone == overview->partitioned && now_ms < overview->turned_ms + TOGETHER_MS);
}

static void look_at_node(struct overview *overview, struct cell_node *node)
{
    struct event event = {.at_ms = wall_ms(overview->cell)};
    bool gone = is_gone(overview->cell, node);
    if (!node->looked_at && !overview->cell->catalog->known)
        return;
    if (node->looked_at && gone != node->gone) {
        event.kind = gone ? EVENT_LOST : EVENT_BACK;
        memcpy(event.node, node->record.name, sizeof event.node);
        /* Without gone_ms it has joined, or starts later than this one. */
        if ((gone || node->gone_ms) && !is_explained(overview, gone, event.at_ms))
            events_add(&overview->events, &event);
        node->gone_ms = gone ? event.at_ms : 0;
    }
    node->looked_at = true;
    node->gone = gone;
}

static void look_at_nodes(struct overview *overview)
{
    look_at_partition(overview);
    for (uint32_t i = 0; i < overview->cell->catalog->node_count; i++)
        look_at_node(overview, &overview->cell->catalog->nodes[i]);
}

/* A question from before the end of a partition may time out after it, and then shows nothing. */
static void note_answers(struct overview *overview, const struct gathered *all, uint32_t count)
{
    const bool has_just_ended =
        !overview->partitioned &&
        wall_ms(overview->cell) - overview->turned_ms < 2 * (uint64_t)GATHER_NODE_MS;
    for (uint32_t i = 0; i < count; i++) {
        struct cell_node *node = cell_node(overview->cell, all[i].node);
        if (node && (all[i].answer || !has_just_ended))
            node->silent = !all[i].answer;
    }
    look_at_nodes(overview);
}

static void silent_were_asked(void *ctx, const struct call_set *set)
{
    struct overview *overview = ctx;
    overview->asks_silent = false;
    if (!overview->cell->stopping)
        note_answers(overview, set->of, set->count);
}

/* Only an answer shows that a silent node is back, and the dashboard may have stopped asking. */
static void ask_silent(struct overview *overview)
{
    struct cell *cell = overview->cell;
    struct call_set silent = {.at_once = GATHER_AT_ONCE};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct cell_node *node = &cell->catalog->nodes[i];
        if (node->silent && !transport_trouble(cell->transport, node->record.number)[0])
            call_set_add(&silent, node->record.number, GATHER_NODE_MS);
    }
    if (!silent.count || overview->asks_silent || cell->stopping)
        return;
    overview->asks_silent = true;
    call_nodes(cell, &silent, json_pack("{s:s}", "request", "nodes"), silent_were_asked, overview);
}

static uint64_t started_ms(const struct cell *cell)
{
    return wall_ms(cell) - (cell_now(cell) - cell->started_ns) / MS_OF_NS;
}

static void look_at_deletion(struct overview *overview, struct cell_volume *volume)
{
    const bool deleted = volume->record.deleted != 0;
    struct event event = {.kind = deleted ? EVENT_DELETED : EVENT_RESTORED,
                          .at_ms = wall_ms(overview->cell)};
    if (deleted == volume->told_deleted)
        return;
    volume->told_deleted = deleted;
    memcpy(event.volume, volume->record.name, sizeof event.volume);
    if (!deleted || (uint64_t)volume->record.deleted >= started_ms(overview->cell) / 1000)
        events_add(&overview->events, &event);
}

/* A deletion changes the view to end the primary's term, and no node takes over. */
static void look_at_primary(struct overview *overview, struct cell_volume *volume)
{
    struct event event = {.kind = EVENT_PRIMARY, .at_ms = wall_ms(overview->cell)};
    uint32_t primary = volume->view.number ? volume->view.primary : 0;
    if (primary == 0 || primary == volume->told_primary)
        return;
    if (volume->told_primary && !volume->record.deleted) {
        name_of(overview->cell, primary, event.node);
        name_of(overview->cell, volume->told_primary, event.was);
        memcpy(event.volume, volume->record.name, sizeof event.volume);
        events_add(&overview->events, &event);
    }
    volume->told_primary = primary;
}

static void look_at_registry(struct overview *overview)
{
    bool lost = registry_trouble(overview->cell)[0] != '\0';
    struct event event = own_event(overview, EVENT_REGISTRY_BACK);
    if (!lost && overview->registry_lost >= BLIPS)
        events_add(&overview->events, &event);
    overview->registry_lost = lost ? overview->registry_lost + 1 : 0;
    event.kind = EVENT_REGISTRY_LOST;
    if (overview->registry_lost == BLIPS)
        events_add(&overview->events, &event);
}

/* --- figures --- */

static struct totals count(const struct cell *cell)
{
    struct totals totals = {.calls = 0};
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        struct rm_status status;
        if (!host_manager(v))
            continue;
        const struct activity *activity = &v->host->activity;
        for (enum act act = 0; act < ACT_COUNT; act++) {
            totals.calls += histogram_count(&activity->took[act]);
            totals.took_us += activity->took[act].sum_ns / 1000;
        }
        for (enum wait_cause wait = 0; wait < WAIT_COUNT; wait++)
            totals.waited_us[wait] += activity->waited_us[wait];
        totals.bytes += activity->bytes_read + activity->bytes_written;
        rm_status(host_manager(v), &status);
        for (uint32_t i = 0; status.leads && i < status.peer_count; i++)
            totals.behind += status.peers[i].behind_bytes;
    }
    return totals;
}

static uint64_t grown(uint64_t from, uint64_t to)
{
    return to > from ? to - from : 0;
}

/* Half of it is of the last second, a quarter of the one before, and so on. */
static void follow(double *rate, uint64_t from, uint64_t to, double seconds)
{
    *rate += ((double)grown(from, to) / seconds - *rate) / 2;
}

static void note_figures(struct overview *overview)
{
    struct cell *cell = overview->cell;
    struct totals now = count(cell), *last = &overview->last;
    struct rates *rates = &overview->rates;
    uint64_t at = cell_now(cell), calls = grown(last->calls, now.calls);
    double seconds = (double)(at - overview->looked_ns) / 1e9;
    if (overview->looked_ns && seconds > 0) {
        int64_t took = calls ? (int64_t)(grown(last->took_us, now.took_us) / calls) : -1;
        int64_t values[HOUR_ROWS] = {[HOUR_CALLS] = (int64_t)calls,
                                     [HOUR_BYTES] = (int64_t)grown(last->bytes, now.bytes),
                                     [HOUR_BEHIND] = (int64_t)now.behind,
                                     [HOUR_TOOK_US] = took};
        hour_note(&overview->history, wall_ms(cell) / 1000, values);
        follow(&rates->calls, last->calls, now.calls, seconds);
        follow(&rates->took_us, last->took_us, now.took_us, seconds);
        for (enum wait_cause wait = 0; wait < WAIT_COUNT; wait++)
            follow(&rates->waited_us[wait], last->waited_us[wait], now.waited_us[wait], seconds);
    }
    overview->last = now;
    overview->looked_ns = at;
}

struct load_report overview_load(const struct overview *overview)
{
    const struct rates *rates = &overview->rates;
    enum wait_cause most = WAIT_NONE;
    for (enum wait_cause wait = WAIT_NONE + 1; wait < WAIT_COUNT; wait++)
        if (rates->waited_us[wait] > rates->waited_us[most])
            most = wait;
    struct load_report load = {.known = true, .calls = count_of((uint64_t)(rates->calls + 0.5))};
    if (rates->calls >= 0.5)
        load.took_us = count_of((uint64_t)(rates->took_us / rates->calls));
    if (rates->calls >= 0.5 && rates->waited_us[most] > rates->took_us / 2)
        load.waits_for = wait_text(most);
    return load;
}

void overview_tick(struct overview *overview)
{
    struct cell *cell = overview->cell;
    look_at_nodes(overview);
    ask_silent(overview);
    for (struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        if (view_is_away(&v->view))
            continue;
        look_at_deletion(overview, v);
        look_at_primary(overview, v);
    }
    look_at_registry(overview);
    note_figures(overview);
}

/* --- the cell now --- */

/* What a node has said of itself, beside what all know of it. */
static void add_node(struct cell *cell, json_t *row, const struct gathered *said)
{
    static const char *const taken[] = {
        "version",      "up_seconds",   "resident_bytes", "load",
        "certificate",  "workers",      "disks",          "unreachable",
        "disk_use",     "home",         "wire",           "clock",
        "clones",       "quarantine",   "saved_registry", "registry_refused",
        "unregistered", "written_back", "waits"};
    const struct cell_node *node = cell_node(cell, (uint32_t)json_get_integer(row, "number"));
    json_object_set_new(row, "answers", json_boolean(said && said->answer));
    if (said && said->answer) {
        LOCAL_ARENA(arena);
        json_object_set_new(
            row, "current",
            json_boolean(status_has_registry(REPORT_OF(status_report, said->answer, &arena))));
    }
    if (node && node->gone)
        json_object_set_new(row, "gone_ms", json_number(node->gone_ms));
    for (size_t i = 0; said && i < sizeof taken / sizeof *taken; i++) {
        json_t *value = json_object_get(said->answer, taken[i]);
        if (value)
            json_object_set(row, taken[i], value);
    }
}

/* Both are in the order of numbers. */
static json_t *nodes_now(struct cell *cell, const struct gathered *all, uint32_t count)
{
    json_t *nodes = report_nodes(cell), *row;
    size_t i;
    uint32_t at = 0;
    json_array_foreach(nodes, i, row)
    {
        uint32_t number = (uint32_t)json_get_integer(row, "number");
        while (at < count && all[at].node < number)
            at++;
        add_node(cell, row, at < count && all[at].node == number ? &all[at] : NULL);
    }
    return nodes;
}

static json_t *evidence_in(const struct gathered *all, uint32_t count)
{
    json_t *evidence = json_object();
    for (uint32_t i = 0; i < count; i++)
        if (all[i].answer)
            evidence_add(evidence, all[i].node, all[i].answer);
    return evidence;
}

/* The volume's combined report, with the replicas that do not run as "troubles". */
static json_t *told_row(struct cell *cell, const struct cell_volume *volume, const json_t *evidence)
{
    json_t *row = evidence_report(cell, volume, evidence), *troubles = json_array(), *one;
    size_t i;
    json_array_foreach(json_object_get(row, "evidence"), i, one)
    {
        if (json_object_get(one, "trouble"))
            json_array_append_new(troubles,
                                  json_pack("{s:O, s:O}", "node", json_object_get(one, "node"),
                                            "text", json_object_get(one, "trouble")));
    }
    if (json_array_size(troubles))
        json_object_set(row, "troubles", troubles);
    json_decref(troubles);
    return row;
}

/* "volumes", "more": how many are not among them, and whether these are all well.
 * "elsewhere": those that are arriving from another cell, or have just left. */
static void add_volumes(struct cell *cell, json_t *json, const json_t *evidence)
{
    json_t *told = json_array(), *well = json_array(), *elsewhere = json_array();
    size_t count = 0;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        if (!v->text || v->gone || v->record.deleted)
            continue;
        if (view_is_away(&v->view)) {
            if (json_array_size(elsewhere) < VOLUMES_TOLD)
                json_array_append_new(elsewhere, evidence_report(cell, v, evidence));
            continue;
        }
        count++;
        if (json_array_size(told) == VOLUMES_TOLD)
            continue;
        json_t *row = told_row(cell, v, evidence);
        json_t *list = volume_health(row).state == HEALTH_HEALTHY ? well : told;
        if (json_array_size(list) < VOLUMES_TOLD)
            json_array_append(list, row);
        json_decref(row);
    }
    json_object_set_new(json, "more_well", json_boolean(json_array_size(told) < VOLUMES_TOLD));
    for (size_t i = 0; i < json_array_size(well) && json_array_size(told) < VOLUMES_TOLD; i++)
        json_array_append(told, json_array_get(well, i));
    json_object_set_new(json, "more", json_number(count - json_array_size(told)));
    json_object_set_new(json, "volumes", told);
    json_object_set_new(json, "elsewhere", elsewhere);
    json_decref(well);
}

static json_t *compose_now(struct cell *cell, const struct gathered *all, uint32_t count)
{
    char uuid[33];
    uint64_t now = wall_ms(cell);
    json_t *evidence = evidence_in(all, count);
    note_answers(cell->overview, all, count);
    record_uuid_print(cell->file.uuid, uuid);
    json_t *json =
        json_pack("{s:b, s:o, s:{s:s, s:s}, s:o, s:o, s:o, s:o}", "ok", 1, "at_ms",
                  json_number(now), "cell", "name", cell->file.name, "uuid", uuid, "node",
                  json_number(cell->file.node), "registry", report_registry(cell), "nodes",
                  nodes_now(cell, all, count), "events", events_json(&cell->overview->events, now));
    const bool isolated = cell->partition.deaf || cell->partition.mute;
    json_object_set_new(json, "isolated", json_boolean(isolated));
    if (isolated) /* for the command that ends a demo's partition */
        json_object_set_new(json, "isolated_home", json_name(cell->home.path));
    add_volumes(cell, json, evidence);
    json_decref(evidence);
    return json;
}

/* For Prometheus, of any node. */
static bool is_bound(const struct ask *ask)
{
    const struct identity *who =
        ask->control ? NULL : transport_who(ask->cell->transport, ask->peer);
    return ask->role == GATE_CLIENT && (!who || who->uid != IDENTITY_UID_ANY);
}

/* A bound client must not learn what other users use. */
static void answer_bound(void *ctx, enum err err, json_t *answer)
{
    struct ask *ask = ctx;
    struct text text = {};
    if (err != OK) {
        ask_fail(ask, err, "The node did not answer: %s.", err_text(err));
        return;
    }
    for (const char *line = json_get_string(answer, "text"); line && *line;) {
        const size_t len = strcspn(line, "\n");
        if (strncmp(line, QUOTA_METRICS, strlen(QUOTA_METRICS)) != 0)
            text_add(&text, "%.*s\n", (int)len, line);
        line += len + (line[len] == '\n');
    }
    if (json_get_string(answer, "text"))
        json_object_set_new(answer, "text", json_string(text_string(&text)));
    text_free(&text);
    ask_finish(ask, json_incref(answer));
}

void request_figures(struct ask *ask)
{
    const struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return;
    const char *after = json_get_string(ask->json, "after");
    if (is_bound(ask))
        call_node(ask->cell, node->record.number,
                  &(struct call_options){.json = json_incref(ask->json),
                                         .timeout_ms = FIGURES_MS,
                                         .done = answer_bound,
                                         .ctx = ask});
    else if (node->record.number != ask->cell->file.node)
        ask_forward(ask, node->record.number, FIGURES_MS);
    else if (after)
        cell_figures_part(ask, after);
    else
        request_metrics(ask);
}

void request_overview(struct ask *ask)
{
    gathering_answer(ask->cell->overview->now, ask);
}

/* --- its last hour --- */

void request_history_here(struct ask *ask)
{
    const struct overview *overview = ask->cell->overview;
    json_t *json = hour_json(&overview->history);
    json_object_set_new(json, "ok", json_true());
    json_object_set_new(json, "up_seconds",
                        json_number((cell_now(ask->cell) - ask->cell->started_ns) / 1000000000u));
    json_object_set_new(json, "events", events_json(&overview->events, wall_ms(ask->cell)));
    json_object_set_new(
        json, "events_since_ms",
        json_number(events_since_ms(&overview->events, started_ms(ask->cell), wall_ms(ask->cell))));
    ask_finish(ask, json);
}

static void remember_hours(struct overview *overview, const struct gathered *all, uint32_t count)
{
    char key[16];
    for (uint32_t i = 0; i < count; i++) {
        snprintf(key, sizeof key, "%u", all[i].node);
        if (json_get_true(all[i].answer, "ok"))
            json_object_set(overview->hours, key, all[i].answer);
    }
}

/* A node that was never partitioned has seen most, and of those the one that has run longest. */
static bool has_seen_more(const json_t *one, const json_t *other)
{
    const bool was_cut = events_show_partition(json_object_get(one, "events"));
    if (was_cut != events_show_partition(json_object_get(other, "events")))
        return !was_cut;
    return json_get_integer(one, "up_seconds") > json_get_integer(other, "up_seconds");
}

/* "events"; "events_by", the node that has recorded them; "events_since_ms". Without an answer,
 * which a node that is partitioned on request does not get even from itself, there are none. */
static void add_events(struct cell *cell, json_t *json, const struct gathered *all, uint32_t count)
{
    const struct gathered *best = NULL;
    char name[RECORD_NAME_MAX];
    for (const struct gathered *one = all; one < all + count; one++)
        if (json_is_array(json_object_get(one->answer, "events")) &&
            (!best || has_seen_more(one->answer, best->answer)))
            best = one;
    json_t *events = best ? json_copy(json_object_get(best->answer, "events")) : json_array();
    json_object_set_new(json, "events", events);
    if (!best)
        return;
    for (const struct gathered *one = all; one < all + count; one++)
        if (one != best)
            events_add_partitions(events, json_object_get(one->answer, "events"));
    name_of(cell, best->node, name);
    json_object_set_new(json, "events_by", json_string(name));
    json_object_set(json, "events_since_ms", json_object_get(best->answer, "events_since_ms"));
}

static json_t *compose_hour(struct cell *cell, const struct gathered *all, uint32_t count)
{
    struct hour *together = zalloc(sizeof *together);
    uint64_t now = wall_ms(cell);
    json_t *hour;
    const char *node;
    remember_hours(cell->overview, all, count);
    json_object_foreach(cell->overview->hours, node, hour)
    {
        hour_add(together, now / 1000, hour);
    }
    json_t *json = hour_json(together);
    json_object_set_new(json, "ok", json_true());
    json_object_set_new(json, "at_ms", json_number(now));
    add_events(cell, json, all, count);
    free(together);
    return json;
}

void request_history(struct ask *ask)
{
    gathering_answer(ask->cell->overview->hour, ask);
}

struct overview *overview_new(struct cell *cell)
{
    struct overview *overview = zalloc(sizeof *overview);
    overview->cell = cell;
    overview->hours = json_object();
    overview->now = gathering_new(cell, evidence_request(), compose_now);
    overview->hour =
        gathering_new(cell, json_pack("{s:s}", "request", "history-here"), compose_hour);
    return overview;
}
