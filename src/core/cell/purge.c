/* SPDX-License-Identifier: MIT
 *
 * purge.c: deleted volumes are removed for good, on request or when they expire.
 *
 * Invariants
 *   PU1  Only a deleted volume is purged. It leaves purged/UUID, which lets its data be erased.
 *   PU2  A volume expires only by a clock that errs early, and not in a node's first seconds.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/command_private.h"
#include "core/cell/controllers.h"
#include "core/membership/away.h"

/* A registry that was rescued meanwhile tells the returning members of the old one within seconds.
 * Their expired volumes may have been restored there. */
#define RESCUE_NOTICE_NS (15000 * CELL_MS)

struct expiry {
    struct edit edit;
    uint8_t uuid[16];
};

static void purge(struct edit *edit, const struct cell_volume *volume, bool requested)
{
    char key[REGISTRY_KEY_MAX + 1], note[24];
    const uint8_t *uuid = volume->record.identity.uuid;
    INVARIANT(volume->record.deleted && edit->condition_count > 0); /* PU1 */
    edit_delete(edit, record_key_uuid(key, "volume", uuid));
    edit_put_text(edit, record_key_uuid(key, "purged", uuid), "1");
    if (!view_is_away(&volume->view)) /* else transactions in doubt may still ask for it */
        edit_delete(edit, record_key_uuid(key, "view", uuid));
    edit_delete(edit, record_key_uuid(key, "on", uuid));
    edit_delete(edit, record_key_uuid(key, "chosen", uuid));
    (void)snprintf(note, sizeof note, "%lld",
                   requested ? PURGE_REQUESTED : (long long)volume->record.deleted);
    if (volume->sound && volume->contract.data == DATA_CHUNKS)
        edit_put_text(edit, record_key_uuid(key, "s3/purge", uuid), note);
}

enum err apply_purge(struct cell_command *command, const struct cell_volume *volume)
{
    if (!volume->record.deleted)
        return err_say(&command->why, ERR_INVAL,
                       "The volume '%s' is not deleted, so it cannot be purged.",
                       volume->record.name);
    purge(&command->edit, volume, true);
    return OK;
}

/* PU2 */
static bool has_expired(const struct plane *plane, const struct cell_volume *volume)
{
    return volume->revision && volume->record.deleted &&
           plane->ops->earliest(plane) - volume->record.deleted >
               INT64_C(1000000000) * CELL_DELETED_S;
}

static enum err expiry_make(struct edit *edit)
{
    const struct cell_volume *volume = edit_read_volume(edit, ((struct expiry *)edit)->uuid);
    if (volume && has_expired(edit->plane, volume))
        purge(edit, volume, false);
    return OK;
}

static void expiry_done(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    INVARIANT(edit->plane->purging);
    edit->plane->purging = false;
    free(edit);
}

void purge_tick(struct plane *plane)
{
    INVARIANT(plane->catalog.known); /* PL1 */
    if (plane->catalog.node_count > 1 && plane_now(plane) - plane->started_ns < RESCUE_NOTICE_NS)
        return;
    for (const struct cell_volume *v = plane->catalog.volumes; v && !plane->purging; v = v->next) {
        if (!has_expired(plane, v))
            continue;
        struct expiry *expiry = edit_new(sizeof *expiry, plane, expiry_make, expiry_done);
        memcpy(expiry->uuid, v->record.identity.uuid, sizeof expiry->uuid);
        plane->purging = true;
        edit_begin(&expiry->edit);
    }
}
