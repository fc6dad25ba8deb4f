/* SPDX-License-Identifier: MIT
 *
 * space.h: a volume that nears its size.
 *
 * An update takes room beside the data that it writes until all replicas have it. So the size
 * limits only what clients ask for: a replica that refused another one's updates could never
 * discard its own, nor learn of the removals that make room. And near the limit, changes wait a
 * moment for the journal to be trimmed, instead of failing while it takes most of the space.
 */
#ifndef PACTFS_REPLICA_GOSSIP_SPACE_H
#define PACTFS_REPLICA_GOSSIP_SPACE_H

#include <stdbool.h>
#include <stdint.h>

struct lazy;

struct lazy_space {
    uint64_t untrimmed; /* bytes that were committed since the journal was last empty */
    uint64_t since_ns;  /* changes wait since then; 0: they do not */
};

/* After a commit of so many bytes, and (0) regularly. */
void lazy_space_update(struct lazy *l, uint64_t bytes);
/* Lets the changes go on that have waited long enough. */
void lazy_space_tick(struct lazy *l);

#endif
