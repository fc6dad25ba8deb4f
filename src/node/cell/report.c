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

#include "core/cell/candidates.h"
#include "core/cell/enrolment.h"
#include "core/cell/members.h"
#include "core/cell/presence.h"
#include "core/contract/pages.h"
#include "core/contract/traits.h"
#include "core/store/snapshots.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/access/access.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/report.h"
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
#include "node/cell/volumes/eviction.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/last_backup.h"
#include "node/cell/volumes/relocate.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"
#include "node/cell/waits.h"
#include "node/service.h"
#include "node/volume_health.h"
#include "node/worker_notes.h"

#define STATE_MS 1500u

static json_t *numbers(const uint32_t *list, uint32_t count)
{
    json_t *array = json_array();
    for (uint32_t i = 0; i < count; i++)
        json_array_append_new(array, json_number(list[i]));
    return array;
}

json_t *report_view(const struct view *view)
{
    if (!view->number)
        return json_null();
    return json_pack("{s:o, s:o, s:o}", "number", json_number(view->number), "primary",
                     json_number(view->primary), "members", numbers(view->members, view->count));
}

json_t *report_stamp(struct stamp stamp)
{
    return json_pack("{s:o, s:o, s:o}", "us", json_number(stamp.time >> 12), "counter",
                     json_number(stamp.time & 0xfff), "node", json_number(stamp.node));
}

struct stamp report_stamp_read(const json_t *json)
{
    uint64_t us = (uint64_t)json_get_integer(json, "us");
    uint64_t counter = (uint64_t)json_get_integer(json, "counter");
    return (struct stamp){us << 12 | (counter & 0xfff), (uint32_t)json_get_integer(json, "node")};
}

static const char *name_of(struct cell *cell, uint32_t node)
{
    const struct cell_node *row = cell_node(cell, node);
    return row ? row->record.name : "";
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
static json_t *release_json(const struct cell *cell, const struct cell_node *node)
{
    if (node->record.release[0])
        return json_string(node->record.release);
    if (node_is_as_enrolled(&node->record) && (!node->total || is_joining(cell, node)))
        return json_string("unknown");
    return json_sprintf("0.%u", node->record.wire_version);
}

json_t *report_nodes(struct cell *cell)
{
    json_t *nodes = json_array();
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        const struct cell_node *node = &cell->catalog->nodes[i];
        json_array_append_new(
            nodes,
            json_pack(
                "{s:o, s:s, s:s, s:b, s:b, s:b, s:o, s:o, s:o, s:o, s:o}", "number",
                json_number(node->record.number), "name", node->record.name, "address",
                node->record.address, "alive", node_alive(cell, node->record.number), "registry",
                node->revision && node->record.registry, "leaving", node->record.leaving,
                "wire_version", json_number(node->record.wire_version), "disk_total",
                json_number(node->total ? node->total : node->record.disk_total), "disk_available",
                json_number(node->total ? node->available : node->record.disk_available),
                "replicas", json_number(replicas_of(cell, node->record.number)), "version",
                release_json(cell, node)));
        const char *fault = member_fault_name((enum member_fault)node->record.member_fault);
        if (fault)
            json_object_set_new(json_array_get(nodes, i), "member_fault", json_string(fault));
        if (is_joining(cell, node))
            json_object_set_new(json_array_get(nodes, i), "joining", json_true());
        if (node_read_only(cell, node->record.number))
            json_object_set_new(json_array_get(nodes, i), "read_only", json_true());
    }
    return nodes;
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
static json_t *usage_in(const json_t *report)
{
    if (!json_get_true(report, "serves") || !json_object_get(report, "live_bytes"))
        return NULL;
    const json_int_t bytes = json_get_integer(report, "live_bytes") +
                             json_get_integer(json_object_get(report, "chunks"), "bytes");
    return json_pack("{s:I, s:I, s:O*}", "bytes", bytes, "clients",
                     json_get_integer(report, "sessions"), "snapshots",
                     json_object_get(report, "snapshot_count"));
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
        volume_health_put(row, report);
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

static json_t *places(struct cell *cell, const struct placement_on *on)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < on->count; i++)
        json_array_append_new(list, json_pack("{s:o, s:s}", "node", json_number(on->nodes[i]),
                                              "name", name_of(cell, on->nodes[i])));
    return list;
}

