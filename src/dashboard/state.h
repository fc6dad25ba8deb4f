/* SPDX-License-Identifier: MIT
 *
 * state.h: what the dashboard shows, made of what the cell says.
 */
#ifndef PACTFS_CLI_WEB_STATE_H
#define PACTFS_CLI_WEB_STATE_H

#include <jansson.h>

/* 0: as it should be; 1: works, with less to spare, or soon not; 2: programs wait. */
enum level { LEVEL_WELL, LEVEL_LESS, LEVEL_WAITS };

/* Of the answer to `overview`, which is consumed: the same with
 *   - for each node its "level",
 *   - for each volume "level", a "state" in a few words, the "preset" instead of the contract, and
 *     where there are few the "promise" in three sentences,
 *   - for the whole "level", "headline", "matters" (matters.h), and unless programs wait, a
 *     sentence on the failures that it "survives".
 * A refusal stays as it is. */
json_t *state_of(json_t *overview);

#endif
