/* SPDX-License-Identifier: MIT
 *
 * standing.c: judges the verdicts of core/cell/registration.h against the world.
 *
 * Promise
 *   standing   A node gives up exactly when it has seen its removal, which leaves no incarnation
 *              behind. A restart makes no clone, and the original is never taken for one. At rest,
 *              records are current, and the three lowest nodes that stay hold the authority's key.
 *              A member of the registry is said to work exactly if its machine runs.
 */
#include "core/cell/voters.h"
#include "core/wire/features.h"
#include "sim/control/control.h"

#define BROKEN(world, ...) run_broken((world)->system.run, "standing", __VA_ARGS__)

/* An observer hears the node's process, and then in turns with a clone that started later. */
static void check_sightings(struct machine *machine)
{
    int64_t started = (int64_t)machine->plane->started_ns;
    const struct node_process own = {.id = started + 2, .started_ms = started / (int64_t)CELL_MS};
    const struct node_process clone = {.id = 1, .started_ms = own.started_ms + 1};
    if (sightings_add(&machine->sightings, &own))
        BROKEN(machine->world, "a restart of node %u is taken for a clone", machine->number);
    struct sightings seen = machine->sightings;
    bool early = sightings_add(&seen, &clone) != NULL;
    const struct node_process *found = sightings_add(&seen, &own);
    if (world_now(machine->world) / SECOND % 2)
        found = sightings_add(&seen, &clone);
    if (early || !found || found->id != clone.id)
        BROKEN(machine->world, "the clone of node %u is misjudged", machine->number);
}

void standing_check(struct machine *machine)
{
    const struct catalog *catalog = &machine->plane->catalog;
    char key[REGISTRY_KEY_MAX + 1];
    bool listed =
        catalog_key(catalog, record_key_number(key, "revoked", machine->number))->revision;
    bool ended = registration_has_ended(catalog, true, false, listed);
    if (ended ? machine->world->nodes[machine->number].exists : listed && catalog->known)
        BROKEN(machine->world, "node %u is wrong about its removal", machine->number);
    check_sightings(machine);
}

static void inspect_catalog(const struct world *world, const struct catalog *catalog)
{
    uint32_t staying = 0, other = authority_other_holder(catalog);
    char key[REGISTRY_KEY_MAX + 1];
    for (uint32_t n = 1; n <= world->last_number; n++) {
        const struct node_state *node = &world->nodes[n];
        bool holds = node->exists && !node->leaving && ++staying <= CELL_FIRST_KEYS;
        bool runs = node->exists && machine_runs(node->machine);
        if (holds != authority_is_holder(catalog, n) || (n == other && !runs) ||
            (holds && runs && n != catalog->self && !other))
            BROKEN(world, "node %u is wrong about the authority's key on node %u", catalog->self,
                   n);
        if (runs && (!catalog_alive(catalog, n) ||
                     catalog_node(catalog, n)->record.wire_version != wire_version()))
            BROKEN(world, "the records of node %u are not current", n);
        if (!node->exists &&
            catalog_key(catalog, record_key_number(key, "incarnation", n))->revision)
            BROKEN(world, "node %u has left, and still has an incarnation", n);
    }
}

static void inspect_voters(const struct world *world, const struct catalog *catalog)
{
    const enum link_state links[CELL_NODES_MAX] = {LINK_WORKS};
    struct registry_facts facts = {.count = 0};
    voters_assess(catalog, links, REGISTRY_FACTS_MAX, &facts);
    for (const struct voter_facts *v = facts.members; v < facts.members + facts.count; v++)
        if ((v->state == VOTER_WORKS) != machine_runs(world->nodes[v->node].machine))
            BROKEN(world, "node %u is wrong about the registry member on node %u", catalog->self,
                   v->node);
}

void standing_inspect(const struct world *world)
{
    for (const struct machine *m = world->machines; m < world->machines + world->machine_count; m++)
        if (m->plane && catalog_is_own(&m->plane->catalog)) {
            inspect_catalog(world, &m->plane->catalog);
            inspect_voters(world, &m->plane->catalog);
        }
}
