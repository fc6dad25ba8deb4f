/* SPDX-License-Identifier: MIT
 *
 * stored.h: what a member's database says about its cluster, read without etcd. The member may run
 * meanwhile. Nothing here allocates, so it is safe between fork and exec.
 */
#ifndef PACTFS_IO_ETCD_STORED_H
#define PACTFS_IO_ETCD_STORED_H

#include <stdint.h>

/* Zeros where the database is missing, damaged or new. */
struct etcd_stored {
    uint32_t version;  /* of the cluster, as etcd_version_read gives it */
    uint32_t learners; /* members that are stored as such */
};

/* `dir` as in etcd_child_options. */
struct etcd_stored etcd_stored_in(const char *dir);
/* Of an open database file. */
struct etcd_stored etcd_stored_read(int fd);

#endif
