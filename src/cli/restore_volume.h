/* SPDX-License-Identifier: MIT
 *
 * restore_volume.h: what `pactfs backup restore` does to a volume, beside writing files.
 *
 * Invariants
 *   RV1  Settings change only when a whole backup is restored into an empty volume. An older
 *        contract could cost a volume in use its versions or replicas.
 */
#ifndef PACTFS_CLI_RESTORE_VOLUME_H
#define PACTFS_CLI_RESTORE_VOLUME_H

#include "backup/restore.h"

struct arguments;

/* These return exit codes, after saying what is wrong. */

/* With --create: makes the volume with the backup's contract, and mounts it at restore->dir,
 * unless it is mounted there and is empty or holds this restore, unfinished. */
int restore_volume_create(const struct arguments *arguments, struct restore *restore);
/* Contract and labels come before the files, and quotas and the path after them: usage may exceed a
 * quota. *applies: see RV1; restore_volume_finish is to follow. */
int restore_volume_begin(const struct arguments *arguments, struct restore *restore, bool *applies);
int restore_volume_finish(const struct arguments *arguments, const struct restore *restore);
/* In place of all of that, and of restore_run. */
int restore_dry_run(const struct arguments *arguments, struct restore *restore);

#endif
