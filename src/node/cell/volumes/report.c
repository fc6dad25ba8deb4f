/* SPDX-License-Identifier: MIT
 *
 * report.c: see report.h.
 */
#include "node/cell/volumes/report.h"

#include "core/cell/candidates.h"
#include "core/cell/departure.h"
#include "core/cell/paths.h"
#include "core/cell/presence.h"
#include "core/cell/report/verdict.h"
#include "core/contract/traits.h"
#include "core/replica/quota_survey.h"
#include "core/store/snapshots.h"
#include "node/cell/chunks/report.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/health/vitals.h"
#include "node/cell/labels/labels.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/eviction.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/last_backup.h"
#include "node/cell/volumes/relocate.h"
#include "node/cell/volumes/trusted.h"

#define CROWDED_PERCENT 90u /* of a disk with chunks; doctor warns of it a little later */

struct reporter {
    struct cell *cell;
    const struct cell_volume *volume;
    struct places_view view;
    struct arena arena;
    struct volume_report report;
};

static const char *name_of(struct cell *cell, uint32_t node)
{
    const struct cell_node *row = cell_node(cell, node);
    return row ? row->record.name : departure_former_name(cell->catalog, node);
}

static bool is_lazy(const struct cell_volume *volume)
{
    return volume->sound && contract_is_lazy(&volume->contract);
}

/* --- a row --- */

/* Bit i stands for the view's member i. */
static node_rows members_in(struct reporter *r, uint32_t bits)
{
    node_rows members = {.known = true};
    for (uint32_t i = 0; i < r->volume->view.count; i++)
        if (bits >> i & 1)
            *ADD_ROW(&r->arena, members) = r->volume->view.members[i];
    return members;
}

static struct place_report place_of(struct reporter *r, uint32_t node)
{
    return (struct place_report){true, node, name_of(r->cell, node)};
}

static void add_votes(struct reporter *r)
{
    const struct places_view *view = &r->view;
    if (places_vote(r->volume))
        r->report.votes = (struct votes_report){.known = true,
                                                .all = count_of(view->votes),
                                                .there = count_of(view->votes_there),
                                                .read = count_of(view->read),
                                                .write = count_of(view->write),
                                                .copies = count_of(view->copies_there),
                                                .away = members_in(r, view->away),
                                                .witnesses = members_in(r, view->witnesses)};
    if (!is_lazy(r->volume))
        return;
    r->report.away = members_in(r, view->away);
    r->report.unsent = count_if(view->known, view->status.unsent);
    r->report.tentative = count_if(view->known, view->status.tentative);
    r->report.undone = count_if(view->known, view->status.undone);
}

static bool lacks_disk_space(const struct volume_report *report)
{
    return report->disk_use.known || report->chunks.fullest_percent.n >= CROWDED_PERCENT;
}

static void add_holders(struct reporter *r, uint64_t chunk_bytes)
{
    struct store *store = host_store(r->volume);
    const char *names[SPACE_SNAPSHOTS_TOLD];
    const uint32_t count = space_oldest_snapshots(store, &r->arena, names);
    space_add_volume(&r->report.volume_use.use, store, &r->volume->contract, chunk_bytes);
    r->report.volume_use.known = true;
    for (uint32_t i = 0; i < count; i++)
        *ADD_ROW(&r->arena, r->report.oldest_snapshots) = names[i];
}

/* Only a complete replica knows the size. */
static void add_size(struct reporter *r)
{
    struct store *store = host_store(r->volume);
    struct chunk_overview chunks = {.current = false};
    struct store_status status;
    if (!store || !r->view.known || !r->view.status.whole ||
        places_is_witness(&r->view, r->cell->file.node))
        return;
    store_status(store, &status);
    r->report.live_bytes = count_of(status.live_bytes);
    if (!space_size_reached(store, &r->volume->contract))
        return;
    (void)chunks_overview(r->volume, &chunks); /* only the primary counts them */
    add_holders(r, chunks.counts.bytes);
    r->report.size_reached = true;
}

