/* SPDX-License-Identifier: MIT
 *
 * quarantined.c: see quarantined.h.
 */
#include "node/cell/quarantined.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "io/json.h"
#include "io/uv/thread_pool.h"
#include "node/cell/cell_private.h"
#include "node/cell/registry/edit.h"
#include "node/cell/registry/mirror.h"
#include "node/quarantine.h"

#define AGE_TICKS 600u /* a tick takes at least a second, whatever any clock says */

struct quarantined {
    struct cell *cell;
    struct mirror nodes;
    struct thread_pool *worker; /* its own, because a data disk may hang */
    bool looks, publishes;
    struct tally {
        bool known;
        uint64_t entries, bytes;
    } shown;
    /* the job's */
    struct env_job job;
    struct tally counted;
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

static struct tally count(const json_t *roots)
{
    struct tally tally = {.known = true};
    for (size_t i = 0; i < json_array_size(roots); i++) {
        json_t *rows = quarantine_list(json_string_value(json_array_get(roots, i)));
        tally.entries += json_array_size(rows);
        for (size_t k = 0; k < json_array_size(rows); k++)
            tally.bytes += (uint64_t)json_get_integer(json_array_get(rows, k), "bytes");
        json_decref(rows);
    }
    return tally;
}

/* Counting visits every file, so it follows a change: twice, as a new entry is empty at first. */
static void look(struct env_job *job)
{
    struct quarantined *q = OWNER(job, struct quarantined, job);
    json_t *roots = quarantine_roots(q->cell->home.path);
    bool ages = ++q->ticks % AGE_TICKS == 0;
    for (size_t i = 0; ages && i < json_array_size(roots); i++)
        quarantine_age(json_string_value(json_array_get(roots, i)), AGE_TICKS);
    uint64_t changes = changes_in(roots);
    if (ages || changes != q->changes[0] || changes != q->changes[1])
        q->counted = count(roots);
    q->changes[q->ticks % 2] = changes;
    json_decref(roots);
}

static void looked(struct env_job *job)
{
    struct quarantined *q = OWNER(job, struct quarantined, job);
    q->shown = q->counted;
    q->looks = false;
}

static bool is_listed(const struct quarantined *q, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    return mirror_get(&q->nodes, record_key_number(key, "quarantine", node))->revision != 0;
}

static enum err publish(struct edit *edit)
{
    char key[REGISTRY_KEY_MAX + 1];
    record_key_number(key, "quarantine", edit->cell->file.node);
    if (edit->cell->quarantined->shown.entries)
        edit_put_text(edit, key, "1");
    else
        edit_delete(edit, key);
    return OK;
}

static void published(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    edit->cell->quarantined->publishes = false;
    free(edit);
}

void quarantined_tick(struct cell *cell)
{
    struct quarantined *q = cell->quarantined;
    if (!q->looks)
        thread_pool_submit(q->worker, &q->job);
    q->looks = true;
    if (q->publishes || !q->nodes.current || !q->shown.known ||
        is_listed(q, cell->file.node) == (q->shown.entries > 0))
        return;
    q->publishes = true;
    edit_begin(edit_new(sizeof(struct edit), cell, publish, published));
}

json_t *quarantined_report(const struct cell *cell)
{
    const struct quarantined *q = cell->quarantined;
    json_t *elsewhere = json_array();
    for (const struct cell_node *n = cell->nodes; n < cell->nodes + cell->node_count; n++)
        if (n->record.number != cell->file.node && is_listed(q, n->record.number))
            json_array_append_new(elsewhere, json_string(n->record.name));
    return json_pack("{s:o, s:o, s:o}", "entries", json_number(q->shown.entries), "bytes",
                     json_number(q->shown.bytes), "elsewhere", elsewhere);
}

void quarantined_begin(struct cell *cell)
{
    struct quarantined *q = cell->quarantined = zalloc(sizeof *q);
    q->cell = cell;
    q->worker = thread_pool_new(&cell->loop, 1);
    q->job = (struct env_job){.run = look, .done = looked};
    mirror_begin(&q->nodes, cell->registry, "quarantine/");
}

void quarantined_end(struct cell *cell)
{
    mirror_end(&cell->quarantined->nodes, cell->registry);
}
