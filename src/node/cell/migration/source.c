/* SPDX-License-Identifier: MIT
 *
 * source.c: the requests in the cell that a volume leaves; see migration.h.
 */
#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "io/json.h"
#include "node/cell/commands.h"
#include "node/cell/machines/certificates.h"
#include "node/cell/migration/private.h"
#include "node/discovery/pointer.h"
#include "node/discovery/ring_peer.h"

#define NOBODY   65534
#define KEY_NAME "migration" /* of the files in HOME/tls, while a certificate is being made */

/* --- the offer --- */

enum migration_purpose move_purpose(const json_t *json)
{
    return json_get_true(json, "standby") ? MIGRATION_STANDBY : MIGRATION_MOVE;
}

/* NULL: the request has been failed. */
static struct cell_volume *movable(struct ask *ask)
{
    struct cell_volume *volume = move_possible(ask) ? ask_volume(ask) : NULL;
    const enum migration_purpose purpose = move_purpose(ask->json);
    if (!volume)
        return NULL;
    struct store_error why;
    enum err err = transfer_check_volume(volume, purpose, &why);
    if (err != OK)
        ask_fail(ask, err, "%s", why.text);
    return err == OK ? volume : NULL;
}

struct cell_volume *move_at_primary(struct ask *ask)
{
    struct cell_volume *volume = movable(ask);
    if (!volume)
        return NULL;
    if (volume->view.primary != ask->cell->file.node)
        ask_forward(ask, volume->view.primary, 2 * MIGRATION_ASK_MS); /* a poll takes longest */
    else if (!host_manager(volume))
        ask_fail(ask, ERR_NO_VIEW, "The primary of '%s' is not running; see: pactfs volume show %s",
                 volume->record.name, volume->record.name);
    else
        return volume;
    return NULL;
}

static json_t *secret_json(const struct migration *record)
{
    return record->purpose == MIGRATION_STANDBY
               ? ring_hex((struct bytes){record->return_secret, sizeof record->return_secret})
               : NULL;
}

/* What the command needs to make the cell before a promotion the standby; or NULL. */
static json_t *way_back(const struct ask *ask, const struct cell_volume *volume)
{
    const struct migration *in = move_in(move_of(ask->cell, volume->record.identity.uuid));
    if (!in || !migration_promoted(in) || move_purpose(ask->json) != MIGRATION_STANDBY)
        return NULL;
    const struct ring_location cell = partner_location(ask->cell->catalog, in);
    return json_pack("{s:o, s:o}", "cell", pointer_json(&cell), "secret", secret_json(in));
}

void request_migration_offer(struct ask *ask)
{
    struct ring_location here;
    struct chunk_counts chunks;
    struct arena arena;
    const struct cell_volume *volume = move_at_primary(ask);
    if (!volume || !origin_offer(ask, volume, &chunks) ||
        !move_here(ask, volume->record.identity.uuid, &here))
        return;
    arena_init(&arena);
    ask_finish(ask,
               json_pack("{s:b, s:s, s:o, s:o, s:o, s:o, s:o, s:b, s:o, s:o, s:o*, s:O*}", "ok", 1,
                         "name", volume->record.name, "source", pointer_json(&here), "record",
                         ring_hex(record_encode_volume(&volume->record, &arena)), "revision",
                         json_number(volume->revision), "view", json_number(volume->view.number),
                         "bytes", json_number(store_live_bytes(host_store(volume))), "versions",
                         volume->contract.versions != VERSIONS_NONE, "chunk_bytes",
                         json_number(chunks.bytes), "cold_bytes",
                         json_number(chunks.coded_bytes + chunks.s3_bytes), "way_back",
                         way_back(ask, volume), "standby", json_object_get(ask->json, "standby")));
    arena_free(&arena);
}

/* --- the beginning --- */

void *move_command(size_t size, struct ask *ask, enum transfer_kind kind,
                   void (*done)(struct edit *edit, enum err err))
{
    struct transfer_command *command = transfer_command_new(size, &ask->cell->plane, kind, done);
    if (!ask->caller[0])
        ask_identify(ask);
    edit_as_command(&command->edit, ask->caller, json_get_string(ask->json, "volume"));
    command->edit.dry_run = ask->dry_run;
    return command;
}