static void add_row(struct reporter *r)
{
    const struct cell_volume *volume = r->volume;
    const uint32_t replicas = volume->sound ? volume->contract.replicas : 0;
    char *uuid = arena_alloc(&r->arena, 33);
    record_uuid_print(volume->record.identity.uuid, uuid);
    places_look(&r->cell->plane, volume, &r->view);
    r->report = (struct volume_report){
        .name = volume->record.name,
        .uuid = uuid,
        .contract = volume->text,
        .path = paths_of(r->cell->catalog, volume),
        .view = view_report_of(&volume->view, &r->arena),
        .created = count_of((uint64_t)volume->record.created / 1000000000u),
        .deleted = count_of((uint64_t)volume->record.deleted / 1000000000u),
        .made_by = count_of(volume->record.made_by),
        .missing = count_of(places_missing(r->cell->catalog, &volume->on, replicas))};
    if (volume->record.min_replicas_due)
        r->report.min_replicas_due = count_of(volume->record.min_replicas_due);
    for (uint32_t i = 0; i < volume->on.count; i++)
        *ADD_ROW(&r->arena, r->report.on) = place_of(r, volume->on.nodes[i]);
    for (uint32_t i = 0; i < r->view.status.full_count; i++)
        *ADD_ROW(&r->arena, r->report.no_space) = place_of(r, r->view.status.full[i]);
    labels_report_placement(r->cell, volume, &r->report);
    relocate_report(r->cell, &r->view, &r->arena, &r->report);
    migration_report(r->cell, volume, &r->arena, &r->report);
    add_votes(r);
    add_size(r);
    last_backup_report(r->cell, volume, &r->report);
    chunks_report(r->cell, volume, &r->arena, &r->report);
}

static json_t *finish(struct reporter *r)
{
    json_t *json = REPORT_WRITE(volume_report, &r->report);
    trusted_add(json, &r->volume->record);
    cell_return_report(r->cell, r->volume, json);
    arena_free(&r->arena);
    return json;
}

json_t *report_volume_row(struct cell *cell, const struct cell_volume *volume)
{
    struct reporter r = {.cell = cell, .volume = volume};
    add_row(&r);
    r.report.replica_nodes =
        nodes_of_array(&r.arena, volume->record.replicas, volume->record.replica_count);
    return finish(&r);
}

/* --- the replicas --- */

static uint64_t away_ms(const struct cell_volume *volume, uint32_t node, uint64_t now)
{
    for (uint32_t i = 0; i < volume->away_count; i++)
        if (volume->away[i].node == node)
            return (now - volume->away[i].since_ns) / CELL_MS;
    return 0;
}

static const struct rm_peer *peer_in(const struct places_view *view, uint32_t node)
{
    for (uint32_t i = 0; places_knows(view) && i < view->status.peer_count; i++)
        if (view->status.peers[i].node == node)
            return &view->status.peers[i];
    return NULL;
}

static enum replica_part part_of(const struct places_view *view, uint32_t node)
{
    const struct cell_volume *volume = view->volume;
    enum standing standing =
        replica_standing(&volume->contract, places_there(view, node), peer_in(view, node));
    if (standing != STANDING_MEMBER)
        return standing == STANDING_JOINING ? PLAYS_JOINING : PLAYS_AWAY;
    if (is_lazy(volume) || trusts_nobody(volume))
        return PLAYS_REPLICA;
    if (volume->view.number && volume->view.primary == node)
        return PLAYS_PRIMARY;
    return places_is_witness(view, node) ? PLAYS_WITNESS : PLAYS_BACKUP;
}

static void add_peer(const struct reporter *r, const struct rm_peer *peer,
                     struct replica_report *row)
{
    const struct cell_volume *volume = r->volume;
    const bool heard = peer->heard_ns != UINT64_MAX;
    const uint64_t repair_ms = peer->repair_ns / CELL_MS;
    const uint64_t lag_ms =
        replica_watch_lag_ms(&volume->host->watch, cell_now(r->cell), &volume->contract, peer);
    row->last = stamp_report_of(peer->durable);
    row->lag_bytes = count_of(peer->behind_bytes);
    row->lag_ms = count_of(peer->behind_bytes && heard ? peer->heard_ns / CELL_MS : 0);
    row->commit_lag_ms = count_if(lag_ms > 0, lag_ms);
    row->lacks = count_if(is_lazy(volume), peer->lacks);
    row->needs_transfer = peer->needs_transfer;
    if (peer->joining)
        row->repair = (struct repair_report){
            .known = true,
            .objects = count_of(peer->repaired_objects),
            .bytes = count_of(peer->repaired_bytes),
            .rate = count_of(repair_ms ? peer->repaired_bytes * 1000 / repair_ms : 0),
            .left_ms =
                count_if(peer->repair_left_ns != UINT64_MAX, peer->repair_left_ns / CELL_MS)};
}

static void add_replica(struct reporter *r, const struct rm_place *place)
{
    const uint32_t node = place->node;
    struct replica_report *row = ADD_ROW(&r->arena, r->report.replicas);
    *row = (struct replica_report){.node = node,
                                   .name = name_of(r->cell, node),
                                   .part.is = part_of(&r->view, node),
                                   .alive = flag_of(node_alive(r->cell, node)),
                                   .away_ms = count_of(away_ms(r->volume, node, cell_now(r->cell))),
                                   .votes = count_if(r->view.votes > 0, place->votes)};
    row->removed = !cell_node(r->cell, node);
    /* Without the registry the view keeps a dead member, and the catalog calls it alive. */
    if (is_no(r->report.registry) && node != r->cell->file.node &&
        (places_misses(&r->view, node) || nodes_have(r->report.unreachable, node)))
        row->part.is = PLAYS_AWAY;
    if (r->view.votes)
        row->witness = flag_of(places_is_witness(&r->view, node));
    if (peer_in(&r->view, node) && node != r->cell->file.node)
        add_peer(r, peer_in(&r->view, node), row);
}

