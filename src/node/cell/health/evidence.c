/* SPDX-License-Identifier: MIT
 *
 * evidence.c: see evidence.h.
 */
#include "node/cell/health/evidence.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/health_watch.h"
#include "core/cell/presence.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/health/vitals.h"
#include "node/cell/report.h"
#include "node/volume_health.h"

#define AWAY_MS  300u /* EV3 */
#define AGAIN_NS (100 * CELL_MS)

/* For each member of SELF_REPORT. */
#define KEY_OF(kind, name, ...)   #name,
#define TAKE_OWN(kind, name, ...) .name = own->name,

/* --- combining --- */

static const char *node_key(uint32_t node, char key[16])
{
    snprintf(key, 16, "%u", node);
    return key;
}

json_t *evidence_request(void)
{
    return json_pack("{s:s, s:b}", "request", "status", "brief", 1);
}

void evidence_abridge(json_t *report)
{
    static const char *const used[] = {
        SELF_REPORT(KEY_OF) "uuid", "here", "whole", "failed", "read_only", "standby"};
    if (json_object_get(report, "serves"))
        return;
    json_t *kept = json_object();
    for (size_t i = 0; i < sizeof used / sizeof *used; i++)
        json_object_set(kept, used[i], json_object_get(report, used[i]));
    json_object_clear(report);
    json_object_update(report, kept);
    json_decref(kept);
}

/* `answer` is a list of reports, or one. */
void evidence_add(json_t *evidence, uint32_t node, json_t *answer)
{
    const json_t *list = json_object_get(answer, "volumes");
    json_t *reports = json_object(), *report;
    char key[16];
    size_t i;
    json_array_foreach(list, i, report)
    {
        json_object_set(reports, json_get_string(report, "uuid"), report);
    }
    if (json_get_string(answer, "uuid"))
        json_object_set(reports, json_get_string(answer, "uuid"), answer);
    json_object_set_new(evidence, node_key(node, key), reports);
}

/* `replica`: its row in the leading report. `own`: its report, which may be unknown. */
static struct evidence_report statement(const struct replica_report *replica, bool answered,
                                        const struct volume_report *own)
{
    const enum statement says = replica_statement(
        (struct self_report){.read_only = own->read_only,
                             .failed = own->failed.yes || own->trouble,
                             .open = own->here.text[0] && own->here.is != PLAYS_NONE,
                             .whole = !is_no(own->whole)});
    struct evidence_report evidence = {
        SELF_REPORT(TAKE_OWN).node = replica->node, .name = replica->name,
        .member = flag_of(replica->part.is != PLAYS_AWAY),
        .state.is = answered ? (enum statement_word)says : SAYS_NOTHING};
    evidence.unrepaired = count_of(report_own_damage(own));
    return evidence;
}

static struct leadership leadership_in(const struct volume_report *report)
{
    return (struct leadership){
        .leads = report->serves.known, .serves = report->serves.yes, .view = report->view.number.n};
}

static json_t *reports_of(const json_t *evidence, uint32_t node)
{
    char key[16];
    return json_object_get(evidence, node_key(node, key));
}

/* The nodes with a replica, and then the primary, which may be on its way out of the record. */
static uint32_t nodes_of(const struct cell_volume *volume, uint32_t nodes[GROUP_MAX + 1])
{
    uint32_t count = volume->record.replica_count;
    memcpy(nodes, volume->record.replicas, count * sizeof *nodes);
    if (volume->view.number && !volume_names(volume, volume->view.primary))
        nodes[count++] = volume->view.primary;
    return count;
}

/* Of this node's report `own`, which may be NULL, and those of the others. Not the caller's. */
static json_t *best_informed(const struct cell_volume *volume, const char *uuid, json_t *own,
                             const json_t *evidence)
{
    LOCAL_ARENA(arena);
    uint32_t nodes[GROUP_MAX + 1], count = nodes_of(volume, nodes);
    const struct volume_report *leader = REPORT_OF(volume_report, own, &arena);
    json_t *best = own;
    /* A multi-site replica speaks for itself: "safe to unplug" must be about this one. */
    if (leader->unsent.known && (leader->writes.yes || leader->unsent.n))
        return own;
    for (uint32_t i = 0; i < count; i++) {
        json_t *json = json_object_get(reports_of(evidence, nodes[i]), uuid);
        const struct volume_report *other = REPORT_OF(volume_report, json, &arena);
        if (leadership_outranks(leadership_in(other), leadership_in(leader))) {
            best = json;
            leader = other;
        }
    }
    return best;
}

/* Only the source's primary and the standby's replicas hear the other cell. */
static bool knows_other_cell(const json_t *report)
{
    LOCAL_ARENA(arena);
    return REPORT_OF(volume_report, report, &arena)->standby.connected.known;
}

/* EV4. A standby has no leader whose report would be the best. */
static void add_standby(json_t *combined, const struct cell_volume *volume, const char *uuid,
                        const json_t *evidence)
{
    if (!json_object_get(combined, "standby"))
        return;
    for (uint32_t i = 0; i < volume->record.replica_count && !knows_other_cell(combined); i++) {
        const json_t *other =
            json_object_get(reports_of(evidence, volume->record.replicas[i]), uuid);
        if (knows_other_cell(other))
            json_object_set(combined, "standby", json_object_get(other, "standby"));
    }
}

