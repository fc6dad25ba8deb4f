/* SPDX-License-Identifier: MIT
 *
 * drain.c: see drain.h.
 */
#include "core/cell/drain.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/mark.h"

#define PAUSE_NS   (250 * CELL_MS)
#define BARRIER_NS (3000 * CELL_MS)
#define STALE_NS   (10000 * CELL_MS) /* nobody has looked for so long: the result is forgotten */

/* --- deleted volumes --- */

/* Changes when a volume with chunks is deleted or restored. */
static uint64_t deletions_of(const struct catalog *catalog)
{
    uint64_t sum = 0;
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next)
        if (cell_has_chunks(v) && v->record.deleted)
            sum += checksum64(v->record.identity.uuid, sizeof v->record.identity.uuid, v->revision);
    return sum;
}

/* DR4 */
static void await_restorable(const struct catalog *catalog, struct drained *result)
{
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        if (!cell_may_restore_chunks(v))
            continue;
        result->empty = false;
        result->obstacle = step_of(step_waits(AWAIT_PURGE, 0), CONTROLLER_DRAIN, v);
        return;
    }
}

/* --- a round of questions --- */

/* In the order of UUIDs, because the list changes while answers are awaited. */
static const struct cell_volume *next_volume(const struct plane *plane, const uint8_t after[16])
{
    const struct cell_volume *next = NULL;
    for (const struct cell_volume *v = plane->catalog.volumes; v; v = v->next) {
        const uint8_t *uuid = v->record.identity.uuid;
        if (cell_has_chunks(v) && !v->record.deleted && v->view.number &&
            memcmp(uuid, after, 16) > 0 &&
            (!next || memcmp(uuid, next->record.identity.uuid, 16) < 0))
            next = v;
    }
    return next;
}

/* `count` NULL: the primary does not answer. */
static void note_obstacle(struct drain *drain, const struct drain_count *count)
{
    const struct catalog *catalog = &drain->plane->catalog;
    const struct cell_volume *volume = catalog_volume(catalog, drain->volume);
    struct controller_step step;
    if (!volume || !volume->view.number)
        return; /* it was purged during the round */
    const uint32_t primary = volume->view.primary;
    if (view_is_away(&volume->view))
        step = step_waits(AWAIT_ELSEWHERE, 0);
    else if (!count)
        step =
            step_waits(catalog_alive(catalog, primary) ? AWAIT_PRIMARY : AWAIT_NODE_DOWN, primary);
    else if (count->held)
        step = step_waits(AWAIT_RELEASE, 0);
    else if (count->copies && (count->unreadable || count->unplaceable))
        step = step_waits(count->unreadable ? AWAIT_UNREADABLE : AWAIT_CHUNK_DISK, 0);
    else
        return;
    drain->sum.obstacle = step_of(step, CONTROLLER_DRAIN, volume);
}

static void ask_next(struct drain *drain);

void drain_counted(struct drain *drain, enum err err, const struct drain_count *count)
{
    struct drained *sum = &drain->sum;
    INVARIANT(drain->asks && (err == OK || !count));
    if (!count) {
        sum->counted = false;
        sum->empty &= MUTANT(drain_skips_silent); /* DR1 */
        if (err != OK)
            note_obstacle(drain, NULL);
    } else {
        sum->copies += count->copies;
        sum->bytes += count->bytes;
        sum->empty &= count->empty;
        sum->irreplaceable |= count->copies && count->unreadable;
        note_obstacle(drain, count);
    }
    ask_next(drain);
}

static void end_round(struct drain *drain)
{
    struct drained *sum = &drain->sum;
    const struct drained *last = &drain->result;
    INVARIANT(sum->counted || !sum->empty || MUTANT(drain_skips_silent)); /* DR1 */
    if (!sum->counted) {
        sum->copies = last->copies;
        sum->bytes = last->bytes;
    }
    sum->bytes_most = sum->bytes > last->bytes_most ? sum->bytes : last->bytes_most;
    drain->result = *sum;
    drain->asks = false;
    drain->ended_ns = plane_now(drain->plane);
}

static void ask_next(struct drain *drain)
{
    const struct cell_volume *volume = next_volume(drain->plane, drain->volume);
    drain->sum.empty &= drain->sum.deletions == deletions_of(&drain->plane->catalog); /* DR3 */
    if (!volume || drain->plane->stopping) {
        drain->sum.empty &= !volume;
        end_round(drain);
        return;
    }
    memcpy(drain->volume, volume->record.identity.uuid, sizeof drain->volume);
    drain->plane->ops->count_chunks(drain, volume);
}

static void caught_up(struct barrier *barrier, enum err err)
{
    struct drain *drain = OWNER(barrier, struct drain, barrier);
    INVARIANT(drain->asks && drain->sum.copies == 0);
    if (err != OK)
        drain->sum = (struct drained){
            .obstacle = step_of(step_waits(AWAIT_REGISTRY, 0), CONTROLLER_DRAIN, NULL)};
    ask_next(drain);
}

