/* SPDX-License-Identifier: MIT
 *
 * sight.c: the demo's cell as its nodes see it, and what of it would be left without a node.
 */
#include "cli/demo/sight.h"

#include <stdlib.h>

#include "cli/volume.h"
#include "core/contract/traits.h"
#include "io/json.h"

struct sight sight_look(const struct demo *demo)
{
    struct sight sight = {NULL, NULL};
    struct cell_home *home = demo->alone ? NULL : demo_home(demo);
    if (home) {
        sight.volume =
            cell_ask(home, cell_request("volume-show", "volume", DEMO_VOLUME), CELL_ASK_MS);
        sight.nodes = cell_ask(home, cell_request("nodes", NULL, NULL), CELL_ASK_MS);
    }
    free(home);
    return sight;
}

void sight_free(const struct sight *sight)
{
    json_decref(sight->volume);
    json_decref(sight->nodes);
}

/* Nodes count from 1 in the cell, in the order in which they joined it. */
static const json_t *entry_of(const json_t *array, const char *key, unsigned node)
{
    size_t i;
    json_t *one;
    json_array_foreach(array, i, one)
    {
        if (answer_number(one, key) == node + 1)
            return one;
    }
    return NULL;
}

bool sight_in_registry(const struct sight *sight, unsigned node)
{
    const json_t *one = entry_of(json_object_get(sight->nodes, "nodes"), "number", node);
    return json_get_true(one, "registry");
}

/* "primary", "backup", ...; "": it has no part in the volume. */
const char *sight_part(const struct sight *sight, unsigned node)
{
    return answer_text(entry_of(json_object_get(sight->volume, "replicas"), "node", node), "part");
}

static bool in_view(const struct sight *sight, unsigned node)
{
    size_t i;
    json_t *one;
    json_array_foreach(json_object_get(json_object_get(sight->volume, "view"), "members"), i, one)
    {
        if (json_integer_value(one) == (json_int_t)node + 1)
            return true;
    }
    return false;
}

static bool is_away(const struct demo *demo, unsigned node)
{
    const struct demo_node *n = &demo->nodes[node];
    return n->cable.deaf || n->cable.mute || demo_life(&n->process) != DEMO_RUNS;
}

/* What is left when some nodes are away. */
struct rest {
    unsigned copies, votes;
    unsigned lost;            /* replicas */
    unsigned members, voters; /* of the registry: all, and those left */
};

/* With `node` away, too. The member of the registry dies with its node, and only so. */
static struct rest rest_of(const struct demo *demo, const struct sight *sight,
                           const struct contract *contract, unsigned node, bool killed)
{
    struct rest rest = {0};
    for (unsigned i = 0; i < demo->node_count; i++) {
        bool away = i == node || is_away(demo, i);
        if (in_view(sight, i) && !away) {
            rest.copies++;
            rest.votes += contract_votes_of(contract, demo_name(i));
        }
        rest.lost += in_view(sight, i) && away;
        rest.members += sight_in_registry(sight, i);
        rest.voters += sight_in_registry(sight, i) && !(i == node && killed) &&
                       demo_life(&demo->nodes[i].process) != DEMO_GONE;
    }
    return rest;
}

/* Whether calls go on when that node is away, too; if not, `why`. */
bool sight_goes_on(const struct demo *demo, const struct sight *sight, unsigned node, bool killed,
                   struct text *why)
{
    struct contract contract;
    if (!volume_contract(sight->volume, &contract))
        return true;
    struct rest rest = rest_of(demo, sight, &contract, node, killed);
    bool votes = contract_traits(&contract)->quorum || contract_traits(&contract)->byzantine;
    if (rest.lost && votes && rest.votes < contract.write_votes)
        text_add(why, "%u of %u votes %s left, and changes need %u", rest.votes,
                 contract_votes(&contract), rest.votes == 1 ? "is" : "are", contract.write_votes);
    else if (rest.lost && !votes && rest.copies < contract.least)
        text_add(why, "%u of %u replicas %s left, and changes need %u", rest.copies,
                 contract.replicas, rest.copies == 1 ? "is" : "are", contract.least);
    else if (rest.lost && !votes && !contract_is_lazy(&contract) && 2 * rest.voters <= rest.members)
        text_add(why, "%u of %u members of the registry %s left, too few for a failover",
                 rest.voters, rest.members, rest.voters == 1 ? "is" : "are");
    return why->len == 0;
}
