/* SPDX-License-Identifier: MIT
 *
 * moves.c: renames and removals among versions: AV4 of versions.h, AP4 of replay.h.
 *
 * An offline client folds a save by rename and `rm -r` before it sends them. Everybody else's come
 * as the single calls that they are, with other changes between them, and are recognised here at
 * their last call.
 */
#include "core/base/mutants.h"
#include "core/fs/perm.h"
#include "core/replica/reconcile/versions.h"

#define MOVER_MOST 20u /* authors of a vector clock that fit into a trace */

/* --- what the author of the last move had seen --- */

void trace_add_past(struct replay *r, struct trace *trace)
{
    const struct past *past = r->change->past;
    if (!past)
        return;
    uint32_t count = past->count < MOVER_MOST ? past->count : MOVER_MOST;
    struct cursor c = cursor_over(arena_alloc(&r->ws->arena, PAST_BYTES(count)), PAST_BYTES(count));
    trace->name = (struct bytes){c.at, PAST_BYTES(count)};
    put_past(&c, &(struct past){past->floor, count, past->last});
}

struct past trace_past(struct replay *r, const struct trace *trace)
{
    struct cursor c = cursor_over(trace->name.data, trace->name.len);
    struct past past = trace->name.len ? get_past(&c, &r->ws->arena) : (struct past){0};
    return c.bad ? (struct past){0} : past;
}

static void note_mover(struct replay *r, uint64_t ino)
{
    struct trace trace = trace_here(r);
    trace_add_past(r, &trace);
    if (r->change->past)
        trace_put(r->ws, ino, TRACE_MOVER, &trace);
}

static enum err get_mover(struct replay *r, uint64_t ino, struct past *out)
{
    struct trace trace;
    enum err err = trace_get(r->ws, ino, TRACE_MOVER, &trace);
    *out = trace_past(r, &trace);
    return err;
}

/* --- putting an inode somewhere --- */

struct move {
    struct whereabouts from;
    struct link to;
    struct inode inode;
    bool replaces; /* what has the name goes */
    bool quiet;    /* no person asked for it */
};

static enum err open_move(struct replay *r, const struct link *link, struct move *m)
{
    *m = (struct move){.to = *link};
    enum err err = get_inode(r, link->ino, &m->inode);
    return err == OK ? version_locate(r, link, &m->from) : err;
}

static enum err open_by_inode(struct replay *r, uint64_t ino, struct move *m)
{
    struct trace place;
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err != OK || trace_is(&place))
        return err ? err : open_move(r, &(struct link){place.dir, place.name, ino}, m);
    *m = (struct move){.from.where = WHERE_GONE};
    return get_inode(r, ino, &m->inode);
}

/* A place that nobody chose does not count as a move. */
static enum err note_put(struct replay *r, const struct move *m)
{
    struct trace place;
    enum err err = trace_get(r->ws, m->to.ino, TRACE_PLACE, &place);
    if (err == OK && !trace_is(&place))
        place = trace_here(r);
    place.dir = m->to.dir;
    place.name = m->to.name;
    if (err == OK)
        trace_put(r->ws, m->to.ino, TRACE_PLACE, &place);
    if (m->from.where == WHERE_HERE)
        lead(r, &m->from.link, &m->to,
             &(struct trace){.when = r->change->when, .left = LEFT_DISPLACED});
    return err;
}

static enum err carry(struct replay *r, struct move *m, struct fs_op *op)
{
    struct fs_op link = {.code = FS_LINK, .ino = m->to.ino, .ino2 = m->to.dir, .name2 = m->to.name};
    struct fs_op removal = {.code = inode_is_dir(&m->inode) ? FS_RMDIR : FS_UNLINK,
                            .ino = m->to.dir,
                            .name = m->to.name};
    if (m->from.where == WHERE_HERE)
        return act_quietly(r, op);
    enum err err = m->replaces ? act(r, &removal) : OK;
    if (err == OK) /* it has lost this name, and may have others */
        err = m->inode.nlink ? act_quietly(r, &link) : bring_back(r, &m->to, !m->quiet);
    r->result = (struct fs_result){.attr = {.ino = m->to.ino}};
    return err;
}

