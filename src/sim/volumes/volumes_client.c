/* SPDX-License-Identifier: MIT
 *
 * volumes_client.c: clients whose transactions go over several volumes. One that others have
 * overtaken is tried again, TRIES_MOST times, from ALONE_AFTER on alone.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/txn/staged.h"
#include "sim/volumes/volumes.h"

#define TRIES_MOST  12u
#define ALONE_AFTER 4u
#define PAUSE_NS    UINT64_C(1000000) /* twice as long after each attempt */
#define DEATH_NS    8000000u          /* after the commit was asked for, at most */

static void next_act(struct volumes_client *client);
static void try(struct volumes_client *client);

static struct run *run_of(const struct volumes_client *client)
{
    return client->volumes->system.run;
}

static struct env *env_of(const struct volumes_client *client)
{
    return client->volumes->clusters[0]->agents[client->number].env;
}

/* --- attempts --- */

static void ended(void *ctx)
{
    struct attempt *attempt = ctx;
    *attempt->link = attempt->next;
    if (attempt->next)
        attempt->next->link = attempt->link;
    if (attempt->client->attempt == attempt)
        attempt->client->attempt = NULL;
    joint_free(&attempt->joint);
    free(attempt);
}

static struct attempt *attempt_new(struct volumes_client *client)
{
    struct volumes *volumes = client->volumes;
    struct attempt *attempt = zalloc(sizeof *attempt);
    attempt->client = client;
    attempt->next = volumes->attempts;
    attempt->link = &volumes->attempts;
    if (attempt->next)
        attempt->next->link = &attempt->next;
    volumes->attempts = attempt;
    int64_t now = (int64_t)env_of(client)->ops->wall_ns(env_of(client));
    joint_init(&attempt->joint, ++volumes->txns, now);
    attempt->joint.three_phase = volumes->three_phase;
    attempt->joint.ended = ended;
    attempt->joint.ctx = attempt;
    for (uint32_t i = 0; i < volumes->count; i++) {
        struct cluster *cluster = volumes->clusters[i];
        joint_add(&attempt->joint, remote_executor(cluster->agents[client->number].stack.remote),
                  cluster->identity.uuid);
    }
    return attempt;
}

/* As if its process had died: nothing of it runs any more. */
static void attempt_drop(struct attempt *attempt)
{
    struct joint *joint = &attempt->joint;
    for (uint32_t i = 0; i < joint->count; i++) {
        request_abandon(&joint->parts[i].isolated.request);
        joint->parts[i].isolated.done = NULL;
        joint->parts[i].busy = false;
    }
    ended(attempt);
}

/* --- the end of a transaction --- */

static void over(struct volumes_client *client, enum outcome outcome)
{
    struct env *env = cluster_env(client->volumes->clusters[0]);
    env->ops->timer_stop(env, &client->death);
    deed_drop_payload(&client->deed);
    client->busy = false;
    run_ended(run_of(client), client->deed.txn, outcome);
}

static bool expects(const struct volumes_client *client, enum err err)
{
    const struct cluster *cluster = client->volumes->clusters[0];
    bool overtaken = err == ERR_ABORTED || err == ERR_SNAPSHOT_GONE || err == ERR_SESSION;
    bool lost = err == ERR_IO && client->volumes->lost_per_mille;
    return overtaken || lost || cluster->gave_up || (err == ERR_IO && cluster->ever_erred);
}

static void again(struct env_timer *timer)
{
    try(OWNER(timer, struct volumes_client, arrival));
}

