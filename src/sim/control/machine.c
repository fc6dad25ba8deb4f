/* SPDX-License-Identifier: MIT
 *
 * machine.c: a machine's process: a control plane with the facts and effects of this world.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/departure.h"
#include "core/cell/members.h"
#include "core/wire/features.h"
#include "sim/control/control.h"
#include "sim/control/storage.h"
#include "sim/disk.h"

#define RELEASE    "1.0.0"
#define DAY_FACTOR 1440 /* the calendar's day takes a minute, so that deleted volumes expire */

/* The plane passes its `cell` on unseen. */
struct machine *machine_of(const struct plane *plane)
{
    return (struct machine *)(void *)plane->cell;
}

bool machine_runs(const struct machine *machine)
{
    return machine && machine->plane && !sim_paused(machine->env);
}

static bool is_read_only(const struct machine *machine)
{
    return world_now(machine->world) < machine->read_only_until;
}

bool machine_has_space(const struct machine *machine)
{
    return !machine->world->disks[machine->rack]->full && !is_read_only(machine);
}

struct machine *machine_any(struct world *world, struct chance *chance)
{
    for (uint32_t i = 0; i < 8; i++) {
        struct machine *machine = &world->machines[chance_below(chance, world->machine_count)];
        if (machine_runs(machine))
            return machine;
    }
    return NULL;
}

/* --- facts and effects --- */

static void log_line(struct plane *plane, enum plane_level level, const char *line)
{
    char who[24];
    (void)level;
    (void)snprintf(who, sizeof who, "n%u", plane->catalog.self);
    run_say(machine_of(plane)->world->system.run, who, "%s", line);
}

static void complain(void *ctx, const char *line)
{
    log_line(((struct machine *)ctx)->plane, PLANE_ERROR, line);
}

static int64_t calendar(const struct plane *plane)
{
    return 1 + (int64_t)world_now(machine_of(plane)->world) * DAY_FACTOR;
}

static uint64_t live_bytes(struct plane *plane, const struct cell_volume *volume)
{
    return volume_state(machine_of(plane)->world, volume->record.identity.uuid)->copy_ns;
}

static struct env_space disk_space(const struct machine *machine)
{
    return (struct env_space){.total = DISK_BYTES,
                              .available =
                                  machine->world->disks[machine->rack]->full ? 0 : DISK_BYTES};
}

static struct env_space fullest_disk(struct plane *plane, const struct cell_volume *volume)
{
    const struct machine *machine = machine_of(plane);
    if (!volume_names(volume, machine->number))
        return (struct env_space){0, 0};
    volume_state(machine->world, volume->record.identity.uuid)->in_the_way |=
        disk_space(machine).available == 0;
    return disk_space(machine);
}

/* This world has no clients that hold a move up. */
static bool is_held_up(struct plane *plane, const struct cell_volume *volume, uint64_t age_ns,
                       struct store_error *what)
{
    (void)plane, (void)volume, (void)age_ns, (void)what;
    return false;
}

/* A node's certificate has its number for a serial. */
static void retired(struct env_timer *timer)
{
    struct plane *plane = OWNER(timer, struct machine, retire)->plane;
    const uint64_t serial = plane->departing;
    bool fails = plane->env->ops->random(plane->env) % 8 == 0;
    if (fails)
        departure_refused(plane, ERR_REGISTRY, 0);
    else
        departure_retired(plane, &serial, 1, false);
}

static void retire(struct plane *plane, uint32_t node)
{
    struct env *env = plane->env;
    storage_check_drained(plane, node);
    env->ops->timer_start(env, &machine_of(plane)->retire, env->ops->random(env) % (2 * SECOND));
}

/* --- liveness --- */

static void tick(struct env_timer *timer)
{
    struct machine *machine = OWNER(timer, struct machine, tick);
    struct plane *plane = machine->plane;
    const struct cell_node *self = catalog_node(&plane->catalog, machine->number);
    if (registration_is_due(plane) || (self && (self->available > 0) != machine_has_space(machine)))
        registration_announce(plane, disk_space(machine), is_read_only(machine));
    registration_refresh(plane, MACHINE_ADDRESS, RELEASE);
    standing_check(machine);
    rescues_sample(machine);
    plane_tick(plane);
    quarantine_tick(machine);
    stops_tick(machine);
    machine->env->ops->timer_start(machine->env, timer, PLANE_TICK_NS);
}

