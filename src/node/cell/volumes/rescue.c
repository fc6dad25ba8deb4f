/* SPDX-License-Identifier: MIT
 *
 * rescue.c: the requests "volume-rescue" and "replica-unfence"; core/cell/volume_rescue.h decides.
 */
#include <stdlib.h>

#include "core/cell/volume_rescue.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/cell_private.h"
#include "node/cell/commands.h"
#include "node/cell/migration/migration.h"
#include "node/cell/report.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/survey.h"

static const char *const state_names[] = {"away",    "opening", "failed",   "incomplete", "whole",
                                          "witness", "fenced",  "old-home", "whole"};

struct rescue {
    struct volume_rescue core; /* first */
    struct ask *ask;
    struct survey_call call;
    bool chunks; /* it has data = chunks */
};

static const char *name_of(const struct rescue *rescue, uint32_t node)
{
    const struct cell_node *row = cell_node(rescue->ask->cell, node);
    return row ? row->record.name : "?";
}

static void finish(struct rescue *rescue, enum err err)
{
    const struct volume_rescue *core = &rescue->core;
    const struct survey *survey = core->survey;
    json_t *rows = json_array();
    for (uint32_t i = 0; i < survey->count && err == OK; i++) {
        const struct copy_row *row = &survey->rows[i];
        bool served = view_has(&survey->view, row->node) && !row->witness && row != core->chosen;
        json_t *json = json_pack("{s:I, s:s, s:s, s:b, s:s}", "node", (json_int_t)row->node, "name",
                                 name_of(rescue, row->node), "state", state_names[row->state],
                                 "member", served, "trouble", row->trouble);
        if (copy_is_complete(row) || row->state == COPY_WITNESS)
            json_object_set_new(json, "last", report_stamp(row->last));
        json_array_append_new(rows, json);
    }
    if (err == OK)
        ask_finish(rescue->ask,
                   json_pack("{s:b, s:b, s:I, s:O, s:o, s:s*}", "ok", 1, "chunks", rescue->chunks,
                             "node", (json_int_t)core->chosen->node, "replicas", rows, "view",
                             report_view(core->next.number ? &core->next : &survey->view),
                             "left_for", migration_left_for(rescue->ask->cell, survey->uuid)));
    else if (core->why.text[0])
        ask_fail(rescue->ask, err, "%s", core->why.text);
    else
        ask_fail_registry(rescue->ask, err);
    json_decref(rows);
    free(rescue);
}

static void unfenced(void *ctx, enum err err, json_t *answer)
{
    struct rescue *rescue = ctx;
    if (err != OK || !json_get_true(answer, "ok")) {
        const char *why = err == OK ? json_get_string(answer, "error") : NULL;
        err = err_say(&rescue->core.why, ERR_UNREACHABLE,
                      "The replica of '%s' on %s may still be fenced (%s). Run the rescue "
                      "again.",
                      rescue->core.name, name_of(rescue, rescue->core.chosen->node),
                      why ? why : err_text(err));
    }
    finish(rescue, err);
}

/* VR4 */
static void unfence(struct rescue *rescue)
{
    char uuid[33];
    record_uuid_print(rescue->call.survey.uuid, uuid);
    json_t *request = json_pack("{s:s, s:s}", "request", "replica-unfence", "volume", uuid);
    call_node(rescue->ask->cell, rescue->core.chosen->node,
              &(struct call_options){
                  .json = request, .timeout_ms = CELL_ANSWER_MS, .done = unfenced, .ctx = rescue});
}

void request_replica_unfence(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    enum err err = volume->host ? host_unfence(volume->host) : ERR_NOENT;
    if (err == OK)
        ask_finish(ask, json_pack("{s:b}", "ok", 1));
    else
        ask_fail(ask, err, "cannot remove its file 'fenced': %s", err_text(err));
}

static void rescued(struct edit *edit, enum err err)
{
    struct rescue *rescue = (struct rescue *)edit;
    if (err == OK)
        journal_error(
            "volume %s: rescue: node %u continues alone; the members of view %llu are lost",
            rescue->core.name, rescue->core.chosen->node,
            (unsigned long long)rescue->call.survey.view.number);
    if (err == OK && rescue->core.unfences)
        unfence(rescue);
    else
        finish(rescue, err);
}

static void all_answered(struct survey *survey)
{
    struct rescue *rescue = OWNER(survey, struct rescue, call.survey);
    enum err err = volume_rescue_choose(&rescue->core);
    if (err != OK || !json_object_get(rescue->ask->json, "view"))
        finish(rescue, err);
    else
        edit_begin(&rescue->core.edit);
}

void request_volume_rescue(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    const json_t *seen = json_object_get(ask->json, "view");
    struct store_error why;
    ask->only_plans = !seen;
    if (!volume)
        return;
    enum err err = volume_rescue_applies(
        volume, seen ? (uint64_t)json_integer_value(seen) : volume->view.number, &why);
    if (err != OK) {
        ask_fail(ask, err, "%s", why.text);
        return;
    }
    struct cell_node *node = json_object_get(ask->json, "node") ? ask_node(ask, "node") : NULL;
    if (!node && json_object_get(ask->json, "node"))
        return;
    struct rescue *rescue = ask_edit(sizeof *rescue, ask, volume_rescue_make, rescued);
    rescue->ask = ask;
    rescue->core.wished = node ? node->record.number : 0;
    rescue->core.survey = &rescue->call.survey;
    rescue->chunks = cell_has_chunks(volume);
    rescue->call = (struct survey_call){.cell = ask->cell, .done = all_answered};
    survey_begin(&rescue->call, volume);
}
