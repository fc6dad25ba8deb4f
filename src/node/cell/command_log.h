/* SPDX-License-Identifier: MIT
 *
 * command_log.h: the line that a node logs for each administrative command.
 *
 * Invariants
 *   CLG1  The line has each declared parameter (requests.c) that the request carries. Volumes and
 *         nodes have the names that they had when the command began.
 *   CLG2  It has no parameter that is declared SECRET, no password of a URL, and of an object only
 *         the name.
 */
#ifndef PACTFS_NODE_CELL_COMMAND_LOG_H
#define PACTFS_NODE_CELL_COMMAND_LOG_H

#include "core/metrics/activity.h"
#include "node/cell/ask.h"

/* Sets ask->arguments of a valid request. Call it before the command changes the catalog. */
void command_log_begin(struct ask *ask);
/* For a request with a caller. */
void command_log_end(struct ask *ask, const json_t *answer);

/* Snapshots and quotas are changed by file operations. Has this one changed any? Only successes
 * count, because every user of a mount could fill the log with refusals. For any thread. */
bool command_log_wants(const struct activity_event *event);
/* Logs such an operation of a client on `machine`. */
void command_log_operation(const char *volume, const char *machine, const struct fs_op *op);

#endif
