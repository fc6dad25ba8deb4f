/* SPDX-License-Identifier: MIT
 *
 * sets.c: AP10: files that belong together: a directory and all below it, or a database with what
 * lies beside it. Its author's machine says what a change belongs to (client/offline/apart_sets.c).
 *
 * The set's trace of a machine says that the machine's version lies beside, and whether all of it
 * is there. From then on whatever the machine changes in the set goes there, as in late.c.
 */
#include "core/replica/reconcile/sets.h"

#include "core/fs/db_files.h"
#include "core/replica/reconcile/repository.h"
#include "core/replica/reconcile/versions.h"

#define LISTED 4096u
#define LOOKED 20000u /* in a larger one somebody is taken to have changed something */

enum { WHOLE, COMING }; /* trace.fate */

/* --- has anybody else changed it? --- */

static enum err is_changed(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace contents, place;
    enum err err = get_contents(r, ino, &contents);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    *yes |= err == OK && (!seen(r, &contents) || !seen(r, &place));
    return err;
}

/* The trace of a move has the name that it led to. */
static bool was_volatile(const struct replay *r, uint64_t dir, const struct trace *left)
{
    return dir == r->set && left->dir == dir && set_is_volatile(r->change->set_name, left->name);
}

static enum err has_lost(struct replay *r, uint64_t dir, bool *yes)
{
    struct trace_list left;
    enum err err = trace_each(r->ws, dir, TRACE_LEFT, &left);
    for (uint32_t i = 0; err == OK && i < left.count; i++)
        *yes |= !seen(r, &left.traces[i]) && !was_volatile(r, dir, &left.traces[i]);
    return err;
}

/* What is needed is looked for in all directories of a level before any of it is fetched: else each
 * of them would have all begin anew. */
static void note_need(enum err *err, bool *needs)
{
    *needs |= *err == ERR_NEED;
    if (*err == ERR_NEED)
        *err = OK;
}

static enum err look_below(struct replay *r, uint64_t dir, uint32_t *looked, bool *yes)
{
    struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = LISTED};
    bool needs = false;
    if (r->levels >= LEVELS_MOST)
        return OK;
    enum err err = has_lost(r, dir, yes);
    note_need(&err, &needs);
    for (bool end = false; err == OK && !end && !*yes;) {
        err = act_quietly(r, &op);
        struct fs_result list = r->result;
        if (err != OK)
            break;
        for (uint32_t i = 0; i < list.entry_count; i++)
            want_entry(r, list.entries[i].attr.ino);
        for (uint32_t i = 0; err == OK && i < list.entry_count && !*yes; i++) {
            const struct fs_entry *entry = &list.entries[i];
            op.offset = entry->cookie;
            if (name_is_dot(entry->name) || name_is_up(entry->name) ||
                (dir == r->set && set_is_volatile(r->change->set_name, entry->name)))
                continue;
            *yes = ++*looked > LOOKED;
            err = is_changed(r, entry->attr.ino, yes);
            note_need(&err, &needs);
            r->levels++;
            if (err == OK && !*yes && (entry->attr.mode & FS_TYPE) == FS_DIR)
                err = look_below(r, entry->attr.ino, looked, yes);
            r->levels--;
            note_need(&err, &needs);
        }
        end = list.end || !list.entry_count;
    }
    note_need(&err, &needs);
    return err == OK && needs ? ERR_NEED : err;
}

static enum err look_for(struct replay *r, const struct link *link, enum db_file file,
                         uint64_t *ino)
{
    struct bytes name = db_name(&r->ws->arena, link->name, file);
    *ino = 0;
    enum err err = name.len > FS_NAME_MAX ? OK : look_up(r, link->dir, name, ino);
    return err == ERR_STALE ? OK : err;
}

static void want_beside(struct replay *r, const struct link *link)
{
    for (enum db_file i = DB_MAIN; i < DB_SHM; i++)
        place_want(&r->call, link->dir, db_name(&r->ws->arena, link->name, i));
}

