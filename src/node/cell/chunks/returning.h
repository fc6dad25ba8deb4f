/* SPDX-License-Identifier: MIT
 *
 * returning.h: gathers the facts for a volume's return to data = log (core/cell/log_return.h).
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_RETURNING_H
#define PACTFS_NODE_CELL_CHUNKS_RETURNING_H

#include "core/cell/log_return.h"
#include "node/cell/ask.h"

/* RN1, for a "volume-set". Calls then(ask), unless it has failed the request, or handed it to the
 * primary's node. */
void cell_return_check(struct ask *ask, void (*then)(struct ask *ask));
/* As plane_ops.chunks_left */
enum chunks_left cell_chunks_left(struct plane *plane, const struct cell_volume *volume);
/* Adds "return" during one, and what RN1 asks of a replica. */
void cell_return_report(struct cell *cell, const struct cell_volume *volume, json_t *line);

#endif
