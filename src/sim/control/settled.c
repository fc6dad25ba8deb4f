/* SPDX-License-Identifier: MIT
 *
 * settled.c: what the controllers must have reached after the last fault and command: each volume
 * has its replicas where the cell has room, moves and departures have ended, and the load is even.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/candidates.h"
#include "sim/control/control.h"

struct judgement {
    const struct world *world;
    const struct volume_state *volume;
    const uint32_t *primaries; /* by node */
    const bool *in_move;       /* by node: it is the source or the target of a move */
    struct store_error *why;
};

bool world_runs(const struct world *world, uint32_t node)
{
    const struct machine *machine = world->nodes[node].machine;
    return world->nodes[node].exists && machine->number == node && machine_runs(machine);
}

static bool has_replica(const struct volume_state *volume, uint32_t node)
{
    return oracle_names(&volume->record, node);
}

bool world_is_witness(const struct world *world, const struct volume_state *volume, uint32_t node)
{
    for (const struct copy *copy = volume->copies; copy < volume->copies + GROUP_MAX; copy++)
        if (copy->node == node && copy->has_role)
            return copy->witness;
    return volume->contract.witness[0] &&
           strcmp(volume->contract.witness, world->nodes[node].name) == 0;
}

static bool is_witness(const struct judgement *j, uint32_t node)
{
    return world_is_witness(j->world, j->volume, node);
}

static bool is_fit(const struct judgement *j, uint32_t node)
{
    return world_runs(j->world, node) && !j->world->nodes[node].leaving &&
           placement_allows(&j->volume->on, node);
}

static bool is_spare(const struct judgement *j, uint32_t node)
{
    return is_fit(j, node) && !has_replica(j->volume, node) &&
           j->world->nodes[node].replicas < j->world->replicas_max;
}

static bool shares_rack(const struct judgement *j, uint32_t node, uint32_t without)
{
    const struct record_volume *record = &j->volume->record;
    for (uint32_t i = 0; j->volume->contract.by_rack && i < record->replica_count; i++)
        if (record->replicas[i] != without && record->replicas[i] != node &&
            j->world->nodes[record->replicas[i]].machine->rack ==
                j->world->nodes[node].machine->rack)
            return true;
    return false;
}

bool world_is_stranded(const struct world *world, const struct volume_state *volume)
{
    uint32_t running = 0;
    for (uint32_t i = 0; i < volume->view.count; i++)
        running += world_runs(world, volume->view.members[i]) &&
                   has_replica(volume, volume->view.members[i]);
    if (!volume->view.number)
        return !world_runs(world, volume->record.replicas[0]);
    return contract_traits(&volume->contract)->quorum
               ? 2 * running <= volume->view.count || !world_runs(world, volume->view.primary)
               : running == 0;
}

static bool fails(const struct judgement *j, const char *what, uint32_t node)
{
    const struct volume_state *volume = j->volume;
    struct text nodes = {0};
    char view[256];
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        uint32_t n = volume->record.replicas[i];
        text_add(&nodes, " %u%s%s", n, is_fit(j, n) ? "" : " (unfit)",
                 is_witness(j, n) ? " (witness)" : "");
    }
    err_say(j->why, ERR_AGAIN,
            "%s %s (node %u); it wants %u replicas%s%s, and has%s in %s; move: %u to %u",
            volume->record.name, what, node, volume->contract.replicas,
            volume->on.count ? ", pinned" : "", volume->contract.by_rack ? ", by rack" : "",
            text_string(&nodes), view_print(&volume->view, view, sizeof view),
            volume->record.move.from, volume->record.move.to);
    text_free(&nodes);
    return false;
}

static bool is_balanced(const struct judgement *j)
{
    const struct volume_state *volume = j->volume;
    const struct node_state *nodes = j->world->nodes;
    uint32_t primary = volume->view.primary, chosen = (uint32_t)volume->chosen;
    if (volume->chosen >= 0)
        return !view_has(&volume->view, chosen) || is_witness(j, chosen) || primary == chosen ||
               fails(j, "lacks the primary that was chosen", chosen);
    for (uint32_t i = 0; i < volume->record.replica_count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (is_witness(j, node))
            continue;
        if (j->primaries[node] + 2 <= j->primaries[primary])
            return fails(j, "has a backup with far fewer primaries", node);
        for (uint32_t spare = 1; volume->contract.replace_ns && spare <= j->world->last_number;
             spare++)
            if (nodes[spare].replicas + 2 <= nodes[node].replicas && is_spare(j, spare) &&
                !shares_rack(j, spare, node) && !j->in_move[node] && !j->in_move[spare])
                return fails(j, "could move to a far emptier node", spare);
    }
    return true;
}

