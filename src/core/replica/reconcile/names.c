/* SPDX-License-Identifier: MIT
 *
 * names.c: making, linking and moving, as AP1 and AP5 say it.
 */
#include "core/replica/reconcile/versions.h"

/* --- making --- */

/* Its author knows the file as another one: others have only renamed it, or its own version of that
 * lies beside. What it writes into both would go into one. With a `past`: as copy_traces in
 * contents.c. */
static enum err is_another(struct replay *r, uint64_t there, bool *yes)
{
    struct trace beside, place, contents;
    *yes = false;
    if (r->change->past)
        return OK;
    enum err err = get_beside(r, there, &beside);
    if (err == OK)
        err = trace_get(r->ws, there, TRACE_PLACE, &place);
    if (err == OK)
        err = get_contents(r, there, &contents);
    if (err == OK)
        *yes = trace_is(&beside) ||
               (place.left == LEFT_MOVED && !seen(r, &place) && seen(r, &contents));
    return err;
}

/* Both are directories, or the same in every respect that a person sees. */
static enum err is_one(struct replay *r, uint64_t there, bool *yes)
{
    const struct fs_op *op = &r->change->op;
    const struct apart_contents none = {.whole = true};
    struct inode inode;
    *yes = false;
    enum err err = get_inode(r, there, &inode);
    if (err != OK || MUTANT(apart_merges_nothing))
        return err;
    uint32_t type = op->code == FS_MKDIR     ? FS_DIR
                    : op->code == FS_SYMLINK ? FS_LNK
                    : op->mode & FS_TYPE     ? op->mode & FS_TYPE
                                             : FS_REG;
    if ((inode.mode & FS_TYPE) != type)
        return OK;
    if (type == FS_DIR && keeps_versions(r))
        return OK; /* merge_directory */
    if (type == FS_REG && keeps_versions(r))
        return OK; /* contest.c hides one of two equal files */
    if (type == FS_REG) {
        bool another;
        err = is_another(r, there, &another);
        return err != OK || another
                   ? err
                   : same_contents(r, there, r->change->contents ? r->change->contents : &none,
                                   yes);
    }
    if (type == FS_LNK)
        *yes = inode.target.len == op->value.len &&
               !memcmp(inode.target.data, op->value.data, op->value.len);
    else
        *yes = type == FS_DIR || inode.rdev == op->rdev;
    return OK;
}

static enum err become(struct replay *r, uint64_t ino, uint64_t there)
{
    stand_for(r, ino, there);
    tell_fate(r, APART_NOTHING, STAMP_ZERO);
    r->out->ino = there;
    return OK;
}

/* AP5, AV5. */
static enum err merge_directory(struct replay *r, const struct link *there, bool *yes)
{
    struct inode inode, mine;
    enum err err = get_inode(r, there->ino, &inode);
    if (err != OK || !inode_is_dir(&inode) || MUTANT(apart_merges_nothing))
        return err;
    err = rights_of_new(r, there->dir, &mine);
    *yes = err == OK && rights_compatible(&inode, &mine);
    return *yes ? rights_merge(r, there, &mine) : err;
}

/* What its author may not make there any more is made in a directory of its own. */
static enum err may_make(struct replay *r, struct link *link, bool *no)
{
    enum err err = forbidden(r, link->dir, PERM_W | PERM_X, no);
    if (err != OK || !*no || !keeps_versions(r))
        return err;
    struct stamp other = r->out->other;
    *no = false;
    tell_fate(r, APART_DONE, STAMP_ZERO);
    err = enter_last_resort(r, &link->dir);
    list_put(r, link, APART_FORBIDDEN, other);
    return err;
}

/* Programs have it open, and nobody else ever sees it. */
enum err replay_make_nameless(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct inode inode = {};
    enum err err = get_inode(r, op.new_ino, &inode);
    if (err == OK && inode.nlink)
        return ERR_EXIST;
    if (err == ERR_STALE) { /* else it was made earlier, and has only had a name in between */
        if (is_late(r))
            op.ino = FS_ROOT_INO;
        err = is_late(r) ? OK : enter(r, &op.ino);
        if (err == OK)
            err = act_quietly(r, &op);
    }
    if (err == OK && r->change->contents)
        err = write_contents(r, op.new_ino, r->change->contents);
    if (err == OK && r->change->ancestor == ANCESTOR_ITSELF) {
        /* Its change may come much later, and apart_awaits keeps it until then. */
        const struct trace gone = trace_here(r);
        trace_put(r->ws, op.new_ino, TRACE_GONE, &gone);
    }
    return err;
}

