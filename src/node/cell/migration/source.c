/* SPDX-License-Identifier: MIT
 *
 * source.c: the requests in the cell that a volume leaves; see migration.h.
 */
#include <openssl/crypto.h>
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

/* NULL: the request has been failed. */
static struct cell_volume *movable(struct ask *ask)
{
    struct cell_volume *volume = move_possible(ask) ? ask_volume(ask) : NULL;
    if (!volume)
        return NULL;
    const char *name = volume->record.name;
    const char *why = volume->sound ? migration_refuses(&volume->contract)
                                    : "its contract was written by a newer version";
    if (volume->record.deleted)
        ask_fail(ask, ERR_NO_VOLUME,
                 "The volume '%s' was deleted. To restore it: pactfs volume restore %s", name,
                 name);
    else if (why)
        ask_fail(ask, ERR_NOTSUP,
                 "The volume '%s' cannot move to another cell: %s. Create a "
                 "volume there, and copy the files.",
                 name, why);
    else if (volume->record.move.to)
        ask_fail(ask, ERR_BUSY,
                 "A replica of '%s' is moving to another node. Wait for that, or: pactfs volume "
                 "move %s --cancel",
                 name, name);
    else if (!volume->view.number)
        ask_fail(ask, ERR_NO_VIEW, "The volume '%s' has no primary yet; see: pactfs volume show %s",
                 name, name);
    else
        return volume;
    return NULL;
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
               json_pack("{s:b, s:s, s:o, s:o, s:o, s:o, s:o, s:b, s:o, s:o}", "ok", 1, "name",
                         volume->record.name, "source", pointer_json(&here), "record",
                         ring_hex(record_encode_volume(&volume->record, &arena)), "revision",
                         json_number(volume->revision), "view", json_number(volume->view.number),
                         "bytes", json_number(store_live_bytes(host_store(volume))), "versions",
                         volume->contract.versions != VERSIONS_NONE, "chunk_bytes",
                         json_number(chunks.bytes), "cold_bytes",
                         json_number(chunks.coded_bytes + chunks.s3_bytes)));
    arena_free(&arena);
}

/* --- the beginning --- */

struct beginning {
    struct edit edit; /* first */
    struct ask *ask;
    struct migration record;
    json_t *credentials;
    struct store_error why;
};

static enum err begin_make(struct edit *edit)
{
    struct beginning *beginning = (struct beginning *)edit;
    struct migration *record = &beginning->record;
    const struct cell_volume *volume = volume_of(edit->cell, record->other.subject);
    const struct migration *last = move_out(move_of(edit->cell, record->other.subject));
    char key[REGISTRY_KEY_MAX + 1], ticket[24];
    if (!volume || view_is_away(&volume->view) || (last && last->state == MIGRATION_COPYING) ||
        volume->revision != (uint64_t)json_get_integer(beginning->ask->json, "revision"))
        return err_say(&beginning->why, ERR_CONFLICT,
                       "The volume '%s' has changed meanwhile; try again.", record->name);
    INVARIANT(record->state == MIGRATION_COPYING && record->serial != 0);
    record->ticket = last ? last->ticket + 1 : 1;
    record->changed = cell_wall(edit->cell);
    edit_expect(edit, record_key_uuid(key, "volume", record->other.subject), volume->revision);
    edit_expect(edit, record_key_uuid(key, "view", record->other.subject), volume->view_revision);
    move_store(edit, MIGRATION_OUT, record);
    snprintf(ticket, sizeof ticket, "%llu", (unsigned long long)record->ticket);
    if (json_get_true(beginning->ask->json, "prove"))
        edit_put_text(edit, record_key_uuid(key, MIGRATION_PROOF, record->other.subject), ticket);
    return OK;
}

