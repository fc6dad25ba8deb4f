/* SPDX-License-Identifier: MIT
 *
 * paths.h: where volumes appear in the cell's tree. A volume is in the tree unless it is deleted or
 * has mount = explicit. Its path is the value of path/UUID, or else its name. That key lies beside
 * the record, which nodes of 0.6 would write without it, and which other cells copy.
 *
 * Invariants
 *   VP1  No command gives a volume a path that another one has in the tree.
 *   VP2  A restore never fails for a path: the volume gets a free one.
 *   VP3  A volume keeps path/UUID until it is purged, and for as long as it is in another cell.
 *   VP4  No command puts a volume below one that cannot protect mount points.
 */
#ifndef PACTFS_CORE_CELL_PATHS_H
#define PACTFS_CORE_CELL_PATHS_H

#include "core/cell/command.h"

/* path/UUID, or else `name`. Valid until control returns to the loop. */
const char *paths_stored(const struct catalog *catalog, const uint8_t uuid[16], const char *name);
/* Likewise; NULL: the volume is not in the tree. */
const char *paths_of(const struct catalog *catalog, const struct cell_volume *volume);
/* A volume that is to get a path. */
struct path_taker {
    const uint8_t *uuid;
    const char *name;
    const struct contract *contract;
};
/* VP1, VP4: OK, or CONFLICT with a sentence. */
enum err paths_may_take(const struct catalog *catalog, const char *path,
                        const struct path_taker *taker, struct store_error *why);
/* Completes a command that has made its record: checks and writes the path, and sets old_path and
 * new_path. `before` is NULL for a new volume. With a sentence. */
enum err paths_apply(struct cell_command *command, const struct cell_volume *before);

#endif
