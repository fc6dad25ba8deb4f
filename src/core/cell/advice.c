/* SPDX-License-Identifier: MIT
 *
 * advice.c: see advice.h.
 */
#include "core/cell/advice.h"

#include <stdio.h>

#include "core/base/assert.h"
#include "core/cell/members.h"
#include "core/cell/places.h"
#include "core/cell/presence.h"
#include "core/cell/tolerance.h"

uint32_t advice_survived(const struct contract *contract, uint32_t placed)
{
    struct health_facts facts = {
        .contract_known = true, .contract = *contract, .writes = true, .replica_count = placed};
    INVARIANT(placed <= contract->replicas && placed <= GROUP_MAX);
    for (uint32_t i = 0; i < placed; i++)
        facts.replicas[i] =
            (struct replica_facts){.node = i + 1,
                                   .name = "",
                                   .votes = i < contract->vote_count ? contract->votes[i].votes : 1,
                                   .witness = i >= contract->replicas - contract->witnesses};
    if (contract_traits(contract)->quorum) {
        facts.votes.all = contract_votes(contract);
        facts.votes.read = contract->read_votes;
        facts.votes.write = contract->write_votes;
    }
    return tolerance_of(&facts).failures;
}

/* In a new cell the first node has not recorded its membership yet. */
const char *advice_lone_registry(const struct catalog *catalog)
{
    const struct record_node *lone = NULL;
    if (!places_missing(catalog, &(struct placement_on){0}, REGISTRY_MEMBERS))
        return NULL;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        if (!node->leaving && (!lone || (node->registry && !lone->registry)))
            lone = node;
    }
    return lone ? lone->name : NULL;
}

bool advice_weakens_registry(const struct catalog *catalog, uint32_t node)
{
    uint32_t staying = 0;
    bool is_own = false, stays = false;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *record = &catalog->nodes[i].record;
        staying += !record->leaving;
        stays |= record->number == node && !record->leaving;
        is_own |= record->registry;
    }
    return is_own && stays && staying == REGISTRY_MEMBERS;
}

/* --- multi-site replicas --- */

bool advice_may_have_unsent(struct plane *plane, const struct cell_volume *volume, uint32_t node)
{
    struct places_view there;
    if (!volume_is_live(volume) || !contract_is_lazy(&volume->contract) ||
        !volume_names(volume, node) || !view_has(&volume->view, node))
        return false;
    places_look(plane, volume, &there);
    const struct rm_peer *peer = places_knows(&there) ? places_peer(&there, node) : NULL;
    return peer && peer->member ? !places_there(&there, node)
                                : !catalog_alive(&plane->catalog, node);
}

void advice_say_unsent(const struct catalog *catalog, const struct cell_volume *volume,
                       uint32_t node, uint32_t more, struct store_error *loses)
{
    const char *name = catalog_node_name(catalog, node);
    struct line line = {.buf = loses->text, .size = sizeof loses->text};
    char uuid[33];
    record_uuid_print(volume->record.identity.uuid, uuid);
    line_add(&line, "The volume '%s' loses the changes that the unreachable %s has not sent",
             volume->record.name, name);
    if (more)
        line_add(&line, "; the same holds for %u more multi-site replica%s", more,
                 more == 1 ? "" : "s");
    line_add(&line,
             ". They stay in its home. To copy them out, stop that node, and run there: pactfs "
             "salvage HOME DIR --volume %s",
             uuid);
}

/* --- fewer replicas --- */

/* ADV1. `words` ends with NULL. */
static bool may_set(const struct contract *before, const char *const *words, struct contract *after)
{
    char text[CONTRACT_PRINT_MAX];
    struct contract_fault fault;
    contract_print(before, text, sizeof text);
    return contract_compose(bytes_from(text), words, after, &fault) == OK &&
           contract_change_legal(before, after, &fault) == OK;
}

bool advice_may_be_single(const struct contract *contract)
{
    struct contract after;
    return may_set(contract, (const char *const[]){"replicas=1", NULL}, &after);
}

/* A stored contract spells out min-replicas, so `volume set replicas=N` alone keeps the old one. */
static uint32_t least_for(const struct contract *contract, uint32_t replicas)
{
    if (contract->least == contract_default_least(contract->replicas))
        return contract_default_least(replicas);
    return contract->least < replicas ? contract->least : replicas;
}

