/* SPDX-License-Identifier: MIT
 *
 * moves.c: renames among versions: AV4 of versions.h, AP4 of replay.h.
 *
 * An offline client folds a save by rename and `rm -r` before it sends them. Everybody else's come
 * as the single calls that they are, with other changes between them, and are recognised here at
 * their last call.
 *
 * TRACE_FROM is an author's last move of an inode: from `dir` and `name`, to the name whose hash is
 * `ino`. `fate` 1: that was a save, so no other version belongs where it came from.
 */
#include "core/replica/reconcile/moves.h"
#include "core/base/mutants.h"
#include "core/fs/perm.h"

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

enum err move_get_mover(struct replay *r, uint64_t ino, struct past *out)
{
    struct trace trace;
    enum err err = trace_get(r->ws, ino, TRACE_MOVER, &trace);
    *out = trace_past(r, &trace);
    return err;
}

/* --- putting an inode somewhere --- */

enum err move_open(struct replay *r, const struct link *link, struct move *m)
{
    *m = (struct move){.to = *link};
    enum err err = get_inode(r, link->ino, &m->inode);
    return err == OK ? version_locate(r, link, &m->from) : err;
}

/* Of the heir, if there is one. */
static enum err open_heir(struct replay *r, const struct link *link, struct move *m)
{
    *m = (struct move){.to = *link};
    enum err err = version_follow(r, link, &m->from);
    m->to.ino = err == OK ? m->from.link.ino : link->ino;
    return err == OK ? get_inode(r, m->to.ino, &m->inode) : err;
}

static enum err open_by_inode(struct replay *r, uint64_t ino, struct move *m)
{
    struct trace place = {0};
    struct link has, wants;
    enum err err = contest_place(r, ino, &has, &wants);
    if (err == OK && has.ino)
        return move_open(r, &has, m);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err != OK || trace_is(&place))
        return err ? err : move_open(r, &(struct link){place.dir, place.name, ino}, m);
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
    INVARIANT(m->to.ino == m->inode.ino && !(m->quiet && m->replaces)); /* nobody asked: AP4 */
    if (m->from.where == WHERE_HERE)
        return act_quietly(r, op);
    enum err err = m->replaces ? act(r, &removal) : OK;
    if (err == OK) /* it has lost this name, and may have others */
        err = m->inode.nlink ? act_quietly(r, &link) : bring_back(r, &m->to, !m->quiet);
    r->result = (struct fs_result){.attr = {.ino = m->to.ino}};
    return err;
}

/* Others have linked the file to the name that the author moves it to. */
static enum err join_names(struct replay *r, const struct move *m)
{
    const struct link *from = &m->from.link;
    if (m->quiet || m->from.where != WHERE_HERE || same_place(from, &m->to))
        return OK;
    INVARIANT(!inode_is_dir(&m->inode));
    enum err err = act(r, &(struct fs_op){.code = FS_UNLINK, .ino = from->dir, .name = from->name});
    lead(r, from, &m->to, &(struct trace){.when = r->change->when, .left = LEFT_MOVED});
    return err;
}

