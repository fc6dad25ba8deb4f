/* SPDX-License-Identifier: MIT
 *
 * cluster_transaction.c: transactions of several acts: each through an executor of its own
 * (core/client/transaction/isolated.h) over the client's agent. One that others have overtaken is
 * tried again, ATTEMPTS_MOST times, from ALONE_AFTER on alone.
 */
#include <string.h>

#include "sim/cluster/cluster.h"

#define ATTEMPTS_MOST 12u
#define ALONE_AFTER   4u
#define PAUSE_NS      UINT64_C(1000000) /* twice as long after each attempt */

static void next_act(struct cluster_client *client);

static struct cluster_client *client_of(struct request *request)
{
    return (struct cluster_client *)(void *)request;
}

bool client_isolates(const struct cluster_client *client)
{
    const struct run *run = cluster_run(client->cluster);
    return run->history->txns[client->deed.txn].count > 1;
}

/* --- its end --- */

static void end(struct cluster_client *client, enum outcome outcome)
{
    isolated_free(&client->isolated);
    client->begun = false; /* the deed's request has been ended */
    client_end(client, outcome);
}

static void over(struct cluster_client *client, enum err err, enum outcome outcome)
{
    struct run *run = cluster_run(client->cluster);
    if (!client_expects(client, err) && err != ERR_ABORTED && err != ERR_SNAPSHOT_GONE) {
        char line[512];
        run_broken(run, "error", "a transaction was answered with %s: %s", err_name(err),
                   txn_print(run->history, client->deed.txn, line, sizeof line));
    }
    end(client, outcome);
}

static void again(struct env_timer *timer)
{
    struct cluster_client *client = OWNER(timer, struct cluster_client, arrival);
    client_begin_isolated(client);
}

static void rolled_back(void *ctx, enum err err)
{
    struct cluster_client *client = ctx;
    struct env *env = client->agent->env;
    enum err why = client->isolated.broken;
    (void)err;
    bool overtaken = why == ERR_ABORTED || why == ERR_SNAPSHOT_GONE;
    deed_forget(&client->deed);
    if (!overtaken || client->cluster->gave_up || ++client->attempts >= ATTEMPTS_MOST) {
        over(client, why, OUTCOME_FAILED);
        return;
    }
    uint64_t pause = PAUSE_NS << (client->attempts < 6 ? client->attempts : 6);
    isolated_free(&client->isolated);
    client->begun = false; /* nothing is under way */
    client->arrival.fire = again;
    env->ops->timer_start(env, &client->arrival, 1 + env->ops->random(env) % pause);
}

static void give_in(struct cluster_client *client, enum err err)
{
    run_say(cluster_run(client->cluster), "agent", "transaction %llu: %s",
            (unsigned long long)client->isolated.txn, err_name(err));
    isolated_break(&client->isolated, err);
    isolated_roll_back(&client->isolated, rolled_back, client);
}

static void committed(void *ctx, enum err err)
{
    struct cluster_client *client = ctx;
    struct history *history = cluster_run(client->cluster)->history;
    const struct isolated *isolated = &client->isolated;
    history->txns[client->deed.txn].stays = err == OK && isolated->changed && !isolated->parted;
    if (err == OK)
        end(client, OUTCOME_DONE);
    else if (err == ERR_IO || err == ERR_UNSURE)
        over(client, err, OUTCOME_UNKNOWN);
    else
        give_in(client, err);
}

/* --- its acts --- */

static void answered(struct cluster_client *client)
{
    enum err err = deed_take(&client->deed);
    if (err == OK)
        next_act(client);
    else
        give_in(client, err);
}

static void done(struct request *request)
{
    answered(client_of(request));
}

static void next_act(struct cluster_client *client)
{
    struct deed *deed = &client->deed;
    struct executor *executor = &client->isolated.executor;
    if (!deed_next(deed)) {
        isolated_commit(&client->isolated, committed, client);
        return;
    }
    request_begin(&deed->request);
    deed->request.done = done;
    deed->request.op.cred = (struct fs_cred){.checked = true};
    deed_operation(deed);
    if (executor->ops->execute(executor, &deed->request))
        answered(client);
}

static void begun(void *ctx, enum err err)
{
    struct cluster_client *client = ctx;
    if (err == OK)
        next_act(client);
    else
        give_in(client, err);
}

void client_begin_isolated(struct cluster_client *client)
{
    struct cluster *cluster = client->cluster;
    client->begun = true;
    client->deed.act = 0;
    client->deed.want = 0;
    isolated_init(&client->isolated, remote_executor(client->agent->stack.remote),
                  ++cluster->isolated);
    isolated_begin(&client->isolated, client->attempts >= ALONE_AFTER, begun, client);
}