/* As its primary would answer an administrator. */
static bool knows_candidates(const struct judgement *j)
{
    const struct volume_state *volume = j->volume;
    const uint32_t primary = volume->view.primary;
    if (!world_runs(j->world, primary))
        return fails(j, "has no primary", primary);
    struct plane *plane = j->world->nodes[primary].machine->plane;
    const struct cell_volume *row = catalog_volume(&plane->catalog, volume->record.identity.uuid);
    struct store_error why;
    uint32_t spares = 0;
    for (uint32_t n = 1; row && n <= j->world->last_number; n++) {
        bool is_member = view_has(&volume->view, n);
        spares += is_fit(j, n) && !has_replica(volume, n);
        if ((is_member || n == 1) &&
            (candidate_may_lead(plane, row, n, &why) == OK) != (is_member && !is_witness(j, n)))
            return fails(j, "misjudges who may be its primary", n);
    }
    return (row && candidate_spares(&plane->catalog, row, false) == spares) ||
           fails(j, "miscounts its spares", primary);
}

static bool has_surplus_witness(const struct judgement *j)
{
    uint32_t witnesses = 0;
    for (uint32_t i = 0; i < j->volume->record.replica_count; i++)
        witnesses += is_witness(j, j->volume->record.replicas[i]);
    return witnesses > j->volume->contract.witnesses;
}

static bool volume_is_settled(const struct judgement *j)
{
    const struct volume_state *volume = j->volume;
    uint32_t wanted = volume->contract.replicas, fit = 0, dead = 0, spare = 0,
             count = volume->record.replica_count;
    if (volume->on.count && volume->on.count < wanted)
        wanted = volume->on.count;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t node = volume->record.replicas[i];
        if (world_runs(j->world, node) && !view_has(&volume->view, node))
            return fails(j, "has a replica outside its view", node);
        fit += is_fit(j, node);
        dead += !world_runs(j->world, node);
    }
    for (uint32_t n = 1; !spare && n <= j->world->last_number; n++)
        spare = is_spare(j, n) ? n : 0;
    if (volume->record.min_replicas_due && volume->view.count >= volume->record.min_replicas_due)
        return fails(j, "has grown, but keeps its min-replicas", volume->view.primary);
    if (dead && !volume->contract.replace_ns)
        return true;
    if (fit < wanted)
        return !spare || fails(j, "lacks a replica, although there is a spare", spare);
    if (volume->record.move.to) /* it may wait for a dead replica that has no successor */
        return (dead && !spare) || fails(j, "is still moving", volume->record.move.to);
    if (volume->on.count == 1 && is_witness(j, volume->on.nodes[0]) && count == 2)
        return true; /* the pins allow only the witness, and the data has to stay somewhere */
    if (count == volume->contract.replicas && spare && has_surplus_witness(j))
        return fails(j, "has a witness in the place of its data", volume->record.replicas[0]);
    if (count > wanted)
        return fails(j, "has a surplus replica", volume->record.replicas[count - 1]);
    return is_balanced(j) && knows_candidates(j);
}

bool world_is_settled(const struct world *world, struct store_error *why)
{
    uint32_t primaries[NUMBERS_MAX] = {0};
    bool in_move[NUMBERS_MAX] = {false};
    struct judgement j = {.world = world, .primaries = primaries, .in_move = in_move, .why = why};
    const struct volume_state *end = world->volumes + world->volume_count;
    for (const struct volume_state *v = world->volumes; v < end; v++)
        if (v->exists && !v->record.deleted && !contract_traits(&v->contract)->byzantine) {
            primaries[v->view.number ? v->view.primary : v->record.replicas[0]]++;
            in_move[v->record.move.from] = in_move[v->record.move.to] = true;
        }
    for (j.volume = world->volumes; j.volume < end; j.volume++) {
        if (j.volume->exists && j.volume->record.deleted)
            return fails(&j, "has not expired", 0);
        if (j.volume->exists && !contract_traits(&j.volume->contract)->byzantine &&
            !world_is_stranded(world, j.volume) && !volume_is_settled(&j))
            return false;
    }
    for (uint32_t n = 1; n <= world->last_number; n++)
        if (world->nodes[n].leaving && !world->nodes[n].replicas) {
            err_say(why, ERR_AGAIN, "node %u has nothing left, and has not left", n);
            return false;
        }
    if (world_runs(world, world->stopper)) {
        err_say(why, ERR_AGAIN, "node %u keeps others from stopping", world->stopper);
        return false;
    }
    return quarantine_is_empty(world, why);
}
