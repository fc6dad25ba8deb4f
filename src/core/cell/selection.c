/* SPDX-License-Identifier: MIT
 *
 * selection.c: see selection.h.
 */
#include "core/cell/selection.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/cell/advice.h"
#include "core/cell/controllers.h"
#include "core/cell/transfer.h"

#define BATCH (EDIT_KEYS / 2) /* volumes in one change: each takes two keys */

const char *selection_of(const struct catalog *catalog, const struct cell_volume *volume)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    if (!volume->on.count)
        return "";
    record_key_uuid(key, "label/on", volume->record.identity.uuid);
    const char *value = (const char *)catalog_key(catalog, key)->value.data;
    arena_init(&arena);
    struct bytes on = volume_on_print(&volume->on, &arena);
    bool same = strncmp(value, (const char *)on.data, on.len) == 0 && value[on.len] == '\n';
    arena_free(&arena);
    return same && selector_check(value + on.len + 1, NULL) == OK ? value + on.len + 1
                                                                  : ""; /* SE1 */
}

void selection_put(struct edit *edit, const uint8_t uuid[16], const struct placement_on *on,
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
static uint32_t select_nodes(const struct catalog *catalog, const struct selection_wish *wish,
                             struct placement_on *on)
{
    struct placement_node nodes[CELL_NODES_MAX];
    bool matches[CELL_NODES_MAX];
    struct placement p = {.nodes = nodes, .wanted = wish->contract->replicas};
    uint32_t count = 0;
    for (; p.node_count < catalog->node_count; p.node_count++) {
        const struct record_node *node = &catalog->nodes[p.node_count].record;
        matches[p.node_count] =
            selector_matches(wish->selector, catalog_node_labels(catalog, node->number));
        count += matches[p.node_count] && !node->leaving;
        /* Loads change all the time, and would keep an existing volume's choice changing. */
        nodes[p.node_count] = (struct placement_node){
            .number = node->number,
            .alive = catalog_alive(catalog, node->number),
            .leaving = node->leaving,
            .replicas = wish->volume ? 0 : catalog_load(catalog, node->number).replicas,
            .named = contract_mentions(wish->contract, node->name)};
    }
    *on = wish->volume ? wish->volume->on : (struct placement_on){0};
    if (wish->volume) {
        p.count = wish->volume->record.replica_count;
        memcpy(p.replicas, wish->volume->record.replicas, sizeof p.replicas);
    }
    placement_select(&p, matches, on);
    INVARIANT(on->count >= p.count || on->count >= p.wanted); /* SE2 */
    return count;
}

enum err selection_choose(const struct catalog *catalog, const struct selection_wish *wish,
                          struct placement_on *on, struct store_error *why)
{
    enum err err = selector_check(wish->selector, why);
    if (err != OK)
        return err;
    uint32_t count = select_nodes(catalog, wish, on);
    if (count == 0 || on->count < wish->contract->least)
        return err_say(why, ERR_NO_VIEW,
                       "%u of the nodes %s these labels, and the contract needs %u. Label more "
                       "of them: pactfs node set NODE KEY=VALUE",
                       count, count == 1 ? "has" : "have",
                       wish->contract->least ? wish->contract->least : 1);
    return OK;
}

uint32_t selection_misplaced(const struct catalog *catalog, const struct cell_volume *volume)
{
    const char *selector = selection_of(catalog, volume);
    uint32_t misplaced = 0;
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        const struct cell_node *node = catalog_node(catalog, volume->record.replicas[i]);
        misplaced += node && !contract_mentions(&volume->contract, node->record.name) &&
                     !selector_matches(selector, catalog_node_labels(catalog, node->record.number));
    }
    return misplaced;
}

bool selection_can_move(const struct catalog *catalog, const struct cell_volume *volume)
{
    const char *selector = selection_of(catalog, volume);
    uint32_t spares = 0;
    INVARIANT(selector[0] != '\0');
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        spares += !node->leaving && catalog_alive(catalog, node->number) &&
                  !volume_names(volume, node->number) &&
                  selector_matches(selector, catalog_node_labels(catalog, node->number));
    }
    return spares > 0 && spares >= selection_misplaced(catalog, volume);
}

