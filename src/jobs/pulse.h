/* SPDX-License-Identifier: MIT
 *
 * pulse.h: a worker's heartbeat. The locks of a stopped process stay, since its mount keeps them.
 * So a worker also has a write lock on a range of its advertisement, and gives up the front of that
 * range once a second. The range's start is its pulse. This stores nothing, needs no space, and
 * leaves no lease or delegation that others would wait for when the machine fails.
 *
 * A watcher that finds a worker silent takes a read lock on the byte before the range. That tells
 * those who look only once, and means nothing after the next beat.
 *
 * Invariants
 *   HB1  A worker without a pulse, as of release 0.4, is never silent.
 *   HB2  Pulses are only compared for equality. Silence is timed by the watcher's clock.
 *   HB3  Time counts as silence only while the watcher runs, and the volume takes its changes.
 */
#ifndef PACTFS_JOBS_PULSE_H
#define PACTFS_JOBS_PULSE_H

#include "jobs/queue.h"

/* --- the worker --- */

/* For each new advertisement, which is open for writing. After a failure it has no pulse. */
void pulse_attach(int advertisement);
/* Beats until the process ends, in a thread, so that slow work is no silence. The descriptor must
 * stay open; dup3 may replace it. False: with errno. */
bool pulse_start(int advertisement);

/* --- those who look once --- */

/* Has a watcher found it silent, since its last beat? */
bool pulse_is_marked(int advertisement);
bool pulse_worker_is_marked(const struct queue *queue, const char *worker);

/* --- watchers --- */

struct pulse_watch {
    const struct queue *queue;
    uint64_t interval_ms; /* between two looks */
    uint64_t lost_after_ms;
    bool as_advertised; /* each worker's own --lost-after counts instead */
    uint64_t looked_ms;
    struct watched_worker *list;
    uint32_t count;
};
/* Call it often; it looks when that is due. `only`: the one worker to watch, or "" for all. `own`:
 * a file of the caller in the volume, whose time it sets while a worker is overdue (HB3). */
void pulse_watch_look(struct pulse_watch *watch, const char *only, int own);
/* By this watcher's own verdict, and without a beat since. `worker` NULL: any. */
bool pulse_watch_is_silent(const struct pulse_watch *watch, const char *worker);
/* Forgets all workers, and withdraws its marks. */
void pulse_watch_clear(struct pulse_watch *watch);

#endif
