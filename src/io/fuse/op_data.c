/* SPDX-License-Identifier: MIT
 *
 * op_data.c: the contents of files.
 */
#include <errno.h>
#include <fcntl.h>

#include "core/base/assert.h"
#include "io/fuse/private.h"
#include "io/fuse/restricted.h"

/* Beyond this many buffers out, the log gets copies: a buffer that it keeps for a few kilobytes is
 * a megabyte. */
#define BUFFERS_LENT 48u
#define SHARED_MOST  (1u << 31) /* bytes of one copy: the kernel takes a count of 32 bits */

void reply_data(struct call *call)
{
    if (reply_failed(call))
        return;
    uint64_t length = call->request.result.length;
    INVARIANT(length <= call->request.op.length);
    queues_reply(call, &(struct read_reply){.parts = {{call->request.into, length}}});
    change_accessed(call);
}

void op_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    struct call *call = call_new(req, FS_READ, ino);
    struct fs_op *op = &call->request.op;
    op->offset = (uint64_t)offset;
    op->length = size < FS_IO_MAX ? size : FS_IO_MAX;
    /* Of a file that is only open for writing, the kernel reads what surrounds a write: nobody has
     * accessed it. */
    if ((fi->flags & O_ACCMODE) != O_WRONLY)
        op->flags = accessed_flag(call, (uint32_t)fi->flags);
    const struct fuse_read_in *in = wire_arguments(call->mount);
    const bool fills = !(in->read_flags & FUSE_READ_LOCKOWNER); /* which every direct read has */
    call->kernel.fills_pages = fills;
    if (fills)
        kernel_fills_pages(&call->mount->cache, call->node);
    call->request.into = call->buffer->data + BUFFER_HEADER;
    session_through(call, fi);
    own_version_follow(call, fi);
    if (!call->mount->ahead || (fills && !order_fills(call)) || !ahead_read(call))
        call_run(call, reply_data);
}

static void reply_count(struct call *call)
{
    if (reply_failed(call))
        return;
    change_tell(call);
    fuse_reply_write(call->req, call->request.result.length);
    call_end(call);
}

static void reply_written(struct call *call)
{
    const struct fs_attr *attr = &call->request.result.attr;
    if (!call->mount->options.shared)
        settled_ended(call);
    if (call->request.err == OK && !call->mount->options.shared &&
        agent_has_news(call->mount->agent, attr))
        wire_attributes_changed(call->mount, attr->ino);
    reply_count(call);
}

bool refuse_change(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    struct mount *mount = fuse_req_userdata(req);
    if (mount->cache.all_open) /* it was remounted rw */
        fuse_reply_err(req, EROFS);
    else if (fi && lock_refuses(mount, ino, fi))
        fuse_reply_err(req, err_errno(ERR_LOCK_LOST));
    else if (making_refuses(mount, fi))
        fuse_reply_err(req, EPERM);
    else
        return false;
    return true;
}

void op_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size, off_t offset,
              struct fuse_file_info *fi) /* lint: parameters-ok: libfuse calls it */
{
    if (refuse_change(req, ino, fi))
        return;
    struct call *call = call_new(req, FS_WRITE, ino);
    struct mount *mount = call->mount;
    struct fs_op *op = &call->request.op;
    const struct fuse_write_in *in = wire_arguments(mount);
    op->offset = (uint64_t)offset;
    op->value = (struct bytes){(const uint8_t *)data, size};
    op->length = size;
    call->kernel.writes_page = fi->writepage;
    call->file = fi->fh;
    if (pool_in_use(mount->pool) < BUFFERS_LENT)
        op->owner = &call->buffer->shared;
    if (mount->options.shared)
        op->flags |= shared_write_flags(fi);
    else if (fi->writepage && !mount->options.judged)
        op->flags |= FS_WRITE_CACHED;
    op->cred.cap_fsetid =
        mount->kill_priv ? !(in->write_flags & FUSE_WRITE_KILL_SUIDGID) : op->cred.uid == 0;
    mount->status.bytes_written += size;
    if (!mount->options.shared)
        settled_begun(call);
    session_through(call, fi);
    opened_change(call, fi, reply_written);
}

static void sync_published(struct call *call)
{
    if (call->failed == OK) {
        call_sync(call, reply_status);
        return;
    }
    call->request.err = call->failed;
    reply_status(call);
}

void op_fsync(fuse_req_t req, fuse_ino_t ino, int data_only, struct fuse_file_info *fi)
{
    (void)data_only; /* the log has both in one place */
    struct call *call = call_new(req, FS_GETATTR, ino);
    call->request.target = opened_sync_target(call->mount, call->node, fi->fh);
    if (!session_publishes(call, fi, false, sync_published))
        sync_published(call);
}

static void reply_lseek(struct call *call)
{
    if (reply_failed(call))
        return;
    fuse_reply_lseek(call->req, (off_t)call->request.result.offset);
    call_end(call);
}

static void flushed(struct call *call)
{
    call_run(call, reply_lseek);
}

/* The kernel asks without writing back what it holds; so that comes first. */
void op_lseek(fuse_req_t req, fuse_ino_t ino, off_t offset, int whence, struct fuse_file_info *fi)
{
    struct call *call = call_new(req, FS_SEEK, ino);
    session_through(call, fi);
    call->request.op.offset = (uint64_t)offset;
    call->request.op.flags = (uint32_t)whence;
    own_version_follow(call, fi);
    if (call->mount->options.shared)
        caches_write_back(call, flushed);
    else if (call->mount->options.no_writeback)
        flushed(call);
    else
        settled_file(call, flushed);
}

static void copy_versions(struct call *call)
{
    struct fs_op *op = &call->request.op;
    const struct fuse_file_info to = {.fh = call->file, .flags = call->opens};
    op->ino2 = own_version_inode(call->mount, to.fh, op->ino2);
    opened_change(call, &to, reply_count);
}

static void copy_from_version(struct call *call)
{
    call->request.op.ino = own_version_inode(call->mount, call->source, call->node);
    own_version_find(call, call->file, copy_versions);
}

void op_copy(fuse_req_t req, fuse_ino_t from, off_t from_offset, struct fuse_file_info *from_fi,
             fuse_ino_t to, off_t to_offset, struct fuse_file_info *to_fi, size_t length,
             int flags) /* lint: parameters-ok: libfuse calls it */
{
    if (((struct mount *)fuse_req_userdata(req))->options.editions) {
        fuse_reply_err(req, ENOSYS); /* two editions: the kernel reads one and writes the other */
        return;
    }
    if (refuse_change(req, to, to_fi))
        return;
    struct call *call = call_new(req, FS_COPY, from);
    struct fs_op *op = &call->request.op;
    op->offset = (uint64_t)from_offset;
    op->ino2 = to;
    op->offset2 = (uint64_t)to_offset;
    const struct mount_options *options = &call->mount->options;
    op->flags = options->shares_chunks && options->shares_chunks(options->ctx) ? FS_COPY_SHARE : 0;
    const size_t most = op->flags ? SHARED_MOST : FS_COPY_MAX;
    op->length = length < most ? length : most;
    caller_identify(call);
    op->cred.cap_fsetid = op->cred.uid == 0;
    if (flags) {
        call->request.err = ERR_INVAL;
        reply_status(call);
        return;
    }
    call->source = from_fi->fh;
    call->file = to_fi->fh;
    restricted_through(call, from_fi->fh & to_fi->fh);
    call->opens = to_fi->flags;
    own_version_find(call, call->source, copy_from_version);
}
