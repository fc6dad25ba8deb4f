/* SPDX-License-Identifier: MIT
 *
 * settings.h: what a backup holds beside files, as JSON in its first record:
 *
 *     {"contract": TEXT, "labels": {KEY: VALUE},
 *      "quotas": [{"type": "user" | "group" | "directory", "id": N, "bytes": N, "files": N}]}
 *
 * A directory's id is its inode. A member that could not be read is absent. The settings are those
 * at the time of the backup, also with --at: snapshots have none.
 */
#ifndef PACTFS_BACKUP_SETTINGS_H
#define PACTFS_BACKUP_SETTINGS_H

#include "backup/backup.h"
#include "core/backup/tree.h"
#include "core/base/text.h"

struct source;

/* Equal settings give equal text, which the caller frees. Adds a sentence to `omitted` for each
 * member that is absent. The source is open, and not held.
 * `too_many`: the quotas are missing because they do not fit a backup. */
char *settings_collect(const struct place *place, struct source *source, struct text *omitted,
                       bool *too_many);

/* These apply a backup's settings to the volume `place`. Each returns an exit code, after saying
 * what it could not apply. */
int settings_apply_contract(const json_t *settings, const struct place *place);
int settings_apply_labels(const json_t *settings, const struct place *place);
/* After all of `tree` was restored into `mount`. */
int settings_apply_quotas(const json_t *settings, const struct tree *tree, const char *mount);

#endif
