/* SPDX-License-Identifier: MIT
 *
 * drain.c: see drain.h.
 */
#include "node/cell/chunks/drain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/volumes/chunks.h"

#define PAUSE_NS (250 * CELL_MS)
#define STALE_NS (10000 * CELL_MS) /* nobody has looked for so long: the result is forgotten */

struct drain {
    struct drain *next;
    struct cell *cell;
    uint32_t node, disk;
    bool asks, forgotten;
    uint64_t ended_ns;
    uint8_t volume[16]; /* the last that was asked for in this round */
    char name[RECORD_NAME_MAX];
    struct drained sum, result;
};

/* --- a round of questions --- */

/* In the order of UUIDs, because the list changes while answers are awaited. */
static const struct cell_volume *next_volume(const struct cell *cell, const uint8_t after[16])
{
    const struct cell_volume *next = NULL;
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        const uint8_t *uuid = v->record.identity.uuid;
        if (cell_has_chunks(v) && !v->record.deleted && v->view.number &&
            memcmp(uuid, after, 16) > 0 &&
            (!next || memcmp(uuid, next->record.identity.uuid, 16) < 0))
            next = v;
    }
    return next;
}

static void say_obstacle(struct drain *drain, const json_t *answer)
{
    char *out = drain->sum.waits_for;
    size_t size = sizeof drain->sum.waits_for;
    if (json_get_true(answer, "held"))
        snprintf(out, size,
                 "'%s' was rescued, and deletes no chunk until: pactfs volume rescue %s --release",
                 drain->name, drain->name);
    else if (json_get_integer(answer, "copies") && json_get_integer(answer, "unreadable"))
        snprintf(out, size,
                 "chunks of '%s' have no readable replica; start their nodes, add their disks to "
                 "other nodes, or delete the files: pactfs volume show %s",
                 drain->name, drain->name);
    else if (json_get_integer(answer, "copies") && json_get_integer(answer, "unplaceable"))
        snprintf(out, size,
                 "no other disk qualifies for chunks of '%s'; add a node or a disk, "
                 "start the nodes that are down, or delete files",
                 drain->name);
}

static void ask_next(struct drain *drain);

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct drain *drain = ctx;
    struct drained *sum = &drain->sum;
    INVARIANT(drain->asks);
    if (err != OK || !json_get_true(answer, "ok")) {
        sum->counted = sum->empty = false; /* DR1 */
        if (err != OK)
            snprintf(sum->waits_for, sizeof sum->waits_for, "the primary of '%s' does not answer",
                     drain->name);
    } else {
        sum->copies += (uint64_t)json_get_integer(answer, "copies");
        sum->bytes += (uint64_t)json_get_integer(answer, "bytes");
        sum->empty &= json_get_true(answer, "empty");
        sum->irreplaceable |=
            json_get_integer(answer, "copies") && json_get_integer(answer, "unreadable");
        say_obstacle(drain, answer);
    }
    ask_next(drain);
}

static void end_round(struct drain *drain)
{
    struct drained *sum = &drain->sum;
    const struct drained *last = &drain->result;
    if (!sum->counted) {
        sum->copies = last->copies;
        sum->bytes = last->bytes;
    }
    sum->bytes_most = sum->bytes > last->bytes_most ? sum->bytes : last->bytes_most;
    drain->result = *sum;
    drain->asks = false;
    drain->ended_ns = cell_now(drain->cell);
}

static void ask_next(struct drain *drain)
{
    const struct cell_volume *volume = next_volume(drain->cell, drain->volume);
    char uuid[33];
    if (!volume || drain->cell->stopping) {
        drain->sum.empty &= !volume;
        end_round(drain);
        return;
    }
    memcpy(drain->volume, volume->record.identity.uuid, sizeof drain->volume);
    memcpy(drain->name, volume->record.name, sizeof drain->name);
    record_uuid_print(drain->volume, uuid);
    json_t *json = json_pack("{s:s, s:s, s:o, s:o}", "request", "chunks-on", "volume", uuid, "node",
                             json_number(drain->node), "disk", json_number(drain->disk));
    call_node(drain->cell, volume->view.primary,
              &(struct call_options){
                  .json = json, .timeout_ms = CELL_ANSWER_MS, .done = answered, .ctx = drain});
}

/* --- the results --- */

static void tidy(struct cell *cell)
{
    for (struct drain **link = &cell->drains; *link;) {
        struct drain *drain = *link;
        if (!drain->asks && (drain->forgotten || cell_now(cell) - drain->ended_ns > STALE_NS)) {
            *link = drain->next;
            free(drain);
        } else {
            link = &drain->next;
        }
    }
}

static struct drain *drain_of(const struct cell *cell, uint32_t node, uint32_t disk)
{
    struct drain *drain = cell->drains;
    while (drain && (drain->node != node || drain->disk != disk || drain->forgotten))
        drain = drain->next;
    return drain;
}

struct drained drain_look(struct cell *cell, uint32_t node, uint32_t disk)
{
    tidy(cell);
    struct drain *drain = drain_of(cell, node, disk);
    if (!drain) {
        drain = zalloc(sizeof *drain);
        *drain = (struct drain){.next = cell->drains, .cell = cell, .node = node, .disk = disk};
        cell->drains = drain;
    }
    if (!drain->asks && (!drain->ended_ns || cell_now(cell) - drain->ended_ns >= PAUSE_NS)) {
        bool knows = cell->catalog->known;
        drain->asks = true;
        drain->sum = (struct drained){.empty = knows, .counted = knows};
        memset(drain->volume, 0, sizeof drain->volume);
        ask_next(drain);
    }
    return drain->result;
}

void drain_forget(struct cell *cell, uint32_t node, uint32_t disk)
{
    struct drain *drain = drain_of(cell, node, disk);
    if (drain)
        drain->forgotten = true;
}

json_t *drain_progress(const struct drained *drained)
{
    INVARIANT(drained->bytes <= drained->bytes_most);
    return json_pack("{s:s, s:o, s:o, s:s*}", "text", "chunks are moved elsewhere", "bytes_done",
                     json_number(drained->bytes_most - drained->bytes), "bytes_total",
                     json_number(drained->bytes_most), "waits_for",
                     drained->waits_for[0] ? drained->waits_for : NULL);
}

/* --- at a primary --- */

void request_chunks_on(struct ask *ask)
{
    struct chunk_overview overview;
    json_int_t node = json_get_integer(ask->json, "node"),
               disk = json_get_integer(ask->json, "disk");
    struct disk_count sum = {0};
    bool drains = true;
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!chunks_overview(volume, &overview) || !overview.current) {
        ask_fail(ask, ERR_BUSY, "This node has not counted the chunks of '%s'.",
                 volume->record.name);
        return;
    }
    for (const struct chunk_peer *p = overview.disks; p < overview.disks + overview.disk_count;
         p++) {
        if (p->node != node || (disk != DRAIN_NODE && p->disk != disk))
            continue;
        drains &= !p->eligible;
        sum.copies += p->counted.copies;
        sum.bytes += p->counted.bytes;
    }
    ask_finish(ask, json_pack("{s:b, s:b, s:o, s:o, s:b, s:o, s:o}", "ok", 1, "empty",
                              drains && !sum.copies && !volume->record.chunks_held, "copies",
                              json_number(sum.copies), "bytes", json_number(sum.bytes), "held",
                              volume->record.chunks_held, "unreadable",
                              json_number(overview.counts.unreadable), "unplaceable",
                              json_number(overview.counts.unplaceable)));
}
