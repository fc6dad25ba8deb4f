/* SPDX-License-Identifier: MIT
 *
 * caches.c: carries out what the state machine asks for (core/client/kernel/kernel_ops.h).
 */
#include "io/fuse/caches.h"

#include <errno.h>
#include <linux/capability.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/earlier.h"
#include "io/fuse/notifier.h"
#include "io/fuse/private.h"
#include "io/fuse/saved_names.h"
#include "io/os/clock.h"
#include "io/whole_file.h"

#define MS           UINT64_C(1000000)
#define INHERITED_MS 10000u
#define STATE_FIELD  3u /* of /proc/PID/stat */
#define USER_FIELD   14u

static struct mount *mount_of(struct kernel_cache *cache)
{
    return OWNER(cache, struct mount, cache);
}

/* --- invalidations --- */

struct batch_wait {
    struct env_wait wait;
    struct mount *mount;
    struct kernel_batch *batch;
};

static int invalidate_item(struct mount *mount, struct kernel_invalidation item)
{
    return wire_invalidate(mount, item.ino, item.listing ? 0 : -1);
}

static void invalidate(struct kernel_cache *cache, struct kernel_invalidation item)
{
    invalidate_item(mount_of(cache), item);
}

static void batch_invalidate(struct env_wait *wait)
{
    const struct batch_wait *waiting = OWNER(wait, struct batch_wait, wait);
    struct kernel_invalidation *items = waiting->batch->items;
    for (uint32_t i = 0; i < waiting->batch->count; i++)
        items[i].unknown = invalidate_item(waiting->mount, items[i]) == ENOENT;
}

static void batch_run(struct env_wait *wait)
{
    wire_blocking(OWNER(wait, struct batch_wait, wait)->mount, batch_invalidate, wait);
}

static void batch_done(struct env_wait *wait)
{
    struct batch_wait *waiting = OWNER(wait, struct batch_wait, wait);
    struct kernel_batch *batch = waiting->batch;
    free(waiting);
    batch->done(batch);
}

static void start_batch(struct kernel_cache *cache, struct kernel_batch *batch)
{
    struct batch_wait *waiting = allocated(malloc(sizeof *waiting));
    *waiting = (struct batch_wait){{.run = batch_run, .done = batch_done}, mount_of(cache), batch};
    env_uv_wait(cache->env, &waiting->wait);
}

/* --- the notifier --- */

struct notification {
    struct notifier_job sent;
    struct kernel_job *job;
};

static void notified(struct notifier_job *sent)
{
    struct notification *notification = OWNER(sent, struct notification, sent);
    struct kernel_job *job = notification->job;
    const bool forgotten = sent->error == ENOENT && job->task == KERNEL_DROP;
    job->outcome = !sent->error || forgotten ? KERNEL_DONE
                   : sent->error == EPIPE    ? KERNEL_INTERRUPTED
                                             : KERNEL_FAILED;
    job->size = sent->size;
    free(notification);
    job->done(job);
}

static bool start_job(struct kernel_cache *cache, struct kernel_job *job)
{
    static const enum notifier_task tasks[] = {[KERNEL_DROP] = NOTIFIER_DROP,
                                               [KERNEL_LOOK] = NOTIFIER_LOOK,
                                               [KERNEL_EXPIRE] = NOTIFIER_EXPIRE,
                                               [KERNEL_UNHASH] = NOTIFIER_UNHASH};
    if (notifier_ensure(mount_of(cache)) != 0)
        return false;
    struct notification *notification = allocated(malloc(sizeof *notification));
    *notification = (struct notification){{.task = tasks[job->task],
                                           .lane = job->lane,
                                           .ino = job->ino,
                                           .names = job->names,
                                           .done = notified},
                                          job};
    notifier_run(mount_of(cache)->notifier, &notification->sent);
    return true;
}

static void broken(struct kernel_cache *cache)
{
    char line[MOUNT_PATH_MAX];
    snprintf(line, sizeof line,
             "the page cache of %.900s cannot be kept coherent: was the mount detached, moved or "
             "covered? Changed files must be opened again",
             mount_of(cache)->dir);
    cache->env->ops->log(cache->env, line);
}

