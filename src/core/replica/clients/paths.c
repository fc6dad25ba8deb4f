/* SPDX-License-Identifier: MIT
 *
 * paths.c: requests name inodes by number, and the kernel of a client that is bound to a user is
 * not trusted to have found them by their paths. So the replica finds a path itself, as NFS does
 * with subtree_check. It needs nothing from the client, so this holds for clients of every release.
 *
 * Definitions
 *   passable    a directory that the user owns or may search, like all directories above it
 *   reachable   the root, or an inode with a name in a passable directory
 *
 * Invariants
 *   PA1  A bound request is executed only if each inode that it names is reachable: now, or in the
 *        earlier state that it reads.
 *   PA2  An inode without a name is admitted to its owner, to the user who reached it last, and if
 *        the directory of its last known name is passable.
 *   PA3  An open file is exempt where the replica knows of it, by a sealed handle.
 *   PA4  No answer describes an inode that is not reachable. (Bound clients get no leases.)
 *   PA5  The check reads the store, not the request's workspace, so it adds no conflict to a
 *        transaction.
 *   PA6  A file without a valid hint is searched for in all directories, PATHS_STEP buckets at a
 *        time. Other requests are served between the steps.
 */
#include "core/fs/dir.h"
#include "core/fs/perm.h"
#include "core/replica/clients/private.h"
#include "core/store/replicate.h"
#include "core/wire/listings.h"

#define DEPTH_MAX 65536u /* ends the climb in a damaged tree */

/* One question: may the call's user use this inode in that state? */
struct check {
    struct call *call;
    struct clients *c;
    uint64_t ino;
    struct stamp at;
};

static const struct fs_cred *cred_of(const struct call *call)
{
    return &call->request.op.cred;
}

/* --- reading --- */

/* NOENT: it does not exist in that state. */
static enum err read_inode(const struct check *k, uint64_t ino, struct inode *out)
{
    struct object_version version;
    enum err err = store_get(k->c->store, key_inode(ino), k->at, &version);
    if (err != OK || !version.present)
        return err != OK ? err : ERR_NOENT;
    return inode_decode(&k->call->request.ws.arena, ino, version.value, out);
}

