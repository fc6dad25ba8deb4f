/* SPDX-License-Identifier: MIT
 *
 * catalog_volumes.c: the table of volumes, from volume/UUID, view/UUID and on/UUID, and the nodes'
 * loads; see catalog.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/catalog_private.h"
#include "core/contract/effects.h"
#include "core/replica/pbft/charter.h"

struct by_uuid {
    uint8_t uuid[16];
    struct cell_volume *volume;
};

#define BY_UUID ((struct hash_shape){16, sizeof(struct by_uuid)})
#define LOADS   ((struct hash_shape){sizeof(uint32_t), sizeof(struct node_load)})
#define ON_TEXT (GROUP_MAX * 6 + 1)

/* --- finding --- */

struct cell_volume *catalog_volume(const struct catalog *catalog, const uint8_t uuid[16])
{
    const struct by_uuid *entry = hash_find(&catalog->by_uuid, BY_UUID, uuid);
    return entry ? entry->volume : NULL;
}

struct cell_volume *catalog_volume_named(const struct catalog *catalog, const char *text)
{
    uint8_t uuid[16];
    struct cell_volume *deleted = NULL;
    if (record_uuid(text, uuid) && catalog_volume(catalog, uuid)) /* before such a name */
        return catalog_volume(catalog, uuid);
    for (struct cell_volume *v = catalog->volumes; v; v = v->next) {
        if (!v->revision || strcmp(v->record.name, text) != 0)
            continue;
        if (!v->record.deleted)
            return v;
        if (!deleted || v->record.deleted > deleted->record.deleted)
            deleted = v;
    }
    return deleted;
}

bool volume_names(const struct cell_volume *volume, uint32_t node)
{
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        if (volume->record.replicas[i] == node)
            return true;
    return false;
}

/* --- loads: CT5 --- */

struct node_load catalog_load(const struct catalog *catalog, uint32_t node)
{
    const struct node_load *load = hash_find(&catalog->loads, LOADS, &node);
    return load ? *load : (struct node_load){.node = node};
}

static void add_load(struct catalog *catalog, struct node_load share, bool counts)
{
    struct node_load *load = hash_add(&catalog->loads, LOADS, &share.node, NULL);
    INVARIANT(counts || (load->replicas >= share.replicas && load->primaries >= share.primaries &&
                         load->moves >= share.moves));
    load->replicas += counts ? share.replicas : -share.replicas;
    load->primaries += counts ? share.primaries : -share.primaries;
    load->moves += counts ? share.moves : -share.moves;
    if (!load->replicas && !load->primaries && !load->moves)
        hash_remove(&catalog->loads, LOADS, &share.node);
}

/* Before a row changes it is taken out of the loads, and afterwards it counts again. */
static void account(struct catalog *catalog, const struct cell_volume *volume, bool counts)
{
    const struct record_volume *record = &volume->record;
    if (record->deleted || !record->replica_count)
        return;
    for (uint32_t i = 0; i < record->replica_count; i++)
        add_load(catalog, (struct node_load){.node = record->replicas[i], .replicas = 1}, counts);
    uint32_t primary = volume->view.number ? volume->view.primary : record->replicas[0];
    if (volume->sound && !contract_traits(&volume->contract)->lacks[FEATURE_MOVE])
        add_load(catalog, (struct node_load){.node = primary, .primaries = 1}, counts);
    if (record->move.to) {
        add_load(catalog, (struct node_load){.node = record->move.from, .moves = 1}, counts);
        add_load(catalog, (struct node_load){.node = record->move.to, .moves = 1}, counts);
    }
}

/* --- rows --- */

static struct cell_volume *row(struct catalog *catalog, const uint8_t uuid[16])
{
    struct cell_volume *volume = catalog_volume(catalog, uuid);
    if (volume || catalog->volume_count == CELL_VOLUMES_MAX)
        return volume;
    volume = zalloc(sizeof *volume);
    memcpy(volume->record.identity.uuid, uuid, 16);
    volume->next = catalog->volumes;
    catalog->volumes = volume;
    catalog->volume_count++;
    ((struct by_uuid *)hash_add(&catalog->by_uuid, BY_UUID, uuid, NULL))->volume = volume;
    INVARIANT(catalog->by_uuid.count == catalog->volume_count);
    return volume;
}

void catalog_volume_drop(struct catalog *catalog, struct cell_volume *volume)
{
    struct cell_volume **link = &catalog->volumes;
    INVARIANT(!volume->host && catalog_volume(catalog, volume->record.identity.uuid) == volume);
    account(catalog, volume, false);
    while (*link != volume)
        link = &(*link)->next;
    *link = volume->next;
    catalog->volume_count--;
    hash_remove(&catalog->by_uuid, BY_UUID, volume->record.identity.uuid);
    INVARIANT(catalog->by_uuid.count == catalog->volume_count);
    free(volume->text);
    free(volume);
}

