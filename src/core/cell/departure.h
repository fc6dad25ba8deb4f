/* SPDX-License-Identifier: MIT
 *
 * departure.h: a node leaves the cell. COMMAND_LEAVE marks its record, the primaries move its
 * replicas away, and the leader removes it when it has nothing left.
 *
 * Invariants
 *   DP1  A node begins to leave only if the nodes that stay can take over the replicas of all that
 *        are leaving (command.h, CM3). Until it is removed, its departure can be cancelled.
 *   DP2  A node is removed only when no volume names it, or when it is dead and waiting would
 *        protect nothing.
 *   DP3  The change that removes its record revokes the last of its certificates.
 *   DP4  A node whose removal has failed does not hold up the others.
 */
#ifndef PACTFS_CORE_CELL_DEPARTURE_H
#define PACTFS_CORE_CELL_DEPARTURE_H

#include "core/cell/plane.h"
#include "core/cell/waits.h"

#define DEPARTURE_SERIALS 14u /* revoked in one change */

/* Ends plane_ops.retire. `serials` are the node's valid certificates; with `more` it has others,
 * and the next round goes on. */
void departure_retired(struct plane *plane, const uint64_t *serials, uint32_t count, bool more);
/* Ends it with an error; the next round begins anew. BUSY: the registry needs the node's member,
 * because that of the node `absent` does not work, or with 0 because it is the only one. */
void departure_refused(struct plane *plane, enum err err, uint32_t absent);
/* For a dry run, at the leader: what the removal of the node's registry member would wait for. */
struct controller_step departure_foresee(const struct plane *plane, uint32_t node);
/* For a node at which an administrator waits for that departure: removes the node now, if it is
 * dead and waiting would protect nothing. */
void departure_hasten(struct plane *plane, uint32_t node);

/* The name that a removed node had; "" if it was removed before release 0.6. It points into the
 * catalog. */
const char *departure_former_name(const struct catalog *catalog, uint32_t node);

#endif
