/* SPDX-License-Identifier: MIT
 *
 * clock.h: compares the nodes' clocks, and steers this process's (core/membership/cell_time.h).
 *
 * HOME/clock.json keeps the settled time, the last jumps and undated periods. A volume's period
 * is undated if its timestamps ran ahead then, so that a time in it names no state.
 */
#ifndef PACTFS_NODE_CELL_MACHINES_CLOCK_H
#define PACTFS_NODE_CELL_MACHINES_CLOCK_H

#include "core/cell/report/node.h"
#include "node/cell/ask.h"

/* After nodes_begin, and before any replica is opened. */
void cell_clock_begin(struct cell *cell);
void cell_clock_end(struct cell *cell);
/* True for up to 3 s after a start at an unexpected time, until other nodes have told theirs.
 * Replicas stay closed meanwhile. */
bool cell_clock_pending(const struct cell *cell);
/* In ns since 1970. If the clock is wrong, the first errs early: it decides what has expired. The
 * second errs late: a lifetime begins with it. */
int64_t cell_clock_earliest(const struct cell *cell);
int64_t cell_clock_latest(const struct cell *cell);
struct clock_report cell_clock_report(const struct cell *cell);

/* Answers {"system_ns"}. */
void request_clock(struct ask *ask);
/* Answers {"periods": [{"from", "to"}]}, in ns since 1970. "from" is 0 if it is unknown. */
void request_volume_undated(struct ask *ask);

#endif