/* The file may be there: made without a name, which it gets now. */
static enum err make_named(struct replay *r, struct fs_op *op)
{
    struct inode inode;
    enum err err = op->code == FS_MKNOD ? get_inode(r, op->new_ino, &inode) : ERR_STALE;
    if (err == ERR_STALE)
        return act(r, op);
    if (err != OK || inode.nlink || !(inode.flags & INODE_LINKABLE))
        return err == OK ? ERR_EXIST : err;
    struct fs_op link = {.code = FS_LINK, .ino = op->new_ino, .ino2 = op->ino, .name2 = op->name};
    struct fs_op own = {.code = FS_SETATTR,
                        .ino = op->new_ino,
                        .set = FS_SET_MODE,
                        .attr = {.mode = op->mode & FS_PERM}};
    err = act(r, &link);
    return err == OK ? act_quietly(r, &own) : err;
}

/* Its number is nobody else's. */
enum err was_made(struct replay *r, bool *yes)
{
    struct inode inode;
    enum err err = r->change->maybe ? get_inode(r, r->change->op.new_ino, &inode) : ERR_STALE;
    *yes = err == OK;
    if (*yes)
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return err == ERR_STALE ? OK : err;
}

enum err replay_make(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct link link = {op.ino, op.name, op.new_ino};
    uint64_t there = 0;
    bool one = false, no = false;
    enum err err = was_made(r, &no);
    if (err == OK && !no)
        err = enter(r, &link.dir);
    if (err != OK || no)
        return err;
    err = may_make(r, &link, &no);
    if (err == OK && !no)
        err = look_up(r, link.dir, link.name, &there);
    if (err == OK && there)
        err = is_one(r, there, &one);
    if (err == OK && there && op.code == FS_MKDIR && keeps_versions(r))
        err = merge_directory(r, &(struct link){link.dir, link.name, there}, &one);
    if (err != OK || no)
        return err;
    if (one)
        return become(r, link.ino, there);
    err = claim(r, &(struct claim){&link, op.code == FS_MKDIR, r->change->when});
    op.ino = link.dir;
    op.name = link.name;
    if (err == OK)
        err = make_named(r, &op);
    if (err == OK && r->change->contents)
        err = write_contents(r, link.ino, r->change->contents);
    if (err == OK && r->change->subject)
        stand_for(r, r->change->subject, link.ino);
    return err;
}

/* --- linking --- */

enum err replay_link(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct link link = {op.ino2, op.name2, op.ino};
    struct inode inode;
    uint64_t there = 0;
    bool no = false;
    enum err err = resolve(r, &link.ino);
    if (err == OK)
        err = enter(r, &link.dir);
    if (err == OK)
        err = forbidden(r, link.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no)
        err = look_up(r, link.dir, link.name, &there);
    if (err == OK && !no)
        err = get_inode(r, link.ino, &inode);
    if (err != OK || no)
        return err;
    if (there == link.ino) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        return OK;
    }
    if (!inode.nlink && keeps_versions(r))
        err = contest_leave(r, link.ino, NULL); /* it may be hidden */
    if (err == OK)
        err = claim(r, &(struct claim){&link, false, r->change->when});
    op = (struct fs_op){.code = FS_LINK, .ino = link.ino, .ino2 = link.dir, .name2 = link.name};
    if (err != OK)
        return err;
    if (inode.nlink || (inode.flags & INODE_LINKABLE))
        return act(r, &op);
    err = bring_back(r, &link, false);
    if (err == OK && keeps_versions(r))
        list_put(r, &link, APART_KEPT, STAMP_ZERO);
    if (err == OK)
        apart_note(r->apart, r->change->when, &op, &r->result);
    return err;
}

/* --- moving --- */

struct move {
    struct whereabouts from;
    struct link to;
    struct inode inode;
    uint64_t there; /* what has the name now; 0: nothing */
};

/* Exchanges, and what an overlay leaves behind, take place as their author saw it, or not at all.
 */
static enum err replay_special(struct replay *r)
{
    struct fs_op op = r->change->op;
    uint64_t first = 0, second = 0;
    enum err err = look_up(r, op.ino, op.name, &first);
    if (err == OK)
        err = look_up(r, op.ino2, op.name2, &second);
    if (err == OK && r->change->maybe && first == r->change->replaced &&
        second == r->change->subject) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        return OK;
    }
    if (err == OK && (first != r->change->subject || second != r->change->replaced))
        err = ERR_NOENT;
    return err == OK ? act(r, &op) : err;
}

