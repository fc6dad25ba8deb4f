/* SPDX-License-Identifier: MIT
 *
 * write.c: a change of contents goes to a whole version: AV1 of versions.h.
 *
 * TRACE_CONTENTS is the last change that was no append, TRACE_APPENDED the last append. Where that
 * replaces an append that its author had not seen, the other one is kept under TRACE_APPENDS.
 * Their `name` is the author's vector clock.
 */
#include "core/base/mutants.h"
#include "core/fs/perm.h"
#include "core/replica/reconcile/versions.h"

enum err version_note_contents(struct replay *r, uint64_t ino, bool appends)
{
    struct trace mine = trace_here(r), last;
    struct trace_list others = {0};
    INVARIANT(!is_legacy(r->apart));
    enum err err = trace_get(r->ws, ino, TRACE_APPENDED, &last);
    if (err == OK && last.fate)
        err = trace_each(r->ws, ino, TRACE_APPENDS, &others);
    if (err != OK)
        return err;
    for (uint32_t i = 0; i < others.count; i++) {
        if (appends && !seen(r, &others.traces[i]))
            mine.fate = 1;
        else
            ws_delete(r->ws, trace_key(ino, TRACE_APPENDS | others.traces[i].when.node));
    }
    if (appends && !seen(r, &last)) {
        trace_put(r->ws, ino, TRACE_APPENDS | last.when.node, &last);
        mine.fate = 1;
    }
    if (!appends && trace_is(&last))
        ws_delete(r->ws, trace_key(ino, TRACE_APPENDED));
    trace_add_past(r, &mine);
    mine.asker = r->apart->client;
    trace_put(r->ws, ino, appends ? TRACE_APPENDED : TRACE_CONTENTS, &mine);
    return OK;
}

enum err apart_repeat(const struct apart *apart, const struct apart_change *change)
{
    static const uint64_t parts[] = {TRACE_CONTENTS, TRACE_APPENDED};
    struct apart_outcome outcome;
    struct trace traces[2];
    struct replay r;
    uint64_t ino = change->op.ino;
    INVARIANT(change->op.code == FS_WRITE && apart->client);
    replay_begin(&r, apart, change, &outcome);
    enum err err = version_route(&r, &ino);
    for (uint32_t i = 0; err == OK && i < 2; i++)
        err = trace_get(r.ws, ino, parts[i], &traces[i]);
    for (uint32_t i = 0; err == OK && i < 2; i++) {
        if (traces[i].asker != apart->client || seen(&r, &traces[i]))
            continue;
        traces[i].other = apart->cause; /* the first replica still finds it its own */
        trace_put(r.ws, ino, parts[i], &traces[i]);
    }
    return err;
}

/* An offline client sends the ancestor. Whoever may read the file `ino` may read that too. */
static enum err adopt_ancestor(struct replay *r, uint64_t ino)
{
    struct inode ancestor = {0}, file = {0};
    if (r->change->ancestor == ANCESTOR_OFFERED) {
        tell_fate(r, APART_ANCESTOR, STAMP_ZERO);
        return ERR_AGAIN;
    }
    if (r->change->ancestor != ANCESTOR_SENT)
        return OK;
    enum err err = get_inode(r, change_ancestor(r->change), &ancestor);
    if (err == OK)
        err = get_inode(r, ino, &file);
    if (err != OK || ancestor.nlink || !inode_is_file(&ancestor) || !inode_is_file(&file))
        return err == ERR_STALE ? OK : err;
    ancestor.uid = file.uid;
    ancestor.gid = file.gid;
    ancestor.mode = file.mode & ~(FS_SUID | FS_SGID);
    ancestor.acl_access = file.acl_access;
    inode_put(&r->call, &ancestor);
    r->ancestor = ancestor.ino;
    return OK;
}

enum err version_keep_ancestor(struct replay *r, uint64_t ino)
{
    struct trace kept;
    if (r->change->set)
        return OK;
    if (!r->apart->task)
        return adopt_ancestor(r, ino);
    enum err err = trace_get(r->ws, ino, TRACE_ANCESTOR, &kept);
    if (err != OK)
        return err;
    if (!same_stamp(kept.other, r->apart->cause))
        return version_ask(r, &(struct apart_task){.kind = TASK_ANCESTOR, .source = ino});
    r->ancestor = kept.ino;
    return OK;
}

