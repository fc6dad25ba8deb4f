/* SPDX-License-Identifier: MIT
 *
 * blockers.h: the machines for which a planned move waits (core/replica/clients/planned_move.h).
 * Reports and refusals have them as the member "blocked".
 */
#ifndef PACTFS_NODE_CELL_BLOCKERS_H
#define PACTFS_NODE_CELL_BLOCKERS_H

#include "node/cell/ask.h"
#include "node/report_json.h"

#define MOVE_AGE_UNKNOWN UINT64_MAX /* the wait of a move that has just ended then counts too */

/* At the primary, for a move that began `age_ns` ago. Unknown: no move waits for a transaction or
 * an open file. */
struct blocked_report blockers_of(const struct cell *cell, const struct cell_volume *volume,
                                  uint64_t age_ns, struct arena *arena);
/* The same form for other causes: completes `blocked`, which has machines and a remedy. */
struct blocked_report blockers_describe(const struct cell_volume *volume,
                                        struct blocked_report blocked, uint64_t waited_ns,
                                        struct arena *arena);

/* "move-blockers": {"volume", "blocked"} of one volume whose primary cannot leave this node. */
void request_move_blockers(struct ask *ask);

#endif
