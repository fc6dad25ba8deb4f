/* SPDX-License-Identifier: MIT
 *
 * pace.h: repair gives way to clients.
 */
#ifndef PACTFS_REPLICA_REPAIR_PACE_H
#define PACTFS_REPLICA_REPAIR_PACE_H

#include "core/env/env.h"
#include "core/replica/clients/clients.h"

#define PACE_PIECE_NS UINT64_C(1000000) /* what one piece of work for a joiner should take */

struct repair;

/* The speed beside clients follows their latency, by additive increase and multiplicative decrease
 * (Chiu and Jain 1989). All zero: the least speed, and nothing is known. */
struct pace_speed {
    uint32_t steps;   /* it is this many times the least speed faster than that */
    uint64_t base_ns; /* the clients' mean latency at the least speed */
    uint64_t sampled_ns;
    struct clients_latency sample; /* as it was then */
};
/* Clients are active, and `latency` is as of `now`. */
void pace_speed_adjust(struct pace_speed *speed, struct clients_latency latency, uint64_t now);

/* What is given to replicas that join, in pieces. Each costs time: four times as long as the loop
 * worked for it; or what its bytes take at the speed at which repair may use disks and network
 * beside clients, whichever is more. While there are calls of clients, no piece begins before those
 * before it are paid for. A timer is late by a millisecond or two, so a little may be paid late. */
struct pace {
    struct env_timer timer;
    struct pace_speed speed;
    bool resting;
    uint64_t paid;     /* up to this time everything given is paid for */
    uint64_t began;    /* the work under way */
    uint64_t requests; /* how many there had been after the last piece */
    uint64_t called;   /* when there last were calls */
};

/* The loop works for a piece between these two; `bytes` of it were sent. */
void pace_begin(struct repair *r);
void pace_end(struct repair *r, uint64_t bytes);
/* next(timer) runs when there may be another piece. */
void pace_rest(struct repair *r, void (*next)(struct env_timer *timer));
struct repair *pace_rested(struct env_timer *timer); /* in next, first */
void pace_stop(struct repair *r);

#endif