/* An offline client has its version, and sends it whole. */
static enum err branch_from_contents(struct replay *r, const struct apart_task *task,
                                     const struct inode *parent, uint64_t *ino)
{
    struct link home;
    bool named, database = false;
    INVARIANT(!r->change->past && r->change->contents);
    if (!r->change->contents->whole) {
        tell_fate(r, APART_WHOLE, STAMP_ZERO);
        return ERR_AGAIN;
    }
    enum err err = version_home(r, parent->ino, &home, &named);
    if (err == OK && !r->change->set && r->apart->sets && !MUTANT(apart_mixes_sets))
        err = has_journal(r, &home, &database);
    if (err == OK && database) { /* AP10: its machine did not know that this is more than a file */
        tell_fate(r, APART_SET, STAMP_ZERO);
        return ERR_AGAIN;
    }
    *ino = r->spare++;
    if (err == OK)
        err = version_clone(r, parent, *ino);
    return err == OK ? version_branch(r, task, *ino) : err;
}

/* Has a right been withdrawn? A version that was begun before that came is finished. */
static enum err is_barred(struct replay *r, const struct inode *inode, struct apart_task *task)
{
    struct trace rights, origin;
    enum err err = trace_get(r->ws, inode->ino, TRACE_RIGHTS, &rights);
    if (err != OK || seen(r, &rights) || MUTANT(apart_rights_kept) || !inode_is_file(inode) ||
        perm_evaluate(&r->change->op.cred, inode, PERM_W) == OK)
        return err;
    err = trace_get(r->ws, inode->ino, TRACE_ORIGIN, &origin);
    bool own = trace_is(&origin) && seen(r, &origin) && !saw_cause(r, &origin);
    if (err == OK && !own && origin.fate != ORIGIN_BARRED && !rights.fate) {
        task->barred = true;
        task->rival = rights.other;
    }
    return err;
}

/* AV5: what others may not see of the author's contents stays so; the author may read them. */
static enum err give_to_author(struct replay *r, uint64_t ino)
{
    struct trace origin;
    struct inode inode = {0};
    enum err err = trace_get(r->ws, ino, TRACE_ORIGIN, &origin);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err != OK || origin.fate != ORIGIN_BARRED || inode.nlink)
        return err;
    inode.uid = r->change->op.cred.uid;
    inode.gid = r->change->op.cred.gid;
    inode.mode = FS_REG | 0600;
    inode.acl_access = (struct bytes){0};
    inode_put(&r->call, &inode);
    return OK;
}

/* It counts as moved by whoever has moved its heir, so that an earlier move does not take both. */
static enum err inherit_move(struct replay *r, const struct whereabouts *heir, uint64_t ino)
{
    struct trace moved, place = {0};
    enum err err = trace_get(r->ws, heir->link.ino, TRACE_PLACE, &moved);
    if (err == OK)
        err = trace_get(r->ws, ino, TRACE_PLACE, &place);
    if (err != OK || moved.left != LEFT_MOVED || (!seen(r, &moved) && !heir->moved.time))
        return err;
    if (!seen(r, &moved)) { /* that may be the time of a save */
        moved.when = heir->moved;
        moved.other = heir->cause;
    }
    moved.dir = place.dir;
    moved.name = place.name;
    if (trace_is(&place) && (place.left != LEFT_MOVED || later(moved.when, place.when)))
        trace_put(r->ws, ino, TRACE_PLACE, &moved);
    return OK;
}

/* As replace in moves.c does for the single calls. */
static enum err save_over_heir(struct replay *r, uint64_t ino, const struct whereabouts *heir)
{
    const struct link *at = &heir->link;
    struct inode inode = {0};
    enum err err = rights_inherit(r, ino, at->ino);
    if (err == OK && heir->where == WHERE_HERE)
        err = get_inode(r, at->ino, &inode);
    if (err != OK || inode.nlink < 2)
        return err;
    return act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at->dir, .name = at->name});
}

