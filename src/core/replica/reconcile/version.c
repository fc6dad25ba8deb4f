/* SPDX-License-Identifier: MIT
 *
 * version.c: which version of a file a change means, and where that is. See versions.h.
 *
 * The branches of a file are traces of its root. Which side's version is in the root depends on the
 * order of replay, and a committed order may differ from the tentative one that an author saw. So
 * an author with a vector clock also says which change was the last in the version that it means.
 */
#include "core/base/assert.h"
#include "core/base/bytes.h"
#include "core/base/mutants.h"
#include "core/replica/reconcile/recent.h"
#include "core/replica/reconcile/versions.h"

#define HOPS_MOST 4096u

const struct apart_known *known_of(const struct replay *r, uint64_t ino)
{
    const struct apart_versions *versions = r->change->versions;
    for (uint32_t i = 0; versions && i < versions->count; i++)
        if (versions->known[i].ino == ino)
            return &versions->known[i];
    return NULL;
}

enum err version_head(struct workspace *ws, uint64_t ino, struct trace *out)
{
    struct trace appended;
    ws_want(ws, trace_key(ino, TRACE_APPENDED));
    enum err err = trace_get(ws, ino, TRACE_CONTENTS, out);
    if (err == OK)
        err = trace_get(ws, ino, TRACE_APPENDED, &appended);
    if (err == OK && appended.order >= out->order && trace_is(&appended))
        *out = appended;
    return err;
}

enum err version_root(struct replay *r, uint64_t ino, uint64_t *root)
{
    struct trace origin;
    enum err err = trace_get(r->ws, ino, TRACE_ORIGIN, &origin);
    *root = trace_is(&origin) ? origin.ino : ino;
    return err;
}

/* --- routing --- */

/* TRACE_BRANCH: `dir` and `fate` are the rival, `name` is the parent. */
static uint64_t parent_of(const struct trace *branch)
{
    struct cursor c = cursor_over(branch->name.data, branch->name.len);
    return get_u64(&c);
}

/* Did the author have both sides as two inodes? */
static bool knows_fork(const struct replay *r, const struct trace *branch)
{
    const struct past *past = r->change->past;
    return saw_cause(r, branch) &&
           (!past || past_has(past, (struct stamp){branch->dir, branch->fate}));
}

/* The first branch of `ino` that the author still takes for `ino` itself; NULL: none. */
static const struct trace *own_branch(const struct replay *r, const struct trace_list *branches,
                                      uint64_t ino)
{
    const struct trace *first = NULL;
    for (uint32_t i = 0; i < branches->count && !MUTANT(apart_forgets_beside); i++) {
        const struct trace *branch = &branches->traces[i];
        if (parent_of(branch) == ino && seen(r, branch) && !knows_fork(r, branch) &&
            (!first || branch->order < first->order))
            first = branch;
    }
    return first;
}

static enum err find_by_head(struct replay *r, uint64_t root, const struct apart_known *known,
                             uint64_t *ino)
{
    struct trace head;
    enum err err = version_head(r->ws, *ino, &head);
    if (err != OK || same_stamp(head.other, known->base))
        return err;
    return recent_by_head(r->ws, root, known->base, ino);
}

enum err version_route(struct replay *r, uint64_t *ino)
{
    const struct apart_known *known = known_of(r, *ino);
    struct trace_list branches;
    uint64_t root;
    INVARIANT(!is_legacy(r->apart)); /* release 0.2 has no branches */
    enum err err = resolve(r, ino);
    if (err == OK)
        err = version_root(r, *ino, &root);
    if (err == OK && known && known->root && root == *ino) { /* in this order it is no branch */
        *ino = known->root;
        err = version_root(r, *ino, &root);
    }
    if (err == OK)
        err = r->change->past ? recent_branches(r->ws, root, r->apart->unseen_from, &branches)
                              : trace_each(r->ws, root, TRACE_BRANCH, &branches);
    if (err != OK)
        return err;
    uint64_t named = *ino;
    const struct trace *branch;
    for (uint32_t i = 0; i < branches.count && (branch = own_branch(r, &branches, *ino)); i++)
        *ino = branch->ino;
    return *ino == named && known && known->base.time ? find_by_head(r, root, known, ino) : OK;
}

enum err version_route_name(struct replay *r, struct link *link)
{
    struct link named = *link, has, wants;
    struct whereabouts at;
    struct inode inode = {0};
    uint64_t holder = 0;
    enum err err = version_route(r, &link->ino);
    if (err != OK || link->ino == named.ino)
        return err;
    err = look_up(r, named.dir, named.name, &holder);
    if (err != OK || holder == link->ino)
        return err;
    err = locate(r, &named, &at);
    if (err == OK && at.where == WHERE_HERE)
        err = get_inode(r, named.ino, &inode);
    if (err != OK || !inode_is_file(&inode) || inode.nlink < 2)
        return err;
    err = contest_name(r, &at.link);
    if (err == OK)
        err = contest_place(r, link->ino, &has, &wants);
    if (err == OK && !same_place(&wants, &at.link))
        link->ino = named.ino;
    return err;
}

