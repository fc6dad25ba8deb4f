/* SPDX-License-Identifier: MIT
 *
 * paths.c: requests name inodes by number, and the kernel of a client that is bound to a user is
 * not trusted to have found them by their paths. So the replica finds a path itself, as NFS does
 * with subtree_check. It needs nothing from the client, so this holds for clients of every release.
 *
 * Definitions
 *   passable    a directory that the user owns or may search, like all directories above it
 *               For a confined call, a scope must also cover it (confinement.c).
 *   reachable   the root, or an inode with a name in a passable directory
 *
 * Invariants
 *   PA1  A bound request is executed only if each inode that it names is reachable: now, or in the
 *        earlier state that it reads.
 *   PA2  An inode without a name is admitted to its owner, to the user who reached it last, and if
 *        the directory of its last known name is passable.
 *   PA3  An open file is exempt where the replica knows of it, by a sealed handle.
 *   PA4  No answer describes an inode that is not reachable. For leases see bound_leases.h.
 *   PA5  The check reads the store, not the request's workspace, so it adds no conflict to a
 *        transaction.
 *   PA6  A file without a valid hint is searched for in all directories, PATHS_STEP buckets at a
 *        time. Other requests are served between the steps.
 *   PA7  The same holds for a confined request, but its user counts for nothing: it has no exempt
 *        open file, and needs the last known name of an inode that has none.
 *   PA8  A bound user reads a snapshot or an old version only if the inode admits that user now.
 *   PA9  The owner of a file may truncate and lock it whatever its mode, as with reads and writes
 *        (perm_use): the file may have been opened before.
 */
#include "core/fs/dir.h"
#include "core/fs/perm.h"
#include "core/replica/clients/private.h"
#include "core/store/replicate.h"
#include "core/wire/listings.h"
#include "core/wire/scopes.h"

#define LIST_NAME ".snapshots"

/* One question: may the call's user use this inode in that state? */
struct check {
    struct call *call;
    struct clients *c;
    uint64_t ino;
    struct stamp at;
    struct scope_use *use; /* of a confined call; else NULL */
};

static const struct fs_cred *cred_of(const struct call *call)
{
    return &call->request.op.cred;
}

static bool is_bound(const struct call *call)
{
    return cred_of(call)->bound && cred_of(call)->uid != 0;
}

static bool checks_user(const struct call *call)
{
    return is_bound(call) && !cred_of(call)->checked; /* PA3 */
}

/* --- reading --- */

enum err paths_read_inode(struct call *call, struct stamp at, uint64_t ino, struct inode *out)
{
    struct object_version version;
    enum err err = store_get(call->clients->store, key_inode(ino), at, &version);
    if (err != OK || !version.present)
        return err != OK ? err : ERR_NOENT;
    return inode_decode(&call->request.ws.arena, ino, version.value, out);
}

static enum err read_inode(const struct check *k, uint64_t ino, struct inode *out)
{
    return paths_read_inode(k->call, k->at, ino, out);
}

static enum err user_passes(const struct check *k, uint64_t ino)
{
    if (!checks_user(k->call) || (stamp_equal(k->at, STAMP_MAX) && passes_take(k->call, ino)))
        return OK;
    k->call->bound.has_passes = false;
    for (uint32_t depth = 0; depth < PATHS_DEPTH_MAX; depth++) {
        struct inode dir;
        enum err err = read_inode(k, ino, &dir);
        if (err == OK && !passes_may_search(cred_of(k->call), &dir))
            err = ERR_ACCES;
        if (err != OK || ino == FS_ROOT_INO)
            return err == ERR_NOENT ? ERR_STALE : err;
        ino = dir.parent;
    }
    return ERR_STALE;
}

static enum err passable(const struct check *k, uint64_t ino)
{
    enum err err = user_passes(k, ino);
    return err == OK && k->use ? confinement_covers_contents(k->call, k->at, ino, k->use) : err;
}

static bool is_named_there(const struct check *k, uint64_t dir, uint64_t hash)
{
    struct dir_bucket bucket = {.key = {OBJECT_DIRENT, dir, hash}};
    struct object_version version;
    if (!dir || store_get(k->c->store, bucket.key, k->at, &version) != OK || !version.present ||
        bucket_decode(&k->call->request.ws.arena, version.value, &bucket) != OK)
        return false;
    for (uint32_t i = 0; i < bucket.count; i++)
        if (bucket.entries[i].ino == k->ino)
            return true;
    return false;
}

