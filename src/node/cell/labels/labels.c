/* SPDX-License-Identifier: MIT
 *
 * labels.c: reading and changing labels; see labels.h.
 */
#include "node/cell/labels/labels.h"

#include <stdlib.h>

#include "io/json.h"
#include "node/cell/registry/local_copy.h"

#define POLL_NS    (2 * CELL_MS)
#define VISIBLE_NS (1000 * CELL_MS) /* for a change to come back through the watch */

void labels_begin(struct cell *cell)
{
    cell->labels = zalloc(sizeof *cell->labels);
    local_copy_restore(cell, "label/", mirror_restore, &cell->labels->mirror);
    mirror_begin(&cell->labels->mirror, cell->registry, "label/");
}

void labels_end(struct cell *cell)
{
    mirror_end(&cell->labels->mirror, cell->registry);
}

static const char *labels_at(const struct cell *cell, const char *key)
{
    struct bytes value = mirror_get(&cell->labels->mirror, key)->value;
    return labels_valid(value) ? (const char *)value.data : "";
}

const char *labels_of_uuid(const struct cell *cell, const uint8_t uuid[16])
{
    char key[REGISTRY_KEY_MAX + 1];
    return labels_at(cell, record_key_uuid(key, "label/volume", uuid));
}

const char *labels_of_volume(const struct cell *cell, const struct cell_volume *volume)
{
    return labels_of_uuid(cell, volume->record.identity.uuid);
}

const char *labels_of_node(const struct cell *cell, uint32_t number)
{
    char key[REGISTRY_KEY_MAX + 1];
    return labels_at(cell, record_key_number(key, "label/node", number));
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
    if (ask->cell->labels->mirror.filled)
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
        ask_finish(ask, answer_with(labels_at(ask->cell, key)));
}

/* --- changing --- */

struct labelling {
    struct edit edit; /* first */
    struct ask *ask;
    char key[REGISTRY_KEY_MAX + 1];
    uint32_t node; /* 0: they are a volume's */
    struct text before, labels;
    uint64_t revision; /* that the change replaces */
    struct store_error error;
    struct env_timer timer;
    uint64_t until_ns;
};

static enum err labelling_make(struct edit *edit)
{
    struct labelling *labelling = (struct labelling *)edit;
    const json_t *changes = json_object_get(labelling->ask->json, "changes");
    labelling->revision = mirror_get(&edit->cell->labels->mirror, labelling->key)->revision;
    labelling->error.text[0] = '\0';
    edit_expect(edit, labelling->key, labelling->revision);
    text_clear(&labelling->labels);
    text_clear(&labelling->before);
    text_add(&labelling->before, "%s", labels_at(edit->cell, labelling->key));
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

/* The user's next command, such as a selection, must see the change. */
static void answer_when_visible(struct env_timer *timer)
{
    struct labelling *labelling = OWNER(timer, struct labelling, timer);
    struct cell *cell = labelling->edit.cell;
    bool no_change = labelling->revision == 0 && labelling->labels.len == 0;
    if (!no_change && cell_now(cell) < labelling->until_ns &&
        mirror_get(&cell->labels->mirror, labelling->key)->revision == labelling->revision) {
        cell->env->ops->timer_start(cell->env, timer, POLL_NS);
        return;
    }
    cell->env->ops->timer_stop(cell->env, timer);
    const char *labels = text_string(&labelling->labels);
    json_t *answer = answer_with(labels);
    if (labelling->node)
        json_object_set_new(
            answer, "displaced",
            place_displaced(cell, labelling->node, text_string(&labelling->before), labels));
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
    struct labelling *labelling =
        edit_new_awaited(sizeof *labelling, ask->cell, labelling_make, labelling_done);
    labelling->ask = ask;
    if (asked_key(ask, labelling->key, &labelling->node))
        edit_begin(&labelling->edit);
    else
        labelling_free(labelling);
}
