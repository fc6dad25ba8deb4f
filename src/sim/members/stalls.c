/* SPDX-License-Identifier: MIT
 *
 * stalls.c: the promise "stalls" of model.h.
 */
#include "core/base/bytes.h"
#include "sim/members/model.h"

#define STILL_NS (30000 * MODEL_MS)

static uint64_t mix(uint64_t digest, uint64_t value)
{
    return checksum64(&value, sizeof value, digest);
}

static uint64_t digest_of(struct model *model)
{
    uint64_t digest = model_faults(model);
    for (uint32_t i = 0; i < model->list.count; i++)
        digest = mix(digest, 2 * model->list.entries[i].id + model->list.entries[i].learner);
    for (uint32_t i = 0; i < model->count; i++)
        digest = mix(digest, 2 * model->records[i].revision + (model->machines[i].env != NULL));
    return digest;
}

static bool has_partition(struct model *model)
{
    for (uint32_t a = 0; a < model->count; a++)
        for (uint32_t b = 0; b < model->count; b++)
            if (a != b && sim_net_is_cut(model->system.run->sim, a, b))
                return true;
    return false;
}

static bool lacks_member(struct model *model)
{
    uint32_t sound = 0, staying = 0;
    for (uint32_t i = 0; i < model->count; i++) {
        const struct members_entry *entry = model_entry(model, i + 1);
        staying += model->records[i].node.number && !model->records[i].node.leaving;
        sound += entry && model_works(model, entry) && !model->machines[i].hidden;
    }
    return sound < REGISTRY_MEMBERS && staying >= REGISTRY_MEMBERS;
}

static bool has_orphan(const struct model *model)
{
    for (uint32_t i = 0; i < model->list.count; i++)
        if (model->list.entries[i].learner &&
            !model->records[model->list.entries[i].node - 1].node.number)
            return true;
    return false;
}

/* A node whose own ports are closed cannot see that, and may blame the next candidate. */
static bool is_true(struct model *model, const struct machine *reporter,
                    const struct cell_wait *wait)
{
    if (wait->cause == AWAIT_ORPHAN)
        return has_orphan(model);
    const struct machine *m = &model->machines[wait->node - 1];
    const bool has_broken_etcd = m->corrupt || m->version < MODEL_VERSION;
    if (wait->cause == AWAIT_NODE_DOWN)
        return !m->env || !model_serves(model, m);
    if (wait->cause == AWAIT_ETCD)
        return has_broken_etcd || !m->running;
    return m->firewalled || m->hidden || has_broken_etcd ||
           (wait->cause == AWAIT_LEARNER && reporter->hidden);
}

/* In a network partition, each side blames the other. */
void model_check_stalls(struct model *model)
{
    struct run *run = model->system.run;
    const uint64_t now = sim_now(run->sim), digest = digest_of(model);
    uint32_t waits = 0, judges = 0;
    if (digest != model->still_digest || !model->led_ns || !lacks_member(model) ||
        has_partition(model))
        model->still_ns = now;
    model->still_digest = digest;
    if (now - model->still_ns < STILL_NS)
        return;
    model->still_ns = now;
    for (const struct machine *m = model->machines; m < model->machines + model->count; m++) {
        const struct members_entry *entry = model_entry(model, m->number);
        if (!m->env)
            continue;
        const struct controller_step step =
            members_step(&m->state, m->env->ops->mono_ns(m->env) + 1);
        judges += entry && model_works(model, entry) && !m->hidden;
        waits += step.outcome == STEP_WAITS;
        if (step.outcome == STEP_WAITS && !is_true(model, m, &step.wait))
            run_broken(run, "stalls", "node %u blames node %u, which is not at fault (cause %u)",
                       m->number, step.wait.node, step.wait.cause);
    }
    if (judges && !waits)
        run_broken(run, "stalls",
                   "the registry has lacked a member for 30 s, and no node says why");
}