bool caches_lookup(struct fuse_req *req, const char *name)
{
    struct mount *mount = fuse_req_userdata(req);
    struct notifier_job *sent = NULL;
    struct fuse_entry_param entry;
    uint64_t timeout = 0;
    if (!mount->notifier || !notifier_lookup(mount->notifier, name, &sent))
        return false;
    const struct fs_attr *target =
        sent ? kernel_look(&mount->cache, OWNER(sent, struct notification, sent)->job, &timeout)
             : NULL;
    if (!target) {
        fuse_reply_err(req, ENOENT);
        return true;
    }
    entry_param(mount, target, &entry);
    INVARIANT(entry.entry_timeout == 0);
    entry.attr_timeout = (double)timeout / 1e9;
    if (fuse_reply_entry(req, &entry) != 0)
        agent_forget(mount->agent, target->ino, 1);
    return true;
}

struct write_back {
    struct kernel_job job;
    struct call *call;
};

static void written_back(struct kernel_job *job)
{
    struct write_back *write_back = OWNER(job, struct write_back, job);
    struct call *call = write_back->call;
    const enum kernel_outcome outcome = job->outcome;
    free(write_back);
    if (outcome == KERNEL_INTERRUPTED)
        caches_write_back(call, call->reply);
    else
        settled_queue(call, call_reply);
}

void caches_write_back(struct call *call, void (*next)(struct call *call))
{
    call->reply = next;
    if (!kernel_may_be_dirty(&call->mount->cache, call->node)) {
        call_reply(call);
        return;
    }
    struct write_back *write_back = allocated(malloc(sizeof *write_back));
    *write_back = (struct write_back){
        {.task = KERNEL_DROP, .ino = call->kernel.nodeid, .done = written_back}, call};
    if (start_job(&call->mount->cache, &write_back->job))
        return;
    free(write_back);
    settled_file(call, call_reply);
}

/* --- threads --- */

static bool thread_has_ended(struct kernel_cache *cache, uint32_t who)
{
    (void)cache;
    return sched_getscheduler((pid_t)who) < 0 && errno == ESRCH;
}

static enum kernel_thread_state thread_state(struct kernel_cache *cache, uint32_t who,
                                             uint64_t *ticks)
{
    char path[64], state = '?';
    (void)cache;
    snprintf(path, sizeof path, "/proc/%u/task/%u/stat", who, who);
    char *text = caller_is_hidden(who) ? NULL : whole_file_read(path, NULL);
    const char *space = text ? strrchr(text, ')') : NULL; /* the name may hold anything */
    for (uint32_t field = STATE_FIELD; space && (space = strchr(space + 1, ' ')); field++) {
        if (field == STATE_FIELD)
            state = space[1];
        if (field == USER_FIELD || field == USER_FIELD + 1)
            *ticks += strtoull(space + 1, NULL, 10);
    }
    free(text);
    if (state == 'R')
        return KERNEL_THREAD_RUNNABLE;
    return strchr("STtZX", state) ? KERNEL_THREAD_AT_REST : KERNEL_THREAD_UNKNOWN;
}

static struct kernel_user user_of(struct kernel_call *call)
{
    caller_identify(OWNER(call, struct call, kernel));
    return (struct kernel_user){.uid = call->request->op.cred.uid,
                                .unprivileged =
                                    caller_lacks(call->who, 1u << CAP_FOWNER | 1u << CAP_CHOWN)};
}

/* --- calls --- */

static void resume(struct kernel_call *held)
{
    call_reply(OWNER(held, struct call, kernel));
}

static void admit(struct kernel_call *held, enum err err)
{
    struct call *call = OWNER(held, struct call, kernel);
    if (err == OK) {
        call_submit(call);
        return;
    }
    call->request.err = err;
    call_reply(call);
}

/* As a call, so that the end of the mount waits for it, and can give it up. */
static void busy(struct kernel_cache *cache, bool begins)
{
    struct mount *mount = mount_of(cache);
    if (begins) {
        mount->calls++;
        return;
    }
    INVARIANT(mount->calls > 0);
    mount->calls--;
    mount_ended_call(mount);
}

static void doubt(struct kernel_cache *cache, uint64_t ino)
{
    ahead_doubt(mount_of(cache)->ahead, ino);
}

static bool varies(struct kernel_cache *cache, uint64_t ino)
{
    return own_version_varies(mount_of(cache), ino);
}

void caches_pass(struct call *call, void (*run)(struct call *call))
{
    call->reply = run;
    if (!kernel_gate(&call->kernel))
        run(call);
}

