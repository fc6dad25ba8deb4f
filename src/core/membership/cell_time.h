/* SPDX-License-Identifier: MIT
 *
 * cell_time.h: the time that a node uses when its system clock may be wrong.
 *
 * A clock is described by its epoch: its reading minus this node's monotonic clock. That stays
 * constant until the clock is set. All values are nanoseconds.
 *
 *   CK1  The node uses a clock with which a majority of the nodes agrees, its own if possible.
 *   CK2  Without a majority it uses the earliest clock that has not gone back, because timestamps
 *        recover from a clock that is behind, but not from one that is ahead.
 *   CK3  Data expires by the settled time. That follows a jump of up to an hour at once, or of two
 *        days if other nodes confirm it. Otherwise it runs ten times as fast, and never backwards,
 *        until the difference has lasted for a day.
 */
#ifndef PACTFS_CORE_MEMBERSHIP_CELL_TIME_H
#define PACTFS_CORE_MEMBERSHIP_CELL_TIME_H

#include <stdbool.h>
#include <stdint.h>

#define CELL_TIME_SECOND    INT64_C(1000000000)
#define CELL_TIME_HOUR      (3600 * CELL_TIME_SECOND)
#define CELL_TIME_TOLERANCE (10 * CELL_TIME_SECOND) /* clocks this close agree */
#define CELL_TIME_MAX       (INT64_MAX / 2) /* of readings, so that differences do not overflow */
#define CELL_TIME_JUMPS     16u

enum clock_verdict {
    CLOCK_UNCONFIRMED, /* too few nodes have answered */
    CLOCK_ALONE,       /* the cell has one node */
    CLOCK_AGREED,
    CLOCK_OUTVOTED, /* a majority agrees on another time */
    CLOCK_DISPUTED  /* clocks differ, and none has a majority */
};

struct time_jump {
    int64_t from, to;
};

/* Zero at first. */
struct cell_time {
    /* kept across restarts */
    int64_t last, settled;                   /* at the last advance */
    struct time_jump jumps[CELL_TIME_JUMPS]; /* forwards, downtime included; newest first */
    /* of this run */
    enum clock_verdict verdict;
    int64_t epoch;     /* of the chosen clock */
    int64_t mono;      /* at the last advance; 0: none yet */
    int64_t unsettled; /* for this long `settled` has differed from the time */
};

/* Sets the verdict and the epoch. epochs[0] is this node's clock; the cell has `nodes` nodes. */
void cell_time_vote(struct cell_time *time, int64_t mono, const int64_t *epochs, uint32_t count,
                    uint32_t nodes);
/* Moves on to the chosen clock. True if the time has jumped. */
bool cell_time_advance(struct cell_time *time, int64_t mono);
/* The time before the jump that explains a timestamp in the future; 0 if none does. */
int64_t cell_time_before_jump(const struct cell_time *time, int64_t future);

#endif
