/* SPDX-License-Identifier: MIT
 *
 * cluster_barrier.c: see cluster_barrier.h.
 */
#include "sim/cluster/cluster_barrier.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "core/replica/barrier.h"
#include "sim/cluster/cluster.h"

#define WRITES 4u /* the first gets the lease under which the others are answered */

enum step { STEP_CREATE, STEP_WRITE, STEP_TAKE, STEP_FIND, STEP_READ, STEP_DELETE };

struct barrier_probe {
    struct request request; /* first */
    struct cluster *cluster;
    struct env_timer timer;
    uint64_t least_ns;
    struct cluster_agent *writer, *taker;
    enum step step;
    bool asks;
    uint32_t losses; /* the writer's, when it began */
    uint64_t ino, snapshot, round, counter, found;
    uint64_t checked, refused;
    char name[24];
};

static void answered(struct request *request);

static void pause_round(struct barrier_probe *p)
{
    struct env *env = cluster_env(p->cluster);
    if (!p->cluster->gave_up)
        env->ops->timer_start(env, &p->timer,
                              p->least_ns + run_random(cluster_run(p->cluster)) % p->least_ns);
}

static struct fs_op operation(struct barrier_probe *p)
{
    const struct bytes name = bytes_from(p->name);
    switch (p->step) {
    case STEP_CREATE:
        return (struct fs_op){
            .code = FS_MKNOD, .ino = FS_ROOT_INO, .name = name, .mode = FS_REG | 0644};
    case STEP_WRITE:
        return (struct fs_op){.code = FS_WRITE,
                              .ino = p->ino,
                              .value = {(const uint8_t *)&p->counter, sizeof p->counter},
                              .length = sizeof p->counter};
    case STEP_TAKE:
        return (struct fs_op){.code = FS_MKDIR, .ino = FS_SNAPSHOTS_INO, .name = name};
    case STEP_FIND:
        return (struct fs_op){.code = FS_LOOKUP, .ino = FS_SNAPSHOTS_INO, .name = name};
    case STEP_READ:
        return (struct fs_op){.code = FS_READ,
                              .ino = p->ino,
                              .txn = FS_TXN_SNAPSHOT | p->snapshot,
                              .length = sizeof p->found};
    default:
        return (struct fs_op){.code = FS_RMDIR, .ino = FS_SNAPSHOTS_INO, .name = name};
    }
}

static void ask(struct barrier_probe *p, enum step step)
{
    const struct cluster_agent *agent = step <= STEP_WRITE ? p->writer : p->taker;
    struct executor *executor = remote_executor(agent->stack.remote);
    p->step = step;
    p->asks = true;
    p->counter += step == STEP_WRITE;
    p->found = 0;
    request_begin(&p->request);
    p->request.op = operation(p);
    p->request.op.cred.checked = true;
    p->request.into = step == STEP_READ ? (uint8_t *)&p->found : NULL;
    p->request.done = answered;
    if (executor->ops->execute(executor, &p->request))
        answered(&p->request);
}

/* Nobody waits for a client whose grace period is over. */
static void judge(struct barrier_probe *p, enum err err)
{
    struct run *run = cluster_run(p->cluster);
    const bool tells = err == OK || err == ERR_STALE; /* STALE: the snapshot lacks the file */
    if (!tells || run->healed || p->writer->losses != p->losses ||
        p->writer->absence.outlasted_grace)
        return;
    p->checked++;
    if (p->found != p->counter)
        run_broken(run, "barrier", "the snapshot %s lacks a write that agent %u had finished",
                   p->name, p->writer->number);
}

static void answered(struct request *request)
{
    struct barrier_probe *p = (struct barrier_probe *)(void *)request;
    const enum err err = request->err;
    const uint64_t ino = request->result.attr.ino;
    const bool names_somebody = p->step == STEP_TAKE && request->result.value.len;
    request_end(request);
    p->asks = false;
    p->refused += names_somebody;
    p->ino = p->step == STEP_CREATE ? ino : p->ino;
    p->snapshot = p->step == STEP_FIND ? ino : p->snapshot;
    if (p->step == STEP_READ)
        judge(p, err);
    if (p->step == STEP_DELETE || cluster_run(p->cluster)->healed ||
        (err != OK && p->step != STEP_READ))
        pause_round(p);
    else if (p->step == STEP_WRITE && p->counter < WRITES)
        ask(p, STEP_WRITE);
    else
        ask(p, (enum step)(p->step + 1));
}

static void begin_round(struct env_timer *timer)
{
    struct barrier_probe *p = OWNER(timer, struct barrier_probe, timer);
    struct cluster *cluster = p->cluster;
    struct run *run = cluster_run(cluster);
    if (run->healed)
        return;
    p->writer = &cluster->agents[run_below(run, cluster->agent_count)];
    p->taker = &cluster->agents[run_below(run, cluster->agent_count)];
    p->losses = p->writer->losses;
    p->counter = 0;
    (void)snprintf(p->name, sizeof p->name, "barrier%llu", (unsigned long long)++p->round);
    ask(p, STEP_CREATE);
}

struct barrier_probe *barrier_probe_new(struct cluster *cluster)
{
    const uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "barriers-ms", 0);
    if (!ms)
        return NULL;
    struct barrier_probe *p = zalloc(sizeof *p);
    p->cluster = cluster;
    p->least_ns = ms * UINT64_C(1000000);
    p->timer.fire = begin_round;
    pause_round(p);
    return p;
}

const char *barrier_probe_unrest(const struct barrier_probe *probe)
{
    return probe && probe->asks ? "the check of the barrier waits for an answer" : NULL;
}

void barrier_probe_stop(struct barrier_probe *probe)
{
    if (!probe)
        return;
    struct env *env = cluster_env(probe->cluster);
    env->ops->timer_stop(env, &probe->timer);
    run_say(cluster_run(probe->cluster), "barrier",
            "%llu snapshots were checked, %llu named somebody", (unsigned long long)probe->checked,
            (unsigned long long)probe->refused);
}

void barrier_probe_free(struct barrier_probe *probe)
{
    if (probe)
        request_abandon(&probe->request);
    free(probe);
}
