/* SPDX-License-Identifier: MIT
 *
 * late.c: AP9: changes of a machine that was away for too long.
 *
 * Its room is a directory in the volume's root, made for each return. What it has changed of the
 * tree has a counterpart there, in directories as in the tree; what it has made is there itself.
 * The traces BESIDE say which: they lead from an inode to what is in its place in the room.
 */
#include <stdio.h>

#include "core/replica/reconcile/private.h"

#define LISTED       256u
#define NUMBERS      (UINT64_C(1) << 29) /* of a machine; the first machine has the second lot */
#define TRIED_ATMOST 64u

static void stands_here(struct replay *r, uint64_t ino, uint64_t there)
{
    struct trace beside = {
        .when = r->change->when, .order = r->apart->order, .ino = there, .other = r->apart->cause};
    trace_put(r->ws, ino, beside_part(r), &beside);
}

/* 0: nothing does, or people have removed it. */
static enum err find_here(struct replay *r, uint64_t ino, uint64_t *there)
{
    struct trace beside = {0};
    struct inode inode;
    enum err err = resolve(r, &ino);
    if (err == OK)
        err = get_beside(r, ino, &beside);
    *there = beside.ino;
    if (err != OK || !beside.ino)
        return err;
    err = get_inode(r, beside.ino, &inode);
    if (err == ERR_STALE || (err == OK && inode.nlink == 0))
        *there = 0;
    return err == ERR_STALE ? OK : err;
}

/* AP10: what the author has made and the volume never had, its programs know by that number. What
 * the volume has stays itself, whichever machine has given it its number. */
static enum err adopt_number(struct replay *r, uint64_t ino, uint64_t there)
{
    struct inode inode;
    enum err err = ino >= APART_INO ? get_inode(r, ino, &inode) : OK;
    if (err != ERR_STALE)
        return err;
    stand_for(r, ino, there);
    stands_here(r, there, there);
    return OK;
}

/* --- directories --- */

/* A number that no machine gives. */
static enum err free_number(struct replay *r, uint64_t of, uint64_t *ino)
{
    const uint64_t from[] = {of, r->apart->order, r->change->when.node};
    uint64_t hash = checksum64(from, sizeof from, 0);
    for (uint32_t i = 0; i < TRIED_ATMOST; i++) {
        struct inode inode;
        *ino = APART_INO | (hash + i) % NUMBERS;
        enum err err = get_inode(r, *ino, &inode);
        if (err != OK)
            return err == ERR_STALE ? OK : err;
    }
    return ERR_LIMIT;
}

static enum err name_of_dir(struct replay *r, const struct inode *dir, struct bytes *name)
{
    struct fs_op op = {.code = FS_READDIR, .ino = dir->parent, .length = LISTED};
    for (bool end = false; !end;) {
        enum err err = act_quietly(r, &op);
        if (err != OK)
            return err;
        for (uint32_t i = 0; i < r->result.entry_count; i++) {
            const struct fs_entry *entry = &r->result.entries[i];
            op.offset = entry->cookie;
            *name = entry->name;
            if (entry->attr.ino == dir->ino && !name_is_dot(*name) && !name_is_up(*name))
                return OK;
        }
        end = r->result.end || !r->result.entry_count;
    }
    return ERR_CORRUPT;
}

/* With the rights of the one in the tree, if that is there. */
enum err make_room(struct replay *r, uint64_t of, struct link *link)
{
    struct inode like;
    enum err err = free_number(r, of, &link->ino);
    struct fs_op make = {
        .code = FS_MKDIR, .ino = link->dir, .name = link->name, .mode = 0700, .new_ino = link->ino};
    if (err == OK)
        err = act(r, &make);
    if (err == OK)
        err = get_inode(r, of, &like);
    if (err != OK)
        return err == ERR_STALE ? OK : err;
    uint32_t mode = like.mode & 0777;
    if (!inode_is_dir(&like)) /* who may read the file may go there */
        mode |= mode >> 2 & 0111;
    struct fs_op own = {.code = FS_SETATTR,
                        .ino = link->ino,
                        .set = FS_SET_MODE | FS_SET_UID | FS_SET_GID,
                        .attr = {.mode = mode, .uid = like.uid, .gid = like.gid}};
    return act_quietly(r, &own);
}

static enum err enter_room(struct replay *r, uint64_t *dir);

