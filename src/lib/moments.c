/* SPDX-License-Identifier: MIT
 *
 * moments.c: the volume as it was, to be read like a transaction that changes nothing: its
 * beginning and its end; between them, calls go through txn->moment.
 */
#include <errno.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "lib/job.h"
#include "node/client/dated.h"

static void begun(void *ctx, enum err err)
{
    struct job *job = ctx;
    struct pactfs_call *call = job->call;
    if (err == OK) {
        call->offset = moment_wall_ns(&call->txn->moment);
    } else {
        txn_free(call->txn);
        call->txn = NULL;
    }
    job_finish(job, err == OK ? 0 : -err_errno(err));
}

static struct moment *new_moment(struct job *job)
{
    struct pactfs *volume = job->volume;
    struct env *env = volume->connection.env;
    struct pactfs_txn *txn = txn_new(volume);
    txn->earlier = true;
    moment_init(&txn->moment, remote_executor(volume->connection.stack.remote),
                env->ops->random(env) | 1);
    job->call->txn = txn;
    return &txn->moment;
}

static void time_checked(void *ctx, enum err err)
{
    struct job *job = ctx;
    if (err == OK)
        moment_begin(new_moment(job), job->call->offset, begun, job);
    else
        job_finish(job, err == ERR_AGAIN ? -EAGAIN : -err_errno(err));
}

void moment_open(struct job *job)
{
    struct env *env = job->volume->connection.env;
    uint64_t ns = job->call->offset;
    if (ns > env->ops->wall_ns(env))
        job_finish(job, -EINVAL);
    else if (ns)
        dated_check(&job->volume->connection, ns, time_checked, job);
    else
        time_checked(job, OK);
}

void moment_open_snapshot(struct job *job, uint64_t number)
{
    moment_begin_snapshot(new_moment(job), number, begun, job);
}

static void ended(void *ctx, enum err err)
{
    struct job *job = ctx;
    INVARIANT(err == OK);
    txn_free(job->call->txn);
    job->call->txn = NULL;
    job_finish(job, 0);
}

void moment_close(struct job *job)
{
    moment_end(&job->call->txn->moment, ended, job);
}
