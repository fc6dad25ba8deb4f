/* SPDX-License-Identifier: MIT
 *
 * unlink.c: removals among versions: AV4 of versions.h, AP4 of replay.h. A removal may also be the
 * last call of a save in vim's way.
 */
#include "core/fs/perm.h"
#include "core/replica/reconcile/moves.h"
#include "core/replica/reconcile/sets.h"

#define KEEPER_DEPTH 16u

/* The author's move of the inode to that name; none, if it made none. */
static enum err get_move_to(struct replay *r, const struct link *to, struct trace *out)
{
    enum err err = trace_get(r->ws, to->ino, TRACE_FROM | r->change->when.node, out);
    if (out->ino != trace_name(&to->name, to->dir) || out->fate)
        *out = (struct trace){0};
    return err == OK && trace_is(out) ? resolve(r, &out->dir) : err;
}

/* To the name that it now removes. */
static enum err get_from(struct replay *r, uint64_t ino, struct trace *out)
{
    return get_move_to(r, &(struct link){r->change->op.ino, r->change->op.name, ino}, out);
}

/* The new file that the author has made where it had moved another one from, or that contends for
 * that name; ino 0: there is none. */
static enum err find_draft(struct replay *r, const struct trace *from, struct move *out)
{
    struct link name = {from->dir, from->name, 0};
    struct trace_list members = {0};
    *out = (struct move){0};
    if (!trace_is(from) || r->change->links != 1)
        return OK;
    enum err err = look_up(r, name.dir, name.name, &name.ino);
    if (err == OK && name.ino)
        err = contest_members(r, &name, from->other.time, &members);
    for (uint32_t i = 0; err == OK && name.ino && i <= members.count; i++) {
        struct trace born;
        name.ino = i ? members.traces[i - 1].ino : name.ino;
        err = trace_get(r->ws, name.ino, TRACE_BORN, &born);
        if (err != OK || born.when.node != from->when.node || later(from->when, born.when))
            continue;
        if (!i || members.traces[i - 1].name.len)
            err = move_open(r, &name, out);
        break;
    }
    if (!inode_is_file(&out->inode) || out->from.where != WHERE_HERE)
        out->inode.ino = 0;
    return err == ERR_STALE ? OK : err;
}

/* The file lives on under other names, but has lost the one that the author had moved it to. Other
 * versions of it belong where it came from. */
static enum err note_unmoved(struct replay *r, const struct trace *from, uint64_t ino)
{
    struct trace place = {0}, left = trace_here(r);
    enum err err = trace_is(from) ? trace_get(r->ws, ino, TRACE_PLACE, &place) : OK;
    if (err != OK || !trace_is(&place) || from->ino != trace_name(&place.name, place.dir))
        return err;
    left.ino = ino;
    left.left = LEFT_REMOVED;
    left.dir = place.dir = from->dir;
    left.name = place.name = from->name;
    trace_put(r->ws, ino, TRACE_PLACE, &place);
    trace_put(r->ws, from->dir, trace_name(&from->name, ino), &left);
    return OK;
}

enum err version_note_unlink(const struct apart *apart, struct stamp when, const struct fs_op *op,
                             const struct fs_attr *attr)
{
    const struct apart_change change = {.when = when, .seen = UINT64_MAX, .op = *op, .links = 1};
    struct apart_outcome outcome;
    struct replay r;
    struct trace from;
    struct move draft = {0};
    if ((attr->mode & FS_TYPE) != FS_REG)
        return OK;
    replay_begin(&r, apart, &change, &outcome);
    enum err err = get_from(&r, attr->ino, &from);
    if (err == OK && attr->nlink)
        return note_unmoved(&r, &from, attr->ino);
    if (err == OK)
        err = find_draft(&r, &from, &draft);
    if (err != OK || !draft.inode.ino)
        return err;
    INVARIANT(draft.inode.ino != attr->ino); /* that one has no name */
    note_heir(&r, attr->ino, draft.inode.ino);
    return note_gone_from(&r, &(struct link){from.dir, from.name, attr->ino});
}

enum err move_back(struct replay *r, const struct link *at, const struct link *home)
{
    uint64_t ino = at->ino;
    struct trace place, head, save = {0};
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = version_head(r->ws, ino, &head);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_HEIR_OF, &save);
    if (err != OK)
        return err;
    if (save.dir) { /* nor does the move that it has followed count */
        save.dir = save.fate = 0;
        trace_put(r->ws, ino, TRACE_HEIR_OF, &save);
    }
    head.dir = place.dir;
    head.name = place.name;
    if (trace_is(&head) && trace_is(&place))
        trace_put(r->ws, ino, TRACE_PLACE, &head);
    return move_put(r, at, &(struct link){home->dir, home->name, ino});
}

