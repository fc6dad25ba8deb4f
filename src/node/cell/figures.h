/* SPDX-License-Identifier: MIT
 *
 * figures.h: a node's figures for Prometheus: itself, the registry, its replicas, and, of volumes
 * whose primary it has, how all replicas are. docs/reference/metrics.md lists them.
 */
#ifndef PACTFS_NODE_CELL_FIGURES_H
#define PACTFS_NODE_CELL_FIGURES_H

#include "core/base/text.h"
#include "core/metrics/figures.h"

struct ask;

/* Answers `figures {after}` with one part of the metrics of this node and of its home's mounts: no
 * message carries all of them. "after" is "" at first, then the "next" of the answer before; the
 * last part has no "next". Each "text" is whole by itself, for figures_read. */
void cell_figures_part(struct ask *ask, const char *after);

#endif