/* If the contract's size is reached: that, and what holds the space. */
static void add_size_reached(json_t *line, const struct cell_volume *volume)
{
    struct chunk_overview chunks = {.current = false};
    struct space_use use = {{0}};
    if (!space_size_reached(host_store(volume), &volume->contract))
        return;
    (void)chunks_overview(volume, &chunks); /* only the primary counts them */
    space_add_volume(&use, host_store(volume), &volume->contract, chunks.counts.bytes);
    json_object_set_new(line, "size_reached", json_true());
    json_object_set_new(line, "volume_use", space_use_json(&use));
}

/* How much it has, where a whole copy is here. */
static void add_size(json_t *line, const struct cell *cell, const struct places_view *view)
{
    struct store *store = host_store(view->volume);
    struct store_status status;
    if (!store || !view->known || !view->status.whole || places_is_witness(view, cell->file.node))
        return;
    store_status(store, &status);
    json_object_set_new(line, "live_bytes", json_number(status.live_bytes));
    add_size_reached(line, view->volume);
}

static bool is_lazy(const struct cell_volume *volume)
{
    return volume->sound && contract_is_lazy(&volume->contract);
}

/* Bit i stands for the view's member i. */
static json_t *members_in(const struct places_view *view, uint32_t bits)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < view->volume->view.count; i++)
        if (bits >> i & 1)
            json_array_append_new(list, json_integer((json_int_t)view->volume->view.members[i]));
    return list;
}

/* NULL: the replicas do not vote. */
static json_t *places_json(const struct places_view *view)
{
    if (!places_vote(view->volume))
        return NULL;
    return json_pack("{s:I, s:I, s:I, s:I, s:I, s:o, s:o}", "all", (json_int_t)view->votes, "there",
                     (json_int_t)view->votes_there, "read", (json_int_t)view->read, "write",
                     (json_int_t)view->write, "copies", (json_int_t)view->copies_there, "away",
                     members_in(view, view->away), "witnesses", members_in(view, view->witnesses));
}

/* Where each replica answers alone: who is away, and what the one here has alone. */
static void add_alone(json_t *line, const struct places_view *view)
{
    json_object_set_new(line, "away", members_in(view, view->away));
    if (!view->known)
        return;
    json_object_set_new(line, "unsent", json_number(view->status.unsent));
    json_object_set_new(line, "tentative", json_number(view->status.tentative));
    json_object_set_new(line, "undone", json_number(view->status.undone));
}

/* Nodes whose disk other data has filled. */
static void add_full(json_t *line, struct cell *cell, const struct rm_status *status)
{
    struct placement_on full = {.count = status->full_count};
    memcpy(full.nodes, status->full, sizeof *status->full * full.count);
    if (full.count)
        json_object_set_new(line, "no_space", places(cell, &full));
}

