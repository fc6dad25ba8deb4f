/* SPDX-License-Identifier: MIT
 *
 * candidates.h: which nodes could take a volume's primary role, or one of its replicas.
 */
#ifndef PACTFS_CORE_CELL_CANDIDATES_H
#define PACTFS_CORE_CELL_CANDIDATES_H

#include "core/cell/plane.h"

/* May an administrator make the node the primary? With a sentence. Only the present primary is sure
 * to know the witnesses, so it checks again. */
enum err candidate_may_lead(struct plane *plane, const struct cell_volume *volume, uint32_t node,
                            struct store_error *why);
/* The nodes that could take a replica now. This one knows of its own disk before the registry. */
uint32_t candidate_spares(const struct catalog *catalog, const struct cell_volume *volume,
                          bool read_only_here);

#endif
