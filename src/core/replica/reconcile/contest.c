/* SPDX-License-Identifier: MIT
 *
 * contest.c: several inodes want one name: AV2 and AV3 of versions.h.
 *
 * Each member has the trace TRACE_CONTEST with the name that it wants. The members are listed under
 * a number that is made from that name, each with the name that it has. Clients that are connected
 * to a primary change names without looking at either, so a member is checked before it is used.
 */
#include "core/base/bytes.h"
#include "core/base/mutants.h"
#include "core/fs/db_files.h"
#include "core/fs/perm.h"
#include "core/replica/reconcile/recent.h"
#include "core/replica/reconcile/versions.h"

static uint64_t number_of(const struct link *name)
{
    return contest_number(name->dir, name->name);
}

/* --- the list of conflicts --- */

static uint64_t list_part(uint64_t ino, enum apart_fate fate)
{
    return TRACE_TOLD | (checksum64(&ino, sizeof ino, fate) & TRACE_HASH);
}

/* `key`: the inode, or for a conflict copy key_of_copy. */
static void list_as(struct replay *r, uint64_t key, const struct link *link, enum apart_fate fate,
                    struct stamp other)
{
    const struct trace told = {.when = r->change->when,
                               .order =
                                   r->change->past || r->ancestor ? r->ancestor : r->change->seen,
                               .ino = link->ino,
                               .dir = link->dir,
                               .name = link->name,
                               .fate = fate,
                               .other = other};
    keep_trace(r, 0, list_part(key, fate), &told);
}

void list_put(struct replay *r, const struct link *link, enum apart_fate fate, struct stamp other)
{
    list_as(r, link->ino, link, fate, other);
}

enum err list_follow(struct replay *r, const struct link *to)
{
    struct trace told;
    enum err err = trace_get(r->ws, 0, list_part(to->ino, APART_KEPT), &told);
    told.dir = to->dir;
    told.name = to->name;
    if (err == OK && trace_is(&told))
        trace_put(r->ws, 0, list_part(to->ino, APART_KEPT), &told);
    return err;
}

/* A file with several names may be a copy of several. */
static uint64_t key_of_copy(const struct link *name, uint64_t ino)
{
    return number_of(name) ^ ino;
}

void list_drop(struct replay *r, uint64_t ino, enum apart_fate fate)
{
    drop_trace(r, 0, list_part(ino, fate));
}

/* --- members --- */

struct member {
    struct link link; /* no name: it is hidden */
    struct inode inode;
    struct stamp last;
    bool unseen;
};

static void put_member(struct replay *r, const struct link *name, const struct link *at)
{
    struct trace member = trace_here(r);
    INVARIANT(at->dir == name->dir && name->name.len > 0);
    member.ino = at->ino;
    member.name = at->name;
    keep_trace(r, number_of(name), TRACE_MEMBER | at->ino, &member);
}

static enum err join(struct replay *r, const struct link *name, const struct link *at)
{
    struct trace contest;
    enum err err = trace_get(r->ws, at->ino, TRACE_CONTEST, &contest);
    if (err != OK)
        return err;
    bool was = same_place(&(struct link){contest.dir, contest.name, 0}, name);
    uint64_t ancestor = r->ancestor ? r->ancestor : contest.ino;
    if (!was && trace_is(&contest))
        drop_trace(r, number_of(&(struct link){contest.dir, contest.name, 0}),
                   TRACE_MEMBER | at->ino);
    contest = trace_here(r);
    contest.ino = ancestor;
    contest.dir = name->dir;
    contest.name = name->name;
    keep_trace(r, at->ino, TRACE_CONTEST, &contest);
    put_member(r, name, at);
    contest.ino = at->ino;
    if (r->ancestor)
        keep_trace(r, r->ancestor, TRACE_KEPT_FOR, &contest);
    return OK;
}

static void quit(struct replay *r, const struct link *name, uint64_t ino)
{
    drop_trace(r, number_of(name), TRACE_MEMBER | ino);
    drop_trace(r, ino, TRACE_CONTEST);
    drop_trace(r, ino, TRACE_COMPARED);
    list_drop(r, key_of_copy(name, ino), APART_BESIDE);
}

/* It is settled when the change is done. name->ino: the member that was changed; or 0. */
static void touch(struct replay *r, const struct link *name)
{
    INVARIANT(r->settled <= r->contest_count && r->contest_count <= CONTESTS_MOST);
    for (uint32_t i = r->settled; i < r->contest_count; i++)
        if (same_place(&r->contests[i], name) && (!name->ino || r->contests[i].ino == name->ino))
            return;
    if (r->contest_count < CONTESTS_MOST)
        r->contests[r->contest_count++] = *name;
}

