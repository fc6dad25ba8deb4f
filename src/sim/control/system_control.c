/* SPDX-License-Identifier: MIT
 *
 * system_control.c: the system "control" as a run sees it; see control.h. `disk-lost` destroys a
 * rack, and `disk-error` makes its disks read-only for a while. Options, all numbers:
 *
 *   rack-size      machines in each of the scenario's nodes (1)
 *   volumes        that exist before the first fault (0)
 *   storage        1: volumes have chunks and S3 objects, and move between cells (0)
 *   admins         who give commands at the same time (0)
 *   admin-ms       their mean pause (500)
 *   advice         1: one more administrator runs whatever the findings advise (0)
 *   fewest-replicas  that they give a volume; with 1, half of their commands change one (2)
 *   departures     1: half of their commands remove a node (0)
 *   expendable     1: half of their deletions let a full disk purge the volume (0)
 *   rescues        of the registry, after the run: rescues.c (0)
 *   names          of volumes that they use (6)
 *   replicas-max   on one node (256)
 *   damage         1: stores get damaged, and nodes have entries in quarantine (0)
 *   amendments     1: the owner of a Byzantine volume replaces its replicas (0)
 *   stops          1: nodes compete for the lock of `down --if-safe` (0)
 *   copy-ms        the longest copy of a volume (2000)
 *   lag-ms         the mean delay of a watch (0: as of any message)
 */
#include <stdlib.h>

#include "sim/control/control.h"
#include "sim/control/storage.h"

#define READ_ONLY_NS (4 * SECOND)
#define SETTLED_S    15u /* for watches to catch up, and for a balancer to undo it */
#define PAST_CHANGES 64u /* that the registry keeps for each machine's watch */

static struct world *world_of(struct system *system)
{
    return (struct world *)system;
}

static void watch(struct env_timer *timer)
{
    struct world *world = OWNER(timer, struct world, watchdog);
    struct run *run = world->system.run;
    struct store_error why = {"administrators or new machines still wait"};
    joins_tick(world);
    stalls_check(world);
    if (run->healed && !world->healed_ns)
        world->healed_ns = world_now(world);
    bool settled = run->healed && admins_idle(world) && joins_idle(world) &&
                   storage_is_settled(world, &why) && world_is_settled(world, &why);
    world->settled_s = settled ? world->settled_s + 1 : 0;
    if (run->healed && !settled &&
        world_now(world) - world->healed_ns + 5 * SECOND > run->scenario->heal_ns)
        run_broken(run, "progress", "the cell does not settle: %s", why.text);
    world->env->ops->timer_start(world->env, timer, SECOND);
}

static bool has_views(void *ctx)
{
    const struct world *world = ctx;
    const struct volume_state *last = &world->volumes[world->volume_count - 1];
    return last->view.count == last->record.replica_count || world->system.run->result->broken;
}

static struct system *make(struct run *run)
{
    struct world *world = zalloc(sizeof *world);
    world->system = (struct system){&system_control, run};
    world->env = sim_env_add(run->sim, NULL);
    world->rack_size = (uint32_t)world_option(world, "rack-size", 1);
    world->machine_count = run->scenario->nodes * world->rack_size;
    world->replicas_max = (uint32_t)world_option(world, "replicas-max", CELL_REPLICAS_MAX);
    world->names = (uint32_t)world_option(world, "names", 6);
    world->admin_count =
        (uint32_t)world_option(world, "admins", 0) + (world_option(world, "advice", 0) != 0);
    world->registry = sim_registry_new(
        run->sim,
        &(struct sim_registry_options){.watch_mean_ns = world_option(world, "lag-ms", 0) * CELL_MS,
                                       .past = PAST_CHANGES * world->machine_count,
                                       .commits = oracle_commits,
                                       .ctx = world});
    world->machines = zarray(world->machine_count, sizeof *world->machines);
    for (uint32_t rack = 0; rack < run->scenario->nodes; rack++)
        world->disks[rack] = sim_disk_new();
    for (uint32_t i = 0; i < world->machine_count; i++) {
        world->machines[i] = (struct machine){.world = world, .rack = i / world->rack_size};
        machine_found(&world->machines[i]);
    }
    for (uint32_t i = 0; i < world->machine_count; i++)
        machine_start(&world->machines[i]);
    admins_fill(world, (uint32_t)world_option(world, "volumes", 0));
    if (world->volume_count)
        sim_run_until(run->sim, has_views, world, 60 * SECOND);
    owners_begin(world);
    admins_begin(world);
    storage_begin(world);
    world->watchdog.fire = watch;
    world->env->ops->timer_start(world->env, &world->watchdog, SECOND);
    return &world->system;
}

static void free_world(struct system *system)
{
    struct world *world = world_of(system);
    world->admin_count = 0;
    sim_stop(world->env);
    for (uint32_t i = 0; i < world->machine_count; i++) {
        machine_stop(&world->machines[i], false);
        keys_free(&world->machines[i].saved);
        keys_free(&world->machines[i].sample);
    }
    storage_free(world);
    sim_registry_free(world->registry);
    for (uint32_t rack = 0; rack < system->run->scenario->nodes; rack++)
        sim_disk_free(world->disks[rack]);
    free(world->invitations);
    free(world->machines);
    free(world->volumes);
    free(world->owners);
    free(world);
}