/* --- saves --- */

/* A new file was renamed over it; or it was renamed away, a new file made, and the old removed. */
static enum err next_heir(struct replay *r, uint64_t ino, uint64_t *heir)
{
    struct trace alias, gone, born = {0};
    struct inode inode = {0};
    *heir = 0;
    enum err err = trace_get(r->ws, ino, TRACE_ALIAS, &alias);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_GONE, &gone);
    if (err != OK || seen(r, &gone) || alias.left != LEFT_REMOVED)
        return err;
    err = trace_get(r->ws, alias.ino, TRACE_BORN, &born);
    if (err == OK && !seen(r, &born))
        err = get_inode(r, alias.ino, &inode);
    if (err == OK && !seen(r, &born) && !inode_is_dir(&inode))
        *heir = alias.ino;
    return err == ERR_STALE ? OK : err;
}

enum err version_heir(struct replay *r, uint64_t ino, uint64_t *heir)
{
    *heir = 0;
    for (uint32_t i = 0; ino && i < HOPS_MOST; i++) {
        struct inode inode = {0};
        enum err err = get_inode(r, ino, &inode);
        if (err == OK && inode.nlink > 0) {
            *heir = i ? ino : 0;
            return OK;
        }
        if (err == OK || err == ERR_STALE)
            err = next_heir(r, ino, &ino);
        if (err != OK)
            return err;
    }
    return OK;
}

/* --- places --- */

/* It had lost its last name, and a change has brought it back; not the author's link to it. */
static enum err is_revived(struct replay *r, uint64_t ino, const struct trace *place, bool *yes)
{
    struct trace gone;
    struct inode inode = {0};
    enum err err = trace_get(r->ws, ino, TRACE_GONE, &gone);
    bool linked = place->left == LEFT_MOVED && place->when.node == r->change->when.node;
    if (err == OK && !seen(r, &gone) && !linked)
        err = get_inode(r, ino, &inode);
    *yes = err == OK && inode.nlink == 1;
    return err == ERR_STALE ? OK : err;
}

enum err version_locate(struct replay *r, const struct link *link, struct whereabouts *out)
{
    struct trace left, place;
    struct link asked = *link;
    enum err err = resolve(r, &asked.dir);
    if (err == OK)
        err = locate(r, link, out);
    if (err != OK || (out->where == WHERE_HERE && same_place(&asked, &out->link)))
        return err;
    err = trace_get(r->ws, out->link.dir, trace_name(&out->link.name, link->ino), &left);
    if (err == OK)
        err = trace_get(r->ws, link->ino, TRACE_PLACE, &place);
    bool gone = out->where == WHERE_GONE, revived = false;
    if (err == OK && gone && trace_is(&left))
        err = is_revived(r, link->ino, &place, &revived);
    if (err != OK || (gone && trace_is(&left) && !revived) || !trace_is(&place))
        return err;
    if (gone)
        err = locate(r, &(struct link){place.dir, place.name, link->ino}, out);
    struct link wanted = out->link;
    if (err == OK)
        err = contest_name(r, &wanted);
    /* A save has moved its new file to the very name that the author knows. */
    bool away = !same_place(&asked, &(struct link){place.dir, place.name, 0}) &&
                !same_place(&asked, &wanted);
    if (away && place.left == LEFT_MOVED && !seen(r, &place) && later(place.when, out->moved)) {
        out->moved = place.when;
        out->cause = place.other;
    }
    return err;
}

enum err version_follow(struct replay *r, const struct link *link, struct whereabouts *out)
{
    uint64_t heir;
    enum err err = version_heir(r, link->ino, &heir);
    if (err == OK)
        err = version_locate(r, link, out);
    for (uint32_t i = 0; err == OK && heir && out->link.ino != heir; i++) {
        struct whereabouts before = *out;
        err = next_heir(r, before.link.ino, &before.link.ino);
        INVARIANT(err != OK || (before.link.ino && i < HOPS_MOST)); /* as version_heir went */
        if (err == OK)
            err = version_locate(r, &before.link, out);
        if (later(before.moved, out->moved)) {
            out->moved = before.moved;
            out->cause = before.cause;
        }
    }
    return err;
}