static enum err move(struct replay *r, struct move *m)
{
    struct stamp when = r->change->when;
    uint64_t there;
    bool unseen;
    enum err err = look_up(r, m->to.dir, m->to.name, &there);
    if (err != OK || there == m->to.ino)
        return err ? err : join_names(r, m);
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

enum err move_put(struct replay *r, const struct link *from, struct link *to)
{
    struct move m = {.from.where = WHERE_GONE};
    enum err err = from->name.len ? move_open(r, from, &m) : OK;
    if (err == OK && m.from.where == WHERE_GONE)
        err = open_by_inode(r, to->ino, &m);
    m.to = *to;
    m.quiet = true;
    if (err == OK && m.from.where == WHERE_GONE && m.inode.nlink > 0)
        return OK; /* it has a name, which is not known */
    struct link wanted = m.from.link;
    if (err == OK)
        err = enter(r, &m.to.dir);
    if (err == OK && m.from.where == WHERE_HERE)
        err = contest_name(r, &wanted);
    if (err == OK && !same_place(&wanted, &m.from.link) && same_place(&wanted, &m.to)) {
        *to = m.from.link;
        return contest_renew(r, to->ino);
    }
    if (err == OK)
        err = move(r, &m);
    *to = m.to;
    return err;
}

enum err version_put(struct replay *r, struct link *to)
{
    return move_put(r, &(struct link){0}, to);
}

/* --- saves --- */

enum err victim_open(struct replay *r, const struct link *link, struct victim *out)
{
    *out = (struct victim){.own = link->ino};
    enum err err = open_heir(r, link, &out->at);
    bool heir = out->at.to.ino != link->ino;
    if (err == OK)
        err = get_contents(r, out->at.inode.ino, &out->contents);
    if (err == OK && !heir && !seen(r, &out->contents))
        err = version_is_unwanted(r, &out->at.inode, &out->unwanted);
    out->there = err == OK && out->at.from.where == WHERE_HERE;
    out->changed = heir || (!seen(r, &out->contents) && !out->unwanted);
    if (err == OK && (heir || !out->there))
        err = contest_leave(r, link->ino, link); /* it may be hidden */
    return err == ERR_STALE ? OK : err;
}

bool writer_saw(struct replay *r, const struct trace *contents, const struct trace *change)
{
    const struct past writer = trace_past(r, contents);
    return r->change->past ? !seen(r, contents) && past_has(&writer, change->other)
                           : saw_cause(r, change);
}

/* Had the writer of another version of this one seen the making of a file? */
static enum err rival_saw(struct replay *r, const struct whereabouts *at, const struct trace *born,
                          bool *yes)
{
    struct trace_list kin = {0};
    struct trace contents = {0};
    enum err err = get_contents(r, at->link.ino, &contents);
    if (err == OK && at->where == WHERE_HERE)
        err = move_kin(r, at, &kin);
    *yes |= err == OK && writer_saw(r, &contents, born);
    for (uint32_t i = 0; err == OK && !*yes && i < kin.count; i++) {
        err = get_contents(r, kin.traces[i].ino, &contents);
        *yes = err == OK && writer_saw(r, &contents, born);
    }
    return err;
}

enum err version_born(struct replay *r, uint64_t ino, struct trace *born)
{
    struct trace save = {.ino = ino};
    enum err err = OK;
    for (uint32_t i = 0; err == OK && save.ino && i < SAVES_MOST; i++) {
        ino = save.ino;
        err = trace_get(r->ws, ino, TRACE_HEIR_OF, &save);
        if (r->change->past && same_stamp(save.other, r->apart->cause))
            break; /* by this very change */
    }
    return err == OK ? trace_get(r->ws, ino, TRACE_BORN, born) : err;
}

/* Was the file new to whoever moved or wrote the victim? Else both knew two files. */
static enum err is_draft(struct replay *r, const struct move *m, const struct victim *v, bool *yes)
{
    const struct inode *file = &m->inode;
    struct trace born = {0}, move = {0}, older = {0};
    bool known = false;
    enum err err = version_born(r, file->ino, &born);
    if (err == OK)
        err = rival_saw(r, &v->at.from, &born, &known);
    if (err == OK)
        err = rival_saw(r, &m->from, &born, &known);
    if (err == OK && r->change->past)
        err = trace_get(r->ws, v->at.inode.ino, TRACE_MOVER, &move);
    /* The author's own save has followed the move: only what it made since is new. */
    if (err == OK && r->change->past && v->at.from.moved.time && seen(r, &move))
        err = trace_get(r->ws, v->at.inode.ino, TRACE_BORN, &older);
    const struct past mover = seen(r, &move) ? (struct past){0} : trace_past(r, &move);
    *yes = err == OK && inode_is_file(file) && inode_is_file(&v->at.inode) && file->nlink == 1 &&
           trace_is(&born) && seen(r, &born) && r->change->links == 1 && !known &&
           !(r->change->past && past_has(&mover, born.other)) &&
           !(seen(r, &older) && later(older.when, born.when));
    return err;
}

enum err note_gone_from(struct replay *r, const struct link *home)
{
    struct trace gone;
    enum err err = trace_get(r->ws, home->ino, TRACE_GONE, &gone);
    if (err != OK || !trace_is(&gone))
        return err;
    gone.dir = home->dir;
    gone.name = home->name;
    trace_put(r->ws, home->ino, TRACE_GONE, &gone);
    trace_put(r->ws, home->dir, trace_name(&home->name, home->ino), &gone);
    trace_put(r->ws, home->ino, TRACE_PLACE, /* as if it had always been there */
              &(struct trace){.when = {1, 0}, .dir = home->dir, .name = home->name});
    return OK;
}

void note_heir(struct replay *r, uint64_t ino, uint64_t heir)
{
    struct trace alias = trace_here(r);
    alias.ino = heir;
    alias.left = LEFT_REMOVED;
    trace_put(r->ws, ino, TRACE_ALIAS, &alias);
}

enum err victim_retire(struct replay *r, const struct victim *v, uint64_t heir)
{
    const struct link *link = &v->at.from.link;
    INVARIANT(v->there && link->ino != heir);
    struct fs_op op = {.code = inode_is_dir(&v->at.inode) ? FS_RMDIR : FS_UNLINK,
                       .ino = link->dir,
                       .name = link->name};
    struct link home = *link;
    enum err err = contest_name(r, &home);
    if (err == OK)
        err = act(r, &op);
    if (err == OK && heir && v->at.inode.nlink == 1)
        note_heir(r, link->ino, heir);
    if (err == OK && inode_is_file(&v->at.inode) && v->at.inode.nlink > 1 &&
        !same_place(&home, link)) { /* nobody knows it under the name of a conflict copy */
        lead(r, link, &home, &(struct trace){.when = r->change->when, .left = LEFT_DISPLACED});
        lead(r, &home, &home, &(struct trace){.when = r->change->when, .left = LEFT_REMOVED});
    }
    return err;
}

/* TRACE_HEIR_OF: `dir` and `fate` are the last move by others that the saves have followed. */
static enum err note_save(struct replay *r, const struct victim *v, uint64_t heir)
{
    struct trace before, save = trace_here(r);
    enum err err = trace_get(r->ws, v->own, TRACE_HEIR_OF, &before);
    struct stamp moved = {before.dir, before.fate};
    INVARIANT(heir != 0);
    if (later(v->at.from.moved, moved))
        moved = v->at.from.moved;
    save.ino = v->own;
    save.dir = moved.time;
    save.fate = moved.node;
    if (err == OK)
        trace_put(r->ws, heir, TRACE_HEIR_OF, &save);
    return err;
}

enum err victims_yield(struct replay *r, const struct whereabouts *at, uint64_t heir)
{
    struct trace_list kin;
    INVARIANT(at->where == WHERE_HERE);
    enum err err = move_kin(r, at, &kin);
    for (uint32_t i = 0; err == OK && i < kin.count; i++) {
        const struct trace *one = &kin.traces[i];
        struct victim v = {.at.from.link = {one->dir, one->name, one->ino}, .there = true};
        err = one->name.len ? get_inode(r, one->ino, &v.at.inode) : OK;
        if (err == OK && inode_is_file(&v.at.inode))
            err = rights_inherit(r, heir, one->ino);
        if (err == OK && inode_is_file(&v.at.inode) && v.at.inode.nlink > 1)
            err = victim_retire(r, &v, 0);
    }
    return err;
}

enum err victim_succeed(struct replay *r, const struct victim *v, const struct move *m)
{
    INVARIANT(inode_is_file(&m->inode) && inode_is_file(&v->at.inode));
    enum err err = v->changed ? version_keep_ancestor(r, v->own) : OK;
    if (err == OK)
        err = rights_inherit(r, m->inode.ino, v->at.inode.ino);
    if (err == OK)
        err = note_save(r, v, m->inode.ino);
    struct trace contest = {0};
    if (err == OK)
        err = trace_get(r->ws, v->at.inode.ino, TRACE_CONTEST, &contest);
    if (err == OK && !trace_is(&contest))
        err = trace_get(r->ws, m->inode.ino, TRACE_CONTEST, &contest);
    if (err == OK && (v->changed || trace_is(&contest) || v->at.inode.nlink > 1))
        err = contest_relate(r, m->inode.ino, v->at.inode.ino);
    return err;
}

enum err victim_forsake(struct replay *r, const struct victim *v)
{
    bool differs = !r->change->past || v->changed;
    return differs && r->change->links == 1 && v->own == v->at.inode.ino
               ? version_forsake(r, v->own)
               : OK;
}

void note_spared(struct replay *r, const struct link *asked)
{
    struct trace spared = trace_here(r);
    spared.dir = asked->dir;
    spared.name = asked->name;
    if (r->change->links > 1 || (!r->change->past && r->change->op.code == FS_RENAME))
        trace_put(r->ws, asked->ino, TRACE_SPARED, &spared);
}

void move_redirect(struct replay *r, const struct link *from, const struct link *to,
                   const struct whereabouts *by)
{
    if (!same_place(from, to))
        lead(r, from, to,
             &(struct trace){.when = by->moved, .other = by->cause, .left = LEFT_MOVED});
}

/* The new file of a save goes where others have moved the old one. */
static enum err follow_victim(struct replay *r, const struct victim *v, struct move *m)
{
    const struct link asked = m->to;
    struct link home = v->at.from.link;
    enum err err = v->there ? contest_name(r, &home) : enter(r, &home.dir);
    m->to = (struct link){home.dir, home.name, m->inode.ino};
    if (err == OK)
        move_redirect(r, &asked, &m->to, &v->at.from);
    return err;
}

/* Others have removed the old file, so the new one has a name for this save alone. */
static enum err succeed_removed(struct replay *r, const struct victim *v, const struct move *m)
{
    INVARIANT(!v->there && m->saves);
    enum err err = rights_inherit(r, m->inode.ino, v->at.inode.ino);
    if (err == OK)
        err = note_save(r, v, m->inode.ino);
    return err == OK ? withdraw_note_revived(r, m->inode.ino) : err;
}

/* Of a rename onto a name that the author saw in use. `holds` false: the rename has lost. */
static enum err replace(struct replay *r, struct move *m, bool holds)
{
    struct victim v;
    bool draft = false, goes = false;
    enum err err = victim_open(r, &(struct link){m->to.dir, m->to.name, r->change->replaced}, &v);
    if (err != OK || !v.at.inode.ino || v.at.inode.ino == m->inode.ino)
        return err;
    struct trace gone = {0};
    const struct link *last = &v.at.from.link;
    if (!v.there && v.at.inode.nlink) /* it lives on under other names */
        err = trace_get(r->ws, last->dir, trace_name(&last->name, last->ino), &gone);
    else if (!v.there)
        err = trace_get(r->ws, v.at.inode.ino, TRACE_GONE, &gone);
    if (err == OK && holds && !makes_backup(&r->change->op) && (v.there || !seen(r, &gone)))
        err = is_draft(r, m, &v, &draft);
    m->saves = draft;
    if (err == OK && draft && v.at.from.moved.time)
        err = follow_victim(r, &v, m);
    if (err != OK || !v.there)
        return err == OK && draft ? succeed_removed(r, &v, m) : err;
    if (draft && (err = victim_succeed(r, &v, m)) == OK)
        err = victims_yield(r, &v.at.from, m->inode.ino);
    else if (!draft && !v.at.from.moved.time && v.own == v.at.inode.ino)
        err = may_go(r, &v.at.from.link, r->change->links, &goes);
    if (draft || v.unwanted)
        goes = !v.changed || v.at.inode.nlink > 1 || MUTANT(apart_removes_changed);
    if (err == OK && (!goes || v.at.inode.nlink > 1))
        err = victim_forsake(r, &v);
    if (!goes && !inode_is_dir(&v.at.inode))
        note_spared(r, &(struct link){r->change->op.ino2, r->change->op.name2, v.at.inode.ino});
    m->replaces = holds && goes && same_place(&v.at.from.link, &m->to);
    return err == OK && goes && !m->replaces ? victim_retire(r, &v, holds ? m->inode.ino : 0) : err;
}

/* --- renaming --- */

/* Of two moves of one inode the later holds. The other one is listed, and remembered. */
static enum err override(struct replay *r, const struct move *m, bool mine_holds)
{
    INVARIANT(m->from.moved.time && m->from.where == WHERE_HERE);
    struct link lost = mine_holds ? m->from.link : m->to;
    struct trace trace = trace_here(r);
    enum err err = contest_name(r, &lost);
    if (err != OK || same_place(&m->from.link, &m->to))
        return err;
    if (mine_holds) {
        trace.when = m->from.moved;
        trace.other = m->from.cause;
    }
    trace.dir = lost.dir;
    trace.name = lost.name;
    trace_put(r->ws, m->inode.ino, TRACE_OVERRIDDEN, &trace);
    list_put(r, mine_holds ? &m->to : &m->from.link, APART_OVERRULED, m->from.moved);
    if (!mine_holds)
        move_redirect(r, &m->to, &m->from.link, &m->from);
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

enum err move_kin(struct replay *r, const struct whereabouts *at, struct trace_list *out)
{
    struct link has, wants;
    enum err err = contest_place(r, at->link.ino, &has, &wants);
    *out = (struct trace_list){0};
    bool other_name = has.ino && !same_place(&has, &at->link);
    return err != OK || other_name ? err : contest_kin(r, at->link.ino, out);
}

static bool is_among(const struct trace_list *list, uint64_t ino)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->traces[i].ino == ino)
            return true;
    return false;
}