/* Nothing of it has happened. */
static void give_in(struct volumes_client *client, enum err err)
{
    struct env *env = env_of(client);
    run_say(run_of(client), "agent", "transaction %llu: %s",
            (unsigned long long)client->volumes->txns, err_name(err));
    if (!expects(client, err))
        run_broken(run_of(client), "error", "a transaction was answered with %s", err_name(err));
    deed_forget(&client->deed);
    if (client->volumes->clusters[0]->gave_up || ++client->tries >= TRIES_MOST) {
        over(client, OUTCOME_FAILED);
        return;
    }
    uint64_t pause = PAUSE_NS << (client->tries < 6 ? client->tries : 6);
    struct env *all = cluster_env(client->volumes->clusters[0]);
    all->ops->timer_stop(all, &client->death);
    client->arrival.fire = again;
    env->ops->timer_start(env, &client->arrival, 1 + env->ops->random(env) % pause);
}

static void committed(void *ctx, enum err err)
{
    struct volumes_client *client = ctx;
    if (err == OK)
        over(client, OUTCOME_DONE);
    else if (err == ERR_IO && expects(client, err))
        over(client, OUTCOME_UNKNOWN);
    else
        give_in(client, err);
}

static void rolled_back(void *ctx, enum err err)
{
    (void)err;
    (void)ctx;
}

/* --- death: V2 --- */

static void die(struct env_timer *timer)
{
    struct volumes_client *client = OWNER(timer, struct volumes_client, death);
    struct volumes *volumes = client->volumes;
    run_say(run_of(client), "fault", "client %u dies in its commit", client->number);
    for (struct attempt *one = volumes->attempts, *next; one; one = next) {
        next = one->next;
        if (one->client == client)
            attempt_drop(one);
    }
    for (uint32_t i = 0; i < volumes->count; i++) {
        struct cluster_agent *agent = &volumes->clusters[i]->agents[client->number];
        agent_end(agent);
        memset(agent, 0, sizeof *agent);
        agent_begin(volumes->clusters[i], client->number);
    }
    if (!client->busy)
        return; /* it had been told the outcome */
    deed_drop_payload(&client->deed);
    client->busy = false;
    run_ended(run_of(client), client->deed.txn, OUTCOME_UNKNOWN);
}

static void come_back(struct env_timer *timer)
{
    struct volumes *volumes = OWNER(timer, struct volumes, back);
    for (uint32_t i = 0; i < volumes->nodes; i++)
        node_start(&volumes->clusters[0]->nodes[i]);
}

/* By then all of them can talk to each other, and there have been some transactions. */
#define SETTLED_NS UINT64_C(3000000000)
#define LEAST_NS   5000000u /* what it had sent has arrived by then */

/* Is the transaction prepared there, and not settled? */
static bool doubts(const struct cluster_node *node, uint64_t txn)
{
    struct object_version head;
    struct staged staged;
    return node->base.store &&
           store_get(node->base.store, staged_key(txn, STAGED_HEAD), STAMP_MAX, &head) == OK &&
           head.present && staged_decode(head.value, &staged) == OK && !staged_is_done(&staged);
}

/* Of the volumes that were not taken away. */
static void look_whether_settled(struct volumes *volumes, uint64_t now)
{
    bool doubted = false;
    for (uint32_t i = volumes->first_away_ns ? 1 : 0; i < volumes->count; i++)
        for (uint32_t n = 0; n < volumes->nodes; n++)
            doubted |= doubts(&volumes->clusters[i]->nodes[n], volumes->doubted);
    if (doubted || now - volumes->doubt_since < LEAST_NS)
        return;
    run_say(volumes->system.run, "fault",
            "what client 0 left behind in %u volumes is settled after %.3f s", volumes->takers,
            (double)(now - volumes->doubt_since) / 1e9);
    volumes->doubted = 0;
}

