/* SPDX-License-Identifier: MIT
 *
 * whence.h: an executor that says with each request by which name its file was found. Replicas ask
 * that of machines that nobody knows (core/fs/reach.c).
 *
 * Law
 *   E1  What the kernel knows, and is no directory, has an entry: the name under which it was found
 *       last.
 */
#ifndef PACTFS_AGENT_WHENCE_H
#define PACTFS_AGENT_WHENCE_H

#include <bsd/sys/tree.h>

#include "core/client/executor.h"

struct found;
RB_HEAD(founds, found);

struct whence {
    struct executor executor; /* first */
    struct founds founds;
    uint32_t count, look_at; /* when there are so many, those that nobody knows any more go */
    /* As in remote_options. */
    uint32_t (*holds)(void *ctx, uint64_t *inos, uint32_t count);
    void *ctx;
};

/* In front of `inner`, which outlives it. */
void whence_init(struct whence *whence, struct executor *inner);
void whence_free(struct whence *whence); /* no request is under way */

#endif
