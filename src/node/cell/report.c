/* SPDX-License-Identifier: MIT
 *
 * report.c: questions that only look.
 *
 * The node of a volume's primary knows how it is doing; the others ask it, and say what they know
 * when it does not answer.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/cell/enrolment.h"
#include "core/cell/members.h"
#include "core/cell/presence.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/health/evidence.h"
#include "node/cell/health/home_disk.h"
#include "node/cell/health/vitals.h"
#include "node/cell/labels/labels.h"
#include "node/cell/labels/ldap.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/clones.h"
#include "node/cell/machines/lost.h"
#include "node/cell/maintenance.h"
#include "node/cell/migration/migration.h"
#include "node/cell/overview/overview.h"
#include "node/cell/quarantined.h"
#include "node/cell/registry/manager.h"
#include "node/cell/registry/moved.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"
#include "node/cell/waits.h"
#include "node/service.h"
#include "node/volume_health.h"
#include "node/worker_notes.h"

#define STATE_MS 1500u

json_t *report_view(const struct view *view)
{
    LOCAL_ARENA(arena);
    const struct view_report report = view_report_of(view, &arena);
    return report.known ? REPORT_WRITE(view_report, &report) : json_null();
}

json_t *report_stamp(struct stamp stamp)
{
    const struct stamp_report report = stamp_report_of(stamp);
    return REPORT_WRITE(stamp_report, &report);
}

struct stamp report_stamp_read(const json_t *json)
{
    LOCAL_ARENA(arena);
    return stamp_of_report(REPORT_OF(stamp_report, json, &arena));
}

/* --- nodes --- */

#define JOINING_NS INT64_C(60000000000) /* a new node that takes longer counts as down */

/* `total` is 0 until the node has been seen running. */
static bool is_joining(const struct cell *cell, const struct cell_node *node)
{
    return (node_is_as_enrolled(&node->record) || !node->total) &&
           node->record.joined > cell_wall(cell) - JOINING_NS;
}

/* Releases before 0.4 record only their wire version, which is their minor number. */
static const char *release_of(const struct cell *cell, const struct cell_node *node,
                              struct arena *arena)
{
    if (node->record.release[0])
        return node->record.release;
    if (node_is_as_enrolled(&node->record) && (!node->total || is_joining(cell, node)))
        return "unknown";
    return report_text(arena, "0.%u", node->record.wire_version);
}

json_t *report_nodes(struct cell *cell)
{
    LOCAL_ARENA(arena);
    ROWS_OF(struct node_report) rows = {.known = true};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct cell_node *node = &cell->catalog->nodes[i];
        const struct record_node *record = &node->record;
        *ADD_ROW(&arena, rows) = (struct node_report){
            .number = record->number,
            .name = record->name,
            .address = record->address,
            .alive = flag_of(node_alive(cell, record->number)),
            .registry = flag_of(node->revision && record->registry),
            .leaving = flag_of(record->leaving),
            .wire_version = count_of(record->wire_version),
            .disk_total = count_of(node->total ? node->total : record->disk_total),
            .disk_available = count_of(node->total ? node->available : record->disk_available),
            .replicas = count_of(replicas_of(cell, record->number)),
            .version = release_of(cell, node, &arena),
            .member_fault = member_fault_name((enum member_fault)record->member_fault),
            .joining = is_joining(cell, node),
            .read_only = node_read_only(cell, record->number)};
    }
    return REPORT_WRITE_ROWS(node_report, rows);
}

/* With their labels, which are not for guests. */
static json_t *selected_nodes(const struct ask *ask, const char *selector)
{
    json_t *nodes = report_nodes(ask->cell);
    for (uint32_t i = ask->cell->catalog->node_count; i-- > 0;) {
        uint32_t number = ask->cell->catalog->nodes[i].record.number;
        const char *labels =
            ask->role < GATE_CLIENT ? "" : catalog_node_labels(ask->cell->catalog, number);
        if (selector_matches(selector, labels))
            json_object_set_new(json_array_get(nodes, i), "labels", labels_json(labels));
        else
            json_array_remove(nodes, i);
    }
    return nodes;
}

