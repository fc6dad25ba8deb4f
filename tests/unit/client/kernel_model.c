/* SPDX-License-Identifier: MIT
 *
 * kernel_model.c: time, the way of requests and replies, and the notifier; see kernel_model.h.
 */
#include "kernel_model.h"

#include <stdlib.h>

struct world world;

/* --- time --- */

static uint64_t clock_now(struct env *env)
{
    (void)env;
    return world.now;
}

static void timer_stop(struct env *env, struct env_timer *timer)
{
    (void)env;
    for (uint32_t i = 0; i < world.timer_count; i++)
        if (world.timers[i].timer == timer)
            world.timers[i] = world.timers[--world.timer_count];
}

static void timer_start(struct env *env, struct env_timer *timer, uint64_t after_ns)
{
    timer_stop(env, timer);
    INVARIANT(world.timer_count < TIMERS);
    world.timers[world.timer_count].timer = timer;
    world.timers[world.timer_count++].at = world.now + after_ns + 1;
}

const struct env_ops model_env_ops = {.wall_ns = clock_now,
                                      .mono_ns = clock_now,
                                      .timer_start = timer_start,
                                      .timer_stop = timer_stop};

uint32_t model_below(uint32_t bound)
{
    return chance_below(&world.chance, bound);
}

uint64_t model_delay(void)
{
    return model_below(model_below(10) ? MS / 2 : 40 * MS);
}

void model_after(struct env_timer *timer, uint64_t after_ns, void (*fire)(struct env_timer *timer))
{
    timer->fire = fire;
    timer_start(&world.env, timer, after_ns);
}

void model_run(uint64_t ns)
{
    const uint64_t end = world.now + ns;
    while (world.timer_count) {
        uint32_t first = 0;
        for (uint32_t i = 1; i < world.timer_count; i++)
            if (world.timers[i].at < world.timers[first].at)
                first = i;
        if (world.timers[first].at > end)
            break;
        struct env_timer *timer = world.timers[first].timer;
        world.now = world.timers[first].at;
        timer_stop(&world.env, timer);
        timer->fire(timer);
    }
    world.now = end;
}

void model_require(bool right, const char *wrong)
{
    world.answers++;
    if (!right && !world.wrong)
        world.wrong = wrong;
}

/* --- requests, in the order of io/fuse/call.c --- */

static void run_thread(struct env_timer *timer)
{
    struct model_thread *thread = OWNER(timer, struct model_thread, timer);
    thread->runnable = false;
    thread->next(thread);
}

void model_yield(struct model_thread *thread, void (*next)(struct model_thread *thread))
{
    thread->next = next;
    model_after(&thread->timer, model_delay(), run_thread);
}

static void reply(struct model_thread *thread)
{
    const struct request *request = &thread->request;
    const struct fs_attr *attr = request->err == OK ? &request->result.attr : NULL;
    const enum fs_code code = request->op.code;
    if (code == FS_LOOKUP) {
        kernel_looked(&thread->call);
        if (attr)
            agent_ref(world.cache.agent, attr->ino);
    }
    if (attr && (code == FS_LOOKUP || code == FS_GETATTR || code == FS_SETATTR))
        thread->attr_timeout = kernel_attributes(&thread->call, attr);
    if (code == FS_LOOKUP)
        thread->name_timeout = kernel_name(&thread->call, request->op.name, attr);
    thread->runnable = true;
    model_yield(thread, thread->next);
    kernel_end(&thread->call, true);
}

static void answered(struct request *request)
{
    struct model_thread *thread = OWNER(request, struct model_thread, request);
    kernel_result(&thread->call);
    if (!kernel_hold(&thread->call))
        reply(thread);
}

static void admit(struct kernel_call *call, enum err err)
{
    call->request->err = err;
    if (err != OK) {
        reply(OWNER(call, struct model_thread, call));
        return;
    }
    kernel_begin(call);
    if (agent_execute(world.cache.agent, call->request))
        answered(call->request);
}

static void resume(struct kernel_call *call)
{
    struct model_thread *thread = OWNER(call, struct model_thread, call);
    const bool passes = thread->at_gate;
    thread->at_gate = false;
    if (!passes)
        reply(thread);
    else if (!kernel_delay(call))
        admit(call, OK);
}

static void arrive(struct env_timer *timer)
{
    struct model_thread *thread = OWNER(timer, struct model_thread, timer);
    kernel_heard(&world.cache, thread->call.who);
    thread->at_gate = true;
    if (thread->request.op.code != FS_GETATTR || !kernel_gate(&thread->call))
        resume(&thread->call);
}

void model_ask(struct model_thread *thread, struct fs_op op,
               void (*next)(struct model_thread *thread))
{
    request_end(&thread->request);
    request_begin(&thread->request);
    thread->request.op = op;
    thread->request.done = answered;
    thread->call = (struct kernel_call){.cache = &world.cache,
                                        .request = &thread->request,
                                        .ino = op.ino,
                                        .nodeid = op.ino,
                                        .nodeid2 = op.ino2,
                                        .who = 1 + (uint32_t)(thread - world.threads),
                                        .uid = op.cred.uid,
                                        .cached = thread->cached};
    thread->asked = world.tick;
    thread->next = next;
    model_after(&thread->timer, model_below(MS / 4), arrive);
}

