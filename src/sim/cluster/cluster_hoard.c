/* SPDX-License-Identifier: MIT
 *
 * cluster_hoard.c: see cluster_hoard.h.
 */
#include <stdio.h>

#include "core/base/assert.h"
#include "core/client/offline/hoard_read.h"
#include "core/store/elsewhere.h"
#include "sim/cluster/cluster.h"

#define CLIENTS (RECORD_NODE_LAST + 1)
#define TICK_NS UINT64_C(100000000)

bool cluster_hoards(const struct cluster *cluster)
{
    const struct scenario *s = cluster_run(cluster)->scenario;
    bool plain = s->workload == WORKLOAD_REGISTER || s->workload == WORKLOAD_LIST ||
                 s->workload == WORKLOAD_SET;
    return cluster->contract.apart && scenario_option_number(s, "hoards", 1) && plain &&
           s->acts == 1 && !cluster->place.registry && !cluster->place.manager &&
           !cluster->options.close_to_open && !cluster->options.seals;
}

/* --- the nodes' view of the network --- */

static enum err net_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct net *inner = OWNER(net, struct hoard_net, net)->inner;
    return inner->ops->send(inner, to % CLIENTS, pieces, count);
}

static struct net_flow net_flow(struct net *net, uint32_t peer)
{
    return net_flow_of(OWNER(net, struct hoard_net, net)->inner, peer % CLIENTS);
}

static void net_hear(void *ctx, uint32_t from, struct bytes message)
{
    const struct cluster_node *node = ctx;
    const uint32_t first = node->cluster->place.first_agent;
    bool agent = from >= first && from < first + node->cluster->agent_count;
    node->hoard_net.deliver(node->hoard_net.ctx, agent ? from + CLIENTS : from, message);
}

static void net_listen(struct net *net,
                       void (*deliver)(void *ctx, uint32_t from, struct bytes message), void *ctx)
{
    struct hoard_net *outer = OWNER(net, struct hoard_net, net);
    outer->deliver = deliver;
    outer->ctx = ctx;
    outer->inner->ops->listen(outer->inner, net_hear, OWNER(outer, struct cluster_node, hoard_net));
}

struct net *hoard_net(struct cluster_node *node, struct net *inner)
{
    static const struct net_ops ops = {.send = net_send, .listen = net_listen, .flow = net_flow};
    node->hoard_net = (struct hoard_net){.net = {.ops = &ops, .self = inner->self}, .inner = inner};
    return cluster_hoards(node->cluster) ? &node->hoard_net.net : inner;
}

/* --- the agents --- */

static void say(void *ctx, const char *line)
{
    const struct cluster_agent *agent = ctx;
    run_say(cluster_run(agent->cluster), "hoard", "%u: %s", agent->number, line);
}

static void turned(void *ctx, enum apart_state state)
{
    static const char *const names[] = {"connected", "disconnected", "reintegrating", "joining"};
    struct cluster_agent *agent = ctx;
    sim_mount_recall_all(agent->mount);
    say(agent, names[state]);
}

static void failed(void *ctx, enum err err)
{
    const struct cluster_agent *agent = ctx;
    run_broken(cluster_run(agent->cluster), "error", "the hoard of agent %u has failed: %s",
               agent->number, err_name(err));
}

static void tick(struct env_timer *timer)
{
    struct cluster_agent *agent = OWNER(timer, struct cluster_agent, hoard.tick);
    stack_tick(&agent->stack);
    agent->env->ops->timer_start(agent->env, timer, TICK_NS);
}

static bool execute(struct executor *executor, struct request *request)
{
    return hoard_execute(OWNER(executor, struct cluster_agent, hoard.executor)->stack.offline,
                         request);
}

static bool sync_inner(struct executor *executor, struct request *request)
{
    return executor->inner->ops->sync(executor->inner, request);
}

static const struct executor_ops hoard_ops = {
    .execute = execute, .sync = sync_inner, .has_room = inner_has_room, .on_room = inner_on_room};

void hoard_begin(struct cluster_agent *agent)
{
    const struct cluster *cluster = agent->cluster;
    const struct store_options options = {.path = CLUSTER_PATH,
                                          .node = FOLLOWER_NODE,
                                          .identity = &cluster->identity,
                                          .limits = cluster->nodes[0].base.options.limits};
    struct store_error error;
    char name[24];
    enum err err = agent->env->ops->dir_make(agent->env, CLUSTER_PATH);
    err = err ? err : store_format(agent->env, &options, &error);
    err = err ? err : store_open(agent->env, &options, &agent->hoard.store, &error);
    err = err ? err : store_make_hoard(agent->hoard.store);
    INVARIANT(err == OK); /* no fault touches its disk */
    snprintf(name, sizeof name, "agent%u", agent->number);
    stack_attach_hoard(&agent->stack, &(struct hoard_options){.net = agent->net,
                                                              .store = agent->hoard.store,
                                                              .contract = &cluster->contract,
                                                              .name = name,
                                                              .turned = turned,
                                                              .failed = failed,
                                                              .say = say});
    agent->hoard.executor =
        (struct executor){.ops = &hoard_ops, .inner = apart_executor(agent->stack.offline)};
    agent->hoard.tick.fire = tick;
    tick(&agent->hoard.tick);
}

void hoard_end(struct cluster_agent *agent)
{
    if (!agent->hoard.disk)
        return;
    store_abandon(agent->hoard.store);
    sim_disk_free(agent->hoard.disk);
}

bool hoard_rests(const struct cluster_agent *agent)
{
    struct apart_status status;
    struct follower_status copy;
    if (!agent->stack.offline)
        return true;
    apart_status(agent->stack.offline, &status);
    follower_status(agent->stack.follower, &copy);
    return status.state == APART_TOGETHER && status.ready && copy.filled;
}
