/* SPDX-License-Identifier: MIT
 *
 * replace.c: one replica of a volume with `replicate = byzantine` gets a successor on another node.
 *
 * Only the volume's owner can say so, by signing an amendment (core/replica/pbft/charter.h). So the
 * command asks twice: with "on" it learns who goes, who comes and with which key; with "charter" it
 * hands in what it has signed.
 *
 * Invariants
 *   RP1  One at a time, and only while all that stay are whole: the successor counts as faulty
 *        until it has copied the volume.
 *   RP2  The successor begins with an empty store.
 *   RP3  The record's charter is authentic, and its epoch only grows.
 */
#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/commands.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/survey.h"
#include "node/cell/volumes/trusted.h"
#include "node/charter_json.h"

STATIC_ASSERT(CHARTER_AMENDED_BYTES <= RECORD_CHARTER_MAX,
              "a record holds an amended first record");

/* --- who goes, and who comes --- */

struct plan {
    struct survey survey;
    struct ask *ask;
    uint32_t goes, comes;
};

static const char *name_of(struct cell *cell, uint32_t node)
{
    const struct cell_node *row = cell_node(cell, node);
    return row ? row->record.name : "?";
}

static void key_answered(void *ctx, enum err err, json_t *answer)
{
    struct plan *plan = ctx;
    struct ask *ask = plan->ask;
    const char *key = json_get_string(answer, "key"), *name = name_of(ask->cell, plan->comes);
    struct store_error why;
    if (err != OK || !key)
        ask_fail(ask, ERR_UNREACHABLE,
                 "Node %s does not report its key. Start it, or name another.", name);
    else if (wire_require(versions_of(&ask->cell->versions, plan->comes), WIRE_FEATURE_AMENDMENTS,
                          name, &why) != OK)
        ask_fail(ask, ERR_NOTSUP, "%s", why.text);
    else if (json_get_true(answer, "has_replica")) /* RP2 */
        ask_fail(ask, ERR_BUSY,
                 "Node %s still has an earlier replica of this volume, which it removes within %u "
                 "minutes. Try again then.",
                 name, CELL_LEFT_S / 60);
    else
        ask_finish(ask,
                   json_pack("{s:b, s:I, s:s, s:I, s:s, s:s}", "ok", 1, "goes",
                             (json_int_t)plan->goes, "goes_name", name_of(ask->cell, plan->goes),
                             "comes", (json_int_t)plan->comes, "comes_name", name, "key", key));
    free(plan);
}

static void surveyed(struct survey *survey)
{
    struct plan *plan = OWNER(survey, struct plan, survey);
    char uuid[33];
    for (const struct copy_row *row = survey->rows; row < survey->rows + survey->count; row++) {
        const char *name = name_of(survey->cell, row->node);
        struct store_error why;
        enum err old = wire_require(versions_of(&survey->cell->versions, row->node),
                                    WIRE_FEATURE_AMENDMENTS, name, &why);
        if (row->node == plan->goes || (row->state == COPY_WHOLE && !old))
            continue;
        if (row->state == COPY_WHOLE)
            ask_fail(plan->ask, old, "%s", why.text);
        else /* RP1 */
            ask_fail(plan->ask, ERR_NO_VIEW,
                     "The replica on %s is %s. All that stay have to be up to date before one is "
                     "replaced.",
                     name, row->state == COPY_AWAY ? "unreachable" : "not complete yet");
        free(plan);
        return;
    }
    record_uuid_print(survey->uuid, uuid);
    call_node(survey->cell, plan->comes,
              &(struct call_options){
                  .json = json_pack("{s:s, s:s}", "request", "replica-key", "volume", uuid),
                  .timeout_ms = CELL_ANSWER_MS,
                  .done = key_answered,
                  .ctx = plan});
}

