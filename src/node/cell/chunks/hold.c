/* SPDX-License-Identifier: MIT
 *
 * hold.c: see hold.h.
 */
#include "node/cell/chunks/hold.h"

#include <stdlib.h>
#include <string.h>

#include "node/cell/cell_private.h"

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
