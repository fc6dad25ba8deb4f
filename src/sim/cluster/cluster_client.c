/* SPDX-License-Identifier: MIT
 *
 * cluster_client.c: agents, and transactions of one act that clients carry out through them; those
 * of several acts are in cluster_transaction.c.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/offline/hoard_read.h"
#include "core/contract/traits.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_kernel.h"

#define ARRIVAL_NS 20000u
#define BEGIN_NS   UINT64_C(60000000000)

static struct executor *executor_of(const struct cluster_agent *agent)
{
    return agent->stack.offline ? apart_executor(agent->stack.offline)
                                : remote_executor(agent->stack.remote);
}

/* --- one transaction --- */

static void client_begin(struct cluster_client *client);

void client_end(struct cluster_client *client, enum outcome outcome)
{
    if (client->begun)
        request_end(&client->deed.request);
    deed_drop_payload(&client->deed);
    client->busy = client->begun = false;
    run_ended(cluster_run(client->cluster), client->deed.txn, outcome);
}

/* Whether it has waited for as long as its agent does, by a clock that may run a tenth too fast. */
static bool has_timed_out(const struct cluster_client *client)
{
    const struct cluster *cluster = client->cluster;
    const struct run *run = cluster_run(cluster);
    uint64_t waited = sim_now(run->sim) - run->history->txns[client->deed.txn].began_ns;
    return cluster->gave_up || cluster->patience_ns ||
           waited + waited / 10 >= cluster->options.client.patience_ns;
}

/* Closing a file fails when others have changed it, or its primary has failed. */
static bool is_failed_close(const struct cluster_client *client, enum err err)
{
    return client->cluster->options.close_to_open &&
           (err == ERR_ABORTED || err == ERR_SNAPSHOT_GONE);
}

bool client_expects(const struct cluster_client *client, enum err err)
{
    if ((err == ERR_IO || err == ERR_LOCK_LOST) && client->cluster->fences)
        return true;
    if (is_failed_close(client, err))
        return true;
    switch (err) {
    case ERR_NOSPC:
        return cluster_run(client->cluster)->result->fired[FAULT_DISK_FULL] > 0 ||
               client->cluster->options.size_bytes;
    case ERR_DQUOT:
    case ERR_XDEV:
        return client->cluster->limits != NULL;
    case ERR_CORRUPT:
        return client->cluster->ever_rotted;
    case ERR_IO:
        if (client->cluster->ever_erred)
            return true; /* the last replica */
        return has_timed_out(client);
    case ERR_TIMEOUT:
        return has_timed_out(client);
    case ERR_UNSURE: /* few answers are kept; or it was asked for on both sides of a cut */
        return scenario_option_number(cluster_run(client->cluster)->scenario, "answers", 0) > 0 ||
               contract_traits(&client->cluster->contract)->optimistic;
    default:
        return false;
    }
}

