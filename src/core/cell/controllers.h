/* SPDX-License-Identifier: MIT
 *
 * controllers.h: the controllers that plane_tick runs; see plane.h.
 */
#ifndef PACTFS_CORE_CELL_CONTROLLERS_H
#define PACTFS_CORE_CELL_CONTROLLERS_H

#include "core/cell/presence.h"

/* --- assignment.c --- */

#define ASSIGNMENT_ROOM_EXTRA (UINT64_C(64) << 20) /* bytes, beside what a volume needs now */

void assignment_tick(struct plane *plane);
/* Writes the volume's next replicas and move, unless its record changes first. */
void assignment_change(struct plane *plane, struct cell_volume *volume, const struct placement *p,
                       const struct replica_move *move);
void assignment_hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                          enum successor_history successor);

/* --- balance.c --- */

/* For a volume that this node leads, and that needs no step by its contract. True: a step has
 * begun. With `may_begin` false it only observes. */
bool balance_step(struct plane *plane, struct cell_volume *volume, const struct places_view *there,
                  const struct placement *p, bool may_begin);

/* --- log_return.c --- */

void log_return_tick(struct plane *plane);

/* --- at the leader --- */

void departure_tick(struct plane *plane);
void purge_tick(struct plane *plane);
void purge_relieve(struct plane *plane);
void s3_purge_tick(struct plane *plane);
void transfer_tick(struct plane *plane);
void selection_tick(struct plane *plane);

#endif
