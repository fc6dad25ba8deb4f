/* SPDX-License-Identifier: MIT
 *
 * removal.c: AP4: a removal takes what its author saw, where it was.
 */
#include "core/replica/reconcile/sets.h"
#include "core/replica/reconcile/versions.h"

#define LISTED     256u
#define DEPTH_MOST 1000u /* as the names that one change removes */

/* Others have removed the file as it is, and only the author's link or move has brought it back.
 * That is never true of a branch: it looks removed once it was hidden as a duplicate (AV3), but the
 * author's other names now lead to another version. */
static enum err is_revived_by_name(struct replay *r, uint64_t ino, const struct trace *place,
                                   bool *yes)
{
    struct trace gone = {0}, head = {0}, origin = {0};
    bool own = place->left == LEFT_MOVED && place->when.node == r->change->when.node;
    enum err err = own ? trace_get(r->ws, ino, TRACE_GONE, &gone) : OK;
    if (err == OK && !seen(r, &gone))
        err = version_head(r->ws, ino, &head);
    if (err == OK && !seen(r, &gone))
        err = trace_get(r->ws, ino, TRACE_ORIGIN, &origin);
    *yes = err == OK && !seen(r, &gone) && head.order <= gone.order && !trace_is(&origin);
    return err;
}

/* Others have given the file a further name, and have removed that again. */
static enum err has_left(struct replay *r, uint64_t ino, const struct trace *place, bool *yes)
{
    struct trace left;
    INVARIANT(!seen(r, place));
    enum err err = trace_get(r->ws, place->dir, trace_name(&place->name, ino), &left);
    *yes = left.left == LEFT_REMOVED && !seen(r, &left) && left.order >= place->order;
    return err;
}

enum err may_go(struct replay *r, const struct link *link, uint32_t links, bool *yes)
{
    uint64_t ino = link->ino;
    struct trace contents, place;
    struct inode inode;
    *yes = false;
    enum err err = get_contents(r, ino, &contents);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK)
        return err;
    bool elsewhere = keeps_versions(r) && !inode_is_dir(&inode) &&
                     !same_place(link, &(struct link){place.dir, place.name, ino});
    bool other_name = elsewhere && inode.nlink > 1, left = false;
    if (elsewhere && !other_name && !seen(r, &place) &&
        (err = has_left(r, ino, &place, &left)) != OK)
        return err;
    if (!seen(r, &place) && !other_name && !left)
        *yes = false; /* somebody else put it there */
    else if (inode_is_dir(&inode))
        *yes = inode.entries == 0;
    else
        *yes = inode.nlink > 1 || ((seen(r, &contents) || MUTANT(apart_removes_changed)) &&
                                   (links <= 1 || MUTANT(apart_removes_last_name)));
    if (!*yes && keeps_versions(r) && links > 1 && seen(r, &place))
        err = is_revived_by_name(r, ino, &place, yes);
    if (other_name && !seen(r, &place) && links <= 1) /* the file was to go with this name */
        list_put(r, &(struct link){place.dir, place.name, ino}, APART_KEPT, place.when);
    if (!*yes)
        r->out->other = contents.when;
    return err;
}

enum err was_carried_off(struct replay *r, uint64_t dir, bool *yes)
{
    *yes = false;
    if (MUTANT(apart_removes_moved))
        return OK;
    for (uint32_t level = 0; dir != FS_ROOT_INO && level < LEVELS_MOST; level++) {
        struct trace place;
        struct inode inode;
        enum err err = trace_get(r->ws, dir, TRACE_PLACE, &place);
        if (err == OK)
            err = get_inode(r, dir, &inode);
        if (err != OK)
            return err;
        if (place.left == LEFT_MOVED && !seen(r, &place)) {
            *yes = true;
            return OK;
        }
        dir = inode.parent;
    }
    return OK;
}

/* The author's version of the file may lie beside the one that has its name. */
static enum err find_own(struct replay *r, struct link *link)
{
    struct trace beside, place;
    enum err err = resolve(r, &link->ino);
    if (err == OK)
        err = get_beside(r, link->ino, &beside);
    if (err != OK || !trace_is(&beside))
        return err;
    err = trace_get(r->ws, beside.ino, TRACE_PLACE, &place);
    *link = (struct link){place.dir, place.name, beside.ino};
    return err;
}

static bool was_in_tree(const struct replay *r, uint64_t ino)
{
    for (uint32_t i = 0; i < r->change->removed.count; i++)
        if (r->change->removed.inos[i] == ino)
            return true;
    return false;
}

