/* SPDX-License-Identifier: MIT
 *
 * figures.c: see figures.h.
 */
#include "node/cell/figures.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/presence.h"
#include "io/json.h"
#include "io/registry/switch.h"
#include "io/uv/env_uv.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/chunks/report.h"
#include "node/cell/health/evidence.h"
#include "node/cell/health/vitals.h"
#include "node/cell/machines/lost.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/last_backup.h"
#include "node/metrics/machine.h"
#include "node/metrics/quotas.h"
#include "node/metrics/volume.h"
#include "node/volume_health.h"

#define END                      \
    {                            \
        {NULL, NULL, NULL}, 0, 0 \
    }

/* --- the node --- */

static const struct figure node_info = {
    "pactfs_node_info", FIGURE_GAUGE,
    "Always 1; the labels give the node's cell, number, name and version"};
static const struct figure node_started = {"pactfs_node_start_time_seconds", FIGURE_GAUGE,
                                           "Start time of the node, in seconds since 1970"};
static const struct figure node_expires = {
    "pactfs_node_certificate_expiration_time_seconds", FIGURE_GAUGE,
    "Expiry time of the node's certificate, in seconds since 1970; it is renewed long before"};
static const struct figure node_messages = {"pactfs_node_messages_total", FIGURE_COUNTER,
                                            "Messages from and to other machines"};
static const struct figure node_bytes = {"pactfs_node_network_bytes_total", FIGURE_COUNTER,
                                         "Bytes from and to other machines"};
static const struct figure node_peers = {"pactfs_node_connections", FIGURE_GAUGE,
                                         "Open connections to nodes and clients"};
static const struct figure node_refused = {"pactfs_node_refused_total", FIGURE_COUNTER,
                                           "Refused connections and messages, by reason"};
static const struct figure node_refuses = {"pactfs_node_read_only", FIGURE_GAUGE,
                                           "1 if the disk of the node's home refuses writes"};
static const struct figure cell_nodes = {"pactfs_cell_nodes", FIGURE_GAUGE,
                                         "Nodes in the cell, as seen by this node"};
static const struct figure cell_running = {"pactfs_cell_nodes_running", FIGURE_GAUGE,
                                           "Nodes that are up, as seen by this node"};

static void add_one(struct figures *figures, const struct figure *figure,
                    const struct figure_label *label, double value)
{
    struct more_labels labels = more_labels(NULL, label->name, label->value);
    figures_add(figures, figure, labels.list, value);
}