/* No answer: certain to have had no effect, or not. See R1 of core/client/session/remote.h. */
static void client_fail(struct cluster_client *client, enum err err)
{
    struct run *run = cluster_run(client->cluster);
    bool harmless = deed_only_reads(&client->deed) || err == ERR_NOSPC || err == ERR_TIMEOUT ||
                    err == ERR_DQUOT || err == ERR_XDEV || is_failed_close(client, err);
    /* W3 of core/client/session/locks.c: a new primary is not told of that lock. */
    if (deed_locks(&client->deed) && deed_act(&client->deed)->code == ACT_RELEASE)
        harmless = false;
    if (!client_expects(client, err)) {
        char line[512];
        run_broken(run, "error", "this was answered with %s: %s", err_name(err),
                   txn_print(run->history, client->deed.txn, line, sizeof line));
    }
    run_say(run, "agent", "answers %s", err_name(err));
    client_end(client, harmless ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
}

/* A lock that somebody has; or that was lost, and nobody knows since when. */
static bool is_refusal(const struct deed *deed, enum err err)
{
    return deed_locks(deed) && (err == ERR_HELD || err == ERR_LOCK_LOST);
}

/* Whether the change has taken effect is not known when its fsync fails. A refusal has nothing to
 * make durable, so its fsync succeeds although it may rest on a lost change (run_lost). */
static void client_synced(struct request *request)
{
    struct cluster_client *client = (struct cluster_client *)(void *)request;
    const bool is_void = client->outlived_loss && deed_act(&client->deed)->fault;
    if (request->err == OK)
        client_end(client, is_void ? OUTCOME_FAILED : OUTCOME_DONE);
    else
        client_fail(client, ERR_IO);
}

/* With write-back the answer is the client's own, and only fsync makes the change durable. */
static void client_succeed(struct cluster_client *client)
{
    struct executor *executor = executor_of(client->agent);
    struct request *request = &client->deed.request;
    if (!client->cluster->fsyncs || !client->durable || !act_modifies(deed_act(&client->deed))) {
        client_end(client, OUTCOME_DONE);
        return;
    }
    request_end(request);
    request_begin(request);
    request->done = client_synced;
    if (executor->ops->sync(executor, request))
        client_synced(request);
}

static void client_over(struct cluster_client *client, bool asked)
{
    struct deed *deed = &client->deed;
    enum err err = deed->request.err;
    if (asked)
        kernel_answered(client->agent, &deed->request);
    if (err == OK && deed_cut_short(deed)) {
        request_end(&deed->request);
        client_begin(client);
    } else if (err == OK && deed_refused(deed)) {
        client_end(client, OUTCOME_FAILED);
    } else if (err == OK) {
        deed_answer(deed);
        client_succeed(client);
    } else if (is_refusal(deed, err)) {
        client_end(client, err == ERR_HELD ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
    } else if (is_answer(err) && deed_is_tree(deed) && deed_act(deed)->code != ACT_SYNC) {
        deed_act(deed)->fault = (uint8_t)err;
        client_succeed(client);
    } else {
        client_fail(client, err);
    }
}

static void client_done(struct request *request)
{
    client_over((struct cluster_client *)(void *)request, true);
}

static void client_begin(struct cluster_client *client)
{
    struct deed *deed = &client->deed;
    struct executor *executor = share_executor(client->agent->share, executor_of(client->agent));
    bool over, asked = true;
    client->begun = true;
    if (client_isolates(client)) {
        client_begin_isolated(client);
        return;
    }
    request_begin(&deed->request);
    deed->request.done = client_done;
    deed->request.durable = client->durable;
    deed->request.op.cred = (struct fs_cred){.checked = true};
    if (deed_act(deed)->code != ACT_SYNC)
        deed_operation(deed);
    if (kernel_answers(client->agent, &deed->request))
        over = !(asked = false);
    else if (deed_act(deed)->code == ACT_SYNC)
        over = executor->ops->sync(executor, &deed->request);
    else if (client->agent->stack.offline)
        over = hoard_execute(client->agent->stack.offline, &deed->request);
    else
        over = executor->ops->execute(executor, &deed->request);
    if (over)
        client_over(client, asked);
}

/* --- room --- */

static void room(void *ctx)
{
    struct cluster_agent *agent = ctx;
    struct cluster_client *client = agent->waiting;
    agent->waiting = NULL;
    agent->room_asked = false;
    while (client) {
        struct cluster_client *next = client->next;
        client_begin(client);
        client = next;
    }
}

static void client_wait(struct cluster_client *client)
{
    struct cluster_agent *agent = client->agent;
    struct executor *executor = executor_of(agent);
    client->next = agent->waiting;
    agent->waiting = client;
    if (!agent->room_asked) {
        agent->room_asked = true;
        executor->ops->on_room(executor, room, agent);
    }
}

static void arrive(struct env_timer *timer)
{
    struct cluster_client *client = OWNER(timer, struct cluster_client, arrival);
    struct executor *executor = executor_of(client->agent);
    if (executor->ops->has_room(executor))
        client_begin(client);
    else
        client_wait(client);
}

void cluster_submit(struct system *system, uint32_t number, uint32_t txn, bool durable)
{
    struct cluster_client *client = &cluster_of(system)->clients[number];
    struct env *env = client->agent->env;
    client->durable = durable; /* without the option `synced` every answer is */
    INVARIANT(!client->busy);
    client->busy = true;
    client->attempts = 0;
    client->outlived_loss = false;
    client->begun = false;
    deed_begin(&client->deed, txn);
    client->arrival.fire = arrive;
    env->ops->timer_start(env, &client->arrival, ARRIVAL_NS);
}

void cluster_give_up(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    cluster->gave_up = true;
    for (uint32_t i = 0; i < cluster->agent_count; i++) {
        cluster->agents[i].waiting = NULL;
        if (cluster->agents[i].stack.offline)
            sim_pause(cluster->agents[i].env); /* it would go on alone */
        else if (cluster->agents[i].stack.remote)
            remote_give_up(cluster->agents[i].stack.remote);
    }
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        struct cluster_client *client = &cluster->clients[i];
        if (client->busy && client->begun && client->agent->stack.offline) {
            client->begun = false; /* the request is abandoned with its agent */
            client_end(client, OUTCOME_UNKNOWN);
        }
        INVARIANT(!client->busy || !client->begun); /* remote_give_up has ended those */
        if (client->busy) {
            client->agent->env->ops->timer_stop(client->agent->env, &client->arrival);
            client_end(client, OUTCOME_FAILED);
        }
    }
}

/* --- requests of the system's own --- */

static void own_done(struct request *request)
{
    *(bool *)request->ctx = true;
}

static bool none(struct cluster *cluster)
{
    return *cluster->own_over;
}

enum err cluster_do(void *ctx, struct request *request)
{
    struct cluster *cluster = ctx;
    struct executor *executor = remote_executor(cluster->agents[0].stack.remote);
    bool over = false;
    request->done = own_done;
    request->ctx = &over;
    cluster->own_over = &over;
    if (executor->ops->execute(executor, request) ||
        cluster_wait(cluster, none, cluster_run(cluster)->scenario->heal_ns))
        return request->err;
    remote_give_up(cluster->agents[0].stack.remote);
    return ERR_TIMEOUT;
}

/* --- agents --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct cluster_agent *agent = ctx;
    struct message message;
    arena_reset(&agent->arena);
    enum err err = wire_decode(bytes, &agent->arena, &message);
    if (err)
        run_broken(cluster_run(agent->cluster), "error", "a message of %u cannot be read: %s", from,
                   err_name(err));
    else {
        cluster_trace(agent->cluster, agent->number, from, &message);
        stack_deliver(&agent->stack, from, &message);
    }
}

static void on_renewed(void *ctx)
{
    struct cluster_agent *agent = ctx;
    if (!agent->cluster->fences)
        run_broken(cluster_run(agent->cluster), "error", "an agent's session was lost");
}

static void on_failed(void *ctx, enum err err)
{
    struct cluster_agent *agent = ctx;
    run_say(cluster_run(agent->cluster), "agent", "%u: a change that was answered is lost",
            agent->number);
    agent->losses++;
    if (!agent->cluster->gave_up && (!agent->cluster->fences || agent->stack.offline))
        run_broken(cluster_run(agent->cluster), "error",
                   "a change that was answered has failed: %s", err_name(err));
    for (uint32_t i = 0; i < cluster_run(agent->cluster)->scenario->clients; i++)
        if (agent->cluster->clients[i].agent == agent) {
            agent->cluster->clients[i].outlived_loss = true;
            run_lost(cluster_run(agent->cluster), i);
        }
}

static void on_begun(void *ctx, enum err err)
{
    struct cluster_agent *agent = ctx;
    if (err)
        run_broken(cluster_run(agent->cluster), "start", "an agent gets no session: %s",
                   err_name(err));
}

/* A client that no replica has caught up with forgets what it has seen (NR4 of route_near.c). From
 * then on nothing is promised about the order in which it sees changes. */
static void on_forgot(void *ctx)
{
    const uint32_t at_the_end = 1u << PROMISE_CONVERGENCE | 1u << PROMISE_COMPLETE |
                                1u << PROMISE_TOTAL | 1u << PROMISE_RECONCILED;
    struct cluster_agent *agent = ctx;
    struct run *run = cluster_run(agent->cluster);
    if (run->scenario->promises & ~at_the_end)
        run_ends(run, "agent %u has given up its session guarantees", agent->number);
}

/* Files that are open here come first, then the kernel. */
static void on_recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    struct cluster_agent *agent = ctx;
    INVARIANT(inos && count);
    share_recalled(
        agent->share,
        &(struct editions_asked){
            .inos = inos, .count = count, .token = token, .done = kernel_recalled, .ctx = agent});
}

