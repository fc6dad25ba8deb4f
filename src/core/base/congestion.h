/* SPDX-License-Identifier: MIT
 *
 * congestion.h: a window for background traffic that shares a link with requests that people wait
 * for. As in LEDBAT, it grows while replies are prompt, and shrinks when they queue for longer than
 * a target delay.
 */
#ifndef PACTFS_BASE_CONGESTION_H
#define PACTFS_BASE_CONGESTION_H

#include <stdint.h>

#define CONGESTION_LEAST     (16u << 10)
#define CONGESTION_FIRST     (64u << 10)
#define CONGESTION_MOST      (2u << 20)
#define CONGESTION_TARGET_NS UINT64_C(100000000)

/* Zero at first, and again whenever the link may have become another one. */
struct congestion {
    uint32_t bytes;   /* 0: CONGESTION_FIRST */
    uint64_t base_ns; /* the shortest round trip; 0: none yet */
};

/* The bytes that may be under way. */
static inline uint32_t congestion_window(const struct congestion *c)
{
    return c->bytes ? c->bytes : CONGESTION_FIRST;
}

/* So many bytes were answered after that time. The window doubles or halves in one round trip. */
static inline void congestion_answered(struct congestion *c, uint64_t bytes, uint64_t took_ns)
{
    const uint64_t old = congestion_window(c), less = bytes / 2 < old / 2 ? bytes / 2 : old / 2;
    if (!c->base_ns || took_ns < c->base_ns)
        c->base_ns = took_ns + 1;
    const uint64_t new = took_ns <= c->base_ns + CONGESTION_TARGET_NS ? old + bytes : old - less;
    c->bytes = new < CONGESTION_LEAST  ? CONGESTION_LEAST
               : new > CONGESTION_MOST ? CONGESTION_MOST
                                       : (uint32_t) new;
}

#endif
