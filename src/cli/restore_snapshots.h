/* SPDX-License-Identifier: MIT
 *
 * restore_snapshots.h: `pactfs backup restore` of a backup with snapshots (backup/snapshots.h). An
 * empty volume gets the state of each, oldest first, and takes a snapshot of it.
 */
#ifndef PACTFS_CLI_RESTORE_SNAPSHOTS_H
#define PACTFS_CLI_RESTORE_SNAPSHOTS_H

#include "backup/restore.h"

/* The backup that is restored. */
struct restore_origin {
    const struct shelf *shelf; /* NULL: it comes through a pipe */
    uint32_t backup;
    struct seal_secret *secret;
};

/* In place of restore_run, for a whole backup and an empty volume. *lost: a snapshot was not
 * restored, which has been said. */
enum err restore_with_snapshots(struct restore *restore, const struct restore_origin *origin,
                                bool *lost, struct store_error *error);
/* For any other restore: says that the backup has snapshots, if it does. */
void restore_mention_snapshots(const struct restore *restore);

/* Of the volume that is mounted at `dir`. The second says why it fails. */
bool restore_can_take_snapshots(const char *dir);
bool restore_take_snapshot(const char *dir, const char *name);

/* These return exit codes, after saying what is wrong. */

/* Refuses a directory that an interrupted restore has left between two states. */
int restore_check_not_between(const char *dir);
/* Replaces origin->backup by the one that holds its snapshot of this name. */
int restore_choose_snapshot(struct restore_origin *origin, const char *name);

#endif
