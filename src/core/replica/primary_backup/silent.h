/* SPDX-License-Identifier: MIT
 *
 * silent.h: lets the node list and evict the silent clients of a volume.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_SILENT_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_SILENT_H

#include "core/replica/clients/grace_period.h"
#include "core/replica/manager.h"

/* As grace_each_silent. Only a primary has such clients. */
void rm_each_silent(struct replica_manager *rm, silent_client_fn *each, void *ctx);

#endif
