/* SPDX-License-Identifier: MIT
 *
 * gather.h: one question to all nodes of the cell that run, and one answer made of theirs.
 *
 * Law
 *   GA1  However many ask, a node is asked the same thing at most once in GATHER_FRESH_MS: who
 *        comes meanwhile gets the same answer.
 *   GA2  An answer takes GATHER_NODE_MS for each GATHER_AT_ONCE nodes at most, whoever is silent.
 */
#ifndef PACTFS_NODE_CELL_OVERVIEW_GATHER_H
#define PACTFS_NODE_CELL_OVERVIEW_GATHER_H

#include "node/cell/calls.h"
#include "node/cell/cell_private.h"

#define GATHER_FRESH_MS 250u
#define GATHER_NODE_MS  800u
#define GATHER_AT_ONCE  64u

struct gathering;

/* `question` is consumed. `compose` makes the answer, a new object, of what came back, which is in
 * the order of nodes. Lives as long as the cell. */
struct gathering *gathering_new(struct cell *cell, json_t *question,
                                json_t *(*compose)(struct cell *cell, const struct gathered *all,
                                                   uint32_t count));
/* The question is finished, now or soon. */
void gathering_answer(struct gathering *gathering, struct ask *ask);

#endif
