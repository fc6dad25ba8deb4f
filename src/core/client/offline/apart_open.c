/* SPDX-License-Identifier: MIT
 *
 * apart_open.c: files that programs hold open across a return (replica/open_version.h). What this
 * machine wrote may be in another inode by then. The token of a file names the last return before
 * it was used; after a later one, the volume is asked once where the machine's version is.
 */
#include "core/client/offline/apart_open.h"
#include "core/client/offline/apart_private.h"

#include "core/base/assert.h"
#include "core/replica/open_version.h"

#include <stdlib.h>

struct question {
    struct request request; /* first */
    struct apart_agent *agent;
    struct request *waits;
};

/* As executor_ops.execute, for the request that has waited. */
static bool go_on(struct question *q)
{
    struct executor *executor = &q->agent->executor;
    struct request *request = q->waits;
    enum err err = q->request.err;
    if (err == OK)
        request->op.ino = q->request.result.version_ino;
    request_free(&q->request);
    free(q);
    if (!apart_unanswered(err))
        return executor->ops->execute(executor, request);
    request->err = err;
    return true;
}

static void answered(struct request *asked)
{
    struct question *q = (struct question *)(void *)asked;
    struct request *request = q->waits;
    if (go_on(q))
        request->done(request);
}

bool open_is_old(const struct apart_agent *a, struct request *request)
{
    struct stamp token = open_version_shown(&request->op);
    if (token.time && token.time < a->returned)
        return true;
    if (token.time)
        open_version_show(&request->op, (struct open_version){.ino = request->op.ino});
    return false;
}

bool open_follow(struct apart_agent *a, struct request *request)
{
    struct question *q = zalloc(sizeof *q);
    struct stamp token = open_version_shown(&request->op);
    open_version_show(&request->op, (struct open_version){.ino = request->op.ino});
    q->agent = a;
    q->waits = request;
    request_begin(&q->request);
    q->request.op = (struct fs_op){.code = FS_SEEK,
                                   .flags = FS_SEEK_VERSION,
                                   .cred = request->op.cred,
                                   .ino = request->op.ino,
                                   .version = token};
    q->request.done = answered;
    return a->executor.ops->execute(&a->executor, &q->request) && go_on(q);
}

/* The file whose last name the request has taken, or 0. */
static uint64_t unnamed_by(const struct request *request)
{
    const enum fs_code code = request->op.code;
    const struct fs_attr *file = code == FS_RENAME ? &request->result.attr2 : &request->result.attr;
    return (code == FS_RENAME || code == FS_UNLINK) && !file->nlink ? file->ino : 0;
}

void open_tell(const struct apart_agent *a, struct request *request)
{
    if (request->err != OK || request->op.txn)
        return;
    const uint64_t ino = open_version_routes(&request->op) ? request->op.ino : unnamed_by(request);
    if (ino)
        request->result.version = (struct open_version){ino, {a->returned, a->kept.number}};
}
