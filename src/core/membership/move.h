/* SPDX-License-Identifier: MIT
 *
 * move.h: moving one replica of a volume to a node that has none, one placement step at a time.
 * Pure. The move is part of the volume's record, so any primary continues it.
 *
 * Invariants
 *   MV1  The source is dropped only when the target and as many replicas as the contract wants are
 *        in the view (placement.h, P2 and P3).
 *   MV2  The move ends in the step that drops the source or, if it is abandoned, the target.
 *        Both stay if the volume needs them. Nothing of the move remains afterwards.
 *   MV3  An abandoned move keeps a complete target that the volume needs for its replica count.
 *   MV4  While the target is incomplete, no other replica is dropped without a replacement.
 */
#ifndef PACTFS_CORE_MEMBERSHIP_MOVE_H
#define PACTFS_CORE_MEMBERSHIP_MOVE_H

#include "core/membership/placement.h"

/* All zero: no replica is moving. */
struct replica_move {
    uint32_t from, to; /* two different nodes */
    bool primary;      /* `to` becomes the primary, even if `from` is not */
    bool cancelled;
};

/* placement_next for a volume with a move. `nodes` is placement->nodes, and is changed. With
 * PLACEMENT_CHANGE, *move is the next record's: zero if the move has ended.
 *
 * A move is abandoned when it is cancelled, when its target is lost or leaves, when its source was
 * replaced meanwhile, or when the contract has come to name or to need the source. */
enum placement_step move_next(struct placement *placement, struct placement_node *nodes,
                              struct replica_move *move);

#endif