static enum err move(struct replay *r, struct move *m)
{
    struct stamp when = r->change->when;
    uint64_t there;
    bool unseen;
    enum err err = look_up(r, m->to.dir, m->to.name, &there);
    if (err != OK || there == m->to.ino)
        return err;
    if (m->quiet && m->inode.nlink)
        err = version_last(r, m->to.ino, &when, &unseen);
    if (err == OK)
        err = contest_leave(r, m->to.ino, &m->from.link);
    if (err == OK && m->replaces)
        err = contest_leave(r, there, &m->to);
    if (err == OK && !m->replaces)
        err = claim(r, &(struct claim){&m->to, inode_is_dir(&m->inode), when});
    struct fs_op op = {.code = FS_RENAME,
                       .ino = m->from.link.dir,
                       .name = m->from.link.name,
                       .ino2 = m->to.dir,
                       .name2 = m->to.name};
    if (err == OK)
        err = list_follow(r, &m->to);
    if (err == OK)
        err = carry(r, m, &op);
    if (err != OK || m->quiet)
        return err ? err : note_put(r, m);
    apart_note(r->apart, r->change->when, &op, &r->result);
    if (m->from.where == WHERE_GONE && same_place(&m->from.link, &m->to))
        return note_put(r, m);
    note_mover(r, m->to.ino);
    return OK;
}

enum err version_put(struct replay *r, struct link *to)
{
    struct move m;
    enum err err = open_by_inode(r, to->ino, &m);
    m.to = *to;
    m.quiet = true;
    if (err == OK && m.from.where == WHERE_GONE && m.inode.nlink > 0)
        return OK; /* it has a name, which is not known */
    if (err == OK)
        err = enter(r, &m.to.dir);
    if (err == OK)
        err = move(r, &m);
    *to = m.to;
    return err;
}

/* --- saves --- */

/* What the author replaces or removes: its version, or the heir of that. */
struct victim {
    struct move at;
    uint64_t own;
    bool there, changed; /* changed: in ways that the author has not seen */
};

static enum err open_victim(struct replay *r, const struct link *link, struct victim *out)
{
    struct trace contents = {0};
    uint64_t heir;
    *out = (struct victim){.own = link->ino};
    enum err err = version_heir(r, link->ino, &heir);
    if (err == OK)
        err =
            open_move(r, &(struct link){link->dir, link->name, heir ? heir : link->ino}, &out->at);
    if (err == OK)
        err = get_contents(r, out->at.inode.ino, &contents);
    out->there = err == OK && out->at.from.where == WHERE_HERE;
    out->changed = heir || !seen(r, &contents);
    if (err == OK && (heir || !out->there))
        err = contest_leave(r, link->ino, link); /* it may be hidden */
    return err == ERR_STALE ? OK : err;
}

/* Was the file new to whoever moved the victim? Else two files that both knew were moved. */
static enum err is_draft(struct replay *r, const struct inode *file, const struct victim *v,
                         bool *yes)
{
    struct trace born;
    struct past mover;
    enum err err = trace_get(r->ws, file->ino, TRACE_BORN, &born);
    if (err == OK)
        err = get_mover(r, v->at.inode.ino, &mover);
    *yes = err == OK && inode_is_file(file) && inode_is_file(&v->at.inode) && file->nlink == 1 &&
           trace_is(&born) && r->change->links == 1 &&
           (r->change->past ? !v->at.from.moved.time || !past_has(&mover, born.other)
                            : !saw_cause(r, &born));
    return err;
}

