/* SPDX-License-Identifier: MIT
 *
 * scrub.c: see scrub.h. A new primary knows nothing of its predecessor's scrub, so it begins anew.
 */
#include "node/cell/chunks/scrub.h"

#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/volumes/chunks.h"

#define FAILURES_MOST 100u /* questions without a usable answer */

static void answered(void *ctx, enum err err, json_t *answer)
{
    struct chunks_scrub *scrub = ctx;
    INVARIANT(scrub->waits);
    scrub->waits = false;
    if (err != OK || !json_get_true(answer, "ok")) {
        scrub->ended = ++scrub->failures == FAILURES_MOST;
        return;
    }
    if (!json_equal(json_object_get(answer, "id"), json_object_get(scrub->state, "id")))
        scrub->earlier += json_get_integer(scrub->state, "damaged");
    json_decref(scrub->state);
    scrub->state = json_incref(answer);
    scrub->ended = !json_get_true(answer, "running");
}

bool chunks_scrub_step(struct chunks_scrub *scrub)
{
    const struct cell_volume *volume = volume_of(scrub->cell, scrub->volume);
    char uuid[33];
    if (scrub->waits || scrub->ended || !volume || !cell_has_chunks(volume))
        return !scrub->waits;
    record_uuid_print(scrub->volume, uuid);
    json_t *json = json_pack("{s:s, s:s, s:O*}", "request", "chunks-scrub", "volume", uuid, "id",
                             json_object_get(scrub->state, "id"));
    scrub->waits = true;
    call_node(scrub->cell, volume->view.number ? volume->view.primary : scrub->cell->file.node,
              &(struct call_options){
                  .json = json, .timeout_ms = CELL_ANSWER_MS, .done = answered, .ctx = scrub});
    return false;
}

json_int_t chunks_scrub_bytes(const struct chunks_scrub *scrub, const char *name)
{
    return json_get_integer(scrub->state, name);
}

void chunks_scrub_finish(struct chunks_scrub *scrub, json_t *answer)
{
    const json_t *state = scrub->state;
    INVARIANT(!scrub->waits);
    if (!state && !scrub->failures)
        return;
    json_int_t skipped = json_get_integer(state, "skipped");
    json_int_t unimported = json_get_integer(state, "origin_bytes");
    const char *s3_failure = json_get_string(state, "s3_failure");
    const json_int_t unread = json_get_integer(state, "s3_bytes"); /* by a primary of 0.6 */
    bool complete = state && !json_get_true(state, "running") && !skipped && !unimported &&
                    !unread && !s3_failure;
    json_object_set_new(
        answer, "chunks",
        json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:b, s:I, s:I, s:s*}", "copies",
                  json_get_integer(state, "copies"), "bytes", json_get_integer(state, "bytes_done"),
                  "damaged", json_get_integer(state, "damaged") + scrub->earlier, "left",
                  json_get_integer(state, "left"), "unreadable",
                  json_get_integer(state, "unreadable"), "skipped", skipped, "complete", complete,
                  "s3_bytes", unread, "origin_bytes", unimported, "s3_failure", s3_failure));
    if (!complete)
        json_object_set_new(answer, "complete", json_false());
    json_decref(scrub->state);
    scrub->state = NULL;
}

void request_chunks_scrub(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    struct chunk_overview overview;
    if (!volume)
        return;
    struct chunk_keeper *keeper = chunks_keeper_of(volume);
    json_int_t id = json_get_integer(ask->json, "id");
    bool leads = chunks_overview(volume, &overview);
    bool known = leads && id && (json_int_t)(chunk_keeper_scrubbed(keeper).id >> 1) == id;
    if (!known && !(leads && chunk_keeper_scrub(keeper))) {
        ask_fail(ask, ERR_BUSY, "This node is not the primary of '%s'.", volume->record.name);
        return;
    }
    struct chunk_scrub s = chunk_keeper_scrubbed(keeper);
    const bool unsearched = (overview.counts.unreadable || s.skipped) && overview.s3_failure;
    ask_finish(ask,
               json_pack("{s:b, s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o*}", "ok", 1,
                         "id", json_number(s.id >> 1), "running", s.running, "copies",
                         json_number(s.copies), "bytes_done", json_number(s.bytes), "bytes_total",
                         json_number(overview.counts.bytes * volume->contract.replicas), "damaged",
                         json_number(s.damaged + overview.counts.lost_objects), "skipped",
                         json_number(s.skipped), "left",
                         json_number(overview.counts.damaged + overview.counts.lost_objects),
                         "unreadable", json_number(overview.counts.unreadable), "origin_bytes",
                         json_number(overview.counts.origin_bytes), "s3_failure",
                         unsearched ? json_string(overview.s3_failure) : NULL));
}
