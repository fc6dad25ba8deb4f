/* SPDX-License-Identifier: MIT
 *
 * relocate.h: `pactfs volume move` to a node without a replica. The request only writes the move
 * into the volume's record; the primary carries it out (core/cell/assignment.h).
 */
#ifndef PACTFS_NODE_CELL_RELOCATE_H
#define PACTFS_NODE_CELL_RELOCATE_H

#include "core/cell/presence.h"
#include "node/cell/ask.h"
#include "node/report_json.h"

/* "volume-relocate" {volume, to, from?} or {volume, cancel: true}. The answer has "move" as below,
 * and the "revision" of the record from which on reports show it. */
void request_volume_relocate(struct ask *ask);

/* Adds `revision`, `move` and `blocked`. */
void relocate_report(struct cell *cell, const struct places_view *view, struct arena *arena,
                     struct volume_report *report);

#endif
