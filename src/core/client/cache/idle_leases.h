/* SPDX-License-Identifier: MIT
 *
 * idle_leases.h: a client turns exclusive leases that it has stopped using into shared ones. It
 * keeps its cache, and its failure then delays nobody (replica/clients/grace_period.c).
 *
 * No list of inodes is sent. Both sides note for each lease the order of the last request that used
 * it, and a renewal releases all leases up to an order.
 *
 * Invariants
 *   IL1  No change is answered under a lease whose order is below the cache's `owned_from`.
 *   IL2  That order is released only when all changes that were answered before have been made. So
 *        the primary knows of every later use.
 *   IL3  A lease that was used in the current period stays exclusive for all of the next.
 */
#ifndef PACTFS_CLIENT_CACHE_IDLE_LEASES_H
#define PACTFS_CLIENT_CACHE_IDLE_LEASES_H

#include <stdint.h>

struct remote;

struct idle_leases {
    uint64_t period_from; /* the order of the current period's first request */
    uint64_t period_ends_ns;
    uint64_t after;    /* IL2: the last change of the previous period */
    uint64_t released; /* as in message_behind */
};

void idle_leases_tick(struct remote *remote, uint64_t now);

#endif
