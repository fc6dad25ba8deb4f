/* SPDX-License-Identifier: MIT
 *
 * hold.h: a rescued volume deletes no copy of a chunk until an administrator releases it. The
 * replica that goes on may be outdated, and would take the newer chunks for strays.
 *
 * Invariants
 *   HD1  The rescue sets `chunks_held` of the volume's record in the change that replaces the view.
 *   HD2  The record may reach a node later than that view. So a view with a new lapse, as a rescue
 *        makes it, counts as held until the record has been read from the registry.
 */
#ifndef PACTFS_NODE_CELL_HOLD_H
#define PACTFS_NODE_CELL_HOLD_H

#include "node/cell/ask.h"

/* Of a volume whose replica manager runs here. */
bool hold_applies(struct cell *cell, struct cell_volume *volume);

#endif