/* {"bytes", "clients", "snapshots"?}. NULL: the report is not from a replica that serves. */
static json_t *usage_in(const json_t *json)
{
    LOCAL_ARENA(arena);
    const struct volume_report *report = REPORT_OF(volume_report, json, &arena);
    if (!report->serves.yes || !report->live_bytes.known)
        return NULL;
    return json_pack("{s:o, s:o, s:o*}", "bytes",
                     json_number(report->live_bytes.n + report->chunks.bytes.n), "clients",
                     json_number(report->sessions.n), "snapshots",
                     report->snapshot_count.known ? json_number(report->snapshot_count.n) : NULL);
}

/* EV4 of evidence.h. A row has only what this node knows. */
static void update_other_cell(json_t *row, const json_t *report)
{
    static const char *const parts[] = {"standby", "migration"};
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (json_object_get(row, parts[i]) && json_object_get(report, parts[i]))
            json_object_set(row, parts[i], json_object_get(report, parts[i]));
}

static void add_health(struct ask *ask, json_t *answer, const json_t *reports)
{
    json_t *row;
    size_t i;
    json_array_foreach(json_object_get(answer, "volumes"), i, row)
    {
        const json_t *report = json_object_get(reports, json_get_string(row, "uuid"));
        if (!report)
            continue;
        json_object_set_new(row, "usage", usage_in(report));
        json_object_set(row, "quotas", json_object_get(report, "quotas"));
        volume_health_put(row, report);
        update_other_cell(row, report);
    }
    ask_finish(ask, answer);
}

/* A guest may not make all nodes work at once; it asks for one volume at a time. */
static void finish_list(struct ask *ask, json_t *answer)
{
    if (json_get_true(ask->json, "health") && ask->role >= GATE_CLIENT)
        evidence_collect(ask, answer, EVIDENCE_MS, add_health);
    else
        ask_finish(ask, answer);
}

/* "selected" tells the command that this version knows selectors. */
static void finish_selected(struct ask *ask, json_t *answer, const char *selector)
{
    if (selector[0])
        json_object_set_new(answer, "selected", json_true());
    finish_list(ask, answer);
}

void request_nodes(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *selector = labels_asked(ask);
    if (!selector)
        return;
    json_t *registry = cell_registry_json(&cell->file);
    if (ask->role < GATE_CLIENT) /* a guest has no business there */
        json_object_set_new(registry, "urls", json_array());
    finish_selected(ask,
                    json_pack("{s:b, s:o, s:o, s:b, s:o}", "ok", 1, "self",
                              json_number(cell->file.node), "nodes", selected_nodes(ask, selector),
                              "current", cell->catalog->known && !registry_outage(cell)[0],
                              "registry", registry),
                    selector);
}

/* --- volumes --- */

static bool is_lazy(const struct cell_volume *volume)
{
    return volume->sound && contract_is_lazy(&volume->contract);
}

/* Whoever says after which volume an answer shall begin ("" at first) gets a part of the list, in
 * the order of names, and with it "next", after which the next part begins, unless it is the last.
 * All others get everything at once, which a call cannot carry when there are very many. */
#define PART_MOST (WIRE_TEXT_MAX / 2) /* bytes, but for the last volume */

struct listed {
    char key[RECORD_NAME_MAX + 33]; /* deleted ones may have the name of others */
    const struct cell_volume *volume;
};

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct listed *)a)->key, ((const struct listed *)b)->key);
}

/* The caller's. */
static struct listed *listed_after(const struct ask *ask, const char *after, const char *selector,
                                   size_t *count)
{
    const struct cell *cell = ask->cell;
    size_t room = 0;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        room++;
    struct listed *list = allocated(calloc(room + 1, sizeof *list));
    *count = 0;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        struct listed *one = &list[*count];
        char uuid[33];
        record_uuid_print(v->record.identity.uuid, uuid);
        snprintf(one->key, sizeof one->key, "%s %s", v->record.name, uuid);
        one->volume = v;
        *count += v->text && !v->gone && access_shows(ask, v) && strcmp(one->key, after) > 0 &&
                  selector_matches(selector, labels_of_volume(cell, v));
    }
    qsort(list, *count, sizeof *list, by_key);
    return list;
}

