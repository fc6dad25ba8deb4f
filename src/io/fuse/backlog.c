/* SPDX-License-Identifier: MIT
 *
 * backlog.c: see backlog.h.
 *
 * Invariants
 *   BL1  Nothing of a parked request has been executed, so EINTR cancels it.
 *   BL2  Parked requests are dispatched in order of arrival. Only those overtake them that
 *        release something, or that need no replica.
 *   BL3  While the backlog is open, the reading of requests is not paused.
 */
#include "io/fuse/backlog.h"

#include <stdlib.h>
#include <sys/uio.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"

struct parked {
    TAILQ_ENTRY(parked) link;
    struct buffer *buffer;
    size_t size;
    uint64_t interrupted_ns; /* 0: it was not */
};

static const struct fuse_in_header *header_of(const struct buffer *buffer)
{
    return (const void *)buffer->data;
}

/* BL2 */
static bool overtakes(const struct mount *mount, const struct fuse_in_header *in)
{
    switch (in->opcode) {
    case FUSE_INTERRUPT:
    case FUSE_FORGET:
    case FUSE_BATCH_FORGET:
    case FUSE_FLUSH:
    case FUSE_RELEASE:
    case FUSE_RELEASEDIR:
    case FUSE_DESTROY:
        return true;
    case FUSE_GETATTR:
    case OPCODE_STATX:
        return place_inode(in->nodeid) == mount->top && mount->root.ino != 0;
    case FUSE_STATFS:
    case FUSE_OPENDIR:
        return place_inode(in->nodeid) == mount->top;
    default:
        return false;
    }
}

bool backlog_takes(struct mount *mount, size_t size)
{
    if (!mount->backlog.open || overtakes(mount, header_of(mount->current)))
        return false;
    INVARIANT(!mount->paused); /* BL3 */
    struct parked *parked = zalloc(sizeof *parked);
    *parked = (struct parked){.buffer = mount->current, .size = size};
    shared_ref(&parked->buffer->shared);
    TAILQ_INSERT_TAIL(&mount->backlog.requests, parked, link);
    return true;
}

static void forget(struct mount *mount, struct parked *parked)
{
    INVARIANT(mount->backlog.open);
    TAILQ_REMOVE(&mount->backlog.requests, parked, link);
    shared_unref(&parked->buffer->shared);
    free(parked);
}

/* BL1 */
static void cancel(struct mount *mount, struct parked *parked)
{
    INVARIANT(parked->interrupted_ns != 0);
    const struct fuse_in_header *in = header_of(parked->buffer);
    const int number = interrupt_unbegun(in->opcode, in->pid, parked->interrupted_ns);
    if (!number)
        return;
    struct fuse_out_header out = {.len = sizeof out, .error = -number, .unique = in->unique};
    wire_writev(mount->fd, &(struct iovec){&out, sizeof out}, 1, mount);
    forget(mount, parked);
}

bool backlog_interrupt(struct mount *mount, uint64_t unique)
{
    struct parked *parked = mount->backlog.open ? TAILQ_FIRST(&mount->backlog.requests) : NULL;
    while (parked && header_of(parked->buffer)->unique != unique)
        parked = TAILQ_NEXT(parked, link);
    if (!parked)
        return false;
    parked->interrupted_ns = uv_hrtime();
    cancel(mount, parked);
    return true;
}

static void dispatch(struct mount *mount, struct parked *parked)
{
    struct buffer *current = mount->current;
    const uint64_t unique = header_of(parked->buffer)->unique;
    const bool interrupted = parked->interrupted_ns != 0;
    mount->current = parked->buffer;
    mount->now_ns = uv_hrtime();
    wire_dispatch(mount, parked->size);
    INVARIANT(mount->current == parked->buffer);
    mount->current = current;
    forget(mount, parked);
    if (interrupted)
        interrupt_request(mount, unique);
}

bool backlog_advance(struct mount *mount, bool stalled)
{
    struct backlog *backlog = &mount->backlog;
    if (mount->paused && (stalled || uv_hrtime() - backlog->paused_ns > INTERRUPT_OVERDUE_NS)) {
        INVARIANT(!backlog->open); /* BL3 */
        backlog->open = true;
        TAILQ_INIT(&backlog->requests);
        mount_resume_reading(mount);
    }
    if (!backlog->open)
        return mount->paused;
    struct parked *next = TAILQ_FIRST(&backlog->requests);
    for (struct parked *parked; (parked = next) && agent_ready(mount->agent);) {
        next = TAILQ_NEXT(parked, link);
        dispatch(mount, parked);
    }
    for (struct parked *parked; (parked = next);) {
        next = TAILQ_NEXT(parked, link);
        if (parked->interrupted_ns)
            cancel(mount, parked);
    }
    backlog->open = !TAILQ_EMPTY(&backlog->requests) || (stalled && !agent_ready(mount->agent));
    agent_on_ready(mount->agent, backlog->open ? interrupts_wake : NULL, mount);
    if (mount->ending.settling)
        mount_settle(mount);
    return backlog->open;
}

void backlog_drop(struct mount *mount)
{
    INVARIANT(mount->severed);
    struct parked *next = mount->backlog.open ? TAILQ_FIRST(&mount->backlog.requests) : NULL;
    for (struct parked *parked; (parked = next);) {
        next = TAILQ_NEXT(parked, link);
        forget(mount, parked);
    }
    mount->backlog.open = false;
}
