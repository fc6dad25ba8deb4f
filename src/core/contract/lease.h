/* SPDX-License-Identifier: MIT
 *
 * lease.h: the key `lease`, which makes clients' leases longer than `failover` would.
 */
#ifndef PACTFS_CONTRACT_LEASE_H
#define PACTFS_CONTRACT_LEASE_H

#include "core/contract/reading.h"

#define LEASE_MOST_NS UINT64_C(60000000000)

#define LEASE_IS_FIXED                                                                           \
    "'lease' can only be set at creation, because all replicas must know how long leases last; " \
    "create a new volume and copy the files"

struct speaker;

/* Refuses a `lease` that the other keys rule out. */
enum err lease_check(struct reading *r);
/* What the key gives, and its price; nothing without it. */
void lease_explain(struct speaker *s, const struct contract *c);

#endif