void request_volume_list(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *after = json_get_string(ask->json, "after");
    const char *selector = labels_asked(ask);
    if (!selector)
        return;
    size_t count, bytes = 0, i = 0;
    struct listed *list = listed_after(ask, after ? after : "", selector, &count);
    json_t *volumes = json_array();
    for (; i < count && (!after || bytes < PART_MOST); i++) {
        json_t *line = report_volume_row(cell, list[i].volume);
        json_object_set_new(line, "labels", labels_json(labels_of_volume(cell, list[i].volume)));
        bytes += after ? json_dumpb(line, NULL, 0, JSON_COMPACT) : 0;
        json_array_append_new(volumes, line);
    }
    json_t *answer =
        json_pack("{s:b, s:o, s:b}", "ok", 1, "volumes", volumes, "current", cell->catalog->known);
    if (ask->role >= GATE_CLIENT && !(after && after[0]))
        ldap_report_moved(cell, selector, answer);
    if (i < count)
        json_object_set_new(answer, "next", json_string(list[i - 1].key));
    free(list);
    finish_selected(ask, answer, selector);
}

/* For the name spaces of release 0.6, which do not ask for "tree". */
void request_names(struct ask *ask)
{
    json_t *volumes = json_object();
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v; v = v->next)
        if (v->text && v->sound && !v->gone && !v->record.deleted && !view_is_away(&v->view) &&
            v->contract.mount != MOUNT_EXPLICIT && access_shows(ask, v))
            json_object_set_new(volumes, v->record.name,
                                json_string(contract_mount_name(v->contract.mount)));
    if (ask->role >= GATE_CLIENT)
        migration_names(ask->cell, volumes);
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "volumes", volumes));
}

/* A machine that takes the volume along makes a copy like those of the nodes. */
static void add_identity(json_t *line, const struct cell_volume *volume)
{
    const struct store_identity *identity = &volume->record.identity;
    json_object_set_new(line, "apart",
                        json_pack("{s:o, s:I}", "salt",
                                  json_sprintf("%llx", (unsigned long long)identity->salt),
                                  "created", (json_int_t)identity->created));
}

/* A mount does not work that out itself, because nodes of 0.6 simplify its contract. */
static void add_hoard_obstacle(json_t *line, const struct cell_volume *volume)
{
    struct store_error why;
    if (volume->sound &&
        contract_offers(&volume->contract, FEATURE_OFFLINE, volume->record.name, &why) != OK)
        json_object_set_new(line, "hoard_obstacle", json_string(why.text));
}

/* Without the comments of the stored text, which are not for guests. */
static void add_contract(json_t *line, const struct cell_volume *volume)
{
    char text[CONTRACT_PRINT_MAX];
    if (!volume->sound)
        return;
    contract_print_portable(&volume->contract, text, sizeof text);
    json_object_set_new(line, "contract", json_string(text));
}

void request_resolve(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *name = json_get_string(ask->json, "volume");
    struct cell_volume *volume = name ? volume_to_mount(cell, name) : NULL;
    if (name && migration_intercepts(ask, name, volume))
        return;
    if (!volume || !access_shows(ask, volume))
        volume = ask_volume(ask); /* says what is wrong */
    if (!volume)
        return;
    if (volume->record.deleted || !volume->text) {
        ask_fail(ask, ERR_NO_VOLUME,
                 "The volume '%s' was deleted. Restore it with: pactfs volume restore %s",
                 volume->record.name, volume->record.name);
        return;
    }
    json_t *answer = report_volume_row(cell, volume), *nodes = json_array();
    add_contract(answer, volume);
    access_report(ask, volume, answer);
    if (volume->sound && volume->contract.apart && ask->role >= GATE_CLIENT)
        add_identity(answer, volume);
    add_hoard_obstacle(answer, volume);
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        json_array_append_new(nodes, json_pack("{s:o, s:s, s:s}", "number",
                                               json_number(cell->catalog->nodes[i].record.number),
                                               "name", cell->catalog->nodes[i].record.name,
                                               "address", cell->catalog->nodes[i].record.address));
    json_object_set_new(answer, "nodes", nodes);
    if (!ask->is_current && strcmp(volume->record.name, name) == 0)
        json_object_set_new(answer, "name_unconfirmed", json_true());
    json_object_set_new(answer, "ok", json_true());
    ask_finish(ask, answer);
}

