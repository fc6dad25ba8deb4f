/* SPDX-License-Identifier: MIT
 *
 * stops.c: with the option `stops`, nodes take the lock of core/cell/stop_lock.h. Some release it,
 * and others are killed or forget it.
 *
 * Promise
 *   stop   No node takes the lock from one that runs and holds it. In the end it is free.
 */
#include <stdlib.h>

#include "sim/control/control.h"

static bool is_alive(const struct world *world, uint32_t node)
{
    char key[REGISTRY_KEY_MAX + 1];
    struct bytes value;
    uint64_t revision;
    return sim_registry_peek(world->registry, record_key_number(key, "alive", node), &value,
                             &revision);
}

void stops_check(struct world *world, struct bytes value)
{
    const struct machine *holder = world->nodes[world->stopper].machine;
    uint32_t next = value.data ? (uint32_t)strtoul((const char *)value.data, NULL, 10) : 0;
    if (holder && next != world->stopper && world_now(world) < holder->may_stop_until &&
        holder->number == world->stopper && is_alive(world, world->stopper))
        run_broken(world->system.run, "stop", "node %u loses its lock", world->stopper);
    world->stopper = next;
}

static void locked(struct edit *edit, enum err err)
{
    struct machine *machine = machine_of(edit->plane);
    stop_lock_end((struct stop_claim *)edit, err);
    if (err == OK)
        machine->may_stop_until = world_now(machine->world) + STOP_LOCK_NS / 2;
    free(edit);
}

void stops_tick(struct machine *machine)
{
    const struct world *world = machine->world;
    stop_lock_tick(&machine->stop_lock, machine->plane);
    if (!world_option(world, "stops", 0) || world->system.run->healed ||
        machine->env->ops->random(machine->env) % 4)
        return;
    if (world_now(world) < machine->may_stop_until) {
        machine->may_stop_until = 0;
        stop_lock_release(&machine->stop_lock, machine->plane);
        return;
    }
    struct stop_claim *claim = edit_new(sizeof *claim, machine->plane, stop_lock_make, locked);
    claim->lock = &machine->stop_lock;
    edit_as_command(&claim->edit, "operator", NULL);
    edit_begin(&claim->edit);
}
