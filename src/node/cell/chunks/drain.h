/* SPDX-License-Identifier: MIT
 *
 * drain.h: the requests by which core/cell/drain.h asks the primaries.
 */
#ifndef PACTFS_NODE_CELL_DRAIN_H
#define PACTFS_NODE_CELL_DRAIN_H

#include "core/cell/drain.h"
#include "node/cell/ask.h"

/* As plane_ops.count_chunks */
void drain_ask_primary(struct drain *drain, const struct cell_volume *volume);
/* {"text", "bytes_done", "bytes_total", "waits_for"?} */
json_t *drain_progress(const struct cell *cell, const struct drained *drained);

/* "chunks-on" {volume, node, disk?}, at the volume's primary. */
void request_chunks_on(struct ask *ask);

#endif
