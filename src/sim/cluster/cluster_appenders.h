/* SPDX-License-Identifier: MIT
 *
 * cluster_appenders.h: programs beside the workload, on all agents, that append records to one
 * file. In the end it must consist of whole records, and have each acknowledged one exactly once.
 *
 * Options  appenders   their number, at most 64
 */
#ifndef PACTFS_SIM_CLUSTER_APPENDERS_H
#define PACTFS_SIM_CLUSTER_APPENDERS_H

#define APPENDERS_MOST 64u

struct appenders;
struct cluster;

/* Makes the file, and appends until the faults end. NULL: the scenario has none; the other calls
 * accept that. */
struct appenders *appenders_new(struct cluster *cluster);
void appenders_inspect(struct appenders *all);
void appenders_free(struct appenders *all);

#endif
