/* SPDX-License-Identifier: MIT
 *
 * target.c: the requests in the cell that receives a volume; see migration.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/registry/invitation.h"
#include "io/json.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/migration/private.h"
#include "node/discovery/pointer.h"
#include "node/discovery/ring_peer.h"

void migration_code_digest(const uint8_t secret[16], char out[65])
{
    uint8_t text[sizeof MIGRATION_CODE_PREFIX + INVITATION_SECRET];
    memcpy(text, MIGRATION_CODE_PREFIX, sizeof MIGRATION_CODE_PREFIX);
    memcpy(text + sizeof MIGRATION_CODE_PREFIX, secret, INVITATION_SECRET);
    certificate_digest(text, sizeof text, out);
}

/* --- admitting --- */

struct admission {
    struct transfer_command command; /* first */
    struct ask *ask;
    const json_t *offer;
    struct registry_read read;
    struct arena arena;
    uint8_t secret[INVITATION_SECRET];
};

static void answer(struct admission *admission, enum err err)
{
    if (err == OK) {
        journal("volume %s: it begins to arrive from the cell '%s'", admission->command.record.name,
                admission->command.record.other.name);
        ask_done(admission->ask);
    } else if (admission->ask) {
        move_fail(admission->ask, &admission->command, err);
    }
    arena_free(&admission->arena);
    free(admission);
}

/* The caller is in the other cell, so a refusal names this one. */
static void admitted(struct edit *edit, enum err err)
{
    struct admission *admission = (struct admission *)edit;
    const struct store_error why = admission->command.why;
    bool name_taken =
        err == ERR_EXIST && !volume_of(edit->cell, admission->command.record.other.subject);
    if (why.text[0])
        err_say(&admission->command.why, err, "In the cell '%s': %.400s%s", edit->cell->file.name,
                why.text, name_taken ? " Rename one of them: pactfs volume rename OLD NEW" : "");
    answer(admission, err);
}

/* The request has been answered otherwise. */
static void drop(struct admission *admission)
{
    admission->ask = NULL;
    answer(admission, ERR_FAILED);
}

static enum err read_offer(struct admission *admission)
{
    struct contract_fault fault;
    const json_t *hex = json_object_get(admission->offer, "record");
    size_t size = json_string_length(hex) / 2 + 1;
    struct bytes value = ring_unhex(hex, arena_alloc(&admission->arena, size), size);
    struct ring_location *source = &admission->command.record.other;
    if (!value.data ||
        record_decode_volume(value, &admission->arena, &admission->command.offer.volume) != OK ||
        !pointer_read(json_object_get(admission->offer, "source"), source) ||
        memcmp(source->subject, admission->command.offer.volume.identity.uuid, 16) != 0 ||
        json_get_integer(admission->offer, "view") <= 0)
        return err_say(&admission->command.why, ERR_USAGE,
                       "The request does not describe a volume.");
    if (contract_parse(admission->command.offer.volume.contract, &admission->command.offer.contract,
                       &fault) != OK ||
        (admission->command.record.purpose == MIGRATION_STANDBY
             ? standby_refuses
             : migration_refuses)(&admission->command.offer.contract))
        return err_say(&admission->command.why, ERR_NOTSUP,
                       "The cell '%s' cannot take a volume with this contract; upgrade it.",
                       admission->ask->cell->file.name);
    memcpy(admission->command.record.name, admission->command.offer.volume.name,
           sizeof admission->command.record.name);
    admission->command.offer.bytes = (uint64_t)json_get_integer(admission->offer, "bytes");
    if (memcmp(source->cell, admission->ask->cell->file.uuid, sizeof source->cell) == 0)
        return err_say(&admission->command.why, ERR_USAGE,
                       "In the cell '%s': The code is from the cell that has the volume. Run "
                       "pactfs invite --volume in the new cell.",
                       admission->ask->cell->file.name);
    return OK;
}