/* Of a database: `link` is its file. */
static enum err look_beside(struct replay *r, const struct link *link, enum db_file first,
                            bool *yes)
{
    enum err err = OK;
    want_beside(r, link);
    for (enum db_file i = first; err == OK && i < DB_SHM; i++) {
        uint64_t ino;
        err = look_for(r, link, i, &ino);
        if (err == OK && ino)
            err = is_changed(r, ino, yes);
    }
    return err;
}

enum err has_journal(struct replay *r, const struct link *link, bool *yes)
{
    enum err err = OK;
    *yes = false;
    for (enum db_file i = DB_JOURNAL; err == OK && i < DB_SHM; i++) {
        uint64_t ino;
        err = look_for(r, link, i, &ino);
        *yes |= err == OK && ino;
    }
    return err;
}

/* An idle connection in WAL mode trusts its page cache, and would overwrite these commits. */
static enum err is_open_elsewhere(struct replay *r, const struct link *database, bool *yes)
{
    const struct apart *apart = r->apart;
    uint64_t log = 0;
    bool locked = apart->is_locked && apart->is_locked(apart->ctx, database->ino);
    enum err err = locked ? look_for(r, database, DB_WAL, &log) : OK;
    *yes |= log != 0;
    return err;
}

static enum err is_touched(struct replay *r, uint64_t set, bool *yes)
{
    struct inode inode;
    struct whereabouts at;
    uint32_t looked = 0;
    *yes = false;
    enum err err = get_inode(r, set, &inode);
    if (err == ERR_STALE && !r->change->set_file)
        return OK; /* its author is making it */
    if (err == OK && inode.nlink == 0) {
        *yes = true; /* somebody has removed it */
        return OK;
    }
    if (err == OK && inode_is_dir(&inode))
        return look_below(r, set, &looked, yes);
    /* A database that its author is making may meet another one of that name. */
    const struct fs_op *op = &r->change->op;
    struct link link = {r->change->set_dir, r->change->set_name, set};
    if (op->code == FS_RENAME && r->change->subject == r->change->set)
        link = (struct link){op->ino, op->name, set};
    if (err == OK || err == ERR_STALE)
        err = locate(r, &link, &at);
    if (err == OK)
        err = is_open_elsewhere(r, &at.link, yes);
    return err == OK ? look_beside(r, &at.link, DB_MAIN, yes) : err;
}

/* --- where its author's version is --- */

static uint64_t part_of(const struct replay *r)
{
    return TRACE_SET | r->change->when.node;
}

static void note_set(struct replay *r, uint64_t set, uint64_t room, uint32_t how)
{
    struct trace trace = {.when = r->change->when,
                          .order = r->apart->order,
                          .ino = room,
                          .fate = how,
                          .other = r->apart->cause};
    trace_put(r->ws, set, part_of(r), &trace);
}

/* A directory of its own: beside the set, and called like it. */
enum err open_set(struct replay *r, uint64_t set, uint64_t *room)
{
    struct trace trace;
    struct link link = {r->change->set_dir, r->change->set_name, 0};
    enum err err = trace_get(r->ws, set, part_of(r), &trace);
    *room = trace.ino;
    if (err != OK || (trace_is(&trace) && !saw_cause(r, &trace)))
        return err;
    err = enter(r, &link.dir);
    if (err == OK)
        err = free_name_beside(r, &link, r->change->when);
    if (err == OK)
        err = make_room(r, set, &link);
    if (err != OK)
        return err;
    note_set(r, set, link.ino, COMING);
    r->room = link;
    *room = link.ino;
    return OK;
}

/* It was looked at in this batch: programs change several sets in turn. */
static bool is_untouched(const struct replay *r, uint64_t set)
{
    const uint64_t *sets = r->apart->untouched;
    for (uint32_t i = 0; sets && i < APART_SETS; i++)
        if (sets[i] == set)
            return true;
    return false;
}

static void note_untouched(const struct replay *r, uint64_t set)
{
    uint64_t *sets = r->apart->untouched;
    if (!sets)
        return;
    memmove(sets + 1, sets, (APART_SETS - 1) * sizeof *sets);
    sets[0] = set;
}

