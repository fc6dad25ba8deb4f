/* SPDX-License-Identifier: MIT
 *
 * pace_test.c: the speed of a state transfer follows the clients' latency.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/replica/repair/pace.h"

#define MS UINT64_C(1000000)

struct load {
    struct pace_speed speed;
    struct clients_latency latency;
    uint64_t now;
};

/* A call ends each millisecond. It takes `took`, and ten times that from `saturated` steps on. */
static void run(struct load *load, uint32_t ms, uint64_t took, uint32_t saturated)
{
    for (uint32_t i = 0; i < ms; i++) {
        load->now += MS;
        load->latency.calls++;
        load->latency.total_ns += load->speed.steps >= saturated ? 10 * took : took;
        pace_speed_adjust(&load->speed, load->latency, load->now);
    }
}

static void speed_stays_just_below_saturation(void **state)
{
    struct load load = {0};
    (void)state;
    run(&load, 1000, MS, 12);
    for (uint32_t i = 0; i < 1000; i++) {
        run(&load, 1, MS, 12);
        assert_in_range(load.speed.steps, 6, 12);
    }
}

static void calls_that_never_end_slow_it_down(void **state)
{
    struct load load = {0};
    (void)state;
    run(&load, 2000, MS, UINT32_MAX);
    assert_true(load.speed.steps > 50);
    load.latency.waiting = true;
    for (uint32_t i = 0; i < 150; i++)
        pace_speed_adjust(&load.speed, load.latency, load.now += MS);
    assert_int_equal(load.speed.steps, 0);
}

static void slower_calls_become_the_new_base(void **state)
{
    struct load load = {0};
    (void)state;
    run(&load, 2000, MS, UINT32_MAX);
    run(&load, 150, 8 * MS, UINT32_MAX);
    assert_int_equal(load.speed.steps, 0);
    run(&load, 2000, 8 * MS, UINT32_MAX);
    assert_true(load.speed.steps > 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(speed_stays_just_below_saturation),
        cmocka_unit_test(calls_that_never_end_slow_it_down),
        cmocka_unit_test(slower_calls_become_the_new_base),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
