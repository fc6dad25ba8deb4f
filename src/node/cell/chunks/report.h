/* SPDX-License-Identifier: MIT
 *
 * report.h: the state of a volume's chunks, at the node of its primary: for status, the dashboard,
 * and Prometheus.
 */
#ifndef PACTFS_NODE_CELL_CHUNKS_REPORT_H
#define PACTFS_NODE_CELL_CHUNKS_REPORT_H

#include "core/cell/report/node.h"
#include "core/chunk/overview.h"
#include "core/metrics/figures.h"
#include "node/cell/cell_private.h"

/* NULL: the volume has no chunks, or no running replica here. */
struct chunk_keeper *chunks_keeper_of(const struct cell_volume *volume);
/* False: likewise, or that replica does not lead. */
bool chunks_overview(const struct cell_volume *volume, struct chunk_overview *out);

/* Adds `chunks_held`, and `chunks` if this node knows. */
void chunks_report(struct cell *cell, const struct cell_volume *volume, struct arena *arena,
                   struct volume_report *report);
void chunks_figures(const struct cell_volume *volume, struct figures *figures,
                    const struct figure_label *labels);

#endif
