/* SPDX-License-Identifier: MIT
 *
 * cluster_accidents.h: the faults restore, clone, registry-restore and shutdown. Each involves
 * several nodes, so one happens at a time.
 *
 * Promises
 *   alone        A node that runs from an outdated home does not lead while no other node runs.
 *   preserved    After the registry went back, every name that was committed before is in the
 *                volume, or in a replica in quarantine. It needs the workload `set`.
 *   shutdown     After an orderly stop of all nodes of a volume at rest, it serves without any one
 *                of them, and no replica goes into quarantine.
 */
#ifndef PACTFS_SIM_CLUSTER_ACCIDENTS_H
#define PACTFS_SIM_CLUSTER_ACCIDENTS_H

#include "sim/scenario/scenario.h"

struct cluster;
struct cluster_node;

/* NULL, or a sentence: why the scenario cannot have them. */
const char *accidents_refuse(const struct scenario *scenario);
void accident_fault(struct cluster_node *node, enum fault_kind kind, bool begins);
void accidents_stepped(struct cluster *cluster);
/* A stale replica that goes on alone begins a branch, and clients may read it before it loses. A
 * restored or cloned home is fenced, so it explains none. */
bool accidents_explain_fork(const struct cluster *cluster);
/* At rest. */
void accidents_inspect(struct cluster *cluster);
void accidents_end(struct cluster *cluster);
/* From the time at which a node is copied until its clone starts. */
uint64_t clone_delay_ms(const struct scenario *scenario);

#endif
