/* SPDX-License-Identifier: MIT
 *
 * rescue.h: the registry has lost its majority or its data, and an administrator lets one stopped
 * node bring it back. It fills a new registry from its member or its saved copy. The other
 * nodes then add what they know more (core/cell/writeback.h, ../volumes/guard.h).
 *
 * Invariants, beside those of core/cell/registry_rescue.h
 *   RR3  Registry files that cannot be used go into quarantine.
 *   RR5  A member that was forced to go on alone is only read. etcd then drops log entries that its
 *        database may have applied, and new members, which replay the log, would diverge.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_RESCUE_H
#define PACTFS_NODE_CELL_REGISTRY_RESCUE_H

#include <stdbool.h>

#include "core/base/err.h"

enum rescue_source {
    RESCUE_FROM_MEMBER,
    RESCUE_FROM_COPY,      /* node/saved_registry.h */
    RESCUE_FROM_CELL_FILE, /* only the nodes; replicas register their volumes again */
};

/* Blocks, up to a minute or two. A dry run starts no registry, so it cannot tell whether one that
 * this node runs alone is intact. With a sentence: USAGE (no node's home), BUSY (RR1), LOCKED,
 * REGISTRY (etcd does not start or answer), and those of cell_file_load and moved_certify. */
enum err registry_rescue(const char *home, bool dry_run, enum rescue_source *source,
                         struct store_error *error);

#endif
