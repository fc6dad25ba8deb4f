/* SPDX-License-Identifier: MIT
 *
 * waking.h: notices that the machine has woken from suspend or hibernation.
 *
 * CLOCK_BOOTTIME counts that time, and CLOCK_MONOTONIC does not. libuv's timers follow the latter,
 * so this has a timer on the former, which is overdue as soon as the machine runs again.
 */
#ifndef PACTFS_IO_UV_WAKING_H
#define PACTFS_IO_UV_WAKING_H

#include <stdint.h>
#include <uv.h>

struct waking {
    uv_poll_t poll; /* poll.data is the caller's */
    int timer;
    int64_t slept_ns; /* since the machine booted */
    void (*woke)(struct waking *waking);
};

/* `woke` runs on the loop: at once after a sleep of a second or more, else within a second. The
 * watch does not keep the loop alive. */
void waking_watch(struct waking *waking, uv_loop_t *loop, void (*woke)(struct waking *waking));
/* closed(&waking->poll) runs later; the memory must live until then. */
void waking_close(struct waking *waking, uv_close_cb closed);

#endif