/* Production's options, but for what the scenario says of `slots` and `patience-ms`. */
static struct remote_options options_of(struct cluster_agent *agent)
{
    const struct cluster *cluster = agent->cluster;
    struct run *run = cluster_run(cluster);
    struct remote_options options = cluster->options.client;
    uint32_t slots = (uint32_t)scenario_option_number(run->scenario, "slots", 0);
    /* Who waits for a transaction has a slot meanwhile: the default has enough. */
    if (slots && cluster->contract.isolate == ISOLATE_OPTIMISTIC)
        options.slots = slots;
    /* Of what was given up in a tree nobody knows the numbers. */
    if (cluster->patience_ns || run->scenario->workload == WORKLOAD_TREE)
        options.patience_ns = cluster->patience_ns;
    /* Most clients run on a machine that has a replica. */
    if ((options.read_one || options.lazy || options.any) && run_below(run, 4))
        options.near = cluster->assigned[run_below(run, cluster->node_count)];
    else if (scenario_option_number(run->scenario, "near", 0))
        options.near = cluster->assigned[agent->number % cluster->node_count];
    options.env = agent->env;
    options.net = agent->net;
    options.nodes = cluster->assigned;
    options.node_count = cluster->node_count;
    options.failed = on_failed;
    options.holds = kernel_holds;
    options.recalled = on_recalled;
    options.renewed = on_renewed;
    options.forgot = on_forgot;
    options.ctx = agent;
    memcpy(options.volume, cluster->identity.uuid, sizeof options.volume);
    return options;
}

