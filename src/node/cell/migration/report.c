/* SPDX-License-Identifier: MIT
 *
 * report.c: the state of a move between cells, as a node reports it.
 *
 *     {"direction": "out" | "in", "cell": the other one, "phase", "text": a sentence, "ticket",
 *      "stalled"?, "bytes"?, "live_bytes"?, "replicas", "heard"?, "remedy"?: sentences,
 *      "loses"?: what its last resort costs, "taken_back"?, "blocked"?: volumes/blockers.h}
 *
 * Phases: waiting, copying, draining, freezing, deciding, decided, done, cancelled; arriving.
 * With chunks, `importing` takes the place of `decided`, in both cells.
 */
#include <stdio.h>
#include <string.h>

#include "core/cell/report/verdict.h"
#include "core/migration/standby.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/host.h"

#define LEFT_MAX 48u

static json_t *line_of(const struct migration *record, const char *direction, const char *phase)
{
    return json_pack("{s:s, s:s, s:s, s:o, s:o}", "direction", direction, "cell",
                     record->other.name, "phase", phase, "ticket", json_number(record->ticket),
                     "replicas", json_number(record->count));
}

/* Of the record's state. The clock of the node that wrote it may be ahead. */
static uint64_t age_of(const struct move *move, const struct migration *record)
{
    const int64_t age_ns = cell_wall(move->cell) - record->changed;
    return age_ns > 0 ? (uint64_t)age_ns : 0;
}

bool move_is_overdue(const struct move *move, const struct migration *record)
{
    return age_of(move, record) > MIGRATION_STALLED_NS;
}

static json_t *copying_json(const struct move *move)
{
    static const char *const phases[] = {"waiting", "copying", "draining", "freezing", "deciding"};
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    const char *cell = move->out.other.name;
    struct departure_progress now;
    char text[400];
    if (!volume || volume->view.primary != move->cell->file.node) {
        json_t *line = line_of(&move->out, "out", "copying");
        json_object_set_new(line, "text", json_sprintf("moving to the cell '%s'", cell));
        return line;
    }
    departure_progress(move->departure, &now);
    json_t *line = line_of(&move->out, "out", phases[now.phase]);
    json_t *blocked = clearance_blockers(move, volume);
    blocked = blocked ? blocked : blockers_json(move->cell, volume, age_of(move, &move->out));
    if (blocked) {
        json_object_set_new(line, "blocked", blocked);
        now.obstacle = json_get_string(blocked, "text");
    }
    unsigned percent = now.live_bytes ? (unsigned)(now.bytes * 100 / now.live_bytes) : 0;
    bool waits = now.phase == DEPARTURE_WAITING;
    if (waits)
        snprintf(text, sizeof text, "waiting for %u of its %u replicas there",
                 move->out.count - now.heard, move->out.count);
    else if (now.phase <= DEPARTURE_DRAINING)
        snprintf(text, sizeof text, "%u %% copied%s", percent,
                 now.phase == DEPARTURE_DRAINING ? ", catching up with the writers" : "");
    else
        snprintf(text, sizeof text, "switching");
    json_object_set_new(line, "text",
                        json_sprintf("moving to the cell '%s': %s%s%s", cell, text,
                                     now.obstacle ? "; held up: " : "",
                                     now.obstacle ? now.obstacle : ""));
    json_object_set_new(line, "bytes", json_number(now.bytes));
    json_object_set_new(line, "live_bytes", json_number(now.live_bytes));
    json_object_set_new(line, "heard", json_number(now.heard));
    json_object_set_new(line, "stalled",
                        json_boolean((waits || now.obstacle) && move_is_overdue(move, &move->out)));
    return line;
}

static json_t *arriving_json(const struct move *move)
{
    json_t *line = line_of(&move->in, "in", "arriving");
    bool silent = move->link && move_is_overdue(move, &move->in) &&
                  arrival_silence(link_arrival(move->link)) > MIGRATION_STALLED_NS;
    char text[600];
    snprintf(text, sizeof text, "%s the cell '%s'%s%.300s",
             migration_stands_by(&move->in) ? "a standby for" : "arriving from",
             move->in.other.name, silent ? ", which does not answer. " : "",
             silent ? link_trouble(move->link) : "");
    json_object_set_new(line, "text", json_name(text));
    json_object_set_new(line, "stalled", json_boolean(silent));
    return line;
}

