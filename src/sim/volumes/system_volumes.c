/* SPDX-License-Identifier: MIT
 *
 * system_volumes.c: the system "volumes" as a run sees it: each volume is a cluster of the system
 * "primary", which does everything that concerns it alone.
 *
 * Options  volumes        2 to 4; the nodes are shared out among them
 *          three-phase    1: transactions commit by 3pc; 0: by 2pc
 *          mixed          1: each volume has another scheduler, beginning with `isolate`
 *          lost-clients   of a thousand commits, so many in which the client dies
 *          die-in         client 0 dies, once, when its commit has come to this phase (enum
 *                         joint_phase in core/client/transaction/joint.h); 0: never. For
 *                         bench/doubt.py
 *          first-away-ms  then the nodes of the first volume are away for so long, too
 *          and those of the system primary, for each volume
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/scenario/contract.h"
#include "sim/volumes/volumes.h"

static struct volumes *volumes_of(struct system *system)
{
    return (struct volumes *)(void *)system;
}

static uint32_t volume_count(const struct scenario *s)
{
    return (uint32_t)scenario_option_number(s, "volumes", 2);
}

static const char *refuses(const struct scenario *s)
{
    uint32_t count = volume_count(s);
    if (count < 2 || count > VOLUMES_MAX)
        return "volumes lies between 2 and 4";
    if (s->nodes % count != 0)
        return "its nodes are shared out among the volumes: nodes is a multiple of volumes";
    if (s->nodes + s->clients * count > 62)
        return "nodes and clients, those once for each volume, are at most 62";
    if (s->workload == WORKLOAD_TREE)
        return "a tree is in one volume";
    if (cluster_contract(s, s->nodes / count).share == SHARE_IMMUTABLE)
        return "its transactions change files: share cannot be immutable";
    if (scenario_option_number(s, "least", 1) > s->nodes / count)
        return "least is at most the number of nodes of one volume";
    return system_primary.refuses(s);
}

static void knobs(struct scenario *s, struct chance *chance)
{
    struct scenario_error error;
    system_primary.knobs(s, chance);
    scenario_set(s, "option.agents", "0", &error);
    scenario_set(s, "option.slots", "0", &error);
    scenario_set(s, "option.registry-inside", "0", &error);
    if (!scenario_has_contract(s) &&
        scenario_option_number(s, "least", 1) > s->nodes / volume_count(s))
        scenario_set(s, "option.least", "1", &error);
}

static void free_all(struct system *system)
{
    struct volumes *volumes = volumes_of(system);
    volumes_free_clients(volumes);
    for (uint32_t i = 0; i < volumes->count; i++)
        if (volumes->clusters[i])
            system_primary.free(&volumes->clusters[i]->system);
    sim_registry_free(volumes->registry);
    free(volumes);
}

static bool make_clusters(struct volumes *volumes)
{
    struct run *run = volumes->system.run;
    const struct scenario *s = run->scenario;
    bool mixed = scenario_option_number(s, "mixed", 0);
    for (uint32_t i = 0; i < volumes->count; i++) {
        struct cluster_place place = {
            .first = CLUSTER_FIRST + i * volumes->nodes,
            .nodes = volumes->nodes,
            .first_agent = CLUSTER_FIRST + s->nodes + i * s->clients,
            .registry = volumes->registry,
            .isolate = (enum contract_isolate)(
                (cluster_contract(s, volumes->nodes).isolate + (mixed ? i : 0)) %
                (ISOLATE_TIMESTAMP + 1)),
        };
        volumes->clusters[i] = cluster_new(run, &place);
        if (!volumes->clusters[i])
            return false;
    }
    return true;
}

static struct system *make(struct run *run)
{
    const struct scenario *s = run->scenario;
    struct volumes *volumes = zalloc(sizeof *volumes);
    volumes->system = (struct system){&system_volumes, run};
    volumes->count = volume_count(s);
    volumes->nodes = s->nodes / volumes->count;
    volumes->three_phase = cluster_contract(s, volumes->nodes).commit == COMMIT_3PC;
    volumes->lost_per_mille = scenario_option_number(s, "lost-clients", 0);
    volumes->die_in = (uint32_t)scenario_option_number(s, "die-in", 0);
    volumes->first_away_ns = scenario_option_number(s, "first-away-ms", 0) * 1000000;
    uint64_t lost = scenario_option_number(s, "registry-loss", 0);
    const struct sim_registry_options options = {.late_per_million = (unsigned)lost / 4,
                                                 .lost_per_million = (unsigned)lost};
    volumes->registry = sim_registry_new(run->sim, &options);
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        volumes->clients[i].volumes = volumes;
        volumes->clients[i].number = i;
    }
    if (make_clusters(volumes))
        return &volumes->system;
    free_all(&volumes->system);
    return NULL;
}

/* --- what concerns one volume --- */