static enum err move_all_back(struct replay *r, const struct trace_list *kin,
                              const struct link *home)
{
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < kin->count; i++) {
        const struct trace *one = &kin->traces[i];
        err = move_back(r, &(struct link){one->dir, one->name, one->ino}, home);
    }
    return err;
}

/* The old file was moved away, a new one made in its place, and now the old one is removed. */
static enum err finish_save(struct replay *r, const struct victim *v, struct move *draft,
                            const struct trace *overridden)
{
    struct link home = draft->to;
    struct whereabouts by = v->at.from;
    struct trace_list kin = {0}, behind = {0};
    bool stays = v->changed && v->at.inode.nlink == 1; /* else under its other names */
    enum err err = move_kin(r, &v->at.from, &kin);
    if (err == OK)
        err = victim_succeed(r, v, draft);
    if (err == OK)
        err = contest_note_ancestor(r, draft->inode.ino);
    if (err == OK)
        err = contest_note_ancestor(r, v->at.inode.ino);
    if (err == OK && !seen(r, overridden)) {
        home = (struct link){overridden->dir, overridden->name, 0};
        by = (struct whereabouts){.moved = overridden->when, .cause = overridden->other};
    } else if (err == OK && v->at.from.moved.time) {
        home = v->at.from.link;
        err = contest_name(r, &home);
    }
    if (seen(r, overridden) && v->at.from.moved.time) { /* the backup's name was never meant */
        struct trace lost = trace_here(r);
        lost.dir = draft->to.dir;
        lost.name = draft->to.name;
        trace_put(r->ws, v->at.inode.ino, TRACE_OVERRIDDEN, &lost);
    }
    if (!seen(r, overridden) || v->at.from.moved.time)
        list_drop(r, v->at.inode.ino, APART_OVERRULED);
    if (err == OK && !stays)
        err = victim_retire(r, v, draft->inode.ino);
    if (err == OK && !v->changed && v->at.inode.nlink == 1)
        err = note_gone_from(r, &(struct link){home.dir, home.name, v->at.inode.ino});
    if (err == OK)
        err = victims_yield(r, &draft->from, draft->inode.ino);
    if (err == OK && !same_place(&home, &draft->to)) /* backups.c has left them at the old name */
        err = move_kin(r, &draft->from, &behind);
    if (err == OK)
        err = version_put(r, &(struct link){home.dir, home.name, draft->inode.ino});
    if (err == OK)
        move_redirect(r, &draft->to, &home, &by);
    if (err == OK && overridden->fate == OVERRIDDEN_FOR_SAVE)
        err = withdraw_note_revived(r, draft->inode.ino);
    if (err == OK && v->changed)
        err = victim_forsake(r, v);
    if (err == OK && stays)
        err = move_back(r, &v->at.from.link, &home);
    if (err == OK)
        err = move_all_back(r, &kin, &home);
    return err == OK ? move_all_back(r, &behind, &home) : err;
}

/* A version that outlives a removal goes back to where the author had moved the file from, unless
 * its writer knew of that move. */
static enum err undo_move(struct replay *r, const struct trace *from, struct link *at)
{
    struct trace contents;
    struct link wants;
    if (!trace_is(from))
        return OK;
    enum err err = get_contents(r, at->ino, &contents);
    if (err != OK || writer_saw(r, &contents, from))
        return err;
    err = move_back(r, at, &(struct link){from->dir, from->name, 0});
    if (err == OK)
        err = contest_place(r, at->ino, at, &wants);
    if (err == OK && !at->ino)
        *at = (struct link){from->dir, from->name, wants.ino};
    return err;
}

enum err version_unmove(struct replay *r, const struct link *at)
{
    struct link link = *at, wanted = *at;
    struct trace from = {0}, contents = {0};
    enum err err = contest_name(r, &wanted);
    if (err == OK)
        err = get_move_to(r, &wanted, &from);
    if (err == OK && trace_is(&from))
        err = get_contents(r, at->ino, &contents);
    if (err != OK || seen(r, &contents))
        return err;
    err = undo_move(r, &from, &link);
    list_put(r, &link, APART_KEPT, contents.when);
    return err;
}

