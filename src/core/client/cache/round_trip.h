/* SPDX-License-Identifier: MIT
 *
 * round_trip.h: the round-trip time to the primary, without queues and waits: the minimum of the
 * recent samples. It falls at once, and rises within 2 * ROUND_TRIP_SAMPLES replies, as when a
 * laptop leaves the office or a distant replica becomes the primary.
 */
#ifndef PACTFS_CLIENT_CACHE_ROUND_TRIP_H
#define PACTFS_CLIENT_CACHE_ROUND_TRIP_H

#include <stdint.h>

#define ROUND_TRIP_SAMPLES 16u

/* All zero at first. */
struct round_trip {
    uint64_t ns;        /* 0: unknown */
    uint64_t window_ns; /* the minimum of the last `samples` */
    uint32_t samples;
};

static inline void round_trip_sample(struct round_trip *trip, uint64_t took_ns)
{
    if (!trip->ns || took_ns < trip->ns)
        trip->ns = took_ns;
    if (!trip->samples || took_ns < trip->window_ns)
        trip->window_ns = took_ns;
    if (++trip->samples == ROUND_TRIP_SAMPLES)
        *trip = (struct round_trip){.ns = trip->window_ns};
}

#endif
