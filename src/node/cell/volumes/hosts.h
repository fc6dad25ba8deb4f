/* SPDX-License-Identifier: MIT
 *
 * hosts.h: the replicas of this node. host.h describes one.
 */
#ifndef PACTFS_NODE_CELL_VOLUMES_HOSTS_H
#define PACTFS_NODE_CELL_VOLUMES_HOSTS_H

#include "core/cell/plane.h"

struct cell_hosts {
    struct host *first;
    uint32_t count;
    struct host *opening; /* one at a time */
    bool stopped;
    struct signer *signer; /* volumes/trusted.h; NULL: nobody needed it yet */
    uint32_t lies;         /* in which ways: enum lie; corrupt.h */
};

/* From this home: the volumes it has replicas of, before the registry has said anything. */
void hosts_load(struct cell *cell);
/* What the registry says of the volume has changed. */
void host_follow(struct cell *cell, struct cell_volume *volume);
void host_deliver(struct cell *cell, uint32_t from, const struct message *message);
void hosts_lost(struct cell *cell, uint32_t peer);
void hosts_stop(struct cell *cell); /* then cell->hosts.stopped, and stop_further */
struct replica_manager *
host_manager(const struct cell_volume *volume); /* NULL: it does not run here */
struct store *host_store(const struct cell_volume *volume);
const char *host_trouble(const struct cell_volume *volume); /* "" or a sentence */
void hosts_tidy(struct cell *cell); /* removes what is not needed any more */

#endif
