/* SPDX-License-Identifier: MIT
 *
 * local_copy.h: keeps HOME/registry.saved (node/saved_registry.h) current, and starts the node
 * from it.
 *
 * Invariants
 *   LC1  Only a complete listing of a registry that knows this node replaces the saved keys.
 *   LC2  Every file that is written has all revocations that this node knows.
 *   LC3  A copy with changes that the registry had lost is kept as HOME/registry.superseded.
 *   LC4  Restored records have revision 0 and no view, so no change of the registry and no
 *        deletion rests on them.
 */
#ifndef PACTFS_NODE_CELL_REGISTRY_LOCAL_COPY_H
#define PACTFS_NODE_CELL_REGISTRY_LOCAL_COPY_H

#include <jansson.h>

#include "core/cell/registry_rescue.h"
#include "core/cell/report/node.h"

struct cell;

/* Reads the file. A missing or damaged one counts as empty. */
void local_copy_open(struct cell *cell);
/* Passes the saved keys with this prefix to `take`. */
void local_copy_restore(struct cell *cell, const char *prefix,
                        void (*take)(void *ctx, const struct registry_item *item), void *ctx);
/* As loaded or last written; valid until control returns to the loop. */
const struct saved_registry *local_copy_last(const struct cell *cell);
/* LC3 */
void local_copy_supersede(struct cell *cell, const struct registry_state *state);
/* Follows the registry until local_copy_end, which flushes. */
void local_copy_begin(struct cell *cell);
void local_copy_end(struct cell *cell);

/* Writes the file without the usual delay, on a worker. */
void local_copy_save_soon(struct cell *cell);
/* Writes unsaved changes before it returns. */
void local_copy_flush(struct cell *cell);
/* Without the history. */
struct saved_report local_copy_report(const struct cell *cell);

#endif
