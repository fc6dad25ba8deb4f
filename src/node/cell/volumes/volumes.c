/* SPDX-License-Identifier: MIT
 *
 * volumes.c: the cell's volumes and their views, as the registry has them.
 *
 * Law
 *   V1  name/NAME holds the UUID of a volume exactly while that volume's record has this name and
 *       is not deleted: both are written in one change, which expects the record's revision.
 *   V2  What is known of a volume is dropped when the registry says that it is gone, not when the
 *       registry is out of reach.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cell/cell_private.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/rename.h"
#include "node/cell/volumes/trusted.h"

struct cell_volume *volume_of(const struct cell *cell, const uint8_t uuid[16])
{
    for (struct cell_volume *v = cell->volumes; v; v = v->next)
        if (memcmp(v->record.identity.uuid, uuid, 16) == 0)
            return v;
    return NULL;
}

struct cell_volume *volume_named(const struct cell *cell, const char *text)
{
    uint8_t uuid[16];
    struct cell_volume *deleted = NULL;
    if (record_uuid(text, uuid) && volume_of(cell, uuid)) /* before a name that looks like one */
        return volume_of(cell, uuid);
    for (struct cell_volume *v = cell->volumes; v; v = v->next) {
        if (!v->revision || strcmp(v->record.name, text) != 0)
            continue;
        if (!v->record.deleted)
            return v;
        if (!deleted || v->record.deleted > deleted->record.deleted)
            deleted = v;
    }
    return deleted;
}

struct cell_volume *volume_to_mount(const struct cell *cell, const char *text)
{
    struct cell_volume *volume = volume_named(cell, text);
    for (struct cell_volume *v = cell->volumes; v && !volume && !cell->volumes_known; v = v->next)
        if (!v->revision && !v->gone && v->sound && !v->record.deleted &&
            strcmp(v->record.name, text) == 0)
            volume = v;
    return volume;
}

bool volume_shown(const struct cell_volume *volume, enum gate_role role)
{
    if (role == GATE_RESTRICTED)
        return false;
    return role != GATE_GUEST || (volume->sound && !volume->gone && !volume->record.deleted &&
                                  volume->contract.guests == GUESTS_READ);
}

bool volume_names(const struct cell_volume *volume, uint32_t node)
{
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        if (volume->record.replicas[i] == node)
            return true;
    return false;
}

uint32_t replicas_of(const struct cell *cell, uint32_t node)
{
    uint32_t count = 0;
    for (const struct cell_volume *v = cell->volumes; v; v = v->next)
        if (!v->record.deleted && volume_names(v, node))
            count++;
    return count;
}

struct cell_volume *volume_row(struct cell *cell, const uint8_t uuid[16])
{
    struct cell_volume *volume = volume_of(cell, uuid);
    if (volume || cell->volume_count == CELL_VOLUMES_MAX)
        return volume;
    volume = zalloc(sizeof *volume);
    memcpy(volume->record.identity.uuid, uuid, 16);
    volume->next = cell->volumes;
    cell->volumes = volume;
    cell->volume_count++;
    return volume;
}

enum err volume_take(struct cell_volume *volume, struct bytes value)
{
    struct arena arena;
    struct record_volume record;
    struct contract_fault fault;
    arena_init(&arena);
    enum err err = record_decode_volume(value, &arena, &record);
    if (err == OK && memcmp(record.identity.uuid, volume->record.identity.uuid, 16) != 0)
        err = ERR_DECODE;
    if (err == OK) {
        /* Nodes that do not know of first records leave them out; no amendment is taken back. */
        bool current = record.charter.len &&
                       trusted_epoch(record.charter) >= trusted_epoch(volume->record.charter);
        struct bytes charter = current ? record.charter : volume->record.charter;
        char *text = allocated(calloc(1, record.contract.len + 1 + charter.len));
        uint8_t *behind = (uint8_t *)text + record.contract.len + 1;
        memcpy(text, record.contract.data, record.contract.len);
        charter = bytes_copy(&behind, charter);
        free(volume->text);
        volume->text = text;
        volume->record = record;
        volume->record.contract = (struct bytes){(uint8_t *)text, record.contract.len};
        volume->record.charter = charter;
        volume->sound = contract_parse(volume->record.contract, &volume->contract, &fault) == OK;
        if (!volume->sound)
            journal_error("volume %s: its contract is not understood: %s", record.name, fault.text);
        if (trusts_nobody(volume))
            trusted_view(volume);
    }
    arena_free(&arena);
    return err;
}