void volumes_stepped(struct volumes *volumes)
{
    struct volumes_client *client = &volumes->clients[0];
    struct env *env = cluster_env(volumes->clusters[0]);
    if (volumes->doubted)
        look_whether_settled(volumes, env->ops->mono_ns(env));
    if (!volumes->die_in || !client->attempt || client->attempt->joint.phase != volumes->die_in ||
        env->ops->mono_ns(env) < SETTLED_NS || !client->attempt->joint.parts[0].isolated.changed)
        return;
    volumes->die_in = 0;
    volumes->doubted = client->attempt->joint.parts[0].isolated.txn;
    volumes->doubt_since = env->ops->mono_ns(env);
    for (uint32_t i = 0; i < volumes->count; i++)
        volumes->takers += client->attempt->joint.parts[i].takes;
    die(&client->death);
    if (!volumes->first_away_ns)
        return;
    for (uint32_t i = 0; i < volumes->nodes; i++)
        node_die(&volumes->clusters[0]->nodes[i], false, "is away");
    volumes->back.fire = come_back;
    env->ops->timer_start(env, &volumes->back, volumes->first_away_ns);
}

static void may_die(struct volumes_client *client)
{
    struct env *env = cluster_env(client->volumes->clusters[0]);
    struct run *run = run_of(client);
    if (!client->volumes->lost_per_mille || run->healed ||
        run_below(run, 1000) >= client->volumes->lost_per_mille)
        return;
    client->death.fire = die;
    env->ops->timer_start(env, &client->death, 1 + run_below(run, DEATH_NS));
}

/* --- its acts --- */

static void answered(struct volumes_client *client)
{
    enum err err = deed_take(&client->deed);
    if (err == OK) {
        next_act(client);
        return;
    }
    struct attempt *attempt = client->attempt;
    client->attempt = NULL;
    joint_roll_back(&attempt->joint, rolled_back, NULL);
    give_in(client, err);
}

static void done(struct request *request)
{
    answered((struct volumes_client *)(void *)request);
}

static void next_act(struct volumes_client *client)
{
    struct deed *deed = &client->deed;
    if (!deed_next(deed)) {
        may_die(client);
        joint_commit(&client->attempt->joint, committed, client);
        return;
    }
    uint32_t volume = deed_act(deed)->key % client->volumes->count;
    struct executor *executor = &client->attempt->joint.parts[volume].isolated.executor;
    deed->acts = &client->volumes->clusters[volume]->acts;
    request_begin(&deed->request);
    deed->request.done = done;
    deed->request.op.cred = (struct fs_cred){.checked = true};
    deed_operation(deed);
    if (executor->ops->execute(executor, &deed->request))
        answered(client);
}

static void begun(void *ctx, enum err err)
{
    struct volumes_client *client = ctx;
    if (err == OK)
        next_act(client);
    else
        give_in(client, err);
}

static void try(struct volumes_client *client)
{
    client->deed.act = 0;
    client->deed.want = 0;
    client->attempt = attempt_new(client);
    joint_begin(&client->attempt->joint, client->tries >= ALONE_AFTER, begun, client);
}

void volumes_submit(struct system *system, uint32_t number, uint32_t txn, bool durable)
{
    struct volumes *volumes = (struct volumes *)(void *)system;
    struct volumes_client *client = &volumes->clients[number];
    const struct history *history = system->run->history;
    const struct history_txn *t = &history->txns[txn];
    if (t->count == 1) { /* V1 */
        cluster_submit(&volumes_home(volumes, history->acts[t->first].key)->system, number, txn,
                       durable);
        return;
    }
    INVARIANT(!client->busy);
    client->busy = true;
    client->tries = 0;
    client->deed.acts = &volumes->clusters[0]->acts;
    deed_begin(&client->deed, txn);
    try(client);
}

/* --- all --- */

void volumes_give_up(struct volumes *volumes)
{
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        struct volumes_client *client = &volumes->clients[i];
        if (!client->busy)
            continue;
        struct env *env = env_of(client);
        env->ops->timer_stop(env, &client->arrival);
        over(client, OUTCOME_FAILED); /* it waited for its next attempt */
    }
}

void volumes_free_clients(struct volumes *volumes)
{
    while (volumes->attempts)
        attempt_drop(volumes->attempts);
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++)
        if (volumes->clients[i].deed.acts)
            deed_free(&volumes->clients[i].deed);
}
