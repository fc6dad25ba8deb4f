/* SPDX-License-Identifier: MIT
 *
 * deeds.h: a transaction's log of operations, which the replicas of other partitions replay.
 */
#ifndef PACTFS_REPLICA_OPTIMISTIC_DEEDS_H
#define PACTFS_REPLICA_OPTIMISTIC_DEEDS_H

#include "core/replica/clients/extension.h"

extern const struct replay_ops deeds_ops;

#endif
