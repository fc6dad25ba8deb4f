/* SPDX-License-Identifier: MIT
 *
 * settings.c: what a standby copies beside the log. Its anchor asks a node of the source over the
 * link, and records the answer in its own registry:
 *
 *     {"contract", "labels", "credentials": {"nodes", and with a renewal all of MIGRATION_LINK},
 *      "reason"?: what a promotion waits for, in sentences}
 *
 * Invariants
 *   SS1  An answer has every command that had finished in the source when the question was sent.
 *   SS2  An answer never replaces the settings of a later one, whichever node has recorded those.
 */
#include <stdlib.h>
#include <string.h>

#include "core/cell/barrier.h"
#include "core/cell/places.h"
#include "io/json.h"
#include "node/cell/labels/labels.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/migration/private.h"
#include "node/cell/waits.h"

#define ASKS_SETTINGS  "{\"request\":\"standby-settings\"}"
#define ASKS_RENEWAL   "{\"request\":\"standby-renewal\"}"
#define ASK_NS         (5000 * CELL_MS)
#define ANSWERING_MOST 16u

static bool is_text(struct bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.data, text, bytes.len) == 0;
}

/* --- the source --- */

/* NULL: this node cannot give them. */
static json_t *credentials_for(const struct move *move, bool renews)
{
    struct store_error why;
    if (!renews)
        return json_pack("{s:o}", "nodes", cell_nodes_json(&move->cell->file));
    return certificate_authority(move->cell) ? move_credentials(move->cell, &move->out, &why)
                                             : NULL;
}

struct question {
    struct barrier barrier; /* first */
    struct move *move;
    uint32_t from;
    uint64_t serial, certificate;
    bool renews;
};

static void send_settings(const struct question *question)
{
    const struct move *move = question->move;
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    if (!volume || !migration_stands_by(&move->out) || move->out.serial != question->certificate)
        return;
    json_t *credentials = credentials_for(move, question->renews);
    const struct cell_wait *wait =
        waits_of_volume(&move->cell->plane, volume, CONTROLLER_PROMOTION);
    const bool is_held = wait && waits_age_ns(&move->cell->plane, wait) >= WAITS_SHOWN_NS;
    if (credentials)
        move_answer(move, question->from, question->serial,
                    json_pack("{s:s%, s:s, s:o, s:o*}", "contract", volume->record.contract.data,
                              volume->record.contract.len, "labels",
                              labels_of_volume(move->cell, volume), "credentials", credentials,
                              "reason", is_held ? wait_sentences(move->cell, wait) : NULL));
}

static void barrier_passed(struct barrier *barrier, enum err err)
{
    struct question *question = (struct question *)barrier;
    INVARIANT(question->move->settings.answering > 0);
    question->move->settings.answering--;
    if (err == OK && !question->move->cell->stopping) /* SS1 */
        send_settings(question);
    free(question);
}

bool settings_answer(struct move *move, uint32_t from, const struct message *message)
{
    INVARIANT(migration_stands_by(&move->out)); /* MN2 */
    if (message->kind != MESSAGE_CALL)
        return false;
    const bool renews = is_text(message->call.text, ASKS_RENEWAL);
    if (!renews && !is_text(message->call.text, ASKS_SETTINGS))
        return false;
    if (move->settings.answering == ANSWERING_MOST || move->cell->stopping)
        return true; /* the standby asks again */
    struct question *question = zalloc(sizeof *question);
    *question = (struct question){
        .barrier = {.plane = &move->cell->plane, .timeout_ns = ASK_NS, .done = barrier_passed},
        .move = move,
        .from = from,
        .serial = message->serial,
        .certificate = move->out.serial,
        .renews = renews};
    move->settings.answering++;
    barrier_begin(&question->barrier);
    return true;
}

/* --- the standby --- */

void settings_ask(struct move *move)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    move->settings.asked_ns = cell_now(move->cell);
    if (volume && volume->revision != move->settings.revision) {
        move->settings.revision = volume->revision;
        move->settings.since_ns = move->settings.asked_ns;
    }
    link_call(move->link, move->settings.asked_ns, ASKS_SETTINGS);
}

