/* SPDX-License-Identifier: MIT
 *
 * fold.c: fewer changes with the same outcome; the law is in log.h.
 */
#include <bsd/sys/tree.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/fs/inode.h"
#include "core/replica/reconcile/log.h"

#define TREE_MOST 1000u

/* What the changes so far say of one inode. Places in the list count from 1; 0: there is none. */
struct known {
    RB_ENTRY(known) link;
    uint64_t ino, is; /* is: it became another one */
    uint64_t source;  /* the inode of the copy that has its contents */
    uint32_t made, contents;
    uint32_t unnamed; /* AF3: its making, after it has lost its last name */
    uint32_t early;   /* AF6: the last write before it got a further name */
    uint32_t first;   /* of the changes about it */
    uint32_t removed; /* as a directory: the last removal in it */
    uint32_t names;   /* likewise: so many changes of names in it are to be told */
    bool bound;       /* it has taken another one's place, or more names: it cannot vanish */
    bool pinned;      /* it is bound for another reason than a place that it took: no AF2 */
};

RB_HEAD(known_tree, known);

static int known_order(const struct known *a, const struct known *b)
{
    return a->ino < b->ino ? -1 : a->ino > b->ino;
}

RB_GENERATE_INTERNAL(known_tree, known, link, known_order, __attribute__((unused)) static)

struct folding {
    struct entry *entries;
    struct known_tree all;
    uint32_t *next;         /* of the changes about the same inode */
    uint32_t *next_removed; /* of the removals in the same directory */
    uint32_t *weight;       /* names that a removal takes */
    uint32_t *absorber;     /* AF4: the place of the removal that stands for this one */
};

static struct known *know(struct folding *f, uint64_t ino)
{
    struct known key = {.ino = ino};
    struct known *known = RB_FIND(known_tree, &f->all, &key);
    while (known && known->is) {
        key.ino = known->is;
        known = RB_FIND(known_tree, &f->all, &key);
    }
    if (known)
        return known;
    known = calloc(1, sizeof *known);
    INVARIANT(known != NULL);
    known->ino = known->source = key.ino;
    RB_INSERT(known_tree, &f->all, known);
    return known;
}

static void pin(struct known *known)
{
    known->bound = known->pinned = true;
}

static struct entry *entry_at(struct folding *f, uint32_t place)
{
    INVARIANT(place > 0);
    return &f->entries[place - 1];
}

/* --- which directories a change is about --- */

static bool has_names(const struct fs_op *op)
{
    return op->code != FS_WRITE && op->code != FS_TMPFILE && op->code != FS_SETATTR &&
           op->code != FS_SETXATTR && op->code != FS_REMOVEXATTR;
}

static void count_names(struct folding *f, const struct fs_op *op, bool more)
{
    if (!has_names(op))
        return;
    if (op->code != FS_LINK)
        know(f, op->ino)->names += more ? 1u : UINT32_MAX;
    if (op->code == FS_LINK || op->code == FS_RENAME)
        know(f, op->ino2)->names += more ? 1u : UINT32_MAX;
}

static void drop(struct folding *f, uint32_t place)
{
    struct entry *entry = entry_at(f, place);
    if (entry->dropped)
        return;
    entry->dropped = true;
    count_names(f, &entry->change.op, false);
}

static void about(struct folding *f, struct known *known, uint32_t place)
{
    f->next[place - 1] = known->first;
    known->first = place;
}

/* --- AF1 --- */

static void widen(struct fs_op *op, const struct fs_op *before)
{
    uint64_t end = op->length == UINT64_MAX ? UINT64_MAX : op->offset + op->length;
    uint64_t was = before->length == UINT64_MAX ? UINT64_MAX : before->offset + before->length;
    bool appends = (op->flags & before->flags & FS_WRITE_APPEND) && op->offset == was;
    op->flags = appends ? FS_WRITE_APPEND : 0;
    if (before->offset < op->offset)
        op->offset = before->offset;
    end = end > was ? end : was;
    op->length = end == UINT64_MAX ? UINT64_MAX : end - op->offset;
}

