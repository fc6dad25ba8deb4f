/* SPDX-License-Identifier: MIT
 *
 * hold.c: see hold.h.
 */
#include "node/cell/chunks/hold.h"

#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "node/cell/cell_private.h"
#include "node/cell/commands.h"

/* --- HD2 --- */

struct hold_read {
    struct registry_read read;
    struct cell *cell;
    uint8_t uuid[16];
    uint64_t lapse;
    char key[REGISTRY_KEY_MAX + 1];
};

static void record_read(struct registry_read *read)
{
    struct hold_read *asked = OWNER(read, struct hold_read, read);
    struct cell_volume *volume = volume_of(asked->cell, asked->uuid);
    INVARIANT(asked->lapse > 0);
    if (volume && read->err == OK && read->count == 1) {
        volume->hold.lapse = asked->lapse;
        volume->hold.revision = read->items[0].revision;
    }
    if (volume)
        volume->hold.reads = false;
    free(asked);
}

bool hold_applies(struct cell *cell, struct cell_volume *volume)
{
    struct rm_status status = {.leads = false};
    if (!host_manager(volume))
        return true;
    rm_status(host_manager(volume), &status);
    bool unread = status.view.lapse > volume->hold.lapse;
    if (unread && !volume->hold.reads && !cell->stopping) {
        struct hold_read *asked = zalloc(sizeof *asked);
        asked->cell = cell;
        asked->lapse = status.view.lapse;
        memcpy(asked->uuid, volume->record.identity.uuid, sizeof asked->uuid);
        asked->read = (struct registry_read){
            .key = record_key_uuid(asked->key, "volume", asked->uuid), .done = record_read};
        volume->hold.reads = true;
        cell->registry->ops->read(cell->registry, &asked->read);
    }
    return unread || volume->revision < volume->hold.revision || volume->record.chunks_held;
}

/* --- the release --- */

struct release {
    struct edit edit; /* comes first */
    struct ask *ask;
    uint8_t uuid[16];
};

static enum err release_make(struct edit *edit)
{
    const struct cell_volume *volume = volume_of(edit->cell, ((struct release *)edit)->uuid);
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || !volume->revision)
        return ERR_CONFLICT;
    if (((struct release *)edit)->ask->dry_run)
        return OK;
    struct record_volume record = volume->record;
    record.chunks_held = false;
    edit_expect(edit, record_key_uuid(key, "volume", record.identity.uuid), volume->revision);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    return OK;
}

static void released(struct edit *edit, enum err err)
{
    struct release *release = (struct release *)edit;
    if (err == OK)
        ask_done(release->ask);
    else
        ask_fail_registry(release->ask, err);
    free(release);
}

void request_volume_release(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!volume->record.chunks_held) {
        ask_fail(
            ask, ERR_INVAL,
            "'%s' has no chunks to release: only a volume with data = chunks has, after a rescue.",
            volume->record.name);
        return;
    }
    struct release *release = ask_edit(sizeof *release, ask, release_make, released);
    release->ask = ask;
    memcpy(release->uuid, volume->record.identity.uuid, sizeof release->uuid);
    edit_begin(&release->edit);
}