/* The version gets a name: where its heir is, or where it was last. */
static enum err resurface(struct replay *r, uint64_t ino)
{
    struct whereabouts at;
    struct link home;
    uint64_t heir;
    bool named;
    enum err err = give_to_author(r, ino);
    if (err == OK)
        err = version_heir(r, ino, &heir);
    if (err != OK || !heir)
        return err == OK ? revive(r, ino) : err;
    err = r->ancestor ? OK : version_keep_ancestor(r, ino);
    if (err == OK)
        err = version_home(r, ino, &home, &named);
    if (err == OK)
        err = version_follow(r, &home, &at);
    if (err == OK && at.where == WHERE_HERE) { /* of several names, that of the save */
        home = at.link;
        err = contest_name(r, &home);
    } else if (err == OK) {
        err = version_home(r, heir, &home, &named);
    }
    if (err == OK && is_folded_save(r))
        err = save_over_heir(r, ino, &at);
    if (err == OK)
        err = contest_relate(r, heir, ino);
    home.ino = ino;
    if (err == OK)
        err = version_put(r, &home);
    return err == OK ? inherit_move(r, &at, ino) : err;
}

/* That which the branch of this very change began with. */
static enum err recall_ancestor(struct replay *r, uint64_t ino)
{
    struct trace kept;
    enum err err = r->apart->task ? trace_get(r->ws, ino, TRACE_ANCESTOR, &kept) : OK;
    if (err == OK && r->apart->task && same_stamp(kept.other, r->apart->cause))
        r->ancestor = kept.ino;
    return err;
}

enum err version_is_unwanted(struct replay *r, const struct inode *inode, bool *yes)
{
    struct trace head, gone = {0}, place = {0}, contest = {0}, origin = {0};
    bool given_up = false;
    *yes = false;
    if (!inode_is_file(inode) || inode->nlink != 1 || r->change->set)
        return OK;
    enum err err = version_head(r->ws, inode->ino, &head);
    if (err == OK && !seen(r, &head))
        err = was_given_up(r, inode->ino, &head, &gone, &given_up);
    if (err != OK || !given_up || gone.when.node != head.when.node)
        return err;
    err = trace_get(r->ws, inode->ino, TRACE_PLACE, &place);
    if (err == OK)
        err = trace_get(r->ws, inode->ino, TRACE_CONTEST, &contest);
    if (err == OK)
        err = trace_get(r->ws, inode->ino, TRACE_ORIGIN, &origin);
    /* An offline client's write may come behind the move that has led into a contest. */
    bool contends = trace_is(&contest) && (saw_cause(r, &contest) || !seen(r, &contest));
    *yes = err == OK && seen(r, &place) && !contends && !trace_is(&origin);
    return err;
}

/* A new branch needs no conflict copy of contents that their own author has removed. */
static enum err drop_unwanted_root(struct replay *r, uint64_t branch)
{
    struct trace origin, gone = {0};
    struct inode root = {0};
    struct link home;
    bool unwanted = false, named = false;
    enum err err = trace_get(r->ws, branch, TRACE_ORIGIN, &origin);
    bool fresh = origin.order == r->apart->order && same_stamp(origin.when, r->change->when);
    if (err != OK || !fresh || origin.fate == ORIGIN_BARRED)
        return err;
    err = get_inode(r, origin.ino, &root);
    if (err == OK)
        err = version_is_unwanted(r, &root, &unwanted);
    if (err == OK && unwanted)
        err = trace_get(r->ws, root.ino, TRACE_GONE, &gone);
    if (err == OK && unwanted)
        err = version_home(r, root.ino, &home, &named);
    if (err != OK || !named)
        return err == ERR_STALE ? OK : err;
    list_drop(r, root.ino, APART_KEPT);
    list_put(r, &(struct link){home.dir, home.name, branch}, APART_KEPT, gone.when);
    struct link has, wants;
    err = contest_place(r, root.ino, &has, &wants);
    home = has.ino ? has : home;
    return err ? err
               : act(r, &(struct fs_op){.code = FS_UNLINK, .ino = home.dir, .name = home.name});
}

static enum err is_linked_unseen(struct replay *r, uint64_t ino, bool *yes)
{
    struct trace_list links = {0};
    enum err err = trace_each(r->ws, ino, TRACE_LINKED, &links);
    *yes = false;
    for (uint32_t i = 0; err == OK && i < links.count; i++)
        *yes |= !seen(r, &links.traces[i]);
    return err;
}

