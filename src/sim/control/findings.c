/* SPDX-License-Identifier: MIT
 *
 * findings.c: gathers the facts of the simulated cell as doctor would, and has them diagnosed. The
 * observer's catalog lists the nodes and volumes, and each running node reports for itself.
 */
#include "core/cell/enrolment.h"
#include "core/cell/presence.h"
#include "core/cell/selection.h"
#include "core/cell/waits.h"
#include "sim/control/control.h"

/* --- nodes --- */

static struct status_report status_of(const struct machine *machine, struct arena *arena)
{
    const struct plane *plane = machine->plane;
    struct status_report status = {
        .known = true,
        .running = true,
        .registry = {.known = true, .reachable = flag_of(plane->catalog.known)}};
    for (uint32_t i = 0; i < plane->wait_count; i++)
        *ADD_ROW(arena, status.waits) = waits_report(plane, &plane->waits[i], arena);
    return status;
}

static struct node_facts node_of(const struct plane *observer, const struct record_node *record,
                                 struct arena *arena)
{
    const struct machine *machine = machine_with(observer, record->number);
    struct node_facts node = {.known = true,
                              .number = record->number,
                              .name = record->name,
                              .address = record->address,
                              .alive = flag_of(catalog_alive(&observer->catalog, record->number)),
                              .leaving = flag_of(record->leaving),
                              .joining = node_is_as_enrolled(record),
                              .answers = machine_runs(machine)};
    if (node.answers) {
        node.status = status_of(machine, arena);
        node.current = flag_of(catalog_is_own(&machine->plane->catalog));
    }
    return node;
}

/* --- volumes --- */

static struct replica_report replica_of(const struct catalog *catalog,
                                        const struct places_view *there, uint32_t node)
{
    const struct rm_peer *peer = places_peer(there, node);
    return (struct replica_report){.known = true,
                                   .node = node,
                                   .name = catalog_node_name(catalog, node),
                                   .part.is = node == there->volume->view.primary ? PLAYS_PRIMARY
                                              : peer && peer->joining             ? PLAYS_JOINING
                                              : places_there(there, node)         ? PLAYS_BACKUP
                                                                                  : PLAYS_AWAY,
                                   .witness = flag_of(places_is_witness(there, node))};
}

static void add_primarys_part(struct volume_report *report, struct plane *plane,
                              const struct cell_volume *volume, struct arena *arena)
{
    const struct catalog *catalog = &plane->catalog;
    struct places_view there;
    places_look(plane, volume, &there);
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const uint32_t node = volume->record.replicas[i];
        *ADD_ROW(arena, report->replicas) = replica_of(catalog, &there, node);
        if (places_is_full(&there, node))
            *ADD_ROW(arena, report->no_space) =
                (struct place_report){true, node, catalog_node_name(catalog, node)};
    }
    if (!there.status.leads)
        return;
    report->serves = flag_of(there.status.serves);
    report->writes = flag_of(places_vote(volume) ? there.status.writes
                                                 : volume->view.count >= volume->contract.least);
    if (places_vote(volume))
        report->votes = (struct votes_report){.known = true,
                                              .all = count_of(there.votes),
                                              .there = count_of(there.votes_there),
                                              .read = count_of(there.read),
                                              .write = count_of(there.write),
                                              .copies = count_of(there.copies_there)};
}

static struct volume_report volume_of(struct plane *observer, const struct cell_volume *volume,
                                      struct arena *arena)
{
    const struct catalog *catalog = &observer->catalog;
    const struct world *world = machine_of(observer)->world;
    const struct record_volume *record = &volume->record;
    const bool is_away = view_is_away(&volume->view);
    char *uuid = arena_alloc(arena, 33);
    record_uuid_print(record->identity.uuid, uuid);
    struct volume_report report = {
        .known = true,
        .name = record->name,
        .uuid = uuid,
        .contract = volume->text,
        .view = view_report_of(&volume->view, arena),
        .deleted = count_of(record->deleted != 0),
        .missing = count_of(places_missing(catalog, &volume->on, volume->contract.replicas)),
        .on_labels = selection_of(catalog, volume),
        .chunks_held = record->chunks_held,
        .elsewhere = is_away,
        .charter = record->charter.len ? "signed" : NULL};
    for (uint32_t i = 0; i < volume->on.count; i++)
        *ADD_ROW(arena, report.on) = (struct place_report){
            true, volume->on.nodes[i], catalog_node_name(catalog, volume->on.nodes[i])};
    if (record->move.to)
        report.move = (struct move_report){.known = true,
                                           .from = catalog_node_name(catalog, record->move.from),
                                           .to = catalog_node_name(catalog, record->move.to),
                                           .phase.is = record->move.cancelled ? MOVE_IS_CANCELLING
                                                                              : MOVE_IS_COPYING};
    if (is_away || record->deleted)
        return report;
    if (world_is_stranded(world, volume_state(world, record->identity.uuid)))
        report.cause = "its replicas that are current are down";
    const struct machine *primary = machine_with(observer, volume->view.primary);
    const struct cell_volume *led =
        machine_runs(primary) ? catalog_volume(&primary->plane->catalog, record->identity.uuid)
                              : NULL;
    add_primarys_part(&report, led ? primary->plane : observer, led ? led : volume, arena);
    return report;
}

/* --- the cell --- */

struct diagnosis findings_diagnose(const struct machine *observer, struct arena *arena)
{
    struct plane *plane = observer->plane;
    struct cell_facts *facts = ARENA_NEW(arena, struct cell_facts);
    facts->now_s = count_of(world_now(observer->world) / SECOND);
    for (uint32_t i = 0; i < plane->catalog.node_count; i++)
        *ADD_ROW(arena, facts->nodes) = node_of(plane, &plane->catalog.nodes[i].record, arena);
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next)
        if (v->sound && !v->gone)
            *ADD_ROW(arena, facts->volumes) = volume_of(plane, v, arena);
    return diagnose(facts, arena);
}

static bool warns_of(const struct diagnosis *diagnosis, const struct wait_report *wait)
{
    for (size_t i = 0; i < diagnosis->findings.count; i++) {
        const struct finding *finding = diagnosis->findings.at[i];
        if (finding->severity != SEVERITY_NOTICE && finding->node == wait->node &&
            strcmp(finding->text, wait->text) == 0)
            return true;
    }
    return false;
}

struct sim_findings findings_of_waits(struct world *world, const struct diagnosis *diagnosis,
                                      struct arena *arena)
{
    struct sim_findings findings = {0};
    for (struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        for (uint32_t i = 0; machine_runs(m) && i < m->plane->wait_count; i++) {
            const struct cell_wait *wait = &m->plane->waits[i];
            const struct wait_report report = waits_report(m->plane, wait, arena);
            if (warns_of(diagnosis, &report))
                *ADD_ROW(arena, findings) = (struct sim_finding){
                    .wait = report,
                    .volume = wait->volume[0] ? volume_state(world, wait->uuid) : NULL,
                    .leaver = wait->leaver,
                    .of_replicas = wait->of_replicas};
        }
    return findings;
}
