/* SPDX-License-Identifier: MIT
 *
 * edition_files.h: the logs of a mount's open files (core/client/transaction/edition_log.h), beside
 * its journal (unsent_file.h).
 *
 *     HOME/unsent/VOLUME.ID.NUMBER.open   ID is the journal's, NUMBER the edition's
 *
 * Invariants
 *   EF1  A log belongs to the holder of its journal's lock.
 *   EF2  The next mount turns the unpublished logs of a dead one into kept changes, unless the disk
 *        cache has them. It deletes the others.
 */
#ifndef PACTFS_NODE_MOUNT_EDITION_FILES_H
#define PACTFS_NODE_MOUNT_EDITION_FILES_H

#include "core/client/transaction/edition_log.h"
#include "node/mount/unsent_file.h"

struct disk;

struct edition_files {
    struct edition_store store;
    const struct unsent_file *journal;
    struct disk *cache; /* or NULL */
};

/* EF2. `journal` is open; it and `cache` outlive the editions. NULL: there is no journal. */
struct edition_store *edition_files_open(struct edition_files *files,
                                         const struct unsent_file *journal, struct disk *cache);
/* After a restart: editions_inherit for each log of this mount. */
void edition_files_inherit(struct edition_files *files, struct editions *editions);

#endif
