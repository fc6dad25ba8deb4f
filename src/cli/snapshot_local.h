/* SPDX-License-Identifier: MIT
 *
 * snapshot_local.h: the snapshots of a local volume, through `.snapshots` in its mount. That shows
 * their names, but not when or by whom they were taken.
 */
#ifndef PACTFS_CLI_SNAPSHOT_LOCAL_H
#define PACTFS_CLI_SNAPSHOT_LOCAL_H

#include "admin/resolve.h"

enum snapshot_action { SNAPSHOT_CREATE, SNAPSHOT_LIST, SNAPSHOT_DELETE };

/* `name` is NULL for a list. Returns the exit code. */
int snapshot_local(const struct arguments *arguments, const struct volume_ref *volume,
                   enum snapshot_action action, const char *name);
/* Says that the volume mounted at `dir` has no such snapshot, with the nearest name. */
int snapshot_local_missing(const char *dir, const char *name);

#endif
