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

/* usage_here.c: "volume-usage-here". */
void request_volume_usage_here(struct ask *ask);

#endif
