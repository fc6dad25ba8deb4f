/* SPDX-License-Identifier: MIT
 *
 * waits.c: see waits.h.
 */
#include "core/cell/waits.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/cell/plane.h"
#include "core/cell/report/node.h"

struct controller_step step_waits(enum awaited cause, uint32_t node)
{
    INVARIANT(cause != AWAIT_NOTHING && (node != 0) == awaited_blames(cause)); /* WA1 */
    return (struct controller_step){.outcome = STEP_WAITS, .wait = {.cause = cause, .node = node}};
}

struct controller_step step_waits_because(enum awaited cause, uint32_t node, const char *detail)
{
    struct controller_step step = step_waits(cause, node);
    (void)snprintf(step.wait.detail, sizeof step.wait.detail, "%.*s", (int)WAITS_DETAIL_MAX - 1,
                   detail);
    return step;
}

struct controller_step step_of(struct controller_step step, enum controller controller,
                               const struct cell_volume *volume)
{
    step.wait.controller = controller;
    step.wait.of_replicas = volume && controller != CONTROLLER_DRAIN;
    if (volume) {
        memcpy(step.wait.volume, volume->record.name, sizeof step.wait.volume);
        memcpy(step.wait.uuid, volume->record.identity.uuid, sizeof step.wait.uuid);
    }
    return step;
}

/* The same steps of assignment.c serve these three, so a volume has one wait for them all. */
static bool is_of_placement(const struct cell_wait *wait)
{
    return wait->controller == CONTROLLER_DEPARTURE || wait->controller == CONTROLLER_MOVE ||
           wait->controller == CONTROLLER_REPAIR;
}

static bool same_subject(const struct cell_wait *a, const struct cell_wait *b)
{
    if (!a->of_replicas || !b->of_replicas)
        return a->of_replicas == b->of_replicas && a->controller == b->controller &&
               a->leaver == b->leaver;
    return memcmp(a->uuid, b->uuid, sizeof a->uuid) == 0 &&
           (a->controller == b->controller || (is_of_placement(a) && is_of_placement(b)));
}

uint64_t waits_age_ns(const struct plane *plane, const struct cell_wait *wait)
{
    return wait->since_ns ? plane_now(plane) - wait->since_ns : 0;
}

static void log_once(struct plane *plane, struct cell_wait *wait)
{
    struct arena arena;
    if (wait->logged || waits_is_routine(wait) || waits_age_ns(plane, wait) < WAITS_LOGGED_NS)
        return;
    wait->logged = true;
    arena_init(&arena);
    plane_log(plane, PLANE_INFO, "%s", waits_report(plane, wait, &arena).text);
    arena_free(&arena);
}

void waits_note(struct plane *plane, const struct controller_step *step)
{
    const struct cell_wait *wait = &step->wait;
    uint32_t at = 0;
    INVARIANT(step->outcome && (step->outcome == STEP_WAITS) == (wait->cause != AWAIT_NOTHING));
    if (step->outcome != STEP_WAITS || plane->stopping)
        return;
    INVARIANT((wait->controller == CONTROLLER_DEPARTURE) == (wait->leaver != 0));
    while (at < plane->wait_count && !same_subject(&plane->waits[at], wait)) /* WA2 */
        at++;
    if (at == WAITS_MAX)
        return;
    if (at == plane->wait_count) {
        plane->waits = grow(plane->waits, at, &plane->wait_room, sizeof *plane->waits);
        plane->waits[plane->wait_count++] = (struct cell_wait){.cause = AWAIT_NOTHING};
    }
    struct cell_wait *kept = &plane->waits[at];
    const bool lasts = kept->since_ns && (!wait->progress || wait->progress == kept->progress);
    const uint64_t since_ns = lasts ? kept->since_ns : plane_now(plane);
    const uint64_t progress = wait->progress ? wait->progress : kept->progress;
    const bool logged = lasts && kept->logged && kept->cause == wait->cause;
    *kept = *wait;
    kept->since_ns = since_ns;
    kept->progress = progress;
    kept->logged = logged;
    kept->renewed = true;
    log_once(plane, kept);
}

void waits_sweep(struct plane *plane)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < plane->wait_count; i++)
        if (plane->waits[i].renewed) {
            plane->waits[count] = plane->waits[i];
            plane->waits[count++].renewed = false;
        }
    plane->wait_count = count;
}

const struct cell_wait *waits_of_volume(const struct plane *plane, const struct cell_volume *volume,
                                        enum controller controller)
{
    for (uint32_t i = 0; i < plane->wait_count; i++) {
        const struct cell_wait *wait = &plane->waits[i];
        if (wait->of_replicas && wait->controller == controller &&
            memcmp(wait->uuid, volume->record.identity.uuid, sizeof wait->uuid) == 0)
            return wait;
    }
    return NULL;
}
