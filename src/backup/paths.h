/* SPDX-License-Identifier: MIT
 *
 * paths.h: finds the paths of a few inodes in a volume that is held, for messages.
 */
#ifndef PACTFS_BACKUP_PATHS_H
#define PACTFS_BACKUP_PATHS_H

#include "backup/source.h"
#include "core/base/text.h"

struct sought_path {
    uint64_t ino;
    struct text path; /* out: from the root, which is "."; empty: it has no name within reach */
};

/* Lists directories until each has a path. It passes over those that cannot be listed. */
void paths_find(struct source *source, struct sought_path *sought, uint32_t count);

#endif