static enum err open_move(struct replay *r, struct move *m, bool *no)
{
    const struct fs_op *op = &r->change->op;
    struct link link = {op->ino, op->name, r->change->subject};
    enum err err = resolve(r, &link.ino);
    if (err == OK)
        err = locate(r, &link, &m->from);
    m->to = (struct link){op->ino2, op->name2, link.ino};
    if (err == OK)
        err = enter(r, &m->to.dir);
    if (err == OK)
        err = forbidden(r, m->to.dir, PERM_W | PERM_X, no);
    if (err == OK && !*no && m->from.where == WHERE_HERE)
        err = forbidden(r, m->from.link.dir, PERM_W | PERM_X, no);
    if (err == OK)
        err = look_up(r, m->to.dir, m->to.name, &m->there);
    return err == OK ? get_inode(r, link.ino, &m->inode) : err;
}

/* Two symbolic links that lead to the same: one is enough. */
static enum err drop_copy(struct replay *r, const struct move *m, bool *dropped)
{
    struct inode there;
    *dropped = false;
    if (!m->there || m->from.where == WHERE_GONE || (m->inode.mode & FS_TYPE) != FS_LNK)
        return OK;
    enum err err = get_inode(r, m->there, &there);
    if (err != OK || there.target.len != m->inode.target.len ||
        memcmp(there.target.data, m->inode.target.data, there.target.len) != 0)
        return err;
    struct fs_op op = {.code = FS_UNLINK, .ino = m->from.link.dir, .name = m->from.link.name};
    *dropped = true;
    stand_for(r, m->to.ino, m->there);
    tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return act(r, &op);
}

/* It goes to a name that is free, or whose owner the author saw and may take. */
static enum err move_there(struct replay *r, struct move *m)
{
    bool goes = false, dropped = false;
    enum err err = OK;
    if (m->there) {
        uint64_t replaced = r->change->replaced;
        err = resolve(r, &replaced);
        if (err == OK && m->there == replaced)
            err =
                may_go(r, &(struct link){m->to.dir, m->to.name, m->there}, r->change->links, &goes);
    }
    if (err == OK && !goes)
        err = drop_copy(r, m, &dropped);
    if (dropped)
        return err;
    if (err == OK && !goes)
        err = claim(r, &(struct claim){&m->to, inode_is_dir(&m->inode), r->change->when});
    struct fs_op op = {.code = FS_RENAME,
                       .ino = m->from.link.dir,
                       .name = m->from.link.name,
                       .ino2 = m->to.dir,
                       .name2 = m->to.name};
    if (err != OK || m->from.where == WHERE_HERE)
        return err == OK ? act(r, &op) : err;
    if (m->inode.nlink > 0) { /* it has lost this name, and has others */
        struct fs_op link = {
            .code = FS_LINK, .ino = m->to.ino, .ino2 = m->to.dir, .name2 = m->to.name};
        return act(r, &link);
    }
    if (goes) { /* it comes back, and replaces something at once */
        struct fs_op removal = {.code = inode_is_dir(&m->inode) ? FS_RMDIR : FS_UNLINK,
                                .ino = m->to.dir,
                                .name = m->to.name};
        err = act(r, &removal);
    }
    if (err == OK)
        err = bring_back(r, &m->to, true);
    r->result = (struct fs_result){.attr = {.ino = m->to.ino}};
    if (err == OK)
        apart_note(r->apart, r->change->when, &op, &r->result);
    return err;
}

enum err replay_rename(struct replay *r)
{
    struct move m = {0};
    bool no = false;
    if (r->change->op.flags & (FS_RENAME_EXCHANGE | FS_RENAME_WHITEOUT))
        return replay_special(r);
    if (keeps_versions(r))
        return version_rename(r);
    enum err err = open_move(r, &m, &no);
    if (err != OK || no)
        return err;
    bool moved_later = later(m.from.moved, r->change->when) && !MUTANT(apart_moves_back);
    if (moved_later || m.there == m.to.ino) {
        tell_fate(r, APART_NOTHING, m.from.moved);
        if (moved_later) /* its author will ask for it there */
            lead(r, &m.to, &m.from.link, &(struct trace){.when = m.from.moved, .left = LEFT_MOVED});
        return OK;
    }
    return move_there(r, &m);
}
