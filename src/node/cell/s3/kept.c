/* SPDX-License-Identifier: MIT
 *
 * kept.c: objects in quarantine; see ST4 of s3.h. An entry has one file, data/objects.json:
 * {store, keys}. Jobs run one at a time, so no object gets two entries on a node.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "io/whole_file.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/s3/private.h"
#include "node/quarantine.h"

#define RELEASE_EVERY_NS (5000 * CELL_MS)
#define QUEUED_MOST      64u /* the next listing names the objects again */

struct kept_job {
    struct env_job job;
    struct kept_job *next;
    struct cell *cell;
    uint8_t uuid[16];
    char volume[RECORD_NAME_MAX];
    json_t *objects; /* as in the file */
    uint32_t turn;   /* chooses among the released entries, so that none holds the others up */
    char id[32];     /* of that entry */
};

static void job_done(struct env_job *job)
{
    struct kept_job *kept = OWNER(job, struct kept_job, job);
    struct cell *cell = kept->cell;
    INVARIANT(cell->s3->kept == kept);
    cell->s3->kept = kept->next;
    json_decref(kept->objects);
    free(kept);
    if (cell->s3->kept && !cell->stopping)
        cell->env->ops->submit(cell->env, &cell->s3->kept->job);
}

static const char *file_in(const char *data, char out[QUARANTINE_PATH_MAX + 16])
{
    snprintf(out, QUARANTINE_PATH_MAX + 16, "%s/objects.json", data);
    return out;
}

static bool is_of_objects(const json_t *row)
{
    return strcmp(json_get_string(row, "kind"), "objects") == 0;
}

static json_t *objects_of(const json_t *row)
{
    char path[QUARANTINE_PATH_MAX + 16];
    return is_of_objects(row) ? json_load_file(file_in(json_get_string(row, "path"), path), 0, NULL)
                              : NULL;
}

/* --- entering --- */

/* As the members of an object. */
static json_t *keys_in_quarantine(const char *home)
{
    json_t *rows = quarantine_list(home), *known = json_object();
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *objects = objects_of(json_array_get(rows, i));
        const json_t *keys = json_object_get(objects, "keys");
        for (size_t j = 0; j < json_array_size(keys); j++)
            json_object_set_new(known, json_string_value(json_array_get(keys, j)), json_true());
        json_decref(objects);
    }
    json_decref(rows);
    return known;
}

static void write_entry(const struct kept_job *kept, json_t *keys)
{
    const char *store = json_get_string(kept->objects, "store");
    char reason[160], path[QUARANTINE_PATH_MAX + 16];
    const struct quarantine_item item = {
        .kind = QUARANTINE_OBJECTS, .uuid = kept->uuid, .volume = kept->volume, .reason = reason};
    struct quarantine_entry entry;
    struct store_error error = {""};
    INVARIANT(json_array_size(keys) <= CHUNK_OBJECTS_PAGE);
    snprintf(reason, sizeof reason,
             "another state of the volume may need %zu of the objects in s3(%s)",
             json_array_size(keys), store);
    json_t *json = json_pack("{s:s, s:O}", "store", store, "keys", keys);
    char *text = allocated(json_dumps(json, JSON_INDENT(1)));
    if (quarantine_begin(kept->cell->home.path, &item, &entry, &error) != OK ||
        whole_file_write(file_in(entry.data, path), bytes_from(text), 0600, &error) != OK)
        journal_error("quarantine: %s", error.text);
    free(text);
    json_decref(json);
}

static void enter(struct env_job *job)
{
    const struct kept_job *kept = OWNER(job, struct kept_job, job);
    const json_t *keys = json_object_get(kept->objects, "keys");
    json_t *known = keys_in_quarantine(kept->cell->home.path), *page = json_array();
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (!json_object_get(known, json_string_value(json_array_get(keys, i))))
            json_array_append(page, json_array_get(keys, i));
        if (json_array_size(page) == CHUNK_OBJECTS_PAGE) {
            write_entry(kept, page);
            json_array_clear(page);
        }
    }
    if (json_array_size(page))
        write_entry(kept, page);
    json_decref(page);
    json_decref(known);
}

json_t *s3_keys_json(const uint8_t volume[16], const struct chunk_name *names, uint32_t count)
{
    json_t *keys = json_array();
    char key[BUCKET_KEY_MAX];
    for (uint32_t i = 0; i < count; i++) {
        bucket_key(volume, names[i], key);
        json_array_append_new(keys, json_string(key));
    }
    return keys;
}

