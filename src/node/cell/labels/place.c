/* SPDX-License-Identifier: MIT
 *
 * place.c: placement by the labels of nodes; see labels.h.
 */
#include <stdlib.h>

#include "core/contract/traits.h"
#include "io/json.h"
#include "node/cell/labels/labels.h"
#include "node/cell/maintenance.h"
#include "node/cell/migration/migration.h"

static const struct mirror_entry *selector_entry(const struct cell *cell, const uint8_t uuid[16])
{
    char key[REGISTRY_KEY_MAX + 1];
    return mirror_get(&cell->labels->mirror, record_key_uuid(key, "label/on", uuid));
}

const char *place_selector(const struct cell *cell, const struct cell_volume *volume)
{
    const char *value =
        (const char *)selector_entry(cell, volume->record.identity.uuid)->value.data;
    struct arena arena;
    if (!value[0] || !volume->on.count)
        return "";
    arena_init(&arena);
    struct bytes on = volume_on_print(&volume->on, &arena);
    bool same = strncmp(value, (const char *)on.data, on.len) == 0 && value[on.len] == '\n';
    arena_free(&arena);
    return same && selector_check(value + on.len + 1, NULL) == OK ? value + on.len + 1
                                                                  : ""; /* LC2 */
}

void place_put(struct edit *edit, const uint8_t uuid[16], const struct placement_on *on,
               const char *selector)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes nodes = on->count ? volume_on_print(on, &edit->arena) : (struct bytes){NULL, 0};
    struct text value = {0};
    INVARIANT(on->count || !selector);
    edit_put(edit, record_key_uuid(key, "on", uuid), nodes);
    record_key_uuid(key, "label/on", uuid);
    if (!selector) {
        edit_delete(edit, key);
        return;
    }
    text_add_bytes(&value, nodes.data, nodes.len);
    text_add(&value, "\n%s", selector);
    edit_put_text(edit, key, value.data);
    text_free(&value);
}

/* Returns the number of matching nodes that stay in the cell. */
static uint32_t select_nodes(const struct cell *cell, const struct place_wish *wish,
                             struct placement_on *on)
{
    struct placement_node nodes[CELL_NODES_MAX];
    bool matches[CELL_NODES_MAX];
    struct placement p = {.nodes = nodes, .wanted = wish->contract->replicas};
    uint32_t count = 0;
    for (; p.node_count < cell->node_count; p.node_count++) {
        const struct record_node *node = &cell->nodes[p.node_count].record;
        matches[p.node_count] =
            selector_matches(wish->selector, labels_of_node(cell, node->number));
        count += matches[p.node_count] && !node->leaving;
        nodes[p.node_count] =
            (struct placement_node){.number = node->number,
                                    .alive = node_alive(cell, node->number),
                                    .leaving = node->leaving,
                                    /* only a new volume: counting is slow for each tick */
                                    .replicas = wish->volume ? 0 : replicas_of(cell, node->number),
                                    .named = contract_mentions(wish->contract, node->name)};
    }
    *on = wish->volume ? wish->volume->on : (struct placement_on){0};
    if (wish->volume) {
        p.count = wish->volume->record.replica_count;
        memcpy(p.replicas, wish->volume->record.replicas, sizeof p.replicas);
    }
    placement_select(&p, matches, on);
    return count;
}

enum err place_choose(struct cell *cell, const struct place_wish *wish, struct placement_on *on,
                      struct store_error *why)
{
    enum err err = selector_check(wish->selector, why);
    if (err != OK)
        return err;
    if (!cell->labels->mirror.filled)
        return err_say(why, ERR_REGISTRY, "This node has not reached the registry yet.");
    uint32_t count = select_nodes(cell, wish, on);
    if (count == 0 || on->count < wish->contract->least)
        return err_say(why, ERR_NO_VIEW,
                       "%u of the nodes %s these labels, and the contract needs %u. Label more "
                       "of them: pactfs nodes label NODE KEY=VALUE",
                       count, count == 1 ? "has" : "have",
                       wish->contract->least ? wish->contract->least : 1);
    return OK;
}

static uint32_t count_misplaced(struct cell *cell, const struct cell_volume *volume,
                                const char *selector)
{
    uint32_t misplaced = 0;
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const struct cell_node *node = cell_node(cell, volume->record.replicas[i]);
        misplaced += node && !contract_mentions(&volume->contract, node->record.name) &&
                     !selector_matches(selector, labels_of_node(cell, node->record.number));
    }
    return misplaced;
}

void place_report(struct cell *cell, const struct cell_volume *volume, json_t *line)
{
    const char *selector = place_selector(cell, volume);
    if (!selector[0])
        return;
    json_object_set_new(line, "on_labels", json_string(selector));
    json_object_set_new(line, "misplaced", json_number(count_misplaced(cell, volume, selector)));
}

static bool has_replica(const struct cell_volume *volume, uint32_t node)
{
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        if (volume->record.replicas[i] == node)
            return true;
    return false;
}