enum err contest_family(struct replay *r, uint64_t ino, uint64_t *family)
{
    struct trace kin;
    enum err err = version_root(r, ino, family);
    if (err == OK)
        err = trace_get(r->ws, *family, TRACE_KIN, &kin);
    if (err == OK && trace_is(&kin))
        *family = kin.ino;
    return err;
}

/* AV2: if both are versions of one file, *when becomes the last change of `ino`'s contents. */
static enum err stamp_against(struct replay *r, uint64_t ino, uint64_t rival, struct stamp *when)
{
    struct trace head = {0};
    uint64_t mine = 0, theirs = 0;
    enum err err = contest_family(r, ino, &mine);
    if (err == OK)
        err = contest_family(r, rival, &theirs);
    if (err == OK && mine == theirs)
        err = version_head(r->ws, ino, &head);
    if (err == OK && trace_is(&head))
        *when = head.when;
    return err;
}

/* The traces of an offline client's contest are soon trimmed, so the list has to hold the ancestor.
 * *ancestor becomes 0 if it is that of an earlier conflict, and has been reclaimed. */
static enum err hold_ancestor(struct replay *r, uint64_t *ancestor, uint64_t part)
{
    struct trace named = trace_here(r);
    struct inode inode;
    const enum err err = get_inode(r, *ancestor, &inode);
    named.ino = part;
    if (err == OK)
        keep_trace(r, 0, TRACE_NAMED_BY | *ancestor, &named);
    else
        *ancestor = 0;
    return err == ERR_STALE ? OK : err;
}

static enum err list_copy(struct replay *r, const struct link *copy, struct stamp other)
{
    struct trace contest;
    uint64_t ancestor = r->ancestor;
    enum err err = trace_get(r->ws, copy->ino, TRACE_CONTEST, &contest);
    const uint64_t key = key_of_copy(&(struct link){contest.dir, contest.name, 0}, copy->ino);
    if (err == OK && contest.ino && !r->change->past)
        err = hold_ancestor(r, &contest.ino, list_part(key, APART_BESIDE));
    r->ancestor = contest.ino;
    list_as(r, key, copy, APART_BESIDE, other);
    r->ancestor = ancestor;
    if (r->out->fate == APART_DONE) {
        tell_beside(r, copy, other);
        r->out->listed = true;
    }
    return err;
}

enum err contest_claim(struct replay *r, const struct claim *claim)
{
    struct link name = *claim->link, holder = name;
    struct stamp other, when = claim->when.time ? claim->when : r->change->when;
    struct inode inode = {0};
    bool unseen;
    enum err err = look_up(r, name.dir, name.name, &holder.ino);
    if (err != OK || !holder.ino)
        return err;
    err = version_last(r, holder.ino, &other, &unseen);
    if (err == OK)
        err = stamp_against(r, holder.ino, name.ino, &other);
    if (err == OK && r->change->op.code != FS_WRITE) /* else its contents are yet to come */
        err = stamp_against(r, name.ino, holder.ino, &when);
    if (err == OK)
        err = name_of_copy(r, claim->link, when, claim->is_dir);
    if (err == OK)
        err = join(r, &name, &holder);
    if (err == OK)
        err = join(r, &name, claim->link);
    if (err == OK)
        err = get_inode(r, holder.ino, &inode);
    if (err != OK)
        return err;
    if (inode_is_file(&inode) && r->change->op.code == FS_MKNOD) /* the removal was half a save */
        list_drop(r, holder.ino, APART_KEPT);
    INVARIANT(!same_place(&name, claim->link)); /* AV3: until the contest is settled */
    lead(r, &name, claim->link, &(struct trace){.when = r->change->when, .left = LEFT_DISPLACED});
    touch(r, &name);
    return list_copy(r, claim->link, other);
}

enum err contest_renew(struct replay *r, uint64_t ino)
{
    struct trace contest, member;
    enum err err = trace_get(r->ws, ino, TRACE_CONTEST, &contest);
    if (err != OK || !trace_is(&contest))
        return err;
    const struct link name = {contest.dir, contest.name, ino};
    err = trace_get(r->ws, number_of(&name), TRACE_MEMBER | ino, &member);
    if (err != OK)
        return err;
    bool as_copy = r->change->versions && r->apart->task /* a transaction does not say it */
                       ? r->change->versions->copy
                       : saw_cause(r, &member) && !same_bytes(member.name, name.name);
    if (!as_copy)
        touch(r, &name);
    return OK;
}

