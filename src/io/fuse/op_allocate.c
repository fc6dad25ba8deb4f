/* SPDX-License-Identifier: MIT
 *
 * op_allocate.c: fallocate(2).
 *
 * The log cannot reserve space, so the operation itself takes none and no replica would refuse it.
 * Programs still call it to learn early that a file will not fit. So the mount first compares the
 * range with what the file's quotas and the volume have left. A failed question refuses nothing:
 * there may be no quota.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "core/fs/quota.h"
#include "io/fuse/private.h"

#define SECTOR_BYTES 512u

struct allocation {
    struct request question;
    struct call *call;
    struct fuse_file_info file;
    struct fs_attr attr;
    uint64_t bytes;        /* that the range lacks at least */
    enum quota_type quota; /* that was asked for last */
    char name[sizeof QUOTA_ATTRIBUTE_GROUP + 10];
};

static void finish(struct allocation *allocation, enum err err)
{
    struct call *call = allocation->call;
    const struct fuse_file_info file = allocation->file;
    INVARIANT(call->request.op.code == FS_FALLOCATE);
    request_free(&allocation->question);
    free(allocation);
    if (call->answered) { /* its program was killed */
        call_end(call);
    } else if (err != OK) {
        call->request.err = err;
        reply_status(call);
    } else {
        opened_change(call, &file, reply_status);
    }
}

/* As root: the file's quotas may be another user's. */
static void ask(struct allocation *allocation, const struct fs_op *op,
                void (*done)(struct request *question))
{
    struct request *question = &allocation->question;
    const struct call *call = allocation->call;
    request_end(question);
    request_begin(question);
    question->op = *op;
    question->op.ino = own_version_inode(call->mount, allocation->file.fh, call->node);
    question->op.now = call->request.op.now;
    question->op.cred = (struct fs_cred){.checked = true, .cap_fsetid = true};
    question->edition = op->code == FS_GETXATTR ? NULL : call->request.edition;
    question->done = done;
    question->ctx = allocation;
    if (agent_execute(call->mount->agent, question))
        done(question);
}

static uint64_t free_bytes(const struct mount *mount)
{
    struct env_space space = {0};
    if (mount->options.space)
        mount->options.space(mount->options.ctx, &space);
    return space.total ? space.available : UINT64_MAX;
}

static void ask_next_quota(struct allocation *allocation);

static void quota_told(struct request *question)
{
    struct allocation *allocation = question->ctx;
    struct quota_report report;
    if (question->err == OK && quota_read(question->result.value, &report) &&
        allocation->bytes > report.left_bytes)
        finish(allocation, ERR_DQUOT);
    else if (allocation->quota != QUOTA_DIRECTORY)
        ask_next_quota(allocation);
    else if (allocation->bytes > free_bytes(allocation->call->mount))
        finish(allocation, ERR_NOSPC);
    else
        finish(allocation, OK);
}

static void ask_next_quota(struct allocation *allocation)
{
    char *name = allocation->name;
    INVARIANT(allocation->quota < QUOTA_DIRECTORY);
    allocation->quota++;
    if (allocation->quota == QUOTA_USER)
        snprintf(name, sizeof allocation->name, QUOTA_ATTRIBUTE_USER "%u", allocation->attr.uid);
    else if (allocation->quota == QUOTA_GROUP)
        snprintf(name, sizeof allocation->name, QUOTA_ATTRIBUTE_GROUP "%u", allocation->attr.gid);
    else
        snprintf(name, sizeof allocation->name, QUOTA_ATTRIBUTE);
    ask(allocation, &(struct fs_op){.code = FS_GETXATTR, .name = bytes_from(name)}, quota_told);
}

/* As if all its data lay in the range: what fits is never refused. A range beyond the largest
 * file has an error of its own. */
static uint64_t lacking(const struct fs_op *op, const struct fs_attr *attr)
{
    if ((op->flags & FALLOC_FL_PUNCH_HOLE) || op->offset + op->length > FS_FILE_MAX)
        return 0;
    const uint64_t inside = attr->size > op->offset ? attr->size - op->offset : 0;
    const uint64_t stored = attr->blocks * SECTOR_BYTES,
                   present = stored < inside ? stored : inside;
    return op->length > present ? op->length - present : 0;
}

static void described(struct request *question)
{
    struct allocation *allocation = question->ctx;
    if (question->err == OK) {
        allocation->attr = question->result.attr;
        allocation->bytes = lacking(&allocation->call->request.op, &allocation->attr);
    }
    if (allocation->bytes)
        ask_next_quota(allocation);
    else
        finish(allocation, OK);
}

void op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t length,
                  struct fuse_file_info *fi) /* lint: parameters-ok: libfuse calls it */
{
    if (refuse_change(req, ino, fi))
        return;
    struct call *call = call_new(req, FS_FALLOCATE, ino);
    struct fs_op *op = &call->request.op;
    op->offset = (uint64_t)offset;
    op->length = (uint64_t)length;
    op->flags = (uint32_t)mode;
    caller_identify(call);
    op->cred.cap_fsetid = op->cred.uid == 0;
    session_through(call, fi);
    free_bytes(call->mount); /* has an old value refreshed meanwhile */
    struct allocation *allocation = zalloc(sizeof *allocation);
    allocation->call = call;
    allocation->file = *fi;
    request_begin(&allocation->question);
    ask(allocation, &(struct fs_op){.code = FS_GETATTR}, described);
}
