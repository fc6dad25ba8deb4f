/* SPDX-License-Identifier: MIT
 *
 * log_repair.h: a replica that does not open for a damaged record fetches that record from the
 * other nodes' logs (core/store/gaps.h). It needs no view and no registry, and the other replicas
 * need not be open. So replicas that are damaged in different places repair each other.
 *
 * Invariants
 *   LR1  The replica's store stays closed until `done`.
 *   LR2  A replica of a Byzantine volume takes no record on one node's word.
 */
#ifndef PACTFS_NODE_CELL_LOG_REPAIR_H
#define PACTFS_NODE_CELL_LOG_REPAIR_H

#include <stdbool.h>

struct ask;
struct host;

/* `done` runs once, later. `repaired`: at least one gap was filled. */
void log_repair(struct host *host, void (*done)(struct host *host, bool repaired));

/* "log-records" {volume, after, until, inclusive, offset}: {records, total}, a part of the result
 * of log_collect. Stamps and records are hexadecimal. */
void request_log_records(struct ask *ask);

#endif
