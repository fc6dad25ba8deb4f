/* SPDX-License-Identifier: MIT
 *
 * notifications.c: the outputs of the state machine (kernel_ops.h) act on the simulated kernel.
 */
#include <stdlib.h>

#include "sim/mount/mount_private.h"

struct notification {
    struct env_timer timer;
    LIST_ENTRY(notification) link; /* while it is blocked */
    struct mount_process *process;
    struct kernel_batch *batch; /* one of these two */
    struct kernel_job *job;
};

static struct mount_process *process_of(struct kernel_cache *cache)
{
    return OWNER(cache, struct mount_process, cache);
}

static void soon(struct notification *notification, void (*fire)(struct env_timer *timer))
{
    struct env *env = &notification->process->env;
    notification->timer.fire = fire;
    env->ops->timer_start(env, &notification->timer, vfs_delay(notification->process->mount));
}

static void report(struct env_timer *timer)
{
    struct notification *notification = OWNER(timer, struct notification, timer);
    if (notification->job)
        notification->job->done(notification->job);
    else
        notification->batch->done(notification->batch);
    free(notification);
}

/* --- invalidations --- */

static void invalidate(struct kernel_cache *cache, struct kernel_invalidation item)
{
    struct mount_process *process = process_of(cache);
    struct vfs_inode *inode = vfs_find(process->mount, item.ino);
    if (!inode || !process->remote)
        return;
    vfs_invalidate(process->mount, inode);
    if (item.listing)
        vfs_drop_pages(process->mount, inode);
}

static void run_batch(struct env_timer *timer)
{
    struct notification *notification = OWNER(timer, struct notification, timer);
    const struct kernel_batch *batch = notification->batch;
    for (uint32_t i = 0; i < batch->count; i++) {
        batch->items[i].unknown = !vfs_find(notification->process->mount, batch->items[i].ino);
        invalidate(&notification->process->cache, batch->items[i]);
    }
    soon(notification, report);
}

static void start_batch(struct kernel_cache *cache, struct kernel_batch *batch)
{
    struct notification *notification = zalloc(sizeof *notification);
    notification->process = process_of(cache);
    notification->batch = batch;
    soon(notification, run_batch);
}

/* --- the notifier --- */

static enum kernel_outcome look(struct mount_process *process, struct kernel_job *job)
{
    struct sim_mount *mount = process->mount;
    uint64_t timeout = 0;
    const struct fs_attr *target = kernel_look(&process->cache, job, &timeout);
    if (!target)
        return KERNEL_FAILED;
    const struct vfs_entry entry = {.inode = vfs_get(mount, target->ino),
                                    .attr = *target,
                                    .attr_until = vfs_now(mount) + timeout};
    entry.inode->lookups++;
    vfs_update(mount, &entry, mount->tick);
    job->size = entry.inode->attr.size;
    vfs_put(mount, entry.inode);
    return KERNEL_DONE;
}

static void revoke_names(struct sim_mount *mount, const struct kernel_job *job)
{
    for (size_t at = 0; at < job->names.len;) {
        const struct bytes name = bytes_from((const char *)job->names.data + at);
        struct vfs_inode *dir = vfs_find(mount, job->ino);
        struct vfs_dentry *dentry = dir ? vfs_dentry(dir, name) : NULL;
        if (dentry && job->task == KERNEL_EXPIRE)
            dentry->until = 0;
        else if (dentry)
            vfs_unhash(mount, dir, name);
        at += name.len + 1;
    }
}

static void run_job(struct env_timer *timer)
{
    struct notification *notification = OWNER(timer, struct notification, timer);
    struct mount_process *process = notification->process;
    struct kernel_job *job = notification->job;
    const struct vfs_inode *inode = vfs_find(process->mount, job->ino);
    if (process->remote && job->names.len && inode && inode->locked) {
        LIST_INSERT_HEAD(&process->blocked, notification, link);
        return;
    }
    job->outcome = KERNEL_DONE;
    if (!process->remote)
        job->outcome = KERNEL_FAILED;
    else if (job->task == KERNEL_DROP)
        invalidate(&process->cache, (struct kernel_invalidation){.ino = job->ino, .listing = true});
    else if (job->task == KERNEL_LOOK)
        job->outcome = look(process, job);
    else
        revoke_names(process->mount, job);
    soon(notification, report);
}

static bool start_job(struct kernel_cache *cache, struct kernel_job *job)
{
    if (!process_of(cache)->remote)
        return false;
    struct notification *notification = zalloc(sizeof *notification);
    notification->process = process_of(cache);
    notification->job = job;
    soon(notification, run_job);
    return true;
}

void notifications_wake(struct mount_process *process)
{
    for (struct notification *first; (first = LIST_FIRST(&process->blocked));) {
        LIST_REMOVE(first, link);
        soon(first, run_job);
    }
}

/* --- the rest of the machine --- */

static void broken(struct kernel_cache *cache)
{
    INVARIANT(!process_of(cache)->remote); /* this notifier fails only with its process */
}

/* sim_mount_kill ends all work itself. */
static void busy(struct kernel_cache *cache, bool begins)
{
    (void)cache;
    (void)begins;
}

static bool thread_has_ended(struct kernel_cache *cache, uint32_t who)
{
    return who > process_of(cache)->mount->options.threads;
}

static enum kernel_thread_state thread_state(struct kernel_cache *cache, uint32_t who,
                                             uint64_t *ticks)
{
    const struct vfs_thread *thread = &process_of(cache)->mount->threads[who - 1];
    (void)ticks;
    return thread->state == VFS_ANSWERED ? KERNEL_THREAD_RUNNABLE : KERNEL_THREAD_AT_REST;
}

static struct kernel_user user_of(struct kernel_call *call)
{
    return (struct kernel_user){.uid = call->uid};
}

static void doubt(struct kernel_cache *cache, uint64_t ino)
{
    INVARIANT(agent_knows(cache->agent, ino));
}

/* No edition and no forked version stays open between two calls. */
static bool varies(struct kernel_cache *cache, uint64_t ino)
{
    (void)cache;
    (void)ino;
    return false;
}

static uint64_t kernel_clock(const struct kernel_cache *cache)
{
    return vfs_now(OWNER(cache->env, struct mount_process, env)->mount);
}

const struct kernel_ops sim_kernel_ops = {
    .clock_ns = kernel_clock,
    .invalidate = invalidate,
    .start_batch = start_batch,
    .start_job = start_job,
    .broken = broken,
    .resume = requests_resume,
    .admit = requests_admit,
    .busy = busy,
    .thread_has_ended = thread_has_ended,
    .thread_state = thread_state,
    .user_of = user_of,
    .doubt = doubt,
    .varies = varies,
    .save_name = process_save_name,
};
