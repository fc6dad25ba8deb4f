/* SPDX-License-Identifier: MIT
 *
 * primary.h: one replica manager orders, the others write what it sends (Alsberg and Day 1976;
 * Budhiraja et al. 1993). One per volume and node, whatever its role. With `replicate = primary`
 * views and leases decide who it is (Lin et al. 2008, "PacificA"); with `quorum`, votes.
 *
 * safety.h has the safety properties, and says why they hold.
 */
#ifndef PACTFS_REPLICA_PRIMARY_H
#define PACTFS_REPLICA_PRIMARY_H

#include "core/replica/manager.h"

extern const struct rm_ops primary_scheme;

/* role.h has the transitions. */
enum replica_role {
    ROLE_STARTING = 1, /* does not know the view yet */
    ROLE_JOINING,      /* not in the view */
    ROLE_BACKUP,
    ROLE_CANDIDATE, /* a view change is under way */
    ROLE_PRIMARY,
};
enum replica_role primary_role(const struct replica_manager *rm);
struct repair *primary_repairs(struct replica_manager *rm);

#endif
