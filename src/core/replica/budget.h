/* SPDX-License-Identifier: MIT
 *
 * budget.h: what one request may cost a node. All volumes of a node share its loop and its memory,
 * so work of unbounded size has to come in several requests or steps.
 */
#ifndef PACTFS_REPLICA_BUDGET_H
#define PACTFS_REPLICA_BUDGET_H

#include "core/replica/request.h"

#define BUDGET_MIB 64u /* of a request's workspace */

/* R7 of execute.c. Replicas that have agreed on a request all have to come to its result. */
static inline bool budget_is_spent(const struct request *request)
{
    return request->ws.arena.held > (size_t)BUDGET_MIB << 20 && !request->commit_at.time;
}

#endif
