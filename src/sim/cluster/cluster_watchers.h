/* SPDX-License-Identifier: MIT
 *
 * cluster_watchers.h: a watcher on each agent follows the change feed of the whole volume, and
 * keeps a tree by its events alone. Beside the workload, a program on each agent creates, closes,
 * links, moves and removes files and directories. The invariants are in cluster_watchers.c.
 *
 * Options  watchers-ms   each program pauses for up to so long between two actions; 0: there are
 *                        neither programs nor watchers
 *          feed-events   so many are kept for watchers; 0: as many as by default
 */
#ifndef PACTFS_SIM_CLUSTER_WATCHERS_H
#define PACTFS_SIM_CLUSTER_WATCHERS_H

struct cluster;
struct observers;

/* The programs work until the faults end. NULL: the scenario has none; all calls accept that. */
struct observers *observers_new(struct cluster *cluster);
/* NULL: no action is under way, and each watcher has the volume's tree. */
const char *observers_unrest(struct observers *all);
/* Before the agents end. */
void observers_stop(struct observers *all);
/* After that. */
void observers_free(struct observers *all);

#endif
