/* SPDX-License-Identifier: MIT
 *
 * job.c: the life of a call: its beginning, the operations that it asks for, its result.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/journal/fencing.h"
#include "core/contract/traits.h"
#include "core/replica/gossip/journal.h"
#include "lib/job.h"

/* --- the end --- */

int job_number(enum err err)
{
    if (err == ERR_ABORTED || err == ERR_SNAPSHOT_GONE)
        return -EAGAIN;
    return -err_errno(err);
}

void job_finish(struct job *job, int64_t result)
{
    struct pactfs *volume = job->volume;
    struct pactfs_call *call = job->call;
    request_end(&job->request);
    free(job->path);
    job->path = NULL;
    job->next = volume->free_jobs;
    volume->free_jobs = job;
    volume->jobs--;
    if (call->txn && call->op < PACTFS_BEGIN)
        call->txn->calls--;
    call->result = result;
    call_ended(volume, call);
}

void jobs_free(struct pactfs *volume)
{
    while (volume->free_jobs) {
        struct job *job = volume->free_jobs;
        volume->free_jobs = job->next;
        request_free(&job->request);
        free(job);
    }
}

/* --- asking --- */

static void answered(struct request *request)
{
    struct job *job = (struct job *)(void *)request;
    job->then(job);
}

static struct executor *executor_of(const struct job *job)
{
    struct pactfs_txn *txn = job->call->txn;
    return txn ? txn_executor(txn, job->volume) : connection_executor(&job->volume->connection);
}

struct fs_op *job_op(struct job *job, enum fs_code code, uint64_t ino)
{
    struct fs_op *op = &job->request.op;
    request_end(&job->request);
    request_begin(&job->request);
    job->request.done = answered;
    op->code = code;
    op->ino = ino;
    op->cred = job->volume->cred;
    return op;
}

void job_ask(struct job *job, void (*then)(struct job *job))
{
    struct executor *executor = executor_of(job);
    const struct remote *remote = job->volume->connection.stack.remote;
    const enum err fenced =
        remote ? fencing_of_library(remote, &job->request.op, job->call->txn != NULL) : OK;
    job->then = then;
    if (fenced != OK)
        job->request.err = fenced;
    if (fenced != OK || executor->ops->execute(executor, &job->request))
        then(job);
}

uint32_t job_level(const struct job *job)
{
    int flags = job->call->flags;
    return flags & PACTFS_IMMEDIATE ? FS_NAME_IMMEDIATE
           : flags & PACTFS_FORCED  ? FS_NAME_FORCED
                                    : 0;
}

void job_sync(struct job *job, void (*then)(struct job *job))
{
    struct executor *executor = remote_executor(job->volume->connection.stack.remote);
    job_op(job, FS_GETATTR, FS_ROOT_INO);
    job->then = then;
    if (executor->ops->sync(executor, &job->request))
        then(job);
}

void job_report(struct job *job)
{
    const struct pactfs_txn *txn = job->call->txn;
    if (txn && txn->earlier && job->request.err == ERR_SNAPSHOT_GONE) {
        job_finish(job, -ESTALE); /* nothing to be tried again */
        return;
    }
    job_finish(job, job->request.err == OK ? 0 : job_number(job->request.err));
}

/* --- which --- */

/* Where transactions take effect on both sides of a cut, a change in one cannot be decided. */
static bool can_decide(const struct contract *contract)
{
    return contract_traits(contract)->independent;
}

static void start(struct job *job)
{
    if (job_level(job) && !can_decide(&job->volume->connection.contract)) {
        job_finish(job, -EOPNOTSUPP);
        return;
    }
    switch (job->call->op) {
    case PACTFS_STAT:
    case PACTFS_OPEN:
    case PACTFS_CLOSE:
    case PACTFS_READ:
    case PACTFS_WRITE:
    case PACTFS_TRUNCATE:
    case PACTFS_CHMOD:
    case PACTFS_STAYS:
        file_begin(job);
        return;
    case PACTFS_LIST:
    case PACTFS_MKDIR:
    case PACTFS_SYMLINK:
    case PACTFS_READLINK:
    case PACTFS_LINK:
    case PACTFS_UNLINK:
    case PACTFS_RMDIR:
    case PACTFS_RENAME:
        name_begin(job);
        return;
    case PACTFS_SYNC:
        job_sync(job, job_report);
        return;
    case PACTFS_BEGIN:
    case PACTFS_COMMIT:
    case PACTFS_ROLLBACK:
        txn_begin(job);
        return;
    case PACTFS_SNAPSHOT:
    case PACTFS_SNAPSHOT_DELETE:
    case PACTFS_SNAPSHOT_FIND:
    case PACTFS_SNAPSHOT_LIST:
        snapshot_begin(job);
        return;
    case PACTFS_TOKEN:
    case PACTFS_AWAIT:
        token_begin(job);
        return;
    case PACTFS_WATCH:
    case PACTFS_EVENTS:
        watch_begin(job);
        return;
    }
    job_finish(job, -EINVAL);
}

void job_begin(struct pactfs *volume, struct pactfs_call *call)
{
    struct job *job = volume->free_jobs;
    if (job) {
        volume->free_jobs = job->next;
        struct request request = job->request;
        *job = (struct job){.request = request};
    } else {
        job = zalloc(sizeof *job);
    }
    job->volume = volume;
    job->call = call;
    volume->jobs++;
    if (call->txn && call->op < PACTFS_BEGIN)
        call->txn->calls++;
    request_begin(&job->request);
    if (call->txn && call->op != PACTFS_BEGIN && !txn_executor(call->txn, volume))
        job_finish(job, -EINVAL);
    else
        start(job);
}
