/* SPDX-License-Identifier: MIT
 *
 * cluster_guests.h: virtual machines beside the workload. Two hosts each run one guest, and compete
 * for a third image, which they lock as QEMU does. Hosts are partitioned, and all nodes restart at
 * once, also for longer than the hosts' timeout.
 *
 * Invariants (the promise "guests")
 *   GU1  A guest whose image no other host wants gets no error.
 *   GU2  A guest reads what it wrote last. After a takeover it finds all that was flushed.
 *   GU3  No write succeeds that began after another host had taken the image.
 *
 * Options  guests   1: there are guests
 */
#ifndef PACTFS_SIM_CLUSTER_GUESTS_H
#define PACTFS_SIM_CLUSTER_GUESTS_H

struct cluster;

/* Without the option, these do nothing. */
void guests_begin(struct cluster *cluster);
const char *guests_unrest(const struct cluster *cluster); /* NULL: all have shut down */
void guests_end(struct cluster *cluster);

#endif