/* Others have moved the file and then removed it. A save in vim's way follows that move, too. */
static void note_last_move(struct replay *r, const struct whereabouts *last)
{
    struct trace trace = trace_here(r);
    INVARIANT(last->where == WHERE_GONE);
    trace.when = last->moved;
    trace.other = last->cause;
    trace.dir = last->link.dir;
    trace.name = last->link.name;
    trace.fate = OVERRIDDEN_FOR_SAVE;
    if (last->moved.time)
        trace_put(r->ws, last->link.ino, TRACE_OVERRIDDEN, &trace);
}

/* `before`: its kin before it became the heir of what it replaces. */
static enum err move_with_kin(struct replay *r, struct move *m, const struct trace_list *before)
{
    const struct link to = m->to;
    struct trace_list kin;
    struct trace gone = {0};
    enum err err = move_kin(r, &m->from, &kin);
    if (err == OK && !m->inode.nlink && !kin.count)
        err = trace_get(r->ws, m->inode.ino, TRACE_GONE, &gone);
    if (err == OK)
        err = move(r, m);
    if (err == OK && m->from.where == WHERE_GONE)
        note_last_move(r, &m->from);
    if (err == OK && !seen(r, &gone)) {
        list_put(r, &m->to, APART_KEPT, gone.when);
        err = withdraw_note_revived(r, m->inode.ino);
    }
    for (uint32_t i = 0; err == OK && i < kin.count; i++)
        if (is_among(before, kin.traces[i].ino))
            err = move_along(r, &(struct link){to.dir, to.name, kin.traces[i].ino});
    return err;
}

