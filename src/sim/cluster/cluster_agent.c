/* SPDX-License-Identifier: MIT
 *
 * cluster_agent.c: a client machine, assembled as node/mount/mounting.c assembles a mount.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_lock_files.h"
#include "sim/observer/observer.h"
#include "sim/workstations/workstations.h"

#define BEGIN_NS UINT64_C(86400000000000) /* a mount that restarts waits out any outage */

bool agents_mount(const struct scenario *scenario)
{
    return scenario->acts == 1 && scenario->workload != WORKLOAD_BANK &&
           strcmp(scenario->system, "volumes") != 0;
}

struct executor *agent_executor(struct cluster_agent *agent)
{
    return agent->stack.offline
               ? &agent->hoard.executor
               : share_executor(agent->share, remote_executor(agent->stack.remote));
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

enum err agent_do(struct cluster_agent *agent, struct request *request)
{
    struct cluster *cluster = agent->cluster;
    struct executor *executor = remote_executor(agent->stack.remote);
    bool over = false;
    request->done = own_done;
    request->ctx = &over;
    cluster->own_over = &over;
    const bool ended = executor->ops->execute(executor, request) ||
                       cluster_wait(cluster, none, cluster_run(cluster)->scenario->heal_ns);
    cluster->own_over = NULL;
    if (ended)
        return request->err;
    remote_give_up(agent->stack.remote);
    return ERR_TIMEOUT;
}

enum err cluster_do(void *cluster, struct request *request)
{
    return agent_do(((struct cluster *)cluster)->agents, request);
}

/* --- what the client hears and reports --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct cluster_agent *agent = ctx;
    struct message message;
    if (!agent->stack.remote)
        return;
    arena_reset(&agent->arena);
    enum err err = wire_decode(bytes, &agent->arena, &message);
    if (err)
        run_broken(cluster_run(agent->cluster), "error", "a message of %u cannot be read: %s", from,
                   err_name(err));
    else {
        cluster_trace(agent->cluster, agent->number, from, &message);
        stack_deliver(&agent->stack, from, &message);
        observer_client_heard(agent->cluster->observer, agent, from, &message);
    }
}

static void on_renewed(void *ctx)
{
    struct cluster_agent *agent = ctx;
    if (!absence_excuses(agent))
        run_broken(cluster_run(agent->cluster), "error", "an agent's session was lost");
}

/* Neither a failover, nor a planned move or promotion, nor a power failure is a reason for it. */
static void on_forked(void *ctx)
{
    struct cluster_agent *agent = ctx;
    const struct cluster *cluster = agent->cluster;
    run_say(cluster_run(cluster), "agent", "%u has seen a lost history", agent->number);
    if (!cluster->was_forced && !cluster->rescues && !accidents_explain_fork(cluster) &&
        !contract_is_lazy(&cluster->contract))
        run_broken(cluster_run(cluster), "error", "agent %u finds a fork", agent->number);
    agent->forks++;
    programs_lose(agent);
    if (agent->mount)
        sim_mount_lose_history(agent->mount);
}

static void on_failed(void *ctx, enum err err)
{
    struct cluster_agent *agent = ctx;
    run_say(cluster_run(agent->cluster), "agent", "%u: a change that was answered is lost",
            agent->number);
    agent->losses++;
    if (!agent->cluster->gave_up && (!absence_excuses(agent) || agent->stack.offline))
        run_broken(cluster_run(agent->cluster), "error",
                   "a change that was answered has failed: %s", err_name(err));
    programs_lose(agent);
}

/* Others have gone on without these changes. Within the grace period the checkers object. */
static void on_resumed(void *ctx, uint32_t changes)
{
    struct cluster_agent *agent = ctx;
    run_say(cluster_run(agent->cluster), "agent", "%u was suspended with %u unsent changes",
            agent->number, changes);
    if (changes && absence_excuses(agent))
        programs_lose(agent);
}

/* Stateless replicas know of no open file, and a grant may not reach one without a name. */
static void on_vanished(void *ctx, uint64_t ino)
{
    struct cluster_agent *agent = ctx;
    if (!absence_excuses(agent) && !agent->cluster->options.client.stateless &&
        !is_restricted(agent->cluster, agent->number))
        run_broken(cluster_run(agent->cluster), "open",
                   "inode %llu is gone while agent %u has it open", (unsigned long long)ino,
                   agent->number);
}

static uint32_t on_holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct cluster_agent *agent = ctx;
    return agent->mount ? sim_mount_holds(agent->mount, inos, count) : 0;
}

static void on_references(void *ctx, struct range_set *inodes)
{
    const struct cluster_agent *agent = ctx;
    if (agent->mount)
        sim_mount_references(agent->mount, inodes);
}

static bool stays_fenced(void *ctx, struct program_id program)
{
    const struct cluster_agent *agent = ctx;
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++)
        if (agent->cluster->clients[i].program == program.group)
            return true;
    return lock_files_runs(agent->cluster->lock_files, program.group);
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

