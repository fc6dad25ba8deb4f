/* SPDX-License-Identifier: MIT
 *
 * cells_moves.c: the operator of the system "cells" moves the volume to the next cell, again and
 * again. It gives the commands of core/cell/transfer.h. For each move it draws a step, and
 * a fault strikes right after the first node that takes it.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/registry/records.h"
#include "core/wire/features.h"
#include "sim/cells/cells.h"
#include "sim/cluster/cluster_rescue.h"

#define MS       UINT64_C(1000000)
#define TICK_NS  (40 * MS)
#define LATE_NS  (1500 * MS)
#define OPERATOR 63u /* its number at the registries */

static uint32_t draw_below(struct cells *cells, uint32_t bound)
{
    return chance_below(&cells->operator.chance, bound);
}

static struct run *run_of(const struct cells *cells)
{
    return cells->system.run;
}

static uint64_t option(const struct cells *cells, const char *key, uint64_t otherwise)
{
    return scenario_option_number(run_of(cells)->scenario, key, otherwise);
}

/* --- the registries, from outside --- */

static uint64_t peek(const struct cells *cells, uint32_t cell, const char *kind,
                     struct bytes *value)
{
    char key[REGISTRY_KEY_MAX + 1];
    uint64_t revision;
    record_key_uuid(key, kind, cells->identity.uuid);
    return sim_registry_peek(cells->clusters[cell]->registry, key, value, &revision) ? revision : 0;
}

static uint64_t revision_of(const struct cells *cells, uint32_t cell, const char *kind)
{
    struct bytes value;
    return peek(cells, cell, kind, &value);
}

uint64_t cells_view_revisions(const struct cells *cells)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < cells->count; i++)
        sum += revision_of(cells, i, "view");
    return sum;
}

const struct migration *cells_record(const struct cells *cells, uint32_t cell,
                                     const char *direction, struct migration *out)
{
    struct bytes value;
    return peek(cells, cell, direction, &value) && migration_decode(value, out) == OK ? out : NULL;
}

static bool is_in(const struct migration *record, enum migration_state state)
{
    return record && record->state == state;
}

/* Does its promoted standby serve, which it has not recorded, or has been rescued from since? */
static bool is_superseded(const struct cells *cells, uint32_t cell)
{
    struct migration out, in;
    return cells_record(cells, cell, MIGRATION_OUT, &out) &&
           cells_record(cells, out.other.cell[0], MIGRATION_IN, &in) && in.serial == out.serial &&
           (out_state(&out) == OUT_RESCUED ? migration_promoted(&in)
                                           : migration_stands_by(&out) && in.forced);
}

bool cells_have_parted(const struct cells *cells)
{
    struct migration out, in;
    return option(cells, "deleted", 0) && cells_record(cells, 0, MIGRATION_OUT, &out) &&
           out_state(&out) == OUT_CANCELLED && cells_record(cells, 1, MIGRATION_IN, &in) &&
           in.serial == out.serial && migration_promoted(&in);
}

bool cells_are_split(const struct cells *cells)
{
    return is_superseded(cells, cells->standby.source) || cells_have_parted(cells);
}

uint32_t cells_holder(const struct cells *cells)
{
    uint32_t holder = cells->count;
    for (uint32_t i = 0; i < cells->count; i++) {
        struct view view;
        if (!cluster_view(cells->clusters[i], &view) || view_is_away(&view) ||
            is_superseded(cells, i) || (i == 1 && cells_have_parted(cells)))
            continue;
        if (holder < cells->count)
            run_broken(run_of(cells), "one cell", "cells %u and %u both have a view", holder, i);
        holder = i;
    }
    return holder;
}

/* --- beginning, admitting, cancelling --- */

static void ended(struct edit *edit, enum err err)
{
    struct cells *cells = (struct cells *)(void *)edit->cell;
    const struct transfer_command *command = (struct transfer_command *)edit;
    bool repeats = err == ERR_BUSY || err == ERR_PERM; /* an admission whose outcome was unknown */
    if (err != OK && edit->change.err == OK && command->why.text[0] &&
        command->kind == TRANSFER_ADMIT && !repeats)
        run_broken(run_of(cells), "progress", "the volume is not admitted: %s", command->why.text);
    cells->operator.busy = false; /* the next tick sees what came of it */
    free(edit);
}

