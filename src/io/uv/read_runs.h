/* SPDX-License-Identifier: MIT
 *
 * read_runs.h: a store reads a file's data block by block. Adjacent reads that begin in one turn of
 * the loop are gathered into a *run*, and a worker makes that one direct read (direct.h).
 */
#ifndef PACTFS_IO_UV_READ_RUNS_H
#define PACTFS_IO_UV_READ_RUNS_H

#include "core/env/env.h"

/* One for each env of real files, all zero at first. The env must stop its timers when it ends. */
struct read_runs {
    struct env *env;
    struct env_timer turn_ends;
    struct env_read *first, *last; /* of the run that still grows, linked by job.next */
};

/* As file_read_later of env.h. False: the read is for the page cache, and up to the caller. */
bool read_runs_take(struct read_runs *runs, struct env *env, struct env_read *read);

#endif
