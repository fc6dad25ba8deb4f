/* SPDX-License-Identifier: MIT
 *
 * state.h: what the dashboard shows, made of what the cell says.
 */
#ifndef PACTFS_CLI_WEB_STATE_H
#define PACTFS_CLI_WEB_STATE_H

#include <jansson.h>

#include "core/contract/contract.h"

/* 0: as it should be; 1: works, with less to spare, or soon not; 2: unavailable; 3: not known. */
enum level { LEVEL_WELL, LEVEL_LESS, LEVEL_WAITS, LEVEL_UNKNOWN };

/* Of an overview (sources.h), which is consumed: the same with
 *   - for each node its "level",
 *   - for each volume "level", a "state" in a few words, the "preset" instead of the contract,
 *     where there are few the "promise" in three sentences, and if they are known its
 *     "used_bytes" and "mounts",
 *   - for the whole "level", "headline", "matters" (matters.h), and if the cell is known to be
 *     available, a sentence on the failures that it "survives".
 * A refusal stays as it is. */
json_t *state_of(json_t *overview);

/* Has a volume's report count the registry as lost. A node does that only after some seconds, in
 * which the volume cannot fail over either. */
void count_registry_lost(json_t *volume);

/* Does one replica of such a volume know all of its clients? */
bool knows_clients(const struct contract *contract);

#endif