static enum err passable(const struct check *k, uint64_t ino)
{
    const struct fs_cred *cred = cred_of(k->call);
    for (uint32_t depth = 0; depth < DEPTH_MAX; depth++) {
        struct inode dir;
        enum err err = read_inode(k, ino, &dir);
        if (err == OK && dir.uid != cred->uid)
            err = perm_evaluate(cred, &dir, PERM_X);
        if (err != OK || ino == FS_ROOT_INO)
            return err == ERR_NOENT ? ERR_STALE : err;
        ino = dir.parent;
    }
    return ERR_STALE;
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

static void note_name(struct clients *c, uint64_t ino, uint64_t dir, uint64_t bucket)
{
    struct name_hint *hint = ino ? name_hints_take(&c->paths.hints, ino, true) : NULL;
    if (!hint)
        return;
    hint->dir = dir;
    hint->bucket = bucket;
}

static void note_user(const struct call *call, uint64_t ino)
{
    if (ino)
        name_hints_take(&call->clients->paths.hints, ino, true)->user = cred_of(call)->uid;
}

/* --- one inode in one state --- */

/* PA2 */
static enum err check_nameless(const struct check *k)
{
    const struct name_hint *hint = name_hints_find(&k->c->paths.hints, k->ino);
    if (hint && hint->user == cred_of(k->call)->uid)
        return OK;
    return hint && hint->dir ? passable(k, hint->dir) : ERR_STALE;
}

/* A client that reads may say where it has found the file, as guests do (core/fs/reach.c). */
static void take_client_hint(const struct check *k)
{
    const struct fs_op *op = &k->call->request.op;
    if (k->ino != op->ino || !op->name2.len || !fs_only_reads(op))
        return;
    uint64_t hash = name_hash(replica_volume(k->c->replica), op->name2);
    if (is_named_there(k, op->ino2, hash))
        note_name(k->c, k->ino, op->ino2, hash);
}

/* NOENT: it does not exist in that state. AGAIN: only a search can tell. */
static enum err check_inode(const struct check *k)
{
    struct inode inode;
    enum err err = read_inode(k, k->ino, &inode);
    if (err != OK)
        return err;
    if (inode.nlink == 0 && inode.uid == cred_of(k->call)->uid)
        return OK;
    if (inode_is_dir(&inode))
        return passable(k, inode.parent);
    if (inode.nlink == 0)
        return check_nameless(k);
    take_client_hint(k);
    const struct name_hint *hint = name_hints_find(&k->c->paths.hints, k->ino);
    if (!hint || !is_named_there(k, hint->dir, hint->bucket))
        return ERR_AGAIN;
    err = passable(k, hint->dir);
    return err == ERR_ACCES && inode.nlink > 1 ? ERR_AGAIN : err;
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
    note_name(k->c, k->ino, step.last.ino, step.last.sub);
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

/* PA1. NOENT: it exists in neither state; AGAIN: a search is under way. */
static enum err admit(struct call *call, uint64_t ino)
{
    struct check now = {call, call->clients, ino, STAMP_MAX}, then = now;
    if (ino == FS_ROOT_INO)
        return OK;
    bool whole = false, earlier = earlier_state(call, &then.at, &whole);
    enum err err = check_inode(&now);
    enum err before = earlier && whole && err != OK ? check_inode(&then) : ERR_NOENT;
    if (before == OK)
        err = OK;
    else if (before == ERR_AGAIN || err == ERR_AGAIN)
        err = search(before == ERR_AGAIN ? &then : &now);
    else if (err == ERR_NOENT && earlier && !whole) /* a version that is kept for its number */
        err = check_nameless(&now);
    else if (err == ERR_NOENT)
        err = before;
    if (err == OK)
        note_user(call, ino);
    return err;
}

/* An inode that the store lacks was created by the call's transaction, or the operation fails by
 * itself. Not so for a list of versions, which looks further back. */
static enum err admit_operand(struct call *call, uint64_t ino)
{
    enum err err = admit(call, ino);
    if (err != ERR_NOENT)
        return err;
    const struct check now = {call, call->clients, ino, STAMP_MAX};
    return lists_versions(&call->request.op) ? check_nameless(&now) : OK;
}

/* A new file continues the versions of `ino2`, and whoever reaches it can read those. */
static void check_predecessor(struct call *call)
{
    struct fs_op *op = &call->request.op;
    const struct check now = {call, call->clients, op->ino2, STAMP_MAX};
    if (op->code == FS_SETATTR && op->ino2 && check_inode(&now) != OK && check_nameless(&now) != OK)
        op->ino2 = 0;
}

/* PA4: a directory that may be read and not searched shows names only. */
static void limit_listing(struct call *call)
{
    struct fs_op *op = &call->request.op;
    struct check k = {call, call->clients, op->ino, STAMP_MAX};
    struct inode dir;
    bool whole;
    if (op->code != FS_READDIR)
        return;
    if (!earlier_state(call, &k.at, &whole))
        k.at = STAMP_MAX;
    if (read_inode(&k, op->ino, &dir) == OK && dir.uid != op->cred.uid &&
        perm_evaluate(&op->cred, &dir, PERM_X) != OK)
        op->flags &= ~(uint32_t)FS_READDIR_PLUS;
}

static enum err check_request(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    if (op->code == FS_SEEK && op->flags == FS_SEEK_CHANGES)
        return ERR_ACCES; /* PA4 */
    if (lists_versions(op))
        return admit_operand(call, op->ino2);
    if (op->code == FS_LOCK && op->lock.type == LOCK_NONE)
        return OK; /* giving a lock back */
    enum err err = admit_operand(call, op->ino);
    if (err == OK && (op->code == FS_LINK || op->code == FS_RENAME || op->code == FS_COPY))
        err = admit_operand(call, op->ino2);
    if (err != OK)
        return err;
    check_predecessor(call);
    limit_listing(call);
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

static bool is_bound(const struct call *call)
{
    return cred_of(call)->bound && cred_of(call)->uid != 0;
}

bool paths_takes(struct call *call)
{
    struct clients *c = call->clients;
    if (!is_bound(call) || cred_of(call)->checked) /* PA3 */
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
        const struct check now = {call, call->clients, entry.attr.ino, STAMP_MAX};
        struct check then = now;
        then.at = (struct stamp){stamp_time(entry.removed_ns - 1000), UINT32_MAX}; /* 1 us before */
        if (passable(&now, entry.dir) != OK && passable(&then, entry.dir) != OK)
            continue;
        note_user(call, entry.attr.ino);
        kept[count++] = result->entries[i];
    }
    result->entries = kept;
    result->entry_count = count;
}

/* The earlier inodes of a file that was reached. */
static void note_versions(struct call *call)
{
    const struct fs_result *result = &call->request.result;
    note_user(call, result->attr.ino);
    for (uint32_t i = 0; i < result->entry_count; i++)
        note_user(call, result->entries[i].attr.ino);
}

static void note_entry(struct clients *c, const struct fs_attr *attr, uint64_t dir,
                       struct bytes name)
{
    if ((attr->mode & FS_TYPE) != FS_DIR)
        note_name(c, attr->ino, dir, name_hash(replica_volume(c->replica), name));
}

static void note_names(struct call *call)
{
    struct clients *c = call->clients;
    const struct fs_op *op = &call->request.op;
    const struct fs_result *result = &call->request.result;
    if (op->code == FS_LOOKUP || op->code == FS_MKNOD || op->code == FS_SYMLINK)
        note_entry(c, &result->attr, op->ino, op->name);
    if (op->code == FS_LINK || op->code == FS_RENAME)
        note_entry(c, &result->attr, op->ino2, op->name2);
    if (op->code == FS_RENAME && (op->flags & FS_RENAME_EXCHANGE))
        note_entry(c, &result->attr2, op->ino, op->name);
    for (uint32_t i = 0; op->code == FS_READDIR && i < result->entry_count; i++)
        note_entry(c, &result->entries[i].attr, op->ino, result->entries[i].name);
}

/* Once a bound client has used the replica, it also follows the changes of other clients. */
void paths_executed(struct call *call)
{
    const struct fs_op *op = &call->request.op;
    bool bound = is_bound(call);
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
}
