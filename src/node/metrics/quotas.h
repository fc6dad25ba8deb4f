/* SPDX-License-Identifier: MIT
 *
 * quotas.h: the metrics of a volume's quotas.
 */
#ifndef PACTFS_NODE_METRICS_QUOTAS_H
#define PACTFS_NODE_METRICS_QUOTAS_H

#include "core/metrics/figures.h"
#include "core/store/store.h"

/* Begins the names of the metrics that tell what single accounts use. */
#define QUOTA_METRICS "pactfs_quota_"

/* For the replica that commits, if the volume has quotas. `volume` is its label. */
void figures_of_quotas(struct figures *figures, const struct figure_label *volume,
                       struct store *store);

#endif
