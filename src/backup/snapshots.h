/* SPDX-License-Identifier: MIT
 *
 * snapshots.h: a volume's snapshots in its backups.
 *
 * A snapshot is a state, so it is saved like any other: as a backup with `snapshot` in its BEGIN,
 * on which the next state builds. The member "snapshots" of a backup's settings lists those that
 * belong to it, oldest first, each with the number of the backup that holds it:
 *
 *     [{"name": TEXT, "state": N, "ns": N, "backup": N}]
 *
 * Invariants
 *   BS1  A backup needs, as its bases, all backups that hold one of its snapshots. So no deletion
 *        takes one from it, and merging ends at the oldest.
 *   BS2  A backup that only holds a snapshot lists it last. It never counts as the volume's newest
 *        backup, nor for --keep.
 */
#ifndef PACTFS_BACKUP_SNAPSHOTS_H
#define PACTFS_BACKUP_SNAPSHOTS_H

#include <jansson.h>

#include "core/base/bytes.h"
#include "core/base/err.h"

struct source;

/* Both give a list that the caller owns. */

/* Those that the volume has, without "backup". The source is open, and not held. */
enum err snapshots_of_source(struct source *source, json_t **out);
/* Those in a backup's settings. */
json_t *snapshots_saved(struct bytes settings);

/* The entry of the list for the same snapshot, or NULL. */
json_t *snapshots_entry(const json_t *list, const json_t *snapshot);
const char *snapshot_name(const json_t *snapshot);
uint64_t snapshot_state(const json_t *snapshot);
uint32_t snapshot_backup(const json_t *snapshot);

#endif
