/* SPDX-License-Identifier: MIT
 *
 * usage.h: who uses a volume. Both requests take {"volume", "locks"}, and answer a usage_report,
 * which has locks only if they are asked for.
 */
#ifndef PACTFS_NODE_CELL_USAGE_H
#define PACTFS_NODE_CELL_USAGE_H

#include <jansson.h>

#include "core/cell/report/usage.h"

#define USAGE_HERE_MS 5000u /* within which a running node answers for itself */

struct ask;

/* usage.c: "volume-usage" asks each node with a replica, and merges the answers. */
void request_volume_usage(struct ask *ask);
/* Omits rows until the answer fits into a message. */
json_t *usage_answer(struct usage_report *report);

/* The order of a list of locks. Its end is omitted first, so the contended locks stay. */
enum lock_rank { RANK_WAITS, RANK_BLOCKS, RANK_OTHER, LOCK_RANKS };
/* `listed` has the locks that come before it, so it begins with the waiters. */
enum lock_rank usage_lock_rank(const struct lock_report *lock, const struct usage_report *listed);

/* usage_here.c: "volume-usage-here". */
void request_volume_usage_here(struct ask *ask);

#endif
