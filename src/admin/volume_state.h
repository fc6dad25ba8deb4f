/* SPDX-License-Identifier: MIT
 *
 * volume_state.h: what a node's answer about a volume (volume-show, or a row of a list) means, for
 * the commands and the dashboard.
 */
#ifndef PACTFS_ADMIN_VOLUME_STATE_H
#define PACTFS_ADMIN_VOLUME_STATE_H

#include "admin/cell_client.h"
#include "core/contract/contract.h"

/* The contract of an answer; false when its text is not understood (a newer node made it). */
bool volume_contract(const json_t *volume, struct contract *out);
/* Those that are there; where replicas vote, or answer alone, who is away stays in the view. */
uint32_t volume_members(const json_t *volume);
/* All members are there, and nothing is being repaired or moved. */
bool volume_whole(const json_t *volume);
/* "healthy", or a few words on what is not as it should be. */
const char *volume_health(const json_t *volume, char *buf, size_t size);
/* What the "move" of a volume is doing: "copying: 1.2 GiB of 3.0 GiB, 41 s left". Returns buf. */
const char *volume_move_phase(const json_t *move, char *buf, size_t size);
/* The sentences of a volume, as {"ok": true, "topics": [...]}. NULL: see volume_contract. */
json_t *volume_explained(const json_t *volume);

#endif
