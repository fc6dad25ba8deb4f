/* SPDX-License-Identifier: MIT
 *
 * stores.c: what this node knows of the cell's S3 stores; see s3.h.
 */
#include <stdio.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/s3/private.h"

static enum err find(void *ctx, const char *name, struct s3_store *out)
{
    return s3_find(ctx, name, out);
}

struct cell_s3 *cell_s3_of(struct cell *cell)
{
    if (cell->s3)
        return cell->s3;
    cell->s3 = zalloc(sizeof *cell->s3);
    cell->s3->cell = cell;
    cell->s3->client = s3_open(&(struct s3_options){.loop = &cell->loop,
                                                    .env = cell->env,
                                                    .limits = s3_limits_default(),
                                                    .find = find,
                                                    .ctx = cell});
    return cell->s3;
}

struct buckets *cell_s3_buckets(struct cell *cell)
{
    return s3_buckets(cell_s3_of(cell)->client);
}

void s3_set_folder(const struct cell *cell, const char *name, struct s3_store *store)
{
    s3_store_set_folder(store, cell->file.uuid, name);
}

enum err s3_find(struct cell *cell, const char *name, struct s3_store *out)
{
    if (!s3_store_decode(s3_entry(cell->catalog, name)->value, out))
        return cell->catalog->filled ? ERR_NOENT : ERR_AGAIN;
    s3_set_folder(cell, name, out);
    return OK;
}

enum err cell_s3_check(struct cell *cell, const char *name, struct store_error *why)
{
    struct s3_store store;
    return s3_find(cell, name, &store) == OK ? OK : s3_refuse_unknown(cell->catalog, name, why);
}

static json_t *row_of(struct cell *cell, const char *name, const struct s3_store *store)
{
    json_t *row = s3_store_json(store, false), *volumes = json_array();
    INVARIANT(!json_object_get(row, "key_id") && !json_object_get(row, "secret")); /* ST1 */
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next)
        if (s3_is_named(v, name) && !v->record.deleted)
            json_array_append_new(volumes, json_string(v->record.name));
    json_object_set_new(row, "name", json_string(name));
    json_object_set_new(row, "folder", json_string(store->folder));
    json_object_set_new(row, "volumes", volumes);
    json_object_set_new(row, "encrypted", json_boolean(store->encrypted));
    return row;
}

void request_s3_list(struct ask *ask)
{
    struct key_range range = catalog_keys(ask->cell->catalog, STORE_KEYS);
    struct s3_store store;
    if (!ask->cell->catalog->filled) {
        ask_fail_registry(ask, ERR_REGISTRY);
        return;
    }
    json_t *rows = json_array();
    for (uint32_t i = 0; i < range.count; i++) {
        const char *key = range.entries[i].key;
        if (s3_find(ask->cell, key + strlen(STORE_KEYS), &store) == OK)
            json_array_append_new(rows, row_of(ask->cell, key + strlen(STORE_KEYS), &store));
    }
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "stores", rows));
}
