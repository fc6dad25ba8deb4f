/* SPDX-License-Identifier: MIT
 *
 * delays.h: an adaptive margin for failure detection (Chen, Toueg and Aguilera 2002). Where
 * processes are short of processor time, they stall again and again without having failed. The
 * timeout then grows with the stalls that were observed, and shrinks again when they stop.
 *
 * Invariants
 *   DL1  The margin is 0 unless DELAYS_RECUR delays were seen, each within DELAYS_CALM_NS of the
 *        one before it and the last one as recently. One that nears the timeout counts half:
 *        it may have been a failure. So a few pauses or partitions change nothing.
 *   DL2  Delays that overlap in time are one: a process that stalls sees all its peers late.
 *   DL3  A delay counts at most as the timeout in force, so one delay raises the timeout by a
 *        bounded factor. The margin is at most DELAYS_MOST_NS.
 *   DL4  While delays come several times a second, the timeout is up to five times as long,
 *        however short they are: a process that gets a fraction of a core takes a multiple of the
 *        time for its next checkpoint, too.
 *
 * Safety never depends on the margin: it only makes a process wait longer.
 */
#ifndef PACTFS_MEMBERSHIP_DELAYS_H
#define PACTFS_MEMBERSHIP_DELAYS_H

#include <stdint.h>

#define DELAYS_RECUR   3u
#define DELAYS_CALM_NS UINT64_C(10000000000)
#define DELAYS_MOST_NS UINT64_C(10000000000)

/* All in nanoseconds of the monotonic clock. Zero it, and set `timeout`. */
struct delays {
    uint64_t timeout;       /* without a margin */
    uint64_t last;          /* when the latest delay ended */
    uint64_t peak, peak_at; /* the longest one; it fades with its age */
    uint64_t pressure;      /* DL4: grows with each delay, and leaks; as it was at `last` */
    uint32_t count;         /* in halves, up to DELAYS_RECUR */
};

/* Something that was due at `due` has happened at `now`. Short delays are ignored. */
void delays_note(struct delays *delays, uint64_t due, uint64_t now);
/* What to add to the timeout. */
uint64_t delays_margin(const struct delays *delays, uint64_t now);

#endif