/* A save replaces one name. The names that others have given the file meanwhile keep the old one.
 * *done: it was such a save, and *ino is the new file. */
static enum err detach_save(struct replay *r, const struct inode *inode, uint64_t *ino, bool *done)
{
    const struct fs_op *op = &r->change->op;
    struct whereabouts at = {.where = WHERE_GONE};
    struct trace place = trace_here(r);
    bool may = is_folded_save(r) && inode->nlink && op->name2.len && r->change->contents->whole;
    bool linked = false;
    enum err err = may ? is_linked_unseen(r, inode->ino, &linked) : OK;
    if (err == OK && linked)
        err = locate(r, &(struct link){op->ino2, op->name2, inode->ino}, &at);
    *done = err == OK && linked && (at.where == WHERE_GONE || inode->nlink > 1);
    if (!*done)
        return err;
    err = branch_from_contents(r, &(struct apart_task){.source = inode->ino}, inode, ino);
    if (err == OK && at.where == WHERE_HERE)
        err = act(r, &(struct fs_op){.code = FS_UNLINK, .ino = at.link.dir, .name = at.link.name});
    if (err != OK)
        return err;
    place.dir = at.link.dir;
    place.name = at.link.name;
    trace_put(r->ws, *ino, TRACE_PLACE, &place);
    at.link.ino = *ino;
    return version_put(r, &at.link);
}

enum err version_prepare(struct replay *r, uint64_t *ino, bool appends)
{
    struct apart_task task = {.kind = TASK_BRANCH, .source = *ino};
    struct trace theirs = {0};
    struct inode inode = {0};
    bool detached = false;
    enum err err = get_inode(r, *ino, &inode);
    if (err == OK)
        err = is_barred(r, &inode, &task);
    if (err == OK)
        err = appends ? trace_get(r->ws, *ino, TRACE_CONTENTS, &theirs)
                      : get_contents(r, *ino, &theirs);
    if (err == OK && !task.barred)
        err = detach_save(r, &inode, ino, &detached);
    if (err != OK || detached)
        return err;
    if (!seen(r, &theirs))
        task.rival = theirs.other;
    if (task.barred || (!seen(r, &theirs) && !MUTANT(apart_loses_version))) {
        err = version_keep_ancestor(r, *ino);
        if (err == OK)
            err = r->change->past ? version_ask(r, &task)
                                  : branch_from_contents(r, &task, &inode, ino);
        inode.nlink = 0;
    }
    if (err != OK || inode.nlink > 0)
        return err;
    err = recall_ancestor(r, *ino);
    if (err == OK)
        err = drop_unwanted_root(r, *ino);
    if (err == OK)
        err = resurface(r, *ino);
    return err == OK ? withdraw_note_revived(r, *ino) : err;
}

/* Where the first byte may differ from before. */
static uint64_t first_changed(const struct apart_contents *contents, uint64_t size)
{
    uint64_t first = contents->size < size && !contents->appends ? contents->size : size;
    if (contents->whole)
        return 0;
    if (contents->count && !contents->appends && contents->pieces[0].offset < first)
        return contents->pieces[0].offset;
    return first;
}

enum err version_write(struct replay *r)
{
    const struct apart_contents *contents = r->change->contents;
    uint64_t ino = r->change->op.ino;
    struct trace theirs;
    INVARIANT(contents && keeps_versions(r));
    struct inode inode = {0};
    bool done = false;
    enum err err = was_appended(r, ino, &done);
    if (err == OK && done)
        tell_fate(r, APART_NOTHING, STAMP_ZERO);
    if (err != OK || done)
        return err;
    err = version_prepare(r, &ino, contents->appends);
    if (err == ERR_STALE && !r->change->past)
        return write_anew(r);
    if (err == OK)
        err = get_inode(r, ino, &inode);
    if (err == OK)
        err = get_contents(r, ino, &theirs);
    if (err == OK)
        err = compare_expect(r, ino, first_changed(contents, inode.size));
    if (err == OK && seen(r, &theirs))
        err = keep_set_id(r, ino);
    if (err == OK)
        err = seen(r, &theirs) ? write_own(r, ino) : write_contents(r, ino, contents);
    return err == OK && !MUTANT(apart_first_decides) ? contest_renew(r, ino) : err;
}
