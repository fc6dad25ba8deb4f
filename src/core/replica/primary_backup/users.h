/* SPDX-License-Identifier: MIT
 *
 * users.h: lets the node tell a volume that the groups of users have changed.
 */
#ifndef PACTFS_REPLICA_PRIMARY_BACKUP_USERS_H
#define PACTFS_REPLICA_PRIMARY_BACKUP_USERS_H

#include "core/replica/clients/bound.h"
#include "core/replica/manager.h"

/* As clients_follow_users. Under other schemes, bound clients have no leases. */
bool rm_follow_users(struct replica_manager *rm, bound_user_fn *user_of, void *ctx);

#endif