static void fold_contents(struct folding *f, uint32_t place)
{
    struct entry *entry = entry_at(f, place);
    struct known *known = know(f, entry->change.op.ino);
    entry->change.op.ino = known->ino;
    if (known->unnamed) {
        drop(f, place);
        return;
    }
    if (known->made) { /* of two files of one name the one that was written last keeps it */
        entry_at(f, known->made)->change.when = entry->change.when;
        if (known->contents)
            entry_at(f, known->contents)->change.when = entry->change.when;
        drop(f, place);
        return;
    }
    if (known->contents) {
        struct entry *before = entry_at(f, known->contents);
        widen(&entry->change.op, &before->change.op);
        entry->change.before = before->change.before; /* of a save */
        if (known->contents != known->early)
            drop(f, known->contents);
    }
    entry->source = known->source;
    entry->change.subject = known->source;
    known->contents = place;
    about(f, known, place);
}

/* The file has lost its last name. */
static void drop_contents(struct folding *f, struct known *known)
{
    if (known->contents)
        drop(f, known->contents);
    if (known->early)
        drop(f, known->early);
    known->early = 0;
}

/* AF6. The last write has all the contents, because release 0.2 may have begun the round. */
static void finish_early(struct folding *f, const struct known *known)
{
    if (!known->early || !known->contents || known->early == known->contents)
        return;
    const struct fs_op *last = &entry_at(f, known->contents)->change.op;
    struct fs_op *op = &entry_at(f, known->early)->change.op;
    op->flags = last->flags;
    op->offset = last->offset;
    op->length = last->flags & FS_WRITE_APPEND ? 0 : last->length;
}

/* AF3: all changes about it have been dropped. */
static void forget_making(struct known *known)
{
    known->unnamed = known->made;
    known->made = known->contents = known->first = 0;
}

/* --- AF2 --- */

static bool is_file(const struct apart_rights *rights)
{
    return (rights->mode & FS_TYPE) == FS_REG;
}

static bool same_rights(const struct apart_rights *a, const struct apart_rights *b)
{
    return a->mode == b->mode && a->uid == b->uid && a->gid == b->gid;
}

/* In the place of a change that is not told any more. */
static void tell_rights(struct folding *f, uint32_t place, const struct apart_change *rename,
                        uint64_t ino)
{
    struct entry *entry = entry_at(f, place);
    const struct apart_rights *is = &rename->after, *was = &rename->before;
    if (same_rights(is, was))
        return;
    struct apart_change change = {
        .when = rename->when,
        .seen = rename->seen,
        .spare = rename->spare,
        .before = *was,
        .op = {.code = FS_SETATTR,
               .cred = rename->op.cred,
               .now = rename->op.now,
               .ino = ino,
               .ino2 = rename->op.ino2,
               .name2 = rename->op.name2,
               .attr = {.mode = is->mode, .uid = is->uid, .gid = is->gid}}};
    change.op.set = (is->mode != was->mode ? FS_SET_MODE : 0u) |
                    (is->uid != was->uid ? FS_SET_UID : 0u) |
                    (is->gid != was->gid ? FS_SET_GID : 0u);
    *entry = (struct entry){.change = change};
}

/* Its own changes are those of the file that it becomes; of its mode the last is told. */
static void hand_on(struct folding *f, struct known *from, struct known *to)
{
    for (uint32_t at = from->first, next; at; at = next) {
        struct entry *entry = entry_at(f, at);
        next = f->next[at - 1];
        bool stays = entry->change.op.code == FS_SETXATTR;
        entry->change.op.ino = stays ? to->ino : entry->change.op.ino;
        if (stays)
            about(f, to, at);
        else
            drop(f, at);
    }
    from->first = 0;
    from->is = to->ino;
}