/* Of a file that has got a name since the author left: is this one that the author knows? */
static enum err is_known_name(struct replay *r, const struct link *link, bool *yes)
{
    struct trace linked, born = {0};
    struct trace_list moves = {0};
    ws_want(r->ws, trace_key(link->ino, TRACE_BORN));
    enum err err = trace_get(r->ws, link->ino, trace_linked(&link->name, link->dir), &linked);
    if (err == OK)
        err = trace_get(r->ws, link->ino, TRACE_BORN, &born);
    if (err == OK)
        err = trace_each(r->ws, link->ino, TRACE_FROM, &moves);
    *yes = err == OK && seen(r, &linked) && seen(r, &born) && was_in_tree(r, link->ino);
    for (uint32_t i = 0; *yes && i < moves.count; i++)
        *yes =
            seen(r, &moves.traces[i]) || moves.traces[i].ino != trace_name(&link->name, link->dir);
    return err;
}

static enum err remove_entry(struct replay *r, uint64_t dir, const struct fs_entry *entry)
{
    bool is_dir = (entry->attr.mode & FS_TYPE) == FS_DIR, goes;
    struct trace place, spared = {0};
    enum err err = trace_get(r->ws, entry->attr.ino, TRACE_PLACE, &place);
    if (err == OK && keeps_versions(r))
        err = trace_get(r->ws, entry->attr.ino, TRACE_SPARED, &spared);
    struct inode inode = {0};
    if (err == OK && !saw_cause(r, &spared))
        err = get_inode(r, entry->attr.ino, &inode);
    if (err != OK || inode.nlink == 1 || inode_is_dir(&inode))
        return err;
    bool known = seen(r, &place);
    bool own = known && same_place(&(struct link){dir, entry->name, 0},
                                   &(struct link){place.dir, place.name, 0});
    if (err == OK && !is_dir && !own && place.left == LEFT_MOVED && !saw_cause(r, &place) &&
        keeps_versions(r))
        err = is_known_name(r, &(struct link){dir, entry->name, entry->attr.ino}, &known);
    if (err != OK || !known || (place.left == LEFT_DISPLACED && !saw_cause(r, &place)))
        return err; /* its author does not know that it is here, nor wants what is below to go */
    bool kept;
    err = set_is_kept(r, &(struct link){dir, entry->name, entry->attr.ino}, &kept);
    if (err == OK && kept)
        return OK;
    if (err == OK && is_dir)
        err = remove_all_seen(r, entry->attr.ino);
    if (err == OK)
        err = may_go(r, &(struct link){dir, entry->name, entry->attr.ino}, 1, &goes);
    struct fs_op op = {.code = is_dir ? FS_RMDIR : FS_UNLINK, .ino = dir, .name = entry->name};
    if (err == OK && keeps_versions(r) && !goes && !is_dir)
        err = version_unmove(r, &(struct link){dir, entry->name, entry->attr.ino});
    return err == OK && goes ? act(r, &op) : err;
}

void want_entry(struct replay *r, uint64_t ino)
{
    ws_want(r->ws, key_inode(ino));
    ws_want(r->ws, trace_key(ino, TRACE_PLACE));
    ws_want(r->ws, trace_key(ino, TRACE_CONTENTS));
    ws_want(r->ws, trace_key(ino, TRACE_APPENDED));
}

/* The author has removed this name, too, but others have moved its inode away. */
static enum err list_escaped(struct replay *r, const struct trace *left)
{
    struct whereabouts at = {.where = WHERE_GONE};
    INVARIANT(left->left == LEFT_MOVED && !seen(r, left));
    if (!was_in_tree(r, left->ino)) /* others have only moved it through the directory */
        return OK;
    enum err err = version_follow(r, &(struct link){left->dir, left->name, left->ino}, &at);
    if (err == OK && at.where == WHERE_HERE)
        list_put(r, &at.link, APART_KEPT, left->when);
    return err;
}

static enum err list_escaped_below(struct replay *r, uint64_t dir, uint32_t depth)
{
    struct trace_list left = {0};
    enum err err = depth < DEPTH_MOST ? trace_each(r->ws, dir, TRACE_LEFT, &left) : OK;
    for (uint32_t i = 0; err == OK && i < left.count; i++)
        if (!seen(r, &left.traces[i]))
            ws_want(r->ws, key_inode(left.traces[i].ino));
    for (uint32_t i = 0; err == OK && i < left.count; i++) {
        const struct trace *one = &left.traces[i];
        struct inode inode = {0};
        if (one->left == LEFT_DISPLACED || seen(r, one))
            continue;
        err = one->left == LEFT_MOVED ? list_escaped(r, one) : get_inode(r, one->ino, &inode);
        if (err == OK && inode_is_dir(&inode) && !inode.nlink)
            err = list_escaped_below(r, one->ino, depth + 1);
        if (err == ERR_STALE && one->left == LEFT_REMOVED)
            err = OK;
    }
    return err;
}

