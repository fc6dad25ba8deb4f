/* SPDX-License-Identifier: MIT
 *
 * replay.c: one change of a machine that was apart; the law is in replay.h.
 */
#include "core/replica/reconcile/sets.h"
#include "core/replica/reconcile/versions.h"

const char *apart_fate_text(enum apart_fate fate)
{
    static const char *const texts[APART_FATE_COUNT] = {
        [APART_DONE] = "done",
        [APART_NOTHING] = "there was nothing left to change",
        [APART_KEPT] = "it was not removed, because others had changed or moved it",
        [APART_BESIDE] = "two machines changed it, and both versions are there",
        [APART_OVERRULED] = "two machines set different values, and the later one holds",
        [APART_IMPOSSIBLE] = "it could not happen any more after what others had done",
        [APART_FORBIDDEN] = "the right to do it had been withdrawn",
        [APART_WHOLE] = "the whole contents are needed",
        [APART_ASIDE] = "the machine was away for too long: what it wrote is in this directory",
        [APART_SET] = "the whole set of files is needed",
        [APART_ANCESTOR] = "the common ancestor is needed",
        [APART_LATE] = "the machine was away for too long, so this was not done",
        [APART_UNDONE] = "the transaction did not fit in with what others had done meanwhile, and "
                         "is undone",
        [APART_SPARED] = "the transaction did not fit in with what others had done meanwhile, and "
                         "is undone: what it wrote is in this directory",
        [APART_COMBINED] = "two machines set different permissions, and it has only what both "
                           "allow or one granted",
        [APART_ANEW] = "after what others had done, a rule came to another result than before",
        [APART_QUARANTINED] = "a state transfer could not take this snapshot, rename or attribute: "
                              "it is in that node's quarantine",
        [APART_OUTLIVES] = "that node had removed or rewritten it, but a state transfer has kept "
                           "this version",
    };
    return (unsigned)fate < APART_FATE_COUNT ? texts[fate] : "unknown";
}

bool saw_cause(const struct replay *r, const struct trace *trace)
{
    const struct past *past = r->change->past;
    return past ? past_has(past, trace->other) : trace->order <= r->change->seen;
}

bool seen(const struct replay *r, const struct trace *trace)
{
    uint32_t by = trace->when.node;
    bool own = by == r->change->when.node || (by && by == r->change->life);
    return !trace_is(trace) || saw_cause(r, trace) || own || MUTANT(apart_sees_all);
}

void tell_fate(struct replay *r, enum apart_fate fate, struct stamp other)
{
    r->out->fate = fate;
    r->out->other = other;
}

void tell_beside(struct replay *r, const struct link *link, struct stamp other)
{
    tell_fate(r, APART_BESIDE, other);
    r->out->ino = link->ino;
    r->out->dir = link->dir;
    r->out->name = link->name;
}

/* --- doing something --- */

void keep_trace(struct replay *r, uint64_t ino, uint64_t part, const struct trace *trace)
{
    struct object_version version;
    r->incomplete |= ws_get(r->ws, trace_key(ino, part), &version) != OK;
    trace_put(r->ws, ino, part, trace);
}

void drop_trace(struct replay *r, uint64_t ino, uint64_t part)
{
    struct object_version version;
    if (ws_get(r->ws, trace_key(ino, part), &version) != OK)
        r->incomplete = true;
    else if (version.present)
        ws_delete(r->ws, trace_key(ino, part));
}

/* Clients take a file's change time for its version. But the parts of an offline change all have
 * one time, and a concurrent change may have an earlier one than the file. */
enum err renew_version(struct replay *r, const struct fs_attr *attr)
{
    struct object_version supplied;
    struct trace theirs = {0};
    struct inode inode = {0};
    if ((attr->mode & FS_TYPE) != FS_REG || is_legacy(r->apart) ||
        !ws_supplied(r->ws, key_inode(attr->ino), &supplied) || !supplied.present)
        return OK;
    enum err err = inode_decode(&r->ws->arena, attr->ino, supplied.value, &inode);
    int64_t before = inode.ctime;
    if (err != OK || attr->ctime > before || before == INT64_MAX)
        return err;
    if (r->change->past) /* else its author has had the answer with that time */
        err = get_contents(r, attr->ino, &theirs);
    if (err != OK || (r->change->past && seen(r, &theirs)))
        return err;
    err = get_inode(r, attr->ino, &inode);
    inode.ctime = before + 1;
    if (err == OK)
        inode_put(&r->call, &inode);
    return err;
}