static json_t *volume_line(struct cell *cell, const struct places_view *view)
{
    const struct cell_volume *volume = view->volume;
    char uuid[33];
    record_uuid_print(volume->record.identity.uuid, uuid);
    json_t *line =
        json_pack("{s:s, s:s, s:s, s:o, s:o, s:o, s:o, s:o}", "name", volume->record.name, "uuid",
                  uuid, "contract", volume->text, "view", report_view(&volume->view), "replicas",
                  numbers(volume->record.replicas, volume->record.replica_count), "created",
                  json_number((uint64_t)volume->record.created / 1000000000u), "deleted",
                  json_number((uint64_t)volume->record.deleted / 1000000000u), "made_by",
                  json_number(volume->record.made_by));
    uint32_t replicas = volume->sound ? volume->contract.replicas : 0;
    json_t *votes = places_json(view);
    json_object_set_new(line, "missing",
                        json_number(places_missing(cell->catalog, &volume->on, replicas)));
    if (volume->on.count)
        json_object_set_new(line, "on", places(cell, &volume->on));
    labels_report_placement(cell, volume, line);
    relocate_report(cell, view, line);
    migration_report(cell, volume, line);
    if (votes)
        json_object_set_new(line, "votes", votes);
    if (is_lazy(volume))
        add_alone(line, view);
    trusted_add(line, &volume->record);
    add_size(line, cell, view);
    add_full(line, cell, &view->status);
    last_backup_report(cell, volume, line);
    chunks_report(cell, volume, line);
    return line;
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
        struct places_view view;
        places_look(&cell->plane, list[i].volume, &view);
        json_t *line = volume_line(cell, &view);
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

/* Of thousands of volumes, for machines that ask every few seconds. */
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

/* From its simplified contract, a mount cannot tell whether offline = yes is possible. */
static void add_hoard_obstacle(json_t *line, const struct cell_volume *volume)
{
    struct store_error why;
    if (volume->sound &&
        contract_offers(&volume->contract, FEATURE_OFFLINE, volume->record.name, &why) != OK)
        json_object_set_new(line, "hoard_obstacle", json_string(why.text));
}

/* Machines of the first release mount only what they can read, and a mount needs neither how large
 * the volume may be nor who mounts it, nor whether guests may read it. */
static void simplify(json_t *line, const struct cell_volume *volume)
{
    char text[CONTRACT_PRINT_MAX];
    struct contract plain = volume->contract;
    if (!volume->sound)
        return;
    if (plain.preset == PRESET_VM) /* release 0.2 knows its keys, but not its name */
        plain.preset = PRESET_STRONG;
    plain.size_bytes = 0;
    plain.data = DATA_LOG; /* the primary reads and writes the chunks */
    plain.cold = (struct cold_policy){0};
    plain.by_rack = false;
    plain.grace = (struct contract_grace){0};
    plain.mount = MOUNT_EXPLICIT;
    plain.guests = GUESTS_NONE;
    if (contract_is_lazy(&plain)) /* release 0.2 has none there */
        memset(plain.snapshots, 0, sizeof plain.snapshots);
    plain.apart = false; /* "apart" says so */
    contract_print_portable(&plain, text, sizeof text);
    if (contract_for_old_mount(&plain)) {
        json_object_set_new(line, "exact_contract", json_string(text));
        contract_print_portable(&plain, text, sizeof text);
    }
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
    struct places_view view;
    places_look(&cell->plane, volume, &view);
    json_t *answer = volume_line(cell, &view), *nodes = json_array();
    simplify(answer, volume);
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

static uint64_t away_ms(const struct cell_volume *volume, uint32_t node, uint64_t now)
{
    for (uint32_t i = 0; i < volume->away_count; i++)
        if (volume->away[i].node == node)
            return (now - volume->away[i].since_ns) / CELL_MS;
    return 0;
}

static const struct rm_peer *peer_in(const struct rm_status *status, uint32_t node)
{
    for (uint32_t i = 0; status && i < status->peer_count; i++)
        if (status->peers[i].node == node)
            return &status->peers[i];
    return NULL;
}

static const char *part_of(const struct places_view *view, const struct rm_peer *peer,
                           uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    enum standing standing = replica_standing(&volume->contract, places_there(view, node), peer);
    if (standing != STANDING_MEMBER)
        return standing == STANDING_JOINING ? "joining" : "away";
    if (is_lazy(volume) || trusts_nobody(volume))
        return "replica";
    if (volume->view.number && volume->view.primary == node)
        return "primary";
    return places_is_witness(view, node) ? "witness" : "backup";
}

static json_t *repair_json(const struct rm_peer *peer)
{
    uint64_t ms = peer->repair_ns / CELL_MS;
    bool known = peer->repair_left_ns != UINT64_MAX;
    return json_pack("{s:o, s:o, s:o, s:I}", "objects", json_number(peer->repaired_objects),
                     "bytes", json_number(peer->repaired_bytes), "rate",
                     json_number(ms ? peer->repaired_bytes * 1000 / ms : 0), "left_ms",
                     known ? (json_int_t)(peer->repair_left_ns / CELL_MS) : (json_int_t)-1);
}

static json_t *replica_json(struct cell *cell, const struct places_view *view,
                            const struct rm_place *place)
{
    const struct cell_volume *volume = view->volume;
    uint32_t node = place->node;
    const struct rm_peer *peer = peer_in(places_knows(view) ? &view->status : NULL, node);
    json_t *json = json_pack("{s:o, s:s, s:s, s:b, s:o}", "node", json_number(node), "name",
                             name_of(cell, node), "part", part_of(view, peer, node), "alive",
                             node_alive(cell, node), "away_ms",
                             json_number(away_ms(volume, node, cell_now(cell))));
    if (view->votes) {
        json_object_set_new(json, "votes", json_number(place->votes));
        json_object_set_new(json, "witness", json_boolean(places_is_witness(view, node)));
    }
    if (peer && node != cell->file.node) {
        bool heard = peer->heard_ns != UINT64_MAX;
        json_object_set_new(json, "last", report_stamp(peer->durable));
        json_object_set_new(json, "lag_bytes", json_number(peer->behind_bytes));
        json_object_set_new(
            json, "lag_ms",
            json_number(peer->behind_bytes && heard ? peer->heard_ns / CELL_MS : 0));
        uint64_t lag_ms =
            replica_watch_lag_ms(&volume->host->watch, cell_now(cell), &volume->contract, peer);
        if (lag_ms)
            json_object_set_new(json, "commit_lag_ms", json_number(lag_ms));
        if (is_lazy(volume))
            json_object_set_new(json, "lacks", json_number(peer->lacks));
        if (peer->needs_transfer)
            json_object_set_new(json, "needs_transfer", json_true());
        if (peer->joining)
            json_object_set_new(json, "repair", repair_json(peer));
    }
    return json;
}

/* Who has signed two things that contradict each other. */
static json_t *liars_json(const struct rm_status *status)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < status->liar_count; i++)
        json_array_append_new(
            list, json_pack("{s:o, s:o, s:s}", "node", json_number(status->liars[i].node), "place",
                            json_number(status->liars[i].place), "what", status->liars[i].what));
    return list;
}