/* Where the counterpart of a directory belongs. */
static enum err place_in_room(struct replay *r, uint64_t of, struct link *link)
{
    struct inode inode;
    enum err err = get_inode(r, of, &inode);
    bool there = err == OK && inode_is_dir(&inode) && inode.nlink > 0;
    if (err != OK && err != ERR_STALE)
        return err;
    if (there && r->levels < LEVELS_MOST) {
        err = name_of_dir(r, &inode, &link->name);
        link->dir = inode.parent;
    } else { /* others have removed it, and nobody knows where it was; or AP11 */
        char *name = arena_alloc(&r->ws->arena, 32);
        snprintf(name, 32, "directory-%llu", (unsigned long long)of);
        link->name = bytes_from(name);
        link->dir = FS_ROOT_INO;
        err = OK;
    }
    r->levels++;
    if (err == OK)
        err = enter_room(r, &link->dir);
    r->levels--;
    return err;
}

/* What a transaction that is undone has found in the room of an earlier one goes to the same place
 * in its own. TRACE_BESIDE of no machine says whose counterpart a directory is. */
static enum err leave_other_room(struct replay *r, uint64_t *dir)
{
    struct trace of = {0};
    enum err err = r->apart->cause.time ? trace_get(r->ws, *dir, TRACE_BESIDE, &of) : OK;
    if (trace_is(&of))
        *dir = of.ino;
    return err;
}

static void note_counterpart(struct replay *r, uint64_t dir, uint64_t room)
{
    struct trace of = {
        .when = r->change->when, .order = r->apart->order, .ino = dir, .other = r->apart->cause};
    if (r->apart->cause.time)
        trace_put(r->ws, room, TRACE_BESIDE, &of);
}

/* The counterpart of a directory, made when it is needed. */
static enum err enter_room(struct replay *r, uint64_t *dir)
{
    struct link link = {FS_ROOT_INO, bytes_from("found"), 0};
    uint64_t there = 0;
    enum err err = leave_other_room(r, dir);
    bool first = *dir == FS_ROOT_INO;
    if (err == OK)
        err = resolve(r, dir);
    if (err == OK && r->aside && (*dir == r->set || r->change->set_file))
        return open_set(r, r->set, dir);
    if (err == OK)
        err = find_here(r, *dir, &link.ino);
    if (err == OK && !link.ino && !first)
        err = place_in_room(r, *dir, &link);
    if (err == OK && !link.ino)
        err = look_up(r, link.dir, link.name, &there);
    if (err == OK && !link.ino && (first || there))
        err = free_name_beside(r, &link, r->change->when);
    if (err == OK && !link.ino) {
        err = make_room(r, *dir, &link);
        stands_here(r, *dir, link.ino);
        note_counterpart(r, *dir, link.ino);
        if (first)
            r->room = link;
    }
    *dir = link.ino;
    return err;
}

static void tell_room(struct replay *r)
{
    if (!r->room.ino || r->out->fate == APART_WHOLE)
        return;
    tell_beside(r, &r->room, STAMP_ZERO);
    r->out->fate = r->aside ? APART_BESIDE : APART_ASIDE;
}

/* --- files --- */

static enum err make_file(struct replay *r, uint64_t ino, struct link *link)
{
    struct inode inode;
    uint64_t there;
    enum err err = look_up(r, link->dir, link->name, &there);
    if (err == OK && there)
        err = free_name_beside(r, link, r->change->when);
    if (err == OK && r->change->aside) /* there are many, and the change has two numbers */
        err = free_number(r, ino, &r->spare);
    if (err == OK)
        err = resolve(r, &ino);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != ERR_STALE)
        return err == OK ? make_like(r, ino, link, r->change->when) : err;
    link->ino = r->spare++;
    uint32_t mode = r->change->after.mode & 0777;
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = link->dir,
                       .name = link->name,
                       .mode = FS_REG | (mode ? mode : 0600),
                       .new_ino = link->ino};
    return act(r, &op);
}

/* As its author called it, or else as it was called last. */
static enum err name_of_file(struct replay *r, uint64_t ino, struct link *link)
{
    struct trace place = {0};
    *link = (struct link){r->change->op.ino2, r->change->op.name2, 0};
    enum err err =
        link->name.len || r->change->nameless ? OK : trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (place.name.len)
        *link = (struct link){place.dir, place.name, 0};
    if (!link->name.len)
        *link = (struct link){FS_ROOT_INO, bytes_from("file"), 0};
    return err;
}