void cell_s3_quarantine(struct cell *cell, const struct cell_volume *volume,
                        const struct s3_objects *objects)
{
    struct kept_job **link = &cell_s3_of(cell)->kept;
    uint32_t queued = 0;
    for (; *link; link = &(*link)->next)
        queued++;
    if (queued == QUEUED_MOST || cell->stopping)
        return;
    struct kept_job *kept = *link = zalloc(sizeof *kept);
    *kept = (struct kept_job){.job = {.run = enter, .done = job_done}, .cell = cell};
    memcpy(kept->uuid, volume->record.identity.uuid, sizeof kept->uuid);
    memcpy(kept->volume, volume->record.name, sizeof kept->volume);
    kept->objects = json_pack("{s:s, s:o}", "store", objects->store, "keys",
                              s3_keys_json(kept->uuid, objects->names, objects->count));
    if (!queued)
        cell->env->ops->submit(cell->env, &kept->job);
}

/* --- leaving --- */

static void find_released(struct env_job *job)
{
    struct kept_job *kept = OWNER(job, struct kept_job, job);
    json_t *rows = quarantine_list(kept->cell->home.path);
    for (size_t i = 0, count = json_array_size(rows); i < count && !kept->id[0]; i++) {
        const json_t *row = json_array_get(rows, (i + kept->turn) % count);
        if (!json_get_true(row, "released") || !is_of_objects(row) ||
            !record_uuid(json_get_string(row, "uuid"), kept->uuid))
            continue;
        snprintf(kept->id, sizeof kept->id, "%s", json_get_string(row, "id"));
        kept->objects = objects_of(row);
    }
    json_decref(rows);
}

static void forget(struct env_job *job)
{
    const struct kept_job *kept = OWNER(job, struct kept_job, job);
    quarantine_purge(kept->cell->home.path, kept->id, ERASE_REDUNDANT, NULL);
}

/* An object that outlives its entry gets a new one with the next listing. */
static void forget_later(struct kept_job *kept)
{
    INVARIANT(kept->id[0]);
    kept->job = (struct env_job){.run = forget, .done = job_done};
    kept->cell->s3->release_ns = 0;
    kept->cell->env->ops->submit(kept->cell->env, &kept->job);
}

static void discarded(void *ctx, enum err err, json_t *answer)
{
    struct kept_job *kept = ctx;
    if (err == OK && json_get_true(answer, "ok") && !kept->cell->stopping)
        forget_later(kept);
    else
        job_done(&kept->job);
}

/* The objects of a volume that is deleted for good are for core/cell/s3_purge.c. */
static void release(struct env_job *job)
{
    struct kept_job *kept = OWNER(job, struct kept_job, job);
    const struct cell_volume *volume = volume_of(kept->cell, kept->uuid);
    char uuid[33];
    if (!kept->id[0] || kept->cell->stopping || (volume && !volume->view.number)) {
        job_done(job);
        return;
    }
    if (!volume || !kept->objects) {
        forget_later(kept);
        return;
    }
    record_uuid_print(kept->uuid, uuid);
    json_t *json = json_pack("{s:s, s:s}", "request", "objects-discard", "volume", uuid);
    json_object_update_missing(json, kept->objects);
    call_node(kept->cell, volume->view.primary,
              &(struct call_options){
                  .json = json, .timeout_ms = CELL_ANSWER_MS, .done = discarded, .ctx = kept});
}

void cell_s3_tick(struct cell *cell)
{
    struct cell_s3 *s3 = cell_s3_of(cell);
    if (s3->kept || !catalog_keys(cell->catalog, "s3/").count || !cell->catalog->known ||
        cell_now(cell) < s3->release_ns)
        return;
    s3->release_ns = cell_now(cell) + RELEASE_EVERY_NS;
    s3->kept = zalloc(sizeof *s3->kept);
    *s3->kept = (struct kept_job){
        .job = {.run = find_released, .done = release}, .cell = cell, .turn = s3->release_turn++};
    cell->env->ops->submit(cell->env, &s3->kept->job);
}

void request_objects_discard(struct ask *ask)
{
    const json_t *keys = json_object_get(ask->json, "keys");
    struct chunk_objects page = {.store = json_get_string(ask->json, "store")};
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    for (size_t i = 0; i < json_array_size(keys) && i < CHUNK_OBJECTS_PAGE; i++) {
        const char *key = json_string_value(json_array_get(keys, i));
        page.count +=
            key && bucket_key_parse(volume->record.identity.uuid, key, &page.names[page.count]);
    }
    struct chunk_keeper *keeper = chunks_keeper_of(volume);
    if (page.count != json_array_size(keys) || !cold_store_sound(page.store))
        ask_fail(ask, ERR_USAGE, "The request needs a store, and up to %u keys of the volume.",
                 CHUNK_OBJECTS_PAGE);
    else if (!keeper || !chunk_keeper_discard(keeper, &page))
        ask_fail(ask, ERR_BUSY, "This node cannot delete objects of '%s' now.",
                 volume->record.name);
    else
        ask_done(ask);
}
