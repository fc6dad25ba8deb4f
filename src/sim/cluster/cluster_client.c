/* SPDX-License-Identifier: MIT
 *
 * cluster_client.c: agents, and transactions of one act that clients carry out through them; those
 * of several acts are in cluster_transaction.c.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_kernel.h"
#include "sim/cluster/cluster_lazy.h"

#define ARRIVAL_NS 20000u
#define BEGIN_NS   UINT64_C(60000000000)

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

bool client_expects(const struct cluster_client *client, enum err err)
{
    if ((err == ERR_IO || err == ERR_LOCK_LOST) && client->cluster->fences)
        return true;
    switch (err) {
    case ERR_NOSPC:
        return cluster_run(client->cluster)->result->fired[FAULT_DISK_FULL] > 0;
    case ERR_DQUOT:
    case ERR_XDEV:
        return client->cluster->limits != NULL;
    case ERR_CORRUPT:
        return client->cluster->ever_rotted;
    case ERR_IO:
        if (client->cluster->ever_erred)
            return true; /* the last replica */
        return client->cluster->gave_up || client->cluster->patience_ns;
    case ERR_TIMEOUT:
        return client->cluster->gave_up || client->cluster->patience_ns;
    case ERR_UNSURE: /* few answers are kept; or it was asked for on both sides of a cut */
        return scenario_option_number(cluster_run(client->cluster)->scenario, "answers", 0) > 0 ||
               client->cluster->contract.replicate == REPLICATE_OPTIMIST;
    default:
        return false;
    }
}

/* No answer: certain to have had no effect, or not. See R1 of core/client/session/remote.h. */
static void client_fail(struct cluster_client *client, enum err err)
{
    struct run *run = cluster_run(client->cluster);
    bool harmless = deed_only_reads(&client->deed) || err == ERR_NOSPC || err == ERR_TIMEOUT ||
                    err == ERR_DQUOT || err == ERR_XDEV;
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
        client_end(client, OUTCOME_DONE);
    } else if (is_refusal(deed, err)) {
        client_end(client, err == ERR_HELD ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
    } else if (is_answer(err) && deed_is_tree(deed) && deed_act(deed)->code != ACT_SYNC) {
        deed_act(deed)->fault = (uint8_t)err;
        client_end(client, OUTCOME_DONE);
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
    struct executor *executor = remote_executor(client->agent->remote);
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
    struct executor *executor = remote_executor(agent->remote);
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
    struct executor *executor = remote_executor(client->agent->remote);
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
        if (cluster->agents[i].remote)
            remote_give_up(cluster->agents[i].remote);
    }
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        struct cluster_client *client = &cluster->clients[i];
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
    struct executor *executor = remote_executor(cluster->agents[0].remote);
    bool over = false;
    request->done = own_done;
    request->ctx = &over;
    cluster->own_over = &over;
    if (executor->ops->execute(executor, request) ||
        cluster_wait(cluster, none, cluster_run(cluster)->scenario->heal_ns))
        return request->err;
    remote_give_up(cluster->agents[0].remote);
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
        remote_deliver(agent->remote, from, &message);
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
    if (!agent->cluster->gave_up && !agent->cluster->fences)
        run_broken(cluster_run(agent->cluster), "error",
                   "a change that was answered has failed: %s", err_name(err));
    for (uint32_t i = 0; i < cluster_run(agent->cluster)->scenario->clients; i++)
        if (agent->cluster->clients[i].agent == agent)
            run_lost(cluster_run(agent->cluster), i);
}

static void on_begun(void *ctx, enum err err)
{
    struct cluster_agent *agent = ctx;
    if (err)
        run_broken(cluster_run(agent->cluster), "start", "an agent gets no session: %s",
                   err_name(err));
}

void agent_begin(struct cluster *cluster, uint32_t index)
{
    struct cluster_agent *agent = &cluster->agents[index];
    struct run *run = cluster_run(cluster);
    bool reads_any = contract_reads_any(&cluster->contract) && !cluster_is_lazy(cluster);
    bool near = (reads_any || cluster_is_lazy(cluster)) && run_below(run, 4);
    agent->cluster = cluster;
    agent->number = cluster->place.first_agent + index;
    agent->env = sim_env_add(run->sim, NULL);
    agent->net = sim_net(agent->env, agent->number);
    arena_init(&agent->arena);
    /* Who waits for a transaction has a slot meanwhile: the default has enough. */
    bool waits = cluster->contract.isolate != ISOLATE_OPTIMISTIC;
    struct remote_options options = {
        .env = agent->env,
        .net = agent->net,
        .nodes = cluster->assigned,
        .node_count = cluster->node_count,
        .timing = contract_timing(&cluster->contract),
        .slots = waits ? 0 : (uint32_t)scenario_option_number(run->scenario, "slots", 0),
        .patience_ns = cluster->patience_ns,
        .read_one = reads_any,
        .alone = contract_reads_alone(&cluster->contract),
        .hosted = contract_certifies(&cluster->contract),
        .near = near ? cluster->assigned[run_below(run, cluster->node_count)] : 0,
        .caches = cluster->contract.access == ACCESS_CACHE,
        .stateless = cluster->contract.server == SERVER_STATELESS,
        .lazy = cluster_is_lazy(cluster),
        .behind = cluster->contract.cache == CACHE_WRITE_BACK,
        .tokens = contract_has_tokens(&cluster->contract),
        .total = contract_has_total_tokens(&cluster->contract),
        .sync = cluster->contract.sync,
        .synced = cluster->contract.durable == DURABLE_SYNCED,
        .failed = on_failed,
        .holds = kernel_holds,
        .recalled = kernel_recalled,
        .renewed = on_renewed,
        .ctx = agent,
    };
    memcpy(options.volume, cluster->identity.uuid, sizeof options.volume);
    enum err err = remote_new(&options, &agent->remote);
    INVARIANT(err == OK);
    agent->net->ops->listen(agent->net, deliver, agent);
    remote_begin(agent->remote, BEGIN_NS, on_begun, agent);
    cluster->acts.named = kernel_named;
}

void agent_end(struct cluster_agent *agent)
{
    sim_stop(agent->env);
    remote_abandon(agent->remote);
    arena_free(&agent->arena);
}
