/* SPDX-License-Identifier: MIT
 *
 * match.h: matchmaking between a job and a worker. The worker decides with it, and `job list --why`
 * explains with it, from the worker's advertisement:
 *
 *     id, node    its own name and its machine's
 *     version     the newest of job descriptions that it knows; not in releases 0.3 and 0.4
 *     labels      of the node (core/labels/labels.h)
 *     user...     whose jobs it runs, by number
 *     volume...   the UUIDs of the volumes that its machine has mounted whole
 *     mount...    "UUID rw SUBDIR" or "UUID ro SUBDIR" for each mount; not in release 0.3
 *     near...     those of them whose reads its machine answers
 *     checkpoint  "criu", if it offers that
 *     slots, running
 *     paused      why it takes no job at present
 *     deferred... "JOB REASON" or "UID REASON": it has put off this job, or all of this user
 */
#ifndef PACTFS_CORE_JOBS_MATCH_H
#define PACTFS_CORE_JOBS_MATCH_H

#include "core/jobs/job.h"

enum job_fit {
    FIT_NOW,
    FIT_LATER,  /* when a slot is free */
    FIT_PAUSED, /* when it takes jobs again */
    FIT_NOT,    /* it lacks something */
};

/* Of a checked job and any advertisement. Unless it is FIT_NOW, `why` gets the first reason. */
enum job_fit job_fit(const struct fields *job, uint32_t owner, const struct fields *worker,
                     struct store_error *why);

/* Why the worker has put off the job with this ID and owner, or NULL. */
const char *job_deferral(const char *id, uint32_t owner, const struct fields *worker);

/* Can the job write on this worker to each volume that it needs, and that its submitter can? */
bool job_gets_write_access(const struct fields *job, const struct fields *worker);

/* Does the worker suit the wish of a move? Its fields "from" are workers that the job leaves, and
 * "to" the machine that it should go to; both may be missing. */
bool job_wish_allows(const struct fields *wish, const struct fields *worker);

#endif
