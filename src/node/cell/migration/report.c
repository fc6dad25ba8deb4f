/* SPDX-License-Identifier: MIT
 *
 * report.c: the state of a move between cells, as a node reports it.
 */
#include <stdio.h>
#include <string.h>

#include "core/cell/report/verdict.h"
#include "core/migration/standby.h"
#include "io/json.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/blockers.h"
#include "node/cell/volumes/host.h"

#define LEFT_MAX 48u

static struct migration_report line_of(const struct migration *record, enum direction direction,
                                       enum move_phase phase)
{
    return (struct migration_report){.known = true,
                                     .direction.is = direction,
                                     .cell = record->other.name,
                                     .phase.is = phase,
                                     .ticket = count_of(record->ticket),
                                     .replicas = count_of(record->count)};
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

static struct migration_report copying_report(const struct move *move, struct arena *arena)
{
    static const enum move_phase phases[] = {MOVE_IS_WAITING, MOVE_IS_COPYING, MOVE_IS_DRAINING,
                                             MOVE_IS_FREEZING, MOVE_IS_DECIDING};
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    const char *cell = move->out.other.name;
    struct departure_progress now;
    char text[400];
    if (!volume || volume->view.primary != move->cell->file.node) {
        struct migration_report line = line_of(&move->out, DIRECTION_OUT, MOVE_IS_COPYING);
        line.text = report_text(arena, "moving to the cell '%s'", cell);
        return line;
    }
    departure_progress(move->departure, &now);
    struct migration_report line = line_of(&move->out, DIRECTION_OUT, phases[now.phase]);
    line.blocked = clearance_blockers(move, volume, arena);
    if (!line.blocked.known)
        line.blocked = blockers_of(move->cell, volume, age_of(move, &move->out), arena);
    if (line.blocked.known)
        now.obstacle = line.blocked.text;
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
    line.text = report_text(arena, "moving to the cell '%s': %s%s%s", cell, text,
                            now.obstacle ? "; held up: " : "", now.obstacle ? now.obstacle : "");
    line.bytes = count_of(now.bytes);
    line.live_bytes = count_of(now.live_bytes);
    line.heard = count_of(now.heard);
    line.stalled = flag_of((waits || now.obstacle) && move_is_overdue(move, &move->out));
    return line;
}

static struct migration_report arriving_report(const struct move *move, struct arena *arena)
{
    struct migration_report line = line_of(&move->in, DIRECTION_IN, MOVE_IS_ARRIVING);
    bool silent = move->link && move_is_overdue(move, &move->in) &&
                  arrival_silence(link_arrival(move->link)) > MIGRATION_STALLED_NS;
    char text[600];
    snprintf(text, sizeof text, "%s the cell '%s'%s%.300s",
             migration_stands_by(&move->in) ? "a standby for" : "arriving from",
             move->in.other.name, silent ? ", which does not answer. " : "",
             silent ? link_trouble(move->link) : "");
    line.text = report_text(arena, "%s", text);
    line.stalled = flag_of(silent);
    return line;
}

static struct migration_report import_line(const struct migration *record, enum direction direction,
                                           struct migration_import import, bool stalled)
{
    struct migration_report line = line_of(record, direction, MOVE_IS_IMPORTING);
    line.stalled = flag_of(stalled);
    if (import.stage == IMPORT_COUNTED) {
        line.bytes = count_of(import.all_bytes - import.left_bytes);
        line.live_bytes = count_of(import.all_bytes);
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
static const char *remedy_for(enum import_obstacle obstacle, const char *name, const char *target,
                              struct arena *arena)
{
    if (obstacle == IMPORT_UNREADABLE)
        return report_text(arena,
                           "Bring back the old cell's nodes, disks and S3 stores. If the chunks "
                           "are lost, `scrub %s --files --snapshots` in the cell '%s' names the "
                           "files; deleting them and their snapshots ends the move.",
                           name, target);
    if (obstacle == IMPORT_NO_PLACE)
        return report_text(arena, "Start the nodes of the cell '%s', or add nodes or disks there.",
                           target);
    INVARIANT(obstacle == IMPORT_S3_FAILS);
    return report_text(arena, "Repair the S3 store of the cell '%s', or change 'cold' there.",
                       target);
}

static void add_obstacle(struct migration_report *line, struct arena *arena,
                         enum import_obstacle obstacle, const char *name, const char *target)
{
    static const char *const causes[IMPORT_OBSTACLES] = {
        [IMPORT_UNREADABLE] = "some cannot be read in the old cell",
        [IMPORT_NO_PLACE] = "too few nodes of the new cell answer and have space",
        [IMPORT_S3_FAILS] = "the new cell's S3 store fails"};
    if (obstacle == IMPORT_UNOBSTRUCTED)
        return;
    line->text = report_text(arena, "%s; held up: %s", line->text, causes[obstacle]);
    line->remedy = remedy_for(obstacle, name, target, arena);
    if (obstacle == IMPORT_UNREADABLE)
        line->loses = "the files and snapshots that you delete";
}

static struct migration_report lending_report(const struct move *move, struct arena *arena)
{
    struct departure_import now = departure_import(move->departure);
    struct migration_report line =
        import_line(&move->out, DIRECTION_OUT, now.last, now.idle_ns > MIGRATION_STALLED_NS);
    char left[LEFT_MAX];
    line.text = report_text(arena, "moved to the cell '%s', which %sstill needs %s from here",
                            move->out.other.name,
                            now.silent_ns > MIGRATION_STALLED_NS ? "does not answer, and " : "",
                            chunks_left(now.last, left));
    if (now.silent_ns <= MIGRATION_STALLED_NS) {
        add_obstacle(&line, arena, now.last.obstacle, move->out.name, move->out.other.name);
        return line;
    }
    line.loses = "with a rescue, the new cell's changes";
    line.remedy = report_text(
        arena,
        "Start the cell '%s' again, which loses nothing. A rescue here loses all changes made "
        "there, and that cell must never return with the volume. Only if it is permanently "
        "lost, or has deleted the volume: pactfs volume rescue %s --force",
        move->out.other.name, move->out.name);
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

static struct migration_report taken_back_report(const struct move *move, struct arena *arena)
{
    struct migration_report line = line_of(&move->in, DIRECTION_IN, MOVE_IS_DONE);
    line.taken_back = true;
    line.text = report_text(arena,
                            "the cell '%s' took the volume back with a rescue, and has "
                            "the files that are unreadable here",
                            move->in.other.name);
    line.remedy = report_text(arena,
                              "The two volumes diverge. Copy the changes made here to the "
                              "cell '%s', and then delete the volume here.",
                              move->in.other.name);
    return line;
}

static struct migration_report importing_report(const struct move *move, struct arena *arena)
{
    struct migration_import now = import_progress(move);
    bool silent = move_source_is_silent(move);
    struct migration_report line = import_line(&move->in, DIRECTION_IN, now, silent);
    char left[LEFT_MAX];
    line.text = report_text(arena, "importing %s from the cell '%s'%s", chunks_left(now, left),
                            move->in.other.name,
                            silent ? ", which does not answer; they cannot be read" : "");
    if (silent)
        line.remedy =
            report_text(arena,
                        "Start the cell '%s' again. If it is permanently lost, restore the "
                        "unreadable files from a backup; see: pactfs scrub %s --files",
                        move->in.other.name, move->in.name);
    else
        add_obstacle(&line, arena, now.obstacle, move->in.name, move->cell->file.name);
    return line;
}

/* Of the volume's last move into or out of this cell. */
struct migration_report move_report_of(const struct move *move, struct arena *arena)
{
    const struct migration *out = move_out(move), *in = move_in(move);
    if (move_arrives(move))
        return arriving_report(move, arena);
    if (out && out->state == MIGRATION_COPYING)
        return copying_report(move, arena);
    if (move_lends_chunks(move))
        return lending_report(move, arena);
    if (move_is_importing(move))
        return importing_report(move, arena);
    if (is_taken_back(move))
        return taken_back_report(move, arena);
    bool left = out && (!in || move_forwards(move) || move->out_revision > move->in_revision);
    const struct migration *record = left ? out : in;
    INVARIANT(record != NULL);
    bool unconfirmed = left && record->state == MIGRATION_DECIDED;
    bool cancelled = record->state == MIGRATION_CANCELLED;
    struct migration_report line = line_of(record, left ? DIRECTION_OUT : DIRECTION_IN,
                                           cancelled     ? MOVE_IS_CANCELLED
                                           : unconfirmed ? MOVE_IS_DECIDED
                                                         : MOVE_IS_DONE);
    line.text = report_text(arena, "%s %s the cell '%s'%s",
                            !cancelled                          ? "moved"
                            : record->purpose == MIGRATION_MOVE ? "cancelled move"
                                                                : "deleted standby",
                            left ? "to" : "from", record->other.name,
                            unconfirmed ? ", which has not confirmed that it serves" : "");
    line.stalled = flag_of(unconfirmed && move_is_overdue(move, record));
    return line;
}

json_t *move_json(const struct move *move)
{
    LOCAL_ARENA(arena);
    const struct migration_report report = move_report_of(move, &arena);
    return REPORT_WRITE(migration_report, &report);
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

void migration_report(const struct cell *cell, const struct cell_volume *volume,
                      struct arena *arena, struct volume_report *report)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    if (standby_is_shown(move) && !volume->record.deleted)
        report->standby = standby_report_of(move, arena);
    else if ((move_in(move) || move_out(move)) &&
             (view_is_away(&volume->view) || migration_departs(cell, volume) ||
              move_is_importing(move) || is_taken_back(move)))
        report->migration = move_report_of(move, arena);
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
