/* SPDX-License-Identifier: MIT
 *
 * links.c: where a name has gone; what comes back; one name for one thing.
 */
#include <stdio.h>

#include "core/base/date.h"
#include "core/fs/db_files.h"
#include "core/replica/reconcile/versions.h"

#define RESTORED_MOST  10000u /* names that come back with one change, in one record */
#define WITHDRAWN_MOST 64u    /* of those; each has the replay begin anew */
#define HOPS_MOST      4096u  /* a name moves no more often while a machine is away */
#define SAME_MOST      9999u  /* things of one name, machine and second */

enum err resolve(struct replay *r, uint64_t *ino)
{
    for (uint32_t i = 0; i < HOPS_MOST; i++) {
        struct trace alias;
        enum err err = trace_get(r->ws, *ino, TRACE_ALIAS, &alias);
        if (err != OK || !trace_is(&alias) || (alias.left && keeps_versions(r)))
            return err;
        *ino = alias.ino;
    }
    return ERR_CORRUPT;
}

void stand_for(struct replay *r, uint64_t ino, uint64_t there)
{
    struct trace alias = {
        .when = r->change->when, .order = r->apart->order, .ino = there, .other = r->apart->cause};
    if (ino != there)
        trace_put(r->ws, ino, TRACE_ALIAS, &alias);
}

enum err look_up(struct replay *r, uint64_t dir, struct bytes name, uint64_t *ino)
{
    struct place place;
    enum err err = place_open(&r->call, dir, name, &place);
    *ino = err == OK && place.entry ? place.entry->ino : 0;
    return err;
}

/* --- where it is --- */

/* The file has been saved since, maybe often, each time by a new one in its place: of these the
 * last that had the name. */
static enum err find_left(struct replay *r, const struct link *link, uint64_t *ino,
                          struct trace *out)
{
    uint64_t next = r->change->subject;
    for (uint32_t i = 0; next && i < HOPS_MOST; i++) {
        struct trace left, alias;
        enum err err = trace_get(r->ws, link->dir, trace_name(&link->name, next), &left);
        if (err == OK)
            err = trace_get(r->ws, next, TRACE_ALIAS, &alias);
        if (err != OK)
            return err;
        if (trace_is(&left)) {
            *ino = next;
            *out = left;
        }
        next = trace_is(&alias) ? alias.ino : 0;
    }
    return OK;
}

static enum err hop(struct replay *r, struct whereabouts *at, bool *more)
{
    struct trace left;
    uint64_t ino = at->link.ino;
    enum err err = trace_get(r->ws, at->link.dir, trace_name(&at->link.name, ino), &left);
    if (err == OK && !trace_is(&left) && !keeps_versions(r))
        err = find_left(r, &at->link, &ino, &left);
    *more = false;
    if (err != OK || !trace_is(&left) || left.ino != ino || left.left == LEFT_REMOVED)
        return err;
    if (left.left == LEFT_MOVED && !seen(r, &left) && later(left.when, at->moved)) {
        at->moved = left.when;
        at->cause = left.other;
    }
    at->link.dir = left.dir;
    at->link.name = left.name;
    *more = true;
    return OK;
}

enum err locate(struct replay *r, const struct link *link, struct whereabouts *out)
{
    bool more = true;
    *out = (struct whereabouts){.where = WHERE_GONE, .link = *link};
    for (uint32_t i = 0; more && i < HOPS_MOST; i++) {
        uint64_t there = 0;
        enum err err = resolve(r, &out->link.dir);
        if (err == OK)
            err = look_up(r, out->link.dir, out->link.name, &there);
        if (err == OK && there == link->ino) {
            out->where = WHERE_HERE;
            return OK;
        }
        if (err == OK || err == ERR_STALE)
            err = hop(r, out, &more);
        if (err != OK)
            return err;
    }
    return OK;
}

/* --- what comes back --- */

/* With r->mover: has the author done this, and the mover not known of it? Of an offline client's
 * changes it has known none since the disconnection. */
static bool is_news_to_mover(const struct replay *r, const struct trace *trace)
{
    bool knew = r->change->past ? past_has(r->mover, trace->other) : saw_cause(r, trace);
    return trace_is(trace) && seen(r, trace) && !knew;
}

/* With r->mover: has the author made the inode since? */
static enum err is_new_to_mover(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace born = {0};
    enum err err = r->mover ? trace_get(r->ws, ino, TRACE_BORN, &born) : OK;
    *yes = trace_is(&born) && is_news_to_mover(r, &born);
    return err;
}

