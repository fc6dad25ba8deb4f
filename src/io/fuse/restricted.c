/* SPDX-License-Identifier: MIT
 *
 * restricted.c: see restricted.h.
 */
#include "io/fuse/restricted.h"

#include <fcntl.h>
#include <unistd.h>

#include "core/fs/closed.h"
#include "core/wire/scopes.h"

static enum mount_rights rights_of(const struct mount *mount)
{
    return mount->options.rights ? mount->options.rights(mount->options.ctx) : RIGHTS_FULL;
}

static void permitted(struct call *call)
{
    if (!reply_failed(call))
        shared_open_later(call, shared_open);
}

bool restricted_opens(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    const enum mount_rights rights = rights_of(fuse_req_userdata(req));
    const int mode = fi->flags & O_ACCMODE;
    if (rights == RIGHTS_FULL || (rights == RIGHTS_LIMITED && mode == O_RDONLY))
        return false;
    struct call *call = call_new(req, FS_OPEN, ino);
    call->request.op.mask = fi->flags & OPEN_FOR_EXEC
                                ? X_OK
                                : (mode != O_WRONLY ? 4u : 0) | (mode != O_RDONLY ? 2u : 0);
    call->opens = fi->flags;
    call->opened_node = ino;
    call_run(call, permitted);
    return true;
}

bool restricted_checks_opens(const struct mount *mount)
{
    return rights_of(mount) == RIGHTS_SQUASHED;
}

static void directory_checked(struct call *call)
{
    struct fuse_file_info fi = {.flags = call->opens};
    if (call->request.err != ERR_ACCES && reply_failed(call))
        return;
    caches_opendir(call->req, call->opened_node, &fi, call->request.err == OK);
    call_end(call);
}

bool restricted_opens_directory(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    if (!restricted_checks_opens(fuse_req_userdata(req)))
        return false;
    struct call *call = call_new(req, FS_ACCESS, ino);
    call->request.op.mask = R_OK | X_OK;
    call->opens = fi->flags;
    call->opened_node = ino;
    call_run(call, directory_checked);
    return true;
}

void restricted_through(struct call *call, uint64_t file)
{
    struct fs_handle *handle = &call->request.op.handle;
    if ((file & OPENED_PERMITTED) && !handle->rights) /* the kernel keeps to its access mode */
        handle->rights = R_OK | W_OK;
}

void restricted_name_caller(struct call *call)
{
    struct fs_op *op = &call->request.op;
    const bool for_kernel = (op->code == FS_WRITE && call->kernel.writes_page) ||
                            (op->code == FS_SETATTR && op->set == FS_SET_CLOSED);
    op->cred.restricted = call->mount->options.rights != NULL; /* write-back must agree */
    if (rights_of(call->mount) != RIGHTS_SQUASHED || for_kernel)
        return;
    if (op->cred.uid == 0)
        op->cred.uid = SCOPE_NOBODY;
    if (call->req && !call->groups && op->code != FS_GETATTR)
        call_groups(call);
}