static bool may_read_earlier(const struct call *call)
{
    const struct fs_op *op = &call->request.op;
    return op->txn ? fs_only_reads(op) : op->ino == FS_VERSIONS_INO && op->state_time;
}

static void note_name(const struct call *call, uint64_t ino, uint64_t dir, uint64_t bucket)
{
    struct name_hint *hint = ino ? name_hints_take(&call->clients->paths.hints, ino, true) : NULL;
    if (!hint)
        return;
    hint->dir = dir;
    hint->bucket = bucket;
    hint->earlier = may_read_earlier(call);
}

void paths_note_supplied(const struct call *call, uint64_t ino, struct tree_position name)
{
    if (is_bound(call))
        note_name(call, ino, name.dir, name.hash);
}

static void note_user(const struct call *call, uint64_t ino)
{
    if (ino && is_bound(call))
        name_hints_take(&call->clients->paths.hints, ino, true)->user = cred_of(call)->uid;
}

/* --- one inode in one state --- */

static bool is_refusal(enum err err)
{
    return err == ERR_ACCES || err == ERR_READ_ONLY;
}

/* PA2, PA7 */
static enum err check_nameless(const struct check *k, bool owned)
{
    const struct name_hint *hint = name_hints_find(&k->c->paths.hints, k->ino);
    const uint64_t dir = hint ? hint->dir : 0;
    enum err err = OK;
    if (checks_user(k->call) && !owned && !(hint && hint->user == cred_of(k->call)->uid))
        err = dir ? user_passes(k, dir) : ERR_STALE;
    if (err != OK || !k->use)
        return err;
    err = dir && !hint->earlier ? confinement_covers_contents(k->call, k->at, dir, k->use)
                                : ERR_STALE;
    return err == ERR_STALE && confinement_covers_volume(k->call, k->use) ? OK : err;
}

static enum err check_directory(const struct check *k, const struct inode *dir, bool owned)
{
    enum err err = owned || k->ino == FS_ROOT_INO ? OK : user_passes(k, dir->parent);
    return err == OK && k->use ? confinement_covers_dir(k->call, k->at, k->ino, k->use) : err;
}

/* A client that reads may say where it has found the file, as guests do (core/fs/reach.c). */
static void take_client_hint(const struct check *k)
{
    const struct fs_op *op = &k->call->request.op;
    if (k->ino != op->ino || !op->name2.len || !fs_only_reads(op))
        return;
    uint64_t hash = name_hash(replica_volume(k->c->replica), op->name2);
    if (is_named_there(k, op->ino2, hash))
        note_name(k->call, k->ino, op->ino2, hash);
}

/* NOENT: it does not exist in that state. AGAIN: only a search can tell. */
static enum err check_inode(const struct check *k)
{
    struct inode inode;
    enum err err = read_inode(k, k->ino, &inode);
    if (err != OK)
        return err;
    const bool owned = inode.nlink == 0 && inode.uid == cred_of(k->call)->uid; /* PA2 */
    if (inode_is_dir(&inode))
        return check_directory(k, &inode, owned);
    if (inode.nlink == 0)
        return check_nameless(k, owned);
    take_client_hint(k);
    const struct name_hint *hint = name_hints_find(&k->c->paths.hints, k->ino);
    if (!hint || !is_named_there(k, hint->dir, hint->bucket))
        return ERR_AGAIN;
    err = passable(k, hint->dir);
    return is_refusal(err) && inode.nlink > 1 ? ERR_AGAIN : err;
}

/* --- PA6: the search --- */

struct step {
    const struct check *check;
    struct arena arena;
    struct object_key last; /* that was read */
    bool found, ended;
};

