/* SPDX-License-Identifier: MIT
 *
 * cells.c: what the cells have. Each is asked by a thread of its own, so that one that does not
 * answer holds up nobody else.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/assert.h"
#include "core/contract/contract.h"
#include "io/json.h"
#include "node/journal.h"

#define FOLLOW_MS 3000u  /* between two questions, while programs look */
#define REST_MS   30000u /* when nobody has looked for long */
#define ASK_MS    1500
#define VISIT_MS  60000u /* autofs takes away what nobody has looked at for ten minutes */

static int by_name(const struct space_volume *a, const struct space_volume *b)
{
    return strcmp(a->name, b->name);
}

RB_GENERATE_INTERNAL(space_tree, space_volume, entry, by_name, static __attribute__((unused)))

struct space_volume *space_find(struct space_cell *cell, const char *name)
{
    struct space_volume wanted;
    if (strlen(name) >= sizeof wanted.name)
        return NULL;
    memcpy(wanted.name, name, strlen(name) + 1);
    return RB_FIND(space_tree, &cell->tree, &wanted);
}

static struct space_volume *add(struct space_cell *cell, const char *name)
{
    struct space_volume *volume = zalloc(sizeof *volume);
    if (cell->count == cell->room) {
        cell->room = cell->room ? 2 * cell->room : 64;
        cell->volumes = allocated(realloc(cell->volumes, cell->room * sizeof(void *)));
    }
    volume->cell = cell;
    volume->pin = -1;
    memcpy(volume->name, name, strlen(name) + 1);
    cell->volumes[cell->count++] = volume;
    volume->ino = cell->ino + cell->count;
    RB_INSERT(space_tree, &cell->tree, volume);
    return volume;
}

/* A volume that is mounted stays so until nobody uses it (volumes.c). */
static void drop(struct space_volume *volume)
{
    volume->listed = false;
    if (volume->state == SPACE_IDLE && volume->pin >= 0) {
        close(volume->pin);
        volume->pin = -1;
    }
}

static void take(struct space_cell *cell, json_t *volumes)
{
    const char *name;
    json_t *how;
    for (uint32_t i = 0; i < cell->count; i++)
        if (!json_object_get(volumes, cell->volumes[i]->name))
            drop(cell->volumes[i]);
    json_object_foreach(volumes, name, how)
    {
        if (!record_name_sound(name))
            continue;
        struct space_volume *volume = space_find(cell, name);
        if (!volume)
            volume = add(cell, name);
        volume->listed = true;
        volume->boot = json_is_string(how) && strcmp(json_string_value(how), "boot") == 0;
    }
}

/* Its nodes may have moved since the last time: the home says where they are. */
static json_t *ask(const struct space_cell *cell)
{
    struct cell_home *home = cell_home_at(cell->home);
    json_t *answer = home ? cell_ask(home, cell_request("names", NULL, NULL), ASK_MS)
                          : json_refusal(ERR_NOENT, "its home is gone");
    free(home);
    return answer;
}

/* Makes the kernel know all names (N2); or, where autofs mounts, visits what is always mounted. */
static void pin_all(struct space_cell *cell, uint32_t count)
{
    struct space *space = cell->space;
    for (uint32_t i = 0; i < count; i++) {
        pthread_mutex_lock(&space->lock);
        struct space_volume *volume = cell->volumes[i];
        bool missing = volume->listed && volume->pin < 0 && !space->ending;
        bool visit = missing && volume->boot && monotonic_ms() - volume->wanted_ms >= VISIT_MS;
        if (visit && space->maps)
            volume->wanted_ms = monotonic_ms();
        pthread_mutex_unlock(&space->lock);
        if (missing && !space->maps)
            space_pin(volume);
        else if (visit && space->maps)
            space_visit(cell, volume->name);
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
    cell->woken = false;
}

static void *follow(void *ctx)
{
    struct space_cell *cell = ctx;
    struct space *space = cell->space;
    pthread_mutex_lock(&space->lock);
    while (!space->ending) {
        pthread_mutex_unlock(&space->lock);
        json_t *answer = ask(cell);
        pthread_mutex_lock(&space->lock);
        if (answer_ok(answer))
            take(cell, json_object_get(answer, "volumes"));
        else if (!cell->silent)
            journal("%s: its volumes are not known: %s", cell->name, answer_text(answer, "error"));
        cell->silent = !answer_ok(answer);
        cell->asked_ms = monotonic_ms();
        bool news = space->maps && !cell->silent && space_map_cell(cell);
        space_answer_cell(cell);
        uint32_t count = cell->silent ? 0 : cell->count;
        pthread_mutex_unlock(&space->lock);
        json_decref(answer);
        if (news)
            space_read_map(cell);
        pin_all(cell, count);
        pthread_mutex_lock(&space->lock);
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
    for (uint32_t i = 0; i < space->cell_count; i++) {
        struct space_cell *cell = &space->cells[i];
        pthread_t thread;
        cell->rest_ms = FOLLOW_MS;
        pthread_cond_init(&cell->wake, &clock);
        if (pthread_create(&thread, NULL, follow, cell) != 0)
            return false;
        space->threads++;
        pthread_detach(thread);
    }
    pthread_condattr_destroy(&clock);
    return true;
}

bool space_ask(struct space_cell *cell)
{
    if (cell->asked_ms && monotonic_ms() - cell->asked_ms < SPACE_AGAIN_MS)
        return false;
    cell->woken = true;
    pthread_cond_signal(&cell->wake);
    return true;
}

void space_refresh(struct space_cell *cell)
{
    if (monotonic_ms() - cell->asked_ms >= FOLLOW_MS)
        space_ask(cell);
}
