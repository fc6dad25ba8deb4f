/* SPDX-License-Identifier: MIT
 *
 * quarantined.c: see quarantined.h.
 */
#include "node/cell/quarantined.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "core/base/text.h"
#include "core/cell/edit.h"
#include "io/json.h"
#include "io/uv/thread_pool.h"
#include "node/cell/cell_private.h"
#include "node/quarantine.h"

#define AGE_TICKS  600u /* a tick takes at least a second, whatever any clock says */
#define HELD_SHOWN 16u

struct quarantined {
    struct cell *cell;
    struct thread_pool *worker; /* its own, because a data disk may hang */
    bool looks, publishes;
    json_t *shown; /* the rows of quarantine_list; NULL: not known yet */
    /* the job's */
    struct env_job job;
    json_t *listed;             /* NULL: as shown */
    struct text held;           /* the values of all nodes' keys, */
    bool knows_held;            /* if the registry has told them */
    uint64_t ticks, changes[2]; /* of the folders, at the last two looks */
};

static uint64_t changes_in(const json_t *roots)
{
    char path[QUARANTINE_PATH_MAX];
    struct stat st;
    uint64_t hash = 1;
    for (size_t i = 0; i < json_array_size(roots); i++) {
        snprintf(path, sizeof path, "%s/quarantine", json_string_value(json_array_get(roots, i)));
        if (stat(path, &st) == 0)
            hash = checksum64(&st.st_mtim, sizeof st.st_mtim, hash);
    }
    return hash;
}

static json_t *list_all(const json_t *roots)
{
    json_t *all = json_array();
    for (size_t i = 0; i < json_array_size(roots); i++) {
        json_t *rows = quarantine_list(json_string_value(json_array_get(roots, i)));
        json_array_extend(all, rows);
        json_decref(rows);
    }
    return all;
}

/* Listing visits every file, so it follows a change: twice, as a new entry is empty at first. */
static void look(struct env_job *job)
{
    struct quarantined *q = OWNER(job, struct quarantined, job);
    json_t *roots = quarantine_roots(q->cell->home.path);
    bool ages = ++q->ticks % AGE_TICKS == 0;
    for (size_t i = 0; ages && i < json_array_size(roots); i++)
        quarantine_age(json_string_value(json_array_get(roots, i)), AGE_TICKS,
                       q->knows_held ? text_string(&q->held) : NULL);
    uint64_t changes = changes_in(roots);
    if (ages || changes != q->changes[0] || changes != q->changes[1])
        q->listed = list_all(roots);
    q->changes[q->ticks % 2] = changes;
    json_decref(roots);
}

static void looked(struct env_job *job)
{
    struct quarantined *q = OWNER(job, struct quarantined, job);
    if (q->listed) {
        json_decref(q->shown);
        q->shown = q->listed;
        q->listed = NULL;
    }
    q->looks = false;
}

static const struct key_entry *entry_of(const struct quarantined *q, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_key(q->cell->catalog, record_key_number(key, "quarantine", node));
}

/* Of this node's key; empty: it shall have none. */
static struct text own_value(const struct quarantined *q)
{
    struct text value = {0};
    if (json_array_size(q->shown))
        text_add(&value, "1");
    for (size_t i = 0; i < json_array_size(q->shown); i++) {
        const json_t *row = json_array_get(q->shown, i);
        const char *uuid = json_get_string(row, "uuid");
        if (json_get_true(row, "held") && !strstr(text_string(&value), uuid))
            text_add(&value, " %.32s", uuid);
    }
    return value;
}

static bool is_published(const struct quarantined *q)
{
    struct text value = own_value(q);
    bool same =
        strcmp((const char *)entry_of(q, q->cell->file.node)->value.data, text_string(&value)) == 0;
    text_free(&value);
    return same;
}

static enum err publish(struct edit *edit)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct text value = own_value(edit->cell->quarantined);
    record_key_number(key, "quarantine", edit->cell->file.node);
    if (value.len)
        edit_put_text(edit, key, text_string(&value));
    else
        edit_delete(edit, key);
    text_free(&value);
    return OK;
}

static void published(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    edit->cell->quarantined->publishes = false;
    free(edit);
}

static void begin_looking(struct quarantined *q)
{
    const struct cell *cell = q->cell;
    text_free(&q->held);
    q->held = own_value(q);
    for (const struct cell_node *n = cell->catalog->nodes;
         n < cell->catalog->nodes + cell->catalog->node_count; n++)
        text_add(&q->held, " %s", (const char *)entry_of(q, n->record.number)->value.data);
    q->knows_held = cell->catalog->filled;
    q->looks = true;
    thread_pool_submit(q->worker, &q->job);
}

void quarantined_tick(struct cell *cell)
{
    struct quarantined *q = cell->quarantined;
    if (!q->looks)
        begin_looking(q);
    if (q->publishes || !cell->catalog->known || !q->shown || is_published(q))
        return;
    q->publishes = true;
    edit_begin(edit_new(sizeof(struct edit), &cell->plane, publish, published));
}

json_t *quarantined_report(const struct cell *cell)
{
    const struct quarantined *q = cell->quarantined;
    json_t *elsewhere = json_array(), *held = json_array();
    uint64_t bytes = 0;
    for (const struct cell_node *n = cell->catalog->nodes;
         n < cell->catalog->nodes + cell->catalog->node_count; n++)
        if (n->record.number != cell->file.node && entry_of(q, n->record.number)->revision)
            json_array_append_new(elsewhere, json_string(n->record.name));
    for (size_t i = 0; i < json_array_size(q->shown); i++) {
        json_t *row = json_array_get(q->shown, i);
        bytes += (uint64_t)json_get_integer(row, "bytes");
        if (json_get_true(row, "held") && json_array_size(held) < HELD_SHOWN)
            json_array_append(held, row);
    }
    return json_pack("{s:o, s:o, s:o, s:o}", "entries", json_number(json_array_size(q->shown)),
                     "bytes", json_number(bytes), "elsewhere", elsewhere, "held", held);
}

void quarantined_begin(struct cell *cell)
{
    struct quarantined *q = cell->quarantined = zalloc(sizeof *q);
    q->cell = cell;
    q->worker = thread_pool_new(&cell->loop, 1);
    q->job = (struct env_job){.run = look, .done = looked};
}