enum err contest_leave(struct replay *r, uint64_t ino, const struct link *lost)
{
    struct trace contest;
    enum err err = trace_get(r->ws, ino, TRACE_CONTEST, &contest);
    if (err != OK || !trace_is(&contest))
        return err;
    const struct link name = {contest.dir, contest.name, 0};
    struct trace member;
    uint64_t there = 0;
    err = trace_get(r->ws, number_of(&name), TRACE_MEMBER | ino, &member);
    if (err == OK && lost && member.name.len &&
        !same_place(lost, &(struct link){name.dir, member.name, 0}))
        err = look_up(r, name.dir, member.name, &there);
    if ((err != OK && err != ERR_STALE) || there == ino) /* it has lost another name */
        return err;
    quit(r, &name, ino);
    touch(r, &name);
    return OK;
}

enum err contest_place(struct replay *r, uint64_t ino, struct link *has, struct link *wants)
{
    struct trace contest, member = {0};
    uint64_t there = 0;
    enum err err = trace_get(r->ws, ino, TRACE_CONTEST, &contest);
    *wants = (struct link){contest.dir, contest.name, ino};
    if (err == OK && trace_is(&contest))
        err = trace_get(r->ws, number_of(wants), TRACE_MEMBER | ino, &member);
    if (err == OK && member.name.len)
        err = look_up(r, contest.dir, member.name, &there);
    *has = (struct link){contest.dir, member.name, there == ino ? ino : 0};
    return err == ERR_STALE ? OK : err;
}

enum err contest_name(struct replay *r, struct link *link)
{
    struct link has, wants;
    enum err err = contest_place(r, link->ino, &has, &wants);
    if (err == OK && has.ino && same_place(&has, link))
        *link = wants;
    return err;
}

enum err contest_members(struct replay *r, const struct link *name, uint64_t from,
                         struct trace_list *out)
{
    enum err err = r->change->past ? recent_members(r->ws, number_of(name), from, out)
                                   : trace_each(r->ws, number_of(name), TRACE_MEMBER, out);
    for (uint32_t i = 0; err == OK && i < out->count; i++) {
        want_entry(r, out->traces[i].ino); /* else each would have the replay begin anew */
        ws_want(r->ws, trace_key(out->traces[i].ino, TRACE_HEIR_OF));
    }
    return err;
}

enum err contest_relate(struct replay *r, uint64_t heir, uint64_t ino)
{
    struct trace kin = trace_here(r);
    enum err err = contest_family(r, ino, &kin.ino);
    if (err == OK)
        err = version_root(r, heir, &heir);
    if (err == OK && heir != kin.ino)
        keep_trace(r, heir, TRACE_KIN, &kin);
    return err;
}

enum err contest_note_ancestor(struct replay *r, uint64_t ino)
{
    struct link has = {0}, wants;
    struct trace told = {0};
    enum err err = r->ancestor ? contest_place(r, ino, &has, &wants) : OK;
    if (err != OK || !has.ino)
        return err;
    uint64_t part = list_part(key_of_copy(&wants, ino), APART_BESIDE);
    err = join(r, &wants, &has);
    if (err == OK)
        err = trace_get(r->ws, 0, part, &told);
    told.order = r->ancestor;
    if (err == OK && trace_is(&told))
        keep_trace(r, 0, part, &told);
    return err;
}

enum err contest_kin(struct replay *r, uint64_t ino, struct trace_list *out)
{
    struct trace contest;
    uint64_t family = 0;
    uint32_t kept = 0;
    *out = (struct trace_list){0};
    enum err err = trace_get(r->ws, ino, TRACE_CONTEST, &contest);
    if (err != OK || !trace_is(&contest) || (r->change->versions && r->change->versions->copy))
        return err;
    err = contest_family(r, ino, &family);
    if (err == OK)
        err = contest_members(r, &(struct link){contest.dir, contest.name, 0},
                              r->apart->unseen_from, out);
    for (uint32_t i = 0; err == OK && i < out->count; i++) {
        struct trace member = out->traces[i];
        struct stamp last;
        uint64_t other = 0, there = member.ino;
        bool unseen = false;
        err = version_last(r, member.ino, &last, &unseen);
        if (err == OK && unseen)
            err = contest_family(r, member.ino, &other);
        if (err == OK && unseen && member.name.len)
            err = look_up(r, contest.dir, member.name, &there);
        if (err == OK && member.ino != ino && other == family && there == member.ino)
            out->traces[kept++] = (struct trace){
                .when = last, .ino = member.ino, .dir = contest.dir, .name = member.name};
    }
    out->count = kept;
    return err;
}

