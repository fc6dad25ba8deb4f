/* SPDX-License-Identifier: MIT
 *
 * read_runs.c: see read_runs.h.
 */
#include "io/uv/read_runs.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "io/uv/direct.h"
#include "io/uv/files.h"

#define GAP_MOST (16u << 10) /* bytes between adjacent reads, for the heads of records */

struct run {
    struct env_job job;
    struct env_read *first;
    bool is_direct;
};

/* What the direct read has left, the page cache delivers, or tells what is wrong with it. */
static void read_run(struct env_job *job)
{
    const struct run *run = OWNER(job, struct run, job);
    if (run->is_direct)
        direct_io_read(posix_file_fd(run->first->file), run->first);
    for (struct env_read *read = run->first; read; read = direct_io_next(read))
        if (!read->got)
            read->err = posix_file_read(read->file, read->offset, read->buf, read->len, &read->got);
}

static void end_run(struct env_job *job)
{
    struct run *run = OWNER(job, struct run, job);
    for (struct env_read *read = run->first, *next = NULL; read; read = next) {
        next = direct_io_next(read);
        read->done(read);
    }
    free(run);
}

static void submit_run(struct read_runs *runs)
{
    struct env_read *first = runs->first;
    if (!first)
        return;
    const uint64_t len = runs->last->offset + runs->last->len - first->offset;
    struct run *run = zalloc(sizeof *run);
    *run = (struct run){{.run = read_run, .done = end_run},
                        first,
                        len >= DIRECT_READ_LEAST &&
                            direct_io_claim_read(posix_file_direct(first->file),
                                                 posix_file_fd(first->file), first->offset, len)};
    runs->first = runs->last = NULL;
    runs->env->ops->submit(runs->env, &run->job);
}

static void turn_has_ended(struct env_timer *timer)
{
    submit_run(OWNER(timer, struct read_runs, turn_ends));
}

static bool continues(const struct read_runs *runs, const struct env_read *read)
{
    if (!runs->first || read->file != runs->first->file)
        return false;
    const uint64_t end = runs->last->offset + runs->last->len;
    return read->offset >= end && read->offset - end <= GAP_MOST &&
           read->offset + read->len - runs->first->offset <= DIRECT_READ_MOST;
}

bool read_runs_take(struct read_runs *runs, struct env *env, struct env_read *read)
{
    if (continues(runs, read)) {
        runs->last->job.next = &read->job;
    } else if (read->len <= DIRECT_READ_MOST &&
               direct_io_would_read(posix_file_direct(read->file), posix_file_fd(read->file),
                                    read->offset, read->len)) {
        submit_run(runs);
        runs->env = env;
        runs->first = read;
        runs->turn_ends.fire = turn_has_ended;
        env->ops->timer_start(env, &runs->turn_ends, 0);
    } else {
        return false;
    }
    runs->last = read;
    read->job.next = NULL;
    read->got = 0;
    read->err = OK;
    return true;
}
