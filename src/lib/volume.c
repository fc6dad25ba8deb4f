/* SPDX-License-Identifier: MIT
 *
 * volume.c: a volume in reach, to whose thread calls are handed over.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "lib/private.h"

#define TICK_MS 100u
#define LOOK_MS 10u  /* whether transactions have ended, */
#define LOOKS   200u /* as often before volumes that do not answer are given up */

/* --- calls in and out --- */

static void append(struct pactfs_call ***last, struct pactfs_call *call)
{
    call->next = NULL;
    **last = call;
    *last = &call->next;
}

static struct pactfs_call *take(struct pactfs_call **first, struct pactfs_call ***last)
{
    struct pactfs_call *call = *first;
    if (call && !(*first = call->next))
        *last = first;
    return call;
}

static void hand_over(struct pactfs *volume, struct pactfs_call *calls, size_t count, sem_t *waiter)
{
    struct world *world = volume->world;
    pthread_mutex_lock(&world->lock);
    for (size_t i = 0; i < count; i++) {
        calls[i].waiter = waiter;
        append(&volume->submitted_last, &calls[i]);
    }
    uv_async_send(&world->wake);
    pthread_mutex_unlock(&world->lock);
}

static void wait_for(sem_t *event)
{
    while (sem_wait(event) != 0)
        ; /* a signal */
}

int64_t pactfs_do_all(struct pactfs *volume, struct pactfs_call *calls, size_t count)
{
    int64_t result = 0;
    sem_t done;
    sem_init(&done, 0, 0);
    hand_over(volume, calls, count, &done);
    for (size_t i = 0; i < count; i++)
        wait_for(&done);
    sem_destroy(&done);
    for (size_t i = 0; i < count && result == 0; i++)
        result = calls[i].result < 0 ? calls[i].result : 0;
    return result;
}

int64_t pactfs_do(struct pactfs *volume, struct pactfs_call *call)
{
    (void)pactfs_do_all(volume, call, 1);
    return call->result;
}

void pactfs_submit(struct pactfs *volume, struct pactfs_call *call)
{
    hand_over(volume, call, 1, NULL);
}

int pactfs_fd(const struct pactfs *volume)
{
    return volume->event;
}

struct pactfs_call *pactfs_next(struct pactfs *volume)
{
    uint64_t one;
    pthread_mutex_lock(&volume->world->lock);
    struct pactfs_call *call = take(&volume->completed, &volume->completed_last);
    if (call)
        INVARIANT(read(volume->event, &one, sizeof one) == sizeof one);
    pthread_mutex_unlock(&volume->world->lock);
    return call;
}

void call_ended(struct pactfs *volume, struct pactfs_call *call)
{
    const uint64_t one = 1;
    if (call->waiter) {
        sem_post(call->waiter); /* the call may be gone from now on */
        return;
    }
    pthread_mutex_lock(&volume->world->lock);
    append(&volume->completed_last, call);
    INVARIANT(write(volume->event, &one, sizeof one) == sizeof one);
    pthread_mutex_unlock(&volume->world->lock);
}

/* --- the end --- */

static void closed(uv_handle_t *handle)
{
    struct pactfs *volume = handle->data;
    if (--volume->handles > 0)
        return;
    world_remove(volume);
    sem_post(&volume->closed); /* it may be gone from now on */
}

static void close_handles(uv_timer_t *timer)
{
    struct pactfs *volume = timer->data;
    uv_close((uv_handle_t *)&volume->tick, closed);
    uv_close((uv_handle_t *)&volume->later, closed);
}

static void let_loose(void *ctx)
{
    struct pactfs *volume = ctx;
    uv_timer_start(&volume->later, close_handles, 0, 0);
}

/* From the loop, not from inside the end of a request. */
static void let_go(uv_timer_t *timer)
{
    struct pactfs *volume = timer->data;
    if (txns_end(volume)) {
        uv_timer_stop(timer);
        for (struct pactfs_file *file = volume->files, *next; file; file = next) {
            next = file->next;
            file_free(file); /* a watch needs the session */
        }
        connection_close(&volume->connection, let_loose, volume);
    } else if (++volume->looks > LOOKS) {
        txns_give_up(volume);
    }
}

static void written_back(struct request *request)
{
    struct pactfs *volume = request->ctx;
    request_free(request);
    uv_timer_start(&volume->later, let_go, 0, LOOK_MS);
}

static void end(struct pactfs *volume)
{
    struct request *last = &volume->last;
    struct remote *remote = volume->connection.stack.remote;
    if (volume->ended)
        return;
    volume->ended = true;
    request_begin(last);
    last->done = written_back;
    last->ctx = volume;
    if (!remote || remote_executor(remote)->ops->sync(remote_executor(remote), last))
        written_back(last);
}

/* --- the loop --- */

static void open_here(struct pactfs *volume);

void volume_serve(struct pactfs *volume)
{
    struct pactfs_call *call;
    if (!volume->opened)
        open_here(volume);
    for (;;) {
        pthread_mutex_lock(&volume->world->lock);
        call = take(&volume->submitted, &volume->submitted_last);
        bool closing = volume->closing;
        pthread_mutex_unlock(&volume->world->lock);
        if (!call && closing)
            end(volume);
        if (!call)
            return;
        job_begin(volume, call);
    }
}