/* AV6: a save does not count if the mover's directory has lost the new file, too. */
static enum err has_successor(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace alias;
    enum err err = trace_get(r->ws, ino, TRACE_ALIAS, &alias);
    *yes = trace_is(&alias);
    for (uint32_t i = 0; err == OK && alias.left == LEFT_REMOVED && i < HOPS_MOST; i++) {
        struct inode heir = {0};
        bool is_new;
        err = is_new_to_mover(r, alias.ino, &is_new);
        if (err == OK && is_new)
            err = get_inode(r, alias.ino, &heir);
        *yes = !is_new || heir.nlink > 0;
        if ((err != OK && err != ERR_STALE) || *yes) /* a replica may have reclaimed it */
            break;
        err = trace_get(r->ws, alias.ino, TRACE_ALIAS, &alias);
    }
    return err == ERR_STALE ? OK : err;
}

/* AV6: others had removed it, and it had a name only because of the author. */
static enum err was_revived(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace revived;
    enum err err = trace_get(r->ws, ino, TRACE_REVIVED, &revived);
    *yes = is_news_to_mover(r, &revived);
    return err;
}

/* AV6: a file that the author had renamed comes back under the name that the mover knows. No name:
 * that is in another directory. */
static enum err unrename(struct replay *r, struct link *link)
{
    struct trace from;
    enum err err = trace_get(r->ws, link->ino, TRACE_FROM | r->change->when.node, &from);
    if (err == OK && from.ino == trace_name(&link->name, link->dir) && is_news_to_mover(r, &from))
        link->name = from.dir == link->dir ? from.name : (struct bytes){0};
    return err;
}

static enum err bring_back_one(struct replay *r, const struct link *removed)
{
    struct link link = *removed;
    struct inode inode;
    struct trace gone = {0};
    bool is_new, replaced = false;
    uint64_t there = 0;
    enum err err = get_inode(r, link.ino, &inode);
    bool for_mover = err == OK && r->mover && inode_is_file(&inode);
    if (err != OK || (inode.nlink > 0 && !for_mover))
        return err == ERR_STALE ? OK : err; /* its contents were given up */
    err = is_new_to_mover(r, link.ino, &is_new);
    if (err == OK)
        err = has_successor(r, link.ino, &replaced);
    if (err == OK && for_mover && !inode.nlink && !replaced)
        err = was_revived(r, link.ino, &replaced);
    if (err == OK && keeps_versions(r) && !inode.nlink)
        err = trace_get(r->ws, link.ino, TRACE_GONE, &gone);
    bool other_name = gone.dir == link.dir && !same_bytes(gone.name, link.name); /* a copy's */
    if (err == OK && for_mover)
        err = unrename(r, &link);
    if (err == OK && link.name.len)
        err = look_up(r, link.dir, link.name, &there);
    if (err != OK || there || !link.name.len || other_name || is_new || replaced ||
        r->restored == RESTORED_MOST)
        return err;
    r->restored++;
    if (inode.nlink)
        return act_quietly(
            r, &(struct fs_op){
                   .code = FS_LINK, .ino = link.ino, .ino2 = link.dir, .name2 = link.name});
    err = bring_back(r, &link, true);
    bool withdraws = for_mover && r->restored <= WITHDRAWN_MOST;
    return err == OK && withdraws ? withdraw_contents(r, link.ino, r->move) : err;
}

enum err bring_back_rest(struct replay *r, uint64_t dir)
{
    struct trace_list left = {};
    enum err err = r->levels < LEVELS_MOST ? trace_each(r->ws, dir, TRACE_LEFT, &left) : OK;
    for (uint32_t i = 0; err == OK && i < left.count; i++) { /* all at once */
        ws_want(r->ws, key_inode(left.traces[i].ino));
        ws_want(r->ws, trace_key(left.traces[i].ino, TRACE_ALIAS));
        if (r->mover) {
            ws_want(r->ws, trace_key(left.traces[i].ino, TRACE_BORN));
            ws_want(r->ws, trace_key(left.traces[i].ino, TRACE_REVIVED));
            ws_want(r->ws, trace_key(left.traces[i].ino, TRACE_FROM | r->change->when.node));
        }
        place_want(&r->call, dir, left.traces[i].name);
    }
    r->levels++;
    for (uint32_t i = 0; err == OK && i < left.count; i++) {
        const struct trace *trace = &left.traces[i];
        bool unknown = r->mover ? is_news_to_mover(r, trace) : !seen(r, trace);
        if (trace->left == LEFT_REMOVED && unknown)
            err = bring_back_one(r, &(struct link){dir, trace->name, trace->ino});
    }
    r->levels--;
    return err;
}