/* The JSON is copied, so that the members of a later release pass. */
json_t *evidence_report(struct cell *cell, const struct cell_volume *volume, const json_t *evidence)
{
    LOCAL_ARENA(arena);
    char uuid[33];
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_auto_t *own = volume->host ? report_volume(cell, volume) : NULL;
    json_t *best = best_informed(volume, uuid, own, evidence);
    json_t *combined = best ? json_copy(best) : report_volume(cell, volume);
    add_standby(combined, volume, uuid, evidence);
    const struct volume_report *leader = REPORT_OF(volume_report, combined, &arena);
    ROWS_OF(struct evidence_report) all = {.known = true};
    EACH_ROW (replica, leader->replicas) {
        const json_t *reports = reports_of(evidence, replica->node);
        const bool is_here = replica->node == cell->file.node;
        *ADD_ROW(&arena, all) = statement(
            replica, is_here || reports,
            REPORT_OF(volume_report, is_here ? own : json_object_get(reports, uuid), &arena));
    }
    const struct registry_facts registry = vitals_registry(cell);
    const struct quorum_report quorum = quorum_report_of(&registry, &arena);
    json_object_set_new(combined, "evidence", REPORT_WRITE_ROWS(evidence_report, all));
    json_object_set_new(combined, "registry_quorum", REPORT_WRITE(quorum_report, &quorum));
    return combined;
}

/* --- collecting --- */

struct collection {
    struct ask *ask;
    json_t *answer, *evidence;
    evidence_done *done;
    struct env_timer timer;
    uint64_t began_ns;
    uint32_t timeout_ms, count; /* count: the nodes that were asked */
};

static const json_t *rows_of(const struct collection *c)
{
    return json_object_get(c->answer, "volumes");
}

static const char *uuid_at(const struct collection *c, size_t i)
{
    const char *uuid = json_get_string(json_array_get(rows_of(c), i), "uuid");
    INVARIANT(uuid);
    return uuid;
}

static const struct cell_volume *volume_at(const struct collection *c, size_t i)
{
    uint8_t uuid[16];
    const struct cell_volume *volume =
        record_uuid(uuid_at(c, i), uuid) ? volume_of(c->ask->cell, uuid) : NULL;
    return volume && volume->text ? volume : NULL;
}

static uint64_t elapsed_ms(const struct collection *c)
{
    return (cell_now(c->ask->cell) - c->began_ns) / CELL_MS;
}

/* All nodes answer, but a volume that has just started does not know its state yet. */
static bool is_worth_repeating(const struct collection *c, json_t *reports)
{
    const char *uuid;
    const json_t *report;
    if (!c->count || json_object_size(c->evidence) < c->count || elapsed_ms(c) > c->timeout_ms / 3)
        return false;
    json_object_foreach(reports, uuid, report)
    {
        if (volume_health(report).state == HEALTH_UNKNOWN && !json_get_true(report, "elsewhere"))
            return true;
    }
    return false;
}

static void release(struct collection *c)
{
    json_decref(c->evidence);
    free(c);
}

static void end_round(void *ctx, const struct call_set *all)
{
    struct collection *c = ctx;
    struct cell *cell = c->ask->cell;
    json_object_clear(c->evidence); /* EV1 */
    c->count = all->count;
    for (const struct gathered *one = all->of; one < all->of + all->count; one++)
        if (one->answer)
            evidence_add(c->evidence, one->node, one->answer);
    if (cell->stopping) { /* the way back may be closed */
        json_decref(c->answer);
        release(c);
        return;
    }
    json_t *reports = json_object();
    for (size_t i = 0; i < json_array_size(rows_of(c)); i++) {
        const struct cell_volume *volume = volume_at(c, i);
        if (volume)
            json_object_set_new(reports, uuid_at(c, i), evidence_report(cell, volume, c->evidence));
    }
    if (is_worth_repeating(c, reports)) {
        cell->env->ops->timer_start(cell->env, &c->timer, AGAIN_NS);
    } else {
        c->done(c->ask, c->answer, reports);
        release(c);
    }
    json_decref(reports);
}

/* EV2 */
static void add_replicas(struct call_set *set, const struct collection *c,
                         const struct cell_volume *volume)
{
    struct cell *cell = c->ask->cell;
    uint32_t nodes[GROUP_MAX + 1], count = nodes_of(volume, nodes);
    struct places_view places;
    places_look(&cell->plane, volume, &places);
    for (uint32_t i = 0; i < count; i++) {
        bool expected =
            places_there(&places, nodes[i]) && !transport_trouble(cell->transport, nodes[i])[0];
        if (nodes[i] != cell->file.node && cell_node(cell, nodes[i]))
            call_set_add(set, nodes[i], expected ? c->timeout_ms : AWAY_MS); /* EV3 */
    }
}

static void begin_round(struct env_timer *timer)
{
    struct collection *c = OWNER(timer, struct collection, timer);
    struct cell *cell = c->ask->cell;
    size_t rows = json_array_size(rows_of(c));
    bool alone = cell->stopping || cell->partition.deaf || cell->partition.mute;
    struct call_set set = {0};
    for (size_t i = 0; i < rows && !alone; i++) {
        const struct cell_volume *volume = volume_at(c, i);
        if (volume && !volume->record.deleted)
            add_replicas(&set, c, volume);
    }
    json_t *request =
        rows == 1 ? json_pack("{s:s, s:s}", "request", "volume-state", "volume", uuid_at(c, 0))
                  : evidence_request();
    call_nodes(cell, &set, request, end_round, c);
}

void evidence_collect(struct ask *ask, json_t *answer, uint32_t timeout_ms, evidence_done *done)
{
    struct collection *c = zalloc(sizeof *c);
    c->ask = ask;
    c->answer = answer;
    c->evidence = json_object();
    c->done = done;
    c->timer.fire = begin_round;
    c->began_ns = cell_now(ask->cell);
    c->timeout_ms = timeout_ms;
    begin_round(&c->timer);
}
