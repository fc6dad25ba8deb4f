/* SPDX-License-Identifier: MIT
 *
 * intercept.c: refuses the requests that name a volume which has left, is arriving, or must not
 * change while it moves.
 */
#include <stdio.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/chunks/returning.h"
#include "node/cell/migration/private.h"
#include "node/discovery/pointer.h"

#define RESCUE_MS 15000u

static bool is_request(const struct ask *ask, const char *name)
{
    return strcmp(ask->request, name) == 0;
}

/* Is the other cell known to be there, so that a rescue would make two that serve? Of a target's
 * nodes, only those with a replica can tell. */
static bool is_in_touch(const struct move *move)
{
    if (move_lends_chunks(move))
        return departure_import(move->departure).silent_ns <= MIGRATION_STALLED_NS;
    if (!move_arrives(move))
        return move->out.state == MIGRATION_DONE || !move_is_overdue(move, &move->out);
    return !move->link || !move_is_overdue(move, &move->in) ||
           arrival_silence(link_arrival(move->link)) <= MIGRATION_STALLED_NS;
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
    bool answers = move->link && !move_source_is_silent(move);
    uint32_t primary = volume->view.primary;
    if (volume->record.deleted || (!deletes && !sets_unsafe_contract(ask, volume)))
        return false;
    if (primary != ask->cell->file.node && node_alive(ask->cell, primary))
        ask_forward(ask, primary, RESCUE_MS);
    else if (deletes ? answers : move_is_importing(move))
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', so it cannot %s yet. "
                 "See: pactfs volume show %s",
                 name, source, deletes ? "be deleted" : "get this contract", name);
    else if (deletes && !json_get_true(ask->json, "force"))
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', which does not answer. "
                 "Start that cell. Only if it is permanently lost: pactfs volume delete %s --force",
                 name, source, name);
    else
        return false;
    return true;
}

/* A restricted client learns where a volume is only if it was granted that volume. */
static bool intercepts_restricted(struct ask *ask, const char *name, const struct move *move)
{
    const struct identity *client = access_asker(ask);
    if (!client || !(move_forwards(move) || move_arrives(move)) ||
        !access_granted(ask->cell, client, move->uuid))
        return false;
    refuse_elsewhere(ask, name, move);
    return true;
}

bool migration_intercepts(struct ask *ask, const char *name, const struct cell_volume *volume)
{
    const struct cell *cell = ask->cell;
    if (!cell->migration || is_request(ask, "volume-state") || ask->role < GATE_RESTRICTED)
        return false;
    if (!cell->migration->known && (!volume || volume->record.deleted) && cell->catalog->known) {
        ask_fail(ask, ERR_REGISTRY, "This node has not heard from its registry yet.");
        return true;
    }
    const struct move *move = move_named(cell, name, volume);
    bool forwards = move_forwards(move), arrives = move_arrives(move);
    if (ask->role == GATE_RESTRICTED)
        return intercepts_restricted(ask, name, move);
    if (arrives && is_request(ask, "grant-create")) /* restricted mounts need it to follow */
        return false;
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