enum err bring_back(struct replay *r, const struct link *link, bool whole)
{
    struct inode inode;
    struct place place;
    enum err err = place_open(&r->call, link->dir, link->name, &place);
    if (err == OK)
        err = get_inode(r, link->ino, &inode);
    if (err != OK)
        return err;
    INVARIANT(!place.entry && inode.nlink == 0);
    err = place_add(&r->call, &place, inode.ino, inode.mode);
    if (err != OK)
        return err;
    inode.nlink = 1;
    if (inode_is_dir(&inode)) {
        inode.nlink = 2;
        inode.parent = place.dir->ino;
        place.dir->nlink++;
    }
    inode_changed(&r->call, &inode);
    inode_touch(&r->call, place.dir);
    ws_delete(r->ws, key_orphan(inode.ino));
    if (keeps_versions(r))
        drop_trace(r, inode.ino, TRACE_ALIAS);
    inode_put(&r->call, place.dir);
    inode_put(&r->call, &inode);
    return whole && inode_is_dir(&inode) ? bring_back_rest(r, inode.ino) : OK;
}

/* AV5: what was meant for a private directory does not come into a more open one. */
static enum err succeed_directory(struct replay *r, uint64_t *dir, const struct link *there,
                                  const struct inode *inode)
{
    struct inode old;
    enum err err = keeps_versions(r) ? get_inode(r, *dir, &old) : ERR_STALE;
    if (err == OK && !rights_compatible(inode, &old))
        return OK;
    if (err == OK)
        err = rights_merge(r, there, &old);
    if (err != OK && err != ERR_STALE)
        return err;
    stand_for(r, *dir, there->ino);
    *dir = there->ino;
    return OK;
}

/* AP5: who removed a directory, and has made another one of that name, has both as one. */
static enum err find_successor(struct replay *r, uint64_t *dir)
{
    struct inode inode;
    struct trace gone;
    uint64_t above, there = 0;
    enum err err = resolve(r, dir);
    if (err == OK)
        err = get_inode(r, *dir, &inode);
    if (err == OK && inode.nlink > 0)
        return OK;
    if (err == OK || err == ERR_STALE)
        err = trace_get(r->ws, *dir, TRACE_GONE, &gone);
    if (err != OK || !trace_is(&gone) || r->levels >= LEVELS_MOST)
        return err;
    above = gone.dir;
    r->levels++;
    err = find_successor(r, &above);
    r->levels--;
    if (err == OK)
        err = get_inode(r, above, &inode);
    if (err == OK && inode.nlink > 0)
        err = look_up(r, above, gone.name, &there);
    if (err == OK && there)
        err = get_inode(r, there, &inode);
    if (err == OK && there && inode_is_dir(&inode))
        err = succeed_directory(r, dir, &(struct link){above, gone.name, there}, &inode);
    return err == ERR_STALE ? OK : err;
}

/* AP11. The directory for what has no place left may have been removed at such a depth itself. */
static enum err enter_beyond_reach(struct replay *r, uint64_t *dir)
{
    struct inode inode;
    const enum err err = get_inode(r, *dir, &inode);
    if (err != OK || inode.nlink > 0)
        return err;
    return r->levels == LEVELS_MOST ? enter_last_resort(r, dir) : ERR_STALE;
}

/* `find_directory` says which directory stands for the one from which the inode was removed. */
static enum err revive_in(struct replay *r, uint64_t ino,
                          enum err (*find_directory)(struct replay *, uint64_t *))
{
    struct inode inode;
    struct trace gone, place;
    enum err err = get_inode(r, ino, &inode);
    if (err != OK || inode.nlink > 0)
        return err;
    err = trace_get(r->ws, ino, TRACE_GONE, &gone);
    if (err == OK && (!trace_is(&gone) || MUTANT(apart_gone_stays_gone)))
        err = ERR_STALE;
    struct link link = {gone.dir, gone.name, ino};
    if (err == OK)
        err = find_directory(r, &link.dir);
    r->levels++;
    if (err == OK)
        err = r->levels < LEVELS_MOST ? revive_in(r, link.dir, resolve)
                                      : enter_beyond_reach(r, &link.dir);
    r->levels--;
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    struct trace alias = {0};
    if (err == OK && keeps_versions(r)) {
        place.when = r->change->when;
        err = trace_get(r->ws, ino, TRACE_ALIAS, &alias);
    }
    if (err == OK)
        err = claim(r, &(struct claim){&link, inode_is_dir(&inode), place.when});
    if (err == OK && keeps_versions(r) && !seen(r, &gone) && !trace_is(&alias))
        list_put(r, &link, APART_KEPT, gone.when);
    struct trace revived = trace_here(r);
    revived.dir = link.dir;
    revived.name = link.name;
    if (err == OK && keeps_versions(r) && inode_is_dir(&inode))
        trace_put(r->ws, ino, TRACE_REVIVED, &revived);
    return err == OK ? bring_back(r, &link, false) : err;
}

