/* SPDX-License-Identifier: MIT
 *
 * owners.c: changes that only a file's owner may make.
 *
 * Linux compares the caller with the owner that it was told last, however old that is. A path
 * brings a LOOKUP first (recalls.c, RE3), but a descriptor or a working directory does not. Only
 * the kernel knows the caller's capabilities and groups, so its premise is checked, not its rule.
 *
 * Invariants
 *   OW1  A change that the kernel may have allowed because the caller was the owner goes to the
 *        agent only if the owner is still the same. Under a lease that costs no message.
 *   OW2  Likewise for the group, if the change keeps it or sets the set-group-ID bit.
 *   OW3  The former owner gets EPERM. Where the right verdict is unknown the error is ESTALE, on
 *        which the kernel looks a path up again, and decides anew.
 *   OW4  The kernel may ignore the reply that tells it of a new owner. So the owner is *disputed*
 *        until the reply to a SETATTR, which it always applies. Meanwhile an unprivileged caller
 *        who is known not to be the owner is refused, too.
 */
#include <stdlib.h>
#include <string.h>

#include "core/client/kernel/kernel_private.h"

#define SET_BY_OWNER  (FS_SET_MODE | FS_SET_UID | FS_SET_GID | FS_SET_ATIME | FS_SET_MTIME)
#define SET_BY_WRITER (FS_SET_ATIME_NOW | FS_SET_MTIME_NOW)
#define ACL_PREFIX    "system.posix_acl_"

struct verification {
    struct request request;
    struct kernel_call *call;
    struct known_inode inode; /* when the call came */
};

/* A truncation sets times too, by the right of its descriptor. */
static bool may_need_owner(const struct fs_op *op)
{
    if (op->code == FS_SETATTR)
        return (op->set & (SET_BY_OWNER | SET_BY_WRITER)) && !(op->set & FS_SET_SIZE);
    return op->code == FS_SETXATTR || op->code == FS_REMOVEXATTR;
}

static bool needs_owner(const struct fs_op *op)
{
    if (op->code == FS_SETATTR)
        return op->set & SET_BY_OWNER;
    return op->name.len > strlen(ACL_PREFIX) &&
           memcmp(op->name.data, ACL_PREFIX, strlen(ACL_PREFIX)) == 0;
}

/* OW4. An inode that an earlier process has told of has pages of unknown versions. */
void owners_told(const struct kernel_cache *cache, struct known_inode *inode,
                 const struct fs_attr *attr)
{
    if (!inode->is_told) {
        const struct ref_note *note = agent_note(cache->agent, attr->ino);
        inode->disputed = note && note->mixed;
    } else if (inode->told.uid != attr->uid) {
        inode->disputed = true;
        inode->rival = inode->told.uid;
    }
}

/* OW2. */
static bool needs_group(const struct fs_op *op, uint32_t gid)
{
    return op->code == FS_SETATTR && (((op->set & FS_SET_GID) && op->attr.gid == gid) ||
                                      ((op->set & FS_SET_MODE) && (op->attr.mode & S_ISGID)));
}

/* OW3. */
static enum err verdict(struct kernel_call *call, const struct known_inode *inode,
                        const struct fs_attr *now)
{
    const struct fs_op *op = &call->request->op;
    const struct unchecked *told = &inode->told;
    INVARIANT(may_need_owner(op));
    const bool may_own = inode->is_told && (call->uid == told->uid || call->uid == KERNEL_NO_UID);
    const bool given_away = may_own && now->uid != told->uid;
    const bool regrouped = may_own && now->gid != told->gid && needs_group(op, told->gid);
    const bool disputed = (inode->disputed || !inode->is_told) && needs_owner(op);
    if (!given_away && !regrouped && !disputed)
        return OK;
    const struct kernel_user user = call->cache->ops->user_of(call);
    if ((user.uid == 0 && !user.unprivileged) ||
        (user.uid == now->uid && (given_away || !regrouped)))
        return OK;
    if (given_away || regrouped)
        return given_away && user.uid == told->uid ? ERR_PERM : ERR_STALE;
    /* Where requests carry no user, an ID mapping may make any other user the owner. */
    const bool is_other = call->uid != KERNEL_NO_UID || user.uid == inode->rival;
    return user.unprivileged && is_other ? ERR_PERM : OK; /* OW4 */
}

static void fetched(struct request *request)
{
    struct verification *verification = OWNER(request, struct verification, request);
    struct kernel_call *call = verification->call;
    enum err err = request->err;
    if (err == OK)
        err = verdict(call, &verification->inode, &request->result.attr);
    request_end(request);
    request_free(request);
    free(verification);
    call->cache->ops->admit(call, err);
}

bool owners_delay(struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    const struct fs_op *op = &call->request->op;
    /* An edition, or a version that has forked, has an owner of its own. */
    if (!may_need_owner(op) || call->uid == 0 || call->request->edition ||
        cache->ops->varies(cache, call->ino) || KERNEL_MUTANT(owner_unverified))
        return false;
    const struct known_inode *inode = known_inode_add(cache, call->ino);
    if (inode->is_told && !inode->disputed && call->uid != inode->told.uid &&
        call->uid != KERNEL_NO_UID)
        return false;
    if (!cache->options.leases && cache->ops->user_of(call).uid == 0) /* cheaper than a message */
        return false;
    struct verification *verification = zalloc(sizeof *verification);
    verification->call = call;
    verification->inode = *inode;
    fetch_attributes(cache, &verification->request, call->ino, fetched); /* OW1 */
    return true;
}
