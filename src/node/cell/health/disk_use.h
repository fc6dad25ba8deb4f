/* SPDX-License-Identifier: MIT
 *
 * disk_use.h: finds out what holds the space on the home's disk, while that is short.
 */
#ifndef PACTFS_NODE_CELL_HEALTH_DISK_USE_H
#define PACTFS_NODE_CELL_HEALTH_DISK_USE_H

#include "core/cell/health_space.h"
#include "node/cell/cell_private.h"

/* Zero it to begin. It lives as long as the process. */
struct disk_use {
    bool is_short, counts;
    uint32_t rest_ticks;
    struct space_use use; /* as last counted */
};

/* Once a second. `full`: a replica here has run out of space. */
void disk_use_tick(struct cell *cell, struct disk_use *disk, bool full);

#endif
