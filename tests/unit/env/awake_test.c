/* SPDX-License-Identifier: MIT
 *
 * awake_test.c: processors are kept awake while work comes fast, and only then. A pipe takes the
 * place of /dev/cpu_dma_latency, so the test needs no root and sees what the kernel would be told.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "io/uv/awake.h"

#define BEATS_MOST 10000u

static struct awake awake;
static uv_loop_t loop;
static uv_timer_t timer;
static unsigned beats;
static int kernel; /* the pipe's other end, or -1 */

static int begin(void **state)
{
    int ends[2];
    (void)state;
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    assert_int_equal(pipe2(ends, O_NONBLOCK | O_CLOEXEC), 0);
    awake_open(&awake, &loop);
    if (awake.fd >= 0)
        close(awake.fd);
    kernel = ends[0];
    awake.fd = ends[1];
    beats = 0;
    return 0;
}

static void closed(uv_handle_t *handle)
{
    *(bool *)handle->data = true;
}

static int end(void **state)
{
    bool gone = false;
    (void)state;
    awake.timer.data = &gone;
    uv_close((uv_handle_t *)&timer, NULL);
    awake_close(&awake, closed);
    uv_run(&loop, UV_RUN_DEFAULT);
    awake.timer.data = NULL;
    if (kernel >= 0)
        close(kernel);
    assert_true(gone);
    return uv_loop_close(&loop);
}

/* The loop ends by itself, so no timer of its own is left. By then the kernel was asked for a
 * latency of 0 and, after that, for any; or for nothing. */
static void run_until_idle(bool held)
{
    int32_t asked[3];
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_false(awake.held);
    ssize_t got = read(kernel, asked, sizeof asked);
    assert_int_equal(got, held ? (ssize_t)(2 * sizeof *asked) : -1);
    if (held) {
        assert_int_equal(asked[0], 0);
        assert_true(asked[1] >= 1000000);
    }
}

static void beat(uv_timer_t *handle)
{
    if (++beats == BEATS_MOST || awake.held)
        uv_timer_stop(handle);
}

static void a_loop_that_is_woken_often_is_kept_awake(void **state)
{
    (void)state;
    awake_watch(&awake);
    uv_timer_start(&timer, beat, 1, 1);
    run_until_idle(true);
    assert_true(beats >= AWAKE_SLEEPS - 1);
}

static void a_single_wakeup_is_no_reason(void **state)
{
    (void)state;
    awake_watch(&awake);
    uv_timer_start(&timer, beat, AWAKE_MS, 0);
    run_until_idle(false);
    assert_int_equal(beats, 1);
}

static void many_small_requests_keep_it_awake(void **state)
{
    (void)state;
    awake_note(&awake, AWAKE_RATE, (uint64_t)AWAKE_RATE * AWAKE_BYTES);
    run_until_idle(true);
}

static void few_requests_do_not(void **state)
{
    (void)state;
    awake_note(&awake, AWAKE_RATE - 1, 0);
    run_until_idle(false);
}

static void bulk_data_does_not(void **state)
{
    (void)state;
    awake_note(&awake, AWAKE_RATE, (uint64_t)AWAKE_RATE * AWAKE_BYTES + 1);
    run_until_idle(false);
}

static void a_device_that_refuses_is_given_up(void **state)
{
    (void)state;
    close(kernel);
    kernel = -1;
    awake_note(&awake, AWAKE_RATE, 0);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_false(awake.held);
    assert_int_equal(awake.fd, -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_loop_that_is_woken_often_is_kept_awake, begin, end),
        cmocka_unit_test_setup_teardown(a_single_wakeup_is_no_reason, begin, end),
        cmocka_unit_test_setup_teardown(many_small_requests_keep_it_awake, begin, end),
        cmocka_unit_test_setup_teardown(few_requests_do_not, begin, end),
        cmocka_unit_test_setup_teardown(bulk_data_does_not, begin, end),
        cmocka_unit_test_setup_teardown(a_device_that_refuses_is_given_up, begin, end),
    };
    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
