/* SPDX-License-Identifier: MIT
 *
 * nodes.c: the addresses of the cell's nodes, this node's liveness, and the cell's users. They come
 * from cell.json and the saved registry at the start, and then from the catalog.
 *
 * Law
 *   N4  Connected clients hear of each new address at once, while they still know a node.
 *   N5  This node's own place in cell.json is where it listens. The registry has the former address
 *       for a while after a move, and mounts of this home would look there.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"
#include "node/cell/cell_private.h"
#include "node/cell/machines/leave.h"
#include "node/cell/machines/lost.h"
#include "node/cell/machines/users.h"
#include "node/cell/registry/local_copy.h"

/* --- the table of nodes --- */

struct notice {
    struct cell *cell;
    char *text;
};

static void tell_client(void *ctx, uint32_t peer)
{
    const struct notice *notice = ctx;
    cell_send(notice->cell, peer,
              &(struct message){.kind = MESSAGE_CALL, .call.text = bytes_from(notice->text)});
}

/* N4. Clients of older releases ignore it. */
static void tell_clients(struct cell *cell, const struct cell_place *known)
{
    json_t *json =
        json_pack("{s:[{s:I, s:s, s:s}]}", "new_nodes", "number", (json_int_t)known->number, "name",
                  known->name, "address", known->address);
    struct notice notice = {cell, json_dumps(json, JSON_COMPACT)};
    if (notice.text)
        transport_clients(cell->transport, tell_client, &notice);
    free(notice.text);
    json_decref(json);
}

static void place(struct cell *cell, const struct cell_node *node)
{
    struct cell_place known = {.number = node->record.number};
    const struct cell_place *old = cell_file_node(&cell->file, known.number);
    bool own = known.number == cell->file.node;
    memcpy(known.name, node->record.name, sizeof known.name);
    memcpy(known.address, own ? cell->file.listen : node->record.address, /* N5 */
           sizeof known.address);
    if (!own)
        transport_place(cell->transport, known.number, known.address);
    if (old && strcmp(old->address, known.address) == 0 && strcmp(old->name, known.name) == 0)
        return;
    if (cell_file_place(&cell->file, &known) == OK)
        cell_changed(cell);
    tell_clients(cell, &known);
}

void nodes_changed(void *ctx, const struct cell_node *node)
{
    struct cell *cell = ctx;
    versions_recorded(&cell->versions, node->record.number, node->record.wire_version);
    place(cell, node);
}

void nodes_left(void *ctx, uint32_t number)
{
    struct cell *cell = ctx;
    versions_left(&cell->versions, number);
    if (number != cell->file.node)
        transport_place(cell->transport, number, NULL);
    cell_file_drop(&cell->file, number);
    cell_changed(cell);
    if (number == cell->file.node && !cell->stopping) {
        journal("this node has left the cell");
        leave_over(cell);
        cell_stop(cell);
    }
}

/* The number behind the last slash of a key; 0: none. */
static uint64_t number_in(const char *key)
{
    const char *slash = strrchr(key, '/');
    return slash ? strtoull(slash + 1, NULL, 10) : 0;
}

static void nodes_caught_up(struct registry_watch *watch)
{
    struct cell *cell = watch->ctx;
    if (catalog_is_own(cell->catalog) && !cell->stopping)
        registration_refresh(&cell->plane, cell->file.listen, PACTFS_VERSION);
}

/* --- alive/N --- */

void nodes_announce(struct cell *cell)
{
    struct env_space space = {0, 0};
    cell->env->ops->dir_space(cell->env, cell->home.path, &space);
    registration_announce(&cell->plane, space, cell->home_disk.read_only);
}

/* --- user/UID --- */

const struct gate_user *user_of(const struct cell *cell, int64_t uid)
{
    for (uint32_t i = 0; i < cell->machines.users.count; i++)
        if ((int64_t)cell->machines.users.all[i].uid == uid)
            return &cell->machines.users.all[i];
    return NULL;
}

