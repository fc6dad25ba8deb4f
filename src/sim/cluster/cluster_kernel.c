/* SPDX-License-Identifier: MIT
 *
 * cluster_kernel.c: the kernel in front of an agent.
 *
 * It holds a reference to each inode that an answer named, until CLUSTER_HELD others were named:
 * what loses its last name before that is an orphan for a while.
 *
 * It keeps attributes for as long as it is told that it may (request.keep_ns), and answers from
 * them without the agent. When they are recalled it takes its time. What it asks for itself may be
 * seen by others before the answer is here: meanwhile it keeps nothing
 * (core/client/session/remote.h).
 *
 * It keeps names of directories for some milliseconds when it is told that this machine is alone
 * with them (request.alone). Before a directory is moved to another, it has forgotten them.
 */
#include <string.h>
#include <sys/stat.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/session/remote.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_kernel.h"

#define NAMES_MS   30u
#define LETS_GO_MS 20u /* a slow one takes so long, at most */

/* --- what it holds --- */

void kernel_named(struct deed *deed, uint64_t ino)
{
    struct cluster_agent *agent = ((struct cluster_client *)(void *)deed)->agent;
    agent->held_inos[agent->held_at++ % CLUSTER_HELD] = ino;
}

uint32_t kernel_holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct cluster_agent *agent = ctx;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t k = 0;
        while (k < CLUSTER_HELD && agent->held_inos[k] != inos[i])
            k++;
        if (k < CLUSTER_HELD)
            inos[kept++] = inos[i];
    }
    return kept;
}

void cluster_let_go(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->agent_count; i++)
        memset(cluster->agents[i].held_inos, 0, sizeof cluster->agents[i].held_inos);
}

/* --- what it keeps --- */

static bool may_change(const struct request *request)
{
    return request->op.code != FS_GETATTR && request->op.code != FS_LOOKUP &&
           request->op.code != FS_READ && request->op.code != FS_READDIR;
}

static bool is_named(const struct cluster_name *kept, uint64_t dir, struct bytes name)
{
    return kept->dir == dir && kept->length == name.len &&
           memcmp(kept->name, name.data, name.len) == 0;
}

static bool answers_name(struct cluster_agent *agent, struct request *request, uint64_t now)
{
    for (uint32_t i = 0; i < CLUSTER_NAMES && request->op.code == FS_LOOKUP; i++)
        if (is_named(&agent->names.items[i], request->op.ino, request->op.name) &&
            now < agent->names.items[i].until) {
            MARK(name_kept);
            request->err = OK;
            request->result.attr = agent->names.items[i].attr;
            return true;
        }
    return false;
}

static void keep_name(struct cluster_agent *agent, const struct request *request, uint64_t now)
{
    const struct fs_op *op = &request->op;
    if (op->code != FS_LOOKUP || request->err != OK || !request->alone ||
        !S_ISDIR(request->result.attr.mode) || op->name.len > CLUSTER_NAME)
        return;
    struct cluster_name *kept = &agent->names.items[agent->names.next++ % CLUSTER_NAMES];
    *kept = (struct cluster_name){.until = now + UINT64_C(1000000) * NAMES_MS,
                                  .dir = op->ino,
                                  .attr = request->result.attr,
                                  .length = (uint8_t)op->name.len};
    memcpy(kept->name, op->name.data, op->name.len);
}

/* `all`: whatever is in the directory. */
static void drop_names(struct cluster_agent *agent, uint64_t dir, struct bytes name, bool all)
{
    for (uint32_t i = 0; i < CLUSTER_NAMES; i++)
        if (agent->names.items[i].dir == dir &&
            (all || is_named(&agent->names.items[i], dir, name)))
            agent->names.items[i].dir = 0;
}

bool kernel_answers(struct cluster_agent *agent, struct request *request)
{
    uint64_t now = agent->env->ops->mono_ns(agent->env);
    if (answers_name(agent, request, now))
        return true;
    if (request->op.code == FS_RENAME && request->op.ino != request->op.ino2)
        drop_names(agent, request->op.ino, request->op.name, true);
    if (may_change(request)) {
        memset(agent->kept, 0, sizeof agent->kept);
        agent->changes++;
        return false;
    }
    bool asks = request->durable && agent->cluster->contract.durable == DURABLE_SYNCED;
    for (uint32_t i = 0; i < CLUSTER_KEPT && request->op.code == FS_GETATTR && !asks; i++)
        if (agent->kept[i].attr.ino == request->op.ino && now < agent->kept[i].until) {
            request->err = OK;
            request->result.attr = agent->kept[i].attr;
            return true;
        }
    return false;
}

void kernel_answered(struct cluster_agent *agent, const struct request *request)
{
    uint64_t now = agent->env->ops->mono_ns(agent->env);
    keep_name(agent, request, now);
    if (request->op.code == FS_RMDIR || request->op.code == FS_RENAME)
        drop_names(agent, request->op.ino, request->op.name, false);
    if (request->op.code == FS_RENAME)
        drop_names(agent, request->op.ino2, request->op.name2, false);
    if (may_change(request)) {
        INVARIANT(agent->changes > 0);
        agent->changes--;
    } else if (request->op.code == FS_GETATTR && request->err == OK && request->keep_ns &&
               !agent->changes) {
        agent->kept[agent->kept_at++ % CLUSTER_KEPT] =
            (struct cluster_kept){now + request->keep_ns, request->result.attr};
    }
}

static void forget(struct env_timer *timer)
{
    struct cluster_agent *agent = OWNER(timer, struct cluster_agent, lets_go);
    uint32_t count = agent->token_count;
    agent->token_count = 0;
    memset(agent->kept, 0, sizeof agent->kept);
    memset(&agent->names, 0, sizeof agent->names);
    for (uint32_t i = 0; i < count; i++)
        remote_forgotten(agent->stack.remote, agent->tokens[i]);
}

/* Of all, whatever was asked for. */
void kernel_recalled(void *ctx, uint64_t token)
{
    struct cluster_agent *agent = ctx;
    struct run *run = cluster_run(agent->cluster);
    INVARIANT(agent->token_count < CLUSTER_TOKENS);
    agent->tokens[agent->token_count++] = token;
    agent->lets_go.fire = forget;
    if (run_below(run, 2))
        forget(&agent->lets_go);
    else if (agent->token_count == 1)
        agent->env->ops->timer_start(agent->env, &agent->lets_go,
                                     UINT64_C(1000000) * run_below(run, LETS_GO_MS));
}
