/* SPDX-License-Identifier: MIT */
#include "core/client/committed.h"

#include "core/fs/snapshots.h"

static bool execute(struct executor *executor, struct request *request)
{
    struct fs_op *op = &request->op;
    if (!fs_only_reads(op) || op->code == FS_LOCK) {
        request->err = ERR_READ_ONLY;
        return true;
    }
    fs_forget_atime(op);
    op->txn = FS_TXN_COMMITTED;
    return executor->inner->ops->execute(executor->inner, request);
}

static const struct executor_ops committed_ops = {
    .execute = execute,
    .sync = sync_nothing,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

void committed_init(struct executor *committed, struct executor *inner)
{
    *committed = (struct executor){.ops = &committed_ops, .inner = inner, .reclaims = true};
}
