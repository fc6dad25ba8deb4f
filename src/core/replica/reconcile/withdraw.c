/* SPDX-License-Identifier: MIT
 *
 * withdraw.c: AV6 of versions.h. An offline client sends only the net effect of its work. A replica
 * sends every call, so the effect of a step that its author has since made void is taken back here.
 *
 * Contents are restored from the undo data of the updates behind the last one that the author had
 * not seen (gossip/view.c). Every replica still has those, because it keeps that one (LZ5).
 */
#include "core/replica/reconcile/moves.h"

/* --- contents --- */

static enum err copy_back(struct replay *r, const struct inode *from, uint64_t to)
{
    struct fs_op size = {.code = FS_SETATTR, .ino = to, .set = FS_SET_SIZE};
    enum err err = compare_expect(r, to, 0);
    bool restored = from->ino == to; /* by TASK_RESTORE */
    INVARIANT(restored || (from->size <= REBUILT_MOST && from->nlink == 0));
    if (err == OK && !restored)
        err = act_quietly(r, &size);
    for (uint64_t at = 0; err == OK && !restored && at < from->size; at += r->result.length) {
        struct fs_op op = {.code = FS_COPY,
                           .ino = from->ino,
                           .offset = at,
                           .ino2 = to,
                           .offset2 = at,
                           .length = FS_COPY_MAX};
        err = act_quietly(r, &op);
        if (err == OK && r->result.length == 0)
            break;
    }
    size.set |= FS_SET_MTIME;
    size.attr = (struct fs_attr){.size = from->size, .mtime = from->mtime};
    return err == OK ? act_quietly(r, &size) : err;
}

/* Whoever had seen the withdrawn contents must find the file changed. In a contest it has the age
 * of the restored ones. */
static enum err note_restored(struct replay *r, uint64_t ino, int64_t mtime)
{
    const struct apart_change *change = r->change;
    struct apart_change older = *change;
    struct trace theirs, mine = trace_here(r);
    enum err err = get_contents(r, ino, &theirs);
    if (err == OK && !seen(r, &theirs)) {
        theirs.fate = 1; /* write.c */
        trace_add_past(r, &mine);
        trace_put(r->ws, ino, TRACE_APPENDS | mine.when.node, &mine);
        trace_put(r->ws, ino, TRACE_APPENDED, &theirs);
        return OK;
    }
    uint64_t written = stamp_time(mtime > 0 ? (uint64_t)mtime : 0);
    if (written && written < older.when.time)
        older.when.time = written;
    r->change = &older;
    if (err == OK)
        err = version_note_contents(r, ino, false);
    r->change = change;
    return err;
}

/* `keeper`: an unseen update that counts as the last if none has touched the file; or ZERO. */
static enum err restore(struct replay *r, uint64_t ino, struct stamp keeper, bool *done)
{
    struct trace rebuilt;
    struct inode inode = {0}, from = {0};
    INVARIANT(r->change->past && r->apart->task);
    *done = false;
    enum err err = get_inode(r, ino, &inode);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_REBUILT, &rebuilt);
    bool too_large = inode.size > REBUILT_MOST && !r->change->versions->revised;
    if (err != OK || !inode_is_file(&inode) || too_large || (inode.flags & INODE_SEALED))
        return err;
    if (!same_stamp(rebuilt.other, r->apart->cause))
        return version_ask(
            r, &(struct apart_task){.kind = TASK_WITHDRAW, .source = ino, .rival = keeper});
    if (!rebuilt.ino)
        return OK;
    *done = true;
    err = get_inode(r, rebuilt.ino, &from);
    if (err == OK)
        err = copy_back(r, &from, ino);
    if (err == OK)
        err = note_restored(r, ino, from.mtime);
    return err == OK ? contest_renew(r, ino) : err;
}

static bool may_withdraw(const struct replay *r)
{
    return r->change->past && r->apart->task && !r->change->set;
}

