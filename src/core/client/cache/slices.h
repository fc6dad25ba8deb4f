/* SPDX-License-Identifier: MIT
 *
 * slices.h: exclusive leases on shared directories, which the client returns unasked. The primary's
 * half is replica/clients/time_slices.c.
 */
#ifndef PACTFS_CLIENT_CACHE_SLICES_H
#define PACTFS_CLIENT_CACHE_SLICES_H

#include "core/env/env.h"

#define SLICES_MAX 4u

struct message_lease;
struct remote;

struct slice {
    struct env_timer timer;
    struct remote *remote;
    uint64_t ino; /* 0: the place is free */
    uint64_t recall, epoch;
    uint32_t from;
    uint64_t ends_ns;
    uint64_t order; /* of the client's last request when the timer was started */
};

/* A reply of `from` has brought one: lease->prefetch->recall. */
void slice_begin(struct remote *remote, uint32_t from, const struct message_lease *lease);
/* The lease on this inode is being returned anyway; 0: all are. */
void slices_cancel(struct remote *remote, uint64_t ino);

#endif