/* Fills free slots with the names that it passes, so that one search serves many files. */
static bool read_bucket(void *ctx, const struct object_key *key,
                        const struct object_version *version)
{
    struct step *step = ctx;
    struct name_hints *hints = &step->check->c->paths.hints;
    struct dir_bucket bucket = {.key = *key};
    step->ended = key->kind != OBJECT_DIRENT;
    if (step->ended)
        return false;
    step->last = *key;
    arena_reset(&step->arena);
    if (bucket_decode(&step->arena, version->value, &bucket) != OK)
        return true;
    for (uint32_t i = 0; i < bucket.count; i++) {
        const struct dir_entry *entry = &bucket.entries[i];
        step->found |= entry->ino == step->check->ino;
        struct name_hint *hint =
            entry->type != FS_DIR && entry->ino ? name_hints_take(hints, entry->ino, false) : NULL;
        if (hint && !hint->dir) {
            hint->dir = key->ino;
            hint->bucket = key->sub;
            hint->earlier = may_read_earlier(step->check->call);
        }
    }
    return !step->found;
}

/* One step. AGAIN: there are more directories. */
static enum err search(const struct check *k)
{
    struct path_search *s = &k->call->search;
    if (s->ino != k->ino || !stamp_equal(s->at, k->at))
        *s = (struct path_search){k->ino, k->at, {.kind = OBJECT_DIRENT}, ERR_STALE};
    struct step step = {.check = k};
    struct store_walk walk = {.from = s->next, .at = k->at, .most = PATHS_STEP, .brief = true};
    arena_init(&step.arena);
    enum err err = store_walk(k->c->store, &walk, read_bucket, &step);
    arena_free(&step.arena);
    if (err != OK)
        return err;
    if (!step.found) {
        s->next = walk.next;
        return walk.more && !step.ended && walk.next.kind == OBJECT_DIRENT ? ERR_AGAIN : s->refusal;
    }
    s->next = (struct object_key){OBJECT_DIRENT, step.last.ino, step.last.sub + 1};
    s->refusal = passable(k, step.last.ino);
    if (s->refusal != OK)
        return ERR_AGAIN; /* it may have another name */
    note_name(k->call, k->ino, step.last.ino, step.last.sub);
    s->ino = 0;
    return OK;
}

/* --- a request --- */

static bool lists_versions(const struct fs_op *op)
{
    return op->ino == FS_VERSIONS_INO && op->code == FS_READDIR;
}

/* The state other than the newest that the call reads. False: there is none. *whole: its
 * directories can be read. */
static bool earlier_state(const struct call *call, struct stamp *at, bool *whole)
{
    const struct fs_op *op = &call->request.op;
    if (lists_versions(op)) {
        *at = (struct stamp){.time = op->state_time, .node = UINT32_MAX};
        *whole = store_readable(call->clients->store, *at);
        return op->state_time != 0;
    }
    if (!op->txn || snapshot_read_state(call, at, whole))
        return op->txn != 0;
    const struct transaction *t = call->transaction
                                      ? call->transaction
                                      : transaction_of(call->clients, call->session, op->txn);
    if (t)
        *at = t->at;
    return t && !t->ended && !t->live;
}

/* Does it read a snapshot, or another earlier state that is no transaction's? */
static bool reads_snapshot(const struct call *call, struct stamp *at)
{
    bool whole = false;
    return call->request.op.txn && snapshot_read_state(call, at, &whole) && whole;
}

/* CF1 of confinement.c: what is granted now does not open what lay elsewhere then. */
static enum err admit_in_snapshot(const struct check *then)
{
    enum err err = check_inode(then);
    return err == ERR_AGAIN ? search(then) : err;
}

/* PA8 */
static bool is_closed_since(const struct check *now)
{
    const struct fs_op *op = &now->call->request.op;
    const bool reads = op->code == FS_READ || op->code == FS_OPEN || op->code == FS_READDIR;
    struct inode inode;
    struct stamp at;
    bool whole;
    if (!checks_user(now->call) || !op->txn || !snapshot_read_state(now->call, &at, &whole) ||
        read_inode(now, now->ino, &inode) != OK || inode.uid == op->cred.uid)
        return false;
    if (reads && perm_evaluate(&op->cred, &inode, PERM_R) != OK)
        return true;
    const struct name_hint *hint = name_hints_find(&now->c->paths.hints, now->ino);
    const uint64_t dir = inode_is_dir(&inode) ? inode.parent : hint ? hint->dir : 0;
    return dir && user_passes(now, dir) == ERR_ACCES;
}

