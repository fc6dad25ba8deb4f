/* SPDX-License-Identifier: MIT
 *
 * voters.h: which members of the registry work, as one node can tell; a part of health_facts.h.
 *
 * Invariants
 *   VT1  A member works only if its node runs, and has recorded no fault of it.
 *   VT2  A connection breaks some seconds before the registry notices that a node has died. So a
 *        fresh break counts as the node's failure, and a lasting one as a cut link.
 */
#ifndef PACTFS_CORE_CELL_VOTERS_H
#define PACTFS_CORE_CELL_VOTERS_H

#include "core/cell/catalog.h"
#include "core/cell/health_facts.h"

enum link_state { LINK_WORKS, LINK_JUST_BROKE, LINK_IS_CUT };

/* Fills in the members. `links` are in the order of the catalog's nodes. `listed`: how many members
 * etcd has. The names point into the catalog. */
void voters_assess(const struct catalog *catalog, const enum link_state *links, uint32_t listed,
                   struct registry_facts *facts);

#endif
