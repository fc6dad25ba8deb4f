/* SPDX-License-Identifier: MIT
 *
 * guard.h: the facts and effects that a replica's guard (core/cell/guard.h) has in a node.
 */
#ifndef PACTFS_NODE_CELL_GUARD_H
#define PACTFS_NODE_CELL_GUARD_H

#include "node/cell/ask.h"
#include "node/cell/volumes/host.h"

struct guard *host_guard_new(struct host *host);
struct guard_facts host_facts(const struct host *host);

/* "replica-lineage" {volume} -> {whole, lineage} */
void request_replica_lineage(struct ask *ask);

#endif
