/* SPDX-License-Identifier: MIT
 *
 * chunk_policy.h: where a volume's chunks belong, and whether its primary may delete copies.
 *
 * A rescued volume is *held*: it deletes no copy until an administrator releases it. The replica
 * that goes on may be outdated, and would take the newer chunks for strays.
 *
 * Invariants
 *   HD1  The rescue sets `chunks_held` of the volume's record in the change that replaces the view.
 *   HD2  That view may reach the replica before the catalog. So the volume is also held while
 *        the replica's view has a later lapse than the catalog's; by CT1 the record comes with it.
 */
#ifndef PACTFS_CORE_CELL_CHUNK_POLICY_H
#define PACTFS_CORE_CELL_CHUNK_POLICY_H

#include "core/cell/catalog.h"
#include "core/chunk/keeper.h"

/* For a volume with chunks. `view` is that of this node's replica; NULL: it does not run. `out` is
 * zeroed, and its `gateway` is left to the caller. */
void chunk_policy(const struct catalog *catalog, const struct cell_volume *volume,
                  const struct view *view, struct chunk_servers *out);

#endif
