/* SPDX-License-Identifier: MIT
 *
 * report.h: what is known of the cell, as JSON.
 */
#ifndef PACTFS_NODE_CELL_REPORT_H
#define PACTFS_NODE_CELL_REPORT_H

#include <jansson.h>

#include "node/cell/volumes/report.h"

/* {"number", "primary", "members"}, or null. */
json_t *report_view(const struct view *view);
/* Up to where a replica has the volume, as {"us", "counter", "node"}: microseconds since 1970, and
 * what tells changes of the same one apart. Reading: ZERO for what is none. */
json_t *report_stamp(struct stamp stamp);
struct stamp report_stamp_read(const json_t *json);

/* What `nodes` says of them, in the order of numbers. */
json_t *report_nodes(struct cell *cell);
json_t *report_registry(const struct cell *cell);

#endif
