/* SPDX-License-Identifier: MIT
 *
 * waits.h: what the controllers wait for (core/cell/waits.h), as rows of wait_report.
 */
#ifndef PACTFS_NODE_CELL_WAITS_H
#define PACTFS_NODE_CELL_WAITS_H

#include "core/cell/waits.h"
#include "node/cell/ask.h"

/* Of this node's controllers: those that have lasted for WAITS_SHOWN_NS, up to a limit. */
json_t *waits_json(const struct cell *cell);
/* For a command's progress: the cause and the remedy, as a JSON string. */
json_t *wait_sentences(const struct cell *cell, const struct cell_wait *wait);

/* Asks all running nodes. done(ctx, rows) once, later; `rows` is valid during the call. Nodes that
 * do not answer, or run release 0.5, add none. */
void waits_gather(struct cell *cell, void (*done)(void *ctx, json_t *rows), void *ctx);

/* "waits" {here?, leaving?, successor?}: {"waits"} of all nodes, or of this one. With `leaving`,
 * they are those that this node's departure would meet. */
void request_waits(struct ask *ask);

#endif
