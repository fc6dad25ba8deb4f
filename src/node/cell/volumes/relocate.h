/* SPDX-License-Identifier: MIT
 *
 * relocate.h: `pactfs volume move` to a node without a replica. The request only writes the move
 * into the volume's record; the primary carries it out (assignment.c, core/membership/move.h).
 */
#ifndef PACTFS_NODE_CELL_RELOCATE_H
#define PACTFS_NODE_CELL_RELOCATE_H

#include "node/cell/ask.h"
#include "node/cell/volumes/places.h"

/* "volume-relocate" {volume, to, from?} or {volume, cancel: true}. The answer has "move" as below,
 * and the "revision" of the record from which on reports show it. */
void request_volume_relocate(struct ask *ask);

/* For how long the target of the volume's move must not become the primary yet, in nanoseconds.
 * Mounts ask for the cell's nodes once a minute, and a new primary ends the sessions of those that
 * do not reach it. */
uint64_t relocate_unannounced_ns(struct cell *cell, const struct places_view *view);

/* Adds "revision" to a volume's report, and while it moves:
 *
 *     "move": {"from": NAME, "to": NAME, "phase": PHASE, "waits_for"?: NAME,
 *              "bytes"?, "total_bytes"?, "left_ms"?}
 *
 * PHASE is starting, copying, waiting, announcing, switching or cancelling. Only the primary's node
 * knows the figures. */
void relocate_report(struct cell *cell, const struct places_view *view, json_t *report);

#endif
