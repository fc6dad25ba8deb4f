/* SPDX-License-Identifier: MIT
 *
 * restore_preview.h: the output of `pactfs backup restore --dry-run`.
 */
#ifndef PACTFS_CLI_RESTORE_PREVIEW_H
#define PACTFS_CLI_RESTORE_PREVIEW_H

#include <jansson.h>

#include "backup/restore.h"

struct arguments;

/* Returns the exit code, which is 1 if a name has an obstacle that --overwrite does not remove.
 * `settings` are the backup's, or NULL; `applies`: the destination would get them. */
int restore_print_plan(const struct arguments *arguments, const struct restore *restore,
                       const struct restore_plan *plan, json_t *settings, bool applies);

#endif