/* The victim goes, though it is not where its heir will be. */
static enum err retire(struct replay *r, const struct victim *v, uint64_t heir)
{
    const struct link *link = &v->at.from.link;
    struct fs_op op = {.code = inode_is_dir(&v->at.inode) ? FS_RMDIR : FS_UNLINK,
                       .ino = link->dir,
                       .name = link->name};
    struct trace alias = trace_here(r);
    enum err err = act(r, &op);
    alias.ino = heir;
    alias.left = LEFT_REMOVED;
    if (err == OK && v->at.inode.nlink == 1)
        trace_put(r->ws, link->ino, TRACE_ALIAS, &alias);
    return err;
}

/* m->inode is the new version of the victim. */
static enum err succeed(struct replay *r, const struct victim *v, const struct move *m)
{
    enum err err = v->changed ? version_keep_ancestor(r, v->own) : OK;
    if (err == OK)
        err = rights_inherit(r, m->inode.ino, v->at.inode.ino);
    struct trace contest = {0};
    if (err == OK)
        err = trace_get(r->ws, v->at.inode.ino, TRACE_CONTEST, &contest);
    if (err == OK && (v->changed || trace_is(&contest)))
        err = contest_relate(r, m->inode.ino, v->at.inode.ino);
    return err;
}

/* Of a rename onto a name that the author saw in use. */
static enum err replace(struct replay *r, struct move *m)
{
    struct victim v;
    bool draft = false, goes = false, named;
    enum err err = open_victim(r, &(struct link){m->to.dir, m->to.name, r->change->replaced}, &v);
    if (err != OK || !v.there || v.at.inode.ino == m->inode.ino)
        return err;
    err = is_draft(r, &m->inode, &v, &draft);
    if (err == OK && draft && v.at.from.moved.time) {
        err = version_home(r, v.at.inode.ino, &m->to, &named);
        m->to.ino = m->inode.ino;
    }
    if (err == OK && draft)
        err = succeed(r, &v, m);
    if (err == OK && !draft && !v.at.from.moved.time && v.own == v.at.inode.ino)
        err = may_go(r, &v.at.from.link, r->change->links, &goes);
    if (draft)
        goes = !v.changed || v.at.inode.nlink > 1 || MUTANT(apart_removes_changed);
    m->replaces = goes && same_place(&v.at.from.link, &m->to);
    return err == OK && goes && !m->replaces ? retire(r, &v, m->inode.ino) : err;
}

/* --- renaming --- */

/* Of two moves of one inode the later holds. The other one is listed, and remembered. */
static enum err override(struct replay *r, const struct move *m, bool mine_holds)
{
    const struct link *lost = mine_holds ? &m->from.link : &m->to;
    struct trace trace = trace_here(r);
    enum err err = mine_holds ? trace_get(r->ws, m->inode.ino, TRACE_PLACE, &trace) : OK;
    if (err != OK || !trace_is(&trace) || same_place(&m->from.link, &m->to))
        return err;
    trace.dir = lost->dir;
    trace.name = lost->name;
    trace_put(r->ws, m->inode.ino, TRACE_OVERRIDDEN, &trace);
    list_put(r, mine_holds ? &m->to : &m->from.link, APART_OVERRULED, m->from.moved);
    if (!mine_holds) /* its author will ask for it there */
        lead(r, &m->to, &m->from.link, &(struct trace){.when = m->from.moved, .left = LEFT_MOVED});
    return OK;
}

/* Two symbolic links that lead to the same: one is enough. */
static enum err drop_twin(struct replay *r, const struct move *m, bool *dropped)
{
    struct inode twin = {0};
    uint64_t there = 0;
    bool may = !m->replaces && m->from.where == WHERE_HERE && (m->inode.mode & FS_TYPE) == FS_LNK;
    enum err err = may ? look_up(r, m->to.dir, m->to.name, &there) : OK;
    if (err == OK && there)
        err = get_inode(r, there, &twin);
    *dropped =
        err == OK && there && there != m->inode.ino && same_bytes(twin.target, m->inode.target);
    if (!*dropped)
        return err;
    stand_for(r, m->inode.ino, there);
    tell_fate(r, APART_NOTHING, STAMP_ZERO);
    return act(
        r, &(struct fs_op){.code = FS_UNLINK, .ino = m->from.link.dir, .name = m->from.link.name});
}

