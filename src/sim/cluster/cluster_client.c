/* SPDX-License-Identifier: MIT
 *
 * cluster_client.c: transactions of one act, which clients carry out through their agents; those
 * of several acts are in cluster_transaction.c.
 */
#include "core/base/assert.h"
#include "core/contract/traits.h"
#include "sim/cluster/cluster.h"
#include "sim/observer/observer.h"

#define ARRIVAL_NS 20000u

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

static bool may_be_full(const struct cluster *cluster)
{
    return cluster_run(cluster)->result->fired[FAULT_DISK_FULL] > 0 || cluster->options.size_bytes;
}

/* A disconnected hoard may have a record, and not yet its contents. */
static bool lacks_contents(const struct cluster_agent *agent)
{
    struct follower_status copy = {.filled = true};
    struct apart_status hoard = {.state = APART_TOGETHER};
    if (agent->stack.offline) {
        follower_status(agent->stack.follower, &copy);
        apart_status(agent->stack.offline, &hoard);
    }
    return !copy.filled && hoard.state != APART_TOGETHER;
}

bool client_expects(const struct cluster_client *client, enum err err)
{
    if ((err == ERR_IO || err == ERR_LOCK_LOST) && absence_excuses(client->agent))
        return true;
    if (is_failed_close(client, err))
        return true;
    switch (err) {
    case ERR_FORKED:
        return client->forks != client->agent->forks;
    case ERR_ELSEWHERE:
        return lacks_contents(client->agent);
    case ERR_NOSPC:
        return may_be_full(client->cluster);
    case ERR_EXIST: /* resent, after a state transfer has brought its effect but not its reply */
        return client->cluster->savers != NULL;
    case ERR_DQUOT:
    case ERR_XDEV:
        return client->cluster->limits != NULL;
    case ERR_ACCES: /* PA7 of replica/clients/paths.c: the inode has no name */
        return deed_is_tree(&client->deed) && is_restricted(client->cluster, client->agent->number);
    case ERR_CORRUPT:
        return client->cluster->ever_rotted;
    case ERR_IO:
        if (client->cluster->ever_erred)
            return true; /* the last replica */
        return has_timed_out(client);
    case ERR_TIMEOUT:
        return has_timed_out(client);
    case ERR_UNSURE: /* few answers are kept; or it was asked for on both sides of a cut */
        if (contract_is_lazy(&client->cluster->contract) && may_be_full(client->cluster))
            return true; /* NR7 of core/client/routing/route_near.c */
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
                    err == ERR_DQUOT || err == ERR_XDEV || err == ERR_ACCES ||
                    err == ERR_ELSEWHERE || is_failed_close(client, err);
    /* W3 of core/client/session/locks.c: a new primary is not told of that lock. */
    if (deed_locks(&client->deed) && deed_act(&client->deed)->code == ACT_RELEASE)
        harmless = false;
    if (!client_expects(client, err)) {
        char line[512];
        run_broken(run, "error", "this was answered with %s: %s", err_name(err),
                   txn_print(run->history, client->deed.txn, line, sizeof line));
    }
    run_say(run, "agent", "answers %s", err_name(err));
    client->program = ++client->cluster->programs;
    client_end(client, harmless ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
}

/* A lock that somebody has; or that was lost, and nobody knows since when. */
static bool is_refusal(const struct deed *deed, enum err err)
{
    return deed_locks(deed) && (err == ERR_HELD || err == ERR_LOCK_LOST);
}

/* Without op.code the request is a sync. */
static void client_call(struct cluster_client *client, void (*done)(struct request *request))
{
    const uint32_t number = (uint32_t)(client - client->cluster->clients);
    struct request *request = &client->deed.request;
    request->done = done;
    request->program.group = client->program;
    if (client->agent->mount) {
        sim_mount_call(client->agent->mount, number / client->cluster->agent_count, request);
        return;
    }
    struct executor *executor = agent_executor(client->agent);
    if ((request->op.code ? executor->ops->execute : executor->ops->sync)(executor, request))
        done(request);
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
    struct request *request = &client->deed.request;
    if (!client->cluster->fsyncs || !client->durable || !act_modifies(deed_act(&client->deed))) {
        client_end(client, OUTCOME_DONE);
        if (client->outlived_loss) /* the kernel may have had the reply before */
            run_lost(cluster_run(client->cluster), (uint32_t)(client - client->cluster->clients));
        return;
    }
    request_end(request);
    request_begin(request);
    client_call(client, client_synced);
}

static void client_done(struct request *request)
{
    struct cluster_client *client = (struct cluster_client *)(void *)request;
    struct deed *deed = &client->deed;
    enum err err = request->err;
    if (err == OK && deed_cut_short(deed)) {
        request_end(&deed->request);
        client_begin(client);
    } else if (err == OK && deed_refused(deed)) {
        client_end(client, OUTCOME_FAILED);
    } else if (err == OK) {
        deed_answer(deed);
        receipts_acknowledged(client);
        if (deed_only_reads(deed))
            observer_client_read(client->cluster->observer, client->agent);
        client_succeed(client);
    } else if (is_refusal(deed, err)) {
        client_end(client, err == ERR_HELD ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
    } else if (is_answer(err) && err != ERR_ACCES && deed_is_tree(deed) &&
               deed_act(deed)->code != ACT_SYNC) {
        deed_act(deed)->fault = (uint8_t)err;
        client_succeed(client);
    } else {
        client_fail(client, err);
    }
}

static void client_begin(struct cluster_client *client)
{
    struct deed *deed = &client->deed;
    if (client->forks != client->agent->forks) {
        client->begun = false;
        client_fail(client, ERR_FORKED);
        return;
    }
    client->begun = true;
    if (client_isolates(client)) {
        client_begin_isolated(client);
        return;
    }
    request_begin(&deed->request);
    deed->request.durable = client->durable;
    deed->request.op.cred = (struct fs_cred){.checked = true};
    if (deed_act(deed)->code != ACT_SYNC)
        deed_operation(deed);
    client_call(client, client_done);
}

/* --- room --- */

void programs_admit(void *ctx)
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
    struct executor *executor = agent_executor(agent);
    client->next = agent->waiting;
    agent->waiting = client;
    if (!agent->room_asked) {
        agent->room_asked = true;
        executor->ops->on_room(executor, programs_admit, agent);
    }
}

static void arrive(struct env_timer *timer)
{
    struct cluster_client *client = OWNER(timer, struct cluster_client, arrival);
    struct executor *executor = client->agent->stack.remote ? agent_executor(client->agent) : NULL;
    if (!executor || executor->ops->has_room(executor))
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
    client->forks = client->agent->forks;
    client->attempts = 0;
    client->outlived_loss = false;
    client->begun = false;
    deed_begin(&client->deed, txn);
    client->arrival.fire = arrive;
    env->ops->timer_start(env, &client->arrival, ARRIVAL_NS);
}

/* --- losses --- */

void programs_lose(struct cluster_agent *agent)
{
    for (uint32_t i = 0; i < cluster_run(agent->cluster)->scenario->clients; i++)
        if (agent->cluster->clients[i].agent == agent) {
            agent->cluster->clients[i].outlived_loss = true;
            run_lost(cluster_run(agent->cluster), i);
        }
}

void programs_abandon(struct cluster_agent *agent)
{
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        struct cluster_client *client = &agent->cluster->clients[i];
        if (client->agent != agent)
            continue;
        client->program = ++agent->cluster->programs;
        if (client->begun)
            client_end(client, deed_only_reads(&client->deed) ? OUTCOME_FAILED : OUTCOME_UNKNOWN);
    }
}

void cluster_give_up(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    cluster->gave_up = true;
    for (uint32_t i = 0; i < cluster->agent_count; i++) {
        struct cluster_agent *agent = &cluster->agents[i];
        agent->waiting = NULL;
        if (agent->stack.remote && !agent->stack.offline) /* a hoard would go on alone */
            remote_give_up(agent->stack.remote);
        if (agent->mount) {
            sim_pause(agent->env);
            programs_abandon(agent);
        }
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