static struct system *cluster_with(struct system *system, uint32_t node)
{
    const struct volumes *volumes = volumes_of(system);
    return &volumes->clusters[node / volumes->nodes]->system;
}

static void fault(struct system *system, enum fault_kind kind, uint32_t node, bool begins,
                  uint32_t strength)
{
    uint32_t nodes = volumes_of(system)->nodes;
    system_primary.fault(cluster_with(system, node), kind, node % nodes, begins, strength);
}

static struct env *node_env(struct system *system, uint32_t node)
{
    return system_primary.node_env(cluster_with(system, node), node % volumes_of(system)->nodes);
}

static struct sim_disk *node_disk(struct system *system, uint32_t node)
{
    return system_primary.node_disk(cluster_with(system, node), node % volumes_of(system)->nodes);
}

/* --- all of them --- */

static void stepped(struct system *system)
{
    struct volumes *volumes = volumes_of(system);
    volumes_stepped(volumes);
    for (uint32_t i = 0; i < volumes->count; i++)
        system_primary.stepped(&volumes->clusters[i]->system);
}

static bool at_rest(struct system *system)
{
    const struct volumes *volumes = volumes_of(system);
    bool rest = volumes->attempts == NULL;
    for (uint32_t i = 0; i < volumes->count && rest; i++)
        rest = system_primary.at_rest(&volumes->clusters[i]->system);
    return rest;
}

static void give_up(struct system *system)
{
    struct volumes *volumes = volumes_of(system);
    for (uint32_t i = 0; i < volumes->count; i++)
        system_primary.give_up(&volumes->clusters[i]->system);
    volumes_give_up(volumes);
}

static void inspect(struct system *system)
{
    const struct volumes *volumes = volumes_of(system);
    for (uint32_t i = 0; i < volumes->count && !system->run->result->broken; i++)
        system_primary.inspect(&volumes->clusters[i]->system);
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_volumes = {
    .word = "volumes",
    .text = "several replicated volumes, and transactions over all of them",
    .refuses = refuses,
    .knobs = knobs,
    .make = make,
    .free = free_all,
    .submit = volumes_submit,
    .stepped = stepped,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(PAUSE) | BIT(SLOW) | BIT(DISK_STALL) |
              BIT(DISK_ERROR) | BIT(CLOCK_JUMP) | BIT(CLOCK_DRIFT) | BIT(PARTITION) | BIT(CUT) |
              BIT(CLOG) | BIT(SILENT) | BIT(LOSSY) | BIT(SLOW_LINKS) | BIT(REGISTRY_OUTAGE) |
              BIT(REGISTRY_CUT) | BIT(HAND_OVER) | BIT(RESTART) | BIT(SLOW_CPU) |
              BIT(LOW_BANDWIDTH),
    .net_first = CLUSTER_FIRST,
    .fault = fault,
    .node_env = node_env,
    .node_disk = node_disk,
    .give_up = give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
