/* SPDX-License-Identifier: MIT
 *
 * replace.c: one replica of a volume with `replicate = byzantine` gets a successor on another node.
 *
 * Only the volume's owner can say so, by signing an amendment (core/cell/amendment.h). So the
 * command asks twice: with "on" it learns who goes, who comes and with which key; with "charter" it
 * hands in what it has signed. Changes of keys (pactfs key) are handed in likewise.
 */
#include <stdlib.h>

#include "core/cell/amendment.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/commands.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"
#include "node/charter_json.h"

/* --- who goes, and who comes --- */

struct plan {
    struct amendment_plan core;
    struct survey_call call;
    struct ask *ask;
};

/* True: the question has failed, and the plan is freed. */
static bool fails(struct plan *plan, enum err err)
{
    if (err == OK)
        return false;
    ask_fail(plan->ask, err, "%s", plan->core.why.text);
    free(plan);
    return true;
}

static void key_answered(void *ctx, enum err err, json_t *answer)
{
    struct plan *plan = ctx;
    struct cell *cell = plan->ask->cell;
    const uint32_t goes = plan->core.goes, comes = plan->core.comes;
    const char *key = json_get_string(answer, "key"),
               *name = catalog_node_name(cell->catalog, comes);
    if (err != OK || !key)
        err = err_say(&plan->core.why, ERR_UNREACHABLE,
                      "Node %s does not report its key. Start it, or name another.", name);
    else
        err = amendment_check_successor(&plan->core, cell->catalog,
                                        json_get_true(answer, "has_replica"));
    if (fails(plan, err))
        return;
    ask_finish(plan->ask,
               json_pack("{s:b, s:I, s:s, s:I, s:s, s:s}", "ok", 1, "goes", (json_int_t)goes,
                         "goes_name", catalog_node_name(cell->catalog, goes), "comes",
                         (json_int_t)comes, "comes_name", name, "key", key));
    free(plan);
}

static void surveyed(struct survey *survey)
{
    struct plan *plan = OWNER(survey, struct plan, call.survey);
    char uuid[33];
    if (fails(plan, amendment_check_members(&plan->core, survey)))
        return;
    record_uuid_print(survey->uuid, uuid);
    call_node(plan->ask->cell, plan->core.comes,
              &(struct call_options){
                  .json = json_pack("{s:s, s:s}", "request", "replica-key", "volume", uuid),
                  .timeout_ms = CELL_ANSWER_MS,
                  .done = key_answered,
                  .ctx = plan});
}

static void make_plan(struct ask *ask, const struct cell_volume *volume)
{
    const json_t *nodes = json_object_get(ask->json, "on");
    struct placement_on on = {.count = 0};
    struct plan *plan = zalloc(sizeof *plan);
    plan->ask = ask;
    plan->call = (struct survey_call){.cell = ask->cell, .done = surveyed};
    if (json_array_size(nodes) <= GROUP_MAX)
        on.count = (uint32_t)json_array_size(nodes);
    for (uint32_t i = 0; i < on.count; i++)
        on.nodes[i] = (uint32_t)json_integer_value(json_array_get(nodes, i));
    if (!fails(plan, amendment_plan(&plan->core, ask->cell->catalog, volume, &on)))
        survey_begin(&plan->call, volume);
}

/* --- the signed amendment --- */

struct amending {
    struct amendment core; /* first */
    struct ask *ask;
};

static void amended(struct edit *edit, enum err err)
{
    struct amending *amending = (struct amending *)edit;
    if (err == OK)
        ask_done(amending->ask);
    else if (amending->core.why.text[0] && err != ERR_STALE)
        ask_fail(amending->ask, err, "%s", amending->core.why.text);
    else
        ask_fail_registry(amending->ask, err);
    free(amending);
}

static void amend(struct ask *ask, const struct cell_volume *volume)
{
    struct amending *amending = ask_edit(sizeof *amending, ask, amendment_make, amended);
    struct amendment *core = &amending->core;
    amending->ask = ask;
    if (!charter_json_read(ask->json, core->bytes, &core->len))
        core->len = 0;
    enum err err = amendment_verify(core, volume, trusted_signer(ask->cell));
    if (err == OK)
        edit_begin(&core->edit);
    else
        amended(&core->edit, err);
}

void request_volume_replace(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    struct store_error why;
    if (!volume)
        return;
    if (amendment_applies(volume, &why) != OK)
        ask_fail(ask, ERR_NOTSUP, "%s", why.text);
    else if (json_object_get(ask->json, "charter"))
        amend(ask, volume);
    else
        make_plan(ask, volume);
}

/* --- which amendment each replica runs with --- */

static void epochs_answered(void *ctx, const struct call_set *all)
{
    struct ask *ask = ctx;
    json_t *rows = json_array();
    for (const struct gathered *one = all->of; one < all->of + all->count; one++)
        json_array_append_new(rows, json_pack("{s:s, s:b, s:I}", "name",
                                              catalog_node_name(ask->cell->catalog, one->node),
                                              "reachable", one->err == OK, "epoch",
                                              json_get_integer(one->answer, "charter_epoch")));
    ask_finish(ask, json_pack("{s:b, s:o}", "ok", 1, "replicas", rows));
}

void request_volume_epochs(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    struct store_error why;
    struct call_set nodes = {0};
    if (!volume)
        return;
    if (amendment_applies(volume, &why) != OK || !volume->record.replica_count) {
        ask_fail(ask, ERR_NOTSUP, "'%s' has no Byzantine replicas.", volume->record.name);
        return;
    }
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        call_set_add(&nodes, volume->record.replicas[i], CELL_ANSWER_MS);
    call_nodes(ask->cell, &nodes, volume_state_request(volume->record.identity.uuid),
               epochs_answered, ask);
}
