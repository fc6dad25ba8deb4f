/* SPDX-License-Identifier: MIT
 *
 * notifier.c: the mount's side of the notifier; see notifier.h.
 *
 * Invariants
 *   NF1  A job is in the queue or in one slot, until it is done. The channel has room for all
 *        slots, so sending never waits.
 *   NF2  Jobs are in slots only while there is a channel. When it breaks, all jobs fail.
 *   NF3  Only the notifier knows its names, and each is answered with an inode once for each job:
 *        the LOOKUP passes by the permissions of the file's directories.
 */
#include "io/fuse/notifier.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/notifier_process.h"
#include "io/fuse/private.h"

#define COMMON_SLOTS (NOTIFIER_SLOTS - 2)

/* The connection to one process. */
struct channel {
    uv_poll_t poll; /* first */
    int fd;
};

struct notifier {
    uv_loop_t *loop;
    int device, lifeline;
    struct entrance entrance;
    char secret[48];         /* a name is this, and a slot's digit */
    struct channel *channel; /* NULL: there is no process */
    struct notifier_job *slots[NOTIFIER_SLOTS];
    STAILQ_HEAD(jobs, notifier_job) queue;
};

struct notifier *notifier_new(const struct mount *mount)
{
    struct notifier *notifier = zalloc(sizeof *notifier);
    uint64_t random[2];
    const ssize_t got = getrandom(random, sizeof random, 0);
    INVARIANT(got == (ssize_t)sizeof random);
    *notifier = (struct notifier){
        .loop = mount->loop,
        .device = mount->fd,
        .lifeline = mount->options.keeping ? mount->options.keeping->lifeline : -1,
        .entrance = {.major = mount->major, .minor = mount->minor}};
    snprintf(notifier->entrance.path, sizeof notifier->entrance.path, "%s", mount->dir);
    snprintf(notifier->secret, sizeof notifier->secret, ".pactfs-%016" PRIx64 "%016" PRIx64 "-",
             random[0], random[1]);
    STAILQ_INIT(&notifier->queue);
    return notifier;
}

static void free_channel(uv_handle_t *handle)
{
    free(handle);
}

/* NF2. A job's `done` may start another process, and give it jobs. */
static void disconnect(struct notifier *notifier, int error)
{
    struct jobs failed = STAILQ_HEAD_INITIALIZER(failed);
    if (notifier->channel) {
        uv_close((uv_handle_t *)&notifier->channel->poll, free_channel);
        close(notifier->channel->fd);
        notifier->channel = NULL;
    }
    for (uint32_t slot = 0; slot < NOTIFIER_SLOTS; slot++) {
        if (notifier->slots[slot])
            STAILQ_INSERT_TAIL(&failed, notifier->slots[slot], link);
        notifier->slots[slot] = NULL;
    }
    STAILQ_CONCAT(&failed, &notifier->queue);
    for (struct notifier_job *job; (job = STAILQ_FIRST(&failed));) {
        STAILQ_REMOVE_HEAD(&failed, link);
        job->error = error;
        job->done(job);
    }
}

static struct notifier_job *next_for(const struct notifier *notifier, uint32_t slot)
{
    const uint32_t lane = slot < COMMON_SLOTS ? 0 : slot - COMMON_SLOTS + 1;
    struct notifier_job *job = STAILQ_FIRST(&notifier->queue);
    while (job && job->lane != lane)
        job = STAILQ_NEXT(job, link);
    return job;
}

/* NF1. If the process is gone, the channel says so next. */
static void fill_slots(struct notifier *notifier)
{
    INVARIANT(notifier->channel != NULL);
    for (uint32_t slot = 0; slot < NOTIFIER_SLOTS && !STAILQ_EMPTY(&notifier->queue); slot++) {
        struct notifier_job *job = notifier->slots[slot] ? NULL : next_for(notifier, slot);
        if (!job)
            continue;
        notifier->slots[slot] = job;
        STAILQ_REMOVE(&notifier->queue, job, notifier_job, link);
        struct notifier_message message = {
            .ino = job->ino, .task = job->task, .slot = slot, .length = (uint32_t)job->names.len};
        struct iovec parts[2] = {{&message, sizeof message},
                                 {(void *)(uintptr_t)job->names.data, job->names.len}};
        const struct msghdr packet = {.msg_iov = parts, .msg_iovlen = 2};
        if (sendmsg(notifier->channel->fd, &packet, MSG_NOSIGNAL) < 0)
            shutdown(notifier->channel->fd, SHUT_RDWR);
    }
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct notifier *notifier = poll->data;
    struct notifier_message result;
    (void)events;
    const ssize_t got = recv(notifier->channel->fd, &result, sizeof result, MSG_DONTWAIT);
    if (got < 0 && errno == EAGAIN && status == 0)
        return;
    if (got != (ssize_t)sizeof result || status != 0) {
        disconnect(notifier, EPIPE);
        return;
    }
    INVARIANT(result.slot < NOTIFIER_SLOTS && notifier->slots[result.slot] != NULL);
    struct notifier_job *job = notifier->slots[result.slot];
    notifier->slots[result.slot] = NULL;
    fill_slots(notifier);
    job->error = result.error;
    job->size = result.size;
    job->done(job);
}

int notifier_start(struct notifier *notifier)
{
    int fd = -1;
    if (notifier->channel)
        return 0;
    const int error = notifier_process_start(notifier->device, notifier->lifeline,
                                             &notifier->entrance, notifier->secret, &fd);
    if (error)
        return error;
    notifier->channel = zalloc(sizeof *notifier->channel);
    notifier->channel->fd = fd;
    int problem = uv_poll_init(notifier->loop, &notifier->channel->poll, fd);
    notifier->channel->poll.data = notifier;
    if (problem == 0)
        problem = uv_poll_start(&notifier->channel->poll, UV_READABLE, readable);
    INVARIANT(problem == 0);
    return 0;
}

int notifier_ensure(struct mount *mount)
{
    if (mount->severed)
        return ECANCELED;
    if (!mount->notifier)
        mount->notifier = notifier_new(mount);
    return notifier_start(mount->notifier);
}

void notifier_run(struct notifier *notifier, struct notifier_job *job)
{
    INVARIANT(job->done != NULL && job->ino != 0 && job->names.len <= NOTIFIER_NAMES_MAX);
    job->looked = false;
    STAILQ_INSERT_TAIL(&notifier->queue, job, link);
    fill_slots(notifier);
}

void notifier_free(struct notifier *notifier)
{
    disconnect(notifier, ECANCELED);
    INVARIANT(notifier->channel == NULL);
    free(notifier);
}

bool notifier_lookup(struct notifier *notifier, const char *name, struct notifier_job **job)
{
    const size_t length = strlen(notifier->secret);
    if (strncmp(name, notifier->secret, length) != 0)
        return false;
    const uint32_t slot = (uint32_t)(name[length] - '0');
    struct notifier_job *running = slot < NOTIFIER_SLOTS ? notifier->slots[slot] : NULL;
    *job = running && running->task == NOTIFIER_LOOK && !running->looked ? running : NULL;
    if (*job)
        running->looked = true; /* NF3 */
    return true;
}
