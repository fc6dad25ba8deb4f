/* SPDX-License-Identifier: MIT
 *
 * wakeup.h: as uv_async_t, for objects of which a loop has hundreds. libuv visits all of a loop's
 * async handles whenever one is sent, so the wake-ups of a loop share one.
 *
 * Invariants
 *   WU1  After a send, `run` is called on the loop's thread at least once, unless the wake-up is
 *        closed first. Several sends may share a call.
 *   WU2  A wake-up that is sent during its own `run` waits until the loop has polled again.
 */
#ifndef PACTFS_IO_UV_WAKEUP_H
#define PACTFS_IO_UV_WAKEUP_H

#include <sys/queue.h>
#include <uv.h>

/* Embed it. All members are private. */
struct wakeup {
    uv_idle_t handle; /* never started: its close defers `closed` */
    struct wakeups *all;
    void (*run)(struct wakeup *wakeup);
    void (*closed)(struct wakeup *wakeup);
    uint64_t due_in; /* the round of `all` in which it was sent; 0: it is not due */
    TAILQ_ENTRY(wakeup) link;
};

/* On the loop's thread. An open wake-up keeps the loop running. */
void wakeup_open(struct wakeup *wakeup, uv_loop_t *loop, void (*run)(struct wakeup *wakeup));
/* On the loop's thread, when no send is under way. `closed` runs later, and may free it. */
void wakeup_close(struct wakeup *wakeup, void (*closed)(struct wakeup *wakeup));
/* On any thread. */
void wakeup_send(struct wakeup *wakeup);

#endif
