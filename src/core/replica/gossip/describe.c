/* SPDX-License-Identifier: MIT
 *
 * describe.c: what the author of an update says besides the operation, so that every replica finds
 * the versions that it meant (reconcile/versions.h): their roots, their last changes, and the set
 * of files that they belong to. And the version that an open file goes on with.
 */
#include "core/base/grow.h"
#include "core/fs/db_files.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/private.h"
#include "core/replica/open_version.h"
#include "core/replica/reconcile/repository.h"
#include "core/replica/reconcile/trace.h"

#include <stdio.h>
#include <stdlib.h>

#define DEPTH_MOST    2048u
#define WORTH_KEEPING 32u /* ancestors: a volume without such depths needs no cache */

void journal_set_machine(struct journal *j, const char *name)
{
    snprintf(j->machine, sizeof j->machine, "%s", name ? name : "");
}

const char *journal_machine(const struct journal *j)
{
    return j->machine;
}

/* --- looking --- */

struct author {
    struct journal *j;
    struct workspace *ws;
    struct apart_change *change;
    struct apart_versions *versions;
};

/* Mode 0: there is none. */
static enum err get_inode(struct author *a, uint64_t ino, struct inode *out)
{
    struct object_version version;
    enum err err = ws_get(a->ws, key_inode(ino), &version);
    *out = (struct inode){0};
    return err != OK || !version.present ? err
                                         : inode_decode(&a->ws->arena, ino, version.value, out);
}

/* *found: the file service has no objection. */
static enum err ask(struct author *a, struct fs_op op, struct fs_result *result, bool *found)
{
    op.cred.checked = true;
    enum err err = fs_apply(a->ws, a->j->options.volume, &op, result);
    *found = err == OK;
    return err == ERR_NEED || err == ERR_CORRUPT ? err : OK;
}

/* ino 0: there is no such name. */
static enum err find(struct author *a, uint64_t dir, struct bytes name, struct fs_attr *out)
{
    struct fs_result result;
    bool found;
    enum err err =
        ask(a, (struct fs_op){.code = FS_LOOKUP, .ino = dir, .name = name}, &result, &found);
    *out = found ? result.attr : (struct fs_attr){0};
    return err;
}

/* The name that a file has; none, if that is not known. */
static enum err name_file(struct author *a, uint64_t ino, uint64_t *dir, struct bytes *name)
{
    struct trace trace;
    enum err err = trace_get(a->ws, ino, TRACE_PLACE, &trace);
    for (uint32_t i = 0; err == OK && trace_is(&trace) && i < 16; i++) {
        struct fs_attr attr;
        *dir = trace.dir;
        *name = trace.name;
        err = find(a, *dir, *name, &attr);
        if (err != OK || attr.ino == ino)
            return err;
        err = trace_get(a->ws, *dir, trace_name(name, ino), &trace);
        if (trace.left == LEFT_REMOVED)
            break;
    }
    *name = (struct bytes){0};
    return err;
}

/* --- sets --- */

static enum err is_marked(struct author *a, const struct inode *dir, bool *yes)
{
    const struct fs_op op = {
        .code = FS_GETXATTR, .ino = dir->ino, .name = bytes_from(SET_MARK_NAME)};
    struct fs_result result;
    *yes = false;
    return dir->xattr_bytes ? ask(a, op, &result, yes) : OK;
}

static enum err is_repository(struct author *a, uint64_t dir, bool *yes)
{
    struct fs_attr attr = {.ino = dir};
    enum err err = OK;
    for (uint32_t i = 0; err == OK && attr.ino && i < REPOSITORY_NAMES; i++)
        err = find(a, dir, repository_name(i), &attr);
    *yes = attr.ino;
    return err;
}

/* `rm -r` takes the names that show a repository, and the rest of the removal belongs to the set
 * too. Of all directories only a set has a trace of its contents. */
