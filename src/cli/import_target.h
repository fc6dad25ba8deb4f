/* SPDX-License-Identifier: MIT
 *
 * import_target.h: the cell's volume that `pactfs volume import` fills.
 *
 * Invariants
 *   IT1  It has its name only when it is complete. Until then it is named after the source's UUID,
 *        by which the next import of that source finds and erases it.
 *   IT2  While it is filled it has no size, versions or scheduled snapshots, which would refuse or
 *        keep the states in between, and no machine mounts it automatically.
 */
#ifndef PACTFS_CLI_IMPORT_TARGET_H
#define PACTFS_CLI_IMPORT_TARGET_H

#include "admin/cell_client.h"
#include "core/contract/contract.h"
#include "core/registry/records.h"
#include "node/client/volume_id.h"

struct import_target {
    /* in */
    const struct arguments *arguments; /* --on */
    const struct cell_home *home;
    const char *name;
    struct contract contract;
    /* import_target_open's */
    struct volume_id id;
    char dir[HOME_PATH_MAX + RECORD_NAME_MAX]; /* where it is mounted, until this process ends */
};

/* These return exit codes, after saying what is wrong. */

/* Is the name valid and free? */
int import_target_check(const struct import_target *target);
/* Creates and mounts it. Also after a failure, one of the two below must follow. */
int import_target_open(struct import_target *target, const uint8_t source[16]);
/* Unmounts it, and gives it its contract and its name. */
int import_target_commit(struct import_target *target);
void import_target_abort(struct import_target *target);

#endif
