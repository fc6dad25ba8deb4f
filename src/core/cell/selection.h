/* SPDX-License-Identifier: MIT
 *
 * selection.h: placement by the labels of nodes. The leader translates a volume's selector into
 * on/UUID, which nodes of every version obey. label/on/UUID has that value, a line break, and the
 * selector.
 *
 * Invariants
 *   SE1  A selector counts only while on/UUID is what was written with it. So naming nodes through
 *        an older node ends it, too.
 *   SE2  A change of labels never lowers a volume's number of replicas (placement.h, P8).
 *   SE3  A change of on/UUID is ordered with the commands, which judge by it who may leave.
 */
#ifndef PACTFS_CORE_CELL_SELECTION_H
#define PACTFS_CORE_CELL_SELECTION_H

#include "core/cell/edit.h"

/* The selector by which the volume is placed, or "". */
const char *selection_of(const struct catalog *catalog, const struct cell_volume *volume);

struct selection_wish {
    const char *selector;
    const struct contract *contract;
    const struct cell_volume *volume; /* NULL: a new one */
};
/* The nodes that the selector stands for. NO_VIEW, USAGE: with a sentence. */
enum err selection_choose(const struct catalog *catalog, const struct selection_wish *wish,
                          struct placement_on *on, struct store_error *why);
/* Adds on/UUID and label/on/UUID to an edit. `selector` may be NULL, and `on` empty. */
void selection_put(struct edit *edit, const uint8_t uuid[16], const struct placement_on *on,
                   const char *selector);
/* The replicas on nodes that do not match the volume's selector. */
uint32_t selection_misplaced(const struct catalog *catalog, const struct cell_volume *volume);
/* Are there matching nodes for all of those? */
bool selection_can_move(const struct catalog *catalog, const struct cell_volume *volume);

#endif
