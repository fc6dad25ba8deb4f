/* SPDX-License-Identifier: MIT
 *
 * writeback.h: a rescued registry may lack the last changes. Each node puts back those that its
 * saved copy has, when it first sees the rescue. Of deletions it repeats only those of names.
 *
 * Each change also appends two numbers to the rescue's mark: the mark's revision until then, and
 * that of the copy. So the mark tells which copy wrote at which revision. Nodes before release 0.5
 * drop this list, and all earlier changes then count as the rescue's own.
 *
 * Invariants
 *   WB1  Only changes after the mark's `known` are put back, and `known` then grows. A key from a
 *        newer copy stays. So the newest copy wins, in whatever order the nodes return.
 *   WB2  A key that anything else has written since the rescue stays as it is.
 *   WB3  Views and node records are only added: their owners correct them.
 */
#ifndef PACTFS_CORE_CELL_WRITEBACK_H
#define PACTFS_CORE_CELL_WRITEBACK_H

#include "core/cell/registry_rescue.h"

struct plane;

/* Reads this node's saved copy into the arena; it is empty if there is none. */
typedef void writeback_loader(struct plane *plane, struct arena *arena, struct saved_registry *out);

struct writeback {
    bool rescued;  /* ever */
    uint64_t base; /* grows with each rescue of etcd; 0: there was none */
    bool busy;     /* the catalog may lack changes that the copy has */
    /* private */
    bool editing;
    writeback_loader *load;
    struct arena arena;
    struct saved_registry saved; /* from before the rescue, while busy */
};

/* Before the catalog is filled. The plane calls the other two. */
void writeback_begin(struct plane *plane, writeback_loader *load);
void writeback_tick(struct plane *plane);
void writeback_end(struct plane *plane);

#endif
