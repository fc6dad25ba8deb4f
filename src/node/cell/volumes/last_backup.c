/* SPDX-License-Identifier: MIT
 *
 * last_backup.c: see last_backup.h.
 */
#include "node/cell/volumes/last_backup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/cell_private.h"
#include "node/cell/commands.h"

struct recording {
    struct edit edit; /* first */
    struct ask *ask;
    uint8_t uuid[16];
    uint64_t state_s;
};

static uint64_t now_s(const struct cell *cell)
{
    return (uint64_t)cell_wall(cell) / 1000000000u;
}

uint64_t last_backup_s(const struct cell *cell, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    record_key_uuid(key, "backup", volume->record.identity.uuid);
    return strtoull((const char *)catalog_key(cell->catalog, key)->value.data, NULL, 10);
}

void last_backup_report(const struct cell *cell, const struct cell_volume *volume,
                        struct volume_report *report)
{
    const uint64_t last = last_backup_s(cell, volume), now = now_s(cell);
    report->last_backup = count_of(last);
    report->last_backup_age_s = count_if(last > 0, now > last ? now - last : 0);
}

/* LB1 */
static uint64_t state_time(const struct ask *ask)
{
    const uint64_t now = now_s(ask->cell);
    const uint64_t age = (uint64_t)json_get_integer(ask->json, "age_s");
    const uint64_t then = (uint64_t)json_get_integer(ask->json, "state_s");
    if (then)
        return then < now ? then : now;
    return age < now ? now - age : 1;
}

static enum err recording_make(struct edit *edit)
{
    const struct recording *recording = (struct recording *)edit;
    const struct cell_volume *volume = edit_read_volume(edit, recording->uuid);
    char key[REGISTRY_KEY_MAX + 1], time[24];
    if (!volume || volume->record.deleted) /* LB2 */
        return ERR_NO_VOLUME;
    /* Another target may have a newer state. A time in the future was that of a wrong clock. */
    const uint64_t last = last_backup_s(edit->cell, volume);
    const bool stays = last > recording->state_s && last <= now_s(edit->cell);
    snprintf(time, sizeof time, "%llu", (unsigned long long)(stays ? last : recording->state_s));
    edit_put_text(edit, record_key_uuid(key, "backup", recording->uuid), time);
    return OK;
}

static void recording_done(struct edit *edit, enum err err)
{
    struct ask *ask = ((struct recording *)edit)->ask;
    if (err == OK)
        ask_done(ask);
    else if (err == ERR_NO_VOLUME)
        ask_fail(ask, err, "The volume has been deleted.");
    else
        ask_fail_registry(ask, err);
    free(edit);
}

void request_backup_done(struct ask *ask)
{
    INVARIANT(ask->role >= GATE_CLIENT); /* LB3 */
    const struct identity *client =
        ask->role == GATE_CLIENT ? transport_who(ask->cell->transport, ask->peer) : NULL;
    if (ask->role == GATE_CLIENT && (!client || client->uid != IDENTITY_UID_ANY)) {
        ask_fail(ask, ERR_PERM, "This machine is bound to a user, so its backups are partial.");
        return;
    }
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct recording *recording = ask_edit(sizeof *recording, ask, recording_make, recording_done);
    recording->ask = ask;
    recording->state_s = state_time(ask);
    memcpy(recording->uuid, volume->record.identity.uuid, sizeof recording->uuid);
    edit_begin(&recording->edit);
}
