/* SPDX-License-Identifier: MIT
 *
 * target.c: the requests in the cell that receives a volume; see migration.h.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/admit.h"
#include "core/cell/presence.h"
#include "core/registry/invitation.h"
#include "io/json.h"
#include "node/cell/commands.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/migration/private.h"
#include "node/cell/s3/s3.h"
#include "node/discovery/pointer.h"
#include "node/discovery/ring_peer.h"

#define VIEWS_UNSEEN (UINT64_C(1) << 20) /* more than other cells have made */

void migration_code_digest(const uint8_t secret[16], char out[65])
{
    uint8_t text[sizeof MIGRATION_CODE_PREFIX + INVITATION_SECRET];
    memcpy(text, MIGRATION_CODE_PREFIX, sizeof MIGRATION_CODE_PREFIX);
    memcpy(text + sizeof MIGRATION_CODE_PREFIX, secret, INVITATION_SECRET);
    certificate_digest(text, sizeof text, out);
}

/* --- admitting --- */

struct admission {
    struct edit edit; /* first */
    struct ask *ask;
    const json_t *offer;
    struct registry_read read;
    char key[REGISTRY_KEY_MAX + 1]; /* of the invitation */
    struct record_invite invite;
    uint64_t invite_revision;
    struct arena arena;
    struct record_volume volume;
    struct contract contract;
    struct migration record;
    struct store_error why;
};

static void admitted(struct edit *edit, enum err err)
{
    struct admission *admission = (struct admission *)edit;
    if (err == OK) {
        journal("volume %s: it begins to arrive from the cell '%s'", admission->record.name,
                admission->record.other.name);
        ask_done(admission->ask);
    } else if (admission->why.text[0]) {
        ask_fail(admission->ask, err, "%s", admission->why.text);
    } else if (admission->ask) {
        ask_fail_registry(admission->ask, err);
    }
    arena_free(&admission->arena);
    free(admission);
}

/* The request has been answered otherwise. */
static void drop(struct admission *admission)
{
    admission->ask = NULL;
    admitted(&admission->edit, ERR_FAILED);
}

static enum err read_offer(struct admission *admission)
{
    struct contract_fault fault;
    const json_t *hex = json_object_get(admission->offer, "record");
    size_t size = json_string_length(hex) / 2 + 1;
    struct bytes value = ring_unhex(hex, arena_alloc(&admission->arena, size), size);
    struct ring_location *source = &admission->record.other;
    if (!value.data || record_decode_volume(value, &admission->arena, &admission->volume) != OK ||
        !pointer_read(json_object_get(admission->offer, "source"), source) ||
        memcmp(source->subject, admission->volume.identity.uuid, 16) != 0 ||
        json_get_integer(admission->offer, "view") <= 0)
        return err_say(&admission->why, ERR_USAGE, "The request does not describe a volume.");
    if (contract_parse(admission->volume.contract, &admission->contract, &fault) != OK ||
        migration_refuses(&admission->contract))
        return err_say(&admission->why, ERR_NOTSUP,
                       "The cell '%s' cannot take a volume with this contract; upgrade it.",
                       admission->edit.cell->file.name);
    memcpy(admission->record.name, admission->volume.name, sizeof admission->record.name);
    return OK;
}

/* What only a volume with a past has to pass. `edit` NULL: nothing is to change. */
static enum err check_history(struct admission *admission, struct edit *edit,
                              struct store_error *why)
{
    struct cell *cell = admission->edit.cell;
    const uint8_t *uuid = admission->volume.identity.uuid;
    const char *name = admission->volume.name;
    const struct cell_volume *same = volume_of(cell, uuid);
    if (memcmp(admission->record.other.cell, cell->file.uuid, sizeof cell->file.uuid) == 0)
        return err_say(why, ERR_USAGE,
                       "The code is from the cell that has the volume. Run pactfs invite --volume "
                       "in the new cell.");
    if (move_arrives(move_of(cell, uuid)))
        return err_say(why, ERR_BUSY,
                       "An earlier move of '%s' has not ended. Try again shortly, or see there: "
                       "pactfs volume show %s",
                       name, name);
    if (same && same->revision && !view_is_away(&same->view))
        return err_say(why, ERR_EXIST,
                       "This volume exists there too, as '%s', after a rescue. Delete and purge "
                       "it there first.",
                       same->record.name);
    if (cell_s3_purges(cell, edit, uuid))
        return err_say(why, ERR_BUSY,
                       "The volume's earlier S3 objects are still being deleted. Try again later.");
    return admission->contract.data == DATA_CHUNKS
               ? places_all_have(cell->catalog, WIRE_FEATURE_CHUNK_IMPORT, why)
               : OK;
}

