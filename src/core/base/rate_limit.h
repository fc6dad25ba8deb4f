/* SPDX-License-Identifier: MIT
 *
 * rate_limit.h: a token bucket for bytes. A sender that is admitted may overdraw it, and the next
 * one waits until that is paid for. So over any time the excess is a burst, and what is in flight.
 */
#ifndef PACTFS_BASE_RATE_LIMIT_H
#define PACTFS_BASE_RATE_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

#define RATE_BURST_NS UINT64_C(500000000) /* unused time that is made up for */

/* Times are those of the monotonic clock. Each function takes NULL for no limit. */
struct rate_limit {
    uint64_t bytes_per_s; /* 0: no limit; may be changed at any time */
    uint64_t paid_ns;     /* all that was sent is paid for at this time */
};

static inline bool rate_admits(const struct rate_limit *limit, uint64_t now_ns)
{
    return !limit || !limit->bytes_per_s || limit->paid_ns <= now_ns;
}

/* For a sender that leaves the bucket to those of rate_admits, if they want it. */
static inline bool rate_has_spare(const struct rate_limit *limit, uint64_t now_ns)
{
    return !limit || !limit->bytes_per_s || limit->paid_ns + RATE_BURST_NS / 2 <= now_ns;
}

/* `bytes`: below 2^40. */
static inline void rate_spend(struct rate_limit *limit, uint64_t bytes, uint64_t now_ns)
{
    if (!limit || !limit->bytes_per_s)
        return;
    if (limit->paid_ns + RATE_BURST_NS < now_ns)
        limit->paid_ns = now_ns - RATE_BURST_NS;
    limit->paid_ns += bytes * 1000000 / limit->bytes_per_s * 1000;
}

#endif
