/* SPDX-License-Identifier: MIT
 *
 * system_members.c: the system "members" as a run sees it. See model.h. The first node begins with
 * the only member. Clients use registers in the registry, which answer while it has a leader.
 *
 * Faults   power-cut     every third one destroys the machine
 *          restart       the machine returns with another address
 *          disk-lost     its member's data is gone
 *          disk-error    its member's data is corrupt, and etcd exits at every start
 *          registry-cut  a firewall closes its peer port
 *          hand-over     an administrator deletes the node, or cancels that
 * No permanent fault leaves fewer than three suitable nodes, or no intact majority.
 *
 * Options  unfit    so many nodes after the first have an older etcd, or none; 0
 *          inbound  1: the firewall closes both ports, but only to connections that come in; 0
 *          least    administrators delete nodes until so many suitable ones stay; 3
 */
#include <stdlib.h>

#include "core/base/assert.h"
#include "sim/members/model.h"

#define TICK_NS (250 * MODEL_MS)

static struct model *model_of(struct system *system)
{
    return (struct model *)(void *)system;
}

/* --- clients --- */

static void end_waiting(struct model *model, enum outcome outcome)
{
    struct history *history = model->system.run->history;
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        if (!model->waiting[i])
            continue;
        uint32_t txn = model->waiting[i] - 1;
        struct history_act *act = &history->acts[history->txns[txn].first];
        model->waiting[i] = 0;
        if (outcome == OUTCOME_DONE && act->code == ACT_READ)
            act->value = model->registers[act->key];
        else if (outcome == OUTCOME_DONE)
            model->registers[act->key] = act->args[0];
        run_ended(model->system.run, txn, outcome);
    }
}

static void submit(struct system *system, uint32_t client, uint32_t txn, bool durable)
{
    (void)durable;
    model_of(system)->waiting[client] = txn + 1;
}

static void give_up(struct system *system)
{
    end_waiting(model_of(system), OUTCOME_FAILED);
}

/* --- faults --- */

static bool is_suitable(const struct model *model, uint32_t i)
{
    const struct machine *m = &model->machines[i];
    return !m->destroyed && m->version >= MODEL_VERSION && !model->records[i].node.leaving;
}

static uint32_t suitable_without(const struct model *model, const struct machine *without)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < model->count; i++)
        count += &model->machines[i] != without && is_suitable(model, i);
    return count;
}

static bool majority_is_intact_without(const struct model *model, const struct machine *without)
{
    uint32_t voters = 0, intact = 0;
    for (uint32_t i = 0; i < model->list.count; i++) {
        const struct members_entry *entry = &model->list.entries[i];
        const struct machine *m = &model->machines[entry->node - 1];
        voters += !entry->learner;
        intact +=
            !entry->learner && m != without && !m->destroyed && !m->corrupt && m->data == entry->id;
    }
    return intact > voters / 2;
}

static void damage(struct machine *m, enum fault_kind kind)
{
    if (!m->data || !majority_is_intact_without(m->model, m))
        return;
    m->corrupt = kind == FAULT_DISK_ERROR;
    if (m->corrupt) {
        model_machine_crash_etcd(m);
        return;
    }
    bool was_up = m->env != NULL;
    model_machine_stop(m);
    m->data = 0;
    m->known.count = 0;
    if (was_up)
        model_machine_start(m);
}

static void delete_node(struct model *model, const struct machine *m)
{
    struct model_record *record = &model->records[m->number - 1];
    if (!record->node.number || !model_has_leader(model) ||
        suitable_without(model, m) <
            scenario_option_number(model->system.run->scenario, "least", REGISTRY_MEMBERS))
        return;
    record->node.leaving = !record->node.leaving;
    record->revision = ++model->serial;
    run_say(model->system.run, "node", "%u %s", m->number,
            record->node.leaving ? "leaves" : "stays");
}

static void stop(struct machine *m, enum fault_kind kind, uint32_t strength)
{
    struct model *model = m->model;
    const struct members_entry *entry = model_entry(model, m->number);
    model_machine_stop(m);
    if (kind == FAULT_RESTART && entry && entry->started)
        model->list.moved[entry - model->list.entries] = true;
    if (kind == FAULT_POWER_CUT && strength % 3 == 0 && majority_is_intact_without(model, m) &&
        suitable_without(model, m) >= REGISTRY_MEMBERS) {
        run_say(model->system.run, "node", "%u is destroyed", m->number);
        m->destroyed = true;
    }
}

static void fault(struct system *system, enum fault_kind kind, uint32_t node, bool begins,
                  uint32_t strength)
{
    struct model *model = model_of(system);
    struct machine *m = &model->machines[node];
    if (kind == FAULT_REGISTRY_CUT && scenario_option_number(system->run->scenario, "inbound", 0))
        m->hidden = begins;
    else if (kind == FAULT_REGISTRY_CUT)
        m->firewalled = begins;
    else if (kind == FAULT_HAND_OVER)
        delete_node(model, &model->machines[strength % model->count]);
    else if (kind == FAULT_DISK_LOST || kind == FAULT_DISK_ERROR)
        damage(m, kind);
    else if (begins)
        stop(m, kind, strength);
    else
        model_machine_start(m);
}