static enum err as_set(struct author *a, const struct inode *dir, bool removes,
                       struct set_above *out)
{
    struct fs_attr git = {0};
    struct trace changed = {0};
    bool shows = false;
    enum err err = find(a, dir->parent, bytes_from(SET_GIT_NAME), &git);
    const bool named = git.ino == dir->ino;
    if (err == OK && !named)
        err = is_marked(a, dir, &shows);
    if (err == OK && !named && !shows)
        err = is_repository(a, dir->ino, &shows);
    if (err == OK && !named && !shows && removes)
        err = trace_get(a->ws, dir->ino, TRACE_CONTENTS, &changed);
    *out = (struct set_above){.ino = named || shows || trace_is(&changed) ? dir->ino : 0,
                              .parent = dir->parent,
                              .reason = named   ? SET_BY_NAME
                                        : shows ? SET_BY_CONTENTS
                                                : SET_BY_TRACE};
    return err;
}

/* The directories from one upwards, as far as they have to be read. */
struct climb {
    struct set_question from;
    struct set_above *steps; /* malloc'ed: each as a set, and with the next directory */
    uint32_t count, room;
    uint32_t certain;        /* so many, from the lowest on, have DEPTH_MOST or all above them */
    struct set_above beyond; /* the set above all of them */
};

/* It reads twice as far as one answer needs, so that the answers for the lower half can be kept. */
static enum err climb(struct author *a, struct climb *c)
{
    struct set_question at = c->from;
    while (at.dir > FS_ROOT_INO && !known_sets_get(&a->j->sets, at, &c->beyond)) {
        struct inode inode;
        if (c->count == 2 * DEPTH_MOST) {
            c->certain = DEPTH_MOST;
            return OK;
        }
        enum err err = get_inode(a, at.dir, &inode);
        if (err != OK || !inode_is_dir(&inode) || !inode.nlink)
            return err;
        c->steps = grow(c->steps, c->count, &c->room, sizeof *c->steps);
        err = as_set(a, &inode, at.removes, &c->steps[c->count++]);
        if (err != OK)
            return err;
        at.dir = inode.parent;
    }
    c->certain = c->count;
    return OK;
}

/* The uppermost directory above, or this one, that is a set. */
static enum err find_set_above(struct author *a, uint64_t dir)
{
    struct apart_change *change = a->change;
    struct known_sets *known = &a->j->sets;
    const bool removes = change->op.code == FS_UNLINK || change->op.code == FS_RMDIR;
    struct climb c = {.from = {dir, removes}};
    const enum err err = climb(a, &c);
    const bool keeps = known->entries || c.count >= WORTH_KEEPING;
    struct set_above set = c.beyond;
    for (uint32_t i = c.count; i-- > 0;) {
        set = set.ino ? set : c.steps[i];
        if (keeps && i < c.certain)
            known_sets_put(known, (struct set_question){i ? c.steps[i - 1].parent : dir, removes},
                           set);
    }
    free(c.steps);
    if (err == OK && set.ino) {
        change->set = set.ino;
        change->set_dir = set.parent;
        change->set_name = set.reason == SET_BY_NAME ? bytes_from(SET_GIT_NAME) : (struct bytes){0};
    }
    return err;
}

static enum err find_companions(struct author *a)
{
    const struct apart_change *change = a->change;
    enum err err = OK;
    for (uint32_t i = 0; err == OK && i < APART_COMPANIONS; i++) {
        struct bytes name = set_companion(&a->ws->arena, change, i);
        struct fs_attr attr = {0};
        if (name.len)
            err = find(a, change->set_file ? change->set_dir : change->set, name, &attr);
        if ((attr.mode & FS_TYPE) == FS_REG && (attr.size || !change->set_file))
            a->versions->companions[i] = attr.ino;
    }
    return err;
}