/* It counts as moved by this change, so that an earlier move does not take all versions away. */
static enum err move_along(struct replay *r, struct link *to)
{
    struct trace place = trace_here(r);
    enum err err = version_put(r, to);
    place.left = LEFT_MOVED;
    place.dir = to->dir;
    place.name = to->name;
    if (err == OK)
        trace_put(r->ws, to->ino, TRACE_PLACE, &place);
    return err;
}

static enum err move_with_kin(struct replay *r, struct move *m)
{
    const struct link to = m->to;
    struct trace_list kin;
    struct trace gone = {0};
    enum err err = contest_kin(r, m->inode.ino, &kin);
    if (err == OK && !m->inode.nlink && !kin.count)
        err = trace_get(r->ws, m->inode.ino, TRACE_GONE, &gone);
    if (err == OK)
        err = move(r, m);
    if (err == OK && !seen(r, &gone))
        list_put(r, &m->to, APART_KEPT, gone.when);
    for (uint32_t i = 0; err == OK && i < kin.count; i++)
        err = move_along(r, &(struct link){to.dir, to.name, kin.traces[i].ino});
    return err;
}

/* Also when the move does not hold: the rest of a save may follow. */
static void note_from(struct replay *r, uint64_t ino)
{
    struct trace from = trace_here(r);
    from.dir = r->change->op.ino;
    from.name = r->change->op.name;
    trace_put(r->ws, ino, TRACE_FROM | from.when.node, &from);
}

enum err version_rename(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct move m;
    uint64_t heir;
    bool no = false;
    enum err err = version_heir(r, r->change->subject, &heir);
    if (err == OK)
        err = open_move(r, &(struct link){op->ino, op->name, heir ? heir : r->change->subject}, &m);
    if (err != OK)
        return err;
    m.to = (struct link){op->ino2, op->name2, m.inode.ino};
    bool met = m.from.moved.time && m.from.where == WHERE_HERE;
    if (met && later(m.from.moved, r->change->when) && !MUTANT(apart_moves_back)) {
        tell_fate(r, APART_NOTHING, m.from.moved);
        note_from(r, m.inode.ino);
        return override(r, &m, false);
    }
    err = enter(r, &m.to.dir);
    if (err == OK)
        err = forbidden(r, m.to.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no && m.from.where == WHERE_HERE)
        err = forbidden(r, m.from.link.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no && r->change->replaced)
        err = replace(r, &m);
    if (err == OK && !no)
        err = drop_twin(r, &m, &no);
    if (err == OK && !no && met)
        err = override(r, &m, true);
    if (err == OK && !no)
        err = move_with_kin(r, &m);
    if (err == OK && !no)
        note_from(r, m.inode.ino);
    return err;
}

/* --- removing --- */

/* The new file that the author has made where it had moved this one from; ino 0: there is none. */
static enum err find_draft(struct replay *r, const struct victim *v, struct move *out)
{
    struct trace from, born = {0};
    uint64_t there = 0;
    *out = (struct move){0};
    if (!inode_is_file(&v->at.inode) || r->change->links != 1)
        return OK;
    enum err err = trace_get(r->ws, v->at.inode.ino, TRACE_FROM | r->change->when.node, &from);
    if (err == OK && trace_is(&from))
        err = look_up(r, from.dir, from.name, &there);
    if (err == OK && there)
        err = trace_get(r->ws, there, TRACE_BORN, &born);
    if (err == OK && born.when.node == from.when.node && later(born.when, from.when))
        err = open_move(r, &(struct link){from.dir, from.name, there}, out);
    if (!inode_is_file(&out->inode))
        out->inode.ino = 0;
    return err == ERR_STALE ? OK : err;
}