/* --- the replica here --- */

static void add_manager(struct reporter *r)
{
    const struct rm_status *status = &r->view.status;
    struct volume_report *report = &r->report;
    report->here.text = status->part;
    if (status->leads || is_lazy(r->volume) || trusts_nobody(r->volume)) {
        report->serves = flag_of(status->serves);
        report->writes = flag_of(status->writes);
    }
    report->sessions = count_of(status->sessions);
    report->requests = count_of(status->requests);
    report->repeated = count_of(status->repeated);
    report->leases = count_of(status->leases);
    report->recalled = count_of(status->recalled);
    report->mended = count_of(status->mended);
    report->view_changes = count_of(status->view_changes);
    report->locks = count_of(status->locks);
    report->whole = flag_of(status->whole);
    report->fenced = status->fenced;
    report->old_home = status->fenced == FENCE_OLD_HOME;
    report->doubts_view = status->doubts_view;
    report->recovers = true; /* release 0.3 asks for it */
    report->last = stamp_report_of(status->last);
    report->scrub_failed = host_scrub_failed(r->volume->host);
    if (status->leads)
        report->limits = flag_of(status->limits);
    if (status->held_ms)
        report->held_ms = count_of(status->held_ms);
    for (uint32_t i = 0; i < status->liar_count; i++)
        *ADD_ROW(&r->arena, report->liars) = (struct faulty_report){
            true, status->liars[i].node, count_of(status->liars[i].place), status->liars[i].what};
}

static void add_quotas(struct reporter *r, struct store *store)
{
    uint32_t counts[QUOTA_HEALTHS];
    if (r->view.status.limits && quota_census(store, counts) == OK)
        r->report.quotas =
            (struct quotas_report){.known = true,
                                   .in_grace = count_of(counts[QUOTA_IN_GRACE]),
                                   .history_full = count_of(counts[QUOTA_HISTORY_FULL]),
                                   .full = count_of(counts[QUOTA_FULL]),
                                   .expired = count_of(counts[QUOTA_EXPIRED])};
}

static void add_store(struct reporter *r, struct store *store)
{
    struct volume_report *report = &r->report;
    struct store_status status;
    store_status(store, &status);
    report->live_bytes = count_of(status.live_bytes);
    report->log_bytes = count_of(status.log_bytes);
    report->disk_available = count_of(status.disk_available);
    report->problems = count_of(status.problems);
    report->unrepaired = count_of(status.unrepaired);
    report->full = flag_of(status.full);
    report->failed = flag_of(status.failed);
    if (r->view.status.role == RM_WITNESS)
        return;
    report->snapshot_count = count_of(store_snapshot_count(store));
    report->incomplete_snapshots = count_of(store_snapshots_incomplete(store));
}

static void add_host(struct reporter *r, const struct host *host)
{
    r->report.read_only = r->cell->home_disk.read_only;
    r->report.damaged_log = host->hosting.damaged;
    if (!host_manager(r->volume))
        return;
    r->report.generation = count_of(host->lineage.view.number);
    r->report.charter_epoch = count_if(host->charter.epoch > 0, host->charter.epoch);
}

json_t *report_volume(struct cell *cell, const struct cell_volume *volume)
{
    struct reporter r = {.cell = cell, .volume = volume};
    struct rm_place at[GROUP_MAX];
    const uint32_t count = places_of(&cell->plane, volume, at);
    add_row(&r);
    r.report.registry = flag_of(registry_outage(cell)[0] == '\0');
    vitals_of_volume(cell, volume, &r.arena, &r.report);
    if (lacks_disk_space(&r.report) && r.report.live_bytes.known && !r.report.size_reached)
        add_holders(&r, 0);
    r.report.replicas.known = true;
    for (uint32_t i = 0; i < count; i++)
        add_replica(&r, &at[i]);
    r.report.spares = count_of(candidate_spares(cell->catalog, volume, cell->home_disk.read_only));
    r.report.trouble = host_trouble(volume)[0] ? host_trouble(volume) : NULL;
    eviction_report(volume, &r.arena, &r.report);
    if (volume->host)
        add_host(&r, volume->host);
    else
        r.report.here.is = PLAYS_NONE;
    if (r.view.known) {
        add_manager(&r);
        add_store(&r, host_store(volume));
        add_quotas(&r, host_store(volume));
    }
    json_t *json = finish(&r);
    json_object_set_new(json, "ok", json_true());
    return json;
}
