/* SPDX-License-Identifier: MIT
 *
 * growth.h: a volume that gets more replicas gets a higher min-replicas only when they are current.
 * Until then the record holds that number as `min_replicas_due`.
 *
 * Invariants
 *   GR1  Adding replicas never makes changes wait for their copies.
 *   GR2  The contract's text always has the min-replicas that is in force.
 *   GR3  A number that is due lies above that, and is at most the number of replicas.
 */
#ifndef PACTFS_CORE_CELL_GROWTH_H
#define PACTFS_CORE_CELL_GROWTH_H

#include "core/cell/catalog.h"

/* `record` is about to replace the volume's, and has a legal contract. Sets its min_replicas_due,
 * and may replace its text by one in `arena`. */
void growth_defer(const struct cell_volume *volume, struct record_volume *record,
                  struct arena *arena);

#endif
