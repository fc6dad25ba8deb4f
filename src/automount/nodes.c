/* SPDX-License-Identifier: MIT
 *
 * nodes.c: the directories of a cell: one for each volume, and those that lead to them. A node
 * comes after its parent in cell->nodes, and is never freed, because the kernel may name it.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "automount/space.h"
#include "core/base/assert.h"
#include "node/journal.h"

static int by_path(const struct space_node *a, const struct space_node *b)
{
    return strcmp(a->path, b->path);
}

RB_GENERATE_INTERNAL(space_tree, space_node, entry, by_path, static __attribute__((unused)))

struct space_node *space_find(struct space_cell *cell, const char *path)
{
    struct space_node wanted;
    if (strlen(path) >= sizeof wanted.path)
        return NULL;
    memcpy(wanted.path, path, strlen(path) + 1);
    return RB_FIND(space_tree, &cell->tree, &wanted);
}

struct space_node *space_add_node(struct space_cell *cell, struct space_node *parent,
                                  const struct tree_row *row, bool retired)
{
    struct space_node *node = zalloc(sizeof *node);
    INVARIANT(cell->count < SPACE_TRIGGER);
    if (cell->count == cell->room) {
        cell->room = cell->room ? 2 * cell->room : 64;
        cell->nodes = (struct space_node **)allocated(
            reallocarray((void *)cell->nodes, cell->room, sizeof(void *)));
    }
    *node = (struct space_node){.cell = cell,
                                .parent = parent,
                                .ino = cell->ino + cell->count,
                                .standing = retired ? NODE_RETIRED : NODE_CURRENT,
                                .volume = row->volume,
                                .boot = row->boot,
                                .pin = -1,
                                .wake = -1};
    if (parent)
        node->outer = space_is_volume(parent) ? parent : parent->outer;
    memcpy(node->path, row->path, sizeof node->path);
    cell->nodes[cell->count++] = node;
    if (!retired)
        RB_INSERT(space_tree, &cell->tree, node);
    if (space_is_inner(node))
        space_wake(node->outer);
    return node;
}

struct space_cell *space_add_cell(struct space *space)
{
    INVARIANT(space->cell_count < SPACE_CELLS_MAX);
    struct space_cell *cell = &space->cells[space->cell_count++];
    cell->space = space;
    cell->ino = (uint64_t)space->cell_count << 32;
    struct space_node *top = space_add_node(cell, NULL, &(struct tree_row){}, false);
    space_add_node(cell, top, &(struct tree_row){.path = SPACE_INNER}, false);
    return cell;
}

/* --- following the cell's rows --- */

/* N4 */
static void retire_one(struct space_node *node)
{
    INVARIANT(node->state != SPACE_STARTING); /* N5 */
    RB_REMOVE(space_tree, &node->cell->tree, node);
    node->standing = NODE_RETIRED;
    if (node->pin >= 0)
        close(node->pin);
    node->pin = -1;
    space_wake(node);
    if (node->covered)
        space_wake(node->outer);
}

/* With all below it. False: N5 forbids that now. */
static bool retire(struct space_node *node)
{
    struct space_cell *cell = node->cell;
    if (node->held_in == cell->round) {
        node->standing = NODE_DOOMED;
        cell->deferred = true;
        return false;
    }
    retire_one(node);
    for (uint64_t i = node->ino - cell->ino + 1; i < cell->count; i++)
        if (cell->nodes[i]->standing != NODE_RETIRED &&
            cell->nodes[i]->parent->standing == NODE_RETIRED)
            retire_one(cell->nodes[i]);
    return true;
}

static bool is_same(const struct volume_id *a, const struct volume_id *b)
{
    return a->uuid[0] && b->uuid[0] ? strcmp(a->uuid, b->uuid) == 0 : strcmp(a->name, b->name) == 0;
}

/* The node for the row, which may be of a directory. NULL: N5 keeps another one there. */
static struct space_node *place(struct space_node *parent, const struct tree_row *row)
{
    struct space_cell *cell = parent->cell;
    struct space_node *node = space_find(cell, row->path);
    if (node && !is_same(&node->volume, &row->volume)) {
        if (!retire(node))
            return NULL;
        node = NULL;
    }
    if (!node)
        node = space_add_node(cell, parent, row, false);
    if (row->volume.uuid[0])
        node->volume = row->volume; /* it may have another name now */
    node->boot = row->boot;
    node->standing = NODE_CURRENT;
    node->wanted_in = cell->round;
    return node;
}

static void place_with_parents(struct space_cell *cell, const struct tree_row *row)
{
    struct space_node *parent = cell->nodes[0];
    struct tree_row above = {};
    for (const char *slash = row->path; parent && (slash = strchr(slash + 1, '/'));) {
        (void)snprintf(above.path, sizeof above.path, "%.*s", (int)(slash - row->path), row->path);
        struct space_node *known = space_find(cell, above.path);
        if (known && known->wanted_in == cell->round)
            parent = known;
        else /* a doomed one waits for a volume, or for this directory */
            parent = known && known->standing == NODE_DOOMED ? NULL : place(parent, &above);
    }
    if (parent)
        place(parent, row);
}

void space_arrange(struct space_cell *cell)
{
    cell->round++;
    cell->deferred = false;
    for (uint32_t i = 0; i < cell->count; i++) {
        struct space_node *node = cell->nodes[i];
        if (node->standing == NODE_DOOMED)
            node->standing = NODE_CURRENT;
        for (struct space_node *up = node; up && node->state == SPACE_STARTING; up = up->parent)
            up->held_in = cell->round;
    }
    for (size_t i = 0; i < cell->rows.count; i++)
        place_with_parents(cell, &cell->rows.at[i]);
    for (uint32_t i = 2; i < cell->count; i++)
        if (cell->nodes[i]->standing != NODE_RETIRED && cell->nodes[i]->wanted_in != cell->round)
            retire(cell->nodes[i]);
}

/* --- of one node --- */

void space_path(const struct space_node *node, enum space_place place, char out[HOME_PATH_MAX])
{
    const struct space *space = node->cell->space;
    const bool is_staged = place != PLACE_IN_TREE && node->outer;
    char name[VOLUME_PATH_MAX];
    memcpy(name, node->path, sizeof name);
    for (char *slash; is_staged && (slash = strchr(name, '/'));)
        *slash = '+';
    (void)snprintf(out, HOME_PATH_MAX, "%.*s%s%s/%s%s%s", HOME_PATH_MAX - 256, space->dir,
                   space->one_cell ? "" : "/", space->one_cell ? "" : node->cell->name,
                   is_staged ? SPACE_INNER "/" : "", name, place == PLACE_TRIGGER ? "=" : "");
}

void space_note_trouble(struct space_node *node, const char *trouble)
{
    if (trouble && node->trouble && strcmp(trouble, node->trouble) == 0)
        return;
    free(node->trouble);
    node->trouble = trouble ? allocated(strdup(trouble)) : NULL;
    if (trouble)
        journal_error("%s/%s cannot be mounted: %s", node->cell->name, node->path, trouble);
}
