/* SPDX-License-Identifier: MIT
 *
 * private.h: what the parts of direct I/O share. The invariants are in direct.h.
 */
#ifndef PACTFS_CLIENT_DIRECT_PRIVATE_H
#define PACTFS_CLIENT_DIRECT_PRIVATE_H

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/client.h"
#include "core/chunk/reference.h"
#include "core/client/direct/direct.h"
#include "core/client/remote_private.h"

/* DI6: the bytes under way in one direction. */
struct window {
    struct drain drain;
    uint64_t bytes;
    uint64_t latency_ns; /* the longest of the recent calls */
};

struct direct {
    struct remote *remote;
    struct chunk_client client;
    uint32_t least; /* bytes of a read or a write */
    struct window in, out;
    TAILQ_HEAD(, direct_read) reads;
    TAILQ_HEAD(, direct_write) waiting; /* for a chunk, or for the window */
    LIST_HEAD(, stream) streams;
    uint32_t stream_count;
    uint32_t suspect, strikes; /* the node that failed last; failures in a row */
    uint64_t paused_ns;        /* no write is direct before */
    uint64_t owed, owed_ns;    /* DI5: the number of the oldest change; since when it is awaited */
    uint64_t view, inherited;  /* the last view seen; the last change that was answered before it */
};

static inline uint64_t direct_now(const struct direct *d)
{
    return remote_now(d->remote);
}

static inline uint64_t direct_failover(const struct direct *d)
{
    return d->remote->timing.failover;
}

/* --- direct.c --- */

bool window_has_room(const struct direct *d, const struct window *window);
void window_enter(const struct direct *d, struct window *window, uint64_t bytes);
/* `passed`: the call that has carried them; NULL: it has failed. */
void window_leave(struct direct *d, struct window *window, uint64_t bytes,
                  const struct chunk_call *passed);
uint64_t window_timeout_ns(const struct direct *d, const struct window *window);

/* How long to keep away after so many failures in a row. */
uint64_t direct_backoff_ns(const struct direct *d, uint32_t strikes);
/* DI4. The slot has no read or write of this module any more. */
void direct_fall_back(struct direct *d, struct slot *slot);
/* A packet that the primary does not answer. */
void direct_tell(struct direct *d, const struct chunk_packet *packet, enum err err);

/* --- read.c --- */

/* The reply has references, and the slot no read yet. */
void direct_read_begin(struct direct *d, struct slot *slot, uint32_t from,
                       const struct message *reply);
void direct_read_end(struct direct *d, struct slot *slot);
void direct_reads_go_on(struct direct *d);

/* --- write.c --- */

bool direct_write_suits(const struct direct *d, const struct fs_op *op);
void direct_write_begin(struct direct *d, struct slot *slot);
bool direct_write_is_ready(const struct slot *slot);
void direct_write_encode(struct slot *slot, struct message *request);
/* The primary does not take its reference. */
void direct_write_refused(struct direct *d, struct slot *slot);
void direct_write_end(struct direct *d, struct slot *slot);
void direct_writes_tick(struct direct *d);
/* Of all streams, when no slot has a write. `tells`: the primary gets the chunks back. */
void direct_streams_end(struct direct *d, bool tells);

#endif
