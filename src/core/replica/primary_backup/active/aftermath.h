/* SPDX-License-Identifier: MIT
 *
 * aftermath.h: cache hints, for contracts whose clients read one replica (contract_reads_alone).
 */
#ifndef PACTFS_REPLICA_ACTIVE_AFTERMATH_H
#define PACTFS_REPLICA_ACTIVE_AFTERMATH_H

#include "core/replica/clients/extension.h"

extern const struct cache_hint_ops aftermath_ops;

#endif
