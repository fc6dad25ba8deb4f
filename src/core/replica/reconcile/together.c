/* SPDX-License-Identifier: MIT
 *
 * together.c: AP10 of replay.h where changes come one by one, with a vector clock.
 *
 * A change in a set counts as a change of the contents of the set's directory or database. So the
 * set has versions as a file has (versions.h), and a branch of a directory is a copy of all below
 * it. Companions are the files that the copy does not cover: a database's journals, and git's
 * index with its lock. The author names them, and they are put where its version of the set is.
 */
#include "core/base/bytes.h"
#include "core/fs/db_files.h"
#include "core/replica/reconcile/moves.h"

/* Traces store a place in this list. */
static const enum db_file journals[] = {DB_WAL, DB_JOURNAL, DB_SHM};
static const char *const index_names[] = {"index", "index.lock"};

#define ENDS (sizeof journals / sizeof *journals)

uint64_t together_part(struct stamp fork)
{
    return TRACE_COPY | (checksum64(&fork.time, sizeof fork.time, fork.node) & TRACE_HASH);
}

bool together_is_index(struct bytes name)
{
    return same_bytes(name, bytes_from(index_names[0]));
}

bool set_is_volatile(struct bytes set_name, struct bytes name)
{
    return same_bytes(set_name, bytes_from(".git")) &&
           (together_is_index(name) || same_bytes(name, bytes_from(index_names[1])));
}

struct bytes set_companion(struct arena *arena, const struct apart_change *change, uint32_t which)
{
    if (!change->set_file)
        return set_is_volatile(change->set_name, bytes_from(index_names[which]))
                   ? bytes_from(index_names[which])
                   : (struct bytes){0};
    return db_name(arena, change->set_name, journals[which]);
}

static bool names_by_second(const struct fs_op *op)
{
    return op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_SETXATTR ||
           op->code == FS_REMOVEXATTR || op->code == FS_LINK;
}

bool together_is_minor(const struct apart_change *change)
{
    const struct fs_op *op = &change->op;
    bool first = op->ino == change->set && set_is_volatile(change->set_name, op->name);
    bool second = op->ino2 == change->set && set_is_volatile(change->set_name, op->name2);
    return !change->set_file &&
           (names_by_second(op) ? second : first && (op->code != FS_RENAME || second));
}

/* --- companions --- */

/* It belongs to r->set, also while another side's journal has its name. */
static void note_journal(struct replay *r, uint64_t ino, struct bytes name)
{
    struct trace trace = trace_here(r);
    trace.ino = ino;
    for (size_t i = 0; i < ENDS; i++)
        if (journals[i] == db_file_of(name))
            trace_put(r->ws, r->set, TRACE_JOURNAL + i, &trace);
    trace.ino = r->set;
    trace_put(r->ws, ino, TRACE_JOURNAL_OF, &trace);
}

/* As the conflict copy of another journal it may have that very name already. It must stop
 * contending then, or it would take the other journal's name when that is removed. */
static enum err put_journal(struct replay *r, struct link *to)
{
    struct link has, wants;
    enum err err = contest_place(r, to->ino, &has, &wants);
    if (err == OK && has.ino && same_place(&has, to) && !same_place(&wants, to))
        err = contest_leave(r, to->ino, NULL);
    return err == OK ? version_put(r, to) : err;
}

static enum err put_companion(struct replay *r, struct link *to)
{
    if (!r->change->set_file)
        return version_put(r, to);
    note_journal(r, to->ino, to->name);
    return put_journal(r, to);
}