/* The author's version has gone, and the others' stay. */
static enum err keep_kin(struct replay *r, const struct trace_list *kin, const struct trace *from)
{
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < kin->count; i++) {
        struct link at = {kin->traces[i].dir, kin->traces[i].name, kin->traces[i].ino};
        err = undo_move(r, from, &at);
        list_put(r, &at, APART_KEPT, kin->traces[i].when);
    }
    return err;
}

/* What a directory stays for: the last unseen write or move of its first file; or none. */
static enum err find_keeper(struct replay *r, uint64_t dir, struct trace *out)
{
    *out = (struct trace){0};
    for (uint32_t depth = 0; depth < KEEPER_DEPTH; depth++) {
        struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = 3}; /* with . and .. */
        struct fs_attr first = {0};
        enum err err = act_quietly(r, &op);
        for (uint32_t i = 0; err == OK && i < r->result.entry_count && !first.ino; i++)
            if (!name_is_dot(r->result.entries[i].name) && !name_is_up(r->result.entries[i].name))
                first = r->result.entries[i].attr;
        if (err == OK && first.ino)
            err = get_contents(r, first.ino, out);
        if (err == OK && first.ino && seen(r, out))
            err = trace_get(r->ws, first.ino, TRACE_MOVER, out);
        if (err != OK || !seen(r, out) || (first.mode & FS_TYPE) != FS_DIR)
            return err;
        dir = first.ino;
    }
    return OK;
}

/* As undo_move. An offline client has folded the move away. */
static enum err undo_directory_move(struct replay *r, struct link *at)
{
    struct trace from = {0}, keeper = {0};
    INVARIANT(r->change->op.code == FS_RMDIR);
    enum err err = r->change->past && !r->change->set ? get_from(r, at->ino, &from) : OK;
    if (err == OK && trace_is(&from))
        err = find_keeper(r, at->ino, &keeper);
    if (err != OK || seen(r, &keeper) || !keeper.name.len || writer_saw(r, &keeper, &from))
        return err;
    struct link home = {from.dir, from.name, at->ino};
    uint64_t mark = ws_mark(r->ws);
    err = move_put(r, at, &home);
    if (err == ERR_INVAL) { /* its old parent is inside it by now */
        ws_rollback(r->ws, mark);
        return OK;
    }
    *at = home;
    return err;
}

/* `rm -r` of a directory that somebody moved takes nothing that the mover saw in it. */
static enum err keep(struct replay *r, const struct victim *v, const struct trace *overridden,
                     const struct trace *from)
{
    struct link at = v->at.from.link;
    struct past mover;
    struct trace contest;
    enum err err = trace_get(r->ws, at.ino, TRACE_CONTEST, &contest);
    if (err != OK)
        return err;
    if (!seen(r, overridden) && !v->at.from.moved.time) { /* the author's own move had won */
        const struct link home = {overridden->dir, overridden->name, at.ino};
        struct trace_list kin;
        at = home;
        list_drop(r, at.ino, APART_OVERRULED);
        err = move_kin(r, &v->at.from, &kin);
        if (err == OK)
            err = version_put(r, &at);
        if (err == OK)
            err = move_all_back(r, &kin, &home);
    } else if (!v->at.from.moved.time && inode_is_dir(&v->at.inode)) {
        err = undo_directory_move(r, &at);
    } else if (!v->at.from.moved.time &&
               (v->changed || r->change->links > 1 || later(contest.when, from->when))) {
        err = undo_move(r, from, &at);
    }
    if (err == OK && inode_is_dir(&v->at.inode) &&
        (v->at.from.moved.time || !seen(r, overridden))) {
        err = move_get_mover(r, at.ino, &mover);
        r->mover = &mover;
        r->move = v->at.from.moved.time ? v->at.from.cause : overridden->other;
        if (err == OK)
            err = r->change->tree ? bring_back_below(r, at.ino) : bring_back_rest(r, at.ino);
        r->mover = NULL;
    }
    tell_fate(r, APART_KEPT, v->at.from.moved.time ? v->at.from.moved : r->out->other);
    if (!r->change->part)
        list_put(r, &at, APART_KEPT, r->out->other);
    return err;
}

static enum err take_name(struct replay *r, const struct victim *v, const struct trace *from)
{
    const struct link *link = &v->at.from.link;
    struct link home = *link;
    struct fs_op op = r->change->op;
    INVARIANT(v->there && link->ino == v->own); /* AV4: never an heir */
    op.ino = link->dir;
    op.name = link->name;
    enum err err = contest_name(r, &home);
    if (err == OK)
        err = act(r, &op);
    if (err == OK && inode_is_file(&v->at.inode) && v->at.inode.nlink > 1)
        return note_unmoved(r, from, link->ino);
    return err == OK && !same_place(&home, link) ? note_gone_from(r, &home) : err;
}

