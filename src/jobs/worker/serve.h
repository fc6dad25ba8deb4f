/* SPDX-License-Identifier: MIT
 *
 * serve.h: the two programs of a worker. Each returns an exit code.
 */
#ifndef PACTFS_JOBS_WORKER_SERVE_H
#define PACTFS_JOBS_WORKER_SERVE_H

#include "admin/admin.h"

/* `pactfs job serve QUEUE`: takes jobs until SIGINT or SIGTERM. */
int worker_serve(const struct arguments *arguments);

/* `pactfs job-init UID GID JOB`: process 1 of a sandbox. */
int sandbox_init(const struct arguments *arguments);

/* The PATH of that user's jobs, unless they have their own. */
static inline const char *job_search_path(uid_t user)
{
    return user ? "/usr/local/bin:/usr/bin:/bin"
                : "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
}

#endif