static void begin_round(struct drain *drain)
{
    struct plane *plane = drain->plane;
    bool knows = plane->catalog.known;
    drain->asks = true;
    drain->sum = (struct drained){
        .empty = knows, .counted = knows, .deletions = deletions_of(&plane->catalog)};
    memset(drain->volume, 0, sizeof drain->volume);
    drain->barrier = (struct barrier){.plane = plane, .timeout_ns = BARRIER_NS, .done = caught_up};
    if (knows && drain->disk != DRAIN_NODE)
        barrier_begin(&drain->barrier); /* DR2 */
    else
        ask_next(drain);
}

/* --- the results --- */

static void tidy(struct plane *plane)
{
    for (struct drain **link = &plane->drains; *link;) {
        struct drain *drain = *link;
        if (!drain->asks && (drain->forgotten || plane_now(plane) - drain->ended_ns > STALE_NS)) {
            *link = drain->next;
            free(drain);
        } else {
            link = &drain->next;
        }
    }
}

static struct drain *drain_of(const struct plane *plane, uint32_t node, uint32_t disk)
{
    struct drain *drain = plane->drains;
    while (drain && (drain->node != node || drain->disk != disk || drain->forgotten))
        drain = drain->next;
    return drain;
}

struct drained drain_look(struct plane *plane, uint32_t node, uint32_t disk)
{
    INVARIANT(node != 0 && disk != 0); /* the home drains only with its node */
    tidy(plane);
    struct drain *drain = drain_of(plane, node, disk);
    if (!drain) {
        drain = zalloc(sizeof *drain);
        *drain = (struct drain){.next = plane->drains, .plane = plane, .node = node, .disk = disk};
        plane->drains = drain;
    }
    if (!drain->asks && (!drain->ended_ns || plane_now(plane) - drain->ended_ns >= PAUSE_NS))
        begin_round(drain);
    struct drained result = drain->result;
    result.empty &= result.deletions == deletions_of(&plane->catalog); /* DR3 */
    if (disk == DRAIN_NODE && catalog_alive(&plane->catalog, node))
        await_restorable(&plane->catalog, &result);
    return result;
}

void drain_forget(struct plane *plane, uint32_t node, uint32_t disk)
{
    struct drain *drain = drain_of(plane, node, disk);
    if (drain)
        drain->forgotten = true;
}

void drains_abandon(struct plane *plane)
{
    INVARIANT(plane->stopping);
    for (struct drain *drain; (drain = plane->drains) != NULL; free(drain))
        plane->drains = drain->next;
}

/* --- at a primary --- */

struct drain_count drain_count(const struct cell_volume *volume,
                               const struct chunk_overview *overview, uint32_t node, uint32_t disk)
{
    struct drain_count count = {.empty = !volume->record.chunks_held,
                                .held = volume->record.chunks_held,
                                .unreadable = overview->counts.unreadable,
                                .unplaceable = overview->counts.unplaceable};
    INVARIANT(overview->current); /* DR1 */
    for (uint32_t i = 0; i < overview->disk_count; i++) {
        const struct chunk_peer *p = &overview->disks[i];
        if (p->node != node || (disk != DRAIN_NODE && p->disk != disk))
            continue;
        count.empty &= !p->eligible && !p->counted.copies;
        count.copies += p->counted.copies;
        count.bytes += p->counted.bytes;
    }
    return count;
}

static bool is_successor(const struct chunk_peer *disk, uint32_t leaver)
{
    return disk->node != leaver && disk->eligible && disk->reach == DISK_UP &&
           !disk->condition.read_only;
}

static uint32_t domains_without(const struct chunk_overview *overview, uint32_t leaver)
{
    const struct chunk_peer *disks = overview->disks;
    uint32_t count = 0;
    for (uint32_t i = 0; i < overview->disk_count; i++) {
        bool is_first = is_successor(&disks[i], leaver);
        for (uint32_t k = 0; is_first && k < i; k++)
            is_first = !is_successor(&disks[k], leaver) || disks[k].domain != disks[i].domain;
        count += is_first;
    }
    return count;
}

struct controller_step drain_foresee(const struct cell_volume *volume,
                                     const struct chunk_overview *overview, uint32_t node)
{
    const struct drain_count count = drain_count(volume, overview, node, DRAIN_NODE);
    const struct contract *contract = &volume->contract;
    const uint32_t fragments =
        overview->counts.coded_bytes ? contract->cold.data + contract->cold.parity : 0;
    const uint32_t domains = domains_without(overview, node);
    struct controller_step step = step_idle();
    if (count.held)
        step = step_waits(AWAIT_RELEASE, 0);
    else if (count.copies && count.unreadable)
        step = step_waits(AWAIT_UNREADABLE, 0);
    else if (count.copies && (domains < contract->replicas || domains < fragments))
        step = step_waits(AWAIT_CHUNK_DISK, 0);
    step.wait.leaver = node;
    return step_of(step, CONTROLLER_DEPARTURE, volume);
}