/* PA1. NOENT: it exists in neither state; AGAIN: a search is under way. */
static enum err admit(struct call *call, uint64_t ino, struct scope_use *use)
{
    struct check now = {call, call->clients, ino, STAMP_MAX, use}, then = now;
    if (ino == FS_ROOT_INO && !use)
        return OK;
    if (is_closed_since(&now))
        return ERR_ACCES;
    if (use && !lists_versions(&call->request.op) && reads_snapshot(call, &then.at))
        return admit_in_snapshot(&then);
    bool whole = false, earlier = earlier_state(call, &then.at, &whole);
    enum err err = check_inode(&now);
    if (use && use->writes && err == ERR_AGAIN)
        return search(&now);
    if (use && use->writes && is_refusal(err))
        return err; /* although its transaction may have seen it in a scope */
    enum err before = earlier && whole && err != OK ? check_inode(&then) : ERR_NOENT;
    if (before == OK)
        err = OK;
    else if (before == ERR_AGAIN || err == ERR_AGAIN)
        err = search(before == ERR_AGAIN ? &then : &now);
    else if (err == ERR_NOENT && earlier && !whole) /* a version that is kept for its number */
        err = check_nameless(&now, false);
    else if (err == ERR_NOENT)
        err = before;
    if (err == OK)
        note_user(call, ino);
    return err;
}

static bool is_new(const struct call *call, uint64_t ino)
{
    const uint64_t txn = call->request.op.txn;
    const struct transaction *t = call->transaction;
    if (!t && txn)
        t = transaction_of(call->clients, call->session, txn);
    return t && transaction_made(t, ino);
}

/* An inode that the store lacks was created by the call's transaction, or the operation fails by
 * itself. Not so for a list of versions, which looks further back. A confined call does not rely on
 * that failure: the inode may exist when the call has waited. */
static enum err admit_operand(struct call *call, uint64_t ino, struct scope_use *use)
{
    if (use && !checks_user(call) && confinement_covers_volume(call, use) && !use->squashed)
        return OK;
    if (use && is_new(call, ino)) {
        confinement_covers_new(call, use);
        return OK;
    }
    enum err err = admit(call, ino, use);
    if (err != ERR_NOENT)
        return err;
    const struct check now = {call, call->clients, ino, STAMP_MAX, use};
    const bool versions = lists_versions(&call->request.op);
    return versions || use ? check_nameless(&now, !versions) : OK;
}

/* A new file continues the versions of `ino2`, and whoever reaches it can read those. */
static void check_predecessor(struct call *call)
{
    struct fs_op *op = &call->request.op;
    struct scope_use use = {.writes = false};
    const struct check now = {call, call->clients, op->ino2, STAMP_MAX,
                              call_is_confined(call) ? &use : NULL};
    if (op->code == FS_SETATTR && op->ino2 && check_inode(&now) != OK &&
        check_nameless(&now, false) != OK)
        op->ino2 = 0;
}

/* PA4: a directory that may be read and not searched shows names only. */
static void limit_listing(struct call *call)
{
    struct fs_op *op = &call->request.op;
    struct check k = {call, call->clients, op->ino, STAMP_MAX, NULL};
    struct inode dir;
    bool whole;
    if (op->code != FS_READDIR || op->cred.checked)
        return;
    if (!earlier_state(call, &k.at, &whole))
        k.at = STAMP_MAX;
    if (read_inode(&k, op->ino, &dir) == OK && dir.uid != op->cred.uid &&
        perm_evaluate(&op->cred, &dir, PERM_X) != OK)
        op->flags &= ~(uint32_t)FS_READDIR_PLUS;
}

/* Directories above a scope are passed whatever their mode, except by a bound user. */
static bool traverses(struct call *call)
{
    struct check k = {call, call->clients, call->request.op.ino, STAMP_MAX, NULL};
    if (!reads_snapshot(call, &k.at))
        k.at = STAMP_MAX;
    if (!confinement_traverses(call, k.at) || (checks_user(call) && check_inode(&k) != OK))
        return false;
    call->request.op.cred.checked |= !is_bound(call);
    return true;
}

/* `uses`: of both operands, or NULL. */
static enum err check_operands(struct call *call, struct scope_use *uses)
{
    const struct fs_op *op = &call->request.op;
    if (lists_versions(op))
        return admit_operand(call, op->ino2, uses);
    enum err err = admit_operand(call, op->ino, uses);
    const bool joins = op->code == FS_LINK || op->code == FS_RENAME;
    if (err == OK && (joins || op->code == FS_COPY))
        err = admit_operand(call, op->ino2, uses ? &uses[1] : NULL);
    if (err == OK && uses && joins && uses[0].squashed != uses[1].squashed)
        return ERR_XDEV; /* CF5 of confinement.c */
    return err;
}