/* A journal with its database beside it, or a database with a journal. */
static enum err find_database(struct author *a, uint64_t dir, struct bytes name)
{
    struct apart_change *change = a->change;
    const bool is_journal = db_file_of(name) != DB_MAIN;
    struct fs_attr attr;
    if (change->op.code != FS_WRITE && (change->op.code != FS_MKNOD || !is_journal))
        return OK;
    name = db_main_name(name);
    enum err err = find(a, dir, name, &attr);
    if (err != OK || (attr.mode & FS_TYPE) != FS_REG)
        return err;
    change->set = attr.ino;
    change->set_dir = dir;
    change->set_name = name;
    change->set_file = true;
    err = find_companions(a);
    if (!is_journal && !a->versions->companions[0] && !a->versions->companions[1])
        change->set = change->set_file = 0;
    return err;
}

static enum err find_set(struct author *a, bool by_second)
{
    const struct fs_op *op = &a->change->op;
    enum err err = by_second ? OK : find_set_above(a, op->ino);
    if (err == OK && !a->change->set && (by_second || op->code == FS_RENAME))
        err = find_set_above(a, op->ino2);
    if (err != OK || a->change->set)
        return err ? err : find_companions(a);
    struct bytes name = by_second ? op->name2 : op->name;
    return name.len ? find_database(a, by_second ? op->ino2 : op->ino, name) : OK;
}

/* --- versions --- */

static enum err add_known(struct author *a, uint64_t ino)
{
    struct apart_versions *versions = a->versions;
    struct trace origin, of = {0}, head = {0};
    for (uint32_t i = 0; i < versions->count; i++)
        ino = versions->known[i].ino == ino ? 0 : ino;
    if (!ino)
        return OK;
    enum err err = trace_get(a->ws, ino, TRACE_ORIGIN, &origin);
    if (err == OK && a->change->set)
        err = trace_get(a->ws, ino, TRACE_COPY_OF, &of);
    if (err == OK)
        err = version_head(a->ws, ino, &head);
    if (err == OK && (origin.ino || of.ino || head.other.time))
        versions->known[versions->count++] =
            (struct apart_known){ino, origin.ino, of.ino, head.other};
    return err;
}

static enum err is_copy(struct author *a, uint64_t ino)
{
    struct trace contest;
    struct fs_attr attr;
    enum err err = trace_get(a->ws, ino, TRACE_CONTEST, &contest);
    if (err != OK || !trace_is(&contest))
        return err;
    err = find(a, contest.dir, contest.name, &attr);
    a->versions->copy = attr.ino != ino;
    return err;
}

struct apart_versions *describe_machine(const struct journal *j, struct arena *arena)
{
    struct apart_versions *versions = ARENA_NEW(arena, struct apart_versions);
    versions->machine = bytes_from(j->machine);
    versions->revised = true;
    return versions;
}

enum err describe_versions(struct journal *j, struct workspace *ws, struct apart_change *change)
{
    struct fs_op *op = &change->op;
    struct author a = {j, ws, change, describe_machine(j, &ws->arena)};
    bool of_inode = op->code == FS_WRITE || op->code == FS_SETATTR || op->code == FS_SETXATTR ||
                    op->code == FS_REMOVEXATTR;
    struct inode inode = {.nlink = 1};
    change->versions = a.versions;
    enum err err = of_inode ? get_inode(&a, op->ino, &inode) : OK;
    change->nameless |= !inode.nlink;
    if (err != OK || change->nameless)
        return err;
    if (of_inode)
        err = name_file(&a, op->ino, &op->ino2, &op->name2);
    if (err == OK)
        err = find_set(&a, of_inode || op->code == FS_LINK);
    if (err == OK && !fs_makes_inode(op->code))
        err = is_copy(&a, change->set ? change->set : of_inode ? op->ino : change->subject);
    const uint64_t inos[APART_KNOWN] = {of_inode || change->set || op->code == FS_LINK ? op->ino
                                                                                       : 0,
                                        change->set ? op->ino2 : 0,
                                        fs_makes_inode(op->code) ? 0 : change->subject,
                                        change->replaced,
                                        change->set,
                                        a.versions->companions[0],
                                        a.versions->companions[1]};
    for (uint32_t i = 0; err == OK && i < APART_KNOWN; i++)
        err = add_known(&a, inos[i]);
    return err;
}