/* Another's version, which went along with the old file. That was no change of it. */
static enum err move_back(struct replay *r, const struct link *home, uint64_t ino)
{
    struct trace place, head;
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = version_head(r->ws, ino, &head);
    if (err != OK)
        return err;
    head.dir = place.dir;
    head.name = place.name;
    if (trace_is(&head) && trace_is(&place))
        trace_put(r->ws, ino, TRACE_PLACE, &head);
    return version_put(r, &(struct link){home->dir, home->name, ino});
}

/* The old file was moved away, a new one made in its place, and now the old one is removed. */
static enum err finish_save(struct replay *r, const struct victim *v, struct move *draft,
                            const struct trace *overridden)
{
    struct link home = draft->from.link;
    struct trace_list kin;
    bool named;
    enum err err = contest_kin(r, v->at.inode.ino, &kin);
    if (err == OK)
        err = succeed(r, v, draft);
    if (err == OK && !seen(r, overridden))
        home = (struct link){overridden->dir, overridden->name, 0};
    else if (err == OK && v->at.from.moved.time)
        err = version_home(r, v->at.inode.ino, &home, &named);
    if (!seen(r, overridden) || v->at.from.moved.time)
        list_drop(r, v->at.inode.ino, APART_OVERRULED);
    if (err == OK && !v->changed)
        err = retire(r, v, draft->inode.ino);
    if (err == OK)
        err = version_put(r, &(struct link){home.dir, home.name, draft->inode.ino});
    if (err == OK && v->changed)
        err = move_back(r, &home, v->at.inode.ino);
    for (uint32_t i = 0; err == OK && i < kin.count; i++)
        err = move_back(r, &home, kin.traces[i].ino);
    return err;
}

/* `rm -r` of a directory that somebody moved takes nothing that the mover saw in it. */
static enum err keep(struct replay *r, const struct victim *v, const struct trace *overridden)
{
    struct link at = v->at.from.link;
    struct past mover;
    enum err err = OK;
    if (!seen(r, overridden) && !v->at.from.moved.time) { /* the author's own move had won */
        at = (struct link){overridden->dir, overridden->name, at.ino};
        list_drop(r, at.ino, APART_OVERRULED);
        err = version_put(r, &at);
    }
    if (err == OK && inode_is_dir(&v->at.inode) && r->change->past &&
        (v->at.from.moved.time || !seen(r, overridden))) {
        err = get_mover(r, at.ino, &mover);
        r->mover = &mover;
        if (err == OK)
            err = bring_back_rest(r, at.ino);
        r->mover = NULL;
    }
    tell_fate(r, APART_KEPT, v->at.from.moved.time ? v->at.from.moved : r->out->other);
    if (!r->change->part)
        list_put(r, &at, APART_KEPT, r->out->other);
    return err;
}

enum err version_remove(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct trace overridden = {0};
    struct victim v;
    struct move draft = {0};
    bool no = false, goes = false, carried = false;
    enum err err = open_victim(r, &(struct link){op.ino, op.name, r->change->subject}, &v);
    if (err != OK || !v.there) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        return err;
    }
    const struct link *link = &v.at.from.link;
    err = forbidden(r, link->dir, PERM_W | PERM_X, &no);
    if (err == OK && !no)
        err = trace_get(r->ws, link->ino, TRACE_OVERRIDDEN, &overridden);
    if (err == OK && !no)
        err = find_draft(r, &v, &draft);
    if (err != OK || no || draft.inode.ino)
        return err != OK || no ? err : finish_save(r, &v, &draft, &overridden);
    if (r->change->part)
        err = was_carried_off(r, link->dir, &carried);
    carried |= v.at.from.moved.time || !seen(r, &overridden) || v.own != link->ino;
    if (err == OK && !carried && r->change->tree)
        err = remove_all_seen(r, link->ino);
    if (err == OK)
        err = may_go(r, link, r->change->links, &goes);
    if (err != OK || !goes || carried)
        return err ? err : keep(r, &v, &overridden);
    op.ino = link->dir;
    op.name = link->name;
    return act(r, &op);
}