static void tell(const struct catalog *catalog, struct cell_volume *volume,
                 struct volume_change change)
{
    if (catalog->events.volume_changed)
        catalog->events.volume_changed(catalog->events.ctx, volume, change);
}

static void forget(struct catalog *catalog, struct cell_volume *volume)
{
    volume->revision = 0;
    volume->gone = true;
    tell(catalog, volume, (struct volume_change){.vanished = true});
    if (!volume->host) /* otherwise the replica's disposal drops it */
        catalog_volume_drop(catalog, volume);
}

static bool uuid_in(const char *key, uint8_t uuid[16])
{
    const char *slash = strchr(key, '/');
    INVARIANT(slash != NULL);
    return record_uuid(slash + 1, uuid);
}

/* --- views --- */

uint32_t trusted_epoch(struct bytes charter)
{
    struct charter decoded;
    return charter.len && charter_decode(charter, &decoded) == OK ? decoded.epoch : 0;
}

/* The view of a Byzantine volume has all replicas, always. */
static void view_of_charter(struct cell_volume *volume)
{
    struct charter charter;
    if (!trusts_nobody(volume) || charter_decode(volume->record.charter, &charter) != OK)
        return;
    volume->view = (struct view){.number = 1, .primary = charter.members[0].node};
    for (uint32_t i = 0; i < charter.count; i++)
        view_add(&volume->view, charter.members[i].node);
}

/* Where each replica answers alone, all belong to the view, and the registry has only the first. */
static void join_all(struct cell_volume *volume)
{
    struct view view = {.number = volume->view.number, .primary = volume->view.primary};
    if (!volume->sound || !contract_is_lazy(&volume->contract) || !view.number)
        return;
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        view_add(&view, volume->record.replicas[i]);
    if (!view_has(&view, view.primary))
        view.primary = volume->record.replicas[0];
    volume->view = view;
}

void catalog_read_view(struct catalog *catalog, const struct registry_item *item)
{
    uint8_t uuid[16];
    struct view view = {.number = 0};
    if (!uuid_in(item->key, uuid))
        return;
    struct cell_volume *volume =
        item->value.data ? row(catalog, uuid) : catalog_volume(catalog, uuid);
    if (!volume)
        return;
    if (item->value.data && record_decode_view(item->value, &view) != OK) {
        catalog_reject(catalog, item);
        return;
    }
    account(catalog, volume, false);
    volume->view = view;
    volume->view_revision = item->value.data ? item->revision : 0;
    join_all(volume);
    account(catalog, volume, true);
    tell(catalog, volume, (struct volume_change){0});
}

/* --- records --- */

static void adopt(const struct catalog *catalog, struct cell_volume *volume,
                  const struct record_volume *record)
{
    struct contract_fault fault;
    /* Nodes that do not know of charters leave them out; no amendment is taken back. */
    bool current = record->charter.len &&
                   trusted_epoch(record->charter) >= trusted_epoch(volume->record.charter);
    struct bytes charter = current ? record->charter : volume->record.charter;
    char *text = zalloc(record->contract.len + 1 + charter.len);
    uint8_t *behind = (uint8_t *)text;
    bytes_copy(&behind, record->contract);
    behind++; /* the text ends with a NUL */
    charter = bytes_copy(&behind, charter);
    INVARIANT(trusted_epoch(charter) >= trusted_epoch(volume->record.charter));
    free(volume->text);
    volume->text = text;
    volume->record = *record;
    volume->record.contract = (struct bytes){(uint8_t *)text, record->contract.len};
    volume->record.charter = charter;
    volume->sound = contract_parse(volume->record.contract, &volume->contract, &fault) == OK;
    if (!volume->sound)
        catalog_complain(catalog, "volume %s: its contract is not understood: %s", record->name,
                         fault.text);
}

/* False: it is no record of this volume. */
static bool take(struct catalog *catalog, struct cell_volume *volume, struct bytes value)
{
    struct arena arena;
    struct record_volume record;
    arena_init(&arena);
    bool sound = record_decode_volume(value, &arena, &record) == OK &&
                 memcmp(record.identity.uuid, volume->record.identity.uuid, 16) == 0;
    if (sound) {
        account(catalog, volume, false);
        adopt(catalog, volume, &record);
        view_of_charter(volume);
        join_all(volume);
        account(catalog, volume, true);
    }
    arena_free(&arena);
    return sound;
}