enum err version_home(struct replay *r, uint64_t ino, struct link *out, bool *has)
{
    const struct fs_op *op = &r->change->op;
    struct trace place, contest;
    struct whereabouts at = {.where = WHERE_GONE};
    struct link link = {FS_ROOT_INO, bytes_from("file"), ino};
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_CONTEST, &contest);
    if (err != OK)
        return err;
    if (op->code == FS_WRITE && op->name2.len) {
        link = (struct link){op->ino2, op->name2, ino};
        err = locate(r, &link, &at);
    }
    /* Of several names, that which the author knows. */
    if (err == OK && (at.where == WHERE_GONE || seen(r, &place)))
        err = locate(r, trace_is(&place) ? &(struct link){place.dir, place.name, ino} : &link, &at);
    *out = at.link;
    *has = at.where == WHERE_HERE;
    bool as_copy = r->change->versions ? r->change->versions->copy : saw_cause(r, &contest);
    bool renamed = place.left == LEFT_MOVED && place.order > contest.order;
    if (trace_is(&contest) && !as_copy && !renamed)
        *out = (struct link){contest.dir, contest.name, ino};
    return err;
}

enum err version_last(struct replay *r, uint64_t ino, struct stamp *when, bool *unseen)
{
    struct trace place = {0}, head = {0}, theirs = {0}, save = {0};
    want_entry(r, ino);
    ws_want(r->ws, trace_key(ino, TRACE_HEIR_OF));
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = version_head(r->ws, ino, &head);
    if (err == OK)
        err = get_contents(r, ino, &theirs);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_HEIR_OF, &save);
    const struct stamp followed = {save.dir, save.fate}; /* moves.c */
    *when = later(head.when, place.when) ? head.when : place.when;
    *when = later(followed, *when) ? followed : *when;
    *unseen = !seen(r, &place) || !seen(r, &theirs);
    return err;
}

/* --- branches --- */

enum err version_clone(struct replay *r, const struct inode *like, uint64_t ino)
{
    struct inode inode = *like;
    inode.ino = ino;
    inode.nlink = 0;
    inode.pages = inode.entries = inode.mount_points = 0;
    inode.size = inode_is_file(like) ? 0 : like->size;
    inode.closed = (struct inode_closed){0};
    inode.flags &= ~(uint32_t)(INODE_SEALED | INODE_LINKABLE);
    inode.btime = r->plain.now;
    inode_put(&r->call, &inode);
    return like->xattr_bytes ? copy_xattrs(r, like->ino, ino) : OK;
}

static enum err inherit_traces(struct replay *r, uint64_t from, uint64_t to, bool named)
{
    static const uint64_t parts[] = {TRACE_RIGHTS, TRACE_OWNER, TRACE_GROUP, TRACE_BORN,
                                     TRACE_MOVER,  TRACE_GONE,  TRACE_ALIAS};
    enum err err = OK;
    for (size_t i = 0; err == OK && i < sizeof parts / sizeof *parts - (named ? 2 : 0); i++) {
        struct trace trace;
        err = trace_get(r->ws, from, parts[i], &trace);
        if (err == OK && trace_is(&trace) &&
            (parts[i] != TRACE_ALIAS || trace.left == LEFT_REMOVED))
            keep_trace(r, to, parts[i], &trace);
    }
    return err;
}

/* It has the parent's place as its last one, so that revive puts it there. */
static enum err place_branch(struct replay *r, uint64_t parent, uint64_t ino)
{
    struct trace place, gone = trace_here(r);
    struct inode inode = {0};
    struct link home;
    bool named;
    enum err err = version_home(r, parent, &home, &named);
    if (err == OK)
        err = trace_get(r->ws, parent, TRACE_PLACE, &place);
    if (err == OK)
        err = get_inode(r, parent, &inode);
    if (err != OK)
        return err;
    if (!trace_is(&place))
        place = trace_here(r);
    gone.dir = place.dir = home.dir;
    gone.name = place.name = home.name;
    gone.left = LEFT_REMOVED;
    trace_put(r->ws, ino, TRACE_PLACE, &place);
    trace_put(r->ws, ino, TRACE_GONE, &gone);
    if (inode.nlink > 0 && !named) /* it lives on under a name that nobody knows here */
        list_put(r, &(struct link){home.dir, home.name, ino}, APART_KEPT, STAMP_ZERO);
    return inherit_traces(r, parent, ino, inode.nlink > 0);
}

/* Where both sides have appended, the author's append may be the last. Its open files must not take
 * the parent for their version because of that. */
static enum err disown(struct replay *r, uint64_t parent)
{
    struct trace last, theirs = {0};
    enum err err = trace_get(r->ws, parent, TRACE_APPENDED, &last);
    if (err == OK && r->change->past && last.fate && seen(r, &last))
        err = get_contents(r, parent, &theirs);
    if (err != OK || seen(r, &theirs))
        return err;
    theirs.fate = 1;
    trace_put(r->ws, parent, TRACE_APPENDS | last.when.node, &last);
    trace_put(r->ws, parent, TRACE_APPENDED, &theirs);
    return OK;
}

