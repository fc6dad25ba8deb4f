/* SPDX-License-Identifier: MIT
 *
 * aftermath.c: what goes with the answer to a change, so that a machine which has a copy nearby
 * need not ask for all anew that it had been told before: core/client/cache/memo.c, ME4 and ME5.
 *
 * Law
 *   AM1  `before` of the answer is the record before the change's own. It is there only when the
 *        change is one record, and has written nothing but the inodes that the operation and its
 *        result name.
 *   AM2  result.attr2 is the directory behind the change, where an operation has no use for that.
 */
#include "core/replica/primary_backup/active/aftermath.h"

#include "core/fs/inode.h"

/* The directory in which the operation changes one name; 0: it does not. */
static uint64_t directory_of(const struct fs_op *op)
{
    switch (op->code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_UNLINK:
    case FS_RMDIR:
        return op->ino;
    case FS_LINK:
        return op->ino2;
    default:
        return 0;
    }
}

static bool is_named(void *ctx, const struct ws_found *object)
{
    const struct request *request = ctx;
    const struct fs_result *result = &request->result;
    uint64_t ino = object->key.ino;
    bool of_file = object->key.kind != OBJECT_ORPHAN && object->key.kind != OBJECT_SESSION;
    return !of_file || ino == request->op.ino || ino == request->op.ino2 ||
           ino == result->attr.ino || ino == result->attr2.ino;
}

static void note(struct call *call, struct stamp last)
{
    struct request *request = &call->request;
    uint64_t directory = directory_of(&request->op);
    struct object_version version;
    struct inode inode;
    call->extension.before = STAMP_ZERO;
    call->extension.directory.ino = 0;
    if (request->op.txn || call->stepped || !ws_each_object(&request->ws, true, is_named, request))
        return;
    call->extension.before = last;
    if (directory &&
        ws_get(&request->ws, (struct object_key){OBJECT_INODE, directory, 0}, &version) == OK &&
        version.present && inode_decode(&request->ws.arena, directory, version.value, &inode) == OK)
        call->extension.directory = inode_attr(&inode);
}

static void add_to_reply(const struct call *call, struct message *answer)
{
    if (answer->err != OK || !stamp_equal(answer->reply.stamp, call->request.stamp) ||
        !stamp_less(STAMP_ZERO, call->extension.before))
        return;
    answer->reply.before = call->extension.before;
    if (call->extension.directory.ino)
        answer->reply.result.attr2 = call->extension.directory;
}

const struct cache_hint_ops aftermath_ops = {.note = note, .tell = add_to_reply};
