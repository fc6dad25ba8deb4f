/* SPDX-License-Identifier: MIT
 *
 * previous.h: a hoard keeps the previous versions of files until it has fetched the new ones.
 *
 * Records overtake their contents (AC6 of follower.h), and a file is often emptied or replaced
 * before the first of them is missed. So the hoard takes a snapshot of its own before each burst of
 * records. Programs read it through `.snapshots`. The file itself never goes back: they may have
 * seen the new version, and reintegration takes them to have seen it.
 *
 * Invariants
 *   PV1  The snapshot is replaced or deleted only while no contents are missing, or for space.
 *   PV2  It is replaced only after a pause in the records, unless there has been none for a long
 *        time. So it does not catch a file between its truncation and its first write.
 *   PV3  It changes neither the hoard's last timestamp nor any object of the volume.
 */
#ifndef PACTFS_REPLICA_OFFLINE_PREVIOUS_H
#define PACTFS_REPLICA_OFFLINE_PREVIOUS_H

#include "core/store/store.h"

#define PREVIOUS_NAME "as it was before the last download"

/* All zero at first, but for the first two. Times are of the monotonic clock. */
struct previous {
    struct env *env;
    struct store *store;          /* a hoard */
    uint64_t record_ns, level_ns; /* of the last record; when the primary last had no further one */
    uint64_t taken_ns, swept_ns;
};

/* For all calls: the hoard is whole, and is neither compared nor undone. `is_filled`: it lacks no
 * contents that it is to have. A store that fails says so at its next commit. */

/* Before records are taken that may be another client's. */
void previous_keep(struct previous *p, bool is_filled);
/* The primary has said that the hoard has all records. */
void previous_note_level(struct previous *p);
/* From time to time. */
void previous_tick(struct previous *p, bool is_filled, bool is_connected);

#endif
