/* SPDX-License-Identifier: MIT
 *
 * catalog_nodes.c: the table of nodes, from node/N, alive/N and label/node/N; see catalog.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/catalog_private.h"

/* The index of the first node whose number is not less. */
static uint32_t lower_bound(const struct catalog *catalog, uint32_t number)
{
    uint32_t low = 0, high = catalog->node_count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (catalog->nodes[middle].record.number < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct cell_node *catalog_node(const struct catalog *catalog, uint32_t number)
{
    uint32_t at = lower_bound(catalog, number);
    bool found = at < catalog->node_count && catalog->nodes[at].record.number == number;
    return found ? (struct cell_node *)&catalog->nodes[at] : NULL;
}

struct cell_node *catalog_node_named(const struct catalog *catalog, const char *name)
{
    char digits[16];
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        (void)snprintf(digits, sizeof digits, "%u", catalog->nodes[i].record.number);
        if (strcmp(catalog->nodes[i].record.name, name) == 0 || strcmp(digits, name) == 0)
            return (struct cell_node *)&catalog->nodes[i];
    }
    return NULL;
}

bool catalog_is_member(const struct catalog *catalog, uint32_t number)
{
    const struct cell_node *node = catalog_node(catalog, number);
    return node && node->record.registry;
}

const char *catalog_node_name(const struct catalog *catalog, uint32_t number)
{
    const struct cell_node *node = catalog_node(catalog, number);
    return node ? node->record.name : "a node that has left";
}

bool catalog_alive(const struct catalog *catalog, uint32_t number)
{
    const struct cell_node *node = catalog_node(catalog, number);
    return node && (number == catalog->self || node->alive_revision != 0);
}

uint32_t catalog_leader(const struct catalog *catalog)
{
    for (uint32_t i = 0; catalog->known && i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        if (!node->leaving && catalog_alive(catalog, node->number))
            return node->number;
    }
    return 0;
}

const char *catalog_labels(const struct catalog *catalog, const char *key)
{
    struct bytes value = catalog_key(catalog, key)->value;
    INVARIANT(key_begins(key, "label/"));
    return labels_valid(value) ? (const char *)value.data : "";
}

const char *catalog_node_labels(const struct catalog *catalog, uint32_t number)
{
    char key[REGISTRY_KEY_MAX + 1];
    return catalog_labels(catalog, record_key_number(key, "label/node", number));
}

static uint64_t rack_of(const struct catalog *catalog, uint32_t number)
{
    struct label label;
    for (const char *at = catalog_node_labels(catalog, number); labels_next(&at, &label);)
        if (strcmp(label.key, "rack") == 0)
            return checksum64(label.value, strlen(label.value), 0) | 2;
    return 1;
}

struct cell_node *catalog_node_row(struct catalog *catalog, uint32_t number)
{
    struct cell_node *node = catalog_node(catalog, number);
    if (node || catalog->node_count == CELL_NODES_MAX)
        return node;
    uint32_t at = lower_bound(catalog, number);
    node = &catalog->nodes[at];
    memmove(node + 1, node, (catalog->node_count++ - at) * sizeof *node);
    *node = (struct cell_node){.record.number = number, .rack = rack_of(catalog, number)};
    return node;
}

static void forget(struct catalog *catalog, uint32_t number)
{
    struct cell_node *node = catalog_node(catalog, number);
    if (node) {
        const struct cell_node *last = &catalog->nodes[--catalog->node_count];
        memmove(node, node + 1, (size_t)(last - node) * sizeof *node);
    }
    INVARIANT(!catalog_node(catalog, number));
    if (catalog->events.node_left)
        catalog->events.node_left(catalog->events.ctx, number);
}

/* The node's number behind the last slash of a key; 0: there is none. */
static uint32_t number_in(const char *key)
{
    const char *slash = strrchr(key, '/');
    INVARIANT(slash != NULL);
    uint64_t number = strtoull(slash + 1, NULL, 10);
    return number <= RECORD_NODE_LAST ? (uint32_t)number : 0;
}

void catalog_read_node(struct catalog *catalog, const struct registry_item *item)
{
    uint32_t number = number_in(item->key);
    struct record_node record;
    struct cell_node *node;
    if (number == 0)
        return;
    if (!item->value.data) {
        forget(catalog, number);
    } else if (record_decode_node(item->value, &record) != OK || record.number != number) {
        catalog_reject(catalog, item);
    } else if ((node = catalog_node_row(catalog, number)) == NULL) {
        catalog_complain(catalog, "node %u is beyond the %u that this version knows", number,
                         CELL_NODES_MAX);
    } else {
        node->record = record;
        node->revision = item->revision;
        if (!record.leaving)
            node->leave_seen_ns = 0;
        node->rack = rack_of(catalog, number);
        if (catalog->events.node_changed)
            catalog->events.node_changed(catalog->events.ctx, node);
    }
}

void catalog_read_alive(struct catalog *catalog, const struct registry_item *item)
{
    struct record_node record;
    struct cell_node *node = catalog_node(catalog, number_in(item->key));
    if (!node)
        return;
    node->alive_revision = item->value.data ? item->revision : 0;
    if (item->value.data && record_decode_node(item->value, &record) == OK) {
        node->total = record.disk_total;
        node->available = record.disk_available;
        node->read_only = record.read_only;
    }
}

void catalog_read_rack(struct catalog *catalog, const struct registry_item *item)
{
    struct cell_node *node = catalog_node(catalog, number_in(item->key));
    if (node)
        node->rack = rack_of(catalog, node->record.number);
}

void catalog_sweep_nodes(struct catalog *catalog)
{
    char key[REGISTRY_KEY_MAX + 1];
    for (uint32_t i = catalog->node_count; i-- > 0;) {
        uint32_t number = catalog->nodes[i].record.number;
        if (catalog_key(catalog, record_key_number(key, "node", number))->revision)
            continue;
        INVARIANT(number != catalog->self); /* CT3 */
        forget(catalog, number);
    }
}
