/* SPDX-License-Identifier: MIT
 *
 * strand.c: see strand.h.
 *
 * A turn runs the tasks that wait, then the timers that are due, as a turn of libuv's loop does.
 */
#include "io/uv/strand.h"

#include <bsd/sys/tree.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <time.h>

#include "core/base/assert.h"
#include "io/uv/env_uv.h"
#include "io/uv/read_runs.h"
#include "io/uv/reads.h"
#include "io/uv/thread.h"
#include "io/uv/thread_pool.h"
#include "io/uv/wakeup.h"

#define NEVER       UINT64_MAX
#define NS_PER_S    UINT64_C(1000000000)
#define POSTED_MOST (4u << 20) /* bytes that wait for the main loop */

/* An idle replica has a timer every 50 ms. Those of many strands are rounded up to common moments,
 * so that they share a wake-up, and their messages a packet. */
#define CROWD    64u
#define LONG_NS  UINT64_C(40000000)
#define SLACK_NS UINT64_C(4000000)

static atomic_uint strands; /* of this process */

/* A running timer. */
struct alarm {
    RB_ENTRY(alarm) link;
    uint64_t due_ns, serial; /* by uv_hrtime; in the order of starting */
    bool at_once;
    struct env_timer *timer;
};

static int alarm_order(const struct alarm *a, const struct alarm *b)
{
    if (a->due_ns != b->due_ns)
        return a->due_ns < b->due_ns ? -1 : 1;
    return (a->serial > b->serial) - (a->serial < b->serial);
}

RB_HEAD(alarms, alarm);
RB_GENERATE_INTERNAL(alarms, alarm, link, alarm_order, static __attribute__((unused)))

struct strand {
    struct env env; /* first: env's calls are cast back */
    struct env_ops ops;
    struct env *main;
    struct thread_pool *workers;
    struct read_runs read_runs;
    struct mailbox *to_main;
    struct wakeup wake; /* at home: there are tasks */
    atomic_bool recalled;
    _Atomic uint64_t busy_ns;

    /* The main loop writes these, and only while the thread is idle or waits in a call. */
    bool detached, in_call, has_thread;
    pthread_t thread, main_thread;

    /* the main loop's */
    struct env_timer bell; /* at home: for the first alarm */
    uint64_t bell_ns;
    bool ringing, returning;
    struct loop_task returned;

    /* of whoever runs the strand */
    struct alarms alarms;
    uint64_t serial;
    uint32_t pending; /* jobs and reads */

    pthread_mutex_t mutex; /* for all below */
    pthread_cond_t changed;
    struct loop_tasks tasks;
    size_t count, bytes;
    bool may_run, runs, ends; /* of the thread */
};

/* SR1 */
static struct strand *strand_of(struct env *env)
{
    struct strand *s = (struct strand *)env;
    INVARIANT(pthread_equal(pthread_self(), strand_is_detached(s) ? s->thread : s->main_thread));
    return s;
}

struct env *strand_env(struct strand *strand)
{
    return &strand->env;
}

bool strand_is_detached(const struct strand *strand)
{
    return strand->detached && !strand->in_call;
}

uint64_t strand_busy_ns(const struct strand *strand)
{
    return atomic_load(&strand->busy_ns);
}

/* --- tasks --- */

/* Wakes with the mutex held: after the task has run, the strand may be freed. */
void strand_post(struct strand *s, struct loop_task *task)
{
    INVARIANT(task->run);
    pthread_mutex_lock(&s->mutex);
    STAILQ_INSERT_TAIL(&s->tasks, task, link);
    s->count++;
    s->bytes += task->bytes;
    if (s->may_run)
        pthread_cond_signal(&s->changed);
    else
        wakeup_send(&s->wake);
    pthread_mutex_unlock(&s->mutex);
}

size_t strand_bytes(struct strand *s)
{
    pthread_mutex_lock(&s->mutex);
    size_t bytes = s->bytes;
    pthread_mutex_unlock(&s->mutex);
    return bytes;
}

static size_t count_tasks(struct strand *s)
{
    pthread_mutex_lock(&s->mutex);
    size_t count = s->count;
    pthread_mutex_unlock(&s->mutex);
    return count;
}

