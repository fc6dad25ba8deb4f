/* SPDX-License-Identifier: MIT
 *
 * last_backup.h: the time of the newest state of a volume that a backup has. The registry's key
 * backup/UUID has it, in seconds since 1970. It serves only monitoring.
 *
 * Invariants
 *   LB1  The time is that of a node's clock, so a client's wrong clock cannot silence an alert.
 *   LB2  The key is written only while the volume is not deleted, so a purge removes it.
 *   LB3  Only a machine that may read the whole volume records a backup.
 */
#ifndef PACTFS_NODE_CELL_LAST_BACKUP_H
#define PACTFS_NODE_CELL_LAST_BACKUP_H

#include "core/cell/report/node.h"
#include "node/cell/ask.h"

/* 0: none is recorded. */
uint64_t last_backup_s(const struct cell *cell, const struct cell_volume *volume);
/* Adds "last_backup" and, unless that is 0, "last_backup_age_s". */
void last_backup_report(const struct cell *cell, const struct cell_volume *volume,
                        struct volume_report *report);
/* "backup-done" {volume, age_s | state_s}: the state was current so long ago, or at that time. */
void request_backup_done(struct ask *ask);

#endif
