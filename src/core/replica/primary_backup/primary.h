/* SPDX-License-Identifier: MIT
 *
 * primary.h: one replica manager orders, the others write what it sends (Alsberg and Day 1976;
 * Budhiraja et al. 1993). One per volume and node, whatever its part. With `replicate = primary`
 * views and leases decide who it is (Lin et al. 2008, "PacificA"); with `quorum`, votes.
 *
 * The law is in primary.c; what the parts share, in private.h.
 */
#ifndef PACTFS_REPLICA_PRIMARY_H
#define PACTFS_REPLICA_PRIMARY_H

#include "core/replica/manager.h"

extern const struct rm_ops primary_scheme;

enum primary_part {
    PART_LOOKING = 1, /* does not know the view yet */
    PART_JOINING,     /* not in the view */
    PART_BACKUP,
    PART_CANDIDATE, /* a view change is under way */
    PART_PRIMARY,
};
enum primary_part primary_part(const struct replica_manager *rm);
struct repair *primary_repairs(struct replica_manager *rm); /* its part that mends */

#endif
