/* SPDX-License-Identifier: MIT
 *
 * rename.c: the request "volume-rename". Everything but name/NAME refers to a volume by its UUID,
 * so replicas, labels and mounts are not involved.
 *
 * Invariants
 *   RN1  One change of the registry rewrites the record, takes the new name and frees the old one.
 *   RN2  A volume is not renamed while it moves: the other cell has reserved its name.
 */
#include "node/cell/volumes/rename.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/edit.h"
#include "node/cell/volumes/places.h"
#include "node/journal.h"

struct renaming {
    struct edit edit; /* first */
    struct ask *ask;
    uint8_t uuid[16];
    char was[RECORD_NAME_MAX], name[RECORD_NAME_MAX];
    struct store_error why;
};

static enum err check(struct renaming *renaming, const struct cell_volume *volume)
{
    const struct cell *cell = renaming->edit.cell;
    const struct cell_volume *other = volume_named(cell, renaming->name);
    const char *name = volume->record.name;
    struct store_error *why = &renaming->why;
    if (volume->record.deleted)
        return err_say(why, ERR_NO_VOLUME,
                       "The volume '%s' is deleted. Restore it first: pactfs volume restore %s",
                       name, name);
    if (strcmp(name, renaming->name) == 0)
        return err_say(why, ERR_EXIST, "The volume is called '%s' already.", name);
    if (other && !other->record.deleted)
        return err_say(why, ERR_EXIST,
                       "There is a volume '%s' already. Choose another name, or rename that volume "
                       "first.",
                       renaming->name);
    if (migration_departs(cell, volume) || view_is_away(&volume->view) || volume->record.move.to)
        return err_say(why, ERR_BUSY, /* RN2 */
                       "The volume '%s' is moving, so it cannot be renamed. Wait for the move, or "
                       "cancel it: pactfs volume move %s --cancel",
                       name, name);
    return places_all_have(cell, WIRE_FEATURE_RENAME, why);
}

/* RN1 */
static enum err make(struct edit *edit)
{
    struct renaming *renaming = (struct renaming *)edit;
    const struct cell_volume *volume = volume_of(edit->cell, renaming->uuid);
    char key[REGISTRY_KEY_MAX + 1], uuid[33];
    INVARIANT(record_name_sound(renaming->name));
    renaming->why.text[0] = '\0';
    if (!volume || !volume->revision)
        return err_say(&renaming->why, ERR_NO_VOLUME, "The volume is gone.");
    edit_expect(edit, record_key_uuid(key, "volume", renaming->uuid), volume->revision);
    enum err err = check(renaming, volume);
    if (err != OK)
        return err;
    struct record_volume record = volume->record;
    memcpy(renaming->was, record.name, sizeof renaming->was);
    memcpy(record.name, renaming->name, sizeof record.name);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    record_uuid_print(renaming->uuid, uuid);
    edit_expect(edit, record_key_text(key, "name", renaming->name), 0);
    edit_put_text(edit, key, uuid);
    edit_delete(edit, record_key_text(key, "name", renaming->was));
    return OK;
}

static void done(struct edit *edit, enum err err)
{
    struct renaming *renaming = (struct renaming *)edit;
    char uuid[33];
    record_uuid_print(renaming->uuid, uuid);
    if (err == OK && !edit->dry_run)
        journal("the volume '%s' is renamed to '%s'", renaming->was, renaming->name);
    if (err == OK)
        ask_finish(renaming->ask, json_pack("{s:b, s:s, s:s, s:s}", "ok", 1, "uuid", uuid, "name",
                                            renaming->name, "old_name", renaming->was));
    else if (renaming->why.text[0])
        ask_fail(renaming->ask, err, "%s", renaming->why.text);
    else
        ask_fail_registry(renaming->ask, err);
    free(renaming);
}

void request_volume_rename(struct ask *ask)
{
    const char *name = json_string_value(json_object_get(ask->json, "name"));
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!record_name_sound(name)) {
        ask_fail(ask, ERR_USAGE, "'%.80s' is not a valid volume name.", name);
        return;
    }
    struct renaming *renaming = edit_new_awaited(sizeof *renaming, ask->cell, make, done);
    renaming->ask = ask;
    renaming->edit.dry_run = ask->dry_run;
    memcpy(renaming->uuid, volume->record.identity.uuid, sizeof renaming->uuid);
    snprintf(renaming->name, sizeof renaming->name, "%s", name);
    edit_begin(&renaming->edit);
}

static void tell_client(void *ctx, uint32_t peer)
{
    const struct bytes text = bytes_from("{\"renamed\":true}");
    cell_send(ctx, peer, &(struct message){.kind = MESSAGE_CALL, .call.text = text});
}

void rename_announce(struct cell *cell)
{
    transport_clients(cell->transport, tell_client, cell);
}
