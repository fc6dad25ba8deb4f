/* SPDX-License-Identifier: MIT
 *
 * losses.h: see losses.c.
 */
#ifndef PACTFS_IO_FUSE_LOSSES_H
#define PACTFS_IO_FUSE_LOSSES_H

#include <stdbool.h>
#include <stdint.h>

#define LOSS_THREADS 256u

struct call;

struct losses {
    uint32_t threads[LOSS_THREADS], count; /* have not been told */
    uint64_t until_ns;
};

/* At the end of an fsync. True, once: its thread has to hear of lost changes. */
bool losses_tell(struct call *call);

#endif