/* --- moving members --- */

static enum err move_member(struct replay *r, const struct link *name, struct member *m,
                            const struct link *to)
{
    struct fs_op op = {.code = FS_RENAME,
                       .ino = name->dir,
                       .name = m->link.name,
                       .ino2 = to->dir,
                       .name2 = to->name};
    const struct trace why = {.when = r->change->when, .left = LEFT_DISPLACED};
    const struct link from = m->link;
    INVARIANT(to->dir == name->dir && to->name.len > 0);
    INVARIANT(from.name.len || m->inode.nlink == 0); /* AV3: a hidden member has no name at all */
    m->link.name = to->name;
    enum err err = from.name.len ? act_quietly(r, &op) : bring_back(r, &m->link, false);
    if (err != OK)
        return err;
    m->inode.nlink += !from.name.len;
    lead(r, from.name.len ? &from : &(struct link){name->dir, name->name, from.ino}, &m->link,
         &why);
    put_member(r, name, &m->link);
    err = list_follow(r, &m->link);
    return err == OK && from.name.len ? together_follow(r, &from, &m->link) : err;
}

static enum err give_name(struct replay *r, const struct link *name, struct member *m)
{
    list_drop(r, key_of_copy(name, m->link.ino), APART_BESIDE);
    return move_member(r, name, m, name);
}

static enum err make_copy(struct replay *r, const struct link *name, struct member *m,
                          struct stamp other)
{
    struct link to = *name;
    enum err err =
        name_of_copy(r, &to, m->last.time ? m->last : (struct stamp){r->change->when.time, 0},
                     inode_is_dir(&m->inode));
    if (err == OK)
        err = move_member(r, name, m, &to);
    return err == OK
               ? list_copy(r, &m->link, m->last.node == r->change->when.node ? other : m->last)
               : err;
}

/* It stays, without a name, for changes that are yet to come. Open files go on with the holder. */
static enum err hide(struct replay *r, const struct link *name, struct member *m, uint64_t holder)
{
    struct fs_op op = {.code = FS_UNLINK, .ino = name->dir, .name = m->link.name};
    struct trace trace = trace_here(r);
    INVARIANT(inode_is_file(&m->inode) && m->inode.nlink <= 1 && m->link.ino != holder); /* AV3 */
    enum err err = m->link.name.len ? act_quietly(r, &op) : OK;
    if (err != OK)
        return err;
    if (m->link.name.len)
        lead(r, &m->link, name, &(struct trace){.when = trace.when, .left = LEFT_DISPLACED});
    trace.ino = m->link.ino;
    trace.left = LEFT_REMOVED;
    trace.dir = name->dir;
    trace.name = name->name;
    keep_trace(r, m->link.ino, TRACE_GONE, &trace);
    keep_trace(r, name->dir, trace_name(&name->name, m->link.ino), &trace);
    trace.ino = holder;
    trace.left = LEFT_DISPLACED;
    keep_trace(r, m->link.ino, TRACE_ALIAS, &trace);
    m->link.name = (struct bytes){0};
    put_member(r, name, &m->link);
    list_drop(r, key_of_copy(name, m->link.ino), APART_BESIDE);
    if (r->out->listed)
        *r->out = (struct apart_outcome){.fate = APART_NOTHING};
    return OK;
}

/* --- who has the name --- */