/* A move never lowers the number of replicas. `edit` as above. */
static enum err check_volume(struct admission *admission, struct edit *edit, struct view *chosen)
{
    struct cell *cell = admission->edit.cell;
    const struct applicant applicant = {.name = admission->volume.name,
                                        .uuid = admission->volume.identity.uuid,
                                        .contract = &admission->contract,
                                        .on = &(struct placement_on){.count = 0},
                                        .bytes =
                                            (uint64_t)json_get_integer(admission->offer, "bytes"),
                                        .needs_all_replicas = true};
    struct placement_on replicas;
    struct store_error why;
    enum err err = check_history(admission, edit, &why);
    if (err == OK)
        err = admit_volume(&cell->plane, &applicant, &replicas, &why);
    if (err != OK)
        return err_say(&admission->why, err, "In the cell '%s': %.400s%s", cell->file.name,
                       why.text,
                       err == ERR_EXIST && !volume_of(cell, applicant.uuid)
                           ? " Rename one of them: pactfs volume rename OLD NEW"
                           : "");
    for (uint32_t i = 0; i < replicas.count; i++)
        view_add(chosen, replicas.nodes[i]); /* sorts them */
    return OK;
}

static void answer_check(struct admission *admission, const struct view *chosen)
{
    struct ring_location here;
    if (move_here(admission->ask, admission->volume.identity.uuid, &here)) {
        json_t *replicas = json_array();
        for (uint32_t i = 0; i < chosen->count; i++)
            json_array_append_new(replicas, json_number(chosen->members[i]));
        import_answer_if_fits(admission->ask, &admission->contract,
                              json_pack("{s:b, s:o, s:o}", "ok", 1, "target", pointer_json(&here),
                                        "replicas", replicas));
    }
    drop(admission);
}

static void put_volume(struct admission *admission)
{
    struct edit *edit = &admission->edit;
    struct record_volume volume = admission->volume;
    const uint8_t *uuid = volume.identity.uuid;
    const struct cell_volume *old = volume_of(edit->cell, uuid);
    const struct view away = migration_awaiting(move_out(move_of(edit->cell, uuid)));
    char key[REGISTRY_KEY_MAX + 1], digits[33];
    INVARIANT(view_is_away(&away)); /* MG2: nobody serves here before the decision */
    volume.made_by = edit->cell->file.node;
    volume.deleted = 0;
    volume.move = (struct replica_move){0};
    volume.replica_count = admission->record.count;
    memcpy(volume.replicas, admission->record.replicas, sizeof volume.replicas);
    edit_put_volume(edit, &volume);
    edit_put(edit, record_key_uuid(key, "view", uuid), record_encode_view(&away, &edit->arena));
    edit_delete(edit, record_key_uuid(key, "purged", uuid)); /* it may have been here before */
    if (old && old->revision && !old->record.deleted)
        return; /* it has not been retired since it left, and has its name still */
    record_uuid_print(uuid, digits);
    edit_expect(edit, record_key_text(key, "name", volume.name), 0);
    edit_put_text(edit, key, digits);
}

static enum err admit_make(struct edit *edit)
{
    struct admission *admission = (struct admission *)edit;
    const uint8_t *uuid = admission->volume.identity.uuid;
    char key[REGISTRY_KEY_MAX + 1];
    enum err err = check_volume(admission, edit, &(struct view){.count = 0});
    if (err != OK)
        return err;
    char *credentials =
        allocated(json_dumps(json_object_get(admission->ask->json, "credentials"), JSON_COMPACT));
    admission->invite.used = true;
    admission->record.changed = cell_wall(edit->cell);
    edit_expect(edit, admission->key, admission->invite_revision);
    edit_put(edit, admission->key, record_encode_invite(&admission->invite, &edit->arena));
    move_expect(edit, MIGRATION_OUT, uuid);
    put_volume(admission);
    edit_put_text(edit, record_key_uuid(key, MIGRATION_LINK, uuid), credentials);
    move_store(edit, MIGRATION_IN, &admission->record);
    free(credentials);
    return OK;
}

static enum err read_move(struct admission *admission)
{
    json_t *json = admission->ask->json;
    struct migration *record = &admission->record;
    json_object_set(json, "source", json_object_get(admission->offer, "source"));
    record->ticket = (uint64_t)json_get_integer(json, "ticket");
    record->serial = (uint64_t)json_get_integer(json_object_get(json, "credentials"), "serial");
    bool sound = record->ticket && record->serial && move_read(json, "source", record);
    for (uint32_t i = 0; sound && i < record->count; i++)
        sound = cell_node(admission->edit.cell, record->replicas[i]) != NULL;
    return sound ? OK : err_say(&admission->why, ERR_USAGE, "The request describes no move.");
}

