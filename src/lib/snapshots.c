/* SPDX-License-Identifier: MIT
 *
 * snapshots.c: moments of the volume that are kept by name: taken, deleted, listed, found.
 */
#include <errno.h>
#include <string.h>

#include "core/fs/snapshots.h"
#include "lib/job.h"

static void ask(struct job *job, enum fs_code code, void (*then)(struct job *job))
{
    struct fs_op *op = job_op(job, code, FS_SNAPSHOTS_INO);
    if (job->call->path)
        op->name = bytes_from(job->call->path);
    job_ask(job, then);
}

static void found(struct job *job)
{
    if (job->request.err == OK)
        job->call->offset = (uint64_t)job->request.result.attr.btime;
    job_report(job);
}

/* Of which moment it is, the volume says. */
static void taken(struct job *job)
{
    if (job->request.err == OK)
        ask(job, FS_LOOKUP, found);
    else
        job_report(job);
}

static void begins(struct job *job)
{
    if (job->request.err != OK) {
        job_report(job);
        return;
    }
    moment_open_snapshot(job, job->request.result.attr.ino);
}

void snapshot_open(struct job *job)
{
    ask(job, FS_LOOKUP, begins);
}

static void listed(struct job *job)
{
    const struct fs_result *result = &job->request.result;
    struct pactfs_call *call = job->call;
    struct pactfs_snapshot *out = call->buf;
    if (job->request.err != OK) {
        job_report(job);
        return;
    }
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct fs_entry *entry = &result->entries[i];
        out[i] =
            (struct pactfs_snapshot){.ns = (uint64_t)entry->attr.btime,
                                     .scheduled = (entry->attr.flags & FS_ATTR_SCHEDULED) != 0};
        memcpy(out[i].name, entry->name.data, entry->name.len);
        call->offset = entry->cookie;
    }
    job_finish(job, result->entry_count);
}

static void list(struct job *job)
{
    struct fs_op *op = job_op(job, FS_READDIR, FS_SNAPSHOTS_INO);
    op->offset = job->call->offset;
    op->length = job->call->size / sizeof(struct pactfs_snapshot);
    job_ask(job, listed);
}

void snapshot_begin(struct job *job)
{
    const struct pactfs_call *call = job->call;
    if (call->txn || (!call->path && call->op != PACTFS_SNAPSHOT_LIST))
        job_finish(job, -EINVAL);
    else if (call->op == PACTFS_SNAPSHOT)
        ask(job, FS_MKDIR, taken);
    else if (call->op == PACTFS_SNAPSHOT_DELETE)
        ask(job, FS_RMDIR, job_report);
    else if (call->op == PACTFS_SNAPSHOT_FIND)
        ask(job, FS_LOOKUP, found);
    else
        list(job);
}