/* One search finds the successors of all directories above, and leaves aliases for them. */
enum err revive(struct replay *r, uint64_t ino)
{
    return revive_in(r, ino, find_successor);
}

/* --- where nothing is left --- */

#define EXTENSION_MOST 12u

struct label {
    char machine[96]; /* and the time */
    size_t extension, most;
};

/* The length of ".md", or of ".tar.gz"; 0: the name has none. */
static size_t extension_of(struct bytes name)
{
    size_t len = 1;
    while (len < name.len && len <= EXTENSION_MOST && name.data[name.len - len] != '.')
        len++;
    if (len == 1 || len >= name.len || len > EXTENSION_MOST)
        return 0;
    bool tar = name.len > len + 4 && !memcmp(name.data + name.len - len - 4, ".tar", 4);
    return tar ? len + 4 : len;
}

/* "notes.alpha-2026-12-21T09.35.46Z.txt": from the change itself, so all machines name it alike. A
 * letter of several bytes is not cut. */
static struct bytes name_beside(struct replay *r, struct bytes name, const struct label *label,
                                uint32_t number)
{
    char end[160];
    uint8_t *out = arena_alloc(&r->ws->arena, FS_NAME_MAX);
    int length = snprintf(end, sizeof end, ".%s", label->machine);
    if (number > 1)
        length += snprintf(end + length, sizeof end - (size_t)length, "-%u", (unsigned)number);
    name.len -= label->extension;
    memcpy(end + length, name.data + name.len, label->extension);
    length += (int)label->extension;
    size_t room = label->most - (size_t)length, kept = name.len < room ? name.len : room;
    while (kept < name.len && kept > 0 && (name.data[kept] & 0xc0) == 0x80)
        kept--;
    memcpy(out, name.data, kept);
    memcpy(out + kept, end, (size_t)length);
    return (struct bytes){out, kept + (size_t)length};
}

/* Free names have no others behind them, but for some that people have removed. So the search goes
 * up in steps that double, and then halves what is left: it asks for few of many. */
static enum err first_free(struct replay *r, struct link *link, const struct label *label)
{
    struct bytes name = link->name;
    uint32_t taken = 0, free = 0, number = 1;
    while (free != taken + 1) {
        uint64_t there;
        enum err err = look_up(r, link->dir, name_beside(r, name, label, number), &there);
        if (err != OK || (there && number == SAME_MOST))
            return err == OK ? ERR_EXIST : err;
        taken = there ? number : taken;
        free = there ? free : number;
        number = free                     ? taken + (free - taken) / 2
                 : 2 * number < SAME_MOST ? 2 * number
                                          : SAME_MOST;
    }
    link->name = name_beside(r, name, label, free);
    return OK;
}

enum err name_of_copy(struct replay *r, struct link *link, struct stamp when, bool is_dir)
{
    struct label label = {.most = FS_NAME_MAX};
    struct trace machine = {0};
    char time[DATE_TIME_MAX];
    if (!is_legacy(r->apart) && !is_dir)
        label = (struct label){.extension = extension_of(link->name),
                               .most = FS_NAME_MAX - DB_SUFFIX_MAX};
    enum err err =
        r->apart->versions ? trace_get(r->ws, 0, TRACE_NODE | when.node >> 16, &machine) : OK;
    if (err == OK && !machine.name.len)
        err = trace_get(r->ws, 0, TRACE_MACHINE | when.node, &machine);
    if (err != OK)
        return err;
    if (!machine.name.len) /* it was in reach */
        machine.name = bytes_from("others");
    date_time_print(stamp_wall_ns(when) / 1000000000, time);
    snprintf(label.machine, sizeof label.machine, "%.*s-%s",
             (int)(machine.name.len < 60 ? machine.name.len : 60), (const char *)machine.name.data,
             time);
    return first_free(r, link, &label);
}

