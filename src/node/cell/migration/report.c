/* SPDX-License-Identifier: MIT
 *
 * report.c: what a node says about a move between cells, and the requests that it refuses for one.
 *
 *     {"direction": "out" | "in", "cell": the other one, "phase", "text": a sentence, "ticket",
 *      "stalled"?, "bytes"?, "live_bytes"?, "replicas", "heard"?, "remedy"?: sentences,
 *      "loses"?: what its last resort costs, "taken_back"?}
 *
 * Phases: waiting, copying, draining, freezing, deciding, decided, done, cancelled; arriving.
 * With chunks, `importing` takes the place of `decided`, in both cells.
 */
#include <stdio.h>
#include <string.h>

#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/migration/private.h"
#include "node/cell/report.h"
#include "node/cell/volumes/host.h"
#include "node/discovery/pointer.h"

#define STALLED_NS (10000 * CELL_MS)
#define RESCUE_MS  15000u
#define LEFT_MAX   48u

static json_t *line_of(const struct migration *record, const char *direction, const char *phase)
{
    return json_pack("{s:s, s:s, s:s, s:o, s:o}", "direction", direction, "cell",
                     record->other.name, "phase", phase, "ticket", json_number(record->ticket),
                     "replicas", json_number(record->count));
}

static bool is_overdue(const struct move *move, const struct migration *record)
{
    return cell_wall(move->cell) - record->changed > (int64_t)STALLED_NS;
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
                        json_boolean((waits || now.obstacle) && is_overdue(move, &move->out)));
    return line;
}

static json_t *arriving_json(const struct move *move)
{
    json_t *line = line_of(&move->in, "in", "arriving");
    bool silent = move->link && is_overdue(move, &move->in) &&
                  arrival_silence(link_arrival(move->link)) > STALLED_NS;
    char text[600];
    snprintf(text, sizeof text, "arriving from the cell '%s'%s%.300s", move->in.other.name,
             silent ? ", which does not answer. " : "", silent ? link_trouble(move->link) : "");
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
    json_t *line = import_line(&move->out, "out", now.last, now.idle_ns > STALLED_NS);
    char left[LEFT_MAX];
    json_object_set_new(line, "text",
                        json_sprintf("moved to the cell '%s', which %sstill needs %s from here",
                                     move->out.other.name,
                                     now.silent_ns > STALLED_NS ? "is not heard, and " : "",
                                     chunks_left(now.last, left)));
    if (now.silent_ns <= STALLED_NS) {
        add_obstacle(line, now.last.obstacle, move->out.name, move->out.other.name);
        return line;
    }
    json_object_set_new(line, "loses", json_string("with a rescue, the new cell's changes"));
    json_object_set_new(
        line, "remedy",
        json_sprintf(
            "Start the cell '%s' again, which loses nothing. A rescue here loses all changes "
            "made there, and that cell must never return with the volume. Only if it is lost "
            "for good, or has deleted the volume: pactfs volume rescue %s --force",
            move->out.other.name, move->out.name));
    return line;
}

static bool is_importing(const struct move *move)
{
    return move_imports(move) && import_progress(move).stage != IMPORT_NONE;
}

static bool is_source_silent(const struct move *move)
{
    return move->link && arrival_silence(link_arrival(move->link)) > STALLED_NS;
}

static bool is_taken_back(const struct move *move)
{
    return move_in(move) && move->in.taken_back && move->in_revision > move->out_revision;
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
    bool silent = is_source_silent(move);
    json_t *line = import_line(&move->in, "in", now, silent);
    char left[LEFT_MAX];
    json_object_set_new(line, "text",
                        json_sprintf("importing %s from the cell '%s'%s", chunks_left(now, left),
                                     move->in.other.name,
                                     silent ? ", which does not answer; they cannot be read" : ""));
    if (silent)
        json_object_set_new(
            line, "remedy",
            json_sprintf("Start the cell '%s' again. If it is lost for good, restore the "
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
    if (is_importing(move))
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
        json_sprintf("%s %s the cell '%s'%s", cancelled ? "cancelled move" : "moved",
                     left ? "to" : "from", record->other.name,
                     unconfirmed ? ", which has not confirmed that it serves" : ""));
    json_object_set_new(line, "stalled", json_boolean(unconfirmed && is_overdue(move, record)));
    return line;
}

void migration_report(const struct cell *cell, const struct cell_volume *volume, json_t *line)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    if ((move_in(move) || move_out(move)) &&
        (view_is_away(&volume->view) || migration_departs(cell, volume) || is_importing(move) ||
         is_taken_back(move)))
        json_object_set_new(line, "migration", move_json(move));
    if (!view_is_away(&volume->view))
        return;
    json_object_set_new(line, "elsewhere", json_true());
    json_object_set_new(line, "view", json_null()); /* its member is no node */
    if (volume->host && volume->host->arrival) {    /* for a rescue */
        json_object_set_new(line, "whole", json_boolean(arrival_is_whole(volume->host->arrival)));
        json_object_set_new(line, "last", report_stamp(store_last_stamp(volume->host->store)));
    }
}

void migration_names(const struct cell *cell, json_t *names)
{
    for (const struct move *move = cell->migration->moves; move; move = move->next) {
        const struct cell_volume *volume = volume_named(cell, move->out.name);
        if (move_forwards(move) && move_named(cell, move->out.name, volume) == move &&
            move->out.mount != MOUNT_EXPLICIT && move->out.mount <= MOUNT_BOOT)
            json_object_set_new(names, move->out.name,
                                json_string(contract_mount_name(move->out.mount)));
    }
}

/* --- refusals --- */

static bool is_request(const struct ask *ask, const char *name)
{
    return strcmp(ask->request, name) == 0;
}