static void set_distance(const struct cluster_agent *agent)
{
    const struct cluster *cluster = agent->cluster;
    struct run *run = cluster_run(cluster);
    const uint64_t round_trip_ms = scenario_option_number(run->scenario, "distance-ms", 0);
    struct sim_link link = sim_link_default();
    link.least_ns = (round_trip_ms < 1000 ? round_trip_ms : 1000) * 500000;
    link.mean_ns = link.least_ns / 4;
    link.reordered_per_million = 100000;
    for (uint32_t i = 0; round_trip_ms && i < cluster->node_count; i++) {
        sim_net_link(run->sim, agent->number, cluster->place.first + i, &link);
        sim_net_link(run->sim, cluster->place.first + i, agent->number, &link);
    }
}

void agent_begin(struct cluster *cluster, uint32_t index)
{
    struct cluster_agent *agent = &cluster->agents[index];
    struct run *run = cluster_run(cluster);
    agent->cluster = cluster;
    agent->number = cluster->place.first_agent + index;
    agent->hoard.disk = index && cluster_hoards(cluster) ? sim_disk_new() : NULL;
    agent->env = sim_env_add(run->sim, agent->hoard.disk);
    agent->net = sim_net(agent->env, agent->number);
    set_distance(agent);
    arena_init(&agent->arena);
    const struct remote_options options = options_of(agent);
    struct stack_options all = {.volume = cluster->options};
    all.volume.client = options;
    stack_open(&agent->stack, &all);
    agent->share = share_new(run, &agent->stack);
    agent->net->ops->listen(agent->net, deliver, agent);
    remote_begin(agent->stack.remote, BEGIN_NS, on_begun, agent);
    if (agent->hoard.disk)
        hoard_begin(agent);
    cluster->acts.named = kernel_named;
}

void agent_end(struct cluster_agent *agent)
{
    if (agent->share) {
        agent->cluster->gave_up = true;
        remote_give_up(agent->stack.remote);
    }
    share_free(agent->share);
    sim_stop(agent->env);
    stack_abandon(&agent->stack);
    hoard_end(agent);
    arena_free(&agent->arena);
}
