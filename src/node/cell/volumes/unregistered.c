/* SPDX-License-Identifier: MIT
 *
 * unregistered.c: see unregistered.h.
 */
#include "node/cell/volumes/unregistered.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/cell/edit.h"
#include "node/cell/registry/writeback.h"
#include "node/cell/volumes/trusted.h"

#define VIEWS_UNKNOWN (UINT64_C(1) << 20) /* more than mounts and backups will have seen */

struct registration {
    struct edit edit; /* comes first */
    struct host *host;
    struct registry_read read;
    char purged[REGISTRY_KEY_MAX + 1];
};

/* Without a view, the first replica would create the volume anew. */
static struct view last_view(const struct host *host)
{
    const struct cell_volume *volume = host->volume;
    struct view view = {.number = VIEWS_UNKNOWN, .primary = volume->record.replicas[0]};
    if (host->lineage.view.number)
        return host->lineage.view;
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        view_add(&view, volume->record.replicas[i]);
    return view;
}

static enum err register_make(struct edit *edit)
{
    const struct registration *registration = (struct registration *)edit;
    const struct cell_volume *volume = registration->host->volume;
    const struct cell_volume *namesake = volume_named(edit->cell, volume->record.name);
    struct record_volume record = volume->record;
    char key[REGISTRY_KEY_MAX + 1], uuid[33];
    if (!volume->gone || registration->host->state != HOST_CLOSED || !record.replica_count)
        return ERR_CONFLICT;
    struct view view = last_view(registration->host);
    record_uuid_print(record.identity.uuid, uuid);
    if (namesake && !namesake->record.deleted)
        snprintf(record.name, sizeof record.name, "%.50s-%.8s", volume->record.name, uuid);
    edit_expect(edit, registration->purged, 0);
    edit_expect(edit, record_key_text(key, "name", record.name), 0);
    edit_put_text(edit, key, uuid);
    if (!trusts_nobody(volume))
        edit_put(edit, record_key_text(key, "view", uuid), record_encode_view(&view, &edit->arena));
    edit_expect(edit, record_key_text(key, "volume", uuid), 0);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    return OK;
}

static void registered(struct edit *edit, enum err err)
{
    struct host *host = ((struct registration *)edit)->host;
    if (err == OK)
        journal("volume %s: the registry had lost it; it is registered again",
                host->volume->record.name);
    host->unregistered.busy = false;
    free(edit);
}

static void tombstone_read(struct registry_read *read)
{
    struct registration *registration = read->ctx;
    struct host *host = registration->host;
    INVARIANT(host->unregistered.busy);
    if (read->err == OK && !read->count &&
        (host->was_registered || writeback_was_rescued(host->cell))) {
        edit_begin(&registration->edit);
        return;
    }
    if (read->err == OK)
        host->unregistered.fate = read->count ? REPLICA_PURGED : REPLICA_UNKNOWN;
    registered(&registration->edit, ERR_NOENT);
}

enum replica_fate unregistered_tick(struct host *host)
{
    struct cell *cell = host->cell;
    enum replica_fate fate = host->unregistered.fate;
    INVARIANT(host->volume->gone);
    host->unregistered.fate = REPLICA_STAYS;
    if (fate != REPLICA_STAYS || host->unregistered.busy || host->state != HOST_CLOSED ||
        !host->examined || !cell->catalog->known || writeback_busy(cell))
        return fate;
    struct registration *r = edit_new(sizeof *r, &cell->plane, register_make, registered);
    r->host = host;
    record_key_uuid(r->purged, "purged", host->volume->record.identity.uuid);
    r->read = (struct registry_read){.key = r->purged, .done = tombstone_read, .ctx = r};
    host->unregistered.busy = true;
    cell->registry->ops->read(cell->registry, &r->read);
    return REPLICA_STAYS;
}
