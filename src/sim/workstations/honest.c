/* SPDX-License-Identifier: MIT
 *
 * honest.c: a workstation with the real client. Its root, whom its kernel permits everything, opens
 * files by their numbers, as from a working directory. It also works in a directory of the user.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/fs/perm.h"
#include "sim/workstations/private.h"

#define THINK_NS    (4 * MS) /* at most */
#define DISTANCE_NS (15 * MS)

struct program {
    struct request request;
    struct env_timer timer;
    struct honest *honest;
    struct fs_op (*next)(struct program *program);
    bool asks;
    enum site site;       /* that it opens */
    uint64_t withdrawals; /* when it began to, if the right was withdrawn then; else 0 */
    uint64_t made;        /* the file that it has created, or 0 */
};

struct honest {
    struct workstations *all;
    struct env *env;
    struct client_stack stack;
    struct arena arena;
    struct program opener, writer;
};

static struct run *run_of(const struct honest *h)
{
    return cluster_run(h->all->cluster);
}

static struct fs_op next_open(struct program *p)
{
    static const enum site sites[] = {SITE_INNER_DATA, SITE_PROJECT_DATA, SITE_KNOWN};
    const struct workstations *all = p->honest->all;
    struct run *run = run_of(p->honest);
    p->site = sites[run_below(run, sizeof sites / sizeof *sites)];
    const struct site_plan *plan = &site_plans[p->site];
    p->withdrawals = all->closed == plan->parent ? all->withdrawals : 0;
    if (p->site == SITE_KNOWN && run_below(run, 2))
        return (struct fs_op){
            .code = FS_LOOKUP, .ino = all->inos[plan->parent], .name = bytes_from(plan->name)};
    return (struct fs_op){.code = FS_OPEN, .ino = all->inos[p->site], .mask = PERM_R};
}

static void judge_open(const struct program *p)
{
    const struct workstations *all = p->honest->all;
    const struct site_plan *plan = &site_plans[p->site];
    const bool is_closed = p->withdrawals == all->withdrawals && all->closed == plan->parent;
    if (is_closed || p->site == SITE_KNOWN)
        run_broken(run_of(p->honest), "withdrawal", "the honest workstation opens %s/%s",
                   site_plans[plan->parent].name, plan->name);
}

static struct fs_op next_change(struct program *p)
{
    const uint64_t desk = p->honest->all->inos[SITE_DESK];
    const struct bytes name = bytes_from("draft");
    if (!p->made)
        return (struct fs_op){.code = FS_MKNOD, .ino = desk, .name = name, .mode = FS_REG | 0444};
    if (run_below(run_of(p->honest), 8))
        return (struct fs_op){.code = FS_WRITE, .ino = p->made, .value = name};
    return (struct fs_op){.code = FS_UNLINK, .ino = desk, .name = name};
}

/* Its session may end with the faults, but its user always has the right to these changes. */
static void judge_change(void *ctx, enum err err)
{
    struct honest *h = ctx;
    const bool is_refusal = err == ERR_ACCES || err == ERR_PERM || err == ERR_INVAL;
    if (is_refusal || (err != OK && !run_of(h)->scenario->fault_count))
        run_broken(run_of(h), "error", "a change of the honest workstation fails: %s",
                   err_name(err));
}

static void later(struct program *p)
{
    struct env *env = p->honest->env;
    const uint64_t most = p == &p->honest->writer ? 10 * THINK_NS : THINK_NS;
    env->ops->timer_start(env, &p->timer, 1 + run_random(run_of(p->honest)) % most);
}

static void answered(struct request *request)
{
    struct program *p = OWNER(request, struct program, request);
    const enum fs_code code = request->op.code;
    if (code == FS_OPEN && request->err == OK)
        judge_open(p);
    if (p == &p->honest->writer)
        judge_change(p->honest, request->err);
    if (code == FS_MKNOD) /* after EXIST it writes in vain, until it removes the name */
        p->made = request->err == OK ? request->result.attr.ino : UINT32_MAX;
    if (code == FS_UNLINK)
        p->made = 0;
    request_end(request);
    p->asks = false;
    later(p);
}

static void due(struct env_timer *timer)
{
    struct program *p = OWNER(timer, struct program, timer);
    struct executor *executor = remote_executor(p->honest->stack.remote);
    if (run_of(p->honest)->healed)
        return;
    request_begin(&p->request);
    p->request.op = p->next(p);
    p->request.op.cred.checked = true;
    p->request.done = answered;
    p->asks = true;
    if (executor->ops->execute(executor, &p->request))
        answered(&p->request);
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct honest *h = ctx;
    struct message message;
    if (!workstation_hears(h->all, bytes, &h->arena, &message))
        return;
    cluster_trace(h->all->cluster, HONEST_NODE, from, &message);
    stack_deliver(&h->stack, from, &message);
}

static void begun(void *ctx, enum err err)
{
    struct honest *h = ctx;
    if (err != OK) {
        run_broken(run_of(h), "start", "a workstation gets no session: %s", err_name(err));
        return;
    }
    later(&h->opener);
    later(&h->writer);
}

/* So a recall takes longer than a commit. */
static void set_distance(const struct honest *h)
{
    const struct cluster *cluster = h->all->cluster;
    struct sim_link link = sim_link_default();
    link.least_ns = DISTANCE_NS;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        sim_net_link(run_of(h)->sim, cluster->assigned[i], HONEST_NODE, &link);
}

struct honest *honest_new(struct workstations *all)
{
    struct cluster *cluster = all->cluster;
    struct honest *h = zalloc(sizeof *h);
    struct stack_options options = {.volume = cluster->options};
    struct remote_options *client = &options.volume.client;
    h->all = all;
    h->env = sim_env_add(run_of(h)->sim, NULL);
    h->opener = (struct program){.honest = h, .next = next_open, .timer.fire = due};
    h->writer = (struct program){.honest = h, .next = next_change, .timer.fire = due};
    arena_init(&h->arena);
    set_distance(h);
    workstation_limit(client);
    client->env = h->env;
    client->net = sim_net(h->env, HONEST_NODE);
    client->nodes = cluster->assigned;
    client->node_count = cluster->node_count;
    client->patience_ns = 0;
    client->failed = judge_change;
    client->ctx = h;
    memcpy(client->volume, cluster->identity.uuid, sizeof client->volume);
    stack_open(&h->stack, &options);
    client->net->ops->listen(client->net, deliver, h);
    remote_begin(h->stack.remote, 3600000 * MS, begun, h);
    return h;
}

bool honest_rests(const struct honest *h)
{
    return !h->opener.asks && !h->writer.asks && !remote_owes(h->stack.remote);
}

void honest_free(struct honest *h)
{
    struct remote_status status;
    remote_status(h->stack.remote, &status);
    run_say(run_of(h), "honest", "%" PRIu64 " requests, %" PRIu64 " answered from the cache",
            status.requests, status.answered);
    sim_stop(h->env);
    stack_abandon(&h->stack);
    request_abandon(&h->opener.request);
    request_abandon(&h->writer.request);
    arena_free(&h->arena);
    free(h);
}