static enum err beats(struct replay *r, const struct member *m, const struct member *holder,
                      bool *yes)
{
    struct trace origin;
    uint64_t root;
    enum err err = trace_get(r->ws, m->link.ino, TRACE_ORIGIN, &origin);
    if (err == OK)
        err = version_root(r, holder->link.ino, &root);
    if (err != OK)
        return err;
    bool linked = inode_is_file(&holder->inode) && holder->inode.nlink > 1 && origin.ino == root;
    bool barred = origin.fate == ORIGIN_BARRED;
    if (r->wrote == m->link.ino && (trace_is(&origin) ? origin.ino : m->link.ino) ==
                                       root) { /* AP6: its author may not replace the holder */
        struct trace rights;
        err = trace_get(r->ws, holder->link.ino, TRACE_RIGHTS, &rights);
        barred |=
            !seen(r, &rights) && perm_evaluate(&r->change->op.cred, &holder->inode, PERM_W) != OK;
    }
    if (inode_is_dir(&m->inode) != inode_is_dir(&holder->inode))
        *yes = inode_is_dir(&m->inode);
    else if (r->change->versions && r->change->versions->revised && !barred &&
             db_file_of(holder->link.name) != DB_MAIN && !m->inode.size != !holder->inode.size)
        *yes = m->inode.size != 0; /* AV7 */
    else
        *yes =
            !linked && !barred && later(m->last, holder->last) != MUTANT(apart_earlier_keeps_name);
    return err;
}

/* Of two equal files the one stays that connected programs know. */
static enum err is_newcomer(struct replay *r, const struct member *m, const struct member *other,
                            bool *yes)
{
    uint64_t root;
    enum err err = version_root(r, m->link.ino, &root);
    *yes = m->inode.nlink == 1 &&
           (other->inode.nlink > 1 || (r->change->past ? root == other->link.ino : !m->unseen));
    return err;
}

static enum err is_redundant(struct replay *r, const struct member *m, const struct member *holder,
                             bool *yes)
{
    bool journal = false;
    enum err err = has_journal(r, &holder->link, &journal);
    if (err == OK && !journal && m->link.name.len)
        err = has_journal(r, &m->link, &journal);
    *yes = false;
    if (err != OK || journal || MUTANT(apart_merges_nothing))
        return err;
    return compare_files(r, &m->inode, &holder->inode, yes);
}

/* TRACE_PLACE is about one of a file's names. Others may have given it this one later. */
static enum err count_naming(struct replay *r, const struct link *name, struct member *m)
{
    struct trace_list moves = {0};
    struct trace linked;
    if (!inode_is_file(&m->inode))
        return OK;
    ws_want(r->ws, trace_key(m->link.ino, trace_linked(&name->name, name->dir)));
    enum err err = trace_each(r->ws, m->link.ino, TRACE_FROM, &moves);
    if (err == OK)
        err = trace_get(r->ws, m->link.ino, trace_linked(&name->name, name->dir), &linked);
    for (uint32_t i = 0; err == OK && i <= moves.count; i++) {
        const struct trace *one = i ? &moves.traces[i - 1] : &linked;
        bool here = !i || one->ino == trace_name(&name->name, name->dir);
        if (here && !seen(r, one) && later(one->when, m->last))
            m->last = one->when;
    }
    return err;
}

/* Afterwards *holder has the name. name->ino: the member that the change has written. */
static enum err settle_pair(struct replay *r, const struct link *name, struct member *holder,
                            struct member *m)
{
    bool index = r->set == name->dir && together_is_index(name->name) && inode_is_file(&m->inode) &&
                 inode_is_file(&holder->inode);
    INVARIANT(m->link.ino != holder->link.ino && same_place(&holder->link, name));
    bool same = index, wins = index && m->link.ino == name->ino && !r->set_touched;
    enum err err = count_naming(r, name, holder);
    if (err == OK)
        err = stamp_against(r, m->link.ino, holder->link.ino, &m->last);
    if (err == OK)
        err = stamp_against(r, holder->link.ino, m->link.ino, &holder->last);
    if (err == OK && !index)
        err = is_redundant(r, m, holder, &same);
    if (err == OK && !index)
        err = same ? is_newcomer(r, holder, m, &wins) : beats(r, m, holder, &wins);
    if (err != OK)
        return err;
    if (!wins && same && m->inode.nlink <= 1)
        return hide(r, name, m, holder->link.ino);
    if (!wins)
        return m->link.name.len ? OK : make_copy(r, name, m, holder->last);
    err = same && holder->inode.nlink == 1 ? hide(r, name, holder, m->link.ino)
                                           : make_copy(r, name, holder, m->last);
    if (err == OK)
        err = give_name(r, name, m);
    *holder = *m;
    return err;
}

/* *is: it is where the contest has left it. A hidden inode may have been reclaimed on one replica
 * and not on another, so it is read only for a change that had not seen it. */