/* Is the other cell known to be there, so that a rescue would make two that serve? Of a target's
 * nodes, only those with a replica can tell. */
static bool is_in_touch(const struct move *move)
{
    if (move_lends_chunks(move))
        return departure_import(move->departure).silent_ns <= STALLED_NS;
    if (!move_arrives(move))
        return move->out.state == MIGRATION_DONE || !is_overdue(move, &move->out);
    return !move->link || !is_overdue(move, &move->in) ||
           arrival_silence(link_arrival(move->link)) <= STALLED_NS;
}

static uint32_t running_replica(const struct move *move)
{
    uint32_t at = 0;
    while (at + 1 < move->in.count && !node_alive(move->cell, move->in.replicas[at]))
        at++;
    return move->in.replicas[at];
}

static void refuse_elsewhere(struct ask *ask, const char *name, const struct move *move)
{
    json_t *state = move_in(move) || move_out(move) ? move_json(move) : NULL;
    char text[1024];
    if (move_arrives(move))
        snprintf(text, sizeof text, "The volume '%s' is not here yet: it is %s", move->in.name,
                 json_get_string(state, "text"));
    else if (move_forwards(move) && json_object_get(state, "remedy"))
        snprintf(text, sizeof text, "The volume '%s' has %s. %s", move->out.name,
                 json_get_string(state, "text"), json_get_string(state, "remedy"));
    else if (move_forwards(move))
        snprintf(text, sizeof text, "The volume '%s' has %s. See: pactfs where %s", move->out.name,
                 json_get_string(state, "text"), move->out.name);
    else
        snprintf(text, sizeof text, "The volume '%s' is in another cell.", name);
    /* Clients take NO_VOLUME for final, and fail their programs' calls. */
    json_t *answer = json_refusal(ERR_MOVED, text);
    json_object_set_new(answer, "migration", state ? state : json_object());
    if (move_forwards(move))
        json_object_set_new(answer, "moved", pointer_json(&move->out.other));
    ask_finish(ask, answer);
}

/* A target that imports has acknowledged writes, so its silence alone does not permit a rescue. */
static bool may_rescue(const struct ask *ask, const struct move *move)
{
    return !is_in_touch(move) && (!move_lends_chunks(move) || json_get_true(ask->json, "force"));
}

/* MN3 */
static bool may_purge(const struct move *move, const struct cell_volume *volume)
{
    return volume && volume->record.deleted && move->out.state == MIGRATION_DONE &&
           !move_arrives(move);
}

static bool sets_unsafe_contract(const struct ask *ask, const struct cell_volume *volume)
{
    const char *text = json_get_string(ask->json, "contract");
    struct contract after;
    struct contract_fault fault;
    return is_request(ask, "volume-set") && text &&
           contract_parse(bytes_from(text), &after, &fault) == OK &&
           ((after.data != DATA_CHUNKS && !cell_returns(volume)) || migration_refuses(&after));
}

/* A deleted volume would never release the source. The primary knows best how the import stands. */
static bool import_intercepts(struct ask *ask, const struct move *move,
                              const struct cell_volume *volume)
{
    const char *name = volume->record.name, *source = move->in.other.name;
    bool deletes = is_request(ask, "volume-delete");
    bool answers = move->link && !is_source_silent(move);
    uint32_t primary = volume->view.primary;
    if (volume->record.deleted || (!deletes && !sets_unsafe_contract(ask, volume)))
        return false;
    if (primary != ask->cell->file.node && node_alive(ask->cell, primary))
        ask_forward(ask, primary, RESCUE_MS);
    else if (deletes ? answers : is_importing(move))
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', so it cannot %s yet. "
                 "See: pactfs volume show %s",
                 name, source, deletes ? "be deleted" : "get this contract", name);
    else if (deletes && !json_get_true(ask->json, "force"))
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', which is not heard. "
                 "Start that cell. Only if it is lost for good: pactfs volume delete %s --force",
                 name, source, name);
    else
        return false;
    return true;
}

bool migration_intercepts(struct ask *ask, const char *name, const struct cell_volume *volume)
{
    const struct cell *cell = ask->cell;
    if (!cell->migration || is_request(ask, "volume-state") || ask->role == GATE_GUEST)
        return false;
    if (!cell->migration->known && (!volume || volume->record.deleted) && cell->volumes_known) {
        ask_fail(ask, ERR_REGISTRY, "This node has not heard from its registry yet.");
        return true;
    }
    const struct move *move = move_named(cell, name, volume);
    bool forwards = move_forwards(move), arrives = move_arrives(move);
    if ((forwards || arrives) && is_request(ask, "volume-rescue") && may_rescue(ask, move))
        return false;
    if (forwards && is_request(ask, "volume-purge") && may_purge(move, volume))
        return false;
    if (arrives && is_request(ask, "volume-rescue") && !move->link && volume) {
        ask_forward(ask, running_replica(move), RESCUE_MS);
        return true;
    }
    if (forwards || arrives || (volume && view_is_away(&volume->view))) {
        refuse_elsewhere(ask, name, move);
        return true;
    }
    if (volume && move_imports(move) && import_intercepts(ask, move, volume))
        return true;
    if (!volume || !migration_departs(cell, volume) ||
        !(is_request(ask, "volume-set") || is_request(ask, "volume-delete") ||
          is_request(ask, "volume-relocate") || is_request(ask, "migration-offer") ||
          is_request(ask, "migration-begin")))
        return false;
    ask_fail(ask, ERR_BUSY,
             "The volume '%s' is moving to the cell '%s'. Wait for that, or: pactfs volume move %s "
             "--cancel",
             volume->record.name, move->out.other.name, volume->record.name);
    return true;
}
