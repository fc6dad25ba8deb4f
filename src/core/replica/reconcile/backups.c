/* SPDX-License-Identifier: MIT
 *
 * backups.c: AV4 of versions.h for the backup files of editors.
 *
 * Emacs, vim, `sed -i.bak` and `cp -b` rename the old file to make their backup, and the next save
 * overwrites that. So a version that the renaming side had not seen must not go along. The rename
 * and the change of contents are replayed in either order, and the second puts the version back.
 */
#include "core/replica/reconcile/moves.h"

static bool is_backup_name(struct bytes backup, struct bytes name)
{
    static const char *const suffixes[] = {"~", ".bak", ".orig"};
    if (!name.len || backup.len <= name.len || memcmp(backup.data, name.data, name.len) != 0)
        return false;
    const struct bytes suffix = {backup.data + name.len, backup.len - name.len};
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++)
        if (same_bytes(suffix, bytes_from(suffixes[i])))
            return true;
    return false;
}

bool makes_backup(const struct fs_op *op)
{
    return op->code == FS_RENAME && op->ino == op->ino2 && is_backup_name(op->name2, op->name);
}

/* If a new file has the name, the version is listed as its conflict copy; else as kept. */
static enum err put_back(struct replay *r, const struct link *at, struct bytes name,
                         struct stamp other)
{
    const struct link home = {at->dir, name, at->ino};
    struct link has = {0}, wants;
    INVARIANT(at->ino != 0 && keeps_versions(r));
    enum err err = move_back(r, at, &home);
    if (err == OK)
        err = contest_place(r, at->ino, &has, &wants);
    if (err == OK && !has.ino)
        list_put(r, &home, APART_KEPT, other);
    return err;
}

/* The change has made a backup. */
static enum err spare_unseen(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct whereabouts at;
    struct trace contents = {0};
    struct trace_list kin = {0};
    struct inode inode = {0};
    bool unwanted = false;
    INVARIANT(op->code == FS_RENAME && op->ino == op->ino2);
    enum err err = version_follow(r, &(struct link){op->ino, op->name, r->change->subject}, &at);
    struct link wanted = at.link;
    if (err == OK && at.where == WHERE_HERE)
        err = get_inode(r, at.link.ino, &inode);
    if (err == OK && inode_is_file(&inode))
        err = contest_name(r, &wanted);
    if (err != OK || !inode_is_file(&inode) || !same_bytes(wanted.name, op->name2))
        return err;
    err = get_contents(r, inode.ino, &contents);
    if (err == OK && inode.ino == r->change->subject)
        err = version_is_unwanted(r, &inode, &unwanted);
    if (err == OK)
        err = move_kin(r, &at, &kin);
    if (err == OK && !unwanted && (inode.ino != r->change->subject || !seen(r, &contents)))
        err = put_back(r, &at.link, op->name, contents.when);
    for (uint32_t i = 0; err == OK && i < kin.count; i++) {
        const struct trace *one = &kin.traces[i];
        err = put_back(r, &(struct link){one->dir, one->name, one->ino}, op->name, one->when);
    }
    return err;
}

/* The change has written or saved `ino`, which its author knows as op.name2. */
static enum err leave_backup(struct replay *r, uint64_t ino)
{
    const struct fs_op *op = &r->change->op;
    struct trace place;
    struct link has, wants;
    uint64_t there = 0;
    INVARIANT(ino != 0);
    enum err err = contest_place(r, ino, &has, &wants);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err != OK || (op->code == FS_WRITE && seen(r, &place)))
        return err;
    if (!has.ino)
        has = wants = (struct link){place.dir, place.name, ino};
    if (!is_backup_name(wants.name, op->name2))
        return OK;
    err = look_up(r, has.dir, has.name, &there);
    return err == OK && there == ino ? put_back(r, &has, op->name2, place.when) : err;
}

enum err backups_settle(struct replay *r)
{
    const struct apart_change *change = r->change;
    const struct fs_op *op = &change->op;
    INVARIANT(keeps_versions(r));
    if (change->set || r->out->fate == APART_FORBIDDEN)
        return OK;
    if (op->code == FS_WRITE)
        return r->wrote && !change->nameless ? leave_backup(r, r->wrote) : OK;
    if (op->code != FS_RENAME || (op->flags & FS_RENAME_EXCHANGE))
        return OK;
    if (makes_backup(op))
        return spare_unseen(r);
    return change->replaced ? leave_backup(r, change->subject) : OK;
}
