/* SPDX-License-Identifier: MIT
 *
 * vitals.h: what a node watches about itself, as facts for core/cell/health.h: its replicas' lag
 * and disks, and its links to the other nodes. Whether a member of the registry takes part is in
 * its node's record (core/cell/members.h).
 */
#ifndef PACTFS_NODE_CELL_HEALTH_VITALS_H
#define PACTFS_NODE_CELL_HEALTH_VITALS_H

#include "core/cell/health_facts.h"
#include "core/cell/report/node.h"
#include "node/cell/cell_private.h"

void vitals_begin(struct cell *cell);
void vitals_tick(struct cell *cell); /* once a second */

/* Takes core/cell/stop_lock.h, or with "release" gives it up. */
void request_stop_lock(struct ask *ask);

/* Valid until control returns to the loop. */
struct registry_facts vitals_registry(const struct cell *cell);

/* These add `unreachable` and `disk_use`, and for a replica that runs its `stalls`. */
void vitals_of_node(const struct cell *cell, struct arena *arena, struct status_report *status);
void vitals_of_volume(const struct cell *cell, const struct cell_volume *volume,
                      struct arena *arena, struct volume_report *report);

#endif