static struct loop_task *take_task(struct strand *s)
{
    pthread_mutex_lock(&s->mutex);
    struct loop_task *task = STAILQ_FIRST(&s->tasks);
    INVARIANT(task && s->count > 0 && s->bytes >= task->bytes);
    STAILQ_REMOVE_HEAD(&s->tasks, link);
    s->count--;
    s->bytes -= task->bytes;
    pthread_mutex_unlock(&s->mutex);
    return task;
}

static void run_tasks(struct strand *s)
{
    uint64_t began = uv_hrtime();
    for (size_t left = count_tasks(s); left > 0 && !atomic_load(&s->recalled); left--) {
        struct loop_task *task = take_task(s);
        task->run(task);
    }
    atomic_fetch_add(&s->busy_ns, uv_hrtime() - began);
}

void strand_drain(struct strand *strand)
{
    INVARIANT(!strand->detached);
    run_tasks(strand);
}

static void woken(struct wakeup *wake)
{
    struct strand *s = OWNER(wake, struct strand, wake);
    if (!s->detached)
        run_tasks(s);
}

/* --- timers --- */

/* Only a timer of no time may fire before the main loop has polled again. */
static void set_bell(struct strand *s)
{
    const struct alarm *first = RB_MIN(alarms, &s->alarms);
    INVARIANT(!s->detached);
    if (!first || s->ringing || first->due_ns >= s->bell_ns)
        return;
    uint64_t now = uv_hrtime();
    s->bell_ns = first->due_ns;
    s->main->ops->timer_start(s->main, &s->bell,
                              first->due_ns > now ? first->due_ns - now : !first->at_once);
}

static void timer_stop(struct env *env, struct env_timer *timer)
{
    if (!timer->impl)
        return;
    RB_REMOVE(alarms, &strand_of(env)->alarms, timer->impl);
    free(timer->impl);
    timer->impl = NULL;
}

static uint64_t due_of(uint64_t now, uint64_t after_ns)
{
    if (after_ns >= NEVER - SLACK_NS - now)
        return NEVER;
    const uint64_t due = now + after_ns;
    return after_ns >= LONG_NS && atomic_load(&strands) > CROWD ? due + SLACK_NS - due % SLACK_NS
                                                                : due;
}

static void timer_start(struct env *env, struct env_timer *timer, uint64_t after_ns)
{
    struct strand *s = strand_of(env);
    uint64_t now = uv_hrtime();
    INVARIANT(timer->fire);
    timer_stop(env, timer);
    struct alarm *alarm = timer->impl = allocated(malloc(sizeof *alarm));
    *alarm = (struct alarm){.due_ns = due_of(now, after_ns),
                            .serial = ++s->serial,
                            .at_once = after_ns == 0,
                            .timer = timer};
    RB_INSERT(alarms, &s->alarms, alarm);
    if (!s->detached)
        set_bell(s);
}

/* Those that are started meanwhile wait for the next turn. */
static void fire_timers(struct strand *s)
{
    uint64_t began = uv_hrtime(), serial = s->serial;
    for (const struct alarm *first; (first = RB_MIN(alarms, &s->alarms));) {
        if (first->due_ns > began || first->serial > serial || atomic_load(&s->recalled))
            break;
        struct env_timer *timer = first->timer;
        timer_stop(&s->env, timer);
        timer->fire(timer);
    }
    atomic_fetch_add(&s->busy_ns, uv_hrtime() - began);
}

static void rung(struct env_timer *bell)
{
    struct strand *s = OWNER(bell, struct strand, bell);
    s->bell_ns = NEVER;
    s->ringing = true;
    fire_timers(s);
    s->ringing = false;
    set_bell(s);
}

/* --- jobs and reads --- */

struct completion {
    struct loop_task task;
    struct strand *strand;
    struct env_job *job;
};

static void complete(struct loop_task *task)
{
    struct completion *completion = OWNER(task, struct completion, task);
    struct env_job *job = completion->job;
    INVARIANT(completion->strand->pending > 0);
    completion->strand->pending--;
    free(completion);
    job->impl = NULL;
    job->done(job);
}

