/* SPDX-License-Identifier: MIT
 *
 * minority.h: an overview from the smaller side of what may be a network partition. Its diagnosis
 * blames the nodes on the other side and reports an outage, although the cell may work there.
 */
#ifndef PACTFS_DASHBOARD_MINORITY_H
#define PACTFS_DASHBOARD_MINORITY_H

#include "core/cell/diagnosis/diagnosis.h"

struct minority {
    const struct node_facts *informant;
    ROWS_OF(const struct node_facts *) unreached; /* their machines give no sign of life */
};

/* Could the unreached nodes have the registry among themselves? */
bool minority_is_possible(const struct minority *minority, const struct cell_facts *facts);
bool minority_lacks(const struct minority *minority, uint32_t node);
/* The partition, and of `whole` only what this side knows. It points into both and the arena. */
struct diagnosis minority_diagnosis(const struct minority *minority, const struct cell_facts *facts,
                                    const struct diagnosis *whole, struct arena *arena);

#endif
