/* SPDX-License-Identifier: MIT
 *
 * fills.c: READs that fill the page cache, and end early because the file has become shorter.
 *
 * Linux pads such a reply with zeros, and a reader copies them up to the size that the kernel has.
 * The kernel takes the smaller size from the reply only if no truncation is under way and nothing
 * has invalidated the inode since it asked, which is just what a rewrite does. So the reply waits,
 * with its pages locked, while the notifier repeats two jobs:
 *
 *   peek    a LOOKUP whose reply is made void, which only tells the kernel's size
 *   shrink  a LOOKUP that gives the kernel the smaller size, and then waits for the locked pages
 *
 * Invariants
 *   FI1  A short fill of another version than the one whose size the kernel has is released only
 *        when a later peek has found no larger size there, or after BOUND_NS.
 *   FI2  A peek counts only if no round can still give the kernel an older size. A round that
 *        begins later has to drop the locked pages first.
 *   FI3  The kernel takes no size from the notifier during an own truncation, so the reply to that
 *        is not held meanwhile.
 *   FI4  Any number of the notifier's other jobs may wait for the locked pages, so peeks and
 *        shrinks each have a lane of their own. The bound does not depend on the notifier.
 */
#include "core/client/kernel/rounds.h"

#define BOUND_NS    UINT64_C(1000000000)
#define PAUSE_NS    UINT64_C(1000000)
#define PAUSE_TWICE 4u /* times at most: a peek makes a shrink void that has not been applied */

static void peek(struct cached_file *file);

static const struct fs_attr *smallest(const struct kernel_call *call, const struct fs_attr *found)
{
    for (; call; call = call->next)
        if (!found || call->request->result.attr.size < found->size)
            found = &call->request->result.attr;
    return found;
}

static const struct fs_attr *smallest_held(const struct short_fills *fills)
{
    return smallest(fills->held.waiting, smallest(fills->held.noted, NULL));
}

static void end_work(struct cached_file *file)
{
    struct kernel_cache *cache = file->cache;
    INVARIANT(file->fills.work > 0);
    file->fills.work--;
    if (file->fills.work == 0)
        round_begin(file); /* for the size that stays; it may free the file */
    cache->ops->busy(cache, false);
}

static void begin_work(struct cached_file *file)
{
    file->fills.work++;
    file->cache->ops->busy(file->cache, true);
}

/* --- shrink --- */

static const struct fs_attr *shrink_target(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, fills.shrink);
    const struct fs_attr *target = smallest_held(&file->fills);
    if (!target || target->size >= file->fills.kernel_size)
        return NULL;
    file->sized = false;
    return target;
}

static void shrunk(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, fills.shrink);
    job->done = NULL;
    end_work(file);
}

static void shrink(struct cached_file *file)
{
    struct kernel_job *job = &file->fills.shrink;
    if (job->done)
        return;
    *job = (struct kernel_job){.task = KERNEL_LOOK,
                               .lane = KERNEL_LANE_SHRINK,
                               .ino = file->ino,
                               .target = shrink_target,
                               .done = shrunk};
    begin_work(file);
    if (!file->cache->ops->start_job(file->cache, job))
        shrunk(job);
}

/* --- peek --- */

/* Releases the noted fills that reach `size`. */
static void release_fills(struct short_fills *fills, uint64_t size)
{
    struct kernel_call *calls = fills->held.noted;
    fills->held.noted = NULL;
    for (struct kernel_call *call; (call = calls);) {
        calls = call->next;
        if (call->request->result.attr.size >= size) {
            call->cache->ops->resume(call);
            continue;
        }
        call->next = fills->held.waiting;
        fills->held.waiting = call;
    }
}

static void bound_passed(struct env_timer *timer)
{
    struct cached_file *file = OWNER(timer, struct cached_file, fills.bound);
    file->cache->env->ops->timer_stop(file->cache->env, timer);
    held_note(&file->fills.held);
    release_fills(&file->fills, 0);
}

static void stop_peeking(struct cached_file *file)
{
    file->cache->env->ops->timer_stop(file->cache->env, &file->fills.bound);
    file->fills.peeking = false;
    end_work(file);
}

static void pause_over(struct env_timer *timer)
{
    struct cached_file *file = OWNER(timer, struct cached_file, fills.pause);
    file->cache->env->ops->timer_stop(file->cache->env, timer);
    if (smallest_held(&file->fills))
        peek(file);
    else
        stop_peeking(file);
}

static void peeked(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, fills.peek);
    struct short_fills *fills = &file->fills;
    struct env *env = file->cache->env;
    if (job->outcome == KERNEL_FAILED) {
        release_fills(fills, 0);
    } else if (job->outcome == KERNEL_DONE && fills->peek_counts) {
        fills->kernel_size = job->size;
        release_fills(fills, job->size); /* FI1 */
    }
    const struct fs_attr *target = smallest_held(fills);
    if (!target) {
        stop_peeking(file);
        return;
    }
    if (target->size < fills->kernel_size) {
        shrink(file);
        round_release_truncations(file, fills->kernel_size); /* FI3 */
    }
    fills->pause.fire = pause_over;
    env->ops->timer_start(env, &fills->pause, PAUSE_NS << fills->doubled);
    fills->doubled += fills->doubled < PAUSE_TWICE;
}

static const struct fs_attr *peek_target(struct kernel_job *job)
{
    struct cached_file *file = OWNER(job, struct cached_file, fills.peek);
    file->fills.peek_counts = file->phase != ROUND_FETCHING &&
                              (file->phase != ROUND_SIZING || file->job.looked); /* FI2 */
    file->cache->ops->invalidate(file->cache, (struct kernel_invalidation){.ino = file->ino});
    return smallest_held(&file->fills);
}

static void peek(struct cached_file *file)
{
    struct kernel_job *job = &file->fills.peek;
    held_note(&file->fills.held);
    INVARIANT(file->fills.held.noted != NULL);
    *job = (struct kernel_job){.task = KERNEL_LOOK,
                               .lane = KERNEL_LANE_PEEK,
                               .ino = file->ino,
                               .target = peek_target,
                               .done = peeked,
                               .outcome = KERNEL_FAILED};
    if (!file->cache->ops->start_job(file->cache, job))
        peeked(job);
}

void fills_hold(struct cached_file *file, struct kernel_call *call)
{
    struct short_fills *fills = &file->fills;
    struct env *env = file->cache->env;
    if (!smallest_held(fills)) {
        fills->bound.fire = bound_passed;
        env->ops->timer_start(env, &fills->bound, BOUND_NS);
    }
    call->next = fills->held.waiting;
    fills->held.waiting = call;
    if (fills->peeking)
        return;
    fills->peeking = true;
    fills->kernel_size = fills->doubled = 0;
    begin_work(file);
    peek(file);
}
