/* SPDX-License-Identifier: MIT
 *
 * voters.c: see voters.h.
 */
#include "core/cell/voters.h"

#include "core/base/assert.h"
#include "core/cell/enrolment.h"
#include "core/cell/members.h"
#include "core/wire/features.h"

static enum voter_state state_of(const struct catalog *catalog, const struct record_node *node,
                                 enum link_state link)
{
    bool is_dead =
        link == LINK_JUST_BROKE || (catalog->known && !catalog_alive(catalog, node->number));
    if (node->number != catalog->self && is_dead) /* VT2 */
        return VOTER_DOWN;
    bool out = node->member_fault == MEMBER_FAULT_UNREACHABLE ||
               node->member_fault == MEMBER_FAULT_CRASHES;
    return out ? VOTER_OUT : VOTER_WORKS;
}

void voters_assess(const struct catalog *catalog, const enum link_state *links, uint32_t listed,
                   struct registry_facts *facts)
{
    uint32_t staying = 0, recorded = 0;
    INVARIANT(catalog->filled && facts->count == 0); /* restored records name no member */
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        staying += !node->leaving && !node_is_as_enrolled(node);
        recorded += node->registry;
    }
    for (uint32_t i = 0; i < catalog->node_count && facts->count < REGISTRY_FACTS_MAX; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        const struct voter_facts voter = {node->number, node->name,
                                          state_of(catalog, node, links[i])};
        /* After a rescue, the records of lost members outnumber those that etcd lists. */
        if (node->registry && voter.state == VOTER_DOWN && recorded > listed)
            recorded--;
        else if (node->registry)
            facts->members[facts->count++] = voter;
    }
    if (facts->count)
        facts->wanted = staying < REGISTRY_MEMBERS ? 1 : REGISTRY_MEMBERS;
}