static void on_tick(uv_timer_t *timer)
{
    struct pactfs *volume = timer->data;
    uint64_t now = volume->connection.env->ops->mono_ns(volume->connection.env);
    if (volume->ended)
        return;
    location_tick(&volume->connection, now);
    if (volume->connection.stack.remote)
        connection_tick(&volume->connection, now);
}

/* Which of these inodes are open here? */
static uint32_t holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct pactfs *volume = ctx;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct pactfs_file *file = volume->files;
        while (file && file->ino != inos[i])
            file = file->next;
        if (file)
            inos[kept++] = inos[i];
    }
    return kept;
}

static void forked(void *ctx)
{
    for (struct pactfs_file *file = ((struct pactfs *)ctx)->files; file; file = file->next)
        file->stale = true;
}

static void references(void *ctx, struct range_set *inodes)
{
    const struct pactfs *volume = ctx;
    for (const struct pactfs_file *file = volume->files; file; file = file->next)
        range_set_cover(inodes, file->ino);
}

static void started(void *ctx, enum err err)
{
    struct pactfs *volume = ctx;
    volume->error = -err_errno(err);
    volume->ready = err == OK;
    if (err != OK)
        end(volume);
    sem_post(&volume->started);
}

static void open_here(struct pactfs *volume)
{
    uv_loop_t *loop = &volume->world->loop;
    volume->opened = true;
    INVARIANT(uv_timer_init(loop, &volume->tick) == 0);
    INVARIANT(uv_timer_init(loop, &volume->later) == 0);
    volume->handles = 2;
    volume->tick.data = volume->later.data = volume;
    INVARIANT(uv_timer_start(&volume->tick, on_tick, TICK_MS, TICK_MS) == 0);
    enum err err = connection_open(&volume->connection);
    err = err ? err : connection_begin(&volume->connection);
    if (err != OK)
        started(volume, err);
}

/* --- beginning and ending, from outside --- */

static void free_all(struct pactfs *volume)
{
    jobs_free(volume);
    connection_free(&volume->connection);
    close(volume->event);
    sem_destroy(&volume->started);
    sem_destroy(&volume->closed);
    free((void *)(uintptr_t)volume->connection.home);
    free(volume->groups);
    free(volume);
}

/* What root may do, nobody needs to judge; and only then the agent may answer by itself. */
static void take_user(struct pactfs *volume)
{
    bool root = geteuid() == 0;
    int count = getgroups(0, NULL);
    volume->groups = allocated(calloc((size_t)(count > 0 ? count : 0) + 1, sizeof *volume->groups));
    count = getgroups(count > 0 ? count : 0, volume->groups);
    volume->cred = (struct fs_cred){.uid = geteuid(),
                                    .gid = getegid(),
                                    .groups = volume->groups,
                                    .group_count = count > 0 ? (uint32_t)count : 0,
                                    .checked = root,
                                    .cap_fsetid = root,
                                    .restricted = volume->connection.restricted};
}

static struct pactfs *make(const char *home, const char *name)
{
    struct pactfs *volume = zalloc(sizeof *volume);
    volume->event = eventfd(0, EFD_CLOEXEC | EFD_SEMAPHORE | EFD_NONBLOCK);
    INVARIANT(volume->event >= 0);
    sem_init(&volume->started, 0, 0);
    sem_init(&volume->closed, 0, 0);
    volume->submitted_last = &volume->submitted;
    volume->completed_last = &volume->completed;
    take_user(volume);
    volume->connection.home = realpath(home, NULL);
    if (!volume->connection.home)
        volume->connection.home = strdup(home);
    volume->connection.quiet = true;
    volume->connection.ready = started;
    volume->connection.events = (struct remote_options){
        .holds = holds, .references = references, .forked = forked, .ctx = volume};
    snprintf(volume->connection.volume, sizeof volume->connection.volume, "%s", name);
    return volume;
}

/* It is about to end, on its thread. */
static void leave(struct pactfs *volume)
{
    struct world *world = volume->world;
    wait_for(&volume->closed);
    if (volume->alone)
        world_free(world);
    free_all(volume);
}

/* `first`: whose thread it shares, or NULL. */
static int connect_to(struct pactfs *first, const char *home, const char *name, struct pactfs **out,
                      char *why)
{
    struct pactfs *volume = make(home, name);
    if (first)
        world_add(first->world, volume);
    else
        world_new(volume);
    wait_for(&volume->started);
    int error = volume->error;
    if (error) {
        if (why)
            snprintf(why, PACTFS_TEXT_MAX, "%s", volume->connection.error.text);
        leave(volume);
        return error;
    }
    *out = volume;
    return 0;
}

int pactfs_connect(const char *home, const char *name, struct pactfs **out, char *why)
{
    return connect_to(NULL, home, name, out, why);
}

int pactfs_connect_beside(struct pactfs *first, const char *name, struct pactfs **out, char *why)
{
    return connect_to(first, first->connection.home, name, out, why);
}

void pactfs_disconnect(struct pactfs *volume)
{
    if (!volume)
        return;
    pthread_mutex_lock(&volume->world->lock);
    volume->closing = true;
    uv_async_send(&volume->world->wake);
    pthread_mutex_unlock(&volume->world->lock);
    leave(volume);
}