enum err version_branch(struct replay *r, const struct apart_task *task, uint64_t ino)
{
    struct trace origin = trace_here(r), branch = trace_here(r), contents = trace_here(r);
    uint8_t parent[8] = {0};
    struct cursor c = cursor_over(parent, sizeof parent);
    struct object_version mark;
    INVARIANT(task->source != 0);
    enum err err = ws_get(r->ws, key_orphan(ino), &mark); /* it goes again at once */
    if (err == OK)
        err = version_root(r, task->source, &origin.ino);
    if (err == OK)
        err = disown(r, task->source);
    if (err != OK)
        return err;
    put_u64(&c, task->source);
    origin.fate = task->barred ? ORIGIN_BARRED : 0;
    origin.dir = task->subdirectories;
    branch.ino = ino;
    branch.dir = task->rival.time;
    branch.fate = task->rival.node;
    branch.name = (struct bytes){parent, sizeof parent};
    trace_put(r->ws, ino, TRACE_ORIGIN, &origin);
    trace_put(r->ws, ino, TRACE_CONTENTS, &contents);
    trace_put(r->ws, origin.ino, TRACE_BRANCH | ino, &branch);
    ws_put(r->ws, key_orphan(ino), (struct bytes){0});
    if (r->change->past)
        err = recent_add_branch(r->ws, origin.ino, task->source, &branch);
    return err == OK ? place_branch(r, task->source, ino) : err;
}

enum err version_ask(struct replay *r, const struct apart_task *task)
{
    struct apart_task *asked = r->apart->task;
    INVARIANT(task->kind != TASK_NONE && !task->begun);
    if (!asked)
        return ERR_NOTSUP;
    *asked = *task;
    return ERR_AGAIN;
}

/* --- open files --- */

/* TRACE_REROUTED: `dir` is the time of the author's first such change, `name` its base. */
enum err version_reroute(struct replay *r, uint64_t known, uint64_t ino)
{
    const struct apart_known *said = known_of(r, known);
    struct trace before, trace = trace_here(r);
    uint64_t part = TRACE_REROUTED | r->change->when.node;
    uint8_t base[12] = {0};
    struct cursor c = cursor_over(base, sizeof base);
    if (known == ino)
        return OK;
    enum err err = trace_get(r->ws, known, part, &before);
    if (err != OK)
        return err;
    put_u64(&c, said ? said->base.time : 0);
    put_u32(&c, said ? said->base.node : 0);
    trace.ino = ino;
    trace.asker = r->apart->client;
    trace.dir = before.ino == ino ? before.dir : trace.order;
    trace.name = before.ino == ino ? before.name : (struct bytes){base, sizeof base};
    trace_put(r->ws, known, part, &trace);
    return OK;
}

enum err version_forsake(struct replay *r, uint64_t known)
{
    return version_reroute(r, known, 2 * APART_INO - 1); /* no inode has that number */
}

enum err version_shown(struct workspace *ws, uint64_t *ino)
{
    for (uint32_t i = 0; i < HOPS_MOST; i++) {
        struct trace alias;
        enum err err = trace_get(ws, *ino, TRACE_ALIAS, &alias);
        if (err != OK || !trace_is(&alias) || alias.left == LEFT_REMOVED)
            return err;
        *ino = alias.ino;
    }
    return OK;
}

enum err version_of_open(struct workspace *ws, uint64_t *ino, const struct opener *opener)
{
    const struct stamp token = opener->token;
    struct trace_list all = {0};
    struct trace head;
    enum err err = version_head(ws, *ino, &head);
    if (err == OK && !same_stamp(head.other, token))
        err = trace_each(ws, *ino, TRACE_REROUTED, &all);
    for (uint32_t i = 0; err == OK && i < all.count; i++) {
        const struct trace *trace = &all.traces[i];
        struct cursor c = cursor_over(trace->name.data, trace->name.len);
        struct stamp base = {.time = get_u64(&c)};
        base.node = get_u32(&c);
        bool own = token.node == trace->other.node && token.time <= trace->other.time;
        bool here = trace->other.node >> 16 == opener->node;
        bool from_before = token.time <= (base.time ? base.time : 1);
        /* A mount may have changed its replica, so its own writes count before the replica's. */
        bool its_side = opener->client && trace->asker == opener->client;
        bool other_side = opener->client && head.asker == opener->client;
        if ((own && (here || trace->dir <= token.time)) ||
            (from_before && (its_side || (here && !other_side)))) {
            *ino = trace->ino;
            break;
        }
    }
    return err == OK ? version_shown(ws, ino) : err;
}
