/* SPDX-License-Identifier: MIT
 *
 * returning.h: the node's part in a volume's return to data = log. The primary moves the data
 * (core/chunk/returning.h), and the volume's record has the state (core/contract/returning.h).
 *
 * Invariants
 *   RN1  A return begins only if every replica has answered, and has space for the data. All
 *        nodes must know the record's field: an older one would drop it.
 *   RN2  Only the primary's node ends it, when its keeper says so, and if neither the record nor
 *        the view has changed since.
 *   RN3  If a primary has chunks nevertheless, as after a rescue, the return begins again.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_RETURNING_H
#define PACTFS_NODE_CELL_CHUNKS_RETURNING_H

#include "node/cell/ask.h"

bool cell_returns(const struct cell_volume *volume);

/* RN1, for a "volume-set". Calls then(ask), unless it has failed the request, or handed it to the
 * primary's node. */
void cell_return_check(struct ask *ask, void (*then)(struct ask *ask));
/* Once a second. */
void cell_return_tick(struct cell *cell, uint64_t ticks);
/* Adds "return" during one, and what RN1 asks of a replica. */
void cell_return_report(struct cell *cell, const struct cell_volume *volume, json_t *line);

#endif
