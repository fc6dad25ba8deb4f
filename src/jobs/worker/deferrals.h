/* SPDX-License-Identifier: MIT
 *
 * deferrals.h: the jobs and users that a worker has put off, each with exponential backoff, so that
 * they do not hold up the others. A key is a job's ID, or a user's number.
 */
#ifndef PACTFS_JOBS_WORKER_DEFERRALS_H
#define PACTFS_JOBS_WORKER_DEFERRALS_H

#include "core/base/err.h"
#include "core/jobs/job.h"

#define DEFERRALS_MAX 64u /* a further one replaces the one that is due first */

/* Zero it to begin. */
struct deferrals {
    struct deferral {
        char key[JOB_ID_LEN + 1]; /* "": free */
        struct store_error why;
        uint64_t pause_ms, until_ms;
    } list[DEFERRALS_MAX];
};

struct backoff {
    uint64_t least_ms, most_ms;
};
/* The pause after one of `last_ms`, which is 0 at first. */
uint64_t backoff_next(struct backoff backoff, uint64_t last_ms);

/* Returns for how many milliseconds. */
uint64_t deferrals_add(struct deferrals *deferrals, const char *key, const char *why,
                       struct backoff backoff);
/* True: it had one. */
bool deferrals_remove(struct deferrals *deferrals, const char *key);
/* Is it too early for another try? */
bool deferrals_hold(const struct deferrals *deferrals, const char *key);
/* Adds "deferred" fields (core/jobs/match.h). One that is due stays a while, for its next try. */
void deferrals_advertise(const struct deferrals *deferrals, struct fields *out);

#endif