enum err act_quietly(struct replay *r, struct fs_op *op)
{
    op->cred = r->plain.cred;
    op->now = r->plain.now;
    enum err err;
    do
        err = fs_apply(r->ws, r->apart->volume, op, &r->result);
    while (err == OK && r->result.again);
    bool renews = err == OK && !fs_only_reads(op) && !(op->set & FS_SET_CTIME);
    return renews ? renew_version(r, &r->result.attr) : err;
}

enum err act_as(struct replay *r, struct fs_op *op, struct stamp when)
{
    enum err err = act_quietly(r, op);
    if (err == OK)
        apart_note(r->apart, when, op, &r->result);
    bool removes = op->code == FS_UNLINK || op->code == FS_RMDIR;
    return err == OK && removes && keeps_versions(r)
               ? contest_leave(r, r->result.attr.ino, &(struct link){op->ino, op->name, 0})
               : err;
}

enum err act(struct replay *r, struct fs_op *op)
{
    return act_as(r, op, r->change->when);
}

enum err get_inode(struct replay *r, uint64_t ino, struct inode *out)
{
    return inode_get(&r->call, ino, ERR_STALE, out);
}

/* The author's machine has looked at the rights that it knew. */
enum err forbidden(struct replay *r, uint64_t ino, uint32_t mask, bool *yes)
{
    struct trace rights;
    struct inode inode;
    *yes = false;
    enum err err = trace_get(r->ws, ino, TRACE_RIGHTS, &rights);
    if (err != OK || seen(r, &rights) || MUTANT(apart_rights_kept))
        return err;
    err = get_inode(r, ino, &inode);
    if (err == OK && perm_evaluate(&r->change->op.cred, &inode, mask) != OK) {
        tell_fate(r, APART_FORBIDDEN, rights.when);
        *yes = true;
    }
    return err;
}

/* --- which function --- */

static enum err replay_kind(struct replay *r)
{
    bool versions = keeps_versions(r);
    if (r->change->op.code == FS_TMPFILE)
        return replay_make_nameless(r);
    if (is_late(r) && r->change->op.code != FS_WRITE)
        return replay_late(r);
    switch (r->change->op.code) {
    case FS_MKNOD:
    case FS_MKDIR:
    case FS_SYMLINK:
        return replay_make(r);
    case FS_LINK:
        return replay_link(r);
    case FS_RENAME:
        return set_rename(r);
    case FS_UNLINK:
    case FS_RMDIR:
        return versions ? version_remove(r) : replay_remove(r);
    case FS_WRITE:
        return replay_contents(r);
    case FS_SETATTR:
        return versions ? version_attributes(r) : replay_setattr(r);
    case FS_SETXATTR:
    case FS_REMOVEXATTR:
        return versions ? version_attributes(r) : replay_xattr(r);
    default:
        return ERR_INVAL;
    }
}

/* The change names the versions that its author had. */
static enum err route(struct replay *r, struct apart_change *change)
{
    enum fs_code code = change->op.code;
    bool removes = code == FS_UNLINK || code == FS_RMDIR || code == FS_RENAME;
    if (fs_makes_inode(code) || change->nameless)
        return OK;
    if (!removes)
        return version_route(r, &change->op.ino);
    struct link from = {change->op.ino, change->op.name, change->subject};
    struct link to = {change->op.ino2, change->op.name2, change->replaced};
    enum err err = version_route_name(r, &from);
    if (err == OK && to.ino)
        err = version_route_name(r, &to);
    if (err == OK && code == FS_UNLINK)
        err = withdraw_before_removal(r, change->subject, &from.ino);
    else if (err == OK && to.ino && !(change->op.flags & FS_RENAME_EXCHANGE))
        err = withdraw_before_removal(r, change->replaced, &to.ino);
    change->subject = from.ino;
    change->replaced = to.ino;
    return err;
}

/* Conflict copies are named after the node. */
static enum err note_machine(struct replay *r)
{
    const struct apart_versions *versions = r->change->versions;
    uint64_t part = TRACE_NODE | r->change->when.node >> 16;
    struct trace trace;
    if (!versions || !versions->machine.len || !(r->change->when.node >> 16))
        return OK;
    enum err err = trace_get(r->ws, 0, part, &trace);
    if (err == OK && !same_bytes(trace.name, versions->machine))
        trace_put(r->ws, 0, part, &(struct trace){.when = {1, 0}, .name = versions->machine});
    return err;
}