void model_apply(const struct fs_attr *attr, uint64_t timeout, uint64_t asked)
{
    struct model_inode *inode = &world.inodes[attr->ino];
    if (asked < inode->updated || inode->extending) {
        inode->overtaken = inode->overtaken || attr->uid > inode->attr.uid;
        return;
    }
    if (attr->size != inode->attr.size)
        inode->page = 0;
    inode->overtaken =
        attr->uid < world.attrs[attr->ino].uid && (inode->overtaken || attr->uid < inode->attr.uid);
    inode->attr = *attr;
    inode->until = world.now + timeout;
    inode->updated = ++world.tick;
}

/* --- notifications --- */

struct notification {
    struct env_timer timer;
    struct kernel_batch *batch;
    struct kernel_job *job;
    struct fs_attr attr; /* of a KERNEL_LOOK */
    uint64_t asked, timeout;
};

static struct notification *notification_of(struct env_timer *timer)
{
    return OWNER(timer, struct notification, timer);
}

static void invalidate(struct kernel_cache *cache, struct kernel_invalidation item)
{
    struct model_inode *inode = &world.inodes[item.ino];
    (void)cache;
    if (!inode->lookups)
        return;
    inode->until = 0;
    inode->updated = ++world.tick;
    if (item.listing) {
        inode->page = 0;
        inode->listed = false;
    }
}

static void report(struct env_timer *timer)
{
    const struct notification done = *notification_of(timer);
    free(notification_of(timer));
    world.work--;
    if (done.job)
        done.job->done(done.job);
    else
        done.batch->done(done.batch);
}

static void run_batch(struct env_timer *timer)
{
    const struct kernel_batch *batch = notification_of(timer)->batch;
    for (uint32_t i = 0; i < batch->count; i++) {
        batch->items[i].unknown = !world.inodes[batch->items[i].ino].lookups;
        invalidate(&world.cache, batch->items[i]);
    }
    model_after(timer, model_below(MS), report);
}

static void apply_look(struct env_timer *timer)
{
    struct notification *look = notification_of(timer);
    world.inodes[look->attr.ino].lookups++;
    model_apply(&look->attr, look->timeout, look->asked);
    look->job->size = world.inodes[look->attr.ino].attr.size;
    model_after(timer, model_delay(), report);
}

static void run_job(struct env_timer *timer)
{
    struct notification *notification = notification_of(timer);
    struct kernel_job *job = notification->job;
    struct model_inode *inode = &world.inodes[job->ino];
    const struct fs_attr *target = NULL;
    if (world.now < world.notifier_stalls_until ||
        (job->names.len && (inode->locked || inode->sharers))) {
        model_after(timer, MS, run_job);
        return;
    }
    if (job->task == KERNEL_DROP)
        invalidate(&world.cache, (struct kernel_invalidation){.ino = job->ino, .listing = true});
    for (size_t at = 0; at < job->names.len; at += 2)
        inode->names[job->names.data[at] - 'a'].until = 0;
    if (job->task == KERNEL_LOOK)
        target = kernel_look(&world.cache, job, &notification->timeout);
    if (target)
        notification->attr = *target;
    notification->asked = world.tick;
    job->outcome = job->task == KERNEL_LOOK && !target ? KERNEL_FAILED : KERNEL_DONE;
    model_after(timer, model_delay(), target ? apply_look : report);
}

static void start_batch(struct kernel_cache *cache, struct kernel_batch *batch)
{
    struct notification *notification = zalloc(sizeof *notification);
    (void)cache;
    notification->batch = batch;
    world.work++;
    model_after(&notification->timer, model_below(MS), run_batch);
}

static bool start_job(struct kernel_cache *cache, struct kernel_job *job)
{
    struct notification *notification = zalloc(sizeof *notification);
    (void)cache;
    notification->job = job;
    world.work++;
    model_after(&notification->timer, model_delay(), run_job);
    return true;
}

/* --- the rest of the machine --- */

static void busy(struct kernel_cache *cache, bool begins)
{
    (void)cache;
    world.work = begins ? world.work + 1 : world.work - 1;
}

static bool thread_has_ended(struct kernel_cache *cache, uint32_t who)
{
    (void)cache;
    return who > THREADS;
}

static enum kernel_thread_state thread_state(struct kernel_cache *cache, uint32_t who,
                                             uint64_t *ticks)
{
    (void)cache;
    (void)ticks;
    if (who == THREADS)
        return KERNEL_THREAD_UNKNOWN;
    return world.threads[who - 1].runnable ? KERNEL_THREAD_RUNNABLE : KERNEL_THREAD_AT_REST;
}

static struct kernel_user user_of(struct kernel_call *call)
{
    return (struct kernel_user){call->uid, true};
}

static void doubt(struct kernel_cache *cache, uint64_t ino)
{
    INVARIANT(agent_knows(cache->agent, ino));
}

static bool varies(struct kernel_cache *cache, uint64_t ino)
{
    (void)cache;
    (void)ino;
    return false;
}

static uint64_t kernel_clock(const struct kernel_cache *cache)
{
    return clock_now(cache->env);
}

const struct kernel_ops model_kernel_ops = {
    .clock_ns = kernel_clock,
    .invalidate = invalidate,
    .start_batch = start_batch,
    .start_job = start_job,
    .resume = resume,
    .admit = admit,
    .busy = busy,
    .thread_has_ended = thread_has_ended,
    .thread_state = thread_state,
    .user_of = user_of,
    .doubt = doubt,
    .varies = varies,
};