/* --- start and stop --- */

const char *machine_labels(const struct machine *machine, char out[32])
{
    (void)snprintf(out, 32, "rack=r%u\nside=%u\n", machine->rack, machine->rack % 2);
    return out;
}

void machine_found(struct machine *machine)
{
    struct world *world = machine->world;
    char node[REGISTRY_KEY_MAX + 1], label[REGISTRY_KEY_MAX + 1], rack[32], next[12];
    struct arena arena;
    machine->number = ++world->last_number;
    world->nodes[machine->number].machine = machine;
    struct record_node record = {.number = machine->number,
                                 .address = MACHINE_ADDRESS,
                                 .wire_version = wire_version(),
                                 .release = RELEASE,
                                 .registry = machine->number <= REGISTRY_MEMBERS,
                                 .joined = (int64_t)world->env->ops->wall_ns(world->env),
                                 .disk_total = DISK_BYTES,
                                 .disk_available = DISK_BYTES};
    (void)snprintf(record.name, sizeof record.name, "n%u", machine->number);
    (void)snprintf(next, sizeof next, "%u", machine->number + 1);
    arena_init(&arena);
    const struct registry_write writes[] = {
        {record_key_number(node, "node", machine->number), record_encode_node(&record, &arena),
         false},
        {record_key_number(label, "label/node", machine->number),
         bytes_from(machine_labels(machine, rack)), false},
        {"next/node", bytes_from(next), false},
        {"cell", bytes_from("cell"), false}};
    sim_registry_put(world->registry, writes, sizeof writes / sizeof *writes);
    arena_free(&arena);
}

void machine_start(struct machine *machine)
{
    static const struct plane_ops ops = {.log = log_line,
                                         .earliest = calendar,
                                         .latest = calendar,
                                         .status = replicas_status,
                                         .live_bytes = live_bytes,
                                         .is_held_up = is_held_up,
                                         .hand_over = replicas_hand_over,
                                         .chunks_left = storage_chunks_left,
                                         .count_chunks = storage_count_chunks,
                                         .has_disk_ahead = storage_has_disk_ahead,
                                         .fullest_disk = fullest_disk,
                                         .buckets = storage_buckets,
                                         .retire = retire};
    struct world *world = machine->world;
    INVARIANT(!machine->plane && machine->number && !machine->lost);
    struct env *env = machine->env = sim_env_add(world->system.run->sim, NULL);
    machine->connection = sim_registry_open(world->registry, env, machine->rack);
    machine->plane = zalloc(sizeof *machine->plane);
    plane_init(machine->plane, &(struct plane_options){.env = env,
                                                       .registry = machine->connection,
                                                       .ops = &ops,
                                                       .events = {.volume_changed = replicas_follow,
                                                                  .complain = complain,
                                                                  .ctx = machine},
                                                       .cell = (struct cell *)(void *)machine,
                                                       .self = machine->number,
                                                       .replicas_max = world->replicas_max});
    for (uint32_t i = 0; i < machine->saved.count; i++) {
        const struct registry_item item = key_item(&machine->saved.entries[i]);
        catalog_restore(&machine->plane->catalog, &item);
    }
    keys_free(&machine->saved);
    plane_begin(machine->plane);
    machine->tick = (struct env_timer){.fire = tick};
    machine->replicas_tick = (struct env_timer){.fire = replicas_tick};
    machine->retire = (struct env_timer){.fire = retired};
    env->ops->timer_start(env, &machine->tick, env->ops->random(env) % PLANE_TICK_NS);
    env->ops->timer_start(env, &machine->replicas_tick, env->ops->random(env) % PLANE_TICK_NS);
}

void machine_stop(struct machine *machine, bool orderly)
{
    struct plane *plane = machine->plane;
    if (!plane)
        return;
    plane->stopping = true;
    plane_end(plane);
    if (orderly)
        sim_registry_close(machine->connection);
    sim_stop(machine->env);
    machine->plane = NULL;
    admins_lose(machine->world, machine);
    registers_lose(machine->world, machine);
    joins_lose(machine->world, machine);
    edits_abandon(plane);
    storage_lose(machine, plane);
    replicas_free(machine);
    machine->stop_lock = (struct stop_lock){0};
    machine->may_stop_until = 0;
    machine->saved = plane->catalog.keys;
    plane->catalog.keys = (struct keys){0};
    catalog_free(&plane->catalog);
    free(plane);
}
