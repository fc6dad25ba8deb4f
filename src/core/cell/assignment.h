/* SPDX-License-Identifier: MIT
 *
 * assignment.h: a volume's replicas follow its contract. The node of its primary takes one step at
 * a time, by core/membership/placement.h.
 *
 * Invariants
 *   AS1  A replica is lost when it has been away for `replace`, and its repair has made no progress
 *        for as long. Only the primary sees progress, so a new primary begins that count anew.
 *   AS2  A step is written only over the record and the view that it was taken from, so a deposed
 *        primary cannot remove its successor. It adds a node only with the load that it was chosen
 *        for (edit.h, ED5).
 *   AS3  A move that clients hold up is given up only when it has itself lasted for its deadline.
 *        The primary counts the wait across all attempts, which include those of earlier moves.
 *   AS4  A voter that is being repaired counts as away: it gets no role, and replaces no replica.
 *   AS5  A multi-site replica is taken away only by a node whose own replica has drained it
 *        (core/replica/gossip/peer_barrier.h).
 */
#ifndef PACTFS_CORE_CELL_ASSIGNMENT_H
#define PACTFS_CORE_CELL_ASSIGNMENT_H

#include "core/cell/presence.h"
#include "core/cell/waits.h"

/* For how long clients may hold up a planned move of any kind. */
uint64_t assignment_deadline_ns(const struct contract *contract);
/* For how long this node has seen the volume's move under way. */
uint64_t assignment_move_age_ns(const struct plane *plane, const struct cell_volume *volume);

/* For how long the target of the volume's move must not become the primary yet, in nanoseconds.
 * Mounts ask for the cell's nodes once a minute, and a new primary ends the sessions of those that
 * do not reach it. */
uint64_t assignment_unannounced_ns(const struct plane *plane, const struct places_view *view);
/* The same for any node. */
uint64_t assignment_unknown_ns(const struct plane *plane, const struct places_view *view,
                               uint32_t node);

/* For a dry run: what the volume would wait for if that node left. Pins pass from it to
 * `successor`, unless that is 0. Only the primary's node answers with a wait. */
struct controller_step assignment_foresee(struct plane *plane, struct cell_volume *volume,
                                          uint32_t leaver, uint32_t successor);

#endif