/* 0: the database has none with this end. One that is hidden counts as none. */
static enum err find_journal(struct replay *r, const struct link *database, size_t end,
                             uint64_t *ino)
{
    struct bytes name = db_name(&r->ws->arena, database->name, journals[end]);
    struct trace own, owner = {0};
    enum err err = trace_get(r->ws, database->ino, TRACE_JOURNAL + end, &own);
    struct inode inode = {0};
    if (err == OK && own.ino)
        err = get_inode(r, own.ino, &inode);
    if (err == OK && inode.nlink)
        err = trace_get(r->ws, own.ino, TRACE_JOURNAL_OF, &owner);
    *ino = err == OK && owner.ino == database->ino ? own.ino : 0;
    if ((err != OK && err != ERR_STALE) || *ino || name.len > FS_NAME_MAX)
        return err == ERR_STALE ? OK : err;
    err = look_up(r, database->dir, name, ino);
    if (err == OK && *ino)
        err = trace_get(r->ws, *ino, TRACE_JOURNAL_OF, &owner);
    if (trace_is(&owner) && owner.ino != database->ino)
        *ino = 0;
    return err;
}

enum err together_follow(struct replay *r, const struct link *from, const struct link *to)
{
    enum err err = OK;
    for (size_t i = 0; err == OK && (r->change->past || r->apart->sets) && i < ENDS; i++) {
        struct link at = {from->dir, db_name(&r->ws->arena, from->name, journals[i]), 0};
        struct link journal = {to->dir, db_name(&r->ws->arena, to->name, journals[i]), 0};
        if (journal.name.len <= FS_NAME_MAX)
            err = find_journal(r, from, i, &journal.ino);
        at.ino = journal.ino;
        if (err == OK && journal.ino) /* on an offline volume no trace may say where it is */
            err = r->change->past ? put_journal(r, &journal) : move_put(r, &at, &journal);
    }
    return err;
}

/* Where the author's database is, with this end to its name. */
static enum err beside_database(struct replay *r, struct bytes name, struct link *out)
{
    const struct apart_change *change = r->change;
    struct whereabouts at;
    enum err err =
        version_locate(r, &(struct link){change->set_dir, change->set_name, r->set}, &at);
    if (err == OK)
        *out =
            (struct link){at.link.dir, db_name(&r->ws->arena, at.link.name, db_file_of(name)), 0};
    return err;
}

/* The author's lock on git's index goes with its version of the set. */
static enum err drop_lock(struct replay *r, uint64_t ino)
{
    struct trace place;
    struct whereabouts at = {.where = WHERE_GONE};
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK && trace_is(&place))
        err = locate(r, &(struct link){place.dir, place.name, ino}, &at);
    if (err != OK || at.where != WHERE_HERE)
        return err;
    return act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
}

/* `branch`: of the set, if this change has made it. */
static enum err bring_companion(struct replay *r, uint32_t which, const struct trace *branch)
{
    const struct apart_change *change = r->change;
    uint64_t named = change->versions->companions[which];
    struct link to = {r->set, set_companion(&r->ws->arena, change, which), named};
    struct trace origin;
    struct inode inode = {0};
    enum err err = version_route(r, &to.ino);
    uint64_t ino = to.ino;
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_ORIGIN, &origin);

    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK)
        return err == ERR_STALE ? OK : err;
    if (branch && !same_stamp(origin.other, r->apart->cause))
        return version_ask(r, &(struct apart_task){.kind = TASK_BRANCH,
                                                   .source = ino,
                                                   .rival = {branch->dir, branch->fate}});
    if (inode.nlink > 0)
        return OK;
    if (branch && !change->set_file && which == 1)
        err = drop_lock(r, named);
    if (err == OK && change->set_file)
        err = beside_database(r, to.name, &to);
    to.ino = ino;
    if (err == OK)
        err = version_reroute(r, named, ino);
    return err == OK ? put_companion(r, &to) : err;
}

/* --- the set --- */

static enum err map_inode(struct replay *r, const struct trace *origin, uint64_t *ino)
{
    const struct apart_known *known = known_of(r, *ino);
    uint64_t original = known && known->original ? known->original : *ino;
    struct trace copy = {0};
    if (!*ino || *ino == r->change->set) {
        *ino = *ino ? r->set : 0;
        return OK;
    }
    enum err err = resolve(r, &original);
    if (err == OK && trace_is(origin))
        err = trace_get(r->ws, original, together_part(origin->other), &copy);
    *ino = trace_is(&copy) ? copy.ino : trace_is(origin) ? *ino : original;
    return err;
}