enum err withdraw_contents(struct replay *r, uint64_t ino, struct stamp keeper)
{
    struct trace head = {0};
    bool done = false;
    enum err err = may_withdraw(r) ? version_head(r->ws, ino, &head) : OK;
    if (err == OK && trace_is(&head) && head.when.node == r->change->when.node)
        err = restore(r, ino, keeper, &done);
    return err == OK && done ? version_forsake(r, ino) : err;
}

/* --- saves --- */

/* Of the files that the author's saves have replaced, the one that others have moved; 0: none. */
static enum err find_moved(struct replay *r, uint64_t heir, uint64_t *moved)
{
    *moved = 0;
    for (uint32_t i = 0; i < SAVES_MOST; i++) {
        struct trace mover, save;
        enum err err = trace_get(r->ws, heir, TRACE_MOVER, &mover);
        if (err == OK && seen(r, &mover))
            err = trace_get(r->ws, heir, TRACE_OVERRIDDEN, &mover);
        if (err == OK)
            err = trace_get(r->ws, heir, TRACE_HEIR_OF, &save);
        if (err == OK && !seen(r, &mover))
            *moved = i ? heir : 0;
        if (err != OK || !seen(r, &mover) || save.when.node != r->change->when.node)
            return err;
        heir = save.ino;
    }
    return OK;
}

/* The author's new file has stayed only because it had followed a move of the old one. Afterwards
 * link->ino is the file that stays. */
static enum err withdraw_save(struct replay *r, struct link *link)
{
    struct whereabouts at = {.where = WHERE_GONE};
    struct trace contents = {0};
    struct inode old = {0};
    struct link member = {0}, wants;
    uint64_t moved, heir = 0;
    enum err err = find_moved(r, link->ino, &moved);
    if (err != OK || !moved)
        return err;
    err = get_contents(r, link->ino, &contents);
    if (err == OK)
        err = version_heir(r, moved, &heir); /* others have saved it, too */
    moved = heir && heir != link->ino ? heir : moved;
    if (err == OK)
        err = get_inode(r, moved, &old);
    if (err == OK)
        err = contest_place(r, moved, &member, &wants);
    if (err == OK && seen(r, &contents) && old.nlink == (member.ino != 0))
        err = version_locate(r, link, &at);
    if (err != OK || at.where != WHERE_HERE)
        return err;
    struct link home = at.link;
    err = contest_name(r, &home);
    if (err == OK)
        err = act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
    link->ino = home.ino = moved;
    if (err == OK)
        err = version_put(r, &home);
    list_drop(r, at.link.ino, APART_KEPT);
    list_put(r, &home, APART_KEPT, at.moved);
    return err;
}

/* --- directories --- */

/* A directory that others had removed, and that came back for an entry, goes with its last one. */
static enum err withdraw_directories(struct replay *r, uint64_t dir)
{
    enum err err = resolve(r, &dir);
    while (err == OK && dir != FS_ROOT_INO) {
        struct trace revived = {0}, gone = {0}, place = {0};
        struct whereabouts at = {.where = WHERE_GONE};
        struct inode inode = {0};
        err = get_inode(r, dir, &inode);
        if (err == OK && inode.nlink && !inode.entries)
            err = trace_get(r->ws, dir, TRACE_REVIVED, &revived);
        if (err == OK && revived.when.node == r->change->when.node && trace_is(&revived))
            err = trace_get(r->ws, dir, TRACE_GONE, &gone);
        if (err == OK && !seen(r, &gone))
            err = trace_get(r->ws, dir, TRACE_PLACE, &place);
        if (err == OK && !seen(r, &gone) && place.order < revived.order)
            err = locate(r, &(struct link){revived.dir, revived.name, dir}, &at);
        if (err != OK || at.where != WHERE_HERE)
            return err;
        dir = at.link.dir;
        err = act(r, &(struct fs_op){.code = FS_RMDIR, .ino = dir, .name = at.link.name});
        /* It is the others who have removed it. */
        trace_put(r->ws, inode.ino, TRACE_GONE, &gone);
        list_drop(r, inode.ino, APART_KEPT);
    }
    return err;
}

