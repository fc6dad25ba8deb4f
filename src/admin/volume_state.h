/* SPDX-License-Identifier: MIT
 *
 * volume_state.h: what a node's answer about a volume (volume-show, or a row of a list) means, for
 * the commands and the dashboard.
 */
#ifndef PACTFS_ADMIN_VOLUME_STATE_H
#define PACTFS_ADMIN_VOLUME_STATE_H

#include "admin/cell_client.h"
#include "node/volume_health.h"

/* Makes a status, volume-list or volume-show request ask the replicas, and returns it. Nodes of
 * release 0.3 ignore that. */
json_t *with_health(json_t *request);
/* The answer to volume-show, with "health" and "health_text". */
json_t *volume_ask(const struct cell_home *home, const char *name);
/* The sentences of a volume, as {"ok": true, "topics": [...]}. NULL: see volume_contract. */
json_t *volume_explained(const json_t *volume);

#endif