static struct transfer_command *command_in(struct cells *cells, uint32_t cell,
                                           enum transfer_kind kind, const struct migration *record)
{
    struct transfer_command *command =
        transfer_command_new(sizeof *command, &cells->operator.planes[cell], kind, ended);
    command->record = *record;
    edit_as_command(&command->edit, "operator", NULL);
    cells->operator.busy = true;
    return command;
}

/* Of the contract, the commands need only the number of replicas. */
static struct record_volume volume_in(const struct cells *cells, uint32_t cell)
{
    struct record_volume record = cells->clusters[cell]->homes.record;
    record.contract = bytes_from(cells->operator.contract);
    return record;
}

static void begin_move(struct cells *cells, uint32_t from)
{
    struct cells_operator *op = &cells->operator;
    struct run *run = run_of(cells);
    uint32_t to = (from + 1) % cells->count;
    struct migration record = {
        .state = MIGRATION_COPYING,
        .purpose = option(cells, "standby-ms", 0) ? MIGRATION_STANDBY : MIGRATION_MOVE,
        .name = "volume",
        .other = {.cell = {(uint8_t)to}, .name = "cell", .address_count = 1, .addresses = {"a:1"}},
        .count = cells->nodes,
        .serial = ++op->serial};
    memcpy(record.other.subject, cells->identity.uuid, sizeof record.other.subject);
    memcpy(record.return_secret, &record.serial, sizeof record.serial);
    contact_locate(cells, to, &record.other);
    memcpy(record.replicas, cells->clusters[to]->assigned, sizeof record.replicas);
    bool strikes = !run->healed && draw_below(cells, 100) < option(cells, "step-faults", 0);
    op->step = strikes ? (enum cells_step)draw_below(cells, CELLS_STEPS) : CELLS_STEPS;
    op->cancels = false;
    run_say(run, "operator", "moves the volume from cell %u to cell %u", from, to);
    struct transfer_command *command = command_in(cells, from, TRANSFER_BEGIN, &record);
    command->revision = revision_of(cells, from, "volume");
    edit_begin(&command->edit);
}

static void admit(struct cells *cells, uint32_t from, const struct migration *out)
{
    uint32_t to = out->other.cell[0];
    struct transfer_command *command = command_in(cells, to, TRANSFER_ADMIT, out);
    struct transfer_offer *offer = &command->offer;
    struct contract_fault fault;
    struct arena arena;
    command->record.other.cell[0] = (uint8_t)from;
    contact_locate(cells, from, &command->record.other);
    command->credentials = "{}";
    offer->volume = volume_in(cells, from);
    INVARIANT(contract_parse(offer->volume.contract, &offer->contract, &fault) == OK);
    arena_init(&arena);
    sim_registry_set(cells->clusters[to]->registry,
                     record_key_number(command->invitation, "invite", out->serial),
                     record_encode_invite(&(struct record_invite){.role = ROLE_CLIENT}, &arena));
    arena_free(&arena);
    edit_begin(&command->edit);
}

static void cancel(struct cells *cells, uint32_t from, const struct migration *out)
{
    cells->operator.cancels = false;
    edit_begin(&command_in(cells, from,
                           migration_stands_by(out) ? TRANSFER_DELETE_STANDBY : TRANSFER_CANCEL,
                           out)
                    ->edit);
}

static void operate(struct cells *cells)
{
    struct cells_operator *op = &cells->operator;
    struct run *run = run_of(cells);
    struct migration records[2];
    uint32_t from = cells_holder(cells);
    if (!op->busy && contact_operate(cells))
        cancel(cells, 0, cells_record(cells, 0, MIGRATION_OUT, &records[0]));
    if (op->busy || from == cells->count || cells_are_split(cells))
        return;
    const struct migration *out = cells_record(cells, from, MIGRATION_OUT, &records[0]);
    const struct migration *in =
        cells_record(cells, (from + 1) % cells->count, MIGRATION_IN, &records[1]);
    bool copying = is_in(out, MIGRATION_COPYING), vacant = !is_in(in, MIGRATION_COPYING);
    if (copying)
        op->next_move = sim_now(run->sim) +
                        (1 + draw_below(cells, 1000)) * option(cells, "moves-ms", 1000) * MS / 500;
    if (copying && (op->cancels || (run->healed && from == 0)))
        cancel(cells, from, out);
    else if (copying && vacant && (!in || in->serial != out->serial))
        admit(cells, from, out);
    else if (copying && !vacant && migration_stands_by(out) && in->serial == out->serial)
        standby_operate(cells, from, out->serial);
    else if (!copying && vacant && cells->standby.rescues && !run->healed)
        standby_rescue_former(cells);
    else if (!copying && vacant && (run->healed ? from != 0 : sim_now(run->sim) >= op->next_move))
        begin_move(cells, from);
}

