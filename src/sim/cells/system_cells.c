/* SPDX-License-Identifier: MIT
 *
 * system_cells.c: the system "cells" as a run sees it; see cells.h.
 *
 * Options  cells        2 or 3; the nodes are shared out among them
 *          moves-ms     the pause between two moves, on the average
 *          step-faults  of a hundred moves, so many in which a fault strikes at one of the steps
 *          standby-ms   each move is a standby for so long, on the average; 0: none is
 *          forced       of a hundred promotions, so many are forced
 *          rescued      the first cell is rescued after so many of a hundred promotions
 *          obstacles    of a hundred forced promotions and rescues, so many while only one cell can
 *                       call the other; cells also change their addresses
 *          deleted      of a hundred forced promotions, so many are followed by a deletion
 *          and those of the system primary, for each cell
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/client/routing/relocate.h"
#include "core/contract/sessions.h"
#include "sim/cells/cells.h"
#include "sim/cluster/cluster_contract.h"

#define LOOK_NS UINT64_C(100000000) /* between two questions of a client for a pointer */

static struct cells *cells_of(struct system *system)
{
    return (struct cells *)(void *)system;
}

static uint32_t cell_count(const struct scenario *s)
{
    return (uint32_t)scenario_option_number(s, "cells", 2);
}

static const char *refuses(const struct scenario *s)
{
    static const char *const foreign[] = {"lockers",      "turns-ms", "places-ms",
                                          "resize-ms",    "away-ms",  "limits-ms",
                                          "look-back-ms", "sole",     "registry-inside"};
    uint32_t count = cell_count(s);
    if (count < 2 || count > CELLS_MAX || s->nodes % count != 0)
        return "cells is 2 or 3, and nodes a multiple of it";
    struct contract contract = cluster_contract(s, s->nodes / count);
    if (migration_refuses(&contract))
        return "a volume with this contract cannot move to another cell";
    if (scenario_option_number(s, "standby-ms", 0) && (count != 2 || standby_refuses(&contract)))
        return "standby-ms needs two cells, and a contract that can have a standby";
    if (contract.least > s->nodes / count)
        return "least is at most the number of nodes of one cell";
    for (size_t i = 0; i < sizeof foreign / sizeof *foreign; i++)
        if (scenario_option_number(s, foreign[i], 0))
            return "an option is for a volume that stays in its cell";
    return system_primary.refuses(s);
}

static void knobs(struct scenario *s, struct chance *chance)
{
    system_primary.knobs(s, chance);
    scenario_set_option(s, "registry-inside", 0);
    if (scenario_option_number(s, "least", 1) > s->nodes / cell_count(s))
        scenario_set_option(s, "least", 1);
}

/* --- clients follow the volume --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct cells_client *client = ctx;
    struct message message;
    arena_reset(&client->agent->arena);
    enum err err = wire_decode(bytes, &client->agent->arena, &message);
    INVARIANT(err == OK);
    if (cell_of_node(client->cells, from) == client->cell) /* other connections are closed */
        remote_deliver(client->agent->stack.remote, from, &message);
}

/* CL2 */
static bool reaches_cell(const struct cells_client *client)
{
    const struct cluster *cluster = client->cells->clusters[client->cell];
    struct sim *sim = cluster_run(cluster)->sim;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node->base.up && !sim_net_is_cut(sim, client->agent->number, node->number) &&
            !sim_net_is_cut(sim, node->number, client->agent->number))
            return true;
    }
    return false;
}

static void look_for_pointer(struct env_timer *timer)
{
    struct cells_client *client = OWNER(timer, struct cells_client, timer);
    const struct cells *cells = client->cells;
    struct remote *remote = client->agent->stack.remote;
    struct migration out, in;
    client->agent->env->ops->timer_start(client->agent->env, timer, LOOK_NS);
    bool asks =
        remote_is_away(remote) || remote_silent(remote) > cells->clusters[0]->contract.failover_ns;
    if (!asks || !reaches_cell(client) ||
        !migration_forwards(cells_record(cells, client->cell, MIGRATION_OUT, &out),
                            cells_record(cells, client->cell, MIGRATION_IN, &in)) ||
        !migration_follows(remote_passed(remote), &out.other) ||
        out.other.number <= client->followed)
        return;
    client->cell = out.other.cell[0];
    client->followed = out.other.number;
    run_say(cells->system.run, "agent", "%u follows to cell %u", client->agent->number,
            client->cell);
    remote_relocate(remote, client->agent->net, out.other.number, 0);
    remote_nodes(remote, cells->clusters[client->cell]->assigned, cells->nodes);
}

static void begin_clients(struct cells *cells)
{
    struct cluster *home = cells->clusters[0];
    for (uint32_t i = 0; i < home->agent_count; i++) {
        struct cells_client *client = &cells->clients[i];
        struct cluster_agent *agent = &home->agents[i];
        *client =
            (struct cells_client){.cells = cells, .agent = agent, .timer.fire = look_for_pointer};
        agent->net->ops->listen(agent->net, deliver, client);
        agent->env->ops->timer_start(agent->env, &client->timer, LOOK_NS);
    }
}

/* --- making --- */

static void free_all(struct system *system)
{
    struct cells *cells = cells_of(system);
    moves_end(cells);
    for (uint32_t i = 0; i < cells->count; i++)
        if (cells->clusters[i])
            system_primary.free(&cells->clusters[i]->system);
    free(cells->standby.commits);
    hash_free(&cells->eras);
    cells_backups_free(cells->backups);
    free(cells);
}

