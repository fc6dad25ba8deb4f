/* SPDX-License-Identifier: MIT
 *
 * watcher.h: follows the committed changes below one directory (core/replica/feed/feed.h).
 *
 * Invariants
 *   WC1  Its caller gets the events in the feed's order, each once, or a rescan in the place of
 *        those that are missing.
 *   WC2  It holds one answer of the primary at most, and asks for the next when the caller has
 *        taken all events. So a slow caller costs no memory, and ends with a rescan.
 *   WC3  The directory's removal is the last event, even if it fell into a gap.
 */
#ifndef PACTFS_CLIENT_SESSION_WATCHER_H
#define PACTFS_CLIENT_SESSION_WATCHER_H

#include "core/client/session/remote.h"
#include "core/wire/events.h"

struct watcher;

struct watcher_options {
    uint64_t dir;
    struct fs_cred cred;           /* its groups outlive the watcher */
    struct feed_position position; /* of an earlier watcher, to go on from; zero: from now on */
    /* The state has changed, or there are events. It may free the watcher. */
    void (*ready)(void *ctx);
    void *ctx;
};

/* It must be freed before `remote`. It asks until the primary answers, however long that takes. */
struct watcher *watcher_new(struct remote *remote, const struct watcher_options *options);
void watcher_free(struct watcher *watcher); /* accepts NULL */

/* AGAIN: it has not begun yet. OK: every change since it began is reported. Otherwise it has ended:
 * STALE: the directory is gone; NOTSUP: the primary has no feed; LIMIT: too many watch the volume;
 * ACCES: the machine has no grant. */
enum err watcher_state(const struct watcher *watcher);
/* False: there is none now. The event's paths stay valid until the next call, and until the caller
 * returns to the loop after false. */
bool watcher_next(struct watcher *watcher, struct event *out);
/* From where another watcher would get the last event again, and all later ones. */
struct feed_position watcher_position(const struct watcher *watcher);
/* For how long the primary has not answered a question, in nanoseconds. */
uint64_t watcher_silence(const struct watcher *watcher);

/* For remote.c. */
void watchers_deliver(struct remote *remote, const struct message *message);

#endif
