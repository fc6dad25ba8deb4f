/* SPDX-License-Identifier: MIT
 *
 * cluster_away.c: machines that mount the volume are in trouble, one after another: cut off,
 * stopped, or with a clock that is wrong. Others must not see what such a one still believes, nor
 * wait for it for long.
 */
#include "core/contract/sessions.h"
#include "sim/cluster/cluster.h"

#define DRIFT 100000 /* nanoseconds a millisecond, either way */

enum trouble {
    TROUBLE_SILENT,
    TROUBLE_DEAF,
    TROUBLE_PAUSED,
    TROUBLE_CLOCK,
    TROUBLE_DETOUR,
    TROUBLE_SUSPENDED,
    TROUBLE_VM_PAUSED
};

static void partly_cut(const struct cluster *cluster, const struct cluster_agent *agent, bool cut)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        sim_net_cut(cluster_run(cluster)->sim, cluster->nodes[i].number, agent->number, cut);
}

/* Its network stops with the machine. */
static void halt(struct cluster *cluster, struct cluster_agent *agent, enum sim_halt how,
                 bool begins)
{
    struct sim *sim = cluster_run(cluster)->sim;
    const uint64_t now = agent->env->ops->mono_ns(agent->env);
    sim_net_partition(sim, UINT64_C(1) << agent->number, begins);
    if (how == HALT_GUEST)
        agent->stale_until_ns =
            begins ? UINT64_MAX : sim_now(sim) + contract_session_timing(&cluster->contract).lease;
    if (begins) {
        cluster->away.since_ns = now;
        sim_halt(agent->env, how);
        return;
    }
    sim_resume(agent->env);
    if (agent->mount && how == HALT_SUSPEND)
        sim_mount_wake(agent->mount, now - cluster->away.since_ns);
}

static void trouble(struct cluster *cluster, struct cluster_agent *agent, bool begins)
{
    struct sim *sim = cluster_run(cluster)->sim;
    switch ((enum trouble)cluster->away.kind) {
    case TROUBLE_SILENT:
        sim_net_partition(sim, UINT64_C(1) << agent->number, begins);
        break;
    case TROUBLE_DEAF:
        partly_cut(cluster, agent, begins);
        break;
    case TROUBLE_DETOUR:
        sim_net_cut(sim, agent->number, cluster->away.node, begins);
        sim_net_cut(sim, cluster->away.node, agent->number, begins);
        break;
    case TROUBLE_PAUSED:
        if (begins)
            sim_pause(agent->env);
        else
            sim_resume(agent->env);
        break;
    case TROUBLE_SUSPENDED:
        halt(cluster, agent, HALT_SUSPEND, begins);
        break;
    case TROUBLE_VM_PAUSED:
        halt(cluster, agent, HALT_GUEST, begins);
        break;
    default:
        sim_clock_drift(agent->env, !begins                              ? 0
                                    : run_below(cluster_run(cluster), 2) ? DRIFT
                                                                         : -DRIFT);
        break;
    }
}

static void come_back(struct cluster *cluster)
{
    if (cluster->away.agent)
        trouble(cluster, cluster->away.agent, false);
    cluster->away.agent = NULL;
}

static void due(struct env_timer *timer)
{
    struct cluster *cluster = OWNER(timer, struct cluster, away);
    struct run *run = cluster_run(cluster);
    struct env *env = cluster_env(cluster);
    uint64_t least = cluster->away.least_ns;
    come_back(cluster);
    const struct cluster_node *primary = cluster_primary(cluster);
    bool detour = scenario_option_number(run->scenario, "detour", 0);
    bool suspends = scenario_option_number(run->scenario, "suspend", 0);
    bool in_guests = scenario_option_number(run->scenario, "vm-pause", 0);
    cluster->away.kind = detour      ? TROUBLE_DETOUR
                         : suspends  ? TROUBLE_SUSPENDED
                         : in_guests ? TROUBLE_VM_PAUSED
                                     : run_below(run, TROUBLE_DETOUR);
    cluster->away.node = primary ? primary->number : cluster->place.first;
    cluster->away.agent = &cluster->agents[run_below(run, cluster->agent_count)];
    run_say(run, "fault", "agent %u is in trouble", cluster->away.agent->number);
    trouble(cluster, cluster->away.agent, true);
    env->ops->timer_start(env, &cluster->away.timer, least + run_random(run) % least);
}

void away_begin(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "away-ms", 0);
    cluster->away.timer.fire = due;
    cluster->away.least_ns = ms * UINT64_C(1000000);
    if (ms)
        env->ops->timer_start(env, &cluster->away.timer, cluster->away.least_ns);
}

void away_end(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    env->ops->timer_stop(env, &cluster->away.timer);
    cluster->away.least_ns = 0;
    come_back(cluster);
}