static struct system *make(struct run *run)
{
    const struct scenario *s = run->scenario;
    struct cells *cells = zalloc(sizeof *cells);
    cells->system = (struct system){&system_cells, run};
    cells->count = cell_count(s);
    cells->nodes = s->nodes / cells->count;
    cells->backups = cells_backups_new(cells);
    cells->operator.step = cells->operator.struck_at = CELLS_STEPS;
    for (uint32_t i = 0; i < cells->count; i++) {
        const struct cluster_place place = {.first = CLUSTER_FIRST + i * cells->nodes,
                                            .nodes = cells->nodes,
                                            .first_agent = CLUSTER_FIRST + s->nodes,
                                            .isolate = cluster_contract(s, cells->nodes).isolate,
                                            .manager = &cells_node,
                                            .owner = cells,
                                            .awaits = i ? &cells->identity : NULL};
        cells->clusters[i] = cluster_new(run, &place);
        if (!cells->clusters[i]) {
            free_all(&cells->system);
            return NULL;
        }
        cells->identity = cells->clusters[0]->identity;
    }
    begin_clients(cells);
    moves_begin(cells);
    return &cells->system;
}

/* --- what concerns one cell --- */

static struct system *home_of(struct system *system)
{
    return &cells_of(system)->clusters[0]->system;
}

static struct system *cell_with(struct system *system, uint32_t node)
{
    const struct cells *cells = cells_of(system);
    return &cells->clusters[node / cells->nodes]->system;
}

static void submit(struct system *system, uint32_t client, uint32_t txn, bool durable)
{
    mounts_submit(cells_of(system), client, txn);
    cluster_submit(home_of(system), client, txn, durable);
}

static uint64_t new_inode(struct system *system)
{
    return system_primary.new_inode(home_of(system));
}

static void give_up(struct system *system)
{
    cluster_give_up(home_of(system));
}

static void inspect(struct system *system)
{
    mounts_inspect(cells_of(system));
    cluster_inspect(home_of(system));
}

static void fault(struct system *system, enum fault_kind kind, uint32_t node, bool begins,
                  uint32_t strength)
{
    system_primary.fault(cell_with(system, node), kind, node % cells_of(system)->nodes, begins,
                         strength);
}

static struct env *node_env(struct system *system, uint32_t node)
{
    return system_primary.node_env(cell_with(system, node), node % cells_of(system)->nodes);
}

static struct sim_disk *node_disk(struct system *system, uint32_t node)
{
    return system_primary.node_disk(cell_with(system, node), node % cells_of(system)->nodes);
}

/* --- all of them --- */

/* Another node has recorded a forced promotion, and the primary may not have heard yet. */
static bool has_conceded(const struct cells *cells, uint32_t cell)
{
    struct migration out;
    return cells_record(cells, cell, MIGRATION_OUT, &out) && out.forced;
}

/* CL1. The registries are decoded only when one of them has a new view. */
static void check_one_serves(struct cells *cells)
{
    uint64_t revisions = cells_view_revisions(cells);
    if (revisions != cells->revisions) {
        cells->holder = cells_holder(cells);
        cells->is_split = cells_are_split(cells);
    }
    cells->revisions = revisions;
    for (uint32_t i = 0; i < cells->count; i++) {
        if (i == cells->holder || !cluster_primary(cells->clusters[i]))
            continue;
        if (!cells->is_split && !has_conceded(cells, i))
            run_broken(cells->system.run, "one cell", "cell %u serves, and its view is away", i);
        cells->old_leases_end_ns = sim_now(cells->system.run->sim) +
                                   contract_session_timing(&cells->clusters[i]->contract).lease;
    }
}

static void stepped(struct system *system)
{
    struct cells *cells = cells_of(system);
    for (uint32_t i = 0; i < cells->count; i++)
        system_primary.stepped(&cells->clusters[i]->system);
    check_one_serves(cells);
    cells_backups_stepped(cells->backups);
    standby_stepped(cells);
    moves_stepped(cells);
}

/* Cells that have parted both serve for good, each with its own clients. */
static bool at_rest(struct system *system)
{
    struct cells *cells = cells_of(system);
    const char *why = moves_unrest(cells);
    if (!why && sim_now(system->run->sim) < cells->old_leases_end_ns && !cells_have_parted(cells))
        why = "the leases of a deposed cell may last"; /* a forced promotion recalls none */
    if (why && why != cells->unrest)
        run_say(system->run, "run", "not at rest: %s", why);
    cells->unrest = why;
    return !why && system_primary.at_rest(home_of(system));
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_cells = {
    .word = "cells",
    .text = "a replicated volume that moves from cell to cell",
    .refuses = refuses,
    .knobs = knobs,
    .make = make,
    .free = free_all,
    .submit = submit,
    .new_inode = new_inode,
    .stepped = stepped,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(PAUSE) | BIT(SLOW) | BIT(DISK_STALL) |
              BIT(CLOCK_JUMP) | BIT(CLOCK_DRIFT) | BIT(PARTITION) | BIT(CUT) | BIT(CLOG) |
              BIT(SILENT) | BIT(LOSSY) | BIT(SLOW_LINKS) | BIT(REGISTRY_OUTAGE) |
              BIT(REGISTRY_CUT) | BIT(HAND_OVER) | BIT(RESTART) | BIT(SLOW_CPU) |
              BIT(LOW_BANDWIDTH),
    .locks = true,
    .net_first = CLUSTER_FIRST,
    .fault = fault,
    .node_env = node_env,
    .node_disk = node_disk,
    .give_up = give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