enum err late_contents(struct replay *r)
{
    const struct fs_op *op = &r->change->op;
    struct link link;
    uint64_t there = 0, ino = op->ino;
    enum err err = find_here(r, ino, &there);
    if (err == OK && there)
        return write_own(r, there);
    if (err == OK && !r->change->contents->whole) {
        tell_fate(r, APART_WHOLE, STAMP_ZERO);
        return OK;
    }
    if (err == OK)
        err = name_of_file(r, ino, &link);
    if (err == OK)
        err = enter_room(r, &link.dir);
    if (err == OK)
        err = make_file(r, ino, &link);
    if (err == OK)
        err = resolve(r, &ino);
    if (err != OK)
        return err;
    stands_here(r, ino, link.ino);
    if (ino == op->ino && r->aside)
        err = adopt_number(r, ino, link.ino);
    if (err == OK)
        err = write_contents(r, link.ino, r->change->contents);
    tell_room(r);
    return err;
}

/* --- everything else --- */

/* AP10: of a set that lies beside; the change has the number that it has for its author. */
static enum err make_aside(struct replay *r)
{
    struct fs_op op = r->change->op;
    const struct apart_rights *rights = &r->change->after;
    uint64_t ino = op.new_ino, there = 0;
    enum err err = find_here(r, ino, &there);
    if (err != OK || there)
        return err;
    err = enter_room(r, &op.ino);
    if (err == OK)
        err = free_number(r, ino, &op.new_ino);
    if (err == OK)
        err = act(r, &op);
    struct fs_op own = {
        .code = FS_SETATTR,
        .ino = op.new_ino,
        .set = FS_SET_UID | FS_SET_GID | (op.code == FS_SYMLINK ? 0 : FS_SET_MODE),
        .attr = {.mode = rights->mode & 0777, .uid = rights->uid, .gid = rights->gid}};
    if (err == OK)
        err = act_quietly(r, &own);
    if (err == OK)
        err = resolve(r, &ino);
    if (err != OK)
        return err;
    stands_here(r, ino, op.new_ino);
    tell_room(r);
    return adopt_number(r, ino, op.new_ino);
}

static enum err late_make(struct replay *r, struct apart_change *change)
{
    uint64_t made = change->op.new_ino;
    enum err err = enter_room(r, &change->op.ino);
    if (err == OK)
        err = replay_make(r);
    if (err == OK)
        err = resolve(r, &made); /* it may have become one with what is there */
    if (err != OK)
        return err;
    stands_here(r, made, made);
    tell_room(r);
    return OK;
}

/* What is in the room moves, and goes, as its author had it. */
static enum err late_names(struct replay *r, struct apart_change *change)
{
    struct trace place;
    enum err err = trace_get(r->ws, change->subject, TRACE_PLACE, &place);
    if (err != OK)
        return err;
    change->op.ino = place.dir;
    change->op.name = place.name;
    /* Directories lie in the room as others have put them: `rm -r` would take what its author has
     * elsewhere. */
    change->tree &= r->aside;
    if (change->op.code != FS_RENAME)
        return replay_remove(r);
    err = enter_room(r, &change->op.ino2);
    if (err == OK && change->replaced)
        err = find_here(r, change->replaced, &change->replaced);
    return err == OK ? replay_rename(r) : err;
}

static enum err late_link(struct replay *r, struct apart_change *change)
{
    change->op.ino = change->subject;
    enum err err = enter_room(r, &change->op.ino2);
    return err == OK ? replay_link(r) : err;
}

enum err replay_late(struct replay *r)
{
    struct apart_change change = *r->change;
    enum fs_code code = change.op.code;
    bool makes = code == FS_MKNOD || code == FS_MKDIR || code == FS_SYMLINK;
    bool attributes = code == FS_SETATTR || code == FS_SETXATTR || code == FS_REMOVEXATTR;
    uint64_t there = 0;
    if (change.aside && makes)
        return make_aside(r);
    r->change = &change;
    if (makes) {
        bool made = false;
        enum err err = was_made(r, &made);
        return err != OK || made ? err : late_make(r, &change);
    }
    enum err err = find_here(r, attributes ? change.op.ino : change.subject, &there);
    if (err != OK)
        return err;
    if (!there) {
        tell_fate(r, APART_LATE, STAMP_ZERO);
        return OK;
    }
    change.subject = there;
    if (!attributes)
        return code == FS_LINK ? late_link(r, &change) : late_names(r, &change);
    change.op.ino = there;
    return code == FS_SETATTR ? replay_setattr(r) : replay_xattr(r);
}