static enum err map_change(struct replay *r, const struct trace *origin,
                           struct apart_change *change)
{
    uint64_t *const inos[] = {&change->op.ino, &change->op.ino2, &change->subject,
                              &change->replaced};
    enum err err = OK;
    for (size_t i = 0; err == OK && i < sizeof inos / sizeof *inos; i++)
        err = map_inode(r, origin, inos[i]);
    return err;
}

/* A branch is made without a name, so with no count of its subdirectories. */
static enum err count_subdirectories(struct replay *r, const struct trace *origin)
{
    struct inode inode = {0};
    enum err err = get_inode(r, r->set, &inode);
    if (err == OK && inode_is_dir(&inode)) {
        inode.nlink += (uint32_t)origin->dir;
        inode_put(&r->call, &inode);
    }
    return err;
}

/* The change counts: the author's version is made whole, and is the later one now. */
static enum err take_set(struct replay *r, const struct trace *origin)
{
    const struct apart_change *change = r->change;
    bool fresh = same_stamp(origin->other, r->apart->cause);
    struct trace branch = {0};
    enum err err = version_prepare(r, &r->set, false);
    if (err == OK && fresh)
        err = count_subdirectories(r, origin);
    if (err == OK && fresh)
        err = trace_get(r->ws, origin->ino, TRACE_BRANCH | r->set, &branch);
    for (uint32_t i = 0; err == OK && i < APART_COMPANIONS; i++)
        if (change->versions->companions[i])
            err = bring_companion(r, i, fresh ? &branch : NULL);
    if (err == OK && change->set_file)
        err = version_reroute(r, change->set, r->set);
    if (err == OK && !(change->op.code == FS_WRITE && change->op.ino == change->set))
        err = version_note_contents(r, r->set, false);
    return err == OK ? contest_renew(r, r->set) : err;
}

/* Who only reads a database makes and removes empty journals. */
static bool counts(const struct apart_change *change)
{
    const struct fs_op *op = &change->op;
    if (!change->set_file)
        return !together_is_minor(change);
    return op->code == FS_WRITE && db_file_of(op->name2) != DB_SHM &&
           (op->ino == change->set || change->contents->size);
}

enum err together_enter(struct replay *r, struct apart_change *change)
{
    struct trace origin, contents;
    struct link link;
    r->set = change->set;
    enum err err = version_route(r, &r->set);
    if (err == OK)
        err = trace_get(r->ws, r->set, TRACE_ORIGIN, &origin);
    if (err == OK && counts(change))
        err = take_set(r, &origin);
    if (err == OK)
        err = get_contents(r, r->set, &contents);
    if (err != OK)
        return err;
    r->set_touched = !seen(r, &contents);
    if (!change->set_file)
        return r->set == change->set ? OK : map_change(r, &origin, change);
    if (change->op.code != FS_MKNOD)
        return OK;
    err = beside_database(r, change->op.name, &link);
    if (err != OK)
        return err;
    change->op.ino = link.dir;
    change->op.name = link.name;
    return OK;
}

enum err together_leave(struct replay *r)
{
    const struct apart_change *change = r->change;
    uint64_t ino = change->op.code == FS_MKNOD ? change->op.new_ino : r->wrote;
    struct link to;
    if (!change->set_file || !ino || ino == r->set || r->set_touched)
        return OK;
    note_journal(r, ino, change->op.code == FS_MKNOD ? change->op.name : change->op.name2);
    if (change->op.code != FS_WRITE)
        return OK;
    enum err err = beside_database(r, change->op.name2, &to);
    to.ino = ino;
    return err == OK ? put_journal(r, &to) : err;
}
