/* SPDX-License-Identifier: MIT
 *
 * wakeup.c: see wakeup.h.
 */
#include "io/uv/wakeup.h"

#include <pthread.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/env/env.h"

/* Those of one loop. */
struct wakeups {
    uv_async_t async;
    LIST_ENTRY(wakeups) link;
    size_t count;
    pthread_mutex_t mutex; /* for all below, and each wake-up's due_in and link */
    TAILQ_HEAD(, wakeup) due;
    uint64_t round;
};

static pthread_mutex_t loops_mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, wakeups) loops;

/* With the mutex held. */
static void withdraw(struct wakeup *wakeup)
{
    if (wakeup->due_in)
        TAILQ_REMOVE(&wakeup->all->due, wakeup, link);
    wakeup->due_in = 0;
}

/* One at a time, because each may close others. */
static void woken(uv_async_t *async)
{
    struct wakeups *all = OWNER(async, struct wakeups, async);
    pthread_mutex_lock(&all->mutex);
    all->round++;
    for (struct wakeup *first; (first = TAILQ_FIRST(&all->due)) && first->due_in < all->round;) {
        withdraw(first);
        pthread_mutex_unlock(&all->mutex);
        first->run(first);
        pthread_mutex_lock(&all->mutex);
    }
    pthread_mutex_unlock(&all->mutex);
}

void wakeup_send(struct wakeup *wakeup)
{
    struct wakeups *all = wakeup->all;
    pthread_mutex_lock(&all->mutex);
    const bool is_new = !wakeup->due_in;
    if (is_new) {
        wakeup->due_in = all->round;
        TAILQ_INSERT_TAIL(&all->due, wakeup, link);
    }
    pthread_mutex_unlock(&all->mutex);
    if (is_new)
        uv_async_send(&all->async);
}

/* --- beginning and end --- */

static struct wakeups *wakeups_of(uv_loop_t *loop)
{
    pthread_mutex_lock(&loops_mutex);
    struct wakeups *all = LIST_FIRST(&loops);
    while (all && all->async.loop != loop)
        all = LIST_NEXT(all, link);
    if (!all) {
        all = zalloc(sizeof *all);
        all->round = 1;
        TAILQ_INIT(&all->due);
        pthread_mutex_init(&all->mutex, NULL);
        INVARIANT(uv_async_init(loop, &all->async, woken) == 0);
        LIST_INSERT_HEAD(&loops, all, link);
    }
    pthread_mutex_unlock(&loops_mutex);
    return all;
}

void wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, void (*run)(struct wakeup *wakeup))
{
    *wakeup = (struct wakeup){.all = wakeups_of(loop), .run = run};
    wakeup->all->count++;
    INVARIANT(uv_idle_init(loop, &wakeup->handle) == 0);
}

static void all_closed(uv_handle_t *handle)
{
    struct wakeups *all = OWNER(handle, struct wakeups, async);
    pthread_mutex_destroy(&all->mutex);
    free(all);
}

static void one_closed(uv_handle_t *handle)
{
    struct wakeup *wakeup = OWNER(handle, struct wakeup, handle);
    wakeup->closed(wakeup);
}

void wakeup_close(struct wakeup *wakeup, void (*closed)(struct wakeup *wakeup))
{
    struct wakeups *all = wakeup->all;
    pthread_mutex_lock(&all->mutex);
    withdraw(wakeup);
    pthread_mutex_unlock(&all->mutex);
    wakeup->closed = closed;
    uv_close((uv_handle_t *)&wakeup->handle, one_closed);
    if (--all->count)
        return;
    pthread_mutex_lock(&loops_mutex);
    LIST_REMOVE(all, link);
    pthread_mutex_unlock(&loops_mutex);
    uv_close((uv_handle_t *)&all->async, all_closed);
}
