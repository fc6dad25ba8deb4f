/* SPDX-License-Identifier: MIT
 *
 * tokens.c: causality tokens, which the client answers as attributes of the root directory.
 */
#include <errno.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/client/routing/causal_token.h"
#include "lib/job.h"

STATIC_ASSERT(CAUSAL_TOKEN_LEN(PAST_MOST) < PACTFS_TOKEN_MAX, "the header states the limit");

static uint64_t now_ms(const struct job *job)
{
    struct env *env = job->volume->connection.env;
    return env->ops->mono_ns(env) / 1000000;
}

static void told_token(struct job *job)
{
    const struct bytes token = job->request.result.value;
    char *text = job->call->buf;
    if (job->request.err != OK) {
        job_report(job);
    } else if (token.len >= job->call->size) {
        job_finish(job, -ERANGE);
    } else {
        memcpy(text, token.data, token.len);
        text[token.len] = 0;
        job_finish(job, (int64_t)token.len);
    }
}

static void await_token(struct job *job);

/* A client that has given up answers TIMEOUT at once. */
static void awaited(struct job *job)
{
    if (job->request.err != ERR_TIMEOUT || now_ms(job) == job->asked_ms)
        job_report(job);
    else if (now_ms(job) - job->began_ms >= job->call->offset)
        job_finish(job, -ETIMEDOUT);
    else
        await_token(job);
}

static void await_token(struct job *job)
{
    struct fs_op *op = job_op(job, FS_SETXATTR, FS_ROOT_INO);
    op->name = bytes_from(CAUSAL_TOKEN_ATTRIBUTE);
    op->value = bytes_from(job->call->path);
    job->asked_ms = now_ms(job);
    job_ask(job, awaited);
}

void token_begin(struct job *job)
{
    const struct pactfs_call *call = job->call;
    if (call->txn || (call->op == PACTFS_AWAIT ? !call->path : !call->buf)) {
        job_finish(job, -EINVAL);
    } else if (call->op == PACTFS_AWAIT) {
        job->began_ms = now_ms(job);
        await_token(job);
    } else {
        job_op(job, FS_GETXATTR, FS_ROOT_INO)->name = bytes_from(CAUSAL_TOKEN_ATTRIBUTE);
        job_ask(job, told_token);
    }
}

int pactfs_token(struct pactfs *volume, char *token, size_t size)
{
    struct pactfs_call call = {.op = PACTFS_TOKEN, .buf = token, .size = size};
    return (int)pactfs_do(volume, &call);
}

int pactfs_await(struct pactfs *volume, const char *token, uint64_t timeout_ms)
{
    struct pactfs_call call = {.op = PACTFS_AWAIT, .path = token, .offset = timeout_ms};
    return (int)pactfs_do(volume, &call);
}