void settings_ask_all(struct move *move)
{
    link_call_all(move->link, move->settings.asked_ns, ASKS_SETTINGS);
}

void settings_tick(struct move *move)
{
    INVARIANT(move->link && migration_stands_by(&move->in));
    if ((move->in.anchor.node && move->in.anchor.node != move->cell->file.node) ||
        cell_now(move->cell) - move->settings.asked_ns < ASK_NS)
        return;
    settings_ask(move);
    if (link_expires_soon(move->link)) /* only some nodes can sign */
        link_call_all(move->link, move->settings.asked_ns, ASKS_RENEWAL);
}

struct adoption {
    struct transfer_command command; /* first */
    struct move *move;
    json_t *answer;
    char *credentials;
};

static void adopted(struct edit *edit, enum err err)
{
    struct adoption *adoption = (struct adoption *)edit;
    (void)err; /* the next answer shows what is left to do */
    adoption->move->settings.adopting = false;
    json_decref(adoption->answer);
    free(adoption->credentials);
    free(adoption);
}

static void adopt(struct move *move, json_t *answer, const struct contract *contract)
{
    struct adoption *adoption =
        transfer_command_new(sizeof *adoption, &move->cell->plane, TRANSFER_ADOPT, adopted);
    struct transfer_command *command = &adoption->command;
    adoption->move = move;
    adoption->answer = json_incref(answer);
    adoption->credentials =
        allocated(json_dumps(json_object_get(answer, "credentials"), JSON_COMPACT));
    command->record = move->in;
    command->revision = move->settings.revision; /* SS2 */
    command->offer.contract = *contract;
    command->offer.volume.contract = bytes_from(json_get_string(answer, "contract"));
    command->labels = json_get_string(answer, "labels");
    command->credentials = adoption->credentials;
    move->settings.adopting = true;
    edit_as_command(&command->edit, "the source of a standby", NULL);
    edit_begin(&command->edit);
}

/* A contract can name nodes, or keys, that this cell does not know. */
static bool can_serve(const struct move *move, const char *text, struct contract *out)
{
    struct contract_fault fault;
    return contract_parse(bytes_from(text), out, &fault) == OK && !standby_refuses(out) &&
           places_sound(move->cell->catalog, out, &(struct placement_on){.count = 0}, NULL) == OK;
}

/* SS2. Each adoption rewrites the volume's record. */
static bool is_current(const struct move *move, const struct cell_volume *volume, uint64_t serial)
{
    return volume->revision == move->settings.revision && serial >= move->settings.since_ns &&
           serial <= move->settings.asked_ns;
}

void settings_take(struct move *move, uint64_t serial, json_t *answer)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    const char *labels = json_get_string(answer, "labels");
    json_t *credentials = json_object_get(answer, "credentials");
    struct contract contract;
    if (json_get_string(answer, "reason")) {
        err_say(&move->promotion.reason, OK, "%s", json_get_string(answer, "reason"));
        move->promotion.told_ns = cell_now(move->cell);
    }
    if (!volume || !volume->sound || !labels || !json_get_string(answer, "contract") ||
        !migration_stands_by(&move->in) || move->settings.adopting || move->cell->stopping ||
        !is_current(move, volume, serial) ||
        json_object_update_missing(credentials, move->credentials) != 0)
        return;
    move->settings.since_ns = serial;
    move->settings.refused = !can_serve(move, json_get_string(answer, "contract"), &contract);
    if (move->settings.refused) {
        const struct bytes own = volume->record.contract;
        json_object_set_new(answer, "contract", json_stringn((const char *)own.data, own.len));
        contract = volume->contract;
    }
    if (is_text(volume->record.contract, json_get_string(answer, "contract")) &&
        strcmp(labels, labels_of_volume(move->cell, volume)) == 0 &&
        json_equal(credentials, move->credentials))
        move->settings.agreed_ns = serial;
    else
        adopt(move, answer, &contract);
}