/* What only the replica manager and the store of this node know. */
static void add_live(json_t *json, const struct rm_status *status, struct store *store)
{
    struct store_status s;
    store_status(store, &s);
    json_t *live = json_pack(
        "{s:s, s:b, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:b, s:b}", "here",
        status->part, "serves", status->serves, "writes", status->writes, "sessions",
        json_number(status->sessions), "requests", json_number(status->requests), "repeated",
        json_number(status->repeated), "leases", json_number(status->leases), "recalled",
        json_number(status->recalled), "mended", json_number(status->mended), "view_changes",
        json_number(status->view_changes), "live_bytes", json_number(s.live_bytes), "log_bytes",
        json_number(s.log_bytes), "disk_available", json_number(s.disk_available), "problems",
        json_number(s.problems), "full", s.full, "failed", s.failed);
    json_object_set_new(live, "unrepaired", json_number(s.unrepaired));
    if (status->role != RM_WITNESS) {
        json_object_set_new(live, "snapshot_count", json_number(store_snapshot_count(store)));
        json_object_set_new(live, "incomplete_snapshots",
                            json_number(store_snapshots_incomplete(store)));
    }
    json_object_set_new(live, "locks", json_number(status->locks));
    json_object_set_new(live, "whole", json_boolean(status->whole));
    if (status->fenced)
        json_object_set_new(live, "fenced", json_true());
    if (status->fenced == FENCE_OLD_HOME)
        json_object_set_new(live, "old_home", json_true());
    if (status->doubts_view)
        json_object_set_new(live, "doubts_view", json_true());
    json_object_set_new(live, "recovers", json_true()); /* release 0.3 asks for it */
    if (status->liar_count)
        json_object_set_new(live, "liars", liars_json(status));
    if (status->leads)
        json_object_set_new(live, "limits", json_boolean(status->limits));
    json_object_set_new(live, "last", report_stamp(status->last));
    json_object_update(json, live);
    json_decref(live);
}