void move_fail(struct ask *ask, const struct transfer_command *command, enum err code)
{
    if (command->why.text[0])
        ask_fail(ask, code, "%s", command->why.text);
    else
        ask_fail_registry(ask, code);
}

struct beginning {
    struct transfer_command command; /* first */
    struct ask *ask;
    json_t *credentials;
};

static void begun(struct edit *edit, enum err err)
{
    struct beginning *beginning = (struct beginning *)edit;
    const struct migration *record = &beginning->command.record;
    if (err == OK) {
        journal("volume %s: it %s the cell '%s'", record->name,
                record->purpose == MIGRATION_MOVE ? "begins to move to" : "gets a standby in",
                record->other.name);
        ask_finish(beginning->ask,
                   json_pack("{s:b, s:o, s:O, s:o*}", "ok", 1, "ticket",
                             json_number(record->ticket), "credentials", beginning->credentials,
                             "return_secret", secret_json(record)));
    } else {
        move_fail(beginning->ask, &beginning->command, err);
    }
    json_decref(beginning->credentials);
    free(beginning);
}

/* Moves the contents of a file in HOME/tls into `json`. */
static void take_file(const struct cell *cell, const char *file, json_t *json, const char *name)
{
    char path[HOME_PATH_MAX + 32], *text = certificate_text(cell, file);
    json_object_set_new(json, name, json_string(text));
    OPENSSL_cleanse(text, strlen(text));
    free(text);
    snprintf(path, sizeof path, "%s/%s", cell->tls, file);
    unlink(path);
}

/* MN2. To a node that is downgraded meanwhile, it is a client that is bound to nobody. */
json_t *move_credentials(const struct cell *cell, const struct migration *record,
                         struct store_error *why)
{
    struct identity identity = {.role = ROLE_CLIENT, .uid = NOBODY, .serial = record->serial};
    char uuid[33], *authority = certificate_text(cell, "ca.crt");
    record_uuid_print(record->other.subject, uuid);
    snprintf(identity.name, sizeof identity.name, MIGRATION_SUBJECT "%s", uuid);
    memcpy(identity.cell, cell->file.uuid, sizeof identity.cell);
    enum err err = authority_sign_own(cell->tls, KEY_NAME, &identity, why);
    json_t *credentials = json_pack("{s:o, s:s, s:o}", "serial", json_number(identity.serial), "ca",
                                    authority, "nodes", cell_nodes_json(&cell->file));
    take_file(cell, KEY_NAME ".crt", credentials, "certificate");
    take_file(cell, KEY_NAME ".key", credentials, "key");
    free(authority);
    if (err != OK)
        json_decref(credentials);
    return err == OK ? credentials : NULL;
}

static enum err make_credentials(struct beginning *beginning)
{
    struct transfer_command *command = &beginning->command;
    const int drawn =
        RAND_bytes(command->record.return_secret, sizeof command->record.return_secret);
    INVARIANT(drawn == 1);
    command->record.serial = certificate_serial();
    beginning->credentials = move_credentials(command->edit.cell, &command->record, &command->why);
    return beginning->credentials ? OK : ERR_IO;
}

bool move_read(const json_t *json, const char *other, struct migration *record)
{
    const json_t *replicas = json_object_get(json, "replicas");
    struct migration copy;
    uint8_t buffer[MIGRATION_MAX] = {0};
    record->state = MIGRATION_COPYING;
    record->purpose = move_purpose(json);
    if (!pointer_read(json_object_get(json, other), &record->other) ||
        json_array_size(replicas) > GROUP_MAX)
        return false;
    record->count = (uint32_t)json_array_size(replicas);
    for (uint32_t i = 0; i < record->count; i++)
        record->replicas[i] = (uint16_t)json_integer_value(json_array_get(replicas, i));
    return migration_decode(migration_encode(record, buffer), &copy) == OK;
}