/* False: `on` is not the replicas' nodes with one exchanged. */
static bool find_exchange(struct plan *plan, const struct cell_volume *volume)
{
    const json_t *on = json_object_get(plan->ask->json, "on");
    uint32_t stay = 0;
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        bool named = false;
        for (size_t k = 0; k < json_array_size(on); k++)
            named =
                named || json_integer_value(json_array_get(on, k)) == volume->record.replicas[i];
        stay += named;
        plan->goes = named ? plan->goes : volume->record.replicas[i];
    }
    for (size_t k = 0; k < json_array_size(on); k++) {
        uint32_t number = (uint32_t)json_integer_value(json_array_get(on, k));
        const struct cell_node *node = cell_node(plan->ask->cell, number);
        if (node && !node->record.leaving && !volume_names(volume, number))
            plan->comes = number;
    }
    return plan->comes && json_array_size(on) == volume->record.replica_count &&
           stay + 1 == volume->record.replica_count;
}

static void make_plan(struct ask *ask, const struct cell_volume *volume)
{
    struct plan *plan = zalloc(sizeof *plan);
    plan->ask = ask;
    plan->survey = (struct survey){.cell = ask->cell, .done = surveyed};
    if (find_exchange(plan, volume)) {
        survey_begin(&plan->survey, volume);
        return;
    }
    ask_fail(ask, ERR_CONTRACT,
             "The first record of '%s' fixes %u replicas, which are replaced one at a time. Name "
             "the %u nodes that keep theirs, and one that has none and is not leaving.",
             volume->record.name, volume->record.replica_count, volume->record.replica_count - 1);
    free(plan);
}

/* --- the signed amendment --- */

struct amending {
    struct edit edit; /* comes first */
    struct ask *ask;
    uint8_t uuid[16], bytes[RECORD_CHARTER_MAX];
    size_t len;
    struct charter charter;
};

static enum err amending_make(struct edit *edit)
{
    struct amending *amending = (struct amending *)edit;
    const struct cell_volume *volume = volume_of(edit->cell, amending->uuid);
    struct placement_on on = {.count = amending->charter.count};
    struct charter before;
    char key[REGISTRY_KEY_MAX + 1];
    if (!volume || !volume->revision || charter_decode(volume->record.charter, &before) != OK ||
        before.epoch + 1 != amending->charter.epoch) /* RP3 */
        return ERR_CONFLICT;
    struct record_volume record = volume->record;
    record.charter = (struct bytes){amending->bytes, amending->len};
    record.replica_count = on.count;
    for (uint32_t i = 0; i < on.count; i++)
        record.replicas[i] = on.nodes[i] = amending->charter.members[i].node;
    edit_put_volume(edit, &record);
    edit_put(edit, record_key_uuid(key, "on", amending->uuid), volume_on_print(&on, &edit->arena));
    return OK;
}

static void amended(struct edit *edit, enum err err)
{
    struct amending *amending = (struct amending *)edit;
    if (err == OK)
        ask_done(amending->ask);
    else
        ask_fail_registry(amending->ask, err);
    free(amending);
}

static void amend(struct ask *ask, const struct cell_volume *volume)
{
    struct amending *amending = ask_edit(sizeof *amending, ask, amending_make, amended);
    struct signer *signer = trusted_signer(ask->cell);
    amending->ask = ask;
    bool read = signer && charter_json_read(ask->json, amending->bytes, &amending->len);
    struct bytes bytes = {amending->bytes, amending->len};
    if (read)
        charter_uuid(signer, bytes, amending->uuid);
    if (read && memcmp(amending->uuid, volume->record.identity.uuid, sizeof amending->uuid) == 0 &&
        charter_authentic(signer, bytes) && charter_decode(bytes, &amending->charter) == OK) {
        edit_begin(&amending->edit);
        return;
    }
    ask_fail(ask, ERR_PERM, "The amendment is not signed by the owner of '%s'.",
             volume->record.name);
    free(amending);
}

void request_volume_replace(struct ask *ask)
{
    const struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    if (!trusts_nobody(volume) || volume->record.deleted)
        ask_fail(ask, ERR_NOTSUP, "'%s' is deleted, or has no 'replicate = byzantine'.",
                 volume->record.name);
    else if (json_object_get(ask->json, "charter"))
        amend(ask, volume);
    else
        make_plan(ask, volume);
}