static void tick(struct env_timer *timer)
{
    struct cells *cells = OWNER(timer, struct cells, operator.timer);
    struct env *env = cluster_env(cells->clusters[0]);
    operate(cells);
    env->ops->timer_start(env, timer, TICK_NS);
}

const char *moves_unrest(const struct cells *cells)
{
    struct migration record;
    for (uint32_t i = 0; i < 2 * cells->count; i++)
        if (cells_record(cells, i / 2, i % 2 ? MIGRATION_IN : MIGRATION_OUT, &record) &&
            record.state == MIGRATION_COPYING)
            return "a move is under way";
    if (contact_unrest(cells))
        return contact_unrest(cells);
    return cells_holder(cells) == 0 && !cells->operator.busy ? NULL : "the volume is not at home";
}

/* --- a fault at each step --- */

static void repair(struct env_timer *timer)
{
    struct cells *cells = OWNER(timer, struct cells, operator.repair);
    struct cells_operator *op = &cells->operator;
    for (uint32_t i = 0; op->deaf && i < op->deaf->node_count; i++)
        op->deaf->nodes[i].registry_fault = 0;
    if (op->deaf)
        cluster_registry_cuts(op->deaf);
    if (op->parted)
        sim_net_partition(run_of(cells)->sim, op->parted, false);
    op->deaf = NULL;
    op->parted = 0;
}

/* A node that was cut off from everybody first only sends again: its retries come late. */
static void repair_due(struct env_timer *timer)
{
    struct cells *cells = OWNER(timer, struct cells, operator.repair);
    struct cluster *deaf = cells->operator.deaf;
    for (uint32_t i = 0; deaf && i < deaf->node_count; i++) {
        if (deaf->nodes[i].registry_fault != 3)
            continue;
        deaf->nodes[i].registry_fault = 2;
        cluster_registry_cuts(deaf);
        cluster_env(deaf)->ops->timer_start(cluster_env(deaf), timer, LATE_NS);
        return;
    }
    repair(timer);
}

static void crash(struct cluster_node *node, uint64_t down_ns)
{
    node_die(node, run_below(cluster_run(node->cluster), 2), "crashes");
    sim_node_start_later(&node->base, down_ns);
}

/* `fault` as in cluster_node.registry_fault; `only` NULL: of all nodes. */
static void cut_registry(struct cells *cells, struct cluster *cluster,
                         const struct cluster_node *only, uint32_t fault)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!only || only == &cluster->nodes[i])
            cluster->nodes[i].registry_fault = fault;
    cells->operator.deaf = cluster;
    cluster_registry_cuts(cluster);
}

/* Returns what it was. */
static const char *strike(struct cells *cells, struct cluster_node *node, uint64_t lasts)
{
    struct cells_operator *op = &cells->operator;
    struct cluster *cluster = node->cluster;
    switch (draw_below(cells, 7)) {
    case 0:
        crash(node, lasts);
        return "crash of the node";
    case 1:
        for (uint32_t i = 0; i < cluster->node_count; i++)
            crash(&cluster->nodes[i], lasts);
        return "crash of its cell";
    case 2:
        op->parted = UINT64_C(1) << node->number;
        cut_registry(cells, cluster, node, 3);
        return "partition of the node";
    case 3:
        op->parted = ((UINT64_C(1) << cluster->node_count) - 1) << cluster->place.first;
        return "partition of its cell";
    case 4:
        op->parted = UINT64_C(1) << cells->clusters[0]->agents[0].number;
        return "partition of a client";
    case 5:
        cut_registry(cells, cluster, NULL, 2);
        return "silence of its registry";
    default:
        cut_registry(cells, cluster, node, 2 * draw_below(cells, 2));
        op->cancels = !option(cells, "forced", 0); /* a deleted standby cannot stop its source */
        operate(cells);
        return "cancellation";
    }
}

void moves_step(struct cells *cells, struct cluster_node *node, enum cells_step step)
{
    if (step == cells->operator.step && !cells->operator.struck) {
        cells->operator.struck = node;
        cells->operator.struck_at = step;
    }
}

void moves_strike(struct cells *cells, struct cluster_node *node)
{
    if (option(cells, "step-faults", 0))
        cells->operator.struck = node;
}

