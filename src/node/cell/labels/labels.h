/* SPDX-License-Identifier: MIT
 *
 * labels.h: the labels of a cell's volumes and nodes. They have registry
 * keys of their own, because older nodes would drop new fields of a record:
 *
 *     label/volume/UUID, label/node/N    a label set (core/labels/labels.h)
 *
 * Placement by them is in core/cell/selection.h.
 *
 * Invariants
 *   LC1  These labels grant no rights. Guests and restricted clients see only their volumes'.
 */
#ifndef PACTFS_NODE_CELL_LABELS_H
#define PACTFS_NODE_CELL_LABELS_H

#include "core/cell/report/node.h"
#include "core/labels/labels.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"

/* Label sets; valid until control returns to the loop. */
const char *labels_of_volume(const struct cell *cell, const struct cell_volume *volume);
const char *labels_of_uuid(const struct cell *cell, const uint8_t uuid[16]); /* of a volume */
json_t *labels_json(const char *labels);                                     /* {KEY: VALUE, ...} */
/* The request's "where", or "" without one. NULL: the request has been failed. */
const char *labels_asked(struct ask *ask);

void request_labels(struct ask *ask);
void request_label(struct ask *ask);

/* Adds "on_labels" and "misplaced", the replicas on other nodes, if the volume has a selector. */
void labels_report_placement(const struct cell *cell, const struct cell_volume *volume,
                             struct volume_report *report);

#endif
