/* SPDX-License-Identifier: MIT
 *
 * queues.h: threads that copy large requests and replies between the kernel and a mount. The loop
 * is the first queue. It executes every request, so leases and caches stay on one thread.
 *
 * All queues share one descriptor. Cloned ones would take requests from the same list in the
 * kernel, and would abort their requests when the process dies (resume.h).
 *
 * Invariants
 *   FQ1  The loop gets requests in the kernel's order. No queue reads between two calls of
 *        queues_receive, so a request is either with the loop or visible to poll(2).
 *   FQ2  A queue sends only a reply that changes neither the kernel's caches nor the ledger. So its
 *        order among other replies and notifications does not matter.
 *   FQ3  A request and its data stay in their buffers until the reply is sent (RS1). Only the loop
 *        drops references.
 *   FQ4  The loop does not wait for a thread that has not begun its job. A single
 *        program that waits for each reply causes no wake-up.
 */
#ifndef PACTFS_IO_FUSE_QUEUES_H
#define PACTFS_IO_FUSE_QUEUES_H

#include <sys/uio.h>

#include "io/fuse/buffers.h"

#define QUEUES_MOST 8u

struct call;
struct mount;
struct queues;

/* Never NULL. Threads start when they are first needed. */
struct queues *queues_new(void);
/* Before the device is closed, and before the owners of any data are freed. */
void queues_free(struct queues *queues);

/* The result of one read(2). */
struct received {
    struct buffer *buffer; /* with one reference */
    ssize_t size;          /* or -errno */
};
/* Returns the number of results, at least one. Failures come last. */
uint32_t queues_receive(struct mount *mount, struct received out[QUEUES_MOST]);

/* The data of a READ. An owner is NULL for an empty part, or one in the call's buffer. */
struct read_reply {
    struct iovec parts[2];
    struct shared *owners[2];
};
/* Replies to the call, which the caller then ends. */
void queues_reply(struct call *call, const struct read_reply *reply);

#endif
