/* SPDX-License-Identifier: MIT
 *
 * cluster_bulk.c: see cluster_bulk.h.
 */
#include "sim/cluster/cluster_bulk.h"

#include "core/contract/traits.h"
#include "sim/acts/bulk.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_lazy.h"

#define REST_NS UINT64_C(20000000)

struct bulk_cluster {
    struct cluster *cluster;
    struct cluster_agent *agent; /* the worker's */
    struct executor *executor;   /* that client's, or its transaction's */
    struct isolated isolated;
    bool is_over; /* the awaited call */
    enum err err; /* of it */
};

/* --- calls --- */

static bool has_ended(struct cluster *cluster)
{
    return *cluster->own_over;
}

static void settled(void *ctx, enum err err)
{
    struct bulk_cluster *b = ctx;
    b->err = err;
    b->is_over = true;
}

static void answered(struct request *request)
{
    settled(request->ctx, request->err);
}

static enum err await(struct bulk_cluster *b)
{
    b->cluster->own_over = &b->is_over;
    const bool ended =
        cluster_wait(b->cluster, has_ended, cluster_run(b->cluster)->scenario->heal_ns);
    if (!ended)
        remote_give_up(b->agent->stack.remote);
    b->is_over = false;
    return ended ? b->err : ERR_TIMEOUT;
}

static enum err perform(void *ctx, enum bulk_client client, struct request *request)
{
    struct bulk_cluster *b = ctx;
    struct executor *executor =
        client == BULK_WORKER ? b->executor : agent_executor(b->cluster->agents);
    request->ctx = b;
    request->done = answered;
    return executor->ops->execute(executor, request) ? request->err : await(b);
}

static void begin(void *ctx)
{
    struct bulk_cluster *b = ctx;
    isolated_init(&b->isolated, remote_executor(b->agent->stack.remote), ++b->cluster->isolated);
    isolated_begin(&b->isolated, false, settled, b);
    const enum err err = await(b);
    if (err != OK)
        run_broken(cluster_run(b->cluster), "error", "a bulk transaction begins with %s",
                   err_name(err));
    b->executor = &b->isolated.executor;
}

static enum err commit(void *ctx)
{
    struct bulk_cluster *b = ctx;
    enum err err = ERR_ABORTED;
    b->executor = agent_executor(b->agent);
    if (!cluster_run(b->cluster)->result->broken) {
        isolated_commit(&b->isolated, settled, b);
        err = await(b);
    }
    isolated_free(&b->isolated);
    return err;
}

/* --- the cluster --- */

static bool never(struct cluster *cluster)
{
    (void)cluster;
    return false;
}

/* Asking after each event would take longer than all the rest. */
static void rest(void *ctx)
{
    struct cluster *cluster = ((struct bulk_cluster *)ctx)->cluster;
    struct run *run = cluster_run(cluster);
    const uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    for (const char *why; !run->result->broken && (why = cluster_unrest(cluster));) {
        if (sim_now(run->sim) > end)
            run_broken(run, "progress", "after the bulk program: %s", why);
        cluster_wait(cluster, never, REST_NS);
    }
}

static void partition(void *ctx, bool begins)
{
    struct bulk_cluster *b = ctx;
    const bool is_lazy = cluster_is_lazy(b->cluster);
    const uint64_t node = is_lazy ? UINT64_C(1) << b->cluster->nodes[0].number : 0;
    if (is_lazy || b->agent->stack.offline)
        sim_net_partition(cluster_run(b->cluster)->sim, UINT64_C(1) << b->agent->number | node,
                          begins);
}

bool bulk_run(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    if (!scenario_option_number(run->scenario, "bulk-files", 0))
        return true;
    struct cluster_agent *agent = &cluster->agents[cluster->agent_count - 1];
    struct bulk_cluster b = {.cluster = cluster, .agent = agent, .executor = agent_executor(agent)};
    const bool transacts =
        contract_offers(&cluster->contract, FEATURE_TRANSACTIONS, "", NULL) == OK;
    bulk_work(
        &(struct bulk_host){run, &b, perform, rest, partition, transacts ? begin : NULL, commit});
    for (uint32_t i = 0; i < cluster->node_count; i++)
        bulk_inspect(&cluster->nodes[i].base);
    return !run->result->broken;
}
