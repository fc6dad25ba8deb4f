/* SPDX-License-Identifier: MIT
 *
 * writeback.h: a rescued registry may lack the last changes. Each node puts back those that its
 * saved copy has, whenever it first sees the rescue.
 *
 * Invariants
 *   WB1  Only changes after the mark's `known` are put back, and `known` then grows. So the newest
 *        copy wins, in whatever order the nodes return.
 *   WB2  A key that has changed since the mark was written stays as it is.
 *   WB3  Views and node records are only added: their owners correct them.
 */
#ifndef PACTFS_NODE_CELL_WRITEBACK_H
#define PACTFS_NODE_CELL_WRITEBACK_H

#include "core/base/arena.h"
#include "core/base/bytes.h"

#define RESCUE_KEY "rescued"

struct cell;

/* The value of RESCUE_KEY. */
struct rescue_mark {
    uint64_t base;  /* revisions from before the rescue are smaller */
    uint64_t known; /* the registry has the changes up to this one of them */
};
struct bytes rescue_mark_encode(struct rescue_mark mark, struct arena *arena);
struct rescue_mark rescue_mark_decode(struct bytes value); /* zeros if it is none */

void writeback_begin(struct cell *cell);
void writeback_tick(struct cell *cell); /* once a second */
void writeback_end(struct cell *cell);
bool writeback_busy(const struct cell *cell);
bool writeback_was_rescued(const struct cell *cell); /* ever */
/* Grows with each rescue of etcd; 0: there was none. */
uint64_t writeback_rescue_base(const struct cell *cell);

#endif