struct recall {
    struct cluster_agent *agent;
    uint32_t count;
    uint64_t inos[];
};

static void recall_kernel(void *ctx, uint64_t token)
{
    struct recall *recall = ctx;
    if (recall->agent->mount)
        sim_mount_recall(recall->agent->mount, recall->inos, recall->count, token);
    else
        remote_forgotten(recall->agent->stack.remote, token);
    free(recall);
}

/* Files that are open here come first, then the kernel. */
static void on_recalled(void *ctx, const uint64_t *inos, uint32_t count, uint64_t token)
{
    INVARIANT(inos && count);
    struct recall *recall = allocated(malloc(sizeof *recall + sizeof *inos * count));
    *recall = (struct recall){.agent = ctx, .count = count};
    memcpy(recall->inos, inos, sizeof *inos * count);
    share_recalled(
        recall->agent->share,
        &(struct editions_asked){
            .inos = inos, .count = count, .token = token, .done = recall_kernel, .ctx = recall});
}

/* --- its life --- */

/* With `recache`, an administrator has changed `cache` or `access` since the last process. */
static struct remote_options current_options(const struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    struct contract contract = cluster->contract;
    if (!scenario_option_number(run->scenario, "recache", 0) || run_below(run, 3))
        return cluster->options.client;
    contract.cache = CACHE_INVALIDATE;
    if (run_below(run, 2))
        contract.access = ACCESS_REMOTE;
    return volume_options(&contract, CLIENT_FILES, NULL).client;
}

/* Production's options, but for what the scenario says of `slots` and `patience-ms`. */
static struct remote_options options_of(struct cluster_agent *agent)
{
    const struct cluster *cluster = agent->cluster;
    struct run *run = cluster_run(cluster);
    struct remote_options options = current_options(cluster);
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
    if (workstation_is(cluster, agent->number))
        workstation_limit(&options);
    options.env = agent->env;
    options.net = agent->net;
    options.nodes = cluster->assigned;
    options.node_count = cluster->node_count;
    options.failed = on_failed;
    options.holds = on_holds;
    options.references = on_references;
    options.stays_fenced = stays_fenced;
    options.recalled = on_recalled;
    if (!scenario_option_number(run->scenario, "no-journal", 0))
        options.journal = &agent->journal.region;
    options.resumed = on_resumed;
    options.renewed = on_renewed;
    options.forked = on_forked;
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

void agent_boot(struct cluster_agent *agent)
{
    const struct cluster *cluster = agent->cluster;
    const struct run *run = cluster_run(cluster);
    if (agent->mount)
        sim_mount_free(agent->mount);
    agent->mount = sim_mount_new(&(struct sim_mount_options){
        .env = agent->env,
        .contract = &cluster->contract,
        .chance = run_stream(run, agent->number),
        .threads = (run->scenario->clients - 1) / cluster->agent_count + 1,
        .vanished = on_vanished,
        .ctx = agent});
}

void agent_start(struct cluster_agent *agent)
{
    struct stack_options all = {.volume = agent->cluster->options};
    all.volume.client = options_of(agent);
    stack_open(&agent->stack, &all);
    if (is_restricted(agent->cluster, agent->number))
        remote_limit(agent->stack.remote,
                     (struct remote_limits){.asks_to_write = true, .keeps_no_answers = true});
    agent->share = share_new(cluster_run(agent->cluster), &agent->stack);
    remote_begin(agent->stack.remote, BEGIN_NS, on_begun, agent);
    if (agent->hoard.disk)
        hoard_begin(agent);
    if (agent->mount)
        sim_mount_start(agent->mount, agent->stack.remote, agent_executor(agent));
}

void agent_kill(struct cluster_agent *agent)
{
    INVARIANT(agent->mount && !agent->share && !agent->hoard.disk); /* absence_refuses */
    stack_abandon(&agent->stack);
    sim_mount_kill(agent->mount);
    agent->journal.region.restarts = true;
    programs_admit(agent);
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
    agent->net->ops->listen(agent->net, deliver, agent);
    sim_journal_init(&agent->journal, receipts_kept, cluster);
    if (agents_mount(run->scenario))
        agent_boot(agent);
    agent_start(agent);
}

void agent_end(struct cluster_agent *agent)
{
    if (agent->share) {
        agent->cluster->gave_up = true;
        remote_give_up(agent->stack.remote);
    }
    share_free(agent->share);
    sim_stop(agent->env);
    if (agent->stack.remote) {
        stack_abandon(&agent->stack);
        if (agent->mount)
            sim_mount_kill(agent->mount);
    }
    if (agent->mount)
        sim_mount_free(agent->mount);
    sim_journal_free(&agent->journal);
    hoard_end(agent);
    arena_free(&agent->arena);
}
