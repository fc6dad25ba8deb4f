/* SPDX-License-Identifier: MIT
 *
 * departed.h: what becomes of a node that the cell has taken out while it was off.
 */
#ifndef PACTFS_NODE_CELL_DEPARTED_H
#define PACTFS_NODE_CELL_DEPARTED_H

#include <stdbool.h>
#include <stdint.h>

#include "core/store/store.h"

struct cell;

/* CERTIFICATE with a sentence: this home's node was told before that it is not in the cell. */
enum err departed_begin(const struct cell *cell, struct store_error *error);

/* The same question, for a home whose node does not run. */
bool departed_home(const char *home);

/* Once a second, with how many came before: ends the process, with a sentence, when the node is no
 * longer in the cell. */
void departed_tick(struct cell *cell, uint64_t ticks);

#endif
