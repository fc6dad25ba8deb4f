/* SPDX-License-Identifier: MIT
 *
 * minority.c: see minority.h.
 */
#include "dashboard/minority.h"

bool minority_lacks(const struct minority *minority, uint32_t node)
{
    EACH_ROW (unreached, minority->unreached)
        if ((*unreached)->number == node)
            return true;
    return false;
}

/* A node's belief that it has the registry outlasts the start of a partition, so members count. */
bool minority_is_possible(const struct minority *minority, const struct cell_facts *facts)
{
    size_t members = 0, unreached = 0;
    EACH_ROW (node, facts->nodes) {
        members += node->registry.yes;
        unreached += node->registry.yes && minority_lacks(minority, node->number);
    }
    if (!minority->informant)
        return false;
    return members ? 2 * unreached > members
                   : !current_node(facts) && 2 * minority->unreached.count > facts->nodes.count;
}

/* `node` NULL: on this machine. `words` end with NULL. */
static struct step *command_step(struct arena *arena, const char *text, const char *node,
                                 const char *const *words)
{
    struct step *step = ARENA_NEW(arena, struct step);
    *step = (struct step){.code = "hint", .text = text};
    struct advised_command *command = ADD_ROW(arena, step->commands);
    *command =
        (struct advised_command){.place = node ? RUNS_ON_NODE : RUNS_HERE, .node = or_empty(node)};
    for (; *words; words++)
        *ADD_ROW(arena, command->argv) = *words;
    return step;
}

static const struct finding *partition_of(const struct minority *minority,
                                          const struct cell_facts *facts, struct arena *arena)
{
    static const struct finding_kind kind = {"minority", LAYER_MACHINE, 0,
                                             "@ seems to be partitioned", NULL};
    const struct node_facts *other = minority->unreached.at[0];
    struct finding *finding = ARENA_NEW(arena, struct finding);
    struct name_list names = {.count = 0};
    EACH_ROW (node, minority->unreached)
        name_list_add(&names, (*node)->name);
    *finding = (struct finding){
        .kind = &kind,
        .severity = SEVERITY_UNKNOWN,
        .subject = minority->informant->name,
        .node = minority->informant->number,
        .since_ms = count_if(other->gone_ms.n > 0, other->gone_ms.n),
        .text = report_text(arena,
                            "Neither it nor this dashboard reaches %s. The cell may be working "
                            "there, or be switched off. On this side, programs wait unless their "
                            "volume works in a partition",
                            name_list_end(&names))};
    *ADD_ROW(arena, finding->hints) =
        command_step(arena, "to see the other side", other->name,
                     (const char *const[]){"pactfs", "web", "--home", facts->any_home, NULL});
    return finding;
}

static bool is_known_here(const struct minority *minority, const struct finding *finding)
{
    return finding->kind->layer == LAYER_MACHINE && finding->node &&
           !(finding->kind->traits & TRAIT_CUTS_LINK) && !minority_lacks(minority, finding->node);
}

struct diagnosis minority_diagnosis(const struct minority *minority, const struct cell_facts *facts,
                                    const struct diagnosis *whole, struct arena *arena)
{
    const char *next =
        report_text(arena, "Check the network of %s. If that works, let doctor examine the cell.",
                    minority->informant->name);
    struct diagnosis known = {
        .severity = SEVERITY_UNKNOWN,
        .next = command_step(arena, next, NULL, (const char *const[]){"pactfs", "doctor", NULL})};
    *ADD_ROW(arena, known.findings) = partition_of(minority, facts, arena);
    EACH_ROW (finding, whole->findings)
        if (is_known_here(minority, *finding))
            *ADD_ROW(arena, known.findings) = *finding;
    return known;
}