json_t *report_volume(struct cell *cell, const struct cell_volume *volume)
{
    struct places_view view;
    struct rm_place at[GROUP_MAX];
    places_look(&cell->plane, volume, &view);
    json_t *replicas = json_array(), *json = volume_line(cell, &view);
    uint32_t count = places_of(&cell->plane, volume, at);
    for (uint32_t i = 0; i < count; i++)
        json_array_append_new(replicas, replica_json(cell, &view, &at[i]));
    json_object_set_new(json, "ok", json_true());
    json_object_set_new(json, "replicas", replicas);
    json_object_set_new(
        json, "spares",
        json_number(candidate_spares(cell->catalog, volume, cell->home_disk.read_only)));
    json_object_set_new(json, "registry", json_boolean(registry_outage(cell)[0] == '\0'));
    if (host_manager(volume))
        json_object_set_new(json, "generation", json_number(volume->host->lineage.view.number));
    if (host_manager(volume) && volume->host->charter.epoch)
        json_object_set_new(json, "charter_epoch", json_number(volume->host->charter.epoch));
    if (host_trouble(volume)[0])
        json_object_set_new(json, "trouble", json_string(host_trouble(volume)));
    if (volume->host && cell->home_disk.read_only)
        json_object_set_new(json, "read_only", json_true());
    if (volume->host && volume->host->hosting.damaged)
        json_object_set_new(json, "damaged_log", json_true());
    if (view.known && host_scrub_failed(volume->host))
        json_object_set_new(json, "scrub_failed", json_true());
    eviction_report(volume, json);
    vitals_report(cell, volume, json);
    if (view.known)
        add_live(json, &view.status, host_store(volume));
    else if (!volume->host)
        json_object_set_new(json, "here", json_string("none"));
    if (view.known && !view.status.leads && !is_lazy(volume) &&
        !trusts_nobody(volume)) { /* who may answer is the leader's to say */
        json_object_del(json, "serves");
        json_object_del(json, "writes");
    }
    return json;
}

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

json_t *report_registry(const struct cell *cell)
{
    static const char *const kinds[] = {"embedded", "etcd", "external"};
    json_t *members = json_array(), *away = json_array();
    for (uint32_t i = 0; i < cell->catalog->node_count; i++) {
        uint32_t node = cell->catalog->nodes[i].record.number;
        if (!cell->catalog->nodes[i].revision || !catalog_is_member(cell->catalog, node))
            continue;
        json_array_append_new(members, json_number(node));
        if (cell->catalog->known && !node_alive(cell, node))
            json_array_append_new(away, json_number(node));
    }
    const char *trouble = lost_trouble(cell->machines.lost);
    if (!trouble[0])
        trouble = registry_outage(cell);
    const struct registry_facts quorum = vitals_registry(cell);
    return json_pack("{s:s, s:b, s:s, s:o, s:o, s:b, s:o, s:o}", "kind", kinds[cell->file.registry],
                     "reachable", trouble[0] == '\0', "trouble", trouble, "members", members,
                     "away", away, "space_alarm", registry_space_alarm(cell), "quorum",
                     registry_facts_json(&quorum), "faults", registry_member_faults(cell));
}

static json_t *refused_json(const struct cell *cell)
{
    struct transport_status t;
    transport_status(cell->transport, &t);
    return json_pack("{s:o, s:o, s:o, s:o}", "certificate", json_number(t.refused_certificate),
                     "message",
                     json_number(t.refused_message + cell->refused.malformed + cell->refused.kinds),
                     "rights", json_number(cell->refused.rights), "full",
                     json_number(t.refused_full + cell->refused.full));
}