static json_t *import_line(const struct migration *record, const char *direction,
                           struct migration_import import, bool stalled)
{
    json_t *line = line_of(record, direction, "importing");
    json_object_set_new(line, "stalled", json_boolean(stalled));
    if (import.stage == IMPORT_COUNTED) {
        json_object_set_new(line, "bytes", json_number(import.all_bytes - import.left_bytes));
        json_object_set_new(line, "live_bytes", json_number(import.all_bytes));
    }
    return line;
}

static const char *chunks_left(struct migration_import import, char out[LEFT_MAX])
{
    snprintf(out, LEFT_MAX, "%llu MiB of chunks",
             (unsigned long long)((import.left_bytes + (1u << 20) - 1) >> 20));
    return import.stage == IMPORT_COUNTED ? out : "chunks";
}

/* Commands have no "pactfs" where a hint would give them the home of the wrong cell. */
static json_t *remedy_for(enum import_obstacle obstacle, const char *name, const char *target)
{
    if (obstacle == IMPORT_UNREADABLE)
        return json_sprintf("Bring back the old cell's nodes, disks and S3 stores. If the chunks "
                            "are lost, `scrub %s --files --snapshots` in the cell '%s' names the "
                            "files; deleting them and their snapshots ends the move.",
                            name, target);
    if (obstacle == IMPORT_NO_PLACE)
        return json_sprintf("Start the nodes of the cell '%s', or add nodes or disks there.",
                            target);
    INVARIANT(obstacle == IMPORT_S3_FAILS);
    return json_sprintf("Repair the S3 store of the cell '%s', or change 'cold' there.", target);
}

static void add_obstacle(json_t *line, enum import_obstacle obstacle, const char *name,
                         const char *target)
{
    static const char *const causes[IMPORT_OBSTACLES] = {
        [IMPORT_UNREADABLE] = "some cannot be read in the old cell",
        [IMPORT_NO_PLACE] = "too few nodes of the new cell answer and have space",
        [IMPORT_S3_FAILS] = "the new cell's S3 store fails"};
    if (obstacle == IMPORT_UNOBSTRUCTED)
        return;
    json_object_set_new(
        line, "text",
        json_sprintf("%s; held up: %s", json_get_string(line, "text"), causes[obstacle]));
    json_object_set_new(line, "remedy", remedy_for(obstacle, name, target));
    if (obstacle == IMPORT_UNREADABLE)
        json_object_set_new(line, "loses", json_string("the files and snapshots that you delete"));
}

static json_t *lending_json(const struct move *move)
{
    struct departure_import now = departure_import(move->departure);
    json_t *line = import_line(&move->out, "out", now.last, now.idle_ns > MIGRATION_STALLED_NS);
    char left[LEFT_MAX];
    json_object_set_new(
        line, "text",
        json_sprintf("moved to the cell '%s', which %sstill needs %s from here",
                     move->out.other.name,
                     now.silent_ns > MIGRATION_STALLED_NS ? "does not answer, and " : "",
                     chunks_left(now.last, left)));
    if (now.silent_ns <= MIGRATION_STALLED_NS) {
        add_obstacle(line, now.last.obstacle, move->out.name, move->out.other.name);
        return line;
    }
    json_object_set_new(line, "loses", json_string("with a rescue, the new cell's changes"));
    json_object_set_new(
        line, "remedy",
        json_sprintf(
            "Start the cell '%s' again, which loses nothing. A rescue here loses all changes made "
            "there, and that cell must never return with the volume. Only if it is permanently "
            "lost, or has deleted the volume: pactfs volume rescue %s --force",
            move->out.other.name, move->out.name));
    return line;
}

bool move_is_importing(const struct move *move)
{
    return move_imports(move) && import_progress(move).stage != IMPORT_NONE;
}

bool move_source_is_silent(const struct move *move)
{
    return move->link && arrival_silence(link_arrival(move->link)) > MIGRATION_STALLED_NS;
}

static bool is_taken_back(const struct move *move)
{
    return move_in(move) && in_state(&move->in) == IN_SPLIT &&
           move->in_revision > move->out_revision;
}

static json_t *taken_back_json(const struct move *move)
{
    json_t *line = line_of(&move->in, "in", "done");
    json_object_set_new(line, "taken_back", json_true());
    json_object_set_new(line, "text",
                        json_sprintf("the cell '%s' took the volume back with a rescue, and has "
                                     "the files that are unreadable here",
                                     move->in.other.name));
    json_object_set_new(line, "remedy",
                        json_sprintf("The two volumes diverge. Copy the changes made here to the "
                                     "cell '%s', and then delete the volume here.",
                                     move->in.other.name));
    return line;
}

