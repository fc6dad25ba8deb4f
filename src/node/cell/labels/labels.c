/* SPDX-License-Identifier: MIT
 *
 * labels.c: reading and changing labels; see labels.h.
 */
#include "node/cell/labels/labels.h"

#include <stdlib.h>

#include "core/cell/selection.h"
#include "io/json.h"
#include "node/cell/commands.h"

const char *labels_of_uuid(const struct cell *cell, const uint8_t uuid[16])
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_labels(cell->catalog, record_key_uuid(key, "label/volume", uuid));
}

const char *labels_of_volume(const struct cell *cell, const struct cell_volume *volume)
{
    return labels_of_uuid(cell, volume->record.identity.uuid);
}

json_t *labels_json(const char *labels)
{
    json_t *object = json_object();
    struct label label;
    while (labels_next(&labels, &label))
        json_object_set_new(object, label.key, json_string(label.value));
    return object;
}

static bool are_known(struct ask *ask)
{
    if (ask->cell->catalog->filled)
        return true;
    ask_fail(ask, ERR_REGISTRY,
             "This node has not reached the registry yet, and does not know the labels. See: "
             "pactfs status");
    return false;
}

const char *labels_asked(struct ask *ask)
{
    struct store_error error = {""};
    const char *selector = json_get_string(ask->json, "where");
    if (!selector)
        return "";
    if (selector_check(selector, &error) != OK) {
        ask_fail(ask, ERR_USAGE, "%s", error.text);
        return NULL;
    }
    return are_known(ask) ? selector : NULL;
}

/* The key of the labels that the request is about, and the node's number or 0. False: the request
 * has been failed. */
static bool asked_key(struct ask *ask, char key[REGISTRY_KEY_MAX + 1], uint32_t *number)
{
    *number = 0;
    if (!are_known(ask))
        return false;
    if (json_object_get(ask->json, "volume") || ask->role < GATE_CLIENT) { /* LC1 */
        const struct cell_volume *volume = ask_volume(ask);
        if (volume)
            record_key_uuid(key, "label/volume", volume->record.identity.uuid);
        return volume != NULL;
    }
    const struct cell_node *node = ask_node(ask, "node");
    if (!node)
        return false;
    *number = node->record.number;
    record_key_number(key, "label/node", *number);
    return true;
}

static json_t *answer_with(const char *labels)
{
    return json_pack("{s:b, s:o}", "ok", 1, "labels", labels_json(labels));
}

void request_labels(struct ask *ask)
{
    char key[REGISTRY_KEY_MAX + 1];
    uint32_t node;
    if (asked_key(ask, key, &node))
        ask_finish(ask, answer_with(catalog_labels(ask->cell->catalog, key)));
}

void labels_report_placement(const struct cell *cell, const struct cell_volume *volume,
                             struct volume_report *report)
{
    const char *selector = selection_of(cell->catalog, volume);
    if (!selector[0])
        return;
    report->on_labels = selector;
    report->misplaced = count_of(selection_misplaced(cell->catalog, volume));
}

/* --- changing --- */

#define POLL_NS    (2 * CELL_MS)
#define VISIBLE_NS (1000 * CELL_MS) /* for a change to come back through the watch */

/* The volumes with a replica on this node whose selector matches the labels `before`, but not those
 * `after`: [{"volume", "on_labels", "moves": another node can take the replica}]. */
static json_t *displaced_by(const struct catalog *catalog, uint32_t node, const char *before,
                            const char *after)
{
    json_t *displaced = json_array();
    for (const struct cell_volume *v = catalog->volumes; v; v = v->next) {
        const char *selector = selection_of(catalog, v);
        if (!selector[0] || !volume_is_live(v) || !volume_names(v, node) || trusts_nobody(v) ||
            contract_mentions(&v->contract, catalog_node_name(catalog, node)) ||
            !selector_matches(selector, before) || selector_matches(selector, after))
            continue;
        json_array_append_new(displaced,
                              json_pack("{s:s, s:s, s:b}", "volume", v->record.name, "on_labels",
                                        selector, "moves", selection_can_move(catalog, v)));
    }
    return displaced;
}

struct labelling {
    struct edit edit; /* first */
    struct ask *ask;
    char key[REGISTRY_KEY_MAX + 1];
    uint32_t node; /* 0: they are a volume's */
    struct text before, labels;
    struct store_error error;
    struct env_timer timer;
    uint64_t until_ns;
};

static enum err labelling_make(struct edit *edit)
{
    struct labelling *labelling = (struct labelling *)edit;
    const json_t *changes = json_object_get(labelling->ask->json, "changes");
    labelling->error.text[0] = '\0';
    edit_read(edit, labelling->key);
    text_clear(&labelling->labels);
    text_clear(&labelling->before);
    text_add(&labelling->before, "%s", catalog_labels(edit->cell->catalog, labelling->key));
    text_add(&labelling->labels, "%s", text_string(&labelling->before));
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const char *word = json_string_value(json_array_get(changes, i));
        enum err err = labels_change(&labelling->labels, word ? word : "", &labelling->error);
        if (err != OK)
            return err;
    }
    if (labelling->labels.len)
        edit_put_text(edit, labelling->key, labelling->labels.data);
    else
        edit_delete(edit, labelling->key);
    return OK;
}

static void labelling_free(struct labelling *labelling)
{
    text_free(&labelling->before);
    text_free(&labelling->labels);
    free(labelling);
}

/* Which replicas can move depends on the new labels. */
static void answer_when_visible(struct env_timer *timer)
{
    struct labelling *labelling = OWNER(timer, struct labelling, timer);
    struct cell *cell = labelling->edit.cell;
    if (catalog_lags(cell->catalog) && cell_now(cell) < labelling->until_ns) {
        cell->env->ops->timer_start(cell->env, timer, POLL_NS);
        return;
    }
    cell->env->ops->timer_stop(cell->env, timer);
    const char *labels = text_string(&labelling->labels);
    json_t *answer = answer_with(labels);
    if (labelling->node)
        json_object_set_new(
            answer, "displaced",
            displaced_by(cell->catalog, labelling->node, text_string(&labelling->before), labels));
    ask_finish(labelling->ask, answer);
    labelling_free(labelling);
}

static void labelling_done(struct edit *edit, enum err err)
{
    struct labelling *labelling = (struct labelling *)edit;
    if (err == OK) {
        labelling->until_ns = cell_now(edit->cell) + VISIBLE_NS;
        labelling->timer.fire = answer_when_visible;
        answer_when_visible(&labelling->timer);
        return;
    }
    if (labelling->error.text[0])
        ask_fail(labelling->ask, err, "%s", labelling->error.text);
    else
        ask_fail_registry(labelling->ask, err);
    labelling_free(labelling);
}

void request_label(struct ask *ask)
{
    struct labelling *labelling = ask_edit(sizeof *labelling, ask, labelling_make, labelling_done);
    labelling->ask = ask;
    if (asked_key(ask, labelling->key, &labelling->node))
        edit_begin(&labelling->edit);
    else
        labelling_free(labelling);
}
