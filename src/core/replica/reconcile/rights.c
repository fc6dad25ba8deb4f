/* SPDX-License-Identifier: MIT
 *
 * rights.c: permissions and attributes where files become two, or directories one: AV4 and AV5 of
 * versions.h.
 *
 * A merged directory has the permissions that all of its makers want. What each wants is kept
 * (TRACE_WISH), because `cp -a` and tar make a private directory and open it in the end.
 */
#include "core/fs/acl.h"
#include "core/fs/xattr.h"
#include "core/replica/reconcile/versions.h"

static enum err copy_pages(struct replay *r, const struct ws_found *found, uint64_t to)
{
    struct object_key key = {found->key.kind, to, found->key.sub};
    enum err missing = OK;
    for (uint32_t i = 0; i < BLOCK_PAGES; i++) {
        const uint8_t *data = NULL;
        if (!(found->version.pages >> i & 1))
            continue;
        enum err err = ws_get_page(r->ws, found->key, i, &data);
        if (err == OK)
            ws_write_pages(r->ws, key, i, (struct bytes){data, PAGE_BYTES}, NULL);
        missing = err ? err : missing;
    }
    return missing;
}

enum err copy_xattrs(struct replay *r, uint64_t from, uint64_t to)
{
    struct ws_range range = {OBJECT_XATTR, from, 0, UINT64_MAX, WS_SCAN_MAX};
    struct ws_scan scan;
    enum err err = ws_scan(r->ws, &range, &scan);
    for (uint32_t i = 0; err == OK && i < scan.count; i++)
        ws_put(r->ws, (struct object_key){OBJECT_XATTR, to, scan.found[i].key.sub},
               scan.found[i].version.value);
    range.kind = OBJECT_XATTR_DATA;
    if (err == OK)
        err = ws_scan(r->ws, &range, &scan);
    for (uint32_t i = 0; err == OK && i < scan.count; i++)
        err = copy_pages(r, &scan.found[i], to);
    return err;
}

/* --- directories that become one --- */

/* A sticky bit restricts; all other bits grant. */
static uint32_t narrower(uint32_t a, uint32_t b)
{
    return ((a & b) | ((a | b) & FS_SVTX)) & FS_PERM;
}

bool rights_compatible(const struct inode *a, const struct inode *b)
{
    return a->uid == b->uid && a->gid == b->gid && same_bytes(a->acl_access, b->acl_access) &&
           same_bytes(a->acl_default, b->acl_default);
}

/* By making it where nobody looks. */
enum err rights_of_new(struct replay *r, uint64_t dir, struct inode *out)
{
    struct fs_op op = r->change->op;
    uint64_t mark = ws_mark(r->ws);
    struct link link = {dir, op.name, op.new_ino};
    enum err err = name_of_copy(r, &link, r->change->when, true);
    op.ino = dir;
    op.name = link.name;
    if (err == OK)
        err = act_quietly(r, &op);
    if (err == OK)
        err = get_inode(r, op.new_ino, out);
    ws_rollback(r->ws, mark);
    return err;
}

static enum err set_mode(struct replay *r, uint64_t ino, uint32_t mode)
{
    struct inode inode = {0};
    enum err err = get_inode(r, ino, &inode);
    if (err != OK)
        return err;
    inode.mode = (inode.mode & FS_TYPE) | mode;
    if (inode.acl_access.len)
        inode.acl_access = acl_with_mode(&r->ws->arena, inode.acl_access, inode.mode);
    inode_put(&r->call, &inode);
    return OK;
}

static void put_wish(struct replay *r, uint64_t dir, struct trace wish, const struct inode *of)
{
    wish.ino = of->ino;
    wish.fate = of->mode & FS_PERM;
    trace_put(r->ws, dir, TRACE_WISH | of->ino, &wish);
}

enum err rights_merge(struct replay *r, const struct link *link, const struct inode *other)
{
    struct trace first, place;
    struct inode inode = {0};
    enum err err = get_inode(r, link->ino, &inode);
    if (err == OK)
        err = trace_get(r->ws, link->ino, TRACE_WISH | link->ino, &first);
    if (err == OK)
        err = trace_get(r->ws, link->ino, TRACE_PLACE, &place);
    if (err != OK)
        return err;
    if (!trace_is(&first) && trace_is(&place))
        put_wish(r, link->ino, place, &inode);
    put_wish(r, link->ino, trace_here(r), other);
    if (!((inode.mode ^ other->mode) & FS_PERM))
        return OK;
    list_put(r, link, APART_COMBINED, place.when);
    return set_mode(r, link->ino, narrower(inode.mode, other->mode));
}