/* --- one volume, live --- */

void request_volume_state(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (volume)
        ask_finish(ask, report_volume(ask->cell, volume));
}

static void primary_answered(void *ctx, enum err err, json_t *answer)
{
    struct ask *ask = ctx;
    struct cell_volume *volume = ask_volume(ask);
    if (volume && err == OK && json_get_true(answer, "ok"))
        survey_answer(ask, volume, json_incref(answer), 0);
    else if (volume)
        survey_answer(ask, volume, report_volume(ask->cell, volume),
                      err == OK ? 0 : volume->view.primary);
}

static void replicas_answered(struct ask *ask, json_t *asked, const json_t *reports)
{
    const json_t *row = json_array_get(json_object_get(asked, "volumes"), 0);
    const char *uuid = json_get_string(row, "uuid");
    const struct cell_volume *volume = volume_named(ask->cell, uuid);
    json_t *report = json_incref(json_object_get(reports, uuid));
    if (!report)
        ask_fail(ask, ERR_NO_VOLUME, "The volume is gone.");
    else if (ask->cell->partition.deaf || ask->cell->partition.mute)
        ask_finish(ask, report);
    else
        survey_answer(ask, volume, report, 0);
    json_decref(asked);
}

void request_volume_show(struct ask *ask)
{
    struct cell *cell = ask->cell;
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (json_get_true(ask->json, "health")) {
        char uuid[33];
        record_uuid_print(volume->record.identity.uuid, uuid);
        evidence_collect(ask, json_pack("{s:[{s:s}]}", "volumes", "uuid", uuid), EVIDENCE_MS,
                         replicas_answered);
        return;
    }
    uint32_t to = volume->view.number ? volume->view.primary : 0;
    if ((is_lazy(volume) || trusts_nobody(volume)) && host_manager(volume))
        to = 0;
    if (to == 0 || cell->partition.deaf || cell->partition.mute) {
        ask_finish(ask, report_volume(cell, volume));
        return;
    }
    if (to == cell->file.node) {
        survey_answer(ask, volume, report_volume(cell, volume), 0);
        return;
    }
    call_volume_state(
        cell, to, volume->record.identity.uuid,
        &(struct call_options){.timeout_ms = STATE_MS, .done = primary_answered, .ctx = ask});
}

/* --- status --- */

static struct registry_report registry_of(const struct cell *cell, struct arena *arena)
{
    static const enum registry_word kinds[] = {KIND_IS_EMBEDDED, KIND_IS_ETCD, KIND_IS_EXTERNAL};
    const struct registry_facts quorum = vitals_registry(cell);
    const char *lost = lost_trouble(cell->machines.lost);
    const char *trouble = lost[0] ? lost : registry_outage(cell);
    struct registry_report report = {.known = true,
                                     .kind.is = kinds[cell->file.registry],
                                     .reachable = flag_of(trouble[0] == '\0'),
                                     .trouble = trouble,
                                     .members.known = true,
                                     .away.known = true,
                                     .space_alarm = flag_of(registry_space_alarm(cell)),
                                     .quorum = quorum_report_of(&quorum, arena)};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (!cell->catalog->nodes[i].revision || !catalog_is_member(cell->catalog, node))
            continue;
        *ADD_ROW(arena, report.members) = node;
        if (cell->catalog->known && !node_alive(cell, node))
            *ADD_ROW(arena, report.away) = node;
    }
    registry_report_faults(cell, arena, &report);
    return report;
}

json_t *report_registry(const struct cell *cell)
{
    LOCAL_ARENA(arena);
    const struct registry_report report = registry_of(cell, &arena);
    return REPORT_WRITE(registry_report, &report);
}

