/* SPDX-License-Identifier: MIT
 *
 * sticky.c: removing and renaming in a directory with the sticky bit.
 *
 * Linux allows that to the owners of the file and of the directory. It may have ignored the reply
 * that named the file's new owner (owners.c, OW4).
 *
 * Invariants
 *   SY1  If the file's owner is disputed, an unprivileged caller who is known to own neither gets
 *        EPERM. Other files cost nothing.
 */
#include <stdlib.h>

#include "core/client/kernel/kernel_private.h"

struct verification {
    struct request request;
    struct kernel_call *call;
    uint32_t next; /* the operation's name that is examined next */
    uint64_t ino;  /* that the present one leads to */
    uint32_t rival, dir_uid;
};

static void examine(struct verification *verification);

/* What the kernel has under the operation's first or second name, if its owner is disputed. */
static const struct known_inode *disputed(const struct kernel_call *call, uint32_t index)
{
    const struct fs_op *op = &call->request->op;
    struct kernel_cache *cache = call->cache;
    if (op->code != FS_RENAME && (index > 0 || (op->code != FS_UNLINK && op->code != FS_RMDIR)))
        return NULL;
    const struct known_name *name = index ? known_name(cache, call->nodeid2, op->name2)
                                          : known_name(cache, call->nodeid, op->name);
    const struct known_inode *inode = name ? known_inode(cache, name->ino) : NULL;
    return inode && inode->disputed && !cache->ops->varies(cache, inode->ino) ? inode : NULL;
}

static void finish(struct verification *verification, enum err err)
{
    struct kernel_call *call = verification->call;
    request_end(&verification->request);
    request_free(&verification->request);
    free(verification);
    if (err != OK || !delay_for_names(call))
        call->cache->ops->admit(call, err);
}

/* SY1. Where requests carry no user, an ID mapping may make any user but the rival an owner. */
static bool is_refused(const struct verification *verification, uint32_t owner)
{
    struct kernel_call *call = verification->call;
    const struct kernel_user user = call->cache->ops->user_of(call);
    return user.unprivileged && user.uid != owner && user.uid != verification->dir_uid &&
           (call->uid != KERNEL_NO_UID || user.uid == verification->rival);
}

/* If either is gone, the operation itself finds that out. */
static void fetched_file(struct request *request)
{
    struct verification *verification = OWNER(request, struct verification, request);
    if (request->err == OK && is_refused(verification, request->result.attr.uid))
        finish(verification, ERR_PERM);
    else
        examine(verification);
}

static void fetched_directory(struct request *request)
{
    struct verification *verification = OWNER(request, struct verification, request);
    if (request->err != OK || !(request->result.attr.mode & S_ISVTX)) {
        examine(verification);
        return;
    }
    verification->dir_uid = request->result.attr.uid;
    fetch_attributes(verification->call->cache, request, verification->ino, fetched_file);
}

static void examine(struct verification *verification)
{
    struct kernel_call *call = verification->call;
    const struct fs_op *op = &call->request->op;
    while (verification->next < 2) {
        const uint32_t index = verification->next++;
        const struct known_inode *inode = disputed(call, index);
        if (!inode)
            continue;
        verification->ino = inode->ino;
        verification->rival = inode->rival;
        fetch_attributes(call->cache, &verification->request, index ? op->ino2 : op->ino,
                         fetched_directory);
        return;
    }
    finish(verification, OK);
}

bool sticky_delay(struct kernel_call *call)
{
    if (call->uid == 0 || (!disputed(call, 0) && !disputed(call, 1)))
        return false;
    struct verification *verification = zalloc(sizeof *verification);
    verification->call = call;
    examine(verification);
    return true;
}