static enum err check_code(struct admission *admission, const struct registry_read *read)
{
    const struct cell *cell = admission->edit.cell;
    if (read->err != OK)
        return ERR_REGISTRY;
    if (read->count != 1 || record_decode_invite(read->items[0].value, &admission->invite) != OK ||
        !invite_is_current(&cell->plane, &admission->invite))
        return err_say(&admission->why, ERR_PERM,
                       "The code is not known in its cell, or has expired. Get another there: "
                       "pactfs invite --volume");
    admission->invite_revision = read->items[0].revision;
    if (admission->invite.used)
        return err_say(&admission->why, ERR_PERM,
                       "The code was used already, and admits only one volume. Get another in the "
                       "cell '%s': pactfs invite --volume",
                       cell->file.name);
    return OK;
}

static void code_read(struct registry_read *read)
{
    struct admission *admission = read->ctx;
    bool checks = json_get_true(admission->ask->json, "check"); /* MN1 */
    struct view chosen = {.count = 0};
    enum err err = check_code(admission, read);
    if (err == OK && !move_possible(admission->ask)) {
        drop(admission);
        return;
    }
    if (err == OK)
        err = read_offer(admission);
    if (err == OK)
        err = checks ? check_volume(admission, NULL, &chosen) : read_move(admission);
    if (err != OK)
        admitted(&admission->edit, err);
    else if (checks)
        answer_check(admission, &chosen);
    else
        edit_begin(&admission->edit);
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
    struct admission *admission = ask_edit(sizeof *admission, ask, admit_make, admitted);
    admission->ask = ask;
    admission->offer = json_object_get(ask->json, "offer");
    arena_init(&admission->arena);
    migration_code_digest(secret, digest);
    admission->read =
        (struct registry_read){.key = record_key_text(admission->key, "invite", digest),
                               .done = code_read,
                               .ctx = admission};
    cell->registry->ops->read(cell->registry, &admission->read);
}

/* --- giving up --- */

struct discarding {
    struct edit edit; /* first */
    struct ask *ask;
    const struct move *move;
};

static enum err discard_make(struct edit *edit)
{
    const struct move *move = ((const struct discarding *)edit)->move;
    if (!move_arrives(move))
        return ERR_BUSY;
    struct migration record = move->in;
    record.state = MIGRATION_CANCELLED;
    record.changed = cell_wall(edit->cell);
    move_store(edit, MIGRATION_IN, &record);
    return OK;
}

static void discarded(struct edit *edit, enum err err)
{
    struct discarding *discarding = (struct discarding *)edit;
    const struct migration *record = &discarding->move->in;
    if (err == OK)
        ask_finish(discarding->ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "discarded", 1, "cell",
                                              record->other.name));
    else if (err == ERR_BUSY)
        ask_fail(discarding->ask, ERR_CONFLICT,
                 "The move has just ended. See where the volume is: pactfs where %s", record->name);
    else
        ask_fail_registry(discarding->ask, err);
    free(discarding);
}

void move_discard(struct ask *ask, const struct move *move)
{
    if (!json_get_true(ask->json, "force")) {
        ask_fail(ask, ERR_USAGE,
                 "Only the cell '%s', which '%s' comes from, can cancel the move: run this command "
                 "there. If that cell is permanently lost, --force discards what has arrived.",
                 move->in.other.name, move->in.name);
        return;
    }
    struct discarding *discarding = ask_edit(sizeof *discarding, ask, discard_make, discarded);
    discarding->ask = ask;
    discarding->move = move;
    discarding->edit.dry_run = ask->dry_run;
    edit_begin(&discarding->edit);
}

/* --- the other cell is lost --- */

void migration_rescue(struct edit *edit, const struct cell_volume *volume, struct view *next)
{
    const uint8_t *uuid = volume->record.identity.uuid;
    const struct move *move = move_of(edit->cell, uuid);
    bool arrives = move_arrives(move);
    if (!arrives && !move_forwards(move)) {
        move_expect(edit, MIGRATION_IN, uuid);
        move_expect(edit, MIGRATION_OUT, uuid);
        return;
    }
    struct migration record = arrives ? move->in : move->out;
    if (arrives)
        next->lapse = next->number += VIEWS_UNSEEN;
    record.state = arrives ? MIGRATION_DONE : MIGRATION_CANCELLED;
    record.other.number = arrives ? next->number - 1 : 0;
    record.changed = cell_wall(edit->cell);
    move_store(edit, arrives ? MIGRATION_IN : MIGRATION_OUT, &record);
}