bool advice_add_fewer(struct line *line, const char *name, const struct contract *contract,
                      uint32_t replicas)
{
    char count[32], least[32];
    struct contract after;
    INVARIANT(replicas < contract->replicas);
    (void)snprintf(count, sizeof count, "replicas=%u", replicas);
    (void)snprintf(least, sizeof least, "min-replicas=%u", least_for(contract, replicas));
    const char *const alone[] = {count, NULL}, *const both[] = {count, least, NULL};
    const bool with_least = replicas > 1 && least_for(contract, replicas) != contract->least &&
                            may_set(contract, both, &after);
    if (!with_least && !may_set(contract, alone, &after)) {
        line_add(line, ".");
        return false;
    }
    const uint32_t survived = advice_survived(contract, contract->replicas);
    const uint32_t survives = advice_survived(&after, replicas);
    line_add(line, ", or delete %u of its replicas", contract->replicas - replicas); /* ADV2 */
    if (survives < survived && survives)
        line_add(line, ", so that the rest survive only %u of %u failures", survives, survived);
    else if (survives < survived)
        line_add(line, ", so that the rest survive no failure");
    line_add(line, ": pactfs volume set %s %s%s%s", name, count, with_least ? " " : "",
             with_least ? least : "");
    return true;
}

/* --- a node that cannot leave --- */

static uint32_t count_holders(const struct catalog *catalog, const struct placement_on *on,
                              uint32_t without)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        count += node->number != without && places_may_hold(on, node);
    }
    return count;
}

static uint32_t spare_for(const struct catalog *catalog, const struct cell_volume *volume)
{
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        if (!volume_names(volume, node->number) && catalog_alive(catalog, node->number) &&
            places_may_hold(&(struct placement_on){0}, node))
            return node->number;
    }
    return 0;
}

static void add_owners_step(struct line *line, const struct catalog *catalog,
                            const struct cell_volume *volume, uint32_t node)
{
    const struct record_volume *record = &volume->record;
    const uint32_t spare = spare_for(catalog, volume);
    line_add(line,
             "Node %s has a replica of '%s', which only the volume's owner can replace, because it "
             "tolerates Byzantine faults. ",
             catalog_node_name(catalog, node), record->name);
    if (!spare || spare == node) {
        line_add(line, "Add a node first.");
        return;
    }
    line_add(line, "Run this in the home with its key: pactfs volume set %s --on ", record->name);
    for (uint32_t i = 0; i < record->replica_count; i++)
        line_add(
            line, "%s%s", i ? "," : "",
            catalog_node_name(catalog, record->replicas[i] == node ? spare : record->replicas[i]));
}

enum err advice_refuse_leave(const struct catalog *catalog, const struct cell_volume *volume,
                             uint32_t node, struct store_error *why)
{
    const char *name = volume->record.name, *leaver = catalog_node_name(catalog, node);
    const uint32_t anywhere = count_holders(catalog, &(struct placement_on){0}, node);
    struct line line = {.buf = why->text, .size = sizeof why->text};
    INVARIANT(volume->sound && !volume->record.deleted);
    if (trusts_nobody(volume)) {
        add_owners_step(&line, catalog, volume, node);
    } else if (anywhere >= volume->contract.replicas) {
        INVARIANT(volume->on.count > 0);
        line_add(
            &line,
            "The replicas of the volume '%s' are pinned to certain nodes, and without %s there "
            "are too few. Pin them to other nodes, or unpin them: pactfs volume set %s --on any",
            name, leaver, name);
    } else {
        line_add(&line,
                 "The volume '%s' needs %u replicas, and without %s there are too few nodes.%s Add "
                 "a node first",
                 name, volume->contract.replicas, leaver,
                 advice_weakens_registry(catalog, node)
                     ? " The registry would survive no failure either."
                     : "");
        if (advice_add_fewer(&line, name, &volume->contract, anywhere) &&
            count_holders(catalog, &volume->on, node) < anywhere)
            line_add(&line, " --on any");
    }
    return ERR_NO_VIEW;
}
