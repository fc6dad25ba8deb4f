/* SPDX-License-Identifier: MIT
 *
 * lazy.h: replica managers of volumes whose replicas all take changes: `replicate = gossip`.
 */
#ifndef PACTFS_REPLICA_LAZY_LAZY_H
#define PACTFS_REPLICA_LAZY_LAZY_H

#include "core/replica/manager.h"

extern const struct rm_ops lazy_scheme;

struct journal;
const struct journal *lazy_journal(const struct replica_manager *rm); /* for tests */

#endif