/* --- versions --- */

/* TRACE_REVIVED of a file: `ino` is the time of the update that had placed it last. */
enum err withdraw_note_revived(struct replay *r, uint64_t ino)
{
    struct trace place, revived = trace_here(r);
    if (!may_withdraw(r))
        return OK;
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    revived.ino = place.other.time;
    if (err == OK)
        trace_put(r->ws, ino, TRACE_REVIVED, &revived);
    return err;
}

/* A version that has a name only because the author wrote it goes, wherever it is. */
static enum err withdraw_version(struct replay *r, const struct link *link, bool *done)
{
    struct trace revived, place = {0}, contents = {0}, gone = {0};
    bool given_up = false;
    struct whereabouts at = {.where = WHERE_GONE};
    struct link wants;
    *done = false;
    enum err err = trace_get(r->ws, link->ino, TRACE_REVIVED, &revived);
    if (err != OK || !trace_is(&revived) || revived.when.node != r->change->when.node)
        return err;
    err = trace_get(r->ws, link->ino, TRACE_PLACE, &place);
    if (err == OK)
        err = get_contents(r, link->ino, &contents);
    if (err == OK && !seen(r, &contents))
        err = was_given_up(r, link->ino, &contents, &gone, &given_up);
    bool wanted = !seen(r, &contents) && !(given_up && gone.when.node == contents.when.node);
    if (err != OK || wanted || (!seen(r, &place) && place.other.time != revived.ino))
        return err;
    err = contest_place(r, link->ino, &at.link, &wants);
    if (err == OK && !at.link.ino)
        err = version_locate(r, link, &at);
    else
        at.where = WHERE_HERE;
    *done = err == OK && at.where == WHERE_HERE;
    if (!*done)
        return err;
    list_drop(r, link->ino, APART_KEPT);
    err = act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
    return err == OK ? withdraw_directories(r, at.link.dir) : err;
}

/* The author has just got a branch, which has its appends. They leave the others' version. */
static enum err withdraw_appends(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct trace origin, own = {0};
    struct inode root = {0};
    bool done = false;
    enum err err = trace_get(r->ws, r->wrote, TRACE_ORIGIN, &origin);
    if (err == OK && same_stamp(origin.other, r->apart->cause))
        err = trace_get(r->ws, origin.ino, TRACE_APPENDS | r->change->when.node, &own);
    if (err == OK && trace_is(&own))
        err = get_inode(r, origin.ino, &root);
    if (err == OK && root.nlink == 1)
        err = withdraw_version(r, &(struct link){op->ino2, op->name2, root.ino}, &done);
    return err == OK && root.nlink && !done ? restore(r, root.ino, STAMP_ZERO, &done) : err;
}

/* The author's branch has gone. Without it the removal would have taken this name of the root,
 * which others have linked. */
static enum err remove_from_root(struct replay *r, struct link link)
{
    struct whereabouts at = {.where = WHERE_GONE};
    struct trace origin, theirs = {0}, place = {0};
    struct inode root = {0};
    enum err err = trace_get(r->ws, link.ino, TRACE_ORIGIN, &origin);
    link.ino = origin.ino;
    if (err == OK && trace_is(&origin) && !r->change->versions->copy)
        err = get_contents(r, origin.ino, &theirs);
    if (err == OK && !seen(r, &theirs))
        err = get_inode(r, origin.ino, &root);
    if (err == OK && root.nlink > 1)
        err = locate(r, &link, &at);
    if (err == OK && at.where == WHERE_HERE && !at.moved.time)
        err = trace_get(r->ws, root.ino, TRACE_PLACE, &place);
    bool given = place.left == LEFT_MOVED && !seen(r, &place) && /* by others, anew */
                 same_place(&at.link, &(struct link){place.dir, place.name, 0});
    if (err != OK || !trace_is(&place) || given)
        return err;
    if (!seen(r, &place))
        list_put(r, &(struct link){place.dir, place.name, root.ino}, APART_KEPT, place.when);
    return act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
}

