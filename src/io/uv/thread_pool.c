/* SPDX-License-Identifier: MIT
 *
 * thread_pool.c: see thread_pool.h.
 */
#include "io/uv/thread_pool.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "io/uv/thread.h"
#include "io/uv/turns.h"

#define IDLE_NS UINT64_C(30000000000)

struct jobs {
    struct env_job *first, **last;
    uint32_t count;
};

struct thread_pool {
    uv_async_t finished;
    void (*tell)(struct env_job *job); /* instead of that */
    uv_mutex_t mutex;                  /* for all below */
    uv_cond_t wake;
    struct jobs waiting, done;
    uint32_t threads, idle, most;
    bool freed; /* the last thread destroys it */
};

static void push(struct jobs *jobs, struct env_job *job)
{
    job->next = NULL;
    *(jobs->first ? jobs->last : &jobs->first) = job;
    jobs->last = &job->next;
    jobs->count++;
}

static struct env_job *pop(struct jobs *jobs)
{
    struct env_job *job = jobs->first;
    INVARIANT(job && jobs->count > 0);
    jobs->first = job->next;
    jobs->count--;
    return job;
}

/* With the mutex held. */
static void run_first(struct thread_pool *pool)
{
    struct env_job *job = pop(&pool->waiting);
    uv_mutex_unlock(&pool->mutex);
    job->run(job);
    uv_mutex_lock(&pool->mutex);
    if (pool->tell) {
        pool->tell(job);
        return;
    }
    push(&pool->done, job);
    uv_async_send(&pool->finished);
}

/* With the mutex held. */
static void let_go(struct thread_pool *pool)
{
    bool last = pool->freed && !pool->threads;
    uv_mutex_unlock(&pool->mutex);
    if (!last)
        return;
    uv_mutex_destroy(&pool->mutex);
    uv_cond_destroy(&pool->wake);
    free(pool);
}

static void *work(void *ctx)
{
    struct thread_pool *pool = ctx;
    bool rested = false;
    turns_long();
    uv_mutex_lock(&pool->mutex);
    while (pool->waiting.count || !(rested || pool->freed)) {
        rested = false;
        if (pool->waiting.count) {
            run_first(pool);
            continue;
        }
        pool->idle++;
        rested = uv_cond_timedwait(&pool->wake, &pool->mutex, IDLE_NS) != 0;
        pool->idle--;
    }
    pool->threads--;
    let_go(pool);
    return NULL;
}

static void finished(uv_async_t *async)
{
    struct thread_pool *pool = OWNER(async, struct thread_pool, finished);
    uv_mutex_lock(&pool->mutex);
    struct jobs done = pool->done;
    pool->done = (struct jobs){0};
    uv_mutex_unlock(&pool->mutex);
    while (done.count) {
        struct env_job *job = pop(&done);
        job->done(job);
    }
}

static void start_thread(struct thread_pool *pool)
{
    pthread_t thread;
    if (thread_start(&thread, "worker", work, pool)) {
        pthread_detach(thread);
        pool->threads++;
    }
}

void thread_pool_submit(struct thread_pool *pool, struct env_job *job)
{
    uv_mutex_lock(&pool->mutex);
    push(&pool->waiting, job);
    if (pool->waiting.count > pool->idle && pool->threads < pool->most)
        start_thread(pool);
    if (!pool->threads) /* the system allows no more: better late than never */
        run_first(pool);
    uv_cond_signal(&pool->wake);
    uv_mutex_unlock(&pool->mutex);
}

struct thread_pool *thread_pool_new_with(uint32_t most, void (*tell)(struct env_job *job))
{
    struct thread_pool *pool = zalloc(sizeof *pool);
    pool->most = most;
    pool->tell = tell;
    INVARIANT(most > 0 && uv_mutex_init(&pool->mutex) == 0 && uv_cond_init(&pool->wake) == 0);
    return pool;
}

void thread_pool_free(struct thread_pool *pool)
{
    uv_mutex_lock(&pool->mutex);
    INVARIANT(pool->tell && !pool->waiting.count);
    pool->freed = true;
    uv_cond_broadcast(&pool->wake);
    let_go(pool);
}

struct thread_pool *thread_pool_new(uv_loop_t *loop, uint32_t most)
{
    struct thread_pool *pool = thread_pool_new_with(most, NULL);
    INVARIANT(uv_async_init(loop, &pool->finished, finished) == 0);
    uv_unref((uv_handle_t *)&pool->finished);
    return pool;
}
