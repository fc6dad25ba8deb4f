/* SPDX-License-Identifier: MIT
 *
 * op_allocate.c: fallocate(2).
 *
 * The log writes all data to new places, so it cannot reserve space for a range. Only the mode that
 * promises none is offered. posix_fallocate(3) of glibc then writes the blocks.
 */
#include <errno.h>
#include <fcntl.h>

#include "io/fuse/private.h"

void op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t length,
                  struct fuse_file_info *fi) /* lint: parameters-ok: libfuse calls it */
{
    if (refuse_change(req, ino, fi))
        return;
    if (!(mode & FALLOC_FL_PUNCH_HOLE)) {
        fuse_reply_err(req, EOPNOTSUPP);
        return;
    }
    struct call *call = call_new(req, FS_FALLOCATE, ino);
    struct fs_op *op = &call->request.op;
    op->offset = (uint64_t)offset;
    op->length = (uint64_t)length;
    op->flags = (uint32_t)mode;
    caller_identify(call);
    op->cred.cap_fsetid = op->cred.uid == 0;
    session_through(call, fi);
    opened_change(call, fi, reply_status);
}