static void begun(struct edit *edit, enum err err)
{
    struct beginning *beginning = (struct beginning *)edit;
    const struct migration *record = &beginning->record;
    if (err == OK) {
        journal("volume %s: it begins to move to the cell '%s'", record->name, record->other.name);
        ask_finish(beginning->ask,
                   json_pack("{s:b, s:o, s:O}", "ok", 1, "ticket", json_number(record->ticket),
                             "credentials", beginning->credentials));
    } else if (beginning->why.text[0]) {
        ask_fail(beginning->ask, err, "%s", beginning->why.text);
    } else {
        ask_fail_registry(beginning->ask, err);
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
static enum err make_credentials(struct beginning *beginning)
{
    struct cell *cell = beginning->edit.cell;
    struct identity identity = {.role = ROLE_CLIENT, .uid = NOBODY, .serial = certificate_serial()};
    char uuid[33], *authority = certificate_text(cell, "ca.crt");
    record_uuid_print(beginning->record.other.subject, uuid);
    snprintf(identity.name, sizeof identity.name, MIGRATION_SUBJECT "%s", uuid);
    memcpy(identity.cell, cell->file.uuid, sizeof identity.cell);
    enum err err = authority_sign_own(cell->tls, KEY_NAME, &identity, &beginning->why);
    beginning->record.serial = identity.serial;
    beginning->credentials = json_pack("{s:o, s:s, s:o}", "serial", json_number(identity.serial),
                                       "ca", authority, "nodes", cell_nodes_json(&cell->file));
    take_file(cell, KEY_NAME ".crt", beginning->credentials, "certificate");
    take_file(cell, KEY_NAME ".key", beginning->credentials, "key");
    free(authority);
    return err;
}

bool move_read(const json_t *json, const char *other, struct migration *record)
{
    const json_t *replicas = json_object_get(json, "replicas");
    struct migration copy;
    uint8_t buffer[MIGRATION_MAX] = {0};
    record->state = MIGRATION_COPYING;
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
                "runs. See: pactfs nodes");
        return;
    }
    struct beginning *beginning = ask_edit(sizeof *beginning, ask, begin_make, begun);
    struct migration *record = &beginning->record;
    beginning->ask = ask;
    memcpy(record->name, volume->record.name, sizeof record->name);
    record->mount = (uint8_t)volume->contract.mount;
    enum err err = OK;
    if (!move_read(ask->json, "target", record) ||
        memcmp(record->other.subject, volume->record.identity.uuid, 16) != 0)
        err = err_say(&beginning->why, ERR_USAGE, "The request does not describe the new cell.");
    if (err == OK)
        err = make_credentials(beginning);
    if (err == OK)
        edit_begin(&beginning->edit);
    else
        begun(&beginning->edit, err);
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
    struct migration_swap swap; /* first */
    struct ask *ask;
};

static void cancelled(struct registry_change *change)
{
    struct cancelling *cancelling = change->ctx;
    const struct migration *record = &cancelling->swap.next;
    if (change->err == OK) {
        journal("volume %s: its move to the cell '%s' is cancelled", record->name,
                record->other.name);
        ask_finish(cancelling->ask, json_pack("{s:b, s:b, s:s}", "ok", 1, "cancelled", 1, "cell",
                                              record->other.name));
    } else if (change->err == ERR_CONFLICT) {
        ask_fail(cancelling->ask, ERR_CONFLICT,
                 "The move has just ended. See where the volume is: pactfs where %s", record->name);
    } else {
        ask_fail_registry(cancelling->ask, change->err);
    }
    free(cancelling);
}

void request_migration_cancel(struct ask *ask)
{
    const struct move *move = move_asked(ask);
    const struct migration *out = move_out(move);
    if (!move)
        return;
    if (move_arrives(move)) {
        move_discard(ask, move);
    } else if (move_forwards(move)) {
        ask_fail(ask, ERR_CONFLICT,
                 "It is too late to cancel: '%s' has moved to the cell '%s'. To bring it back, run "
                 "pactfs invite --volume here, and move it from there.",
                 out->name, out->other.name);
    } else if (move_imports(move) && !volume_of(ask->cell, move->uuid)->record.move.to) {
        ask_fail(ask, ERR_CONFLICT,
                 "It is too late to cancel: '%s' is here, and imports its chunks from the cell "
                 "'%s'. If that stalls, see: pactfs volume show %s",
                 move->in.name, move->in.other.name, move->in.name);
    } else if (!out || out->state != MIGRATION_COPYING) {
        ask_fail(ask, ERR_NOENT, "The volume '%s' is not moving to another cell.",
                 out ? out->name : move->in.name);
    } else if (ask->dry_run) {
        ask_done(ask);
    } else {
        struct cancelling *cancelling = zalloc(sizeof *cancelling);
        migration_cancel(&cancelling->swap, out, move->out_revision);
        cancelling->ask = ask;
        cancelling->swap.next.changed = cell_wall(ask->cell);
        cancelling->swap.change = (struct registry_change){.done = cancelled, .ctx = cancelling};
        migration_swap(ask->cell->registry, &cancelling->swap);
    }
}
