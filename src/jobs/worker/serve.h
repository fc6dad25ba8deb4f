/* SPDX-License-Identifier: MIT
 *
 * serve.h: the two programs of a worker. Each returns an exit code.
 */
#ifndef PACTFS_JOBS_WORKER_SERVE_H
#define PACTFS_JOBS_WORKER_SERVE_H

#include "admin/admin.h"

/* `pactfs run --serve QUEUE`: takes jobs until SIGINT or SIGTERM. */
int worker_serve(const struct arguments *arguments);

/* `pactfs job-init UID GID JOB`: process 1 of a sandbox. */
int sandbox_init(const struct arguments *arguments);

#endif
