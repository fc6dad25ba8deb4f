/* SPDX-License-Identifier: MIT
 *
 * eviction.h: clients that are silent within their grace period. A primary's report lists them as
 * "silent_clients": [{"machine", "session", "silent_ms", "left_ms", "changes", "locks"}].
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_EVICTION_H
#define PACTFS_NODE_CELL_VOLUMES_EVICTION_H

#include "node/cell/ask.h"
#include "node/report_json.h"

/* Adds `silent_clients`, unless it would be empty. */
void eviction_report(const struct cell_volume *volume, struct arena *arena,
                     struct volume_report *report);
/* "volume-evict" {volume, client}: a machine's name or a session. Answers {"evicted": [...]}. */
void request_volume_evict(struct ask *ask);

#endif
