/* SPDX-License-Identifier: MIT
 *
 * drain.c: see drain.h.
 */
#include "node/cell/chunks/drain.h"

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/volumes/chunks.h"
#include "node/cell/waits.h"

static void answered(void *ctx, enum err err, json_t *answer)
{
    const struct drain_count count = {
        .empty = json_get_true(answer, "empty"),
        .held = json_get_true(answer, "held"),
        .copies = (uint64_t)json_get_integer(answer, "copies"),
        .bytes = (uint64_t)json_get_integer(answer, "bytes"),
        .unreadable = (uint64_t)json_get_integer(answer, "unreadable"),
        .unplaceable = (uint64_t)json_get_integer(answer, "unplaceable")};
    drain_counted(ctx, err, err == OK && json_get_true(answer, "ok") ? &count : NULL);
}

void drain_ask_primary(struct drain *drain, const struct cell_volume *volume)
{
    char uuid[33];
    record_uuid_print(drain->volume, uuid);
    json_t *json = json_pack("{s:s, s:s, s:o, s:o}", "request", "chunks-on", "volume", uuid, "node",
                             json_number(drain->node), "disk", json_number(drain->disk));
    call_node(drain->plane->cell, volume->view.primary,
              &(struct call_options){
                  .json = json, .timeout_ms = CELL_ANSWER_MS, .done = answered, .ctx = drain});
}

json_t *drain_progress(const struct cell *cell, const struct drained *drained)
{
    const struct controller_step *obstacle = &drained->obstacle;
    json_t *waits_for =
        obstacle->outcome == STEP_WAITS ? wait_sentences(cell, &obstacle->wait) : NULL;
    INVARIANT(drained->bytes <= drained->bytes_most);
    return json_pack("{s:s, s:o, s:o, s:o*}", "text", "chunks are moved elsewhere", "bytes_done",
                     json_number(drained->bytes_most - drained->bytes), "bytes_total",
                     json_number(drained->bytes_most), "waits_for", waits_for);
}

/* --- at a primary --- */

void request_chunks_on(struct ask *ask)
{
    struct chunk_overview overview;
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!chunks_overview(volume, &overview) || !overview.current) {
        ask_fail(ask, ERR_BUSY, "This node has not counted the chunks of '%s'.",
                 volume->record.name);
        return;
    }
    struct drain_count count =
        drain_count(volume, &overview, (uint32_t)json_get_integer(ask->json, "node"),
                    (uint32_t)json_get_integer(ask->json, "disk"));
    ask_finish(ask,
               json_pack("{s:b, s:b, s:o, s:o, s:b, s:o, s:o}", "ok", 1, "empty", count.empty,
                         "copies", json_number(count.copies), "bytes", json_number(count.bytes),
                         "held", count.held, "unreadable", json_number(count.unreadable),
                         "unplaceable", json_number(count.unplaceable)));
}