void moves_stepped(struct cells *cells)
{
    static const char *const steps[CELLS_STEPS + 1] = {
        "copying", "draining", "quiescing", "frozen", "voting",     "deciding",
        "decided", "told",     "arrived",   "done",   "standing by"};
    struct cells_operator *op = &cells->operator;
    struct run *run = run_of(cells);
    struct env *env = cluster_env(cells->clusters[0]);
    struct cluster_node *node = op->struck;
    enum cells_step step = op->struck_at;
    if (run->healed)
        repair(&op->repair);
    if (!node)
        return;
    op->struck = NULL;
    if (step != CELLS_STEPS)
        op->step = CELLS_STEPS;
    op->struck_at = CELLS_STEPS;
    if (run->healed)
        return;
    uint64_t lasts = (20 + draw_below(cells, 3000)) * MS;
    repair(&op->repair);
    const char *fault = strike(cells, node, lasts);
    run_say(run, "operator", "step %s: %s", steps[step], fault);
    if (op->parted)
        sim_net_partition(run->sim, op->parted, true);
    env->ops->timer_start(env, &op->repair, lasts);
}

/* The nodes of a cluster do not register themselves. */
static void register_cell(struct cells *cells, uint32_t cell)
{
    const struct cluster *cluster = cells->clusters[cell];
    const struct record_volume volume = volume_in(cells, cell);
    const struct view away = migration_awaiting(NULL);
    char key[REGISTRY_KEY_MAX + 1];
    struct arena arena;
    arena_init(&arena);
    for (uint32_t i = 0; i < cells->nodes; i++) {
        struct record_node node = {.number = cluster->assigned[i],
                                   .address = "a:1",
                                   .wire_version = wire_version(),
                                   .disk_total = UINT32_MAX,
                                   .disk_available = UINT32_MAX};
        (void)snprintf(node.name, sizeof node.name, "n%u", node.number);
        const struct bytes value = record_encode_node(&node, &arena);
        sim_registry_set(cluster->registry, record_key_number(key, "node", node.number), value);
        sim_registry_set(cluster->registry, record_key_number(key, "alive", node.number), value);
    }
    sim_registry_set(cluster->registry, record_key_uuid(key, "volume", cells->identity.uuid),
                     record_encode_volume(&volume, &arena));
    if (cell > 0)
        sim_registry_set(cluster->registry, record_key_uuid(key, "view", cells->identity.uuid),
                         record_encode_view(&away, &arena));
    arena_free(&arena);
}

static void plane_says(struct plane *plane, enum plane_level level, const char *line)
{
    (void)level;
    run_say(run_of((struct cells *)(void *)plane->cell), "operator", "%s", line);
}

static void open_plane(struct cells *cells, uint32_t cell)
{
    static const struct plane_ops ops = {.log = plane_says, .status = operator_has_no_replica};
    struct cells_operator *op = &cells->operator;
    const struct cluster *cluster = cells->clusters[cell];
    const struct plane_options options = {
        .env = op->env,
        .registry = sim_registry_open(cluster->registry, op->env, OPERATOR),
        .ops = &ops,
        .cell = (struct cell *)(void *)cells,
        .self = cluster->assigned[0]};
    register_cell(cells, cell);
    plane_init(&op->planes[cell], &options);
    plane_begin(&op->planes[cell]);
}

void moves_begin(struct cells *cells)
{
    struct cells_operator *op = &cells->operator;
    struct env *env = cluster_env(cells->clusters[0]);
    op->chance = run_stream(cells->system.run, OPERATOR);
    op->env = sim_env_add(run_of(cells)->sim, NULL);
    (void)snprintf(op->contract, sizeof op->contract, "preset = strong\nreplicas = %u\nleast = 1",
                   cells->nodes);
    for (uint32_t i = 0; i < cells->count; i++)
        open_plane(cells, i);
    cells_contact_begin(cells);
    op->timer.fire = tick;
    op->repair.fire = repair_due;
    env->ops->timer_start(env, &op->timer, TICK_NS);
}

void moves_end(struct cells *cells)
{
    struct env *env = sim_env(run_of(cells)->sim);
    env->ops->timer_stop(env, &cells->operator.timer);
    env->ops->timer_stop(env, &cells->operator.repair);
    if (!cells->operator.env)
        return;
    sim_stop(cells->operator.env);
    cells_contact_end(cells);
    for (uint32_t i = 0; i < cells->count; i++) {
        struct plane *plane = &cells->operator.planes[i];
        plane->stopping = true;
        plane_end(plane);
        edits_abandon(plane);
        catalog_free(&plane->catalog);
    }
}
