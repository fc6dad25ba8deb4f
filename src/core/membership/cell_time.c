/* SPDX-License-Identifier: MIT
 *
 * cell_time.c: see cell_time.h.
 */
#include "core/membership/cell_time.h"

#include <string.h>

#include "core/base/assert.h"

#define DAY      (24 * CELL_TIME_HOUR)
#define CATCH_UP 10

static bool agree(int64_t a, int64_t b)
{
    return a - b <= CELL_TIME_TOLERANCE && b - a <= CELL_TIME_TOLERANCE;
}

static uint32_t votes_for(int64_t epoch, const int64_t *epochs, uint32_t count)
{
    uint32_t votes = 0;
    for (uint32_t i = 0; i < count; i++)
        votes += agree(epoch, epochs[i]);
    INVARIANT(votes > 0);
    return votes;
}

/* CK2 */
static int64_t earliest(const int64_t *epochs, uint32_t count, int64_t least)
{
    int64_t best = epochs[0];
    for (uint32_t i = 1; i < count; i++)
        if (epochs[i] >= least && !agree(epochs[i], best) && (best < least || epochs[i] < best))
            best = epochs[i];
    return best;
}

void cell_time_vote(struct cell_time *time, int64_t mono, const int64_t *epochs, uint32_t count,
                    uint32_t nodes)
{
    INVARIANT(count > 0 && count <= nodes);
    for (uint32_t i = 0; i < count; i++) {
        if (2 * votes_for(epochs[i], epochs, count) <= nodes) /* CK1 */
            continue;
        bool own = agree(epochs[i], epochs[0]);
        time->verdict = nodes == 1 ? CLOCK_ALONE : own ? CLOCK_AGREED : CLOCK_OUTVOTED;
        time->epoch = epochs[own ? 0 : i];
        return;
    }
    int64_t least = time->settled - (time->mono ? time->mono : mono) - CELL_TIME_TOLERANCE;
    time->verdict =
        votes_for(epochs[0], epochs, count) == count ? CLOCK_UNCONFIRMED : CLOCK_DISPUTED;
    time->epoch = time->settled ? earliest(epochs, count, least) : epochs[0];
}

/* CK3 */
static void settle(struct cell_time *time, int64_t now, int64_t elapsed)
{
    bool confirmed = time->verdict == CLOCK_AGREED || time->verdict == CLOCK_OUTVOTED;
    int64_t lag = now - time->settled, credible = confirmed ? 2 * DAY : CELL_TIME_HOUR;
    time->unsettled += elapsed;
    if (!time->settled || time->unsettled >= DAY ||
        (lag >= 0 && lag <= credible + CATCH_UP * elapsed)) {
        time->settled = now;
        time->unsettled = 0;
    } else {
        time->settled += lag > 0 ? CATCH_UP * elapsed : lag < -CELL_TIME_TOLERANCE ? elapsed : 0;
    }
    INVARIANT(lag < 0 || time->settled <= now);
}

bool cell_time_advance(struct cell_time *time, int64_t mono)
{
    INVARIANT(mono >= time->mono);
    int64_t now = time->epoch + mono, elapsed = time->mono ? mono - time->mono : 0;
    bool jumped = !agree(now, time->last + elapsed);
    if (jumped && time->last && now > time->last + elapsed) {
        memmove(time->jumps + 1, time->jumps, sizeof time->jumps - sizeof *time->jumps);
        time->jumps[0] = (struct time_jump){time->last, now};
    }
    settle(time, now, elapsed);
    time->last = now;
    time->mono = mono;
    return jumped;
}

int64_t cell_time_before_jump(const struct cell_time *time, int64_t future)
{
    INVARIANT(future > time->last);
    for (const struct time_jump *jump = time->jumps; jump < time->jumps + CELL_TIME_JUMPS; jump++)
        if (jump->from <= time->last &&
            jump->to - jump->from >= future - time->last - CELL_TIME_TOLERANCE)
            return jump->from;
    return 0;
}
