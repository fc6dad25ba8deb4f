/* SPDX-License-Identifier: MIT
 *
 * snapshot.h: snapshots of a cell's volumes, for the commands that name one.
 */
#ifndef PACTFS_CLI_SNAPSHOT_H
#define PACTFS_CLI_SNAPSHOT_H

#include "admin/cell_client.h"
#include "admin/mounts.h"
#include "core/fs/snapshots.h"
#include "node/client/errand.h"

/* A session with the volume, or NULL after saying why there is none. */
struct errand *snapshot_errand(const struct cell_home *home, const char *volume);
/* What --at says: the name of a snapshot of start->volume, or else a time. Sets at_ns, and for a
 * snapshot also state and snapshot. EXIT_DONE, or another code after saying what is wrong. `text`
 * NULL: as it is. */
int snapshot_or_moment(const struct cell_home *home, const char *text, struct mount_start *start);

#endif
