/* SPDX-License-Identifier: MIT
 *
 * advice.h: what a change of a volume's replicas costs, and the commands that refusals advise.
 *
 * Invariants
 *   ADV1  An advised `volume set` gives a legal change of the contract: the parser decides.
 *   ADV2  Advice that deletes replicas, or lowers the failures that they survive, says so.
 *   ADV3  The advised command ends the sentence.
 */
#ifndef PACTFS_CORE_CELL_ADVICE_H
#define PACTFS_CORE_CELL_ADVICE_H

#include "core/base/line.h"
#include "core/cell/catalog.h"

struct plane;

/* The node failures that `placed` working replicas of such a volume survive, whatever the registry
 * does (tolerance.h). `placed` is at most contract->replicas. */
uint32_t advice_survived(const struct contract *contract, uint32_t placed);

/* The name of the node that runs the cell's own registry alone, because too few nodes stay for a
 * replicated one; or NULL. It points into the catalog. */
const char *advice_lone_registry(const struct catalog *catalog);

/* Adds ", or delete 1 of its replicas: pactfs volume set NAME replicas=2 min-replicas=1". If the
 * contract cannot have so few, it adds "." and returns false. */
bool advice_add_fewer(struct line *line, const char *name, const struct contract *contract,
                      uint32_t replicas);

/* Could a volume of that scheme have one replica? */
bool advice_may_be_single(const struct contract *contract);

/* Would the cell's own registry cease to survive a failure if this node left? */
bool advice_weakens_registry(const struct catalog *catalog, uint32_t node);

/* May the node's replica have changes that no other has received, and that it cannot send now? */
bool advice_may_have_unsent(struct plane *plane, const struct cell_volume *volume, uint32_t node);
/* What giving up such a replica loses, and how to get it back. `more`: the number of other such
 * replicas that go with it. */
void advice_say_unsent(const struct catalog *catalog, const struct cell_volume *volume,
                       uint32_t node, uint32_t more, struct store_error *loses);

/* Why `node` cannot leave while too few nodes remain for the volume's replicas. Returns NO_VIEW. */
enum err advice_refuse_leave(const struct catalog *catalog, const struct cell_volume *volume,
                             uint32_t node, struct store_error *why);

#endif