/* An offline client has made the file and replaced it by a save, which now has its inode. */
static bool makes_saved_file(const struct apart_change *change)
{
    return !change->past && change->op.code == FS_MKNOD && change->subject &&
           change->subject != change->op.new_ino;
}

static enum err replay_one(struct replay *r, struct apart_change *change)
{
    enum err err = note_machine(r);
    if (err == OK)
        err = set_recall(r, change);
    bool asked = false, in_set = change->set && !MUTANT(apart_mixes_sets);
    if (err == OK && in_set && !change->versions)
        err = replay_in_set(r, &asked);
    in_set &= change->versions && keeps_versions(r);
    if (err == OK && in_set)
        err = together_enter(r, change);
    if (err == OK && !asked && keeps_versions(r))
        err = route(r, change);
    if (err == OK && !asked)
        err = set_ask_for_database(r, &asked);
    if (err != OK || asked)
        return err;
    err = replay_kind(r);
    r->change = change;
    if (err == OK && r->wrote && change->op.code == FS_WRITE && !is_legacy(r->apart))
        err = is_folded_save(r) ? version_forsake(r, r->named)
                                : version_reroute(r, r->named, r->wrote);
    if (err == OK && makes_saved_file(change))
        err = version_forsake(r, change->op.new_ino);
    if (err == OK && keeps_versions(r))
        err = forsake_removed(r);
    if (err == OK && in_set)
        err = together_leave(r);
    if (err == OK && keeps_versions(r))
        err = backups_settle(r);
    if (err == OK && keeps_versions(r))
        err = withdraw_settle(r);
    return err == OK ? contests_settle(r) : err;
}

/* Errors that say that the tree is not as the author had it. */
static bool is_impossible(enum err err)
{
    switch (err) {
    case ERR_NOENT:
    case ERR_EXIST:
    case ERR_NOTDIR:
    case ERR_ISDIR:
    case ERR_NOTEMPTY:
    case ERR_ACCES:
    case ERR_PERM:
    case ERR_INVAL:
    case ERR_NAMETOOLONG:
    case ERR_MLINK:
    case ERR_FBIG:
    case ERR_NODATA:
    case ERR_XATTR_TOO_BIG:
    case ERR_XATTR_NOSPC:
    case ERR_DIR_COLLISION:
    case ERR_NOTSUP:
    case ERR_STALE:
        return true;
    default:
        return false;
    }
}

void replay_begin(struct replay *r, const struct apart *apart, const struct apart_change *change,
                  struct apart_outcome *out)
{
    *r = (struct replay){.named = change->op.ino,
                         .apart = apart,
                         .change = change,
                         .out = out,
                         .ws = apart->ws,
                         .plain = {.cred = change->op.cred, .now = change->op.now},
                         .spare = change->spare};
    *out = (struct apart_outcome){0};
    r->plain.cred.checked = true;
    r->plain.cred.cap_fsetid = false; /* AP8 */
    r->call = (struct fs_call){apart->ws, apart->volume, &r->plain, &r->result, false};
}

enum err apart_replay(const struct apart *apart, const struct apart_change *change,
                      struct apart_outcome *out)
{
    struct apart_change routed = *change;
    struct replay r;
    uint64_t mark = ws_mark(apart->ws);
    replay_begin(&r, apart, &routed, out);
    enum err err = replay_one(&r, &routed);
    if (r.incomplete)
        err = ERR_NEED;
    if (err == ERR_AGAIN && r.shortens) {
        ws_rollback(apart->ws, mark);
        *out = (struct apart_outcome){0};
        err = shorten_first(&r);
    }
    if (err == ERR_AGAIN) { /* more is needed first: of the author, or of a task */
        ws_rollback(apart->ws, mark);
        out->waits = apart->task != NULL;
        return OK;
    }
    INVARIANT(err != ERR_NEED || apart->ws->need_count > 0);
    if (err == OK && r.call.contradiction)
        err = ERR_CORRUPT;
    if (err != OK || out->fate == APART_WHOLE || out->fate == APART_SET ||
        out->fate == APART_FORBIDDEN)
        ws_rollback(apart->ws, mark);
    if (!is_impossible(err))
        return err;
    bool withdrawn = !r.plain.cred.checked && (err == ERR_PERM || err == ERR_ACCES);
    *out = (struct apart_outcome){.fate = withdrawn ? APART_FORBIDDEN : APART_IMPOSSIBLE};
    return OK;
}
