/* SPDX-License-Identifier: MIT
 *
 * parted.c: a file of which there are two versions, and the author of the one beside goes on with
 * it: the version that was changed last has the name, whichever was the later one when they parted.
 * So it does not matter whether what a machine did to a file comes at once or one by one; and where
 * changes always come so (`past`), all files follow one order in time, that of the clocks, and
 * whoever reads several sees no other.
 */
#include "core/replica/reconcile/private.h"

/* Larger ones stay as they are: each time that another version is the later one, both are copied.
 * With a `past` that is with each change; else with the first of each return, and what is larger
 * than this comes in parts. */
#define COPY_MOST   (1u << 16)
#define RETURN_MOST (1u << 19)

static uint64_t most(const struct replay *r)
{
    return r->change->past ? COPY_MOST : RETURN_MOST;
}

static bool is_small(const struct replay *r, const struct inode *inode)
{
    return inode_is_file(inode) && inode->nlink == 1 && inode->size <= most(r);
}

/* Of what was appended to a version beside, all comes anew; unless it may be there already. */
static bool may_come_back(const struct replay *r)
{
    const struct apart_change *change = r->change;
    bool appends = change->contents->appends && (change->past || change->maybe);
    return !appends && change->contents->size <= most(r) &&
           (change->past || !MUTANT(apart_first_decides));
}

/* What others have said of the version beside would go with it: its rights, and attributes. With a
 * `past` it does: all replicas have to come to the same end, those of earlier versions, too. */
static enum err is_marked(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace rights;
    struct trace_list attributes = {0};
    *yes = false;
    if (r->change->past)
        return OK;
    enum err err = trace_get(r->ws, ino, TRACE_RIGHTS, &rights);
    if (err == OK)
        err = trace_each(r->ws, ino, TRACE_ATTRIBUTE, &attributes);
    *yes = err == OK && !seen(r, &rights);
    for (uint32_t i = 0; err == OK && i < attributes.count; i++)
        *yes |= !seen(r, &attributes.traces[i]);
    return err;
}

/* Nobody else has touched the version beside. */
static enum err is_untouched(struct replay *r, uint64_t ino, struct link *link, bool *yes)
{
    struct trace contents, place;
    struct whereabouts at;
    struct inode inode;
    bool marked;
    enum err err = is_marked(r, ino, &marked);
    if (err == OK)
        err = get_contents(r, ino, &contents);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK || marked || !is_small(r, &inode) || place.left != LEFT_DISPLACED ||
        !seen(r, &contents))
        return err;
    *link = (struct link){place.dir, place.name, ino};
    err = locate(r, link, &at);
    *link = at.link;
    *yes = err == OK && at.where == WHERE_HERE;
    return err;
}

/* AP6: else the author goes on with its own version, beside. With a `past`: as is_marked. */
static enum err may_take_name(struct replay *r, struct parted *p)
{
    bool no = false;
    enum err err = p->back && !r->change->past ? forbidden(r, p->ino, PERM_W, &no) : OK;
    if (no)
        tell_fate(r, APART_DONE, STAMP_ZERO);
    p->back &= !no;
    return err;
}

enum err look_at_parted(struct replay *r, struct parted *p)
{
    struct trace beside;
    struct inode inode;
    bool untouched = false;
    *p = (struct parted){.ino = r->change->op.ino};
    if (!may_come_back(r))
        return OK;
    enum err err = resolve(r, &p->ino);
    if (err == OK)
        err = get_beside(r, p->ino, &beside);
    if (err != OK || !trace_is(&beside))
        return err;
    err = get_contents(r, p->ino, &p->theirs);
    if (err == OK)
        err = get_inode(r, p->ino, &inode);
    if (err == OK)
        err = is_untouched(r, beside.ino, &p->link, &untouched);
    p->back = err == OK && untouched && is_small(r, &inode) && !seen(r, &p->theirs) &&
              later(r->change->when, p->theirs.when);
    if (err == OK)
        err = may_take_name(r, p);
    return err == ERR_STALE ? OK : err;
}

/* The author's version takes the name, and the other one goes beside. */
enum err come_back(struct replay *r, const struct parted *p)
{
    struct fs_op op = {.code = FS_UNLINK, .ino = p->link.dir, .name = p->link.name};
    if (!r->change->contents->whole) {
        tell_fate(r, APART_WHOLE, p->theirs.when);
        r->out->ino = p->link.ino;
        return OK;
    }
    enum err err = act(r, &op);
    if (err != OK)
        return err;
    ws_delete(r->ws, trace_key(p->ino, TRACE_BESIDE | r->change->when.node));
    return settle_contents(r, p->ino, &p->theirs);
}
