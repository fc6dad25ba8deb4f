/* SPDX-License-Identifier: MIT
 *
 * cluster_turns.c: sequences that split others. One node after another is away, and the one that
 * was comes back at the moment at which the next one goes: with three replicas, writes under {1,2},
 * then {1,3}, then {2,3}. A scheme that lets any two of them go on would lose what only the third
 * has.
 */
#include "sim/cluster/cluster.h"

enum away { AWAY_KILLED, AWAY_SILENT, AWAY_PAUSED, AWAY_KINDS };

static struct cluster_node *node_of_number(struct cluster *cluster, uint32_t number)
{
    return &cluster->nodes[number - cluster->place.first];
}

static void come_back(struct cluster *cluster)
{
    struct cluster_turns *turns = &cluster->turns;
    if (!turns->away)
        return;
    struct cluster_node *node = node_of_number(cluster, turns->away);
    switch ((enum away)turns->kind) {
    case AWAY_KILLED:
        node->base.held = false;
        node_start(node);
        break;
    case AWAY_SILENT:
        sim_net_partition(cluster_run(cluster)->sim, UINT64_C(1) << node->number, false);
        node->registry_fault = 0;
        cluster_registry_cuts(cluster);
        break;
    default:
        if (node->base.env)
            sim_resume(node->base.env);
        break;
    }
    turns->away = 0;
}

static void go_away(struct cluster *cluster, uint32_t number)
{
    struct cluster_turns *turns = &cluster->turns;
    struct cluster_node *node = node_of_number(cluster, number);
    turns->away = number;
    turns->kind = run_below(cluster_run(cluster), AWAY_KINDS);
    run_say(cluster_run(cluster), "fault", "node %u is away", number - CLUSTER_FIRST);
    switch ((enum away)turns->kind) {
    case AWAY_KILLED:
        node->base.held = true;
        node_die(node, run_below(cluster_run(cluster), 2), "is killed");
        break;
    case AWAY_SILENT:
        sim_net_partition(cluster_run(cluster)->sim, UINT64_C(1) << node->number, true);
        node->registry_fault = 3;
        cluster_registry_cuts(cluster);
        break;
    default:
        if (node->base.env)
            sim_pause(node->base.env);
        break;
    }
}

static void next_turn(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    uint64_t least = cluster->turns.least_ns;
    env->ops->timer_start(env, &cluster->turns.timer,
                          least + run_random(cluster_run(cluster)) % least);
}

/* The last node first, so that the first primary stays for two turns. */
static void due(struct env_timer *timer)
{
    struct cluster *cluster = OWNER(timer, struct cluster, turns);
    uint32_t first = cluster->place.first, before = cluster->turns.away;
    uint32_t next = before > first ? before - 1 : first + cluster->node_count - 1;
    come_back(cluster);
    go_away(cluster, next);
    next_turn(cluster);
}

void turns_begin(struct cluster *cluster)
{
    uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "turns-ms", 0);
    cluster->turns.timer.fire = due;
    cluster->turns.least_ns = ms * UINT64_C(1000000);
    if (ms)
        next_turn(cluster);
}

void turns_end(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    env->ops->timer_stop(env, &cluster->turns.timer);
    cluster->turns.least_ns = 0;
    come_back(cluster);
}
