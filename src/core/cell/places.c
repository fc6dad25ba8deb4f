/* SPDX-License-Identifier: MIT
 *
 * places.c: see places.h.
 */
#include "core/cell/places.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/contract/node_name.h"

/* --- failure domains --- */

bool places_may_hold(const struct placement_on *on, const struct record_node *node)
{
    return !node->leaving && placement_allows(on, node->number);
}

uint64_t places_rack(const struct catalog *catalog, const struct contract *contract, uint32_t node)
{
    const struct cell_node *row = catalog_node(catalog, node);
    return !contract->by_rack ? 0 : row ? row->rack : 1;
}

bool places_known(const struct catalog *catalog, const struct contract *contract)
{
    return !contract->by_rack || catalog_covers(catalog, "label/");
}

uint32_t places_domains(const struct catalog *catalog, const struct contract *contract,
                        const struct placement_on *on, uint32_t without)
{
    uint64_t racks[CELL_NODES_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        uint32_t at = 0;
        if (node->number == without || !places_may_hold(on, node))
            continue;
        racks[count] = places_rack(catalog, contract, node->number);
        while (at < count && (!racks[count] || racks[at] != racks[count]))
            at++;
        count += at == count;
    }
    return count;
}

enum err places_have_racks(const struct catalog *catalog, const struct contract *contract,
                           const struct placement_on *on, struct store_error *why)
{
    uint32_t racks = places_domains(catalog, contract, on, 0);
    if (!contract->by_rack || racks >= contract->replicas)
        return OK;
    return err_say(why, ERR_NO_VIEW,
                   "With domain = rack, %u replicas need as many racks, and the volume's nodes are "
                   "in %u. Name each node's rack: pactfs node set NODE rack=NAME",
                   contract->replicas, racks);
}

/* --- nodes that a contract names --- */

enum err places_all_have(const struct catalog *catalog, enum wire_feature feature,
                         struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        err = wire_require(node->wire_version, feature, node->name, why);
    }
    return err;
}

static const struct record_node *node_called(const struct catalog *catalog, const char *name)
{
    for (uint32_t i = 0; i < catalog->node_count; i++)
        if (contract_same_node(catalog->nodes[i].record.name, name))
            return &catalog->nodes[i].record;
    return NULL;
}

static enum err no_such_node(const struct catalog *catalog, const char *key, const char *name,
                             struct store_error *why)
{
    char there[300] = "";
    size_t used = 0;
    for (uint32_t i = 0; i < catalog->node_count && used < sizeof there; i++)
        used += (size_t)snprintf(there + used, sizeof there - used, "%s%s", i ? ", " : "",
                                 catalog->nodes[i].record.name);
    return err_say(why, ERR_CONTRACT,
                   "'%s' names '%s', and the cell has no node of that name. It has: %s%s.", key,
                   name, there, used >= sizeof there ? "..." : "");
}

static enum err check_name(const struct catalog *catalog, const char *key, const char *name,
                           const struct placement_on *on, struct store_error *why)
{
    const struct record_node *node = node_called(catalog, name);
    if (!node)
        return no_such_node(catalog, key, name, why);
    if (node->leaving)
        return err_say(why, ERR_CONTRACT, "'%s' names '%s', which is leaving the cell.", key, name);
    if (!placement_allows(on, node->number))
        return err_say(why, ERR_CONTRACT,
                       "'%s' names '%s', but the replicas are pinned to other nodes (--on). Name "
                       "it there as well, or leave it out here.",
                       key, name);
    return OK;
}

enum err places_sound(const struct catalog *catalog, const struct contract *contract,
                      const struct placement_on *on, struct store_error *why)
{
    enum err err = OK;
    for (uint32_t i = 0; i < contract->vote_count && err == OK; i++)
        err = check_name(catalog, "votes", contract->votes[i].node, on, why);
    if (err == OK && contract->witness[0])
        err = check_name(catalog, "witness", contract->witness, on, why);
    return err;
}

uint32_t places_named_witness(const struct catalog *catalog, const struct contract *contract)
{
    const struct record_node *node = node_called(catalog, contract->witness);
    return node && !node->leaving ? node->number : 0;
}

/* --- for placement --- */

uint32_t places_nodes(const struct plane *plane, const struct contract *contract,
                      struct placement_node nodes[CELL_NODES_MAX])
{
    const struct catalog *catalog = &plane->catalog;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct cell_node *node = &catalog->nodes[i];
        uint32_t replicas = catalog_load(catalog, node->record.number).replicas;
        nodes[i] = (struct placement_node){.number = node->record.number,
                                           .alive = catalog_alive(catalog, node->record.number),
                                           .leaving = node->record.leaving,
                                           .available = places_free_bytes(node),
                                           .replicas = replicas,
                                           .full = replicas >= plane->replicas_max,
                                           .named = contract_mentions(contract, node->record.name),
                                           .rack = contract->by_rack ? node->rack : 0};
    }
    return catalog->node_count;
}

enum err places_have_slots(const struct plane *plane, const struct record_volume *record,
                           struct store_error *why)
{
    for (uint32_t i = 0; i < record->replica_count; i++) {
        uint32_t node = record->replicas[i];
        if (catalog_load(&plane->catalog, node).replicas >= plane->replicas_max)
            return err_say(why, ERR_LIMIT,
                           "Node %s has %u replicas, which is the maximum, so it cannot take one "
                           "of '%s'. First move or delete another volume there.",
                           catalog_node_name(&plane->catalog, node), plane->replicas_max,
                           record->name);
    }
    return OK;
}

uint32_t places_missing(const struct catalog *catalog, const struct placement_on *on,
                        uint32_t replicas)
{
    uint32_t stay = 0;
    INVARIANT(replicas <= GROUP_MAX);
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        stay += !node->leaving && placement_allows(on, node->number);
    }
    return stay < replicas ? replicas - stay : 0;
}

bool places_may_lead(const struct catalog *catalog, const struct contract *contract, uint32_t node)
{
    const struct cell_node *row = catalog_node(catalog, node);
    return row && catalog_alive(catalog, node) && !(row->alive_revision && row->read_only) &&
           !contract_same_node(contract->witness, row->record.name) &&
           contract_votes_of(contract, row->record.name) > 0;
}

void places_founder_first(const struct catalog *catalog, const struct contract *contract,
                          enum founder_choice choice, struct placement *p)
{
    uint32_t best = p->count, fewest = UINT32_MAX;
    INVARIANT(p->count <= GROUP_MAX);
    for (uint32_t i = 0; i < p->count; i++) {
        uint32_t led =
            choice == FOUNDER_IN_ORDER ? 0 : catalog_load(catalog, p->replicas[i]).primaries;
        if (led < fewest && places_may_lead(catalog, contract, p->replicas[i])) {
            best = i;
            fewest = led;
        }
    }
    if (best == p->count)
        return;
    uint32_t founder = p->replicas[best];
    memmove(&p->replicas[1], &p->replicas[0], best * sizeof *p->replicas);
    p->replicas[0] = founder;
}
