/* SPDX-License-Identifier: MIT
 *
 * mailbox.c: see mailbox.h.
 */
#include "io/uv/mailbox.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/env/env.h"
#include "io/uv/wakeup.h"

struct mailbox {
    struct wakeup wake;
    void (*closed)(void *ctx);
    void *ctx;
    pthread_mutex_t mutex; /* for all below */
    pthread_cond_t posted;
    struct loop_tasks tasks;
    size_t count, bytes;
};

/* NULL: there is none. */
static struct loop_task *take(struct mailbox *box, bool wait)
{
    pthread_mutex_lock(&box->mutex);
    while (wait && !box->count)
        pthread_cond_wait(&box->posted, &box->mutex);
    struct loop_task *task = STAILQ_FIRST(&box->tasks);
    if (task) {
        INVARIANT(box->count > 0 && box->bytes >= task->bytes);
        STAILQ_REMOVE_HEAD(&box->tasks, link);
        box->count--;
        box->bytes -= task->bytes;
    }
    pthread_mutex_unlock(&box->mutex);
    return task;
}

/* One at a time, because a task may drain too. A quick sender cannot keep the loop here. */
void mailbox_drain(struct mailbox *box)
{
    pthread_mutex_lock(&box->mutex);
    size_t count = box->count;
    pthread_mutex_unlock(&box->mutex);
    for (struct loop_task *task; count-- > 0 && (task = take(box, false));)
        task->run(task);
}

void mailbox_run_next(struct mailbox *box)
{
    struct loop_task *task = take(box, true);
    task->run(task);
}

/* Wakes the loop with the mutex held: the task may close the mailbox. */
void mailbox_post(struct mailbox *box, struct loop_task *task)
{
    INVARIANT(task->run);
    pthread_mutex_lock(&box->mutex);
    STAILQ_INSERT_TAIL(&box->tasks, task, link);
    box->count++;
    box->bytes += task->bytes;
    pthread_cond_signal(&box->posted);
    wakeup_send(&box->wake);
    pthread_mutex_unlock(&box->mutex);
}

size_t mailbox_bytes(struct mailbox *box)
{
    pthread_mutex_lock(&box->mutex);
    size_t bytes = box->bytes;
    pthread_mutex_unlock(&box->mutex);
    return bytes;
}

/* --- calls --- */

struct blocking_call {
    struct loop_task task;
    void (*run)(void *ctx);
    void *ctx;
    sem_t returned;
};

static void run_call(struct loop_task *task)
{
    struct blocking_call *call = OWNER(task, struct blocking_call, task);
    call->run(call->ctx);
    sem_post(&call->returned);
}

void mailbox_call(struct mailbox *box, void (*run)(void *ctx), void *ctx)
{
    struct blocking_call call = {.task.run = run_call, .run = run, .ctx = ctx};
    INVARIANT(sem_init(&call.returned, 0, 0) == 0);
    mailbox_post(box, &call.task);
    while (sem_wait(&call.returned) != 0)
        INVARIANT(errno == EINTR);
    sem_destroy(&call.returned);
}

/* --- beginning and end --- */

static void woken(struct wakeup *wake)
{
    mailbox_drain(OWNER(wake, struct mailbox, wake));
}

struct mailbox *mailbox_new(uv_loop_t *loop)
{
    struct mailbox *box = zalloc(sizeof *box);
    STAILQ_INIT(&box->tasks);
    pthread_mutex_init(&box->mutex, NULL);
    pthread_cond_init(&box->posted, NULL);
    wakeup_open(&box->wake, loop, woken);
    return box;
}

static void wake_closed(struct wakeup *wake)
{
    struct mailbox *box = OWNER(wake, struct mailbox, wake);
    void (*closed)(void *ctx) = box->closed;
    void *ctx = box->ctx;
    pthread_mutex_destroy(&box->mutex);
    pthread_cond_destroy(&box->posted);
    free(box);
    if (closed)
        closed(ctx);
}

void mailbox_close(struct mailbox *box, void (*closed)(void *ctx), void *ctx)
{
    INVARIANT(!take(box, false)); /* MB1 */
    box->closed = closed;
    box->ctx = ctx;
    wakeup_close(&box->wake, wake_closed);
}
