/* SPDX-License-Identifier: MIT
 *
 * refill.h: writes what a rescued registry needs (rescue.h), while its node does not run.
 */
#ifndef PACTFS_NODE_CELL_REFILL_H
#define PACTFS_NODE_CELL_REFILL_H

#include <uv.h>

#include "node/cell_file.h"
#include "node/saved_registry.h"

struct refill {
    uv_loop_t *loop;
    struct registry *registry;
    struct arena *arena;
    const struct cell_file *file;
    struct saved_registry saved; /* the newest that the home has; may be empty */
    struct saved_registry found; /* by refill_read */
};

/* Both run the loop until the registry has answered, and return its errors. */
enum err refill_read(struct refill *refill);
/* Fills it from `saved`, makes this node its only member, and sets the rescue's mark. */
enum err refill_write(struct refill *refill);

#endif
