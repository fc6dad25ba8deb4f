/* SPDX-License-Identifier: MIT
 *
 * controllers.h: the controllers that plane_tick runs; see plane.h.
 */
#ifndef PACTFS_CORE_CELL_CONTROLLERS_H
#define PACTFS_CORE_CELL_CONTROLLERS_H

#include "core/cell/presence.h"
#include "core/cell/waits.h"

/* --- assignment.c --- */

#define ASSIGNMENT_ROOM_EXTRA (UINT64_C(64) << 20) /* bytes, beside what a volume needs now */

void assignment_tick(struct plane *plane);
/* Writes the volume's next replicas and move, unless its record changes first. */
void assignment_change(struct plane *plane, struct cell_volume *volume, const struct placement *p,
                       const struct replica_move *move);
void assignment_hand_over(struct plane *plane, struct cell_volume *volume, uint32_t to,
                          enum successor_history successor);

/* --- balance.c --- */

/* For a volume that this node leads, and for which placement has no step. With `may_begin` false
 * it only observes. */
struct controller_step balance_step(struct plane *plane, struct cell_volume *volume,
                                    const struct places_view *there, const struct placement *p,
                                    bool may_begin);

/* --- shortfall.c --- */

/* For a volume that this node leads, and for which placement has no step. Idle: it needs none. */
struct controller_step shortfall_of(const struct plane *plane, const struct places_view *there,
                                    const struct placement *p);
/* Why that replica is not current. */
struct controller_step shortfall_of_replica(const struct plane *plane,
                                            const struct places_view *there, uint32_t node);
/* Why there is no spare. `leaver` is about to leave, or is 0. */
struct controller_step shortfall_of_spares(const struct plane *plane,
                                           const struct cell_volume *volume,
                                           const struct placement *p, uint32_t leaver);
uint32_t shortfall_staying(const struct placement *p); /* replicas */

/* --- growth.c --- */

void growth_tick(struct plane *plane);

/* --- log_return.c --- */

void log_return_tick(struct plane *plane);

/* --- departure.c --- */

/* A node with a replica of the volume that is leaving; 0: there is none. */
uint32_t departure_leaver(const struct catalog *catalog, const struct cell_volume *volume);

/* --- at the leader --- */

void departure_tick(struct plane *plane);
void purge_tick(struct plane *plane);
void purge_relieve(struct plane *plane);
void s3_purge_tick(struct plane *plane);
void transfer_tick(struct plane *plane);
void selection_tick(struct plane *plane);

#endif
