/* SPDX-License-Identifier: MIT
 *
 * purge.h: which deleted volumes give way when a disk fills up. The invariants are in purge.c.
 *
 * A deleted volume is *expendable* if it has the label PURGE_LABEL. Whoever deletes it sets that,
 * as the CSI driver does for a claim. Nodes of 0.4 ignore the label.
 */
#ifndef PACTFS_CORE_CELL_PURGE_H
#define PACTFS_CORE_CELL_PURGE_H

#include "core/cell/edit.h"

#define PURGE_LABEL_KEY "pactfs.org/purge"
#define PURGE_LABEL     PURGE_LABEL_KEY "=when-full"

/* Of two deleted volumes: is `a` purged for space before `b`? Expendable ones come first, and of
 * these the one that was deleted first. */
bool purge_precedes(const struct catalog *catalog, const struct cell_volume *a,
                    const struct cell_volume *b);
/* PU4: adds the label's removal to the edit that restores the volume. */
void purge_unmark(struct edit *edit, const struct cell_volume *volume);

#endif