static enum err open_member(struct replay *r, const struct link *name, const struct trace *listed,
                            struct member *out, bool *is)
{
    uint64_t there = 0;
    *out = (struct member){.link = {name->dir, listed->name, listed->ino}};
    *is = false;
    enum err err = version_last(r, listed->ino, &out->last, &out->unseen);
    if (err != OK || (!out->unseen && listed->ino != name->ino))
        return err;
    err = get_inode(r, listed->ino, &out->inode);
    if (err == OK && listed->name.len)
        err = look_up(r, name->dir, listed->name, &there);
    *is = err == OK && (listed->name.len ? there == listed->ino : out->inode.nlink == 0);
    if ((err == OK && !*is) || err == ERR_STALE)
        quit(r, name, listed->ino);
    return err == ERR_STALE ? OK : err;
}

static enum err open_holder(struct replay *r, const struct link *name, struct member *out)
{
    *out = (struct member){.link = {name->dir, name->name, 0}};
    enum err err = look_up(r, name->dir, name->name, &out->link.ino);
    if (err != OK || !out->link.ino)
        return err;
    err = version_last(r, out->link.ino, &out->last, &out->unseen);
    return err == OK ? get_inode(r, out->link.ino, &out->inode) : err;
}

static enum err settle_member(struct replay *r, const struct link *name, struct member *holder,
                              const struct trace *listed)
{
    struct member m;
    bool is = false;
    enum err err = listed->ino == holder->link.ino ? OK : open_member(r, name, listed, &m, &is);
    if (err != OK || !is)
        return err;
    if (holder->link.ino)
        return settle_pair(r, name, holder, &m);
    err = revive(r, name->dir);
    if (err == OK)
        err = give_name(r, name, &m);
    *holder = m;
    return err;
}

/* Two at most. */
static enum err first_members(struct replay *r, const struct link *name, struct ws_scan *out)
{
    const struct object_key key = trace_key(number_of(name), TRACE_MEMBER);
    return ws_scan(r->ws, &(struct ws_range){key.kind, key.ino, key.sub, key.sub | TRACE_HASH, 2},
                   out);
}

/* The member that the change has written, if it is one. Its author may have seen all of it. */
static enum err add_written(struct replay *r, const struct link *name, struct trace_list *members)
{
    struct trace written = {0};
    uint32_t at = 0;
    enum err err =
        name->ino ? trace_get(r->ws, number_of(name), TRACE_MEMBER | name->ino, &written) : OK;
    while (at < members->count && members->traces[at].ino < name->ino)
        at++;
    if (!trace_is(&written) || (at < members->count && members->traces[at].ino == name->ino))
        return err;
    struct trace *all = ARENA_ARRAY(&r->ws->arena, struct trace, members->count + 1);
    for (uint32_t i = 0; i <= members->count; i++)
        all[i] = i == at ? written : members->traces[i - (i > at)];
    *members = (struct trace_list){all, members->count + 1};
    return OK;
}

static enum err settle_contest(struct replay *r, const struct link *name)
{
    struct trace_list members = {0};
    struct trace own = {0};
    struct member holder;
    struct ws_scan some;
    enum err err = open_holder(r, name, &holder);
    if (err == OK)
        err = first_members(r, name, &some);
    if (err != OK || !some.count)
        return err;
    uint64_t first = holder.link.ino;
    uint64_t only = some.count == 1 && !some.more ? some.found[0].key.sub & TRACE_HASH : 0;
    if (only && only == first) {
        quit(r, name, first);
        return OK;
    }
    /* A change of a conflict copy matters to no other copy. */
    bool alone = name->ino && first && name->ino != first;
    if (!alone)
        err = contest_members(r, name, r->apart->unseen_from, &members);
    if (err == OK)
        err = add_written(r, name, &members);
    if (err == OK && first)
        err = trace_get(r->ws, number_of(name), TRACE_MEMBER | first, &own);
    const bool new_ancestor = r->ancestor && !r->change->past; /* it may have an earlier one */
    if (err == OK && first && (!same_bytes(own.name, name->name) || new_ancestor))
        err = join(r, name, &holder.link);
    for (uint32_t i = 0; err == OK && i < members.count; i++)
        if (members.traces[i].ino != first)
            err = settle_member(r, name, &holder, &members.traces[i]);
    if (err == OK && only && only == holder.link.ino)
        quit(r, name, only);
    return err;
}

enum err contests_settle(struct replay *r)
{
    enum err err = OK;
    r->plain.cred.checked = true;
    while (err == OK && r->settled < r->contest_count) {
        const struct link name = r->contests[r->settled++];
        err = settle_contest(r, &name);
        if (err == ERR_STALE) /* the directory is no more */
            err = OK;
    }
    return err;
}
