/* SPDX-License-Identifier: MIT
 *
 * blockers.h: the machines for which a planned move waits (core/replica/clients/planned_move.h).
 * Reports and refusals have them as the member "blocked":
 *
 *     {"machines": [{"machine", "why"}], "text": the first one in words, "remedy": a sentence,
 *      "overdue": the move has waited for the contract's `replace` time, and is to be given up}
 */
#ifndef PACTFS_NODE_CELL_BLOCKERS_H
#define PACTFS_NODE_CELL_BLOCKERS_H

#include "node/cell/ask.h"

#define MOVE_AGE_UNKNOWN UINT64_MAX /* the wait of a move that has just ended then counts too */

/* At the primary, for a move that began `age_ns` ago. NULL: no move waits for a transaction or an
 * open file. */
json_t *blockers_json(const struct cell *cell, const struct cell_volume *volume, uint64_t age_ns);
/* The same form for other causes. Consumes `machines`, which is not empty. */
json_t *blockers_describe(const struct cell_volume *volume, json_t *machines, uint64_t waited_ns,
                          const char *remedy);

/* "move-blockers": {"volume", "blocked"} of one volume whose primary cannot leave this node. */
void request_move_blockers(struct ask *ask);

#endif
