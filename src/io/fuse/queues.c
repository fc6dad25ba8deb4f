/* SPDX-License-Identifier: MIT
 *
 * queues.c: see queues.h.
 */
#include "io/fuse/queues.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"

#define LARGE_BYTES ((size_t)256 << 10) /* copying them takes longer than waking a thread */

enum job_state { JOB_NONE, JOB_POSTED, JOB_RUNNING, JOB_DONE, JOB_QUIT };

struct job {
    enum { JOB_RECEIVE, JOB_REPLY } kind;
    int device;
    struct received request; /* that is read, or replied to */
    uint64_t unique;
    struct read_reply reply;
};

struct queue {
    pthread_t thread;
    pthread_mutex_t mutex;
    pthread_cond_t changed;
    _Atomic enum job_state state; /* changes under the mutex */
    struct job job;               /* the thread's while it is RUNNING */
};

struct queues {
    struct queue others[QUEUES_MOST - 1];
    uint32_t started, most;
    uint32_t width;  /* of the next round of reads */
    uint32_t reader; /* the thread that got the last large reply */
};

/* --- a queue --- */

static void receive(int device, struct received *request)
{
    const ssize_t size = read(device, request->buffer->data, BUFFER_SIZE);
    request->size = size < 0 ? -errno : size;
}

static size_t length_of(const struct read_reply *reply)
{
    return reply->parts[0].iov_len + reply->parts[1].iov_len;
}

static void send_reply(const struct job *job)
{
    struct fuse_out_header out = {.len = (uint32_t)(sizeof out + length_of(&job->reply)),
                                  .unique = job->unique};
    const struct iovec all[] = {{&out, sizeof out}, job->reply.parts[0], job->reply.parts[1]};
    const ssize_t sent = writev(job->device, all, 3);
    (void)sent; /* it fails only if nobody waits any more */
}

static void set_state(struct queue *queue, enum job_state state)
{
    pthread_mutex_lock(&queue->mutex);
    queue->state = state;
    pthread_mutex_unlock(&queue->mutex);
    pthread_cond_broadcast(&queue->changed);
}

/* False: the thread is to end. */
static bool await_job(struct queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    while (queue->state != JOB_POSTED && queue->state != JOB_QUIT)
        pthread_cond_wait(&queue->changed, &queue->mutex);
    const bool posted = queue->state == JOB_POSTED;
    if (posted)
        queue->state = JOB_RUNNING;
    pthread_mutex_unlock(&queue->mutex);
    return posted;
}

static void *work(void *argument)
{
    struct queue *queue = argument;
    pthread_setname_np(pthread_self(), "pactfs-queue");
    while (await_job(queue)) {
        if (queue->job.kind == JOB_RECEIVE)
            receive(queue->job.device, &queue->job.request);
        else
            send_reply(&queue->job);
        set_state(queue, JOB_DONE);
    }
    return NULL;
}

/* FQ4. False: the job was not begun, and will not be. */
static bool take_back(struct queue *queue)
{
    pthread_mutex_lock(&queue->mutex);
    while (queue->state == JOB_RUNNING)
        pthread_cond_wait(&queue->changed, &queue->mutex);
    const bool done = queue->state == JOB_DONE;
    INVARIANT(done || queue->state == JOB_POSTED);
    queue->state = JOB_NONE;
    pthread_mutex_unlock(&queue->mutex);
    return done;
}

/* FQ3 */
static void end_reply(struct queue *queue)
{
    INVARIANT(queue->job.kind == JOB_REPLY); /* FQ1 */
    if (!take_back(queue))
        send_reply(&queue->job);
    shared_unref(&queue->job.request.buffer->shared);
    shared_unref(queue->job.reply.owners[0]);
    shared_unref(queue->job.reply.owners[1]);
}

/* --- all queues --- */

struct queues *queues_new(void)
{
    struct queues *queues = zalloc(sizeof *queues);
    const uint32_t processors = uv_available_parallelism();
    queues->most = (processors < QUEUES_MOST ? processors : QUEUES_MOST) - 1;
    return queues;
}

void queues_free(struct queues *queues)
{
    for (struct queue *queue = queues->others; queue < queues->others + queues->started; queue++) {
        if (queue->state != JOB_NONE)
            end_reply(queue);
        set_state(queue, JOB_QUIT);
        pthread_join(queue->thread, NULL);
    }
    free(queues);
}

static struct queue *start_queue(struct queues *queues)
{
    struct queue *queue = &queues->others[queues->started];
    sigset_t all, before;
    INVARIANT(queues->started < queues->most);
    pthread_mutex_init(&queue->mutex, NULL);
    pthread_cond_init(&queue->changed, NULL);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const bool started = pthread_create(&queue->thread, NULL, work, queue) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    queues->started += started;
    queues->most = started ? queues->most : queues->started;
    return started ? queue : NULL;
}

