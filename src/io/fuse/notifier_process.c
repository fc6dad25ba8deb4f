/* SPDX-License-Identifier: MIT
 *
 * notifier_process.c: see notifier_process.h.
 *
 * Invariants
 *   NP1  The process holds its end of the channel, a clone of the device and the lifeline alone.
 *   NP2  It reads requests only after channel and lifeline have closed. It ends with its workers.
 */
#include "io/fuse/notifier_process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "io/fuse/helper.h"
#include "io/fuse/notifier.h"
#include "io/fuse/private.h"
#include "io/os/process.h"

#define DRAIN_MS 5
#define TITLE    "pactfs-notifier"

struct process {
    int channel, device, lifeline;
    const struct entrance *entrance;
    const char *secret;
    atomic_uint workers;
};

/* The first walk makes the kernel take the attributes; the second gets ENOENT, so that the name
 * does not keep the inode in the kernel. */
static int look(const struct process *process, struct entrance *entrance,
                struct notifier_message *job)
{
    char name[NAME_MAX];
    struct statx kernel, gone;
    const int flags = AT_STATX_DONT_SYNC | AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT;
    INVARIANT(job->slot < NOTIFIER_SLOTS);
    snprintf(name, sizeof name, "%s%u", process->secret, job->slot);
    const int dir = entrance_open(entrance);
    if (dir < 0)
        return ENOENT;
    const bool found = statx(dir, name, flags, STATX_SIZE, &kernel) == 0;
    const int error = found ? 0 : errno;
    if (found) {
        job->size = kernel.stx_size;
        (void)statx(dir, name, flags, 0, &gone);
    }
    close(dir);
    return error;
}

/* Waits for the directory's lock. 0 or an errno; ENOENT: the kernel has no such entry. */
static int invalidate_name(int device, uint64_t dir, const char *name, bool expire_only)
{
    const size_t length = strlen(name);
    struct fuse_notify_inval_entry_out body = {
        .parent = dir, .namelen = (uint32_t)length, .flags = expire_only ? FUSE_EXPIRE_ONLY : 0};
    struct fuse_out_header out = {.len = (uint32_t)(sizeof out + sizeof body + length + 1),
                                  .error = FUSE_NOTIFY_INVAL_ENTRY};
    struct iovec iov[3] = {
        {&out, sizeof out}, {&body, sizeof body}, {(void *)(uintptr_t)name, length + 1}};
    return writev(device, iov, 3) < 0 ? errno : 0;
}

static int expire(const struct process *process, const struct notifier_message *job,
                  const char *names)
{
    INVARIANT(job->length > 0 && names[job->length - 1] == 0);
    for (const char *name = names; name < names + job->length; name += strlen(name) + 1) {
        const int error =
            invalidate_name(process->device, job->ino, name, job->task == NOTIFIER_EXPIRE);
        if (error && error != ENOENT)
            return error;
    }
    return 0;
}

static void *work(void *argument)
{
    struct process *process = argument;
    struct entrance entrance = *process->entrance;
    struct notifier_message job;
    char names[NOTIFIER_NAMES_MAX];
    const struct iovec parts[2] = {{&job, sizeof job}, {names, sizeof names}};
    while (readv(process->channel, parts, 2) >= (ssize_t)sizeof job) {
        job.error = job.task == NOTIFIER_DROP   ? wire_invalidate_on(process->device, job.ino, 0)
                    : job.task == NOTIFIER_LOOK ? look(process, &entrance, &job)
                                                : expire(process, &job, names);
        (void)send(process->channel, &job, sizeof job, MSG_NOSIGNAL);
    }
    atomic_fetch_sub(&process->workers, 1);
    return NULL;
}

/* NP2. The kernel ignores the answer to a request that takes none. */
static void refuse_requests(struct process *process)
{
    struct fuse_in_header *request = allocated(malloc(BUFFER_SIZE));
    struct pollfd device = {.fd = process->device, .events = POLLIN};
    while (atomic_load(&process->workers) > 0) {
        if (read(process->device, request, BUFFER_SIZE) >= (ssize_t)sizeof *request) {
            const struct fuse_out_header answer = {
                .len = sizeof answer, .error = -ENOTCONN, .unique = request->unique};
            (void)!write(process->device, &answer, sizeof answer);
        } else {
            (void)poll(&device, errno == EAGAIN ? 1 : 0, DRAIN_MS);
        }
    }
    free(request);
}

static void serve(void *ctx)
{
    struct process *process = ctx;
    process_keep_only((const int[]){process->channel, process->device, process->lifeline},
                      3); /* NP1 */
    for (uint32_t i = 0; i < NOTIFIER_SLOTS; i++) {
        pthread_t thread;
        atomic_fetch_add(&process->workers, 1);
        if (pthread_create(&thread, NULL, work, process) != 0)
            _exit(EXIT_FAILURE);
        pthread_detach(thread);
    }
    struct pollfd channel = {.fd = process->channel}; /* POLLHUP alone */
    while (poll(&channel, 1, -1) < 0)
        ;
    struct pollfd lifeline = {.fd = process->lifeline}; /* the mount's next process replies */
    while (lifeline.fd >= 0 && atomic_load(&process->workers) > 0 &&
           poll(&lifeline, 1, DRAIN_MS) <= 0)
        ;
    refuse_requests(process);
}

static int clone_device(int device, int *clone)
{
    uint32_t original = (uint32_t)device;
    *clone = open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
    if (*clone < 0)
        return errno;
    if (ioctl(*clone, FUSE_DEV_IOC_CLONE, &original) == 0)
        return 0;
    const int error = errno;
    close(*clone);
    return error;
}

int notifier_process_start(int device, int lifeline, const struct entrance *entrance,
                           const char *secret, int *channel)
{
    struct process process = {.lifeline = lifeline, .entrance = entrance, .secret = secret};
    int ends[2];
    int error = clone_device(device, &process.device);
    if (error)
        return error;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        error = errno;
    } else {
        process.channel = ends[1];
        error = helper_fork(TITLE, serve, &process);
        close(ends[1]);
        if (error)
            close(ends[0]);
        else
            *channel = ends[0];
    }
    close(process.device);
    return error;
}
