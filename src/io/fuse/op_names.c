/* SPDX-License-Identifier: MIT
 *
 * op_names.c: making, linking, renaming and removing names.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "io/fuse/closing.h"
#include "io/fuse/private.h"

#define CREATE_TRIES 1000 /* each is lost to another machine's creation and removal */

static struct call *making(fuse_req_t req, enum fs_code code, fuse_ino_t parent, const char *name)
{
    struct call *call = call_new(req, code, parent);
    call->request.op.new_ino = agent_new_ino(call->mount->agent);
    call_name(call, name);
    return call;
}

/* False: the request has been answered. */
static bool may_create(fuse_req_t req)
{
    const struct mount_options *options = &((struct mount *)fuse_req_userdata(req))->options;
    if (!options->creating ||
        options->creating(options->creating_ctx, (uint32_t)fuse_req_ctx(req)->pid))
        return true;
    fuse_reply_err(req, EMFILE);
    return false;
}

void op_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t rdev)
{
    if (!may_create(req))
        return;
    struct call *call = making(req, FS_MKNOD, parent, name);
    call->request.op.mode = mode;
    call->request.op.rdev = rdev;
    call_run(call, reply_entry);
}

static void reply_create(struct call *call)
{
    struct mount *mount = call->mount;
    struct fuse_entry_param e;
    struct fuse_file_info fi = {.flags = call->opens};
    if (reply_failed(call))
        return;
    shared_opened(mount, &fi);
    uint64_t ino = call->request.result.attr.ino;
    stale_ref(call, &call->request.result.attr);
    entry_param(mount, &call->request.result.attr, &e);
    shm_named(mount, &call->request.result.attr, call->request.op.ino, call->request.op.name);
    e.entry_timeout = caches_name(call, call->request.op.name, &call->request.result.attr);
    kernel_told(&call->kernel, &call->request.result.attr);
    caches_opened(mount, ino, &fi);
    if (!mount->options.expire_ms)
        e.attr_timeout = change_keep(call, &call->request.result.attr);
    making_begun(mount, fi.fh, ino);
    session_made(call, &fi);
    closing_begun(mount, &fi, ino, call->who);
    if (fuse_reply_create(call->req, &e, &fi) != 0) {
        mount->status.forgotten_replies++;
        making_ended(mount, fi.fh);
        session_closed(mount, fi.fh);
        closing_ended(mount, fi.fh);
        caches_release(mount, ino, fi.fh);
        agent_forget(mount->agent, ino, 1);
    }
    call_end(call);
}

static void reply_create_or_open(struct call *call);

/* The next operation on the same name. */
static void create_next(struct call *call, enum fs_code code, void (*reply)(struct call *call))
{
    kernel_end(&call->kernel, false);
    request_again(&call->request);
    call->request.op.code = code;
    call->request.op.now = 0;
    call->request.op.new_ino = code == FS_MKNOD ? agent_new_ino(call->mount->agent) : 0;
    call_run(call, reply);
}

static void found_rival(struct call *call)
{
    if (call->request.err == ERR_NOENT && --call->tries > 0) {
        create_next(call, FS_MKNOD, reply_create_or_open);
        return;
    }
    if (call->request.err == OK)
        kernel_pin(&call->kernel);
    call->request.err = ERR_STALE;
    reply_failed(call);
}

/* Another machine made the file since the kernel looked. It looks again at ESTALE, and opens what
 * it finds by the rules for files that are there. It does that only once, so the file is pinned. */
static void reply_create_or_open(struct call *call)
{
    if (call->request.err == ERR_EXIST)
        create_next(call, FS_LOOKUP, found_rival);
    else
        reply_create(call);
}

/* The kernel does without, by mknod and open: but then open(2) without O_EXCL fails when another
 * machine makes the file in between. */
void op_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
               struct fuse_file_info *fi)
{
    const struct mount *mount = fuse_req_userdata(req);
    if (!mount->options.shared) {
        fuse_reply_err(req, ENOSYS);
        return;
    }
    if (session_refuses(req, fi->flags))
        return;
    struct call *call = making(req, FS_MKNOD, parent, name);
    call->request.op.mode = S_IFREG | (mode & ~(mode_t)S_IFMT);
    call->opens = fi->flags;
    call->tries = CREATE_TRIES;
    call_run(call, fi->flags & O_EXCL ? reply_create : reply_create_or_open);
}

void op_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
    if (!may_create(req))
        return;
    struct call *call = making(req, FS_MKDIR, parent, name);
    call->request.op.mode = S_IFDIR | mode;
    call_run(call, reply_entry);
}

void op_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name)
{
    if (!may_create(req))
        return;
    struct call *call = making(req, FS_SYMLINK, parent, name);
    call->request.op.value = bytes_from(target);
    call_run(call, reply_entry);
}

static void reply_readlink(struct call *call)
{
    if (reply_failed(call))
        return;
    struct bytes value = call->request.result.value;
    fuse_reply_buf(call->req, (const char *)value.data, value.len);
    change_accessed(call);
}

void op_readlink(fuse_req_t req, fuse_ino_t ino)
{
    struct call *call = call_new(req, FS_READLINK, ino);
    call->request.op.flags = accessed_flag(call, 0);
    call_run(call, reply_readlink);
}

void op_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
    struct call *call = call_new(req, FS_LINK, ino);
    call->request.op.ino2 = place_inode(parent);
    call->request.op.name2 = bytes_from(name);
    call_run(call, reply_entry);
}

static void reply_unlink(struct call *call)
{
    overlay_removed(call);
    reply_status(call);
}

void op_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct call *call = call_new(req, FS_UNLINK, parent);
    call_name(call, name);
    call_run(call, reply_unlink);
}

static void reply_rmdir(struct call *call)
{
    place_removed(call);
    reply_status(call);
}

void op_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct call *call = call_new(req, FS_RMDIR, parent);
    call_name(call, name);
    call->victim = kernel_directory(&call->kernel, call->request.op.ino, call->request.op.name);
    call_run(call, reply_rmdir);
}

static void reply_rename(struct call *call)
{
    const struct request *request = &call->request;
    const struct fs_op *op = &request->op;
    if (request->err == OK)
        replay_shown(call->mount, op->ino2, op->name2, &request->result.attr, true);
    if (request->err == OK && (op->flags & FS_RENAME_EXCHANGE))
        replay_shown(call->mount, op->ino, op->name, &request->result.attr2, true);
    place_renamed(call);
    overlay_removed(call);
    reply_status(call);
}

void op_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t parent2,
               const char *name2, unsigned flags) /* lint: parameters-ok: libfuse calls it */
{
    struct call *call = call_new(req, FS_RENAME, parent);
    struct fs_op *op = &call->request.op;
    op->ino2 = place_inode(parent2);
    call->parent2 = call->kernel.nodeid2 = parent2;
    op->name2 = bytes_from(name2);
    call->victim = kernel_directory(&call->kernel, op->ino2, op->name2);
    op->flags = flags;
    call_name(call, name);
    if (flags & ~(unsigned)(FS_RENAME_NOREPLACE | FS_RENAME_EXCHANGE | FS_RENAME_WHITEOUT)) {
        call->request.err = ERR_INVAL;
        reply_status(call);
        return;
    }
    if (fs_takes_number(op))
        op->new_ino = agent_new_ino(call->mount->agent);
    call_run(call, reply_rename);
}
