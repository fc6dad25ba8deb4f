/* SPDX-License-Identifier: MIT
 *
 * planned.h: a handover that an administrator or the placement has asked for. Unlike that of a
 * primary which stops or is full, it can wait (clients/planned_move.h). Both functions take a
 * replica manager of any scheme.
 */
#ifndef PACTFS_REPLICA_PRIMARY_PLANNED_H
#define PACTFS_REPLICA_PRIMARY_PLANNED_H

#include "core/replica/clients/planned_move.h"
#include "core/replica/manager.h"

/* As rm_hand_over. HELD: there are blockers, and nothing has changed; ask again. */
void planned_hand_over(struct replica_manager *rm, uint32_t to, enum successor_history successor,
                       rm_done *done, void *ctx);
/* What has stopped a handover, or a move to another cell, just now; returns for how long. */
uint64_t planned_blockers(struct replica_manager *rm,
                          void (*each)(void *ctx, const struct move_blocker *blocker), void *ctx);

#endif
