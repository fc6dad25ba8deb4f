/* SPDX-License-Identifier: MIT
 *
 * wall.c: see wall.h.
 */
#include "io/uv/wall.h"

#include <stdlib.h>

#include "core/membership/cell_time.h"
#include "io/os/clock.h"

static _Atomic bool steered;
static _Atomic int64_t wall_origin, expiry_origin;

static int64_t reading(int64_t origin)
{
    int64_t now = origin + (int64_t)clock_ns(CLOCK_BOOTTIME);
    return now > 0 ? now : 0;
}

uint64_t wall_now_ns(void)
{
    int64_t own = (int64_t)clock_ns(CLOCK_REALTIME), chosen = steered ? reading(wall_origin) : own;
    return (uint64_t)(llabs(own - chosen) <= CELL_TIME_TOLERANCE ? own : chosen);
}

uint64_t wall_expiry_ns(void)
{
    uint64_t now = wall_now_ns();
    uint64_t most = steered ? (uint64_t)reading(expiry_origin + CELL_TIME_TOLERANCE) : now;
    return now < most ? now : most;
}

void wall_steer(int64_t epoch, int64_t expiry_epoch)
{
    expiry_origin = expiry_epoch;
    wall_origin = epoch;
    steered = true;
}
