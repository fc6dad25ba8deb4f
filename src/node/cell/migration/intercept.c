/* SPDX-License-Identifier: MIT
 *
 * intercept.c: refuses the requests that name a volume which has left, is arriving, or must not
 * change while it moves.
 */
#include <stdio.h>
#include <string.h>

#include "core/contract/traits.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/migration/private.h"
#include "node/discovery/pointer.h"

#define RESCUE_MS 15000u

static bool is_request(const struct ask *ask, const char *name)
{
    return strcmp(ask->request, name) == 0;
}

static enum transfer_intent intent_of(const struct ask *ask)
{
    static const struct {
        const char *request;
        enum transfer_intent intent;
    } intents[] = {{"grant-create", INTENT_GRANT},     {"volume-rescue", INTENT_RESCUE},
                   {"volume-purge", INTENT_PURGE},     {"volume-delete", INTENT_DELETE},
                   {"volume-set", INTENT_SET},         {"volume-relocate", INTENT_MOVE},
                   {"migration-offer", INTENT_EXPORT}, {"migration-begin", INTENT_EXPORT}};
    for (size_t i = 0; i < sizeof intents / sizeof *intents; i++)
        if (is_request(ask, intents[i].request))
            return intents[i].intent;
    return INTENT_OTHER;
}

/* A promoted cell reports at each heartbeat, which the contract can make rare. */
static bool target_is_silent(const struct move *move, const struct cell_volume *volume)
{
    const bool is_former = move_role(move) == STANDBY_FORMER && volume && volume->sound;
    const uint64_t pause = is_former ? contract_timing(&volume->contract).heartbeat : 0;
    return (is_former || move_lends_chunks(move)) &&
           departure_import(move->departure).silent_ns > MIGRATION_STALLED_NS + pause;
}

static enum transfer_verdict judge(const struct ask *ask, const struct move *move,
                                   const struct cell_volume *volume)
{
    const struct transfer t = move_records(move);
    struct transfer_request request = {.intent = intent_of(ask),
                                       .forced = json_get_true(ask->json, "force"),
                                       .contract = json_get_string(ask->json, "contract")};
    if (move) {
        request.linked = move->link != NULL;
        request.source_silent = move_source_is_silent(move);
        request.target_silent = target_is_silent(move, volume);
        request.importing = request.intent == INTENT_SET && move_is_importing(move);
    }
    return transfer_gate(&ask->cell->plane, &t, volume, &request);
}

static void refuse_elsewhere(struct ask *ask, const char *name, const struct move *move)
{
    LOCAL_ARENA(arena);
    const struct migration_report state = move_in(move) || move_out(move)
                                              ? move_report_of(move, &arena)
                                              : (struct migration_report){.cell = "", .text = ""};
    char text[1024];
    if (move_role(move) == STANDBY_TARGET || move_role(move) == STANDBY_FORMER)
        snprintf(text, sizeof text,
                 "The volume '%s' is served by the cell '%s', and this cell %s. See: pactfs "
                 "standby show %s",
                 name, state.cell, move_arrives(move) ? "has its standby" : "has stopped", name);
    else if (move_arrives(move))
        snprintf(text, sizeof text, "The volume '%s' is not here yet: it is %s", move->in.name,
                 state.text);
    else if (move_forwards(move) && state.remedy)
        snprintf(text, sizeof text, "The volume '%s' has %s. %s", move->out.name, state.text,
                 state.remedy);
    else if (move_forwards(move))
        snprintf(text, sizeof text, "The volume '%s' has %s. See: pactfs where %s", move->out.name,
                 state.text, move->out.name);
    else
        snprintf(text, sizeof text, "The volume '%s' is in another cell.", name);
    /* Clients take NO_VOLUME for final, and fail their programs' calls. */
    json_t *answer = json_refusal(ERR_MOVED, text);
    json_object_set_new(answer, "migration",
                        state.known ? REPORT_WRITE(migration_report, &state) : json_object());
    if (move_forwards(move)) {
        const struct ring_location pointer = partner_location(ask->cell->catalog, &move->out);
        json_object_set_new(answer, "moved", pointer_json(&pointer));
    }
    if (move_forwards(move) && move->out.forced)
        json_object_set_new(answer, "promoted_by_force", json_true());
    ask_finish(ask, answer);
}

static void carry_out(struct ask *ask, enum transfer_verdict verdict, const struct move *move,
                      const struct cell_volume *volume)
{
    INVARIANT(move && volume);
    const char *name = volume->record.name, *source = move->in.other.name;
    const struct transfer t = move_records(move);
    struct store_error why;
    if (verdict == TRANSFER_HAS_STANDBY)
        ask_fail(ask, transfer_has_standby(&t, &why), "%s", why.text);
    else if (verdict == TRANSFER_ASK_REPLICA)
        ask_forward(ask, move_running_replica(move), RESCUE_MS);
    else if (verdict == TRANSFER_ASK_PRIMARY)
        ask_forward(ask, volume->view.primary, RESCUE_MS);
    else if (verdict == TRANSFER_PROMOTED_ANSWERS)
        ask_fail(ask, ERR_BUSY,
                 "The cell '%s' serves '%s', and has not been silent for ten seconds. A rescue "
                 "here is only for its permanent loss. See: pactfs standby show %s",
                 move->out.other.name, name, name);
    else if (verdict == TRANSFER_IMPORTING)
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', so it cannot %s yet. "
                 "See: pactfs volume show %s",
                 name, source, intent_of(ask) == INTENT_DELETE ? "be deleted" : "get this contract",
                 name);
    else if (verdict == TRANSFER_NEEDS_FORCE)
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' still imports chunks from the cell '%s', which does not answer. "
                 "Start that cell. Only if it is permanently lost: pactfs volume delete %s --force",
                 name, source, name);
    else
        ask_fail(ask, ERR_BUSY,
                 "The volume '%s' is moving to the cell '%s'. Wait for that, or: pactfs volume "
                 "move %s --cancel",
                 name, move->out.other.name, name);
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
    if (ask->role == GATE_RESTRICTED)
        return intercepts_restricted(ask, name, move);
    enum transfer_verdict verdict = judge(ask, move, volume);
    if (verdict == TRANSFER_ELSEWHERE)
        refuse_elsewhere(ask, name, move);
    else if (verdict != TRANSFER_PASSES)
        carry_out(ask, verdict, move, volume);
    return verdict != TRANSFER_PASSES;
}
