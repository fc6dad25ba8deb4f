/* SPDX-License-Identifier: MIT
 *
 * attributes.c: owner, mode, times, lists of access and extended attributes: each a part of its
 * own.
 */
#include "core/replica/reconcile/merge.h"
#include "core/replica/reconcile/versions.h"

#define SET_ID    06000u
#define SET_TIMES (FS_SET_ATIME | FS_SET_MTIME | FS_SET_ATIME_NOW | FS_SET_MTIME_NOW)

/* What has no name left, or is no more, keeps what it has. Whoever may not do it any more is
 * refused by the file service. */
static enum err begin(struct replay *r, uint64_t *ino, struct inode *inode)
{
    struct trace rights = {0};
    enum err err = resolve(r, ino);
    if (err == OK)
        err = get_inode(r, *ino, inode);
    if (err == ERR_STALE ||
        (err == OK && inode->nlink == 0 && (r->change->nameless || !keeps_versions(r)))) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        *ino = 0;
        return OK;
    }
    if (err == OK)
        err = trace_get(r->ws, *ino, TRACE_RIGHTS, &rights);
    r->plain.cred.checked = seen(r, &rights);
    return err;
}

/* AP3: shall the author's value be set? `same`: it is there. */
static enum err decide(struct replay *r, uint64_t ino, uint64_t part, bool same, bool *changes)
{
    struct trace theirs;
    *changes = !same;
    enum err err = trace_get(r->ws, ino, part, &theirs);
    if (err == OK && same && r->change->past) /* to set it again is a change, too */
        *changes = seen(r, &theirs);
    if (err != OK || same || seen(r, &theirs))
        return err;
    *changes = later(r->change->when, theirs.when) != MUTANT(apart_earlier_value);
    tell_fate(r, APART_OVERRULED, theirs.when);
    return OK;
}

/* Each bit by itself: there are only two values, so two that changed it agree. */
static uint32_t merged_mode(const struct replay *r, uint32_t now, bool knows_contents)
{
    uint32_t mine = r->change->op.attr.mode & FS_PERM;
    uint32_t changed = (r->change->before.mode ^ mine) & FS_PERM;
    if (!knows_contents && !MUTANT(apart_set_id_covers_all))
        changed &= ~(mine & SET_ID); /* AP8 */
    return MUTANT(apart_mode_as_whole) ? mine : (now & FS_PERM & ~changed) | (mine & changed);
}

static enum err set_attributes(struct replay *r, struct fs_op *op, bool knows_contents)
{
    struct trace theirs = {0}, rights = trace_here(r);
    bool versions = keeps_versions(r);
    enum err err = versions ? trace_get(r->ws, op->ino, TRACE_RIGHTS, &theirs) : OK;
    if (err == OK)
        err = act(r, op);
    if (err != OK || !versions)
        return err;
    if ((op->set & FS_SET_MODE) && !seen(r, &theirs) &&
        ((op->attr.mode ^ r->change->op.attr.mode) & FS_PERM))
        tell_fate(r, APART_COMBINED, theirs.when);
    rights.fate = !knows_contents; /* write.c: another's version is under way */
    trace_add_past(r, &rights);
    if (op->set & (FS_SET_MODE | FS_SET_UID | FS_SET_GID))
        trace_put(r->ws, op->ino, TRACE_RIGHTS, &rights);
    return OK;
}

enum err replay_setattr(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct inode inode;
    struct trace contents = {0};
    bool owner = false, group = false;
    enum err err = begin(r, &op.ino, &inode);
    if (err != OK || !op.ino)
        return err;
    err = get_contents(r, op.ino, &contents);
    if (err == OK && (op.set & FS_SET_UID))
        err = decide(r, op.ino, TRACE_OWNER, op.attr.uid == inode.uid, &owner);
    if (err == OK && (op.set & FS_SET_GID))
        err = decide(r, op.ino, TRACE_GROUP, op.attr.gid == inode.gid, &group);
    if (err != OK)
        return err;
    /* AP8. A machine that was away has asked its own copy. */
    r->plain.cred.cap_fsetid = r->change->past && op.cred.uid == 0 && seen(r, &contents);
    op.attr.mode = merged_mode(r, inode.mode, seen(r, &contents));
    op.set &= ~((owner ? 0u : FS_SET_UID) | (group ? 0u : FS_SET_GID) | FS_SET_SIZE);
    if (!seen(r, &contents)) /* others' contents have their own times */
        op.set &= ~(uint32_t)(SET_TIMES | FS_SET_SEALED);
    if (op.set)
        return set_attributes(r, &op, seen(r, &contents));
    if (r->out->fate == APART_DONE)
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return OK;
}

/* --- extended attributes --- */

static bool is_acl(struct bytes name)
{
    return name.len > 17 && !memcmp(name.data, "system.posix_acl_", 17);
}

/* Entry by entry. */
static enum err replay_acl(struct replay *r, struct fs_op *op, const struct inode *inode)
{
    bool access = op->name.data[op->name.len - 1] == 's'; /* ..._access, not ..._default */
    struct acl_merge merge = {.was = r->change->acl,
                              .mine = op->code == FS_SETXATTR ? op->value : (struct bytes){0},
                              .now = access ? inode->acl_access : inode->acl_default,
                              .mode_was = r->change->before.mode,
                              .mode = inode->mode,
                              .access = access};
    op->value = acl_merge(&r->ws->arena, &merge);
    op->code = FS_SETXATTR;
    return act(r, op);
}

enum err replay_xattr(struct replay *r)
{
    struct fs_op op = r->change->op, get = {.code = FS_GETXATTR, .name = op.name};
    struct inode inode;
    bool changes = true;
    op.flags = 0;
    enum err err = begin(r, &op.ino, &inode);
    if (err != OK || !op.ino)
        return err;
    if (is_acl(op.name))
        return replay_acl(r, &op, &inode);
    get.ino = op.ino;
    err = act_quietly(r, &get);
    bool there = err == OK;
    struct bytes now = there ? r->result.value : (struct bytes){0};
    if (err != OK && err != ERR_NODATA)
        return err;
    bool as_wanted = op.code == FS_SETXATTR ? there && same_bytes(now, op.value) : !there;
    err = decide(r, op.ino, trace_attribute(&op.name), as_wanted, &changes);
    if (err != OK)
        return err;
    if (changes)
        return act(r, &op);
    if (r->out->fate == APART_DONE)
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return OK;
}