/* The author has taken what was the file's last name for it. */
static enum err withdraw_removed(struct replay *r, struct link link)
{
    struct inode inode = {0};
    enum err err = get_inode(r, link.ino, &inode);
    bool gone = !inode.nlink;
    if (err != OK || !inode_is_file(&inode))
        return err;
    if (inode.nlink == 1)
        err = withdraw_version(r, &link, &gone);
    if (err != OK || gone)
        return err ? err : remove_from_root(r, link);
    if (inode.nlink == 1)
        err = withdraw_save(r, &link);
    return err == OK ? withdraw_contents(r, link.ino, STAMP_ZERO) : err;
}

/* The author's branch had stayed when it lost its name, because the file had further ones. Those
 * belong to the root. Now the author takes the last, so the earlier removal holds for both. */
static enum err withdraw_spared(struct replay *r, uint64_t branch, uint64_t root, uint64_t *routed)
{
    struct whereabouts at = {.where = WHERE_GONE};
    struct trace spared, contents = {0};
    struct link has = {0}, wants;
    struct inode inode = {0};
    INVARIANT(branch != root);
    enum err err = trace_get(r->ws, branch, TRACE_SPARED, &spared);
    if (err != OK || !trace_is(&spared) || spared.when.node != r->change->when.node)
        return err;
    err = get_contents(r, branch, &contents);
    if (err == OK && seen(r, &contents))
        err = contest_place(r, branch, &has, &wants);
    if (err != OK || !has.ino)
        return err;
    *routed = root;
    list_drop(r, branch, APART_KEPT);
    err = act(r, &(struct fs_op){.code = FS_UNLINK, .ino = has.dir, .name = has.name});
    if (err == OK)
        err = get_inode(r, root, &inode);
    if (err == OK && inode.nlink > 1)
        err = locate(r, &(struct link){spared.dir, spared.name, root}, &at);
    if (err != OK || at.where != WHERE_HERE || at.moved.time)
        return err == ERR_STALE ? OK : err; /* a replica may have reclaimed the root */
    return act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
}

enum err withdraw_before_removal(struct replay *r, uint64_t named, uint64_t *routed)
{
    uint64_t own = named;
    if (!may_withdraw(r) || r->change->links != 1)
        return OK;
    enum err err = version_route(r, &own);
    return err == OK && own != named ? withdraw_spared(r, own, named, routed) : err;
}

enum err withdraw_settle(struct replay *r)
{
    const struct apart_change *change = r->change;
    const struct fs_op *op = &change->op;
    bool removes = op->code == FS_UNLINK || op->code == FS_RMDIR;
    bool renames = op->code == FS_RENAME && !(op->flags & FS_RENAME_EXCHANGE);
    enum err err = OK;
    INVARIANT(keeps_versions(r));
    if (change->set || r->out->fate == APART_FORBIDDEN)
        return OK;
    if (may_withdraw(r) && op->code == FS_WRITE && r->wrote && !change->nameless)
        err = withdraw_appends(r);
    else if (may_withdraw(r) && op->code == FS_UNLINK && change->links == 1)
        err = withdraw_removed(r, (struct link){op->ino, op->name, change->subject});
    else if (may_withdraw(r) && renames && change->replaced && change->links == 1)
        err = withdraw_removed(r, (struct link){op->ino2, op->name2, change->replaced});
    if ((err == OK || err == ERR_STALE) && (removes || renames))
        err = withdraw_directories(r, op->ino);
    return err == ERR_STALE ? OK : err;
}
