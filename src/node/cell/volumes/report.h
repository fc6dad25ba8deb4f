/* SPDX-License-Identifier: MIT
 *
 * report.h: a volume, as this node sees it (core/cell/report/volume.h).
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_REPORT_H
#define PACTFS_NODE_CELL_VOLUMES_REPORT_H

#include "node/cell/cell_private.h"
#include "node/report_json.h"

/* A row of a list. */
json_t *report_volume_row(struct cell *cell, const struct cell_volume *volume);
/* A whole answer. */
json_t *report_volume(struct cell *cell, const struct cell_volume *volume);

#endif