/* --- open files --- */

/* No program has replaced the file, so one that has it open must not write into the void. */
static enum err find_successor(struct author *a, uint64_t *ino)
{
    for (uint32_t i = 0; i < DEPTH_MOST; i++) {
        struct inode inode = {0};
        struct trace successor;
        enum err err = trace_get(a->ws, *ino, TRACE_SUCCESSOR, &successor);
        if (err != OK || !trace_is(&successor))
            return err;
        err = get_inode(a, *ino, &inode);
        if (err != OK || inode.nlink)
            return err;
        *ino = successor.ino;
    }
    return OK;
}

/* SV6 of rebuild/salvage.h: STALE if the inode has no name here, and a salvage has copied another
 * version of it. The caller may have opened that one, unless its token shows otherwise. Without a
 * token, the same holds for a version that a replay has branched off. */
static enum err check_left_behind(struct author *a, uint64_t ino, struct stamp token)
{
    struct trace_list reroutes = {0};
    struct inode inode;
    struct trace head;
    enum err err = get_inode(a, ino, &inode);
    if (err != OK || !inode.mode || inode.nlink)
        return err;
    err = version_head(a->ws, ino, &head);
    if (err != OK || (token.time && (!head.other.time || stamp_compare(token, head.other) == 0)))
        return err;
    err = trace_each(a->ws, ino, TRACE_REROUTED, &reroutes);
    for (uint32_t i = 0; err == OK && i < reroutes.count; i++) {
        const struct trace *reroute = &reroutes.traces[i];
        const bool by_salvage = !reroute->name.len; /* those of a replay name their base */
        if (!by_salvage && !token.time)
            err = get_inode(a, reroute->ino, &inode);
        if (by_salvage || (err == OK && !token.time && inode.nlink))
            return ERR_STALE;
    }
    return err;
}

static enum err follow_token(struct author *a, struct fs_op *op, uint32_t client)
{
    struct stamp token = open_version_shown(op);
    struct fs_attr holder = {0};
    struct trace contest;
    enum err err;
    if (token.time == OPEN_VERSION_BY_NAME.time) {
        err = trace_get(a->ws, op->ino, TRACE_CONTEST, &contest);
        if (err == OK && trace_is(&contest))
            err = find(a, contest.dir, contest.name, &holder);
        op->ino = holder.ino ? holder.ino : op->ino;
        return err;
    }
    return version_of_open(a->ws, &op->ino, &(struct opener){token, a->j->options.node, client});
}

enum err describe_open(struct journal *j, struct workspace *ws, struct fs_op *op, uint32_t client)
{
    struct author a = {.j = j, .ws = ws};
    const struct stamp token = open_version_shown(op);
    const bool writes = open_version_applies(op) && op->code != FS_READ;
    enum err err = writes ? find_successor(&a, &op->ino) : OK;
    if (err == OK && token.time)
        err = follow_token(&a, op, client);
    else if (err == OK && writes) /* a merge may have hidden the file: AV3 of versions.h */
        err = version_shown(ws, &op->ino);
    if (err == OK && writes)
        err = find_successor(&a, &op->ino);
    return err == OK && writes ? check_left_behind(&a, op->ino, token) : err;
}

enum err describe_token(struct workspace *ws, const struct fs_op *op, struct fs_result *result)
{
    struct trace head;
    if (!open_version_applies(op) && !open_version_shown(op).time)
        return OK;
    enum err err = version_head(ws, op->ino, &head);
    result->version =
        (struct open_version){op->ino, head.other.time ? head.other : (struct stamp){1, 0}};
    return err;
}