static void end_sent_replies(struct queues *queues)
{
    for (uint32_t i = 0; i < queues->started; i++)
        if (queues->others[i].state == JOB_DONE)
            end_reply(&queues->others[i]);
}

/* NULL: all are busy. */
static struct queue *idle_queue(struct queues *queues)
{
    for (uint32_t i = 0; i < queues->started; i++)
        if (queues->others[i].state == JOB_NONE)
            return &queues->others[i];
    return queues->started < queues->most ? start_queue(queues) : NULL;
}

/* --- requests --- */

/* FQ1. The kernel numbers requests as it queues them, and an INTERRUPT follows its request. The
 * reply to a question has our own number, and may be late (settled.h). */
static uint64_t rank_of(const struct received *request)
{
    const struct fuse_in_header *in = (const void *)request->buffer->data;
    if (request->size < (ssize_t)sizeof *in)
        return UINT64_MAX;
    return in->opcode == FUSE_NOTIFY_REPLY ? UINT64_MAX - 1 : in->unique;
}

static void insert_in_order(struct received *list, uint32_t count, struct received request)
{
    INVARIANT(count < QUEUES_MOST);
    for (; count > 0 && rank_of(&list[count - 1]) > rank_of(&request); count--)
        list[count] = list[count - 1];
    list[count] = request;
}

/* FQ4: no reply has been sent yet, so a waiting request is concurrent with these. */
static uint32_t next_width(const struct mount *mount, const struct received *list, uint32_t count)
{
    uint32_t large = 0;
    for (uint32_t i = 0; i < count; i++)
        large += list[i].size >= (ssize_t)LARGE_BYTES;
    return large && mount_has_unread(mount) ? large + 1 : 1;
}

uint32_t queues_receive(struct mount *mount, struct received out[QUEUES_MOST])
{
    struct queues *queues = mount->queues;
    struct queue *helpers[QUEUES_MOST];
    uint32_t helping = 0, count = 1;
    end_sent_replies(queues);
    out[0].buffer = resume_buffer(mount);
    for (; helping + 1 < queues->width && (helpers[helping] = idle_queue(queues)); helping++) {
        helpers[helping]->job = (struct job){
            .kind = JOB_RECEIVE, .device = mount->fd, .request.buffer = resume_buffer(mount)};
        set_state(helpers[helping], JOB_POSTED);
    }
    receive(mount->fd, &out[0]);
    for (uint32_t i = 0; i < helping; i++) {
        if (take_back(helpers[i]))
            insert_in_order(out, count++, helpers[i]->job.request);
        else
            shared_unref(&helpers[i]->job.request.buffer->shared);
    }
    queues->width = next_width(mount, out, count);
    return count;
}

/* --- replies --- */

/* FQ2 */
static bool may_be_late(const struct call *call)
{
    const struct fuse_in_header *in = (const void *)call->buffer->data;
    const struct fuse_read_in *arguments = (const void *)(in + 1);
    struct mount *mount = call->mount;
    if (in->opcode != FUSE_READ || !(arguments->read_flags & FUSE_READ_LOCKOWNER) ||
        !mount->options.shared || mount->severed)
        return false;
    if (mount->resumable.ledger)
        resume_update(mount, NULL, 0);
    return !mount->resumable.ledger || !ledger_has_changes(mount->resumable.ledger);
}

/* NULL: the loop sends it. */
static struct queue *queue_for(const struct call *call, size_t length)
{
    struct queues *queues = call->mount->queues;
    if (length < LARGE_BYTES || !may_be_late(call))
        return NULL;
    const bool concurrent = queues->reader && queues->reader != call->who; /* FQ4 */
    queues->reader = call->who;
    end_sent_replies(queues);
    return concurrent || mount_has_unread(call->mount) ? idle_queue(queues) : NULL;
}

void queues_reply(struct call *call, const struct read_reply *reply)
{
    const struct iovec *parts = reply->parts;
    INVARIANT(call->req && (parts[0].iov_len || !parts[1].iov_len));
    call->mount->status.bytes_read += length_of(reply);
    order_filled(call, parts);
    struct queue *queue = queue_for(call, length_of(reply));
    if (!queue) {
        fuse_reply_iov(call->req, parts, (parts[0].iov_len > 0) + (parts[1].iov_len > 0));
        return;
    }
    queue->job = (struct job){.kind = JOB_REPLY,
                              .device = call->mount->fd,
                              .request.buffer = call->buffer,
                              .unique = call->unique,
                              .reply = *reply};
    shared_ref(&call->buffer->shared); /* FQ3 */
    shared_ref(reply->owners[0]);
    shared_ref(reply->owners[1]);
    fuse_reply_none(call->req);
    set_state(queue, JOB_POSTED);
}