/* Also when the move does not hold: the rest of a save may follow. */
static void note_from(struct replay *r, const struct move *m)
{
    struct trace from = trace_here(r);
    from.fate = m->saves;
    from.dir = r->change->op.ino;
    from.name = r->change->op.name;
    from.ino = trace_name(&r->change->op.name2, r->change->op.ino2);
    trace_put(r->ws, m->inode.ino, TRACE_FROM | from.when.node, &from);
    if (m->inode.ino != r->change->subject) /* its heir has moved, and it may come back beside */
        trace_put(r->ws, r->change->subject, TRACE_FROM | from.when.node, &from);
}

/* What the rename replaced goes all the same, as it does when the later move comes later. */
static enum err lose(struct replay *r, struct move *m)
{
    struct apart_outcome outcome = {.fate = APART_NOTHING, .other = m->from.moved};
    bool no = !r->change->replaced;
    enum err err = no ? OK : forbidden(r, m->to.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no)
        err = replace(r, m, false);
    *r->out = outcome;
    return err == OK || err == ERR_STALE ? override(r, m, false) : err;
}

/* Others may have moved it to the very name that the author gave it before. */
static enum err note_same_move(struct replay *r, struct whereabouts *at)
{
    struct trace place, own = {0};
    enum err err = trace_get(r->ws, at->link.ino, TRACE_PLACE, &place);
    if (err != OK || at->moved.time || place.left != LEFT_MOVED || seen(r, &place) ||
        !same_place(&at->link, &(struct link){place.dir, place.name, 0}))
        return err;
    err = trace_get(r->ws, at->link.ino, TRACE_FROM | r->change->when.node, &own);
    if (own.ino == trace_name(&place.name, place.dir)) {
        at->moved = place.when;
        at->cause = place.other;
    }
    return err;
}

enum err version_rename(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct move m;
    struct trace_list kin = {0};
    bool no = false;
    enum err err = open_heir(r, &(struct link){op->ino, op->name, r->change->subject}, &m);
    if (err == OK && m.inode.ino == r->change->subject)
        err = note_same_move(r, &m.from);
    if (err != OK)
        return err;
    m.to = (struct link){op->ino2, op->name2, m.inode.ino};
    bool met = m.from.moved.time && m.from.where == WHERE_HERE;
    if (met && later(m.from.moved, r->change->when) && !MUTANT(apart_moves_back)) {
        note_from(r, &m);
        return lose(r, &m);
    }
    err = enter(r, &m.to.dir);
    if (err == OK)
        err = forbidden(r, m.to.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no && m.from.where == WHERE_HERE)
        err = forbidden(r, m.from.link.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no)
        err = move_kin(r, &m.from, &kin);
    if (err == OK && !no && r->change->replaced)
        err = replace(r, &m, true);
    if (err == OK && !no)
        err = drop_twin(r, &m, &no);
    if (err == OK && !no && met)
        err = override(r, &m, true);
    if (err == OK && !no)
        err = move_with_kin(r, &m, &kin);
    if (err == OK && !no)
        note_from(r, &m);
    return err;
}