static void put_in_place(struct folding *f, uint32_t place, struct known *new, struct known *old)
{
    const struct apart_change rename = entry_at(f, place)->change;
    uint32_t made = new->made;
    if (!MUTANT(fold_keeps_old_contents))
        old->source = new->source;
    drop(f, place);
    hand_on(f, new, old);
    if (old->made) {
        entry_at(f, old->made)->source = old->source;
        entry_at(f, old->made)->change.when = rename.when;
        entry_at(f, old->made)->change.subject = old->source;
    }
    /* If it is bound, release 0.2 may have begun the round, and sent the making without them. */
    if (old->made && !old->bound) {
        tell_rights(f, place, &rename, old->ino);
        return;
    }
    drop_contents(f, old);
    /* Its rights come last: the old one's may have changed, too, while the new one was made. */
    struct entry *entry = entry_at(f, made);
    const struct stamp written = entry->change.when;
    *entry = (struct entry){.change = rename, .source = old->source};
    entry->change.when = written;
    entry->change.op = (struct fs_op){.code = FS_WRITE,
                                      .cred = rename.op.cred,
                                      .now = rename.op.now,
                                      .ino = old->ino,
                                      .ino2 = rename.op.ino2,
                                      .name2 = rename.op.name2,
                                      .length = UINT64_MAX};
    entry->change.subject = old->source;
    old->contents = made;
    about(f, old, made);
    tell_rights(f, place, &rename, old->ino);
}

#define NEAR 64u /* changes between two that are told as one */

static bool same_name(struct bytes a, struct bytes b)
{
    return a.len == b.len && !memcmp(a.data, b.data, a.len);
}

/* --- AF5 --- */

/* Had it been made there at once, would it have met something of its author's? */
static bool was_free(struct folding *f, uint32_t made, uint32_t place)
{
    const struct fs_op *to = &entry_at(f, place)->change.op;
    struct known key = {.ino = to->ino2};
    const struct known *dir = RB_FIND(known_tree, &f->all, &key);
    if (place - made > NEAR || (dir && (dir->is || dir->made > made)))
        return false;
    for (uint32_t at = made + 1; at < place; at++) {
        const struct fs_op *op = &entry_at(f, at)->change.op;
        if (has_names(op) && op->ino == to->ino2 && same_name(op->name, to->name2))
            return false;
    }
    return true;
}

/* Nobody else ever saw where it was made. */
static bool made_there(struct folding *f, const struct known *known, uint32_t place)
{
    const struct fs_op to = entry_at(f, place)->change.op;
    struct fs_op *make = known->made ? &entry_at(f, known->made)->change.op : NULL;
    if (!make || known->bound || make->code == FS_TMPFILE || !was_free(f, known->made, place))
        return false;
    for (uint32_t at = known->first; at; at = f->next[at - 1])
        if (!entry_at(f, at)->dropped && entry_at(f, at)->change.op.code == FS_RENAME)
            return false;
    count_names(f, make, false);
    make->ino = to.ino2;
    make->name = to.name2;
    entry_at(f, known->made)->change.when = entry_at(f, place)->change.when;
    count_names(f, make, true);
    drop(f, place);
    return true;
}

/* It could not have been made there at once. Of a file nothing else is told in between, so it is
 * made now: under its first name it would meet what others have made, and put that aside. */
static bool made_now(struct folding *f, struct known *known, uint32_t place)
{
    struct entry *entry = entry_at(f, place);
    const struct apart_change move = entry->change;
    if (!known->made || known->bound || entry_at(f, known->made)->change.op.code != FS_MKNOD)
        return false;
    for (uint32_t at = known->first; at; at = f->next[at - 1])
        if (at != known->made && !entry_at(f, at)->dropped)
            return false;
    drop(f, place);
    *entry = *entry_at(f, known->made);
    drop(f, known->made);
    entry->change.when = move.when;
    entry->change.op.ino = move.op.ino2;
    entry->change.op.name = move.op.name2;
    count_names(f, &entry->change.op, true);
    known->made = place;
    about(f, known, place);
    return true;
}

#define FAR 4096u /* changes that are looked through */

/* Does the change give the inode a name, or take one from it? */
static bool names_inode(const struct apart_change *change, uint64_t ino)
{
    const struct fs_op *op = &change->op;
    if (op->code == FS_LINK)
        return op->ino == ino;
    return (op->code == FS_RENAME && change->replaced == ino) ||
           ((op->code == FS_RENAME || op->code == FS_UNLINK) && change->subject == ino);
}

/* The rename has moved nothing that others will see: it only removes what it replaced. */
static void remove_instead(struct folding *f, uint32_t place)
{
    struct apart_change *change = &entry_at(f, place)->change;
    count_names(f, &change->op, false);
    change->op = (struct fs_op){.code = FS_UNLINK,
                                .cred = change->op.cred,
                                .now = change->op.now,
                                .ino = change->op.ino2,
                                .name = change->op.name2};
    change->subject = change->replaced;
    change->replaced = 0;
    count_names(f, &change->op, true);
}

