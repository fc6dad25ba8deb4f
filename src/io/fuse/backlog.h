/* SPDX-License-Identifier: MIT
 *
 * backlog.h: requests that were read while the client had no room for them.
 *
 * A full client normally stops the reading of requests. In a long wait that would also hold back
 * interrupts, close(2) and df(1). So the mount then opens the backlog and reads on. The kernel
 * bounds it: one request for each waiting thread, and BACKGROUND others.
 */
#ifndef PACTFS_IO_FUSE_BACKLOG_H
#define PACTFS_IO_FUSE_BACKLOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

struct mount;

struct backlog {
    bool open;
    uint64_t paused_ns;            /* when the reading of requests was paused last */
    TAILQ_HEAD(, parked) requests; /* oldest first; valid while it is open */
};

/* True if the backlog keeps the request in mount->current, and will dispatch it later. */
bool backlog_takes(struct mount *mount, size_t size);
/* FUSE_INTERRUPT. False: the request is not here. */
bool backlog_interrupt(struct mount *mount, uint64_t unique);
/* Opens the backlog, dispatches what has room, or closes it. True: call it again soon. */
bool backlog_advance(struct mount *mount, bool stalled);
/* The mount is severed: drops all requests without a reply. */
void backlog_drop(struct mount *mount);

#endif
