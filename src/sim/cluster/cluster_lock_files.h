/* SPDX-License-Identifier: MIT
 *
 * cluster_lock_files.h: a program on each client, beside the workload, that takes a lock with
 * mkdir, reads the size of a file, appends that number to it, and removes the lock. In the end each
 * number must equal its offset, whatever the outages were. A program ends at its first error, and
 * another one takes its place.
 *
 * Options  lock-files-ms   the longest pause of such a program
 */
#ifndef PACTFS_SIM_CLUSTER_LOCK_FILES_H
#define PACTFS_SIM_CLUSTER_LOCK_FILES_H

#include <stdbool.h>
#include <stdint.h>

struct cluster;
struct lock_files;

/* The programs run until the faults end. NULL: the scenario has none; the other calls accept
 * that. */
struct lock_files *lock_files_new(struct cluster *cluster);
/* Is this one of them, and has it not ended? */
bool lock_files_runs(const struct lock_files *all, uint32_t program);
void lock_files_inspect(struct lock_files *all);
void lock_files_free(struct lock_files *all); /* after the clients have ended */

#endif