/* AF3 for a new file that loses its last name at `place`, whatever names it had. Its contents are
 * gone, so it would be empty if a conflict kept it. */
static bool file_vanishes(struct folding *f, struct known *known, uint32_t place)
{
    if (!known->made || place - known->made > FAR ||
        entry_at(f, known->made)->change.op.code != FS_MKNOD)
        return false;
    for (uint32_t at = known->made; at <= place; at++) {
        const struct apart_change *change = &entry_at(f, at)->change;
        bool special = change->op.code == FS_RENAME &&
                       (change->op.flags & (FS_RENAME_EXCHANGE | FS_RENAME_WHITEOUT));
        if (change->maybe || (special && names_inode(change, known->ino)))
            return false;
    }
    for (uint32_t at = known->first; at; at = f->next[at - 1])
        if (entry_at(f, at)->change.op.code != FS_RENAME)
            drop(f, at);
    for (uint32_t at = known->made; at <= place; at++) {
        struct apart_change *change = &entry_at(f, at)->change;
        if (entry_at(f, at)->dropped || !names_inode(change, known->ino))
            continue;
        if (change->replaced == known->ino)
            change->replaced = 0;
        else if (change->op.code == FS_RENAME && change->replaced)
            remove_instead(f, at);
        else
            drop(f, at);
    }
    forget_making(known);
    return true;
}

static void fold_rename(struct folding *f, uint32_t place)
{
    struct apart_change *change = &entry_at(f, place)->change;
    struct known *moved = know(f, change->subject);
    struct known *replaced = change->replaced ? know(f, change->replaced) : NULL;
    change->subject = moved->ino;
    if (replaced)
        change->replaced = replaced->ino;
    bool plain = !(change->op.flags & (FS_RENAME_EXCHANGE | FS_RENAME_WHITEOUT));
    if (replaced && plain && moved->made && !moved->bound && change->links == 1 &&
        !replaced->pinned && is_file(&change->after) && is_file(&change->before)) {
        put_in_place(f, place, moved, replaced);
        return;
    }
    if (replaced && change->links == 1 && file_vanishes(f, replaced, place)) {
        about(f, moved, place);
        return;
    }
    if (!replaced && plain && (made_there(f, moved, place) || made_now(f, moved, place)))
        return;
    moved->bound |= replaced != NULL;
    if (!plain)
        pin(moved);
    if (replaced) {
        pin(replaced);
        if (change->links == 1 && plain)
            drop_contents(f, replaced);
    }
    about(f, moved, place);
}

/* --- AF2 again: the old file is moved away first, and removed in the end --- */

/* The last change that moved the file; 0: there is none, or it took another one's place. */
static uint32_t moved_away(struct folding *f, const struct known *known)
{
    for (uint32_t at = known->first; at; at = f->next[at - 1]) {
        const struct entry *entry = entry_at(f, at);
        if (!entry->dropped && entry->change.op.code == FS_RENAME)
            return entry->change.replaced || entry->change.op.flags ? 0 : at;
    }
    return 0;
}

/* The file that was made where the other one had been, and has stayed there; NULL: there is none.
 */
static struct known *successor(struct folding *f, uint32_t moved, uint32_t place)
{
    const struct fs_op *from = &entry_at(f, moved)->change.op;
    for (uint32_t at = moved + 1; at < place && at < moved + NEAR; at++) {
        const struct entry *entry = entry_at(f, at);
        const struct fs_op *op = &entry->change.op;
        if (entry->dropped || op->code != FS_MKNOD || op->ino != from->ino ||
            !same_name(op->name, from->name) || !is_file(&entry->change.after))
            continue;
        struct known *known = know(f, op->new_ino);
        bool stayed = known->made == at && !known->bound;
        for (uint32_t i = known->first; i; i = f->next[i - 1])
            stayed &= entry_at(f, i)->change.op.code != FS_RENAME;
        return stayed ? known : NULL;
    }
    return NULL;
}

static struct apart_rights last_rights(struct folding *f, const struct known *known)
{
    struct apart_rights rights = {0};
    for (uint32_t at = known->first; at && !rights.mode; at = f->next[at - 1])
        if (entry_at(f, at)->change.op.code != FS_WRITE)
            rights = entry_at(f, at)->change.after;
    return rights;
}

