/* SPDX-License-Identifier: MIT
 *
 * cluster_connections.c: see cluster_connections.h. Machines are counted from 0: the nodes, and
 * then the agents.
 */
#include "sim/cluster/cluster_connections.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"
#include "sim/observer/observer.h"

#define STREAM  398u /* of random numbers; no machine has this number */
#define SOON_US 1000u
#define LATE_US 3000000u

/* That a machine's connection to a node has broken. */
struct notice {
    struct env_timer timer; /* of the process that is to hear it */
    struct cluster_node *node;
    struct cluster_agent *agent; /* if `node` is NULL */
    uint32_t peer;
};

struct cluster_connections {
    struct chance chance;
    struct notice notices[]; /* for each machine, one for each node */
};

static uint32_t machines(const struct cluster *cluster)
{
    return cluster->node_count + cluster->agent_count;
}

static struct cluster_connections *connections_of(struct cluster *cluster)
{
    if (!cluster->connections) {
        cluster->connections =
            zalloc(sizeof *cluster->connections +
                   sizeof(struct notice) * machines(cluster) * cluster->node_count);
        cluster->connections->chance = run_stream(cluster_run(cluster), STREAM);
    }
    return cluster->connections;
}

static void notice_due(struct env_timer *timer)
{
    const struct notice *notice = OWNER(timer, struct notice, timer);
    if (!notice->node) {
        stack_lost(&notice->agent->stack, notice->peer);
    } else if (notice->node->base.manager) {
        observer_node_loses(notice->node->cluster->observer, notice->node->number);
        rm_lost(notice->node->base.manager, notice->peer);
    }
}

/* `peer` is a node. */
static void notify(struct cluster *cluster, uint32_t machine, uint32_t peer, uint32_t within_us)
{
    struct cluster_connections *connections = connections_of(cluster);
    struct notice *notice = &connections->notices[machine * cluster->node_count + peer];
    const uint64_t delay_ns = UINT64_C(1000) * chance_below(&connections->chance, within_us);
    if (notice->timer.impl) /* it has yet to hear of the last time */
        return;
    *notice = (struct notice){.timer.fire = notice_due, .peer = cluster->place.first + peer};
    if (machine < cluster->node_count)
        notice->node = OWNER(cluster->homes.of[machine], struct cluster_node, home);
    else
        notice->agent = &cluster->agents[machine - cluster->node_count];
    struct env *env = notice->node ? notice->node->base.env : notice->agent->env;
    if (env)
        env->ops->timer_start(env, &notice->timer, delay_ns);
}

void connections_close(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    const uint32_t index = node->number - cluster->place.first;
    if (!scenario_option_number(cluster_run(cluster)->scenario, "resets", 0))
        return;
    for (uint32_t machine = 0; machine < machines(cluster); machine++) {
        const uint32_t draw = chance_below(&connections_of(cluster)->chance, 6);
        if (machine != index && draw > 0)
            notify(cluster, machine, index, draw == 1 ? LATE_US : SOON_US);
    }
}

static void lose_messages(struct sim *sim, uint32_t from, uint32_t to)
{
    if (sim_net_is_cut(sim, from, to))
        return;
    sim_net_cut(sim, from, to, true);
    sim_net_cut(sim, from, to, false);
}

void connections_break(struct cluster_node *node, uint32_t strength)
{
    struct cluster *cluster = node->cluster;
    struct sim *sim = cluster_run(cluster)->sim;
    const uint32_t index = node->number - cluster->place.first;
    const uint32_t chosen = strength % machines(cluster); /* itself: all */
    for (uint32_t machine = 0; machine < machines(cluster); machine++) {
        if (machine == index || (machine != chosen && chosen != index))
            continue;
        const bool is_node = machine < cluster->node_count;
        const uint32_t number = is_node ? cluster->place.first + machine
                                        : cluster->agents[machine - cluster->node_count].number;
        lose_messages(sim, node->number, number);
        lose_messages(sim, number, node->number);
        notify(cluster, machine, index, SOON_US);
        if (is_node)
            notify(cluster, index, machine, SOON_US);
    }
}

void connections_end(struct cluster *cluster)
{
    free(cluster->connections);
    cluster->connections = NULL;
}
