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
#include "core/cell/expiry.h"
#include "io/json.h"
#include "io/uv/thread_pool.h"
#include "node/cell/cell_private.h"
#include "node/quarantine.h"

#define AGE_TICKS  600u /* a tick takes at least a second, whatever any clock says */
#define HELD_SHOWN 16u

struct quarantined {
    struct cell *cell;
    struct thread_pool *worker; /* its own, because a data disk may hang */
    bool looks;
    struct expiry_summary summary; /* of `shown` */
    json_t *shown;                 /* the rows of quarantine_list; NULL: not known yet */
    /* the job's */
    struct env_job job;
    json_t *listed;    /* NULL: as shown */
    const char *holds; /* of expiry_holds, in `held` */
    struct text held;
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
        quarantine_age(json_string_value(json_array_get(roots, i)), AGE_TICKS, q->holds);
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
        text_free(&q->summary.text);
        for (size_t i = 0; i < json_array_size(q->shown); i++) {
            const json_t *row = json_array_get(q->shown, i);
            expiry_summarise(&q->summary, json_get_string(row, "uuid"), json_get_true(row, "held"));
        }
    }
    q->looks = false;
}

static void begin_looking(struct quarantined *q)
{
    text_free(&q->held);
    q->holds = expiry_holds(&q->summary, q->cell->catalog, &q->held);
    q->looks = true;
    thread_pool_submit(q->worker, &q->job);
}

void quarantined_tick(struct cell *cell)
{
    struct quarantined *q = cell->quarantined;
    if (!q->looks)
        begin_looking(q);
    if (q->shown)
        expiry_publish(&q->summary, &cell->plane);
}

json_t *quarantined_report(const struct cell *cell)
{
    const struct quarantined *q = cell->quarantined;
    json_t *elsewhere = json_array(), *held = json_array();
    uint64_t bytes = 0;
    for (const struct cell_node *n = cell->catalog->nodes;
         n < cell->catalog->nodes + cell->catalog->node_count; n++)
        if (n->record.number != cell->file.node &&
            expiry_key(cell->catalog, n->record.number)->revision)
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