static bool can_move(struct cell *cell, const struct cell_volume *volume, const char *selector)
{
    uint32_t spares = 0;
    for (uint32_t i = 0; i < cell->node_count; i++) {
        const struct record_node *node = &cell->nodes[i].record;
        spares += !node->leaving && node_alive(cell, node->number) &&
                  !has_replica(volume, node->number) &&
                  selector_matches(selector, labels_of_node(cell, node->number));
    }
    return spares > 0 && spares >= count_misplaced(cell, volume, selector);
}

json_t *place_displaced(struct cell *cell, uint32_t node, const char *before, const char *after)
{
    const struct cell_node *known = cell_node(cell, node);
    json_t *displaced = json_array();
    for (const struct cell_volume *v = cell->volumes; known && v; v = v->next) {
        const char *selector = place_selector(cell, v);
        if (!selector[0] || !v->sound || v->record.deleted || !has_replica(v, node) ||
            contract_traits(&v->contract)->byzantine ||
            contract_mentions(&v->contract, known->record.name) ||
            !selector_matches(selector, before) || selector_matches(selector, after))
            continue;
        json_array_append_new(displaced,
                              json_pack("{s:s, s:s, s:b}", "volume", v->record.name, "on_labels",
                                        selector, "moves", can_move(cell, v, selector)));
    }
    return displaced;
}

/* --- the leader --- */

#define BATCH (EDIT_KEYS / 2) /* volumes in one change: each takes two keys */

/* The key of the volume or node that a label key belongs to, if that is gone. */
static bool is_orphan(struct cell *cell, const char *key, char owner[REGISTRY_KEY_MAX + 1])
{
    const char *last = strrchr(key, '/') + 1;
    uint8_t uuid[16];
    if (strncmp(key, "label/node/", strlen("label/node/")) == 0) {
        uint32_t number = (uint32_t)strtoul(last, NULL, 10);
        record_key_number(owner, "node", number);
        return !cell_node(cell, number);
    }
    if (!record_uuid(last, uuid))
        return false;
    if (strncmp(key, "label/volume/", strlen("label/volume/")) == 0 &&
        migration_left_for(cell, uuid))
        return false; /* they select its entry of the automount map */
    record_key_uuid(owner, "volume", uuid);
    return !volume_of(cell, uuid);
}

static void delete_orphans(struct edit *edit)
{
    const struct mirror *mirror = &edit->cell->labels->mirror;
    char owner[REGISTRY_KEY_MAX + 1];
    for (uint32_t i = 0; i < mirror->count && edit->write_count < BATCH; i++)
        if (is_orphan(edit->cell, mirror->entries[i].key, owner)) {
            edit_expect(edit, owner, 0);
            edit_delete(edit, mirror->entries[i].key);
        }
}

static void follow(struct edit *edit, const struct cell_volume *volume)
{
    const uint8_t *uuid = volume->record.identity.uuid;
    struct place_wish wish = {place_selector(edit->cell, volume), &volume->contract, volume};
    struct placement_on on;
    char key[REGISTRY_KEY_MAX + 1];
    if (!wish.selector[0] || !volume->revision || !volume->sound || volume->record.deleted)
        return;
    select_nodes(edit->cell, &wish, &on);
    if (on.count == 0 || (on.count == volume->on.count &&
                          memcmp(on.nodes, volume->on.nodes, on.count * sizeof *on.nodes) == 0))
        return;
    edit_expect(edit, record_key_uuid(key, "volume", uuid), volume->revision);
    edit_expect(edit, record_key_uuid(key, "label/on", uuid),
                selector_entry(edit->cell, uuid)->revision);
    place_put(edit, uuid, &on, wish.selector);
}

static bool is_current(const struct cell *cell)
{
    return cell->labels->mirror.current && cell->volumes_known && cell->on_known &&
           cell->nodes_known && cell->alive_known;
}

static enum err upkeep_make(struct edit *edit)
{
    struct cell *cell = edit->cell;
    if (!is_current(cell))
        return OK;
    for (const struct cell_volume *v = cell->volumes; v && edit->write_count < 2 * BATCH;
         v = v->next)
        follow(edit, v);
    /* Looking for orphans walks the volumes for each key, so only when their number changed. */
    if (edit->write_count == 0 && migration_known(cell) &&
        cell->labels->owners != cell->volume_count + cell->node_count) {
        delete_orphans(edit);
        if (edit->write_count == 0)
            cell->labels->owners = cell->volume_count + cell->node_count;
    }
    return OK;
}

static void upkeep_done(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    edit->cell->labels->editing = false;
    free(edit);
}

void place_tick(struct cell *cell)
{
    if (cell->labels->editing || cell->labels->mirror.count == 0)
        return;
    cell->labels->editing = true;
    edit_begin(edit_new(sizeof(struct edit), cell, upkeep_make, upkeep_done));
}