double caches_name(struct call *call, struct bytes name, const struct fs_attr *attr)
{
    if (attr)
        replay_shown(call->mount, call->kernel.ino, name, attr, true);
    else
        replay_missing(call->mount, call->kernel.ino, name);
    const double seconds = call->mount->options.shared
                               ? (double)kernel_name(&call->kernel, name, attr) / 1e9
                               : FOREVER_S;
    return earlier_name(call, name, attr) ? seconds : 0;
}

/* --- the mount --- */

struct recalling {
    struct mount *mount;
    struct mount_recalled recalled;
};

static void recall_done(void *ctx, const uint64_t *used, uint32_t count)
{
    const struct recalling recalling = *(struct recalling *)ctx;
    free(ctx);
    recalling.mount->recalls--;
    recalling.recalled.done(recalling.recalled.ctx, recalling.recalled.token);
    renew(recalling.mount->renewals, used, count);
    mount_ended_call(recalling.mount);
}

void mount_recall(struct mount *mount, const struct mount_recalled *recalled)
{
    struct recalling *recalling = allocated(malloc(sizeof *recalling));
    *recalling = (struct recalling){mount, *recalled};
    mount->recalls++;
    kernel_recall(&mount->cache, recalled->inos, recalled->count, recall_done, recalling);
}

static void note_inode(void *ctx, uint64_t ino)
{
    struct mount_recalled *all = ctx;
    ((uint64_t *)(uintptr_t)all->inos)[all->count++] = ino;
}

static void nobody_waits(void *ctx, uint64_t token)
{
    (void)ctx;
    (void)token;
}

void mount_recall_all(struct mount *mount)
{
    struct agent_status status;
    agent_status(mount->agent, &status);
    uint64_t *inos = zarray(status.inodes + 1, sizeof *inos);
    struct mount_recalled all = {.inos = inos, .done = nobody_waits};
    note_inode(&all, FS_ROOT_INO);
    agent_each(mount->agent, note_inode, &all);
    mount_recall(mount, &all);
    free(inos);
}

void mount_evict(struct mount *mount, const uint64_t *inos, uint32_t count)
{
    kernel_evict(&mount->cache, inos, count);
}

void mount_cache_pages(struct mount *mount, bool on)
{
    const struct mount_options *options = &mount->options;
    char line[200];
    if (options->editions || options->expire_ms || mount->severed)
        return;
    INVARIANT(!on || options->shared);
    const int error = on && mount->cache.paging != KERNEL_PAGING_ON ? notifier_ensure(mount) : 0;
    mount->cache.paging = on && !error ? KERNEL_PAGING_ON : KERNEL_PAGING_OFF;
    if (!error)
        return;
    snprintf(line, sizeof line, "the page cache stays off: its notifier process cannot start: %s",
             strerror(error));
    mount->env->ops->log(mount->env, line);
}

static uint64_t kernel_clock(const struct kernel_cache *cache)
{
    (void)cache;
    return monotonic_ns();
}

void caches_init(struct mount *mount)
{
    static const struct kernel_ops ops = {
        .clock_ns = kernel_clock,
        .invalidate = invalidate,
        .start_batch = start_batch,
        .start_job = start_job,
        .broken = broken,
        .resume = resume,
        .admit = admit,
        .busy = busy,
        .thread_has_ended = thread_has_ended,
        .thread_state = thread_state,
        .user_of = user_of,
        .doubt = doubt,
        .varies = varies,
        .save_name = saved_names_put,
    };
    const struct mount_options *options = &mount->options;
    struct timespec tick = {0};
    clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
    mount->cache = (struct kernel_cache){.ops = &ops, .env = mount->env, .agent = mount->agent};
    mount->cache.options = (struct kernel_options){.leases = options->leases,
                                                   .forks = options->forks,
                                                   .editions = options->editions != NULL,
                                                   .read_only = options->read_only,
                                                   .expire_ns = options->expire_ms * MS,
                                                   .lease_ns = options->lease_ms * MS,
                                                   .tick_ns = (uint64_t)tick.tv_nsec};
}

void caches_inherit(struct mount *mount, uint64_t until_ns)
{
    const uint64_t now = mount->env->ops->mono_ns(mount->env);
    const uint64_t left = !until_ns ? INHERITED_MS * MS : until_ns > now ? until_ns - now : 0;
    kernel_inherit(&mount->cache, monotonic_ns() + left);
    saved_names_restore(mount);
}

void caches_sever(struct mount *mount)
{
    struct notifier *notifier = mount->notifier;
    INVARIANT(mount->severed);
    kernel_sever(&mount->cache);
    mount->notifier = NULL;
    if (notifier)
        notifier_free(notifier);
}
