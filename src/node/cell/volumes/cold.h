/* SPDX-License-Identifier: MIT
 *
 * cold.h: whether the cell can do what a contract's `cold` asks for.
 */
#ifndef PACTFS_NODE_CELL_COLD_H
#define PACTFS_NODE_CELL_COLD_H

#include "node/cell/cell_private.h"

/* OK; or, with a sentence: `on` has too few nodes for the code, or there is no such store. */
enum err cold_possible(struct cell *cell, const struct contract *contract,
                       const struct placement_on *on, struct store_error *why);

#endif