static json_t *wire_json(const struct cell *cell)
{
    return json_pack("{s:o, s:o, s:o, s:o}", "version", json_number(wire_version()), "common",
                     json_number(versions_common(&cell->versions)), "greetings",
                     json_number(cell->greetings), "unknown", json_number(cell->refused.unknown));
}

static json_t *traffic_json(const struct cell *cell)
{
    struct transport_status t;
    transport_status(cell->transport, &t);
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "peers", json_number(t.peers),
                     "guests", json_number(t.guests), "public_guests", json_number(t.public_guests),
                     "messages_in", json_number(t.messages_in), "messages_out",
                     json_number(t.messages_out), "bytes_in", json_number(t.bytes_in), "bytes_out",
                     json_number(t.bytes_out), "data_connections", json_number(t.data_connections));
}

/* What a guest or a restricted client may know: who it talks to. */
static void tell_guest(struct ask *ask)
{
    const struct cell *cell = ask->cell;
    char uuid[33];
    record_uuid_print(cell->file.uuid, uuid);
    const char *role = ask->role == GATE_RESTRICTED ? "restricted" : "guest";
    ask_finish(ask, json_pack("{s:b, s:b, s:b, s:{s:s, s:s}, s:{s:o, s:s, s:s}, s:[]}", "ok", 1,
                              "running", 1, role, 1, "cell", "uuid", uuid, "name", cell->file.name,
                              "node", "number", json_number(cell->file.node), "name",
                              cell->file.self, "address", cell->file.listen, "volumes"));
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
    struct cell *cell = ask->cell;
    char uuid[33];
    if (ask->role < GATE_CLIENT) {
        tell_guest(ask);
        return;
    }
    json_t *volumes = volumes_here(cell, json_get_true(ask->json, "led"));
    for (size_t i = 0; json_get_true(ask->json, "brief") && i < json_array_size(volumes); i++)
        evidence_abridge(json_array_get(volumes, i));
    record_uuid_print(cell->file.uuid, uuid);
    json_t *json = json_pack(
        "{s:b, s:b, s:{s:s, s:s}, s:{s:o, s:s, s:s}, s:s, s:I, s:o, s:o, s:o}", "ok", 1, "running",
        1, "cell", "uuid", uuid, "name", cell->file.name, "node", "number",
        json_number(cell->file.node), "name", cell->file.self, "address", cell->file.listen,
        "version", PACTFS_VERSION, "pid", (json_int_t)getpid(), "up_seconds",
        json_number((cell_now(cell) - cell->started_ns) / 1000000000u), "home",
        json_name(cell->home.path), "resident_bytes", json_number(resident_bytes()));
    json_t *rest =
        json_pack("{s:o, s:o, s:o, s:o, s:o, s:{s:o, s:b, s:b}, s:b}", "registry",
                  report_registry(cell), "volumes", volumes, "refused", refused_json(cell),
                  "traffic", traffic_json(cell), "wire", wire_json(cell), "certificate",
                  "not_after", json_number((uint64_t)cell->machines.renewal.not_after),
                  "authority_key", certificate_authority(cell), "former_address",
                  moved_needs_key(cell), "isolated", cell->partition.deaf || cell->partition.mute);
    json_object_update(json, rest);
    json_decref(rest);
    json_object_set_new(json, "read_only", json_boolean(cell->home_disk.read_only));
    registry_report_history(cell, json);
    json_object_set_new(json, "clones", clones_report(cell));
    json_object_set_new(json, "clock", cell_clock_report(cell));
    json_object_set_new(json, "load", overview_load(cell->overview));
    json_object_set_new(json, "disks", disks_report(cell));
    json_object_set_new(json, "workers", worker_notes_read(cell->home.path));
    json_object_set_new(json, "quarantine", quarantined_report(cell));
    json_object_set_new(json, "waits", waits_json(cell));
    ldap_sync_report(cell->ldap, json);
    vitals_report(cell, NULL, json);
    finish_list(ask, json);
}