enum err free_name_beside(struct replay *r, struct link *link, struct stamp when)
{
    return name_of_copy(r, link, when, true);
}

/* The directory of this machine for what has no place left: in the root, made when it is needed. */
enum err enter_last_resort(struct replay *r, uint64_t *dir)
{
    struct trace trace;
    uint64_t part = TRACE_BESIDE | r->change->when.node;
    enum err err = trace_get(r->ws, FS_ROOT_INO, part, &trace);
    if (err == OK && trace_is(&trace)) {
        *dir = trace.ino;
        err = revive(r, *dir);
        if (err != ERR_STALE)
            return err;
    }
    struct link link = {FS_ROOT_INO, bytes_from("found"), r->spare++};
    if (err == OK || err == ERR_STALE)
        err = free_name_beside(r, &link, r->change->when);
    struct fs_op op = {
        .code = FS_MKDIR, .ino = FS_ROOT_INO, .name = link.name, .mode = 0700, .new_ino = link.ino};
    if (err == OK)
        err = act(r, &op);
    trace = (struct trace){.when = r->change->when,
                           .order = r->apart->order,
                           .ino = link.ino,
                           .other = r->apart->cause};
    if (err == OK)
        trace_put(r->ws, FS_ROOT_INO, part, &trace);
    *dir = link.ino;
    return err;
}

enum err enter(struct replay *r, uint64_t *dir)
{
    struct inode inode;
    enum err err = find_successor(r, dir);
    if (err == OK)
        err = revive(r, *dir);
    if (err == ERR_STALE)
        return enter_last_resort(r, dir);
    if (err == OK)
        err = get_inode(r, *dir, &inode);
    return err == OK && !inode_is_dir(&inode) ? ERR_NOTDIR : err;
}

void lead(struct replay *r, const struct link *from, const struct link *to, const struct trace *why)
{
    struct trace left = {.when = why->when,
                         .order = r->apart->order,
                         .ino = from->ino,
                         .dir = to->dir,
                         .left = why->left,
                         .name = to->name,
                         .other = why->other.time ? why->other : r->apart->cause};
    trace_put(r->ws, from->dir, trace_name(&from->name, from->ino), &left);
}

/* --- AP5 --- */

enum err displace(struct replay *r, const struct link *link, struct stamp when)
{
    struct link to = *link;
    enum err err = free_name_beside(r, &to, when);
    struct fs_op op = {
        .code = FS_RENAME, .ino = link->dir, .name = link->name, .ino2 = to.dir, .name2 = to.name};
    if (err == OK)
        err = act_quietly(r, &op);
    if (err != OK)
        return err;
    lead(r, link, &to, &(struct trace){.when = when, .left = LEFT_DISPLACED});
    tell_beside(r, &to, when);
    return OK;
}

/* Its last change that a person would name: where it was put, or what it holds. */
static enum err last_change(struct replay *r, uint64_t ino, struct stamp *when)
{
    struct trace place = {0}, contents = {0};
    enum err err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_CONTENTS, &contents);
    *when = later(contents.when, place.when) ? contents.when : place.when;
    return err;
}

enum err claim(struct replay *r, const struct claim *c)
{
    struct link there = {.dir = c->link->dir, .name = c->link->name};
    struct stamp other;
    struct inode inode;
    if (keeps_versions(r))
        return contest_claim(r, c);
    enum err err = look_up(r, there.dir, there.name, &there.ino);
    if (err != OK || !there.ino)
        return err;
    err = get_inode(r, there.ino, &inode);
    if (err == OK)
        err = last_change(r, there.ino, &other);
    if (err != OK)
        return err;
    bool wins = c->is_dir == inode_is_dir(&inode) ? later(c->when, other) : c->is_dir;
    /* What all have seen has left no trace, and so no time for a name beside. */
    struct stamp when = c->when.time ? c->when : r->change->when;
    if (wins != MUTANT(apart_earlier_keeps_name))
        return displace(r, &there, other.time ? other : when);
    there = *c->link;
    err = free_name_beside(r, c->link, when);
    if (err != OK)
        return err;
    lead(r, &there, c->link, &(struct trace){.when = when, .left = LEFT_DISPLACED});
    tell_beside(r, c->link, other);
    return OK;
}