/* A set that its author has made becomes an alias of its copy, but keeps the trace. */
static enum err get_set(struct replay *r, uint64_t *set, struct trace *trace)
{
    enum err err = trace_get(r->ws, *set, part_of(r), trace);
    if (err != OK || !saw_cause(r, trace))
        return err;
    err = resolve(r, set);
    return err == OK ? trace_get(r->ws, *set, part_of(r), trace) : err;
}

static bool removes_set(const struct apart_change *change)
{
    return change->op.code == FS_RMDIR && change->subject == change->set;
}

enum err replay_in_set(struct replay *r, bool *asked)
{
    uint64_t set = r->change->set;
    struct trace trace;
    bool touched = false;
    *asked = false;
    enum err err = get_set(r, &set, &trace);
    if (err != OK)
        return err;
    bool there = trace_is(&trace) && !saw_cause(r, &trace);
    if (there && r->change->last && trace.fate == COMING)
        note_set(r, set, trace.ino, WHOLE);
    if (!there && removes_set(r->change))
        return OK; /* its author has no version of it: set_is_kept */
    r->set = set;
    r->aside = there || r->change->aside;
    if (!r->aside && is_untouched(r, set))
        return OK;
    if (!r->aside)
        err = is_touched(r, set, &touched);
    if (err == OK && !r->aside && !touched)
        note_untouched(r, set);
    *asked = err == OK && !r->change->aside && (touched || (there && trace.fate == COMING));
    if (*asked) /* a mere `git status` gives way */
        tell_fate(r, touched && together_is_minor(r->change) ? APART_NOTHING : APART_SET,
                  STAMP_ZERO);
    return err;
}

/* --- sets that the author could not name: sets.h --- */

static bool is_unnamed(const struct replay *r)
{
    return r->apart->sets && keeps_versions(r) && (!r->change->set || removes_set(r->change)) &&
           !MUTANT(apart_mixes_sets);
}

/* An earlier round may have ended within a transaction, whose journal has gone since. */
enum err set_recall(struct replay *r, struct apart_change *change)
{
    const struct fs_op *op = &change->op;
    uint64_t set = op->ino;
    struct trace trace;
    if (!is_unnamed(r) || op->code != FS_WRITE || change->nameless || !op->name2.len)
        return OK;
    enum err err = get_set(r, &set, &trace);
    if (err != OK || !trace_is(&trace) || saw_cause(r, &trace))
        return err;
    change->set = op->ino;
    change->set_dir = op->ino2;
    change->set_name = op->name2;
    change->set_file = true;
    return OK;
}

/* Is it a file whose journal others have changed? *at: where it is now. */
static enum err has_changed_journal(struct replay *r, const struct link *link,
                                    struct whereabouts *at, bool *yes)
{
    struct inode inode;
    *yes = false;
    want_beside(r, link);
    enum err err = get_inode(r, link->ino, &inode);
    if (err != OK || !inode_is_file(&inode))
        return err == ERR_STALE ? OK : err;
    err = locate(r, link, at);
    return err == OK && at->where == WHERE_HERE ? look_beside(r, &at->link, DB_JOURNAL, yes) : err;
}

enum err set_ask_for_database(struct replay *r, bool *asked)
{
    const struct fs_op *op = &r->change->op;
    struct whereabouts at;
    *asked = false;
    if (!is_unnamed(r) || op->code != FS_WRITE || r->change->nameless || !op->name2.len)
        return OK;
    enum err err = has_changed_journal(r, &(struct link){op->ino2, op->name2, op->ino}, &at, asked);
    if (err == OK && *asked)
        tell_fate(r, APART_SET, STAMP_ZERO);
    return err;
}

enum err set_rename(struct replay *r)
{
    const struct link link = {r->change->op.ino, r->change->op.name, r->change->subject};
    struct whereabouts from, to;
    bool follows = false;
    enum err err = is_unnamed(r) ? has_changed_journal(r, &link, &from, &follows) : OK;
    if (err == OK)
        err = replay_rename(r);
    if (err != OK || !follows)
        return err;
    err = locate(r, &from.link, &to);
    if (err != OK || to.where != WHERE_HERE || same_place(&from.link, &to.link))
        return err;
    return together_follow(r, &from.link, &to.link);
}

