/* SPDX-License-Identifier: MIT
 *
 * tree.c: see tree.h.
 */
#include "node/cell/volumes/tree.h"

#include "core/cell/paths.h"
#include "io/json.h"
#include "node/cell/access/access.h"
#include "node/cell/migration/migration.h"
#include "node/cell/registry/manager.h"

struct listing {
    const struct catalog *catalog;
    json_t *paths;
};

static json_t *row_of(const uint8_t uuid[16], const char *name, enum contract_mount mount)
{
    char digits[33];
    record_uuid_print(uuid, digits);
    return json_pack("[s, s, s]", digits, name, contract_mount_name(mount));
}

/* A write-back of the registry can give two volumes one path. All nodes then name the older. */
static bool precedes(const struct listing *listing, const struct cell_volume *volume,
                     const char *path)
{
    const char *digits =
        json_string_value(json_array_get(json_object_get(listing->paths, path), 0));
    uint8_t uuid[16];
    return !digits || !record_uuid(digits, uuid) ||
           volume->record.created < catalog_volume(listing->catalog, uuid)->record.created;
}

static void add_forwarded(void *ctx, const struct migration *record)
{
    const struct listing *listing = ctx;
    const uint8_t *uuid = record->other.subject;
    const char *path = paths_stored(listing->catalog, uuid, record->name);
    if (record->mount != MOUNT_EXPLICIT && record->mount <= MOUNT_BOOT &&
        !json_object_get(listing->paths, path))
        json_object_set_new(listing->paths, path, row_of(uuid, record->name, record->mount));
}

void request_tree(struct ask *ask)
{
    struct listing listing = {.catalog = ask->cell->catalog};
    /* A client takes a volume that is missing from the answer out of its tree. */
    if (!catalog_covers(listing.catalog, "volume/") ||
        (access_asker(ask) && !access_known(ask->cell))) {
        ask_fail(ask, ERR_REGISTRY, "This node has not reached the registry yet.");
        return;
    }
    listing.paths = json_object();
    for (const struct cell_volume *v = listing.catalog->volumes; v; v = v->next) {
        const char *path = paths_of(listing.catalog, v);
        if (path && !view_is_away(&v->view) && access_shows(ask, v) && precedes(&listing, v, path))
            json_object_set_new(listing.paths, path,
                                row_of(v->record.identity.uuid, v->record.name, v->contract.mount));
    }
    if (ask->role >= GATE_CLIENT)
        migration_each_forwarded(ask->cell, add_forwarded, &listing);
    ask_finish(ask, json_pack("{s:b, s:o, s:b}", "ok", 1, "paths", listing.paths, "current",
                              listing.catalog->known && !registry_outage(ask->cell)[0]));
}