void catalog_read_volume(struct catalog *catalog, const struct registry_item *item)
{
    uint8_t uuid[16];
    if (!uuid_in(item->key, uuid))
        return;
    struct cell_volume *volume =
        item->value.data ? row(catalog, uuid) : catalog_volume(catalog, uuid);
    if (volume && !item->value.data)
        forget(catalog, volume);
    if (!volume || !item->value.data)
        return;
    uint32_t epoch = trusted_epoch(volume->record.charter);
    const struct contract before = volume->contract;
    const bool was_sound = volume->sound;
    char name[RECORD_NAME_MAX];
    memcpy(name, volume->record.name, sizeof name);
    if (!take(catalog, volume, item->value)) {
        catalog_reject(catalog, item);
        if (!volume->revision && !volume->host)
            forget(catalog, volume);
        return;
    }
    const struct volume_change change = {
        .renamed = volume->revision && strcmp(name, volume->record.name) != 0,
        .redefined = epoch != trusted_epoch(volume->record.charter) ||
                     before.size_bytes != volume->contract.size_bytes,
        .reworded = volume->revision && was_sound && volume->sound &&
                    (contract_change_effects(&before, &volume->contract) &
                     (EFFECT_AT_ONCE | EFFECT_MOUNTS))};
    INVARIANT(item->revision != 0); /* CT4 */
    volume->revision = item->revision;
    volume->gone = false;
    tell(catalog, volume, change);
}

struct cell_volume *catalog_volume_restore(struct catalog *catalog, const uint8_t uuid[16],
                                           struct bytes record)
{
    INVARIANT(!catalog->filled); /* CT4 */
    bool is_new = !catalog_volume(catalog, uuid);
    struct cell_volume *volume = row(catalog, uuid);
    if (!volume || take(catalog, volume, record))
        return volume;
    if (is_new)
        catalog_volume_drop(catalog, volume);
    return NULL;
}

/* A replica's own record is at least as new. A deleted volume gets no row, because the sweep would
 * take that as leave to purge its chunks. */
void catalog_restore_volume(struct catalog *catalog, const struct registry_item *item)
{
    uint8_t uuid[16];
    if (!uuid_in(item->key, uuid) || catalog_volume(catalog, uuid))
        return;
    struct cell_volume *volume = catalog_volume_restore(catalog, uuid, item->value);
    if (volume && volume->record.deleted)
        catalog_volume_drop(catalog, volume);
}

void catalog_sweep_volumes(struct catalog *catalog)
{
    char key[REGISTRY_KEY_MAX + 1];
    for (struct cell_volume *v = catalog->volumes, *next; v; v = next) {
        const uint8_t *uuid = v->record.identity.uuid;
        next = v->next;
        if (!catalog_key(catalog, record_key_uuid(key, "on", uuid))->revision)
            v->on.count = 0;
        if (!v->revision || !catalog_key(catalog, record_key_uuid(key, "volume", uuid))->revision)
            forget(catalog, v);
    }
}

/* --- on/UUID --- */

struct bytes volume_on_print(const struct placement_on *on, struct arena *arena)
{
    char text[ON_TEXT];
    size_t used = 0;
    INVARIANT(on->count > 0 && on->count <= GROUP_MAX);
    for (uint32_t i = 0; i < on->count; i++)
        used +=
            (size_t)snprintf(text + used, sizeof text - used, "%s%u", i ? "," : "", on->nodes[i]);
    return (struct bytes){arena_copy(arena, text, used), used};
}

static bool parse_on(struct bytes value, struct placement_on *out)
{
    char text[ON_TEXT], *at = text;
    if (value.len == 0 || value.len >= sizeof text)
        return false;
    memcpy(text, value.data, value.len);
    text[value.len] = '\0';
    out->count = 0;
    for (char *end = at; out->count < GROUP_MAX; at = end + 1) {
        unsigned long number = strtoul(at, &end, 10);
        if (end == at || number == 0 || number > RECORD_NODE_LAST || (*end && *end != ','))
            return false;
        out->nodes[out->count++] = (uint32_t)number;
        if (!*end)
            return true;
    }
    return false;
}

void catalog_read_on(struct catalog *catalog, const struct registry_item *item)
{
    uint8_t uuid[16];
    struct placement_on on = {0};
    struct cell_volume *volume = NULL;
    if (uuid_in(item->key, uuid))
        volume = item->value.data ? row(catalog, uuid) : catalog_volume(catalog, uuid);
    if (volume && item->value.data && !parse_on(item->value, &on))
        catalog_reject(catalog, item);
    else if (volume)
        volume->on = on;
}