static bool uuid_in(const char *key, uint8_t uuid[16])
{
    const char *slash = strchr(key, '/');
    return slash && record_uuid(slash + 1, uuid);
}

void volume_drop(struct cell *cell, struct cell_volume *volume)
{
    struct cell_volume **link = &cell->volumes;
    INVARIANT(!volume->host);
    while (*link != volume)
        link = &(*link)->next;
    *link = volume->next;
    cell->volume_count--;
    free(volume->text);
    free(volume);
}

static void forget_volume(struct cell *cell, struct cell_volume *volume)
{
    volume->revision = 0;
    volume->gone = true;
    if (volume->record.deleted)
        cell_chunks_purge(cell, volume);
    if (volume->host)
        host_follow(cell, volume); /* looks after the store, and drops the volume then */
    else
        volume_drop(cell, volume);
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

/* --- volume/UUID --- */

static void volume_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct cell *cell = watch->ctx;
    uint8_t uuid[16];
    if (!uuid_in(item->key, uuid))
        return;
    struct cell_volume *volume = item->value.data ? volume_row(cell, uuid) : volume_of(cell, uuid);
    if (!volume)
        return;
    if (!item->value.data) {
        forget_volume(cell, volume);
        return;
    }
    uint32_t epoch = trusted_epoch(volume->record.charter);
    uint64_t size = volume->contract.size_bytes;
    char name[RECORD_NAME_MAX];
    memcpy(name, volume->record.name, sizeof name);
    enum err err = volume_take(volume, item->value);
    if (err != OK) {
        journal_error("the registry's record %.60s is not understood", item->key);
        if (!volume->revision && !volume->host)
            forget_volume(cell, volume);
        return;
    }
    if (volume->revision && strcmp(name, volume->record.name) != 0)
        rename_announce(cell);
    volume->revision = item->revision;
    volume->seen = true;
    volume->gone = false;
    join_all(volume);
    if (volume->host && trusts_nobody(volume) &&
        (epoch != trusted_epoch(volume->record.charter) || size != volume->contract.size_bytes)) {
        volume->host->restart = true; /* all at once: they have to agree on both */
        volume->host->restart_ns = 0;
    }
    host_follow(cell, volume);
}

static void volumes_lost(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->volumes_known = false;
    for (struct cell_volume *v = cell->volumes; v; v = v->next)
        v->seen = false;
}

void volumes_sweep(struct cell *cell)
{
    const struct cell_node *self = cell_node(cell, cell->file.node);
    if (!cell->volumes_known || !cell->nodes_known || !self || !self->seen)
        return;
    for (struct cell_volume *v = cell->volumes, *next; v; v = next) {
        next = v->next;
        if (!v->seen)
            forget_volume(cell, v);
    }
}

static void volumes_caught_up(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->volumes_known = true;
    volumes_sweep(cell);
}

/* --- view/UUID --- */

static void view_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct cell *cell = watch->ctx;
    uint8_t uuid[16];
    struct view view = {.number = 0};
    struct cell_volume *volume = uuid_in(item->key, uuid) ? volume_row(cell, uuid) : NULL;
    if (!volume)
        return;
    if (item->value.data && record_decode_view(item->value, &view) != OK) {
        journal_error("the registry's record %.60s is not understood", item->key);
        return;
    }
    volume->view = view;
    volume->view_revision = item->value.data ? item->revision : 0;
    join_all(volume);
    host_follow(cell, volume);
}

