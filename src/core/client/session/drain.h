/* SPDX-License-Identifier: MIT
 *
 * drain.h: the drain rate: how fast the replicas answer the data that this client writes. It
 * includes the client's link, the links between the replicas, and their disks.
 */
#ifndef PACTFS_CLIENT_SESSION_DRAIN_H
#define PACTFS_CLIENT_SESSION_DRAIN_H

#include <stdint.h>

/* Bounds of dirty data, in bytes; and the limit before anything has been measured. */
#define DIRTY_LEAST (256u << 10)
#define DIRTY_MOST  (16u << 20)
#define DIRTY_FIRST (2u << 20)

/* All zero at first. */
struct drain {
    uint64_t bytes, busy_ns; /* answered lately; the time that this took */
    uint64_t accounted_ns;
    uint64_t moved_ns; /* when data of any request last moved on a link; 0: never */
};

/* Call before `in_flight`, the bytes that are sent and not answered, changes. */
void drain_account(struct drain *drain, uint64_t in_flight, uint64_t now_ns);
/* `bytes` of those in flight have been answered. */
void drain_answered(struct drain *drain, uint64_t in_flight, uint64_t bytes, uint64_t now_ns);

/* Bytes that drain in this time, within the bounds above. */
uint64_t drain_dirty_limit(const struct drain *drain, uint64_t within_ns);
/* How long so many bytes may take before their answer is overdue. */
uint64_t drain_takes_ns(const struct drain *drain, uint64_t bytes);

#endif