static struct link database_of(const struct link *link)
{
    struct bytes name = db_main_name(link->name);
    return (struct link){link->dir, name, 0};
}

static enum err is_database_kept(struct replay *r, const struct link *link, bool *yes)
{
    struct link database = database_of(link);
    if (database.name.len == link->name.len)
        return look_beside(r, &database, DB_JOURNAL, yes);
    enum err err = look_for(r, &database, DB_MAIN, &database.ino);
    return err == OK && database.ino ? look_beside(r, &database, DB_MAIN, yes) : err;
}

static struct object_key key_of_mark(const struct replay *r, uint64_t dir)
{
    return (struct object_key){OBJECT_XATTR, dir,
                               name_hash(r->apart->volume, bytes_from("user.pactfs.together"))};
}

static enum err is_repository(struct replay *r, uint64_t dir, bool *yes)
{
    uint64_t ino = dir;
    enum err err = OK;
    for (uint32_t i = 0; err == OK && ino && i < REPOSITORY_NAMES; i++)
        err = look_up(r, dir, repository_name(i), &ino);
    *yes = err == OK && ino;
    return err;
}

/* As client/offline/apart_sets.c decides it. */
static enum err is_set(struct replay *r, const struct inode *dir, bool *yes)
{
    struct object_version mark = {0};
    uint64_t git = 0;
    set_want(r, &(struct link){.ino = dir->ino}, true);
    enum err err = look_up(r, dir->parent, bytes_from(".git"), &git);
    if (err == OK)
        err = ws_get(r->ws, key_of_mark(r, dir->ino), &mark);
    *yes = git == dir->ino || mark.present;
    return err == OK && !*yes ? is_repository(r, dir->ino, yes) : err;
}

/* A large set is removed in many changes: the answer is remembered, whichever it is. */
static enum err is_directory_kept(struct replay *r, const struct inode *dir, bool *yes)
{
    struct trace spared;
    uint32_t looked = 0;
    bool set = false;
    enum err err = dir->nlink && !is_untouched(r, dir->ino) ? is_set(r, dir, &set) : OK;
    if (err != OK || !set)
        return err;
    err = trace_get(r->ws, dir->ino, TRACE_SPARED, &spared);
    *yes = err == OK && !saw_cause(r, &spared);
    if (err != OK || *yes)
        return err;
    err = look_below(r, dir->ino, &looked, yes);
    spared = trace_here(r);
    if (err == OK && *yes)
        trace_put(r->ws, dir->ino, TRACE_SPARED, &spared);
    else if (err == OK)
        note_untouched(r, dir->ino);
    return err;
}

void set_want(struct replay *r, const struct link *link, bool is_dir)
{
    const struct link database = database_of(link);
    if (!is_unnamed(r))
        return;
    if (!is_dir) {
        want_beside(r, &database);
        return;
    }
    ws_want(r->ws, key_of_mark(r, link->ino));
    place_want(&r->call, link->ino, repository_name(0));
}

enum err set_is_kept(struct replay *r, const struct link *link, bool *yes)
{
    struct inode inode;
    *yes = false;
    if (!is_unnamed(r))
        return OK;
    enum err err = get_inode(r, link->ino, &inode);
    if (err == OK && inode_is_dir(&inode))
        return is_directory_kept(r, &inode, yes);
    return err == OK && inode_is_file(&inode) ? is_database_kept(r, link, yes) : err;
}

enum err set_is_kept_above(struct replay *r, uint64_t dir, bool *yes)
{
    enum err err = OK;
    *yes = false;
    if (!is_unnamed(r))
        return OK;
    for (uint32_t i = 0; err == OK && !*yes && dir != FS_ROOT_INO && i < LEVELS_MOST; i++) {
        struct inode inode = {0};
        err = get_inode(r, dir, &inode);
        if (err == OK)
            err = is_directory_kept(r, &inode, yes);
        dir = inode.parent;
    }
    return err;
}
