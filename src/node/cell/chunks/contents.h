/* SPDX-License-Identifier: MIT
 *
 * contents.h: the directories of copies on a disk: how they enter quarantine, and when they go. All
 * calls block.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_CONTENTS_H
#define PACTFS_NODE_CELL_CHUNKS_CONTENTS_H

#include "core/chunk/copy_quarantine.h"

extern const struct copy_quarantine_ops disk_quarantine_ops;

/* Does the data disk have a copy of disk->volume? False if it cannot be listed. */
bool disk_has_volume(const struct copy_files *disk);
/* disk->volume is deleted for good. A disk that is ahead keeps its copies in quarantine. */
void disk_purge_volume(const char *home, const struct copy_files *disk);
/* Removes the empty directories of a drained disk, and then the label. Deletes no copy. False: it
 * has copies or a quarantine, or refuses writes, and keeps its label. */
bool disk_unlabel(const char *home, const struct copy_files *disk);

#endif