/* A client shows the snapshots where the volume has no file of their name. */
static bool seeks_snapshots(const struct fs_op *op)
{
    return op->code == FS_LOOKUP && op->ino == FS_ROOT_INO && op->name.len == strlen(LIST_NAME) &&
           memcmp(op->name.data, LIST_NAME, op->name.len) == 0;
}

static enum err check_confined(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    struct scope_use uses[2] = {{.writes = confinement_writes(op)}, {.writes = true}};
    const bool names_nothing = op->code == FS_BEGIN || op->code == FS_ROLLBACK ||
                               fs_settles(op->code) ||
                               (op->code == FS_SEEK && op->flags == FS_SEEK_CHANGES) ||
                               (op->ino >= FS_VERSIONS_INO && !lists_versions(op));
    struct stamp at;
    call->coverage = COVERED_NOT;
    enum err err = confinement_screen(call);
    if (err != OK || names_nothing || traverses(call))
        return err;
    err = check_operands(call, uses);
    if (err == ERR_ACCES && seeks_snapshots(op))
        return ERR_NOENT;
    if (err == OK)
        call->coverage = uses[0].squashed ? COVERED_SQUASHED : COVERED_FULLY;
    if (err == OK && (uses[0].squashed || uses[1].squashed))
        confinement_squash(call, reads_snapshot(call, &at) ? at : STAMP_MAX);
    return err;
}

/* PA9 */
static void exempt_owner(struct call *call)
{
    struct fs_op *op = &call->request.op;
    const bool truncates =
        op->code == FS_SETATTR && (op->set & ~(uint32_t)FS_SET_MTIME_NOW) == FS_SET_SIZE;
    struct inode inode;
    if ((truncates || op->code == FS_LOCK) && checks_user(call) && !op->txn &&
        paths_read_inode(call, STAMP_MAX, op->ino, &inode) == OK && inode.uid == op->cred.uid)
        op->cred.checked = call->bound.is_by_owner = true;
}

/* What an earlier check of the call has found is void. */
static void begin_check(struct call *call)
{
    const struct session *session = bound_session_of(call);
    call->request.op.cred.checked &= !call->bound.is_by_owner;
    call->bound.is_by_owner = false;
    call->bound.has_passes = session != NULL;
    call->bound.withdrawals = session ? session->bound.withdrawals : 0;
    bound_renew_groups(call);
}

static enum err check_request(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (op->code == FS_SEEK && op->flags == FS_SEEK_CHANGES && checks_user(call))
        return ERR_ACCES;                                  /* PA4 */
    if (op->code == FS_LOCK && op->lock.type == LOCK_NONE) /* giving a lock back */
        return call_is_confined(call) ? confinement_screen(call) : OK;
    enum err err = call_is_confined(call) ? check_confined(call) : check_operands(call, NULL);
    if (err != OK || lists_versions(op))
        return err;
    check_predecessor(call);
    limit_listing(call);
    exempt_owner(call);
    return OK;
}

static void next_step(struct env_timer *timer)
{
    struct clients *c = OWNER(timer, struct clients, paths.timer);
    struct call *call = c->paths.searching.first;
    if (!call)
        return;
    if (call->dropped || (!call_is_near(call) && !leads(c)))
        call_free(call); /* C3 of serve.c */
    else
        call_execute(call);
    if (c->paths.searching.first)
        c->env->ops->timer_start(c->env, timer, 1);
}

bool paths_admit(struct call *call)
{
    INVARIANT(!call_is_confined(call));
    begin_check(call);
    return !checks_user(call) || check_request(call) == OK;
}

bool paths_takes(struct call *call)
{
    struct clients *c = call->clients;
    begin_check(call);
    if (!checks_user(call) && !call_is_confined(call))
        return false;
    enum err err = check_request(call);
    if (err == OK)
        return false;
    if (err != ERR_AGAIN) {
        call_answer_now(call, err);
        return true;
    }
    if (!c->paths.searching.first) {
        c->paths.timer.fire = next_step;
        c->env->ops->timer_start(c->env, &c->paths.timer, 1);
    }
    call_block(call, REASON_PATH);
    return true;
}

