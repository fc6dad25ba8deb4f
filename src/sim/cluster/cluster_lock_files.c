/* SPDX-License-Identifier: MIT
 *
 * cluster_lock_files.c: see cluster_lock_files.h.
 */
#include "sim/cluster/cluster_lock_files.h"

#include <inttypes.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/inode.h"
#include "sim/cluster/cluster.h"

#define MS          UINT64_C(1000000)
#define STEP_MS     5u
#define ROUND_MS    600u /* between two rounds: the client keeps its exclusive leases */
#define SLOW_ROUNDS 4u   /* one of so many pauses between its read and its append */

enum step { STEP_LOCK, STEP_READ, STEP_APPEND, STEP_UNLOCK, STEPS };

struct lock_user {
    struct request request;
    struct env_timer timer;
    struct lock_files *all;
    struct cluster_agent *agent;
    uint32_t program;
    enum step step;
    uint64_t size;
    bool asks;
};

struct lock_files {
    struct cluster *cluster;
    struct request request;
    uint64_t dir, file, number;
    uint32_t pause_ms, count;
    struct lock_user users[];
};

static void later(struct lock_user *user, bool pauses)
{
    struct run *run = cluster_run(user->all->cluster);
    struct env *env = user->agent->env;
    uint32_t most = user->step == STEP_LOCK ? ROUND_MS : STEP_MS;
    if (pauses || (user->step == STEP_APPEND && !run_below(run, SLOW_ROUNDS)))
        most = user->all->pause_ms;
    env->ops->timer_start(env, &user->timer, run_below(run, most) * MS);
}

static void answered(struct request *request)
{
    struct lock_user *user = OWNER(request, struct lock_user, request);
    struct cluster *cluster = user->all->cluster;
    const struct cluster_client stranger = {.cluster = cluster, .agent = user->agent};
    const enum err err = request->err;
    if (err == OK && user->step == STEP_READ)
        user->size = request->result.attr.size;
    if (err != OK && (err != ERR_EXIST || user->step != STEP_LOCK)) {
        if (!client_expects(&stranger, err) && !cluster->gave_up)
            run_broken(cluster_run(cluster), "error", "a user of the lock directory gets %s",
                       err_name(err));
        user->program = ++cluster->programs;
    }
    user->step = err == OK ? (enum step)((user->step + 1) % STEPS) : STEP_LOCK;
    request_end(request);
    user->asks = false;
    later(user, err != OK);
}

static struct fs_op named(enum fs_code code, uint64_t dir, const char *name)
{
    return (struct fs_op){.code = code,
                          .ino = dir,
                          .name = bytes_from(name),
                          .mode = code == FS_MKNOD ? FS_REG | 0644 : 0755};
}

static struct fs_op operation(const struct lock_user *user)
{
    if (user->step == STEP_READ)
        return (struct fs_op){.code = FS_GETATTR, .ino = user->all->file};
    if (user->step == STEP_APPEND)
        return (struct fs_op){.code = FS_WRITE,
                              .ino = user->all->file,
                              .flags = FS_WRITE_APPEND,
                              .value = {(const uint8_t *)&user->size, sizeof user->size}};
    return named(user->step == STEP_LOCK ? FS_MKDIR : FS_RMDIR, user->all->dir, "lock");
}

static void due(struct env_timer *timer)
{
    struct lock_user *user = OWNER(timer, struct lock_user, timer);
    struct executor *executor = remote_executor(user->agent->stack.remote);
    INVARIANT(!user->asks);
    if (cluster_run(user->all->cluster)->healed || user->all->cluster->gave_up)
        return;
    request_begin(&user->request);
    user->request.op = operation(user);
    user->request.op.cred.checked = true;
    user->request.program.group = user->program;
    user->request.done = answered;
    user->asks = true;
    if (executor->ops->execute(executor, &user->request))
        answered(&user->request);
}

/* NULL: it has failed, and the run is broken. */
static const struct fs_result *perform(struct lock_files *all, struct fs_op op)
{
    request_end(&all->request);
    request_begin(&all->request);
    all->request.op = op;
    all->request.op.cred.checked = true;
    all->request.into = (uint8_t *)&all->number;
    all->request.durable = op.code != FS_READ;
    const enum err err = cluster_do(all->cluster, &all->request);
    if (err != OK)
        run_broken(cluster_run(all->cluster), "error", "the locked file gives %s", err_name(err));
    return err == OK ? &all->request.result : NULL;
}

static uint64_t create(struct lock_files *all, struct fs_op op)
{
    const struct fs_result *result = perform(all, op);
    return result ? result->attr.ino : 0;
}

struct lock_files *lock_files_new(struct cluster *cluster)
{
    const uint32_t pause_ms =
        (uint32_t)scenario_option_number(cluster_run(cluster)->scenario, "lock-files-ms", 0);
    if (!pause_ms)
        return NULL;
    struct lock_files *all = zalloc(sizeof *all + cluster->agent_count * sizeof *all->users);
    all->cluster = cluster;
    all->pause_ms = pause_ms;
    all->dir = create(all, named(FS_MKDIR, FS_ROOT_INO, "locked"));
    all->file = all->dir ? create(all, named(FS_MKNOD, all->dir, "sizes")) : 0;
    for (; all->file && all->count < cluster->agent_count; all->count++) {
        struct lock_user *user = &all->users[all->count];
        user->all = all;
        user->agent = &cluster->agents[all->count];
        user->program = ++cluster->programs;
        user->timer.fire = due;
        later(user, true);
    }
    return all;
}

bool lock_files_runs(const struct lock_files *all, uint32_t program)
{
    for (uint32_t i = 0; all && i < all->count; i++)
        if (all->users[i].program == program)
            return true;
    return false;
}

void lock_files_inspect(struct lock_files *all)
{
    if (!all)
        return;
    struct run *run = cluster_run(all->cluster);
    struct fs_op read = {.code = FS_READ, .ino = all->file, .length = sizeof all->number};
    for (const struct fs_result *got; (got = perform(all, read)) && got->length;) {
        if (all->number != read.offset) {
            run_broken(run, "exclusion",
                       "the holder of the lock directory has read the size %" PRIu64
                       ", but appends at %" PRIu64,
                       all->number, read.offset);
            return;
        }
        read.offset += read.length;
    }
    run_say(run, "lock-files", "%" PRIu64 " rounds", read.offset / read.length);
}

void lock_files_free(struct lock_files *all)
{
    if (!all)
        return;
    for (uint32_t i = 0; i < all->count; i++)
        request_abandon(&all->users[i].request);
    request_abandon(&all->request);
    free(all);
}