static json_t *importing_json(const struct move *move)
{
    struct migration_import now = import_progress(move);
    bool silent = move_source_is_silent(move);
    json_t *line = import_line(&move->in, "in", now, silent);
    char left[LEFT_MAX];
    json_object_set_new(line, "text",
                        json_sprintf("importing %s from the cell '%s'%s", chunks_left(now, left),
                                     move->in.other.name,
                                     silent ? ", which does not answer; they cannot be read" : ""));
    if (silent)
        json_object_set_new(
            line, "remedy",
            json_sprintf("Start the cell '%s' again. If it is permanently lost, restore the "
                         "unreadable files from a backup; see: pactfs scrub %s --files",
                         move->in.other.name, move->in.name));
    else
        add_obstacle(line, now.obstacle, move->in.name, move->cell->file.name);
    return line;
}

/* Of the volume's last move into or out of this cell. */
json_t *move_json(const struct move *move)
{
    const struct migration *out = move_out(move), *in = move_in(move);
    if (move_arrives(move))
        return arriving_json(move);
    if (out && out->state == MIGRATION_COPYING)
        return copying_json(move);
    if (move_lends_chunks(move))
        return lending_json(move);
    if (move_is_importing(move))
        return importing_json(move);
    if (is_taken_back(move))
        return taken_back_json(move);
    bool left = out && (!in || move_forwards(move) || move->out_revision > move->in_revision);
    const struct migration *record = left ? out : in;
    INVARIANT(record != NULL);
    bool unconfirmed = left && record->state == MIGRATION_DECIDED;
    bool cancelled = record->state == MIGRATION_CANCELLED;
    json_t *line = line_of(record, left ? "out" : "in",
                           cancelled     ? "cancelled"
                           : unconfirmed ? "decided"
                                         : "done");
    json_object_set_new(
        line, "text",
        json_sprintf("%s %s the cell '%s'%s",
                     !cancelled                          ? "moved"
                     : record->purpose == MIGRATION_MOVE ? "cancelled move"
                                                         : "deleted standby",
                     left ? "to" : "from", record->other.name,
                     unconfirmed ? ", which has not confirmed that it serves" : ""));
    json_object_set_new(line, "stalled",
                        json_boolean(unconfirmed && move_is_overdue(move, record)));
    return line;
}

/* For a rescue. A standby's replica that is not following yet counts as opening. */
static void report_arrival(const struct host *host, struct volume_report *report)
{
    if (!host || !host->arrival)
        return;
    struct stamp last = store_last_stamp(host->store);
    const bool whole = migration_stands_by(arrival_record(host->arrival))
                           ? standby_is_eligible(host->arrival, &last)
                           : arrival_is_whole(host->arrival);
    report->whole = flag_of(whole);
    report->last = stamp_report_of(last);
}

void migration_report(const struct cell *cell, const struct cell_volume *volume, json_t *line)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    if (standby_is_shown(move) && !volume->record.deleted)
        json_object_set_new(line, "standby", standby_json(move));
    else if ((move_in(move) || move_out(move)) &&
             (view_is_away(&volume->view) || migration_departs(cell, volume) ||
              move_is_importing(move) || is_taken_back(move)))
        json_object_set_new(line, "migration", move_json(move));
}

void migration_report_absence(const struct cell_volume *volume, struct volume_report *report)
{
    if (!view_is_away(&volume->view))
        return;
    report->elsewhere = true;
    report->view = (struct view_report){.known = false}; /* its member is no node */
    report_arrival(volume->host, report);
}

void migration_each_forwarded(const struct cell *cell,
                              void (*each)(void *ctx, const struct migration *record), void *ctx)
{
    for (const struct move *move = cell->migration->moves; move; move = move->next)
        if (move_forwards(move) &&
            move_named(cell, move->out.name, volume_named(cell, move->out.name)) == move)
            each(ctx, &move->out);
}

static void add_name(void *names, const struct migration *record)
{
    if (record->mount != MOUNT_EXPLICIT && record->mount <= MOUNT_BOOT)
        json_object_set_new(names, record->name, json_string(contract_mount_name(record->mount)));
}

void migration_names(const struct cell *cell, json_t *names)
{
    migration_each_forwarded(cell, add_name, names);
}
