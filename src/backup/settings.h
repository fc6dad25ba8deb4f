/* SPDX-License-Identifier: MIT
 *
 * settings.h: what a backup holds beside files, as JSON in its first record:
 *
 *     {"contract": TEXT, "labels": {KEY: VALUE}, "path": in the cell's tree, if it is there,
 *      "quotas": [{"type": "user" | "group" | "directory", "id": N, "bytes": N, "files": N,
 *                  and perhaps "soft_bytes", "soft_files", "grace_ms", "history_bytes"}]}
 *
 * A directory's id is its inode. A member that could not be read is absent. The settings are those
 * at the time of the backup, also with --at: snapshots have none. snapshots.h adds a member.
 */
#ifndef PACTFS_BACKUP_SETTINGS_H
#define PACTFS_BACKUP_SETTINGS_H

#include "backup/backup.h"
#include "core/backup/tree.h"
#include "core/base/text.h"

struct source;

/* The result is the caller's. Adds a sentence to `omitted` for each
 * member that is absent. The source is open, and not held.
 * `too_many`: the quotas are missing because they do not fit a backup. */
json_t *settings_collect(const struct place *place, struct source *source, struct text *omitted,
                         bool *too_many);

/* If the contract names a node that the cell lacks, it no longer names any, and each replica has
 * one vote. Returns whether that has changed it. */
bool settings_fit_contract(json_t *settings, const struct cell_home *home);

/* These apply a backup's settings to the volume `place`. Each returns an exit code, after saying
 * what it could not apply. */
int settings_apply_contract(const json_t *settings, const struct place *place);
int settings_apply_labels(const json_t *settings, const struct place *place);
/* After all of `tree` was restored into `mount`. */
int settings_apply_quotas(const json_t *settings, const struct tree *tree, const char *mount);

#endif