/* --- faults --- */

static uint32_t count_lost(const struct world *world)
{
    uint32_t lost = 0;
    for (uint32_t i = 0; i < world->machine_count; i++)
        lost += world->machines[i].lost || !world->nodes[world->machines[i].number].exists ||
                world->nodes[world->machines[i].number].leaving;
    return lost;
}

static void strike(struct machine *machine, enum fault_kind kind, bool begins)
{
    struct world *world = machine->world;
    if (kind == FAULT_DISK_ERROR) {
        machine->read_only_until = world_now(world) + READ_ONLY_NS;
    } else if (begins) {
        machine_stop(machine, kind == FAULT_RESTART);
        machine->lost |= kind == FAULT_DISK_LOST;
    } else if (!machine->plane && !machine->lost && world->nodes[machine->number].exists) {
        machine_start(machine);
    }
}

static void fault(struct system *system, enum fault_kind kind, uint32_t rack, bool begins,
                  uint32_t strength)
{
    struct world *world = world_of(system);
    const uint64_t bit = UINT64_C(1) << (kind == FAULT_REGISTRY_OUTAGE ? 63 : rack);
    if (kind == FAULT_REGISTRY_OUTAGE || kind == FAULT_REGISTRY_CUT)
        world->registry_faults =
            begins ? world->registry_faults | bit : world->registry_faults & ~bit;
    if (kind == FAULT_REGISTRY_OUTAGE) {
        sim_registry_outage(world->registry, begins);
    } else if (kind == FAULT_REGISTRY_CUT) {
        sim_registry_cut(world->registry, rack, begins && strength % 3 != 0,
                         begins && strength % 3 != 1);
    } else if (kind != FAULT_DISK_LOST ||
               2 * (count_lost(world) + world->rack_size) < world->machine_count) {
        if (kind != FAULT_DISK_ERROR && kind != FAULT_DISK_LOST)
            world->rack_down[rack] = begins;
        for (uint32_t i = 0; i < world->rack_size; i++)
            strike(&world->machines[rack * world->rack_size + i], kind, begins);
    }
}

/* A pause strikes the rack's first machine. */
static struct env *node_env(struct system *system, uint32_t rack)
{
    const struct world *world = world_of(system);
    const struct machine *machine = &world->machines[(size_t)rack * world->rack_size];
    return machine->plane ? machine->env : NULL;
}

static struct sim_disk *node_disk(struct system *system, uint32_t rack)
{
    return world_of(system)->disks[rack];
}

/* --- the run --- */

static const char *refuses(const struct scenario *s)
{
    uint64_t machines = s->nodes * scenario_option_number(s, "rack-size", 1);
    uint64_t replicas = scenario_option_number(s, "replicas-max", CELL_REPLICAS_MAX);
    if (s->workload != WORKLOAD_REGISTER || s->acts != 1 || s->sync_percent)
        return "its workload is register, with one act and no syncs";
    if (s->nodes < 3 || machines < s->nodes || machines > CELL_NODES_MAX)
        return "it has at least 3 racks, and at most 256 machines";
    if (replicas < 1 || replicas > CELL_REPLICAS_MAX ||
        scenario_option_number(s, "admins", 0) + (scenario_option_number(s, "advice", 0) != 0) >=
            ADMINS_MAX ||
        scenario_option_number(s, "volumes", 0) > CELL_VOLUMES_MAX ||
        (uint32_t)scenario_option_number(s, "names", 1) == 0 ||
        (uint32_t)scenario_option_number(s, "copy-ms", 1) == 0)
        return "replicas-max is 1 to 256, admins at most 15 and volumes at most 4096; names and "
               "copy-ms are at least 1";
    return NULL;
}

static void give_up(struct system *system)
{
    registers_lose(world_of(system), NULL);
}

static bool at_rest(struct system *system)
{
    return world_of(system)->settled_s >= SETTLED_S;
}

/* The loads in every catalog, which are counted step by step, against the oracle's. */
static void inspect(struct system *system)
{
    const struct world *world = world_of(system);
    for (uint32_t i = 0; i < world->machine_count; i++) {
        const struct plane *plane = world->machines[i].plane;
        for (uint32_t n = 1; plane && plane->catalog.known && n <= world->last_number; n++)
            if (catalog_load(&plane->catalog, n).replicas != world->nodes[n].replicas)
                run_broken(system->run, "placement",
                           "node %u counts %u replicas on node %u, not %u", plane->catalog.self,
                           catalog_load(&plane->catalog, n).replicas, n, world->nodes[n].replicas);
    }
    standing_inspect(world);
    rescues_run(world_of(system));
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_control = {
    .word = "control",
    .text = "the control plane of a cell: administrators' commands, placement and balance",
    .refuses = refuses,
    .make = make,
    .free = free_world,
    .submit = registers_submit,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(RESTART) | BIT(PAUSE) | BIT(DISK_FULL) |
              BIT(DISK_ERROR) | BIT(DISK_LOST) | BIT(CLOCK_JUMP) | BIT(CLOCK_DRIFT) |
              BIT(REGISTRY_OUTAGE) | BIT(REGISTRY_CUT),
    .fault = fault,
    .node_env = node_env,
    .node_disk = node_disk,
    .give_up = give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
