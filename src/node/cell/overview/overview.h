/* SPDX-License-Identifier: MIT
 *
 * overview.h: how the whole cell is doing, and how its last hour was: for those who look after it
 * (pactfs web).
 *
 * Any node answers. It asks the others (gather.h): each says of the volumes that it leads what
 * nobody else knows. The requests are in requests.h.
 */
#ifndef PACTFS_NODE_CELL_OVERVIEW_OVERVIEW_H
#define PACTFS_NODE_CELL_OVERVIEW_OVERVIEW_H

#include "core/cell/report/node.h"

#include <jansson.h>

struct cell;
struct overview;

struct overview *overview_new(struct cell *cell);
/* Once a second: looks what has changed, and notes this node's figures. */
void overview_tick(struct overview *overview);
/* `calls` in a second. `took_us` is the mean of one, and `waits_for` what takes most of that. */
struct load_report overview_load(const struct overview *overview);

#endif