/* --- results --- */

/* PA4 */
static void filter_trash(struct call *call)
{
    struct fs_result *result = &call->request.result;
    struct fs_entry *kept =
        ARENA_ARRAY(&call->request.ws.arena, struct fs_entry, result->entry_count + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < result->entry_count; i++) {
        const struct trash_entry entry = trash_entry_decode(&result->entries[i]);
        struct scope_use use = {.writes = false};
        const struct check now = {call, call->clients, entry.attr.ino, STAMP_MAX,
                                  call_is_confined(call) ? &use : NULL};
        struct check then = now;
        then.at = (struct stamp){stamp_time(entry.removed_ns - 1000), UINT32_MAX}; /* 1 us before */
        /* CF1 of confinement.c: a directory may have entered a scope after the removal. */
        const bool open_now = !call_is_confined(call) && passable(&now, entry.dir) == OK;
        if (!open_now && passable(&then, entry.dir) != OK)
            continue;
        if (use.squashed && cred_of(call)->uid == 0 && entry.attr.uid != SCOPE_NOBODY)
            continue; /* trash.c has listed every user's for root */
        if (call_is_confined(call))
            note_name(call, entry.attr.ino, entry.dir, 0);
        note_user(call, entry.attr.ino);
        kept[count++] = result->entries[i];
    }
    result->entries = kept;
    result->entry_count = count;
}

/* An earlier inode without a known name counts as lying where its successor does. */
static void note_version(struct call *call, uint64_t ino)
{
    struct name_hints *hints = &call->clients->paths.hints;
    const struct name_hint *successor = name_hints_find(hints, call->request.op.ino2);
    const struct name_hint *own = name_hints_find(hints, ino);
    if (call_is_confined(call) && ino && successor && !(own && own->dir && !own->earlier)) {
        const struct name_hint place = *successor;
        note_name(call, ino, place.dir, 0);
        name_hints_find(hints, ino)->earlier = place.earlier;
    }
    note_user(call, ino);
}

/* The earlier inodes of a file that was reached. */
static void note_versions(struct call *call)
{
    const struct fs_result *result = &call->request.result;
    note_version(call, result->attr.ino);
    for (uint32_t i = 0; i < result->entry_count; i++)
        note_version(call, result->entries[i].attr.ino);
}

static void note_entry(const struct call *call, const struct fs_attr *attr, uint64_t dir,
                       struct bytes name)
{
    if ((attr->mode & FS_TYPE) != FS_DIR)
        note_name(call, attr->ino, dir, name_hash(replica_volume(call->clients->replica), name));
}

static void note_names(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    if (op->code == FS_LOOKUP || op->code == FS_MKNOD || op->code == FS_SYMLINK)
        note_entry(call, &result->attr, op->ino, op->name);
    if (op->code == FS_TMPFILE || (op->code == FS_UNLINK && result->attr.nlink == 0))
        note_name(call, result->attr.ino, op->ino, 0);
    if (op->code == FS_RENAME && result->attr2.nlink == 0)
        note_name(call, result->attr2.ino, op->ino2, 0);
    if (op->code == FS_LINK || op->code == FS_RENAME)
        note_entry(call, &result->attr, op->ino2, op->name2);
    if (op->code == FS_RENAME && (op->flags & FS_RENAME_EXCHANGE))
        note_entry(call, &result->attr2, op->ino, op->name);
    for (uint32_t i = 0; op->code == FS_READDIR && i < result->entry_count; i++)
        note_entry(call, &result->entries[i].attr, op->ino, result->entries[i].name);
}

/* Once a bound or confined client has used the replica, it also follows the changes of others. */
void paths_executed(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    bool bound = is_bound(call) || call_is_confined(call);
    if (call->request.err != OK || !(bound || (call->change && call->clients->paths.hints.size)))
        return;
    if (op->ino < FS_VERSIONS_INO)
        note_names(call);
    else if (bound && lists_versions(op))
        note_versions(call);
    else if (bound && op->ino == FS_TRASH_INO)
        filter_trash(call);
}

void paths_end(struct clients *c)
{
    c->env->ops->timer_stop(c->env, &c->paths.timer);
    name_hints_free(&c->paths.hints);
    hash_free(&c->paths.coverings);
}
