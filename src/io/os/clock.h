/* SPDX-License-Identifier: MIT
 *
 * clock.h: the machine's clocks, for code outside the core, which has core/env/env.h.
 */
#ifndef PACTFS_IO_OS_CLOCK_H
#define PACTFS_IO_OS_CLOCK_H

#include <stdint.h>
#include <time.h>

#include "core/base/assert.h"

/* `clock` is one of the constants CLOCK_*. */
static inline uint64_t clock_ns(clockid_t clock)
{
    struct timespec now;
    INVARIANT(clock_gettime(clock, &now) == 0);
    return (uint64_t)now.tv_sec * UINT64_C(1000000000) + (uint64_t)now.tv_nsec;
}

/* For timeouts and durations; both stand still while the machine is suspended. */
static inline uint64_t monotonic_ns(void)
{
    return clock_ns(CLOCK_MONOTONIC);
}

static inline uint64_t monotonic_ms(void)
{
    return monotonic_ns() / 1000000;
}

#endif
