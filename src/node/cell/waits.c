/* SPDX-License-Identifier: MIT
 *
 * waits.c: see waits.h.
 */
#include "node/cell/waits.h"

#include <stdlib.h>

#include "core/cell/assignment.h"
#include "core/cell/departure.h"
#include "core/cell/drain.h"
#include "io/json.h"
#include "io/json_name.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/report.h"
#include "node/report_json.h"

#define LISTED_MOST   32u  /* of one node */
#define GATHERED_MOST 128u /* of all */

static json_t *wait_json(const struct cell *cell, const struct cell_wait *wait)
{
    LOCAL_ARENA(arena);
    const struct wait_report report = waits_report(&cell->plane, wait, &arena);
    return REPORT_WRITE(wait_report, &report);
}

/* Routine waits come last, so that the limit drops them first. */
json_t *waits_json(const struct cell *cell)
{
    const struct plane *plane = &cell->plane;
    json_t *rows = json_array();
    for (int routine = 0; routine <= 1; routine++)
        for (uint32_t i = 0; i < plane->wait_count && json_array_size(rows) < LISTED_MOST; i++)
            if (waits_is_routine(&plane->waits[i]) == routine &&
                waits_age_ns(plane, &plane->waits[i]) >= WAITS_SHOWN_NS)
                json_array_append_new(rows, wait_json(cell, &plane->waits[i]));
    return rows;
}

json_t *wait_sentences(const struct cell *cell, const struct cell_wait *wait)
{
    LOCAL_ARENA(arena);
    const struct wait_report report = waits_report(&cell->plane, wait, &arena);
    return json_name(waits_sentences(&report, &arena));
}

static void add_step(const struct cell *cell, const struct controller_step *step, json_t *rows)
{
    if (step->outcome == STEP_WAITS && json_array_size(rows) < LISTED_MOST)
        json_array_append_new(rows, wait_json(cell, &step->wait));
}

static json_t *foreseen_json(struct cell *cell, uint32_t leaver, uint32_t successor)
{
    json_t *rows = json_array();
    struct controller_step step = departure_foresee(&cell->plane, leaver);
    add_step(cell, &step, rows);
    for (struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        step = assignment_foresee(&cell->plane, v, leaver, successor);
        add_step(cell, &step, rows);
        struct chunk_overview chunks = {.current = false};
        if (!chunks_overview(v, &chunks) || !chunks.current)
            continue;
        step = drain_foresee(v, &chunks, leaver);
        add_step(cell, &step, rows);
    }
    return rows;
}

/* --- of all nodes --- */

struct gathering {
    void (*done)(void *ctx, json_t *rows);
    void *ctx;
};

static void nodes_answered(void *ctx, const struct call_set *set)
{
    struct gathering *gathering = ctx;
    json_t *rows = json_array();
    for (uint32_t i = 0; i < set->count && json_array_size(rows) < GATHERED_MOST; i++)
        json_array_extend(rows, json_object_get(set->of[i].answer, "waits"));
    gathering->done(gathering->ctx, rows);
    json_decref(rows);
    free(gathering);
}

/* Consumes `request`. This node is always among those that are asked. */
static void gather(struct cell *cell, json_t *request, void (*done)(void *ctx, json_t *rows),
                   void *ctx)
{
    struct gathering *gathering = zalloc(sizeof *gathering);
    struct call_set set = {.count = 0};
    *gathering = (struct gathering){done, ctx};
    json_object_set_new(request, "request", json_string("waits"));
    json_object_set_new(request, "here", json_true());
    call_set_add(&set, cell->file.node, CELL_ANSWER_MS);
    for (uint32_t i = 0; i < cell->catalog->node_count && set.count < CELL_NODES_MAX; i++)
        if (node_alive(cell, cell->catalog->nodes[i].record.number))
            call_set_add(&set, cell->catalog->nodes[i].record.number, CELL_ANSWER_MS);
    call_nodes(cell, &set, request, nodes_answered, gathering);
}

void waits_gather(struct cell *cell, void (*done)(void *ctx, json_t *rows), void *ctx)
{
    gather(cell, json_object(), done, ctx);
}

static void answer(void *ask, json_t *rows)
{
    ask_finish(ask, json_pack("{s:b, s:O}", "ok", 1, "waits", rows));
}

void request_waits(struct ask *ask)
{
    json_t *leaving = json_object_get(ask->json, "leaving");
    json_t *successor = json_object_get(ask->json, "successor");
    if (!json_get_true(ask->json, "here")) {
        gather(ask->cell, json_pack("{s:O*, s:O*}", "leaving", leaving, "successor", successor),
               answer, ask);
        return;
    }
    const uint32_t leaver = (uint32_t)json_integer_value(leaving);
    json_t *rows = leaver
                       ? foreseen_json(ask->cell, leaver, (uint32_t)json_integer_value(successor))
                       : waits_json(ask->cell);
    answer(ask, rows);
    json_decref(rows);
}