static void add_network(const struct cell *cell, struct status_report *status)
{
    struct transport_status t;
    transport_status(cell->transport, &t);
    status->isolated = flag_of(cell->partition.deaf || cell->partition.mute);
    status->refused = (struct refused_report){
        .known = true,
        .certificate = count_of(t.refused_certificate),
        .message = count_of(t.refused_message + cell->refused.malformed + cell->refused.kinds),
        .rights = count_of(cell->refused.rights),
        .full = count_of(t.refused_full + cell->refused.full)};
    status->wire = (struct wire_report){.known = true,
                                        .version = count_of(wire_version()),
                                        .common = count_of(versions_common(&cell->versions)),
                                        .greetings = count_of(cell->greetings),
                                        .unknown = count_of(cell->refused.unknown)};
    status->traffic = (struct traffic_report){.known = true,
                                              .peers = count_of(t.peers),
                                              .guests = count_of(t.guests),
                                              .public_guests = count_of(t.public_guests),
                                              .messages_in = count_of(t.messages_in),
                                              .messages_out = count_of(t.messages_out),
                                              .bytes_in = count_of(t.bytes_in),
                                              .bytes_out = count_of(t.bytes_out),
                                              .data_connections = count_of(t.data_connections)};
}

/* All that a guest or a restricted client may know: whom it talks to. */
static struct status_report least_status(const struct cell *cell, char uuid[33])
{
    record_uuid_print(cell->file.uuid, uuid);
    return (struct status_report){
        .running = true,
        .cell = {true, uuid, cell->file.name},
        .node = {true, cell->file.node, cell->file.self, cell->file.listen},
        .volumes.known = true};
}

static void add_node(struct cell *cell, struct arena *arena, struct status_report *status)
{
    status->version = PACTFS_VERSION;
    status->pid = count_of((uint64_t)getpid());
    status->up_seconds = count_of((cell_now(cell) - cell->started_ns) / 1000000000u);
    status->home = cell->home.path;
    status->resident_bytes = count_of(resident_bytes());
    status->registry = registry_of(cell, arena);
    status->certificate = (struct certificate_report){
        .known = true,
        .not_after = count_of((uint64_t)cell->machines.renewal.not_after),
        .authority_key = flag_of(certificate_authority(cell)),
        .former_address = flag_of(moved_needs_key(cell))};
    status->read_only = flag_of(cell->home_disk.read_only);
    status->clock = cell_clock_report(cell);
    status->load = overview_load(cell->overview);
    add_network(cell, status);
    registry_report_history(cell, arena, status);
    clones_report(cell, arena, status);
    disks_report(cell, arena, status);
    vitals_of_node(cell, arena, status);
}

static bool is_led_here(const struct cell_volume *volume)
{
    struct rm_status status = {.leads = false};
    if (host_manager(volume))
        rm_status(host_manager(volume), &status);
    return status.leads;
}

/* `led`: only where this node knows what no other one does. */
static json_t *volumes_here(struct cell *cell, bool led)
{
    json_t *volumes = json_array();
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        if (v->host && v->text && !v->record.deleted &&
            (!led || is_led_here(v) || host_trouble(v)[0]))
            json_array_append_new(volumes, report_volume(cell, v));
    return volumes;
}

void request_status(struct ask *ask)
{
    LOCAL_ARENA(arena);
    struct cell *cell = ask->cell;
    char uuid[33];
    struct status_report status = least_status(cell, uuid);
    const bool trusted = ask->role >= GATE_CLIENT;
    status.restricted = !trusted && ask->role == GATE_RESTRICTED;
    status.guest = !trusted && !status.restricted;
    if (trusted)
        add_node(cell, &arena, &status);
    json_t *json = REPORT_WRITE(status_report, &status);
    json_object_set_new(json, "ok", json_true());
    if (!trusted) {
        ask_finish(ask, json);
        return;
    }
    json_t *volumes = volumes_here(cell, json_get_true(ask->json, "led"));
    for (size_t i = 0; json_get_true(ask->json, "brief") && i < json_array_size(volumes); i++)
        evidence_abridge(json_array_get(volumes, i));
    json_object_set_new(json, "volumes", volumes);
    json_object_set_new(json, "workers", worker_notes_read(cell->home.path));
    json_object_set_new(json, "quarantine", quarantined_report(cell));
    json_object_set_new(json, "waits", waits_json(cell));
    ldap_sync_report(cell->ldap, json);
    finish_list(ask, json);
}