static void views_lost(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->views_known = false;
}

static void views_caught_up(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->views_known = true;
    for (struct cell_volume *v = cell->volumes; v; v = v->next)
        host_follow(cell, v);
}

/* --- on/UUID --- */

uint32_t copies_missing(const struct cell *cell, const struct placement_on *on, uint32_t replicas)
{
    struct placement_node nodes[CELL_NODES_MAX];
    for (uint32_t i = 0; i < cell->node_count; i++)
        nodes[i] = (struct placement_node){.number = cell->nodes[i].record.number,
                                           .leaving = cell->nodes[i].record.leaving};
    placement_keep(on, nodes, cell->node_count, replicas);
    return placement_missing(nodes, cell->node_count, replicas);
}

struct bytes volume_on_print(const struct placement_on *on, struct arena *arena)
{
    char text[GROUP_MAX * 6 + 1];
    size_t used = 0;
    for (uint32_t i = 0; i < on->count; i++)
        used +=
            (size_t)snprintf(text + used, sizeof text - used, "%s%u", i ? "," : "", on->nodes[i]);
    return (struct bytes){arena_copy(arena, text, used), used};
}

static bool read_on(struct bytes value, struct placement_on *out)
{
    char text[GROUP_MAX * 6 + 1], *at = text;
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

static void on_changed(struct registry_watch *watch, const struct registry_item *item)
{
    struct cell *cell = watch->ctx;
    uint8_t uuid[16];
    struct placement_on on = {0};
    struct cell_volume *volume = NULL;
    if (uuid_in(item->key, uuid))
        volume = item->value.data ? volume_row(cell, uuid) : volume_of(cell, uuid);
    if (!volume)
        return;
    if (item->value.data && !read_on(item->value, &on)) {
        journal_error("the registry's record %.60s is not understood", item->key);
        return;
    }
    volume->on = on;
    volume->on_seen = true;
}

static void on_lost(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->on_known = false;
    for (struct cell_volume *v = cell->volumes; v; v = v->next)
        v->on_seen = false;
}

static void on_caught_up(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    cell->on_known = true;
    for (struct cell_volume *v = cell->volumes; v; v = v->next)
        if (!v->on_seen)
            v->on.count = 0;
}

/* --- the saved registry --- */

/* A replica's own record is at least as new. A deleted volume gets no row, because the sweep would
 * take that as leave to purge its chunks. */
static void restore_volume(void *ctx, const struct registry_item *item)
{
    uint8_t uuid[16];
    if (!uuid_in(item->key, uuid) || volume_of(ctx, uuid))
        return;
    struct cell_volume *volume = volume_row(ctx, uuid);
    if (volume && (volume_take(volume, item->value) != OK || volume->record.deleted))
        volume_drop(ctx, volume);
}

static void restore_on(void *ctx, const struct registry_item *item)
{
    uint8_t uuid[16];
    struct placement_on on = {0};
    struct cell_volume *volume = uuid_in(item->key, uuid) ? volume_of(ctx, uuid) : NULL;
    if (volume && read_on(item->value, &on))
        volume->on = on;
}

void volumes_begin(struct cell *cell)
{
    local_copy_restore(cell, "volume/", restore_volume, cell);
    local_copy_restore(cell, "on/", restore_on, cell);
    cell_watch(cell, (struct registry_watch){.prefix = "on/",
                                             .changed = on_changed,
                                             .lost = on_lost,
                                             .caught_up = on_caught_up});
    cell_watch(cell, (struct registry_watch){.prefix = "volume/",
                                             .changed = volume_changed,
                                             .lost = volumes_lost,
                                             .caught_up = volumes_caught_up});
    cell_watch(cell, (struct registry_watch){.prefix = "view/",
                                             .changed = view_changed,
                                             .lost = views_lost,
                                             .caught_up = views_caught_up});
}