static bool was_succeeded(struct folding *f, struct known *old, uint32_t place)
{
    struct apart_change *change = &entry_at(f, place)->change;
    uint32_t moved = old->pinned || !is_file(&change->before) ? 0 : moved_away(f, old);
    struct known *new = moved ? successor(f, moved, place) : NULL;
    if (!new)
        return false;
    change->after = last_rights(f, new);
    change->op.ino2 = entry_at(f, moved)->change.op.ino; /* where both had their name */
    change->op.name2 = entry_at(f, moved)->change.op.name;
    drop(f, moved);
    put_in_place(f, place, new, old);
    return true;
}

/* --- AF3, AF4 --- */

/* It was never there for anybody else. */
static bool vanishes(struct folding *f, struct known *known, uint32_t place)
{
    if (!known->made || known->bound || known->names)
        return false;
    for (uint32_t at = known->first; at; at = f->next[at - 1])
        drop(f, at);
    drop(f, place);
    forget_making(known);
    return true;
}

static void absorb(struct folding *f, struct known *dir, uint32_t place)
{
    uint32_t weight = 1;
    for (uint32_t at = dir->removed; at; at = f->next_removed[at - 1])
        weight += entry_at(f, at)->dropped ? 0 : f->weight[at - 1];
    for (uint32_t at = dir->removed; at; at = f->next_removed[at - 1]) {
        if (weight > TREE_MOST) {
            entry_at(f, at)->change.part = true;
        } else if (!entry_at(f, at)->dropped) {
            f->absorber[at - 1] = place;
            drop(f, at);
        }
    }
    if (weight == 1 || weight > TREE_MOST)
        return;
    f->weight[place - 1] = weight;
    entry_at(f, place)->change.tree = true;
}

/* The volume cannot tell what the author had in a tree: others may have moved files through it. */
static void list_removed(struct folding *f, uint32_t count, struct arena *arena)
{
    for (uint32_t place = count; place > 0; place--) {
        uint32_t top = f->absorber[place - 1];
        if (!top)
            continue;
        if (f->absorber[top - 1]) /* it comes later, and so leads to the top already */
            top = f->absorber[place - 1] = f->absorber[top - 1];
        struct apart_removed *removed = &entry_at(f, top)->change.removed;
        if (!removed->inos)
            removed->inos = ARENA_ARRAY(arena, uint64_t, f->weight[top - 1]);
        INVARIANT(top > place && removed->count + 1 < f->weight[top - 1]);
        removed->inos[removed->count++] = entry_at(f, place)->change.subject;
    }
}

/* Has something else got the name since, which its removal there would take? */
static bool was_taken(struct folding *f, uint32_t moved, uint32_t place)
{
    const struct fs_op *from = &entry_at(f, moved)->change.op;
    if (place - moved > FAR)
        return true;
    for (uint32_t at = moved + 1; at < place; at++) {
        const struct entry *entry = entry_at(f, at);
        const struct fs_op *op = &entry->change.op;
        bool second = op->code == FS_LINK || op->code == FS_RENAME;
        if (!entry->dropped && has_names(op) && (second ? op->ino2 : op->ino) == from->ino &&
            same_name(second ? op->name2 : op->name, from->name))
            return true;
    }
    return false;
}

/* What was moved before is removed where it was. */
static void remove_where_it_was(struct folding *f, const struct known *known, uint32_t place)
{
    uint32_t first = 0;
    for (uint32_t at = known->first; at; at = f->next[at - 1]) {
        const struct entry *entry = entry_at(f, at);
        if (entry->dropped || entry->change.op.code != FS_RENAME)
            continue;
        if (entry->change.replaced || entry->change.op.flags)
            return;
        first = at; /* the list begins with the last */
    }
    if (!first || known->bound || was_taken(f, first, place))
        return;
    struct fs_op *op = &entry_at(f, place)->change.op;
    count_names(f, op, false);
    op->ino = entry_at(f, first)->change.op.ino;
    op->name = entry_at(f, first)->change.op.name;
    count_names(f, op, true);
    for (uint32_t at = known->first; at; at = f->next[at - 1])
        if (entry_at(f, at)->change.op.code == FS_RENAME)
            drop(f, at);
}