static void expect(struct strand *s, struct env_job *job)
{
    struct completion *completion = job->impl = allocated(malloc(sizeof *completion));
    INVARIANT(job->done);
    *completion = (struct completion){.task.run = complete, .strand = s, .job = job};
    s->pending++;
}

/* On any thread. */
static void finished(struct env_job *job)
{
    struct completion *completion = job->impl;
    strand_post(completion->strand, &completion->task);
}

static void submit(struct env *env, struct env_job *job)
{
    struct strand *s = strand_of(env);
    INVARIANT(job->run);
    expect(s, job);
    thread_pool_submit(s->workers, job);
}

static void read_now(struct env_job *job)
{
    struct env_read *read = OWNER(job, struct env_read, job);
    const struct completion *completion = job->impl;
    read->err = completion->strand->ops.file_read(read->file, read->offset, read->buf, read->len,
                                                  &read->got);
}

static void read_done(struct env_job *job)
{
    struct env_read *read = OWNER(job, struct env_read, job);
    read->done(read);
}

/* A read in the main loop's io_uring. The strand may be detached when it ends. */
struct ring_read {
    struct env_read inner;
    struct env_read *read;
};

static void ring_read_done(struct env_read *inner)
{
    struct ring_read *ring = OWNER(inner, struct ring_read, inner);
    struct env_read *read = ring->read;
    struct completion *completion = read->job.impl;
    read->got = inner->got;
    read->err = inner->err;
    free(ring);
    if (completion->strand->detached)
        finished(&read->job);
    else
        complete(&completion->task);
}

static void read_later(struct env *env, struct env_read *read)
{
    struct strand *s = strand_of(env);
    if (read_runs_take(&s->read_runs, env, read))
        return;
    read->job = (struct env_job){.run = read_now, .done = read_done};
    read->got = 0;
    if (s->detached || read->len > READS_RING_MOST) {
        submit(env, &read->job);
        return;
    }
    struct ring_read *ring = allocated(malloc(sizeof *ring));
    *ring = (struct ring_read){.inner = *read, .read = read};
    ring->inner.done = ring_read_done;
    expect(s, &read->job);
    s->main->ops->file_read_later(s->main, &ring->inner);
}

/* From a job. The main env knows how much memory an index may keep. */
static enum err index_open(struct env *env, const char *path, struct env_index **out)
{
    struct env *main = ((struct strand *)env)->main;
    return main->ops->index_open(main, path, out);
}

static enum err dir_space(struct env *env, const char *path, struct env_space *out)
{
    struct env *main = ((struct strand *)env)->main;
    return main->ops->dir_space(main, path, out);
}

/* --- to the main loop --- */

struct main_call {
    struct strand *strand;
    void (*run)(void *ctx);
    void *ctx;
};

static void serve_call(void *ctx)
{
    const struct main_call *call = ctx;
    INVARIANT(call->strand->detached && !call->strand->in_call);
    call->strand->in_call = true;
    call->run(call->ctx);
    call->strand->in_call = false;
}

void strand_call_main(struct strand *s, void (*run)(void *ctx), void *ctx)
{
    if (strand_is_detached(strand_of(&s->env)))
        mailbox_call(s->to_main, serve_call, &(struct main_call){s, run, ctx});
    else
        run(ctx);
}

static void run_task(void *ctx)
{
    struct loop_task *task = ctx;
    task->run(task);
}

void strand_post_main(struct strand *s, struct loop_task *task)
{
    INVARIANT(strand_is_detached(strand_of(&s->env)));
    if (mailbox_bytes(s->to_main) < POSTED_MOST)
        mailbox_post(s->to_main, task);
    else
        mailbox_call(s->to_main, run_task, task);
}

/* --- the thread --- */

/* With the mutex held. False: it has waited, and has to look again. */
static bool has_work(struct strand *s)
{
    const struct alarm *first = s->may_run ? RB_MIN(alarms, &s->alarms) : NULL;
    if (s->may_run && (s->count || (first && first->due_ns <= uv_hrtime())))
        return true;
    if (first) {
        struct timespec due = {(time_t)(first->due_ns / NS_PER_S),
                               (long)(first->due_ns % NS_PER_S)};
        pthread_cond_timedwait(&s->changed, &s->mutex, &due);
    } else {
        pthread_cond_wait(&s->changed, &s->mutex);
    }
    return false;
}

