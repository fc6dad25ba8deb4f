/* SPDX-License-Identifier: MIT
 *
 * cells.c: what the cells have. Each is asked by a thread of its own, so that one that does not
 * answer holds up nobody else.
 */
#include <errno.h>
#include <stdlib.h>
#include <time.h>

#include "automount/space.h"
#include "io/json.h"
#include "node/journal.h"

#define FOLLOW_MS 3000u  /* between two questions, while programs look */
#define REST_MS   30000u /* when nobody has looked for long */
#define ASK_MS    1500
#define VISIT_MS  60000u /* autofs takes away what nobody has looked at for ten minutes */

/* NULL, or a refusal. Its nodes may have moved since the last time: the home says where. */
static json_t *ask(const struct space_cell *cell, struct tree_rows *rows)
{
    struct cell_home *home = cell_home_at(cell->home);
    json_t *refusal =
        home ? tree_ask(home, ASK_MS, rows) : json_refusal(ERR_NOENT, "its home is gone");
    free(home);
    return refusal;
}

/* A node without its registry could take back a change that another one has told. */
static void take(struct space_cell *cell, struct tree_rows *rows)
{
    if (!rows->current && cell->count > 2) {
        free(rows->at);
        return;
    }
    free(cell->rows.at);
    cell->rows = *rows;
    space_arrange(cell);
}

/* Makes the kernel know all names (N2); or, where autofs mounts, visits what is always mounted.
 * With the lock, which it releases meanwhile. */
static void pin_all(struct space_cell *cell)
{
    struct space *space = cell->space;
    for (uint32_t i = 0; i < cell->count && !space->ending && !cell->woken; i++) {
        struct space_node *node = cell->nodes[i];
        if (!space_is_volume(node) || node->standing == NODE_RETIRED || node->pin >= 0 ||
            node->outer)
            continue;
        if (space->maps && (!node->boot || monotonic_ms() - node->wanted_ms < VISIT_MS))
            continue;
        if (space->maps)
            node->wanted_ms = monotonic_ms();
        pthread_mutex_unlock(&space->lock);
        if (space->maps)
            space_visit(node);
        else
            space_pin(node);
        pthread_mutex_lock(&space->lock);
    }
}

/* Until somebody wants to know, or it is time to ask again: longer each time, because every machine
 * of the cell does this, and a cell that is away has to be searched for. */
static void rest(struct space_cell *cell)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += cell->rest_ms / 1000;
    int err = 0;
    while (!cell->space->ending && !cell->woken && err != ETIMEDOUT)
        err = pthread_cond_timedwait(&cell->wake, &cell->space->lock, &until);
    cell->rest_ms = cell->woken                   ? FOLLOW_MS
                    : 2 * cell->rest_ms < REST_MS ? 2 * cell->rest_ms
                                                  : REST_MS;
}

static void *follow(void *ctx)
{
    struct space_cell *cell = ctx;
    struct space *space = cell->space;
    pthread_mutex_lock(&space->lock);
    while (!space->ending) {
        struct tree_rows rows = {};
        const uint64_t began = monotonic_ms();
        pthread_mutex_unlock(&space->lock);
        json_t *refusal = ask(cell, &rows);
        pthread_mutex_lock(&space->lock);
        if (!refusal)
            take(cell, &rows);
        else if (!cell->silent)
            journal("%s: its volumes are not known: %s", cell->name, answer_text(refusal, "error"));
        cell->silent = refusal != NULL;
        json_decref(refusal);
        cell->asked_ms = began;
        cell->woken = false; /* who needs a later question says so again */
        cell->pinning = true;
        space_answer(space);
        if (space->maps && !cell->silent)
            space_map_cell(cell);
        if (!cell->silent)
            pin_all(cell);
        cell->pinning = false;
        space_answer(space);
        if (!space->maps)
            space_mount_due(space);
        rest(cell);
    }
    space->threads--;
    pthread_mutex_unlock(&space->lock);
    return NULL;
}

bool space_follow(struct space *space)
{
    pthread_condattr_t clock;
    pthread_condattr_init(&clock);
    pthread_condattr_setclock(&clock, CLOCK_MONOTONIC);
    for (uint32_t i = 0; i < space->cell_count; i++)
        pthread_cond_init(&space->cells[i].wake, &clock);
    for (uint32_t i = 0; i < space->cell_count; i++) {
        struct space_cell *cell = &space->cells[i];
        pthread_t thread;
        cell->rest_ms = FOLLOW_MS;
        if (pthread_create(&thread, NULL, follow, cell) != 0)
            return false;
        space->threads++;
        pthread_detach(thread);
    }
    pthread_condattr_destroy(&clock);
    return true;
}

bool space_is_ready(const struct space *space)
{
    for (uint32_t i = 0; i < space->cell_count; i++)
        if (!space->cells[i].asked_ms || space->cells[i].pinning)
            return false;
    return true;
}

void space_refresh(struct space_cell *cell, uint32_t age_ms)
{
    if (monotonic_ms() - cell->asked_ms < age_ms)
        return;
    cell->woken = true;
    pthread_cond_signal(&cell->wake);
}
