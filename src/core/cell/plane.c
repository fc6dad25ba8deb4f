/* SPDX-License-Identifier: MIT
 *
 * plane.c: see plane.h.
 */
#include "core/cell/plane.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/cell/controllers.h"

uint64_t plane_now(const struct plane *plane)
{
    return plane->env->ops->mono_ns(plane->env);
}

int64_t plane_wall(const struct plane *plane)
{
    return (int64_t)plane->env->ops->wall_ns(plane->env);
}

bool plane_leads(const struct plane *plane)
{
    return catalog_leader(&plane->catalog) == plane->catalog.self;
}

void plane_log(struct plane *plane, enum plane_level level, const char *format, ...)
{
    char line[800];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    plane->ops->log(plane, level, line);
}

void plane_init(struct plane *plane, const struct plane_options *options)
{
    INVARIANT(!plane->env && options->env && options->registry && options->ops);
    INVARIANT(options->self != 0 && options->replicas_max <= CELL_REPLICAS_MAX);
    plane->env = options->env;
    plane->registry = options->registry;
    plane->ops = options->ops;
    plane->cell = options->cell;
    plane->replicas_max = options->replicas_max ? options->replicas_max : CELL_REPLICAS_MAX;
    plane->started_ns = plane_now(plane);
    plane->catalog.self = options->self;
    plane->catalog.events = options->events;
}

void plane_begin(struct plane *plane)
{
    catalog_begin(&plane->catalog, plane->registry);
}

static void run_controllers(struct plane *plane)
{
    assignment_tick(plane);
    log_return_tick(plane);
    growth_tick(plane);
    if (!catalog_is_own(&plane->catalog)) /* PL1 */
        return;
    purge_relieve(plane);
    if (!plane_leads(plane))
        return;
    departure_tick(plane);
    purge_tick(plane);
    s3_purge_tick(plane);
    transfer_tick(plane);
    selection_tick(plane);
}

void plane_tick(struct plane *plane)
{
    INVARIANT(!plane->stopping && plane->registry);
    run_controllers(plane);
    waits_sweep(plane);
}

void plane_end(struct plane *plane)
{
    INVARIANT(plane->stopping);
    catalog_end(&plane->catalog, plane->registry);
    plane->registry = NULL;
    free(plane->waits);
    plane->waits = NULL;
    plane->wait_count = plane->wait_room = 0;
}
