/* SPDX-License-Identifier: MIT
 *
 * stores.c: see stores.h.
 */
#include "sim/control/stores.h"

#include "sim/control/control.h"

#define BROKEN(machine, ...) run_broken((machine)->world->system.run, "hosting", __VA_ARGS__)

static bool one_in(const struct machine *machine, uint32_t n)
{
    return machine->env->ops->random(machine->env) % n == 0;
}

bool store_is_open(const struct machine *machine, const uint8_t uuid[16])
{
    const struct cell_volume *volume =
        machine_runs(machine) ? catalog_volume(&machine->plane->catalog, uuid) : NULL;
    return volume && volume->host && volume->host->open;
}

static void find_damage(struct machine *machine, struct host *host, struct copy *copy)
{
    const struct world *world = machine->world;
    const struct view *view = &volume_state(world, host->volume->record.identity.uuid)->view;
    if (!world_option(world, "damage", 0) || world->system.run->healed ||
        !view_has(view, machine->number) || !one_in(machine, 2))
        return;
    copy->damaged_in = view->number;
    host->rebuilds = one_in(machine, 4);
    if (host->rebuilds)
        hosting_request_rebuild(&host->hosting);
}

static void put_aside(struct machine *machine, const struct cell_volume *volume, struct copy *copy)
{
    const struct view *view = &volume_state(machine->world, volume->record.identity.uuid)->view;
    if (view->number == copy->damaged_in &&
        (!places_vote(volume) || view->primary == machine->number))
        BROKEN(machine, "node %u replaces its store of %s, on which the view counts",
               machine->number, volume->record.name);
    copy->damaged_in = copy->done_ns = 0;
}

static void fail_to_open(struct machine *machine, struct host *host, struct copy *copy)
{
    const struct cell_volume *volume = host->volume;
    struct hosting *hosting = &host->hosting;
    bool repaired = hosting_open_failed(hosting, &volume->contract, ERR_DAMAGED_RECORD) &&
                    (machine->world->system.run->healed || one_in(machine, 4));
    if (repaired)
        copy->damaged_in = 0;
    host->rests_until = world_now(machine->world) + hosting_retry(hosting, repaired);
    if (hosting_asks_primary(hosting, volume, machine->number))
        hosting->spared = store_is_open(machine_with(machine->plane, volume->view.primary),
                                        volume->record.identity.uuid);
}

static void open_store(struct machine *machine, struct host *host)
{
    const struct cell_volume *volume = host->volume;
    struct copy *copy = copy_on(machine->plane, volume, machine->number);
    if (copy && !host->examined)
        find_damage(machine, host, copy);
    host->examined = true;
    bool skips = host->hosting.recovery == RECOVER_SKIP_DAMAGE;
    if ((skips && !host->rebuilds) || (host->hosting.put_aside && !host->rests_until))
        BROKEN(machine, "node %u gives up data of %s without a cause", machine->number,
               volume->record.name);
    if (copy && host->hosting.put_aside)
        put_aside(machine, volume, copy);
    if (copy && skips)
        copy->damaged_in = 0;
    if (copy && copy->damaged_in) {
        fail_to_open(machine, host, copy);
        return;
    }
    hosting_opened(&host->hosting);
    host->open = true;
    host->rests_until = 0;
    host->contract = volume->contract;
}

static void tend(struct machine *machine, struct host *host)
{
    struct plane *plane = machine->plane;
    const struct cell_volume *volume = host->volume;
    struct places_view there;
    places_look(plane, volume, &there);
    hosting_follow(&host->hosting, plane, volume, &host->contract);
    if (there.known && places_vote(volume))
        hosting_fit(&host->hosting, &there.status);
    bool keeps_log = hosting_keep_log(&host->hosting, plane, &there, false, false) > 0;
    if (there.status.member && keeps_log == (there.status.role == RM_WITNESS))
        BROKEN(machine, "the store of %s on node %u does not fit its part", volume->record.name,
               machine->number);
}

bool store_step(struct machine *machine, struct host *host)
{
    const struct cell_volume *volume = host->volume;
    const struct hosting_facts facts = {
        .replica = {.self = machine->number,
                    .knows_views = machine->plane->catalog.known,
                    .record = &volume->record,
                    .contract = &volume->contract,
                    .view = &volume->view,
                    .sound = volume->sound,
                    .gone = volume->gone,
                    .state = host->open ? REPLICA_OPEN : REPLICA_CLOSED,
                    .examined = host->examined}};
    if (world_now(machine->world) >= host->rests_until)
        host->hosting.resting = false;
    if (host->open)
        tend(machine, host);
    enum hosting_action action = hosting_step(&host->hosting, machine->plane, volume, &facts);
    if (action == HOSTING_OPEN)
        open_store(machine, host);
    else if (action == HOSTING_STOP)
        host->open = false;
    return action == HOSTING_FOUND;
}
