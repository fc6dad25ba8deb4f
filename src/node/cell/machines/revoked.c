/* SPDX-License-Identifier: MIT
 *
 * revoked.c: see revoked.h.
 */
#include "node/cell/machines/revoked.h"

#include <stdlib.h>

#include "core/base/grow.h"
#include "core/cell/edit.h"
#include "io/tls/revocations.h"
#include "node/cell/cell_private.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/registry/manager.h"

#define LIST_MAX 32768u /* serials that fit into one answer */

static uint32_t place_of(const struct cell *cell, uint64_t serial)
{
    uint32_t low = 0, high = cell->machines.revoked.count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (cell->machines.revoked.serials[middle] < serial)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool serial_revoked(const struct cell *cell, uint64_t serial)
{
    uint32_t at = place_of(cell, serial);
    return at < cell->machines.revoked.count && cell->machines.revoked.serials[at] == serial;
}

static void insert(void *ctx, uint64_t serial)
{
    struct cell *cell = ctx;
    if (serial == 0 || serial_revoked(cell, serial) ||
        cell->machines.revoked.count == CELL_REVOKED_MAX)
        return;
    uint32_t at = place_of(cell, serial);
    cell->machines.revoked.serials =
        grow(cell->machines.revoked.serials, cell->machines.revoked.count,
             &cell->machines.revoked.room, sizeof *cell->machines.revoked.serials);
    memmove(&cell->machines.revoked.serials[at + 1], &cell->machines.revoked.serials[at],
            (cell->machines.revoked.count - at) * sizeof *cell->machines.revoked.serials);
    cell->machines.revoked.serials[at] = serial;
    cell->machines.revoked.count++;
}

static void enforce(struct cell *cell, uint32_t count_before)
{
    struct store_error error = {""};
    INVARIANT(cell->machines.revoked.count >= count_before); /* RV1 */
    if (cell->machines.revoked.count == count_before || !cell->registry)
        return; /* without a registry, the node is closing its connections anyway */
    local_copy_save_soon(cell);
    if (transport_renew(cell->transport, &error) != OK)
        journal_error("cannot end connections of a revoked certificate: %s", error.text);
}

void revoked_add(struct cell *cell, uint64_t serial)
{
    uint32_t before = cell->machines.revoked.count;
    insert(cell, serial);
    enforce(cell, before);
}

/* --- the home and the registry --- */

static uint64_t serial_of(const struct registry_item *item)
{
    return strtoull(item->key + strlen(REVOKED_KEYS), NULL, 10);
}

static void restore(void *ctx, const struct registry_item *item)
{
    insert(ctx, serial_of(item));
}

void revoked_load(struct cell *cell)
{
    INVARIANT(!cell->transport); /* RV1 */
    local_copy_restore(cell, REVOKED_KEYS, restore, cell);
    revocations_read(cell->tls, insert, cell); /* all that a home of release 0.3 has */
}

static void changed(struct registry_watch *watch, const struct registry_item *item)
{
    if (item->value.data)
        revoked_add(watch->ctx, serial_of(item));
}

void revoked_begin(struct cell *cell)
{
    cell_watch(cell, (struct registry_watch){.prefix = REVOKED_KEYS, .changed = changed});
}

/* RV2 */
static enum err write_back(struct edit *edit)
{
    char key[REGISTRY_KEY_MAX + 1];
    const struct cell *cell = edit->cell;
    bool is_own = catalog_is_own(cell->catalog);
    for (uint32_t i = 0;
         is_own && i < cell->machines.revoked.count && edit->write_count < EDIT_KEYS; i++)
        if (!catalog_key(cell->catalog,
                         record_key_number(key, "revoked", cell->machines.revoked.serials[i]))
                 ->revision)
            edit_put(edit, key, bytes_from(REVOKED_VALUE));
    return OK;
}

static void written_back(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    free(edit);
}

void revoked_tick(struct cell *cell)
{
    if (cell->machines.revoked.count > 0 && !registry_trouble(cell)[0])
        edit_begin(edit_new(sizeof(struct edit), &cell->plane, write_back, written_back));
}

/* --- other nodes --- */

json_int_t revoked_digest(const struct cell *cell)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; i < cell->machines.revoked.count; i++)
        digest = checksum64("", 0, digest ^ cell->machines.revoked.serials[i]);
    return (json_int_t)(digest >> 1);
}

json_t *revoked_list(const struct cell *cell)
{
    json_t *list = json_array();
    uint64_t first = cell->env->ops->random(cell->env) >> 1;
    for (uint32_t i = 0; i < cell->machines.revoked.count && i < LIST_MAX; i++) {
        uint64_t serial =
            cell->machines.revoked.serials[(first + i) % cell->machines.revoked.count];
        json_array_append_new(list, json_sprintf("%llx", (unsigned long long)serial));
    }
    return list;
}

void revoked_merge(struct cell *cell, const json_t *list)
{
    uint32_t before = cell->machines.revoked.count;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *serial = json_string_value(json_array_get(list, i));
        if (serial)
            insert(cell, strtoull(serial, NULL, 16));
    }
    enforce(cell, before);
}
