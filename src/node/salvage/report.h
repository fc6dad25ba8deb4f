/* SPDX-License-Identifier: MIT
 *
 * report.h: what a salvage mount shows, and what it is known to lack.
 */
#ifndef PACTFS_NODE_SALVAGE_REPORT_H
#define PACTFS_NODE_SALVAGE_REPORT_H

#include "core/chunk/local.h"
#include "node/salvage/volume.h"

/* {ok, volume, uuid, complete, replicas: [{path, state, chosen, last_change (Unix time)}],
 *  problems: [SENTENCE], notes: [SENTENCE]}; the caller's. `complete`: there are no problems.
 * Blocks: it looks for the files of every chunk, but does not verify them. */
json_t *salvage_report(const struct salvaged_volume *volume, const struct findings *found,
                       const struct local_chunks *chunks);

#endif
