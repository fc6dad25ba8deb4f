/* SPDX-License-Identifier: MIT
 *
 * delays.c: see delays.h for the invariants.
 */
#include "core/membership/delays.h"

#include "core/base/assert.h"

#define NOTABLE_NS UINT64_C(25000000)
#define RECURS     (UINT64_C(2) * DELAYS_RECUR)
#define FADE_STEPS 60u
#define STEP_NS    UINT64_C(1000000000)
#define HEADROOM   4u /* the next stall may be so many times longer than any before it */

/* DL4. The pressure is the time that it takes to leak away; so much of it adds one timeout. */
#define DELAY_WEIGHS_NS UINT64_C(500000000)
#define PER_TIMEOUT_NS  (DELAYS_CALM_NS / 4)

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t faded_peak(const struct delays *delays, uint64_t now)
{
    uint64_t steps = smaller((now - delays->peak_at) / STEP_NS, FADE_STEPS);
    return delays->peak - delays->peak / FADE_STEPS * steps;
}

static uint64_t pressure_at(const struct delays *delays, uint64_t now)
{
    return delays->pressure - smaller(delays->pressure, now - delays->last);
}

void delays_note(struct delays *delays, uint64_t due, uint64_t now)
{
    if (now <= due || now - due < NOTABLE_NS)
        return;
    if (now - delays->last > DELAYS_CALM_NS) /* DL1 */
        *delays = (struct delays){.timeout = delays->timeout};
    bool overlaps = delays->count && due < delays->last; /* DL2 */
    if (overlaps && due < delays->peak_at)
        return;
    uint64_t delay = smaller(now - due, delays->timeout + delays_margin(delays, now)); /* DL3 */
    if (!overlaps)
        delays->count = (uint32_t)smaller(
            delays->count + (now - due > delays->timeout * 3 / 4 ? 1 : 2), RECURS);
    delays->pressure = smaller(pressure_at(delays, now) + (overlaps ? 0 : DELAY_WEIGHS_NS),
                               DELAYS_CALM_NS + STEP_NS);
    delays->last = now;
    if (delay >= faded_peak(delays, now)) {
        delays->peak = delay;
        delays->peak_at = now;
    }
}

uint64_t delays_margin(const struct delays *delays, uint64_t now)
{
    INVARIANT(delays->count <= RECURS);
    if (delays->count < RECURS || now - delays->last > DELAYS_CALM_NS)
        return 0;
    uint64_t wanted = HEADROOM * faded_peak(delays, now), covered = delays->timeout / 2;
    uint64_t for_peak = wanted > covered ? wanted - covered : 0;
    uint64_t for_pressure = pressure_at(delays, now) / PER_TIMEOUT_NS * delays->timeout;
    return smaller(for_peak > for_pressure ? for_peak : for_pressure, DELAYS_MOST_NS);
}
