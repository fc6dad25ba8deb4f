/* SPDX-License-Identifier: MIT
 *
 * quarantine.c: see stores.h.
 */
#include <stdio.h>

#include "sim/control/control.h"

#define WEEK_S    60u
#define PUBLISH_S 30u /* of running time, within which a node reaches the registry */

enum { REPLICA, CHUNKS };

static bool exists(const struct world *world, const struct quarantine_pair *pair, uint32_t kind)
{
    return world->nodes[pair->nodes[kind]].exists;
}

static void add_pair(struct machine *machine, uint64_t random)
{
    struct world *world = machine->world;
    if (world->system.run->healed || random % 16 || world->pair_count == QUARANTINE_ENTRIES)
        return;
    world->pairs[world->pair_count++] = (struct quarantine_pair){
        .nodes = {machine->number, world->machines[(random >> 8) % world->machine_count].number},
        .left_s = {WEEK_S, WEEK_S},
        .acknowledged_s = (uint32_t)(random >> 32) % (2 * WEEK_S)};
}

static void age(struct machine *machine, struct quarantine_pair *pair, uint32_t kind,
                const char *holds)
{
    struct world *world = machine->world;
    char uuid[33];
    (void)snprintf(uuid, sizeof uuid, "%032x", (unsigned)(pair - world->pairs));
    pair->held_s += kind == REPLICA;
    bool held = exists(world, pair, REPLICA) && pair->held_s < pair->acknowledged_s;
    const struct expiry entry = {pair->left_s[kind], held && kind == REPLICA, kind == CHUNKS, uuid};
    pair->left_s[kind] = expiry_after(entry, 1, holds);
    if (pair->left_s[kind])
        expiry_summarise(&machine->summary, uuid, entry.held);
    else if (held && pair->held_s > PUBLISH_S)
        run_broken(world->system.run, "quarantine",
                   "an entry expires on node %u, while node %u holds its replica", machine->number,
                   pair->nodes[REPLICA]);
    else
        pair->nodes[kind] = 0;
}

void quarantine_tick(struct machine *machine)
{
    struct world *world = machine->world;
    struct text all = {0};
    if (!world_option(world, "damage", 0))
        return;
    add_pair(machine, machine->env->ops->random(machine->env));
    const char *holds = expiry_holds(&machine->summary, &machine->plane->catalog, &all);
    text_free(&machine->summary.text);
    for (uint32_t i = 0; i < 2 * world->pair_count; i++)
        if (world->pairs[i / 2].nodes[i % 2] == machine->number)
            age(machine, &world->pairs[i / 2], i % 2, holds);
    text_free(&all);
    expiry_publish(&machine->summary, machine->plane);
}

bool quarantine_is_empty(const struct world *world, struct store_error *why)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value;
    uint64_t revision;
    for (uint32_t i = 0; i < world->machine_count; i++)
        if (world->machines[i].lost) /* it may hold a replica until it is removed */
            return true;
    for (uint32_t n = 1; n <= world->last_number; n++) {
        bool has = sim_registry_peek(world->registry, record_key_number(key, "quarantine", n),
                                     &value, &revision);
        for (uint32_t i = 0; i < 2 * world->pair_count; i++)
            has |= world->pairs[i / 2].nodes[i % 2] == n;
        if (has && world->nodes[n].exists) {
            err_say(why, ERR_AGAIN, "node %u has something in quarantine", n);
            return false;
        }
    }
    return true;
}