static void answer_check(struct admission *admission)
{
    const struct migration *plan = &admission->command.record;
    struct ring_location here;
    enum err err = transfer_plan(&admission->command);
    if (err != OK) {
        admitted(&admission->command.edit, err);
        return;
    }
    if (move_here(admission->ask, plan->other.subject, &here)) {
        json_t *replicas = json_array();
        for (uint32_t i = 0; i < plan->count; i++)
            json_array_append_new(replicas, json_number(plan->replicas[i]));
        import_answer_if_fits(admission->ask, &admission->command.offer.contract,
                              json_pack("{s:b, s:o, s:o, s:O*}", "ok", 1, "target",
                                        pointer_json(&here), "replicas", replicas, "standby",
                                        json_object_get(admission->ask->json, "standby")));
    }
    drop(admission);
}

static enum err read_move(struct admission *admission)
{
    json_t *json = admission->ask->json;
    struct migration *record = &admission->command.record;
    json_object_set(json, "source", json_object_get(admission->offer, "source"));
    record->ticket = (uint64_t)json_get_integer(json, "ticket");
    record->serial = (uint64_t)json_get_integer(json_object_get(json, "credentials"), "serial");
    const char *secret = json_get_string(json, "return_secret");
    if (!record->ticket || !record->serial ||
        (secret && !record_uuid(secret, record->return_secret)) ||
        !move_read(json, "source", record))
        return err_say(&admission->command.why, ERR_USAGE, "The request describes no move.");
    char *text = allocated(json_dumps(json_object_get(json, "credentials"), JSON_COMPACT));
    admission->command.credentials = arena_copy(&admission->arena, text, strlen(text));
    free(text);
    return OK;
}

static enum err check_code(struct admission *admission, const struct registry_read *read)
{
    const struct cell *cell = admission->ask->cell;
    struct record_invite invite;
    if (read->err != OK)
        return ERR_REGISTRY;
    if (read->count != 1 || record_decode_invite(read->items[0].value, &invite) != OK ||
        !invite_is_current(&cell->plane, &invite))
        return err_say(&admission->command.why, ERR_PERM,
                       "The code is not known in its cell, or has expired. Get another there: "
                       "pactfs invite --volume");
    if (invite.used)
        return err_say(&admission->command.why, ERR_PERM,
                       "The code was used already, and admits only one volume. Get another in the "
                       "cell '%s': pactfs invite --volume",
                       cell->file.name);
    return OK;
}

static enum err check_return(struct admission *admission)
{
    const struct cell *cell = admission->ask->cell;
    struct ring_location source;
    struct transfer t = {.out_revision = 0};
    if (!cell->catalog->known)
        return ERR_REGISTRY;
    if (pointer_read(json_object_get(admission->offer, "source"), &source))
        t = transfer_of(cell->catalog, source.subject);
    admission->command.return_secret = admission->secret;
    return transfer_check_return(&t, admission->secret, &admission->command.why);
}

/* `err`: of the check of the secret. */
static void admit(struct admission *admission, enum err err)
{
    bool checks = json_get_true(admission->ask->json, "check"); /* MN1 */
    if (err == OK && !move_possible(admission->ask)) {
        drop(admission);
        return;
    }
    if (err == OK)
        err = read_offer(admission);
    if (err == OK && !checks)
        err = read_move(admission);
    if (err != OK)
        answer(admission, err);
    else if (checks)
        answer_check(admission);
    else
        edit_begin(&admission->command.edit);
}

static void code_read(struct registry_read *read)
{
    admit(read->ctx, check_code(read->ctx, read));
}

void request_volume_admit(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const char *text = json_get_string(ask->json, "secret");
    uint8_t secret[INVITATION_SECRET];
    char digest[65];
    if (!text || !record_uuid(text, secret)) {
        ask_fail(ask, ERR_USAGE, "The request has no 'secret'.");
        return;
    }
    struct admission *admission = move_command(sizeof *admission, ask, TRANSFER_ADMIT, admitted);
    admission->ask = ask;
    admission->offer = json_object_get(ask->json, "offer");
    arena_init(&admission->arena);
    admission->command.record.purpose = move_purpose(ask->json);
    memcpy(admission->secret, secret, sizeof secret);
    if (json_get_true(ask->json, "returns")) {
        admit(admission, check_return(admission));
        return;
    }
    migration_code_digest(secret, digest);
    admission->read = (struct registry_read){
        .key = record_key_text(admission->command.invitation, "invite", digest),
        .done = code_read,
        .ctx = admission};
    cell->registry->ops->read(cell->registry, &admission->read);
}
