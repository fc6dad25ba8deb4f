/* SPDX-License-Identifier: MIT
 *
 * cluster_savers.h: programs beside the workload, one on each agent, that write many times the
 * volume's size while they keep little: they rewrite files, append to a log, and make and remove
 * files. The volume must never be full. In the end each file is one whole version, each program's
 * last version is there under some name, no record is lost or doubled, and no removed file is back.
 *
 * Options  savers-ms       each pauses for up to so long between two actions; 0: there are none
 *          savers-open-ms  and between opening a file and its first write
 */
#ifndef PACTFS_SIM_CLUSTER_SAVERS_H
#define PACTFS_SIM_CLUSTER_SAVERS_H

struct savers;
struct cluster;

/* They work until the faults end. NULL: the scenario has none; the other calls accept that. */
struct savers *savers_new(struct cluster *cluster);
/* NULL: none has an action under way. */
const char *savers_unrest(const struct savers *all);
void savers_inspect(struct savers *all);
void savers_free(struct savers *all);

#endif