enum err list_all_escaped(struct replay *r, uint64_t dir)
{
    return keeps_versions(r) ? list_escaped_below(r, dir, 0) : OK;
}

static enum err each_entry(struct replay *r, uint64_t dir,
                           enum err (*visit)(struct replay *, uint64_t, const struct fs_entry *))
{
    uint64_t from = 0;
    for (bool end = r->levels >= LEVELS_MOST; !end;) {
        struct fs_op op = {.code = FS_READDIR, .ino = dir, .offset = from, .length = LISTED};
        enum err err = act_quietly(r, &op);
        struct fs_result list = r->result;
        for (uint32_t i = 0; err == OK && i < list.entry_count; i++) {
            want_entry(r, list.entries[i].attr.ino);
            if (!keeps_versions(r))
                continue;
            set_want(r, &(struct link){dir, list.entries[i].name, list.entries[i].attr.ino},
                     (list.entries[i].attr.mode & FS_TYPE) == FS_DIR);
            ws_want(r->ws, trace_key(list.entries[i].attr.ino, TRACE_SPARED));
        }
        r->levels++;
        for (uint32_t i = 0; err == OK && i < list.entry_count; i++) {
            from = list.entries[i].cookie;
            if (!name_is_dot(list.entries[i].name) && !name_is_up(list.entries[i].name))
                err = visit(r, dir, &list.entries[i]);
        }
        r->levels--;
        if (err != OK)
            return err;
        end = list.end || !list.entry_count;
    }
    return OK;
}

enum err remove_all_seen(struct replay *r, uint64_t dir)
{
    enum err err = each_entry(r, dir, remove_entry);
    return err == OK ? list_all_escaped(r, dir) : err;
}

enum err forsake_removed(struct replay *r)
{
    const struct apart_removed *removed = &r->change->removed;
    enum err err = OK;
    for (uint32_t i = 0; i < removed->count; i++) { /* all at once */
        ws_want(r->ws, key_inode(removed->inos[i]));
        ws_want(r->ws, trace_key(removed->inos[i], TRACE_REROUTED | r->change->when.node));
    }
    for (uint32_t i = 0; err == OK && i < removed->count; i++) {
        struct inode inode = {};
        err = get_inode(r, removed->inos[i], &inode);
        if (err == OK && inode.nlink && !inode_is_dir(&inode))
            err = version_forsake(r, inode.ino);
        err = err == ERR_STALE ? OK : err;
    }
    return err;
}

static enum err bring_back_in(struct replay *r, uint64_t dir, const struct fs_entry *entry)
{
    struct trace place;
    (void)dir;
    if ((entry->attr.mode & FS_TYPE) != FS_DIR)
        return OK;
    enum err err = trace_get(r->ws, entry->attr.ino, TRACE_PLACE, &place);
    return err == OK && seen(r, &place) ? bring_back_below(r, entry->attr.ino) : err;
}

enum err bring_back_below(struct replay *r, uint64_t dir)
{
    INVARIANT(r->mover && r->change->tree);
    enum err err = each_entry(r, dir, bring_back_in);
    return err == OK ? bring_back_rest(r, dir) : err;
}

enum err replay_remove(struct replay *r)
{
    struct fs_op op = r->change->op;
    struct link link = {op.ino, op.name, r->change->subject};
    struct whereabouts at;
    bool goes = false, carried = false, no = false;
    enum err err = find_own(r, &link);
    if (err == OK)
        err = locate(r, &link, &at);
    if (err != OK)
        return err;
    if (at.where == WHERE_GONE) {
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
        return OK;
    }
    if (r->change->part)
        err = was_carried_off(r, at.link.dir, &carried);
    carried |= at.moved.time != 0;
    if (err == OK)
        err = forbidden(r, at.link.dir, PERM_W | PERM_X, &no);
    if (err == OK && !no && !carried && r->change->tree)
        err = remove_all_seen(r, link.ino);
    if (err == OK && !no)
        err = may_go(r, &at.link, r->change->links, &goes);
    if (err != OK || no)
        return err;
    if (!goes || carried) {
        tell_fate(r, APART_KEPT, at.moved);
        return OK;
    }
    op.ino = at.link.dir;
    op.name = at.link.name;
    return act(r, &op);
}
