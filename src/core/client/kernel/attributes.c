/* SPDX-License-Identifier: MIT
 *
 * attributes.c: the timeouts of attributes, and this mount's own changes.
 *
 * Invariants
 *   K1  Attributes are kept for as long as they were promised, less KERNEL_MARGIN_NS. Without
 *       direct I/O that needs page-cache = on (pages.c, PG6) or options.expire_ns: otherwise only
 *       asking for them drops old pages.
 *   K2  The result of a request that a recall or an own change has overtaken gets no timeout.
 *   K3  Others see the effect of an own change before its reply is here. So the kernel first drops
 *       the attributes of what it changes, and keeps none until the agent has answered.
 *   K4  ops->invalidate is only for inodes that the call at hand holds. The kernel waits for one
 *       that is being evicted, which may wait for a reply.
 *   K5  With page-cache = on, the attributes in the reply to a CREATE or SETATTR are kept, too. The
 *       kernel applies them even after an invalidation, so a recall needs the receipt. The inode's
 *       lock allows one such reply at a time.
 */
#include <string.h>

#include "core/client/kernel/kernel_private.h"

bool kernel_unchanged(const struct kernel_cache *cache, uint64_t ino, uint32_t began)
{
    const struct ref_note *note = agent_note(cache->agent, ino);
    return note && !note->changes && (!note->changed || (int32_t)(note->changed - began) <= 0);
}

/* K5. */
static bool may_keep_own(struct kernel_call *call, const struct fs_attr *attr)
{
    struct kernel_cache *cache = call->cache;
    const struct fs_op *op = &call->request->op;
    bool creates = op->code == FS_MKNOD && kernel_unchanged(cache, attr->ino, call->began);
    bool sets = op->code == FS_SETATTR && !(op->set & FS_SET_SIZE) && call->undisturbed;
    return (sets || creates) && call->who && pages_are_on(cache);
}

uint64_t attributes_timeout(struct kernel_call *call, const struct fs_attr *attr)
{
    struct kernel_cache *cache = call->cache;
    enum fs_code code = call->request->op.code;
    bool expires = cache->options.expire_ns > 0;
    uint64_t keep_ns = expires ? cache->options.expire_ns : call->request->keep_ns;
    bool told = code == FS_LOOKUP || code == FS_GETATTR || code == FS_READDIR;
    bool may = cache->options.direct || expires || pages_are_on(cache);
    if (!may || keep_ns <= KERNEL_MARGIN_NS ||
        !(told ? kernel_unchanged(cache, attr->ino, call->began) : may_keep_own(call, attr)) ||
        cache->ops->varies(cache, attr->ino) || dentries_are_changing(cache, attr->ino))
        return 0;
    struct ref_note *note = agent_note(cache->agent, attr->ino);
    const bool renumbered = (code == FS_GETATTR || code == FS_SETATTR) && call->nodeid != call->ino;
    if (!note || note->number || renumbered) /* io/fuse/places.c, D2 */
        return 0;
    if (!told)
        known_inode_add(cache, attr->ino)->setter = receipt_expect(call);
    note->attributes = true;
    cache->promised = true;
    return keep_ns - KERNEL_MARGIN_NS;
}

/* --- changes of this mount --- */

/* What a request changes. That of a name which is taken away, or replaced, was looked up by the
 * same thread just before, unless the kernel had kept the name. */
static void find_changes(struct kernel_call *call)
{
    const struct known_thread *thread = known_thread(call->cache, call->who);
    const struct fs_op *op = &call->request->op;
    uint64_t *inos = call->changes;
    uint64_t last = thread ? thread->last : 0;
    memset(inos, 0, sizeof call->changes);
    switch (op->code) {
    case FS_UNLINK:
    case FS_RMDIR:
        inos[2] = known_name_cached(call->cache, op->ino, op->name);
        inos[1] = last;
        inos[0] = op->ino;
        break;
    case FS_RENAME:
        inos[5] = known_name_cached(call->cache, op->ino2, op->name2);
        inos[4] = known_name_cached(call->cache, op->ino, op->name);
        inos[3] = last;
        inos[2] = thread ? thread->before : 0;
        inos[1] = op->ino2;
        inos[0] = op->ino;
        break;
    case FS_LINK:
        inos[1] = op->ino2;
        inos[0] = op->ino;
        break;
    case FS_COPY:
        inos[0] = op->ino2;
        break;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_WRITE:
    case FS_SETATTR:
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
    case FS_FALLOCATE:
        inos[0] = op->ino;
        break;
    default:
        break;
    }
}

void kernel_drop(struct kernel_cache *cache, uint64_t ino)
{
    struct ref_note *note = agent_note(cache->agent, ino);
    struct known_inode *inode = known_inode(cache, ino);
    const bool recalled = inode && inode->recalled && !KERNEL_MUTANT(change_trusts_recall);
    if (!note || (!note->attributes && !recalled))
        return;
    cache->ops->invalidate(cache, (struct kernel_invalidation){.ino = ino}); /* K4 */
    if (inode && receipt_is_due(cache, inode->setter)) /* K5: they may come back */
        return;
    if (inode)
        inode->recalled = false;
    note->attributes = false;
}

void attributes_begin(struct kernel_call *call)
{
    struct kernel_cache *cache = call->cache;
    call->began = cache->clock;
    find_changes(call);
    if (call->changes[0])
        kernel_take_lookup(cache, call->who);
    for (uint32_t i = 0; i < KERNEL_CHANGES_MAX; i++) {
        uint64_t ino = call->changes[i];
        struct ref_note *note = ino ? agent_note(cache->agent, ino) : NULL;
        if (!note)
            continue;
        note->changes++;
        struct known_inode *inode = known_inode(cache, ino);
        if (inode && inode->setter.who == call->who) /* K5: a WRITE is not heard otherwise */
            inode->setter = (struct receipt){0};
        cache->ops->doubt(cache, ino);
        kernel_drop(cache, ino);
    }
}

/* K2. */
void attributes_outdate(struct kernel_cache *cache, struct ref_note *note)
{
    if (++cache->clock == 0) /* which stands for never */
        cache->clock = 1;
    note->changed = cache->clock;
}

void attributes_answered(struct kernel_call *call)
{
    call->undisturbed = false;
    for (uint32_t i = 0; i < KERNEL_CHANGES_MAX; i++) {
        uint64_t ino = call->changes[i];
        struct ref_note *note = ino ? agent_note(call->cache->agent, ino) : NULL;
        call->changes[i] = 0;
        if (!note)
            continue;
        if (note->changes) /* 0: forgotten meanwhile, because a program was killed */
            note->changes--;
        if (i == 0)
            call->undisturbed = kernel_unchanged(call->cache, ino, call->began);
        attributes_outdate(call->cache, note);
    }
}