void request_migration_begin(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct cell_volume *volume = movable(ask);
    if (!volume)
        return;
    if (!certificate_authority(cell)) {
        if (authority_other_holder(cell->catalog))
            ask_forward(ask, authority_other_holder(cell->catalog), 2 * MIGRATION_ASK_MS);
        else
            ask_fail(
                ask, ERR_UNREACHABLE,
                "The move needs a node with the key of the cell's certificate authority, and none "
                "runs. See: pactfs node list");
        return;
    }
    struct beginning *beginning = move_command(sizeof *beginning, ask, TRANSFER_BEGIN, begun);
    struct migration *record = &beginning->command.record;
    beginning->ask = ask;
    beginning->command.revision = (uint64_t)json_get_integer(ask->json, "revision");
    beginning->command.forced = !json_get_true(ask->json, "prove");
    memcpy(record->name, volume->record.name, sizeof record->name);
    record->mount = (uint8_t)volume->contract.mount;
    enum err err = OK;
    if (!move_read(ask->json, "target", record) ||
        memcmp(record->other.subject, volume->record.identity.uuid, 16) != 0)
        err = err_say(&beginning->command.why, ERR_USAGE,
                      "The request does not describe the new cell.");
    if (err == OK)
        err = make_credentials(beginning);
    if (err == OK)
        edit_begin(&beginning->command.edit);
    else
        begun(&beginning->command.edit, err);
}

/* --- state and cancelling --- */

/* NULL: the request has been failed. */
static struct move *move_asked(struct ask *ask)
{
    const char *name = ask_text(ask, "volume", RECORD_NAME_MAX);
    if (!name)
        return NULL;
    const struct cell_volume *volume = volume_named(ask->cell, name);
    struct move *move = move_named(ask->cell, name, volume);
    if (move_out(move) || move_in(move))
        return move;
    if (!ask->cell->migration->known)
        ask_fail(ask, ERR_REGISTRY, "This node has not heard from its registry yet.");
    else if (ask_volume(ask))
        ask_fail(ask, ERR_NOENT, "The volume '%s' is not moving to another cell.", name);
    return NULL;
}

void request_migration_state(struct ask *ask)
{
    struct cell *cell = ask->cell;
    const struct move *move = move_asked(ask);
    const struct cell_volume *volume = move ? volume_of(cell, move->uuid) : NULL;
    if (!move)
        return;
    if (volume && migration_departs(cell, volume) && volume->view.primary != cell->file.node &&
        node_alive(cell, volume->view.primary) && !json_object_get(ask->json, "forwarded"))
        ask_forward(ask, volume->view.primary, MIGRATION_ASK_MS);
    else
        ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "migration", move_json(move)));
}

struct cancelling {
    struct transfer_command command; /* first */
    struct ask *ask;
};

static void cancelled(struct edit *edit, enum err err)
{
    const struct transfer_command *command = (struct transfer_command *)edit;
    const char *cell = command->record.other.name;
    struct ask *ask = ((struct cancelling *)edit)->ask;
    if (err != OK) {
        move_fail(ask, command, err);
    } else if (command->dismissed) {
        ask_finish(ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "dismissed", 1, "cell", cell));
    } else if (command->discarded) {
        ask_finish(ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "discarded", 1, "cell", cell));
    } else if (edit->dry_run) {
        ask_done(ask);
    } else {
        journal("volume %s: its %s the cell '%s' is cancelled", command->record.name,
                command->kind == TRANSFER_CANCEL ? "move to" : "standby in", cell);
        ask_finish(ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "cancelled", 1, "cell", cell));
    }
    free(edit);
}

static void cancel(struct ask *ask, const struct move *move, enum transfer_kind kind)
{
    if (!move)
        return;
    struct cancelling *cancelling = move_command(sizeof *cancelling, ask, kind, cancelled);
    cancelling->ask = ask;
    cancelling->command.forced = json_get_true(ask->json, "force");
    memcpy(cancelling->command.record.other.subject, move->uuid, sizeof move->uuid);
    edit_begin(&cancelling->command.edit);
}

void request_migration_cancel(struct ask *ask)
{
    cancel(ask, move_asked(ask), TRANSFER_CANCEL);
}

void request_standby_delete(struct ask *ask)
{
    cancel(ask, standby_asked(ask), TRANSFER_DELETE_STANDBY);
}
