/* SPDX-License-Identifier: MIT
 *
 * cluster_limits.c: somebody sets limits for directories, for the owners of files and for their
 * group, and takes them away again, while whatever the scenario says happens. Whoever exceeds one
 * is refused, and nothing has happened. When all is at rest, everything has been counted, and is
 * as the structural check finds it.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/quota.h"
#include "sim/cluster/cluster.h"

#define MS UINT64_C(1000000)

struct cluster_limits {
    struct request request; /* comes first */
    struct env_timer timer;
    struct cluster *cluster;
    uint64_t mean_ns;
    char name[QUOTA_NAME_MAX], value[QUOTA_TEXT_MAX];
    bool asks;
    uint64_t done, refused;
};

static void later(struct cluster_limits *limits)
{
    struct env *env = limits->cluster->agents[0].env;
    uint64_t ns = 1 + run_random(cluster_run(limits->cluster)) % (2 * limits->mean_ns);
    env->ops->timer_start(env, &limits->timer, ns);
}

static void answered(struct request *request)
{
    struct cluster_limits *limits = (struct cluster_limits *)(void *)request;
    limits->done += request->err == OK;
    limits->refused += request->err != OK;
    request_end(request);
    limits->asks = false;
    later(limits);
}

/* One that the clients have made, or the root. */
static uint64_t draw_inode(const struct cluster *cluster)
{
    const struct acts *acts = &cluster->acts;
    uint64_t ino = acts->ino_room ? acts->inos[run_below(cluster_run(cluster), acts->ino_room)] : 0;
    return ino ? ino : FS_ROOT_INO;
}

static uint32_t draw_user(struct run *run)
{
    return run_below(run, 3) ? run_below(run, 32) : QUOTA_DEFAULT_ID;
}

static void draw(struct cluster_limits *limits)
{
    struct run *run = cluster_run(limits->cluster);
    struct fs_op *op = &limits->request.op;
    uint32_t what = run_below(run, 8), pages = run_below(run, 16), files = run_below(run, 24);
    op->cred.checked = true;
    op->ino = what < 5 ? draw_inode(limits->cluster) : FS_ROOT_INO;
    if (what < 5)
        snprintf(limits->name, sizeof limits->name, "%s", QUOTA_ATTRIBUTE);
    else if (what < 7)
        snprintf(limits->name, sizeof limits->name, "%s0", QUOTA_ATTRIBUTE_GROUP);
    else
        quota_attribute_of((struct quota_account){QUOTA_USER, draw_user(run)}, limits->name);
    struct quota_wish wish = {(uint64_t)pages * PAGE_BYTES, files, QUOTA_NO_TERMS};
    if (run_below(run, 2))
        wish.terms = (struct quota_terms){wish.bytes / 2, wish.files / 2, run_below(run, 2000),
                                          pages ? 8 * wish.bytes : QUOTA_UNSET};
    quota_print_wish(&wish, limits->value);
    op->code = run_below(run, 3) ? FS_SETXATTR : FS_REMOVEXATTR;
    op->name = bytes_from(limits->name);
    if (op->code == FS_SETXATTR)
        op->value = bytes_from(limits->value);
}

static void due(struct env_timer *timer)
{
    struct cluster_limits *limits = OWNER(timer, struct cluster_limits, timer);
    struct cluster *cluster = limits->cluster;
    struct executor *executor = remote_executor(cluster->agents[0].stack.remote);
    if (cluster_run(cluster)->healed || cluster->gave_up)
        return;
    request_begin(&limits->request);
    limits->request.done = answered;
    draw(limits);
    limits->asks = true;
    if (executor->ops->execute(executor, &limits->request))
        answered(&limits->request);
}

/* --- at rest --- */

static bool found(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)key;
    (void)version;
    *(bool *)ctx = true;
    return false;
}

const char *limits_unrest(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster->limits ? cluster_primary(cluster) : NULL;
    struct object_version version;
    struct quota_head head;
    bool marks = false;
    if (!primary)
        return NULL;
    if (cluster->limits->asks)
        return "a limit is being set";
    enum err err =
        store_scan(primary->base.store, OBJECT_SESSION, QUOTA_SESSION,
                   quota_key(QUOTA_MARK, 0, false).sub, UINT64_MAX, STAMP_MAX, found, &marks);
    if (err == OK)
        err = store_get(primary->base.store, quota_head_key(), STAMP_MAX, &version);
    if (err != OK || marks)
        return "what lies in a directory has not been counted";
    if (version.present && quota_head_decode(version.value, &head) && head.counted != UINT64_MAX)
        return "what users have has not been counted";
    return NULL;
}

/* --- all --- */

void limits_begin(struct cluster *cluster)
{
    uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "limits-ms", 0);
    if (!ms)
        return;
    struct cluster_limits *limits = cluster->limits = zalloc(sizeof *limits);
    limits->cluster = cluster;
    limits->mean_ns = ms * MS;
    limits->timer.fire = due;
    later(limits);
}

void limits_end(struct cluster *cluster)
{
    struct cluster_limits *limits = cluster->limits;
    if (!limits)
        return;
    struct env *env = cluster->agents[0].env;
    run_say(cluster_run(cluster), "limits", "%llu changed, %llu refused",
            (unsigned long long)limits->done, (unsigned long long)limits->refused);
    if (env)
        env->ops->timer_stop(env, &limits->timer);
    request_abandon(&limits->request);
    free(limits);
    cluster->limits = NULL;
}