static void add_network(const struct cell *cell, struct figures *figures)
{
    struct transport_status t;
    transport_status(cell->transport, &t);
    const struct {
        const struct figure *figure;
        struct figure_label label;
        uint64_t value;
    } rows[] = {
        {&node_messages, {"direction", "in"}, t.messages_in},
        {&node_messages, {"direction", "out"}, t.messages_out},
        {&node_bytes, {"direction", "in"}, t.bytes_in},
        {&node_bytes, {"direction", "out"}, t.bytes_out},
        {&node_peers, {"peer", "node"}, t.peers},
        {&node_peers, {"peer", "client"}, t.guests},
        {&node_refused, {"reason", "handshake"}, t.refused_handshake},
        {&node_refused, {"reason", "certificate"}, t.refused_certificate},
        {&node_refused,
         {"reason", "message"},
         t.refused_message + cell->refused.malformed + cell->refused.kinds},
        {&node_refused, {"reason", "rights"}, cell->refused.rights},
        {&node_refused, {"reason", "full"}, t.refused_full + cell->refused.full},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        add_one(figures, rows[i].figure, &rows[i].label, (double)rows[i].value);
}

static void add_node(const struct cell *cell, struct figures *figures)
{
    char number[16];
    uint32_t running = 0;
    snprintf(number, sizeof number, "%u", cell->file.node);
    const struct figure_label info[] = {{"cell", cell->file.name},
                                        {"node", number},
                                        {"name", cell->file.self},
                                        {"version", PACTFS_VERSION},
                                        {NULL, NULL}};
    for (uint32_t i = 0; i < cell->catalog->node_count; i++)
        running += node_alive(cell, cell->catalog->nodes[i].record.number);
    figures_add(figures, &node_info, info, 1);
    figures_add(figures, &node_started, NULL, (double)cell->started);
    figures_add(figures, &node_expires, NULL, (double)cell->machines.renewal.not_after);
    figures_add(figures, &node_refuses, NULL, cell->home_disk.read_only);
    figures_add(figures, &cell_nodes, NULL, cell->catalog->node_count);
    figures_add(figures, &cell_running, NULL, running);
    figures_of_process(figures, NULL);
    add_network(cell, figures);
}

/* --- the registry --- */

static const struct figure registry_reachable = {"pactfs_registry_reachable", FIGURE_GAUGE,
                                                 "1 if this node reaches the registry"};
static const struct figure registry_members = {"pactfs_registry_members", FIGURE_GAUGE,
                                               "Members of the registry"};
static const struct figure registry_running = {
    "pactfs_registry_members_running", FIGURE_GAUGE,
    "Members of the registry that are up and take part; a majority is needed"};
static const struct figure registry_tolerated = {
    "pactfs_registry_failures_tolerated", FIGURE_GAUGE,
    "Further node failures that the registry survives; absent for an external etcd"};
static const struct figure registry_failed = {
    "pactfs_registry_failures_total", FIGURE_COUNTER,
    "Requests that failed because the registry was unreachable"};
static const struct figure registry_took = {"pactfs_registry_request_duration_seconds",
                                            FIGURE_HISTOGRAM,
                                            "Latency of this node's requests to the registry"};

static void add_registry(const struct cell *cell, struct figures *figures)
{
    const struct registry_switch_status *status = registry_timings(cell);
    struct more_labels reads = more_labels(NULL, "request", "read"),
                       changes = more_labels(NULL, "request", "change");
    const struct registry_facts facts = vitals_registry(cell);
    figures_add(figures, &registry_reachable, NULL, registry_outage(cell)[0] == '\0');
    figures_add(figures, &registry_members, NULL, facts.count);
    figures_add(figures, &registry_running, NULL, tolerance_working_members(&facts));
    if (cell->file.registry != CELL_REGISTRY_EXTERNAL)
        figures_add(figures, &registry_tolerated, NULL, tolerance_of_registry(&facts).failures);
    figures_add(figures, &registry_failed, NULL, (double)status->failed);
    figures_add_histogram(figures, &registry_took, reads.list, &status->reads);
    figures_add_histogram(figures, &registry_took, changes.list, &status->changes);
}

/* --- a replica --- */

#define OF_REPLICA(member) FIGURE_MEMBER(struct rm_status, member)

static const struct figure_member of_replica[] = {
    {{"pactfs_replica_primary", FIGURE_GAUGE, "1 if this node is the volume's primary"},
     OF_REPLICA(leads)},
    {{"pactfs_replica_member", FIGURE_GAUGE,
      "1 if the replica is in the view; 0 if it is down or being repaired"},
     OF_REPLICA(member)},
    {{"pactfs_replica_requests_total", FIGURE_COUNTER, "Client requests received"},
     OF_REPLICA(requests)},
    {{"pactfs_replica_requests_repeated_total", FIGURE_COUNTER,
      "Duplicate requests that were answered from the reply cache"},
     OF_REPLICA(repeated)},
    {{"pactfs_replica_sessions", FIGURE_GAUGE, "Clients with a session"}, OF_REPLICA(sessions)},
    {{"pactfs_replica_leases", FIGURE_GAUGE, "Client leases on files and directories"},
     OF_REPLICA(leases)},
    {{"pactfs_replica_leases_recalled_total", FIGURE_COUNTER,
      "Leases recalled for other clients' changes, or for lack of memory"},
     OF_REPLICA(recalled)},
    {{"pactfs_replica_locks", FIGURE_GAUGE, "File locks held"}, OF_REPLICA(locks)},
    {{"pactfs_replica_transactions_prepared", FIGURE_GAUGE,
      "Unfinished transactions over several volumes"},
     OF_REPLICA(prepared)},
    {{"pactfs_replica_view_changes_total", FIGURE_COUNTER,
      "View changes: changes of the members or of the primary"},
     OF_REPLICA(view_changes)},
    {{"pactfs_replica_records_sent_total", FIGURE_COUNTER, "Changes sent to other replicas"},
     OF_REPLICA(records_sent)},
    {{"pactfs_replica_records_received_total", FIGURE_COUNTER,
      "Changes received from other replicas"},
     OF_REPLICA(records_received)},
    {{"pactfs_replica_objects_mended_total", FIGURE_COUNTER,
      "Damaged objects that were repaired from another replica"},
     OF_REPLICA(mended)},
    {{"pactfs_replica_objects_replaced_total", FIGURE_COUNTER,
      "Objects that differed from the majority of replicas, and were repaired"},
     OF_REPLICA(replaced)},
    {{"pactfs_replica_objects_unsettled_total", FIGURE_COUNTER,
      "Objects that differ between replicas, without a majority"},
     OF_REPLICA(unsettled)},
    END};

static const struct figure replica_running = {
    "pactfs_replica_running", FIGURE_GAUGE,
    "0 if the replica cannot be opened; pactfs status gives the reason"};
static const struct figure replica_took = {
    "pactfs_replica_request_duration_seconds", FIGURE_HISTOGRAM,
    "Latency of client requests at the primary; cache hits in clients are not counted"};
static const struct figure replica_waited = {"pactfs_replica_wait_seconds_total", FIGURE_COUNTER,
                                             "Time that requests have waited, by cause"};
static const struct figure replica_awaits = {"pactfs_replica_requests_waiting", FIGURE_GAUGE,
                                             "Requests that are waiting, by cause"};

/* By what they do, not by each act: a node may have hundreds of volumes. */
static void add_requests(struct figures *figures, const struct figure_label *volume,
                         const struct activity *activity)
{
    static const char *const names[] = {"read", "change"};
    struct histogram took[2] = {0};
    for (enum act act = 0; act < ACT_COUNT; act++)
        histogram_join(&took[act_changes(act)], &activity->took[act]);
    for (uint32_t i = 0; i < 2; i++) {
        struct more_labels labels = more_labels(volume, "request", names[i]);
        figures_add_histogram(figures, &replica_took, labels.list, &took[i]);
    }
}

static void add_waits(struct figures *figures, const struct figure_label *volume,
                      const struct activity *activity, const struct rm_status *status)
{
    for (enum wait_cause wait = WAIT_NONE + 1; wait < WAIT_PRIMARY; wait++) {
        struct more_labels labels = more_labels(volume, "for", wait_name(wait));
        figures_add(figures, &replica_waited, labels.list, (double)activity->waited_us[wait] / 1e6);
        figures_add(figures, &replica_awaits, labels.list, status->awaits[wait]);
    }
}

/* --- a volume, as its primary knows it --- */

static const struct figure volume_serves = {"pactfs_volume_serves", FIGURE_GAUGE,
                                            "1 if the volume's primary serves clients"};
static const struct figure volume_writes = {"pactfs_volume_writes", FIGURE_GAUGE,
                                            "1 if enough replicas are up for writes"};
static const struct figure volume_wanted = {"pactfs_volume_replicas_wanted", FIGURE_GAUGE,
                                            "Replicas that the contract requires"};
static const struct figure volume_there = {"pactfs_volume_replicas", FIGURE_GAUGE,
                                           "Replicas that are in the view and reachable"};
static const struct figure peer_behind = {
    "pactfs_volume_replica_behind_bytes", FIGURE_GAUGE,
    "Replication lag: bytes that a replica has not acknowledged"};
static const struct figure peer_silent = {"pactfs_volume_replica_silent_seconds", FIGURE_GAUGE,
                                          "Time since the primary last heard from a replica"};
static const struct figure peer_repairing = {"pactfs_volume_replica_repairing", FIGURE_GAUGE,
                                             "1 if the replica is catching up"};
static const struct figure peer_repaired = {"pactfs_volume_replica_repaired_bytes", FIGURE_GAUGE,
                                            "Bytes that the running repair has copied"};
static const struct figure peer_left = {
    "pactfs_volume_replica_repair_left_seconds", FIGURE_GAUGE,
    "Estimated time until the repair ends; absent while unknown"};

static void add_peer(struct cell *cell, struct figures *figures, const struct figure_label *volume,
                     const struct rm_peer *peer)
{
    const struct cell_node *node = cell_node(cell, peer->node);
    struct more_labels labels = more_labels(volume, "node", node ? node->record.name : "");
    figures_add(figures, &peer_behind, labels.list, (double)peer->behind_bytes);
    if (peer->heard_ns != UINT64_MAX)
        figures_add(figures, &peer_silent, labels.list, (double)peer->heard_ns / 1e9);
    figures_add(figures, &peer_repairing, labels.list, peer->joining);
    if (!peer->joining)
        return;
    figures_add(figures, &peer_repaired, labels.list, (double)peer->repaired_bytes);
    if (peer->repair_left_ns != UINT64_MAX)
        figures_add(figures, &peer_left, labels.list, (double)peer->repair_left_ns / 1e9);
}

/* A member with a full disk stays in the view only if changes need it, and then they fail. */
static bool has_replicas_for_writes(const struct places_view *view)
{
    const struct view *members = &view->volume->view;
    uint32_t with_space = 0;
    for (uint32_t i = 0; i < members->count; i++)
        with_space += places_there(view, members->members[i]) &&
                      !places_is_full(view, members->members[i]) &&
                      !places_is_witness(view, members->members[i]);
    return view->status.writes &&
           (!view->status.full_count || with_space >= view->volume->contract.least);
}

static void add_group(struct cell *cell, struct figures *figures, const struct figure_label *volume,
                      const struct places_view *view)
{
    uint32_t there = 0;
    for (uint32_t i = 0; i < view->volume->view.count; i++)
        there += places_there(view, view->volume->view.members[i]);
    figures_add(figures, &volume_serves, volume, view->status.serves);
    figures_add(figures, &volume_writes, volume, has_replicas_for_writes(view));
    figures_add(figures, &volume_wanted, volume, view->volume->contract.replicas);
    figures_add(figures, &volume_there, volume, there);
    for (uint32_t i = 0; i < view->status.peer_count; i++)
        if (view->status.peers[i].node != cell->file.node &&
            cell_node(cell, view->status.peers[i].node))
            add_peer(cell, figures, volume, &view->status.peers[i]);
}

static const struct figure volume_backed_up = {
    "pactfs_volume_last_backup_time_seconds", FIGURE_GAUGE,
    "Time of the last successful backup, in seconds since 1970; 0 if none is recorded"};

static void add_standby(const struct cell *cell, struct figures *figures,
                        const struct cell_volume *volume, const struct figure_label *labels)
{
    static const struct figure age = {"pactfs_volume_standby_age_seconds", FIGURE_GAUGE,
                                      "Age of the newest complete state of the volume's standby"};
    double seconds;
    if (migration_standby_age(cell, volume, &seconds))
        figures_add(figures, &age, labels, seconds);
}

static void add_volume(struct cell *cell, struct figures *figures, const struct cell_volume *volume)
{
    const struct figure_label labels[] = {{"volume", volume->record.name}, {NULL, NULL}};
    struct places_view view;
    places_look(&cell->plane, volume, &view);
    if (!view_is_away(&volume->view))
        figures_add(figures, &volume_backed_up, labels, (double)last_backup_s(cell, volume));
    add_standby(cell, figures, volume, labels);
    figures_add(figures, &replica_running, labels, view.known || volume->host->arrival);
    if (!view.known)
        return;
    figures_add_members(figures, labels, of_replica, &view.status);
    figures_of_store(figures, labels, host_store(volume));
    add_requests(figures, labels, &volume->host->activity);
    add_waits(figures, labels, &volume->host->activity, &view.status);
    if (view.status.leads)
        add_group(cell, figures, labels, &view);
    if (view.status.limits)
        figures_of_quotas(figures, labels, host_store(volume));
    chunks_figures(volume, figures, labels);
}

/* --- health --- */

#define HEALTH_MS 1500u /* less than the callers wait for the metrics */

static const struct figure health_state = {"pactfs_volume_health", FIGURE_GAUGE,
                                           "0: healthy; 1: degraded; 2: unavailable; 3: unknown"};
static const struct figure health_tolerated = {"pactfs_volume_failures_tolerated", FIGURE_GAUGE,
                                               "Further node failures that the volume survives"};

/* Of the volumes that have a replica here. */
static void collect_health(struct ask *ask, evidence_done *done)
{
    json_t *rows = json_array();
    for (const struct cell_volume *v = ask->cell->catalog->volumes; v; v = v->next) {
        char uuid[33];
        record_uuid_print(v->record.identity.uuid, uuid);
        if (v->host && v->text && !v->record.deleted)
            json_array_append_new(rows, json_pack("{s:s}", "uuid", uuid));
    }
    evidence_collect(ask, json_pack("{s:o}", "volumes", rows), HEALTH_MS, done);
}

/* Consumes `asked`. */
static void add_health(struct figures *figures, json_t *asked, const json_t *reports)
{
    const json_t *row;
    size_t i;
    json_array_foreach(json_object_get(asked, "volumes"), i, row)
    {
        const json_t *report = json_object_get(reports, json_get_string(row, "uuid"));
        const struct figure_label label = {"volume", json_get_string(report, "name")};
        if (!label.value || json_get_true(report, "elsewhere"))
            continue;
        const struct volume_health health = volume_health(report);
        add_one(figures, &health_state, &label, health.state);
        add_one(figures, &health_tolerated, &label, health.tolerance.failures);
    }
    json_decref(asked);
}

/* --- in parts: the node and its volumes, behind "UUID"; then the mounts, behind "/SOCKET" --- */

#define PART_BYTES (WIRE_TEXT_MAX / 4) /* one volume or mount more, and escapes, fit as well */

/* Frees the figures. */
static void answer_part(struct ask *ask, struct figures *figures, json_t *next)
{
    struct text text = {0};
    figures_print(figures, &text);
    ask_finish(ask,
               json_pack("{s:b, s:s, s:o*}", "ok", 1, "text", text_string(&text), "next", next));
    text_free(&text);
    figures_free(figures);
}

/* The first with a replica here whose UUID is greater. */
static const struct cell_volume *volume_behind(const struct cell *cell, const uint8_t uuid[16])
{
    const struct cell_volume *next = NULL;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        if (v->host && v->text && !v->record.deleted &&
            memcmp(v->record.identity.uuid, uuid, 16) > 0 &&
            (!next || memcmp(v->record.identity.uuid, next->record.identity.uuid, 16) < 0))
            next = v;
    return next;
}

/* Adds the volumes behind `uuid`, which it advances, until there are `most` bytes. False: that was
 * the last one. */
static bool add_volumes(struct cell *cell, struct figures *figures, uint8_t uuid[16], size_t most)
{
    const struct cell_volume *volume;
    while ((volume = volume_behind(cell, uuid)) && figures_bytes(figures) < most) {
        add_volume(cell, figures, volume);
        memcpy(uuid, volume->record.identity.uuid, 16);
    }
    return volume != NULL;
}

/* Adds to `figures`, which it frees. A request without "after" gets all volumes at once. */
static void answer_volumes(struct ask *ask, uint8_t uuid[16], struct figures *figures)
{
    const bool in_parts = json_get_string(ask->json, "after") != NULL;
    const bool more = add_volumes(ask->cell, figures, uuid, in_parts ? PART_BYTES : SIZE_MAX);
    char next[33];
    record_uuid_print(uuid, next);
    answer_part(ask, figures, in_parts ? json_string(more ? next : "/") : NULL);
}

/* The only list of a node's metrics, for pactfs metrics and for pactfs web. */
static void answer_from_start(struct ask *ask, json_t *asked, const json_t *reports)
{
    struct figures figures = {0};
    uint8_t uuid[16] = {0};
    add_node(ask->cell, &figures);
    disks_figures(ask->cell, &figures);
    add_registry(ask->cell, &figures);
    add_health(&figures, asked, reports);
    answer_volumes(ask, uuid, &figures);
}

void request_metrics(struct ask *ask)
{
    collect_health(ask, answer_from_start);
}

struct mounts_part {
    struct env_wait wait; /* a mount may hang, and the loop must not */
    struct ask *ask;
    struct figures figures;
    char home[HOME_PATH_MAX], after[NAME_MAX + 1];
    bool more;
};

static void ask_mounts(struct env_wait *wait)
{
    struct mounts_part *part = OWNER(wait, struct mounts_part, wait);
    part->more = machine_mounts_part(part->home, part->after, PART_BYTES, &part->figures);
}

static void mounts_answered(struct env_wait *wait)
{
    struct mounts_part *part = OWNER(wait, struct mounts_part, wait);
    if (!part->ask->cell->stopping) /* else its way back may be closed */
        answer_part(part->ask, &part->figures,
                    part->more ? json_sprintf("/%s", part->after) : NULL);
    figures_free(&part->figures);
    free(part);
}

static void answer_mounts(struct ask *ask, const char *after)
{
    struct mounts_part *part = zalloc(sizeof *part);
    part->wait = (struct env_wait){.run = ask_mounts, .done = mounts_answered};
    part->ask = ask;
    snprintf(part->home, sizeof part->home, "%s", ask->cell->home.path);
    snprintf(part->after, sizeof part->after, "%s", after);
    env_uv_wait(ask->cell->env, &part->wait);
}

void cell_figures_part(struct ask *ask, const char *after)
{
    uint8_t uuid[16];
    if (!after[0])
        request_metrics(ask);
    else if (after[0] == '/')
        answer_mounts(ask, after + 1);
    else if (record_uuid(after, uuid))
        answer_volumes(ask, uuid, &(struct figures){0});
    else
        ask_fail(ask, ERR_USAGE, "'after' is not the 'next' of an earlier answer.");
}
