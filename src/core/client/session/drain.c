/* SPDX-License-Identifier: MIT
 *
 * drain.c: see drain.h.
 *
 * Invariants
 *   DR1  Time and bytes count only while BUSY_BYTES or more are in flight. An idle client learns
 *        nothing, and the latency of small requests is not taken for a slow link.
 *   DR2  The past fades: both sums are halved when either has grown large. So the rate follows a
 *        link that becomes faster or slower, and recovers from an outage.
 */
#include "core/client/session/drain.h"

#define BUSY_BYTES   (64u << 10)
#define MEMORY_NS    UINT64_C(2000000000)
#define MEMORY_BYTES (32u << 20)
#define BYTE_NS_MIN  100u   /* a timeout allows for 10 MB/s, however fast it was, */
#define BYTE_NS_MAX  16000u /* and for 0.5 Mbit/s, however slow */

void drain_account(struct drain *drain, uint64_t in_flight, uint64_t now_ns)
{
    if (in_flight >= BUSY_BYTES)
        drain->busy_ns += now_ns - drain->accounted_ns;
    drain->accounted_ns = now_ns;
}

void drain_answered(struct drain *drain, uint64_t in_flight, uint64_t bytes, uint64_t now_ns)
{
    drain_account(drain, in_flight, now_ns);
    if (in_flight < BUSY_BYTES || bytes == 0)
        return;
    drain->bytes += bytes;
    if (drain->busy_ns > MEMORY_NS || drain->bytes > MEMORY_BYTES) {
        drain->busy_ns /= 2;
        drain->bytes -= drain->bytes / 2;
    }
}

uint64_t drain_dirty_limit(const struct drain *drain, uint64_t within_ns)
{
    if (drain->bytes == 0)
        return DIRTY_FIRST;
    uint64_t limit = within_ns / (drain->busy_ns / drain->bytes + 1);
    return limit < DIRTY_LEAST ? DIRTY_LEAST : limit > DIRTY_MOST ? DIRTY_MOST : limit;
}

uint64_t drain_takes_ns(const struct drain *drain, uint64_t bytes)
{
    uint64_t each = drain->bytes && bytes >= BUSY_BYTES ? 2 * drain->busy_ns / drain->bytes : 0;
    return bytes * (each < BYTE_NS_MIN ? BYTE_NS_MIN : each > BYTE_NS_MAX ? BYTE_NS_MAX : each);
}