static void *run_thread(void *ctx)
{
    struct strand *s = ctx;
    pthread_mutex_lock(&s->mutex);
    while (!s->ends) {
        if (!has_work(s))
            continue;
        s->runs = true;
        pthread_mutex_unlock(&s->mutex);
        run_tasks(s);
        fire_timers(s);
        pthread_mutex_lock(&s->mutex);
        s->runs = false;
        if (!s->may_run)
            mailbox_post(s->to_main, &s->returned);
    }
    pthread_mutex_unlock(&s->mutex);
    return NULL;
}

void strand_detach(struct strand *s, const char *thread_name)
{
    INVARIANT(!s->ringing && !s->returning);
    if (!s->has_thread)
        s->has_thread = thread_start(&s->thread, thread_name, run_thread, s);
    if (s->detached || !s->has_thread)
        return;
    s->main->ops->timer_stop(s->main, &s->bell);
    s->bell_ns = NEVER;
    s->detached = true;
    pthread_mutex_lock(&s->mutex);
    s->may_run = true;
    pthread_cond_signal(&s->changed);
    pthread_mutex_unlock(&s->mutex);
}

static void returned(struct loop_task *task)
{
    OWNER(task, struct strand, returned)->returning = false;
}

void strand_recall(struct strand *s)
{
    if (!strand_is_detached(s))
        return;
    INVARIANT(!s->returning);
    pthread_mutex_lock(&s->mutex);
    s->may_run = false;
    s->returning = s->runs;
    atomic_store(&s->recalled, true);
    if (s->count)
        wakeup_send(&s->wake);
    pthread_mutex_unlock(&s->mutex);
    while (s->returning) /* SR3 */
        mailbox_run_next(s->to_main);
    mailbox_drain(s->to_main); /* SR4 */
    atomic_store(&s->recalled, false);
    s->detached = false;
    set_bell(s);
}

/* --- beginning and end --- */

struct strand *strand_new(struct env *main, uint32_t workers)
{
    struct strand *s = zalloc(sizeof *s);
    pthread_condattr_t monotonic; /* the clock of uv_hrtime */
    atomic_fetch_add(&strands, 1);
    s->ops = *main->ops;
    s->ops.submit = submit;
    s->ops.timer_start = timer_start;
    s->ops.timer_stop = timer_stop;
    s->ops.file_read_later = read_later;
    s->ops.index_open = index_open;
    s->ops.dir_space = dir_space;
    s->env.ops = &s->ops;
    s->main = main;
    s->main_thread = pthread_self();
    s->workers = thread_pool_new_with(workers, finished);
    s->to_main = mailbox_new(env_uv_loop(main));
    s->bell.fire = rung;
    s->bell_ns = NEVER;
    s->returned.run = returned;
    STAILQ_INIT(&s->tasks);
    pthread_mutex_init(&s->mutex, NULL);
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&s->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    wakeup_open(&s->wake, env_uv_loop(main), woken);
    return s;
}

bool strand_is_idle(struct strand *strand)
{
    INVARIANT(!strand->detached);
    return !strand->pending && !strand->read_runs.first && !count_tasks(strand);
}

static void closed(struct wakeup *wake)
{
    struct strand *s = OWNER(wake, struct strand, wake);
    pthread_mutex_destroy(&s->mutex);
    pthread_cond_destroy(&s->changed);
    free(s);
}

void strand_free(struct strand *s)
{
    INVARIANT(strand_is_idle(s) && !s->ringing);
    atomic_fetch_sub(&strands, 1);
    pthread_mutex_lock(&s->mutex);
    s->ends = true;
    pthread_cond_signal(&s->changed);
    pthread_mutex_unlock(&s->mutex);
    if (s->has_thread)
        pthread_join(s->thread, NULL);
    while (!RB_EMPTY(&s->alarms))
        timer_stop(&s->env, RB_ROOT(&s->alarms)->timer);
    s->main->ops->timer_stop(s->main, &s->bell);
    thread_pool_free(s->workers);
    mailbox_close(s->to_main, NULL, NULL);
    wakeup_close(&s->wake, closed);
}
