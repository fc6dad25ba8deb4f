/* SPDX-License-Identifier: MIT
 *
 * judged.c: a mount whose kernel the replicas do not believe: its machine is bound to one user.
 *
 * Law
 *   G1  Whether a file may be opened, the replicas say, when it is opened. Under a lease the client
 *       knows their answer (core/client/session/own_user.h).
 *   G2  What is then done through it is permitted for as long as it is open, where they have sealed
 *       that (`server = stateless`); elsewhere it is judged anew each time.
 */
#include <fcntl.h>

#include "io/fuse/closing.h"
#include "io/fuse/private.h"

/* Files that somebody makes, and editions, are opened in ways of their own. */
static bool is_judged(const struct mount *mount)
{
    return mount->options.judged && mount->options.share == SHARE_UNIX;
}

static void opened(struct call *call)
{
    struct fuse_file_info fi = {.flags = call->opens};
    if (reply_failed(call))
        return;
    if (!call->request.result.handle.rights) {
        shared_open_later(call, shared_open_permitted);
        return;
    }
    shared_opened(call->mount, &fi);
    opened_add(call->mount, fi.fh, call->request.op.ino)->handle = call->request.result.handle;
    closing_begun(call->mount, &fi, call->request.op.ino, call->who);
    caches_opened(call->mount, call->node, &fi);
    if (fuse_reply_open(call->req, &fi) != 0)
        caches_release(call->mount, call->node, fi.fh);
    call_end(call);
}

bool judged_opens(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    if (!is_judged(fuse_req_userdata(req)))
        return false;
    int mode = fi->flags & O_ACCMODE;
    struct call *call = call_new(req, FS_OPEN, ino);
    call->request.op.mask = (mode != O_WRONLY ? 4 : 0) | (mode != O_RDONLY ? 2 : 0);
    call->opens = fi->flags;
    call->opened_node = ino;
    call_run(call, opened);
    return true;
}

void judged_through(struct call *call, const struct fuse_file_info *fi)
{
    const struct opened *opened =
        fi && is_judged(call->mount) ? opened_find(call->mount, fi->fh) : NULL;
    if (opened)
        call->request.op.handle = opened->handle;
}

void judged_closed(struct mount *mount, uint64_t file)
{
    struct opened *opened = is_judged(mount) ? opened_find(mount, file) : NULL;
    if (opened)
        opened_remove(mount, opened);
}
