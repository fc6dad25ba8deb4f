/* SPDX-License-Identifier: MIT
 *
 * silent.c: see silent.h.
 */
#include "core/replica/primary_backup/silent.h"

#include "core/replica/primary_backup/private.h"

void rm_each_silent(struct replica_manager *rm, silent_client_fn *each, void *ctx)
{
    if (rm->ops == &primary_scheme && primary_of(rm)->role.kind == ROLE_PRIMARY)
        grace_each_silent(primary_of(rm)->clients, each, ctx);
}