static void take_user(void *ctx, const struct registry_item *item)
{
    struct cell *cell = ctx;
    uint32_t at = 0;
    uint64_t uid = number_in(item->key);
    while (at < cell->machines.users.count && cell->machines.users.all[at].uid != uid)
        at++;
    if (!item->value.data) {
        if (at < cell->machines.users.count)
            cell->machines.users.all[at] = cell->machines.users.all[--cell->machines.users.count];
        return;
    }
    struct gate_user user = {.uid = (uint32_t)uid};
    if (uid > UINT32_MAX || !user_read(item->value, &user))
        return;
    if (at == cell->machines.users.count) {
        if (cell->machines.users.count == CELL_USERS_MAX)
            return;
        cell->machines.users.all = grow(cell->machines.users.all, at, &cell->machines.users.room,
                                        sizeof *cell->machines.users.all);
        cell->machines.users.count++;
    }
    cell->machines.users.all[at] = user;
}

static void user_changed(struct registry_watch *watch, const struct registry_item *item)
{
    take_user(watch->ctx, item);
}

/* --- without the registry --- */

void nodes_learn_address(struct cell *cell, uint32_t number, const char *address)
{
    struct cell_node *node = cell_node(cell, number);
    if (!node || number == cell->file.node)
        return;
    snprintf(node->record.address, sizeof node->record.address, "%s", address);
    place(cell, node);
}

/* An address in cell.json may be newer than the saved one. */
static void restore_node(void *ctx, const struct registry_item *item)
{
    struct cell *cell = ctx;
    struct record_node saved;
    if (record_decode_node(item->value, &saved) != OK)
        return;
    bool own = saved.number == cell->file.node; /* if cell.json lacks it, the node has left */
    struct cell_node *node =
        own ? cell_node(cell, saved.number) : catalog_node_row(cell->catalog, saved.number);
    if (!node)
        return;
    if (!own && !node->record.address[0]) {
        memcpy(node->record.name, saved.name, sizeof saved.name);
        versions_recorded(&cell->versions, saved.number, WIRE_UNREPORTED);
        nodes_learn_address(cell, saved.number, saved.address);
    }
    node->record.wire_version = saved.wire_version;
    node->record.registry = saved.registry;
    node->record.leaving = saved.leaving;
    node->record.disk_total = saved.disk_total;
    node->record.disk_available = saved.disk_available;
}

/* Beside what is known; who has left goes when the registry says so. */
void nodes_learn(struct cell *cell, const struct cell_file *found)
{
    for (uint32_t i = 0; i < found->node_count; i++) {
        const struct cell_place *known = &found->nodes[i];
        struct cell_node *node = catalog_node_row(cell->catalog, known->number);
        if (!node || known->number == cell->file.node)
            continue;
        memcpy(node->record.name, known->name, sizeof known->name);
        memcpy(node->record.address, known->address, sizeof known->address);
        if (!node->record.wire_version) {
            node->record.wire_version = WIRE_UNREPORTED;
            versions_recorded(&cell->versions, known->number, WIRE_UNREPORTED);
        }
        place(cell, node);
    }
}

void nodes_begin(struct cell *cell)
{
    for (uint32_t i = 0; i < cell->file.node_count; i++) {
        const struct cell_place *known = &cell->file.nodes[i];
        struct cell_node *node = catalog_node_row(cell->catalog, known->number);
        memcpy(node->record.name, known->name, sizeof known->name);
        memcpy(node->record.address, known->address, sizeof known->address);
        node->record.wire_version = WIRE_UNREPORTED;
        versions_recorded(&cell->versions, known->number, WIRE_UNREPORTED);
        if (known->number != cell->file.node)
            transport_place(cell->transport, known->number, known->address);
    }
    local_copy_restore(cell, "node/", restore_node, cell);
    local_copy_restore(cell, USER_KEYS, take_user, cell);
    cell_watch(cell, (struct registry_watch){.prefix = "node/", .caught_up = nodes_caught_up});
    cell_watch(cell, (struct registry_watch){.prefix = USER_KEYS, .changed = user_changed});
}
