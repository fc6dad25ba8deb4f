/* SPDX-License-Identifier: MIT
 *
 * users.c: see users.h.
 */
#include "core/replica/primary_backup/users.h"

#include "core/replica/primary_backup/private.h"

bool rm_follow_users(struct replica_manager *rm, bound_user_fn *user_of, void *ctx)
{
    return rm->ops != &primary_scheme ||
           clients_follow_users(primary_of(rm)->clients, user_of, ctx);
}