static void fold_removal(struct folding *f, uint32_t place)
{
    struct apart_change *change = &entry_at(f, place)->change;
    struct known *known = know(f, change->subject), *dir;
    change->subject = known->ino;
    f->weight[place - 1] = 1;
    if (change->links > 1) {
        pin(known);
        return;
    }
    if (vanishes(f, known, place) || was_succeeded(f, known, place) ||
        file_vanishes(f, known, place))
        return;
    remove_where_it_was(f, known, place);
    dir = know(f, change->op.ino);
    drop_contents(f, known);
    known->contents = 0;
    if (change->op.code == FS_RMDIR)
        absorb(f, known, place);
    f->next_removed[place - 1] = dir->removed;
    dir->removed = place;
}

/* --- one after the other --- */

/* It may have been done on the volume already: it is told as it is. */
static void leave(struct folding *f, uint32_t place)
{
    struct entry *entry = entry_at(f, place);
    struct apart_change *change = &entry->change;
    if (change->op.code == FS_WRITE)
        change->subject = entry->source = change->op.ino;
    if (change->subject)
        pin(know(f, change->subject));
    if (change->replaced)
        pin(know(f, change->replaced));
}

static void fold_one(struct folding *f, uint32_t place)
{
    struct entry *entry = entry_at(f, place);
    struct fs_op *op = &entry->change.op;
    struct known *known;
    count_names(f, op, true);
    if (entry->change.maybe) {
        leave(f, place);
        return;
    }
    switch (op->code) {
    case FS_WRITE:
        fold_contents(f, place);
        break;
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
    case FS_TMPFILE:
        known = know(f, op->new_ino);
        if (known->made) /* it was made without a name */
            drop(f, known->made);
        known->made = place;
        entry->source = op->code == FS_MKNOD || op->code == FS_TMPFILE ? op->new_ino : 0;
        about(f, known, place);
        break;
    case FS_RENAME:
        fold_rename(f, place);
        break;
    case FS_UNLINK:
    case FS_RMDIR:
        fold_removal(f, place);
        break;
    case FS_LINK:
        known = know(f, op->ino);
        op->ino = known->ino;
        pin(known);
        known->early = known->early ? known->early : known->contents;
        break;
    default:
        known = know(f, op->ino);
        op->ino = known->ino;
        if (known->source != known->ino && !known->early)
            known->early = known->contents;
        about(f, known, place);
        break;
    }
}

/* AF3. A program may have the file open. If none has, its source is gone, and nothing is sent. */
static void finish_unnamed(struct folding *f, const struct known *known)
{
    if (!known->unnamed)
        return;
    struct entry *entry = entry_at(f, known->unnamed);
    struct fs_op *op = &entry->change.op;
    if (op->code != FS_MKNOD || !is_file(&entry->change.after))
        return;
    *op = (struct fs_op){.code = FS_TMPFILE,
                         .cred = op->cred,
                         .now = op->now,
                         .ino = FS_ROOT_INO, /* its directory may be gone */
                         .new_ino = entry->source,
                         .mode = entry->change.after.mode};
    entry->dropped = false;
}

static void finish(struct folding *f)
{
    struct known *known, *next;
    RB_FOREACH_SAFE(known, known_tree, &f->all, next)
    {
        finish_early(f, known);
        finish_unnamed(f, known);
        RB_REMOVE(known_tree, &f->all, known);
        free(known);
    }
    free(f->next);
    free(f->next_removed);
    free(f->weight);
    free(f->absorber);
}

void fold(struct entry *entries, uint32_t count, struct arena *arena)
{
    struct folding f = {.entries = entries,
                        .next = calloc(count + 1u, sizeof *f.next),
                        .next_removed = calloc(count + 1u, sizeof *f.next_removed),
                        .weight = calloc(count + 1u, sizeof *f.weight),
                        .absorber = calloc(count + 1U, sizeof *f.absorber)};
    INVARIANT(f.next && f.next_removed && f.weight && f.absorber);
    RB_INIT(&f.all);
    for (uint32_t place = 1; place <= count; place++)
        fold_one(&f, place);
    list_removed(&f, count, arena);
    finish(&f);
}