/* A chmod by one of the makers who does not know of the others. *done: it was one. */
static enum err change_wish(struct replay *r, uint64_t dir, bool *done)
{
    const struct fs_op *op = &r->change->op;
    struct inode inode, own = {.ino = r->named, .mode = op->attr.mode};
    struct trace_list wishes = {0};
    struct trace place = {0};
    uint32_t was = FS_PERM & ~FS_SVTX, mode = op->attr.mode & FS_PERM;
    bool agreed = true;
    *done = false;
    enum err err = get_inode(r, dir, &inode);
    if (err == OK && inode_is_dir(&inode) && op->code == FS_SETATTR && (op->set & FS_SET_MODE))
        err = trace_each(r->ws, dir, TRACE_WISH, &wishes);
    for (uint32_t i = 0; err == OK && i < wishes.count; i++) {
        const struct trace *wish = &wishes.traces[i];
        was = narrower(was, wish->fate);
        *done |= !seen(r, wish);
        if (wish->ino != own.ino) {
            agreed &= wish->fate == (op->attr.mode & FS_PERM);
            mode = narrower(mode, wish->fate);
        }
    }
    *done &= err == OK && was == (inode.mode & FS_PERM);
    for (uint32_t i = 0; err == OK && !*done && i < wishes.count; i++)
        ws_delete(r->ws, trace_key(dir, TRACE_WISH | wishes.traces[i].ino));
    if (*done)
        err = trace_get(r->ws, dir, TRACE_PLACE, &place);
    if (err != OK || !*done)
        return err == ERR_STALE ? OK : err;
    put_wish(r, dir, trace_here(r), &own);
    if (agreed)
        list_drop(r, dir, APART_COMBINED);
    else
        list_put(r, &(struct link){place.dir, place.name, dir}, APART_COMBINED, place.when);
    return set_mode(r, dir, mode);
}

/* --- versions --- */

static enum err inherit_xattrs(struct replay *r, struct inode *heir, const struct inode *old)
{
    struct trace_list changed;
    bool unseen = false;
    enum err err = trace_each(r->ws, old->ino, TRACE_ATTRIBUTE, &changed);
    for (uint32_t i = 0; err == OK && i < changed.count; i++)
        unseen |= !seen(r, &changed.traces[i]);
    if (err != OK || !unseen || heir->xattr_bytes)
        return err;
    heir->xattr_bytes = old->xattr_bytes;
    heir->xattr_names = old->xattr_names;
    heir->flags |= old->flags & INODE_CAPABILITY;
    err = copy_xattrs(r, old->ino, heir->ino);
    if (err == OK)
        err = xattr_drop_capability(&r->call, heir);
    inode_put(&r->call, heir);
    return err;
}

enum err rights_inherit(struct replay *r, uint64_t heir, uint64_t ino)
{
    const struct apart_rights *was = &r->change->before;
    struct trace rights, born = {0};
    struct inode old = {0}, inode = {0};
    enum err err = trace_get(r->ws, ino, TRACE_RIGHTS, &rights);
    if (err == OK)
        err = r->change->past && !seen(r, &rights) ? version_born(r, heir, &born) : OK;
    if (err == OK)
        err = get_inode(r, ino, &old);
    if (err == OK)
        err = get_inode(r, heir, &inode);
    if (err == OK && old.xattr_bytes)
        err = inherit_xattrs(r, &inode, &old);
    const struct past setter = trace_past(r, &rights);
    /* The author's own change may have been merged with an unseen one. */
    bool merged = trace_is(&rights) && rights.when.node == r->change->when.node && was->mode &&
                  ((was->mode ^ old.mode) & 0777);
    /* Who knew both files has meant the other one. */
    bool unseen = !seen(r, &rights) && !(rights.name.len && past_has(&setter, born.other));
    if (err != OK || !(merged || unseen))
        return err;
    uint32_t changed = (was->mode ^ inode.mode) & 0777; /* AP8: set-id bits go */
    inode.mode = FS_REG | (old.mode & 0777 & ~changed) | (inode.mode & changed);
    inode.uid = inode.uid == was->uid ? old.uid : inode.uid;
    inode.gid = inode.gid == was->gid ? old.gid : inode.gid;
    if (old.acl_access.len || inode.acl_access.len)
        inode.acl_access = old.acl_access.len
                               ? acl_with_mode(&r->ws->arena, old.acl_access, inode.mode)
                               : old.acl_access;
    inode_put(&r->call, &inode);
    trace_put(r->ws, heir, TRACE_RIGHTS, &rights);
    return OK;
}

static enum err change_attributes(struct replay *r, struct apart_change *change, uint64_t ino)
{
    struct trace origin;
    enum err err = trace_get(r->ws, ino, TRACE_ORIGIN, &origin);
    bool other = ino != change->op.ino;
    uint64_t own = change->op.ino;
    if (err != OK || (other && origin.fate == ORIGIN_BARRED))
        return err;
    change->op.ino = ino;
    err = change->op.code == FS_SETATTR ? replay_setattr(r) : replay_xattr(r);
    change->op.ino = own;
    return err;
}

enum err version_attributes(struct replay *r)
{
    const struct apart_change *asked = r->change;
    struct apart_change change = *asked;
    struct trace_list kin = {0};
    uint64_t heir = 0;
    bool wished = false;
    enum err err = change_wish(r, change.op.ino, &wished);
    if (wished)
        change.op.set &= ~(uint32_t)FS_SET_MODE;
    if (err == OK)
        err = contest_kin(r, change.op.ino, &kin);
    if (err == OK)
        err = version_heir(r, change.op.ino, &heir);
    r->change = &change;
    for (uint32_t i = 0; err == OK && i < kin.count; i++)
        err = change_attributes(r, &change, kin.traces[i].ino);
    if (err == OK && heir)
        err = change_attributes(r, &change, heir);
    if (r->out->fate == APART_NOTHING)
        tell_fate(r, APART_DONE, STAMP_ZERO);
    if (err == OK)
        err = change_attributes(r, &change, change.op.ino);
    r->change = asked;
    return err == OK ? contest_renew(r, change.op.ino) : err;
}