/* --- the system --- */

static void tick(struct env_timer *timer)
{
    struct model *model = OWNER(timer, struct model, tick);
    struct run *run = model->system.run;
    struct env *env = sim_env(run->sim);
    model_advance(model);
    model_check_stalls(model);
    if (model_has_leader(model))
        end_waiting(model, OUTCOME_DONE);
    else if (!majority_is_intact_without(model, NULL) && !run->result->ended)
        run_ends(run, "a member was lost for good between a probe and the change that rests on it");
    env->ops->timer_start(env, timer, TICK_NS);
}

static const char *refuses(const struct scenario *s)
{
    if (s->workload != WORKLOAD_REGISTER || s->acts > 1 || s->sync_percent)
        return "it has plain registers only: workload = register, acts = 1, syncs = 0%";
    if (s->nodes > MODEL_NODES_MAX)
        return "it has at most 12 nodes: nodes = 12";
    if (s->inspect)
        return "it has no store to be looked at: of check, leave out structure, scrub and rebuild";
    return NULL;
}

static struct system *make(struct run *run)
{
    struct model *model = zalloc(sizeof *model);
    uint64_t unfit = scenario_option_number(run->scenario, "unfit", 0);
    model->system = (struct system){&system_members, run};
    model->count = run->scenario->nodes;
    model->registers = zalloc(run->scenario->keys * sizeof *model->registers);
    for (uint32_t key = 0; key < run->scenario->keys; key++)
        model->registers[key] = VALUE_NONE;
    model->list =
        (struct model_list){.entries = {{.id = 1, .node = 1, .started = true}}, .count = 1};
    model->serial = 1;
    for (uint32_t i = 0; i < model->count; i++) {
        uint32_t other = i % 2 ? MODEL_VERSION - 1 : MEMBERS_VERSION_MISSING;
        model->records[i] = (struct model_record){{.number = i + 1}, 1};
        model->machines[i] = (struct machine){.model = model,
                                              .number = i + 1,
                                              .disk = sim_disk_new(),
                                              .chance = run_stream(run, i),
                                              .version = i && i <= unfit ? other : MODEL_VERSION,
                                              .data = i == 0};
        model_machine_start(&model->machines[i]);
    }
    model->tick.fire = tick;
    sim_env(run->sim)->ops->timer_start(sim_env(run->sim), &model->tick, TICK_NS);
    return &model->system;
}

static void free_all(struct system *system)
{
    struct model *model = model_of(system);
    struct env *env = sim_env(system->run->sim);
    env->ops->timer_stop(env, &model->tick);
    for (uint32_t i = 0; i < model->count; i++) {
        model_machine_stop(&model->machines[i]);
        sim_disk_free(model->machines[i].disk);
    }
    free(model->registers);
    free(model);
}

static struct env *node_env(struct system *system, uint32_t node)
{
    return model_of(system)->machines[node].env;
}

static bool machine_at_rest(struct model *model, const struct machine *m)
{
    const struct members_node *node = &model->records[m->number - 1].node;
    const struct members_entry *entry = model_entry(model, m->number);
    bool votes = entry && !entry->learner;
    if (node->leaving || node->claims != votes)
        return false;
    if (m->destroyed)
        return !votes;
    if (m->version < MODEL_VERSION)
        return node->fault == (m->version == MEMBERS_VERSION_MISSING ? MEMBER_FAULT_NO_ETCD
                                                                     : MEMBER_FAULT_OLD_ETCD);
    if (!entry)
        return !m->data && node->fault == MEMBER_FAULT_NONE;
    return model_works(model, entry) && node->fault == MEMBER_FAULT_NONE &&
           !model->list.moved[entry - model->list.entries];
}

static bool at_rest(struct system *system)
{
    struct model *model = model_of(system);
    uint32_t voters = 0;
    for (uint32_t i = 0; i < model->count; i++) {
        if (!machine_at_rest(model, &model->machines[i]))
            return false;
        voters += model->records[i].node.claims;
    }
    return voters == REGISTRY_MEMBERS || suitable_without(model, NULL) < REGISTRY_MEMBERS;
}

static void inspect(struct system *system)
{
    (void)system; /* at_rest has required all that there is to see */
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_members = {
    .word = "members",
    .text = "the controller of the registry's members, against a model of etcd",
    .refuses = refuses,
    .make = make,
    .free = free_all,
    .submit = submit,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(RESTART) | BIT(DISK_LOST) | BIT(DISK_ERROR) |
              BIT(CLOCK_DRIFT) | BIT(PARTITION) | BIT(SILENT) | BIT(REGISTRY_CUT) | BIT(HAND_OVER),
    .fault = fault,
    .node_env = node_env,
    .give_up = give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
