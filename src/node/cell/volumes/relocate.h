/* SPDX-License-Identifier: MIT
 *
 * relocate.h: `pactfs volume move` to a node without a replica. The request only writes the move
 * into the volume's record; the primary carries it out (core/cell/assignment.h).
 */
#ifndef PACTFS_NODE_CELL_RELOCATE_H
#define PACTFS_NODE_CELL_RELOCATE_H

#include "core/cell/presence.h"
#include "node/cell/ask.h"

/* "volume-relocate" {volume, to, from?} or {volume, cancel: true}. The answer has "move" as below,
 * and the "revision" of the record from which on reports show it. */
void request_volume_relocate(struct ask *ask);

/* Adds "revision" to a volume's report, and while it moves:
 *
 *     "move": {"from": NAME, "to": NAME, "phase": PHASE, "waits_for"?: NAME,
 *              "bytes"?, "total_bytes"?, "left_ms"?}
 *
 * PHASE is starting, copying, waiting, announcing, switching or cancelling. Only the primary's node
 * knows the figures. */
void relocate_report(struct cell *cell, const struct places_view *view, json_t *report);

#endif
