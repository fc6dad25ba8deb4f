/* SPDX-License-Identifier: MIT
 *
 * waking.c: see waking.h.
 */
#include "io/uv/waking.h"

#include <sys/timerfd.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/env/env.h"
#include "io/os/clock.h"

#define NOISE_NS INT64_C(10000000) /* well within the margin of a lease */

/* Preemption between the two readings makes the result smaller, never larger. */
static int64_t slept_ns(void)
{
    const uint64_t booted = clock_ns(CLOCK_BOOTTIME);
    return (int64_t)booted - (int64_t)monotonic_ns();
}

static void compare_clocks(uv_poll_t *poll, int status, int events)
{
    struct waking *waking = OWNER(poll, struct waking, poll);
    uint64_t expirations = 0;
    (void)status;
    (void)events;
    if (read(waking->timer, &expirations, sizeof expirations) < 0)
        return;
    const int64_t slept = slept_ns();
    if (slept - waking->slept_ns < NOISE_NS)
        return;
    waking->slept_ns = slept;
    waking->woke(waking);
}

void waking_watch(struct waking *waking, uv_loop_t *loop, void (*woke)(struct waking *waking))
{
    const struct itimerspec each_second = {.it_interval.tv_sec = 1, .it_value.tv_sec = 1};
    waking->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    waking->slept_ns = slept_ns();
    waking->woke = woke;
    INVARIANT(timerfd_settime(waking->timer, 0, &each_second, NULL) == 0);
    INVARIANT(uv_poll_init(loop, &waking->poll, waking->timer) == 0);
    INVARIANT(uv_poll_start(&waking->poll, UV_READABLE, compare_clocks) == 0);
    uv_unref((uv_handle_t *)&waking->poll);
}

void waking_close(struct waking *waking, uv_close_cb closed)
{
    uv_close((uv_handle_t *)&waking->poll, closed);
    close(waking->timer);
}
