/* SPDX-License-Identifier: MIT
 *
 * time_test.c: the choice among the nodes' clocks, and the time by which data expires.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/membership/cell_time.h"

#define SECOND CELL_TIME_SECOND
#define HOUR   CELL_TIME_HOUR
#define DAY    (24 * HOUR)
#define NOW    (20000 * DAY)

static void test_votes(void **state)
{
    static const struct {
        uint32_t count, nodes;
        int64_t epochs[3], chosen;
        enum clock_verdict verdict;
    } cases[] = {
        {1, 1, {NOW + DAY}, NOW + DAY, CLOCK_ALONE},
        {1, 3, {NOW}, NOW, CLOCK_UNCONFIRMED},
        {3, 3, {NOW + SECOND, NOW, NOW + DAY}, NOW + SECOND, CLOCK_AGREED},
        {3, 3, {NOW + HOUR, NOW, NOW}, NOW, CLOCK_OUTVOTED},
        {3, 3, {NOW - HOUR, NOW, NOW}, NOW, CLOCK_OUTVOTED},
        {2, 2, {NOW + HOUR, NOW}, NOW, CLOCK_DISPUTED},
        {2, 2, {NOW - HOUR, NOW}, NOW, CLOCK_DISPUTED},
        {2, 3, {NOW, NOW + HOUR}, NOW, CLOCK_DISPUTED},
        {2, 3, {NOW, NOW - HOUR}, NOW, CLOCK_DISPUTED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct cell_time time = {.last = NOW, .settled = NOW};
        cell_time_vote(&time, 1, cases[i].epochs, cases[i].count, cases[i].nodes);
        assert_int_equal(time.verdict, cases[i].verdict);
        assert_int_equal(time.epoch, cases[i].chosen);
    }
}

static void run_for(struct cell_time *time, int64_t duration)
{
    for (int64_t end = time->mono + duration; time->mono < end;)
        cell_time_advance(time, time->mono + SECOND);
}

static struct cell_time restarted(enum clock_verdict verdict, int64_t jump)
{
    struct cell_time time = {
        .last = NOW, .settled = NOW, .verdict = verdict, .epoch = NOW + jump - 1};
    assert_true(cell_time_advance(&time, 1));
    return time;
}

static void test_expiry_follows_slowly(void **state)
{
    (void)state;
    assert_int_equal(restarted(CLOCK_ALONE, HOUR).settled, NOW + HOUR);
    assert_int_equal(restarted(CLOCK_ALONE, DAY).settled, NOW);
    assert_int_equal(restarted(CLOCK_AGREED, DAY).settled, NOW + DAY);
    for (int64_t sign = -1; sign <= 1; sign += 2) {
        struct cell_time time = restarted(CLOCK_AGREED, sign * 400 * DAY);
        run_for(&time, HOUR);
        assert_in_range(time.settled, NOW + HOUR, NOW + 10 * HOUR);
        run_for(&time, DAY);
        assert_int_equal(time.settled, time.last);
    }
}

static void test_jump_explains_timestamps(void **state)
{
    struct cell_time time = restarted(CLOCK_ALONE, 2 * HOUR);
    (void)state;
    run_for(&time, 3 * HOUR);
    time.epoch += 60 * SECOND; /* a later jump, too small to be the cause */
    run_for(&time, SECOND);
    int64_t stamp = time.last;
    time.epoch -= 2 * HOUR;
    run_for(&time, SECOND);
    assert_int_equal(cell_time_before_jump(&time, stamp), NOW);
    assert_int_equal(cell_time_before_jump(&time, stamp + DAY), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_votes),
                                       cmocka_unit_test(test_expiry_follows_slowly),
                                       cmocka_unit_test(test_jump_explains_timestamps)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