static enum err remove_victim(struct replay *r, const struct victim *v,
                              const struct trace *overridden, const struct trace *from)
{
    const struct link *link = &v->at.from.link;
    struct trace_list kin = {0};
    bool goes = false, carried = false;
    enum err err = r->change->part ? was_carried_off(r, link->dir, &carried) : OK;
    carried |= v->at.from.moved.time || !seen(r, overridden) || v->own != link->ino;
    if (err == OK && !carried) /* AP10: a set that others have changed stays whole, too */
        err = set_is_kept_above(r, link->dir, &carried);
    if (err == OK && !carried)
        err = set_is_kept(r, link, &carried);
    if (err == OK && r->change->tree && !carried)
        err = remove_all_seen(r, link->ino);
    if (err == OK)
        err = may_go(r, link, r->change->links, &goes);
    if (err == OK && !carried)
        err = move_kin(r, &v->at.from, &kin);
    goes = (goes || v->unwanted) && !carried;
    if (err == OK && inode_is_file(&v->at.inode) && (!goes || v->at.inode.nlink > 1))
        err = victim_forsake(r, v);
    if (err == OK && !goes)
        note_spared(r, &(struct link){r->change->op.ino, r->change->op.name, link->ino});
    if (err == OK)
        err = goes ? take_name(r, v, from) : keep(r, v, overridden, from);
    return err == OK ? keep_kin(r, &kin, from) : err;
}

/* The author's file has other names, and an unseen save has taken this one. */
static enum err keep_successor(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct trace from, successor = {.dir = op->ino, .name = op->name}, contents = {0};
    uint64_t own = 0, other = 1;
    enum err err = get_from(r, r->change->subject, &from);
    if (err == OK && trace_is(&from))
        err = look_up(r, op->ino, op->name, &successor.ino);
    if (err == OK && successor.ino)
        err = get_contents(r, successor.ino, &contents);
    if (err == OK && !seen(r, &contents))
        err = contest_family(r, r->change->subject, &own);
    if (err == OK && own)
        err = contest_family(r, successor.ino, &other);
    successor.when = contents.when;
    if (err != OK || own != other)
        return err == ERR_STALE ? OK : err;
    return keep_kin(r, &(struct trace_list){&successor, 1}, &from);
}

/* The author's move of the file to this name. It may have been before a branch, or before saves. */
static enum err find_from(struct replay *r, const struct victim *v, struct trace *from)
{
    struct trace save = {.ino = v->own};
    enum err err = get_from(r, v->at.inode.ino, from);
    for (uint32_t i = 0; err == OK && !trace_is(from) && save.ino && i < SAVES_MOST; i++) {
        uint64_t ino = save.ino, root = ino;
        err = get_from(r, ino, from);
        if (err == OK && !trace_is(from))
            err = version_root(r, ino, &root);
        if (err == OK && root != ino)
            err = get_from(r, root, from);
        if (err == OK)
            err = trace_get(r->ws, ino, TRACE_HEIR_OF, &save);
        if (save.when.node != r->change->when.node)
            break;
    }
    return err;
}

enum err version_remove(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct trace overridden = {0}, from = {0};
    struct victim v;
    struct move draft = {0};
    bool no = false, saves = false;
    enum err err = victim_open(r, &(struct link){op->ino, op->name, r->change->subject}, &v);
    if (err != OK || !v.there) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        if (err == OK && r->change->tree)
            err = list_all_escaped(r, r->change->subject);
        return err ? err : keep_successor(r);
    }
    err = forbidden(r, v.at.from.link.dir, PERM_W | PERM_X, &no);
    if (err != OK || no)
        return err;
    err = trace_get(r->ws, v.at.inode.ino, TRACE_OVERRIDDEN, &overridden);
    if (err == OK && inode_is_file(&v.at.inode))
        err = find_from(r, &v, &from);
    if (err == OK)
        err = find_draft(r, &from, &draft);
    saves = draft.inode.ino && draft.inode.ino != v.at.inode.ino &&
            !(r->change->past && writer_saw(r, &v.contents, &from));
    if (err != OK)
        return err;
    /* An earlier move of the author's holds; and so does a removal by both sides. */
    if (saves ? overridden.order < from.order : overridden.fate == OVERRIDDEN_FOR_SAVE)
        overridden = (struct trace){0};
    return saves ? finish_save(r, &v, &draft, &overridden)
                 : remove_victim(r, &v, &overridden, &from);
}