/* --- the leader --- */

/* The key of the volume or node that a label key belongs to, if that is gone. */
static bool is_orphan(const struct plane *plane, const char *key, char owner[REGISTRY_KEY_MAX + 1])
{
    const char *last = strrchr(key, '/') + 1;
    uint8_t uuid[16];
    INVARIANT(key_begins(key, "label/"));
    if (key_begins(key, "label/node/")) {
        uint32_t number = (uint32_t)strtoul(last, NULL, 10);
        record_key_number(owner, "node", number);
        return !catalog_node(&plane->catalog, number);
    }
    if (!record_uuid(last, uuid) || catalog_volume(&plane->catalog, uuid))
        return false;
    record_key_uuid(owner, "volume", uuid);
    /* Labels select the entry in the automount map of a volume that is in another cell. */
    return !key_begins(key, "label/volume/") ||
           export_state(&plane->catalog, uuid) != EXPORT_FORWARDS;
}

static void delete_orphans(struct edit *edit)
{
    struct key_range labels = catalog_keys(&edit->plane->catalog, "label/");
    char owner[REGISTRY_KEY_MAX + 1];
    INVARIANT(edit->write_count == 0);
    for (uint32_t i = 0; i < labels.count && edit->write_count < BATCH; i++)
        if (is_orphan(edit->plane, labels.entries[i].key, owner)) {
            edit_expect(edit, owner, 0);
            edit_delete(edit, labels.entries[i].key);
        }
}

/* CM6 of command.h: a change of labels confirms no loss. A departure has done so. */
static bool drops_unsent(struct plane *plane, const struct cell_volume *volume,
                         const struct placement_on *on)
{
    for (uint32_t i = 0; i < volume->on.count; i++) {
        const struct cell_node *node = catalog_node(&plane->catalog, volume->on.nodes[i]);
        if (node && !node->record.leaving && !placement_allows(on, node->record.number) &&
            advice_may_have_unsent(plane, volume, node->record.number))
            return true;
    }
    return false;
}

static void follow(struct edit *edit, const struct cell_volume *volume)
{
    const struct catalog *catalog = &edit->plane->catalog;
    const uint8_t *uuid = volume->record.identity.uuid;
    struct selection_wish wish = {selection_of(catalog, volume), &volume->contract, volume};
    struct placement_on on;
    char key[REGISTRY_KEY_MAX + 1];
    if (!wish.selector[0] || !volume_is_live(volume))
        return;
    select_nodes(catalog, &wish, &on);
    if (on.count == 0 || (on.count == volume->on.count &&
                          memcmp(on.nodes, volume->on.nodes, on.count * sizeof *on.nodes) == 0))
        return;
    if (drops_unsent(edit->plane, volume, &on))
        return;
    edit_read_volume(edit, uuid);
    edit_read(edit, record_key_uuid(key, "label/on", uuid));
    selection_put(edit, uuid, &on, wish.selector);
}

static enum err upkeep_make(struct edit *edit)
{
    const struct catalog *catalog = &edit->plane->catalog;
    if (!catalog_is_own(catalog)) /* PL1 */
        return OK;
    for (const struct cell_volume *v = catalog->volumes; v && edit->write_count < 2 * BATCH;
         v = v->next)
        follow(edit, v);
    if (edit->write_count == 0)
        delete_orphans(edit);
    else
        edit_order(edit, "selection"); /* SE3 */
    return OK;
}

static void upkeep_done(struct edit *edit, enum err err)
{
    (void)err; /* the next tick looks again */
    INVARIANT(edit->plane->selecting);
    edit->plane->selecting = false;
    free(edit);
}

void selection_tick(struct plane *plane)
{
    if (plane->selecting || catalog_keys(&plane->catalog, "label/").count == 0)
        return;
    plane->selecting = true;
    edit_begin(edit_new(sizeof(struct edit), plane, upkeep_make, upkeep_done));
}
