/* SPDX-License-Identifier: MIT
 *
 * txn_view.c: see txn_view.h.
 */
#include "core/client/transaction/txn_view.h"

#include "core/base/assert.h"
#include "core/lock/attribute.h"

/* In the order of relocking: a shared lock would weaken an exclusive one on the same bytes. */
enum { RANGE_SHARED, RANGE_EXCLUSIVE, FLOCK_SHARED, FLOCK_EXCLUSIVE, LOCK_KINDS };

struct locked_file {
    uint64_t ino;
    bool is_own;     /* TV3: the volume does not have it */
    bool is_claimed; /* TV3: by the attribute, which says nothing about flock(2) */
    struct fs_cred cred;
    struct lock spans[LOCK_KINDS]; /* each covers all granted locks of its kind; ino 0: none */
};

#define FILES ((struct hash_shape){sizeof(uint64_t), sizeof(struct locked_file)})

static struct txn_view *view_of(struct executor *executor)
{
    return (struct txn_view *)(void *)executor;
}

static bool ask_session(const struct txn_view *view, struct request *request)
{
    return view->executor.inner->ops->execute(view->executor.inner, request);
}

static struct locked_file *file_of(struct txn_view *view, uint64_t ino)
{
    return hash_add(&view->files, FILES, &ino, NULL);
}

static bool is_local(const struct locked_file *file, const struct lock *lock)
{
    return file->is_own || (file->is_claimed && !lock->whole);
}

/* --- the programs' locks --- */

static void widen(struct locked_file *file, const struct fs_op *op)
{
    const struct lock *lock = &op->lock;
    struct lock *span =
        &file->spans[(lock->whole ? FLOCK_SHARED : RANGE_SHARED) + (lock->type == LOCK_EXCLUSIVE)];
    INVARIANT(lock->type != LOCK_NONE);
    if (!span->ino)
        *span = *lock;
    span->ino = file->ino;
    span->first = lock->first < span->first ? lock->first : span->first;
    span->last = lock->last > span->last ? lock->last : span->last;
    file->cred =
        (struct fs_cred){.uid = op->cred.uid, .gid = op->cred.gid, .checked = op->cred.checked};
}

/* True: the request has ended. */
static bool note_lock(struct txn_view *view, struct request *request)
{
    const struct fs_op *op = &request->op;
    struct locked_file *file = file_of(view, op->ino);
    if (request->err == ERR_STALE) {
        file->is_own = true;
        return local_locks_execute(&view->local, request);
    }
    if (request->err == OK && op->lock.type != LOCK_NONE && !(op->flags & FS_LOCK_TEST))
        widen(file, op);
    return true;
}

static void lock_answered(struct request *request)
{
    if (note_lock(request_pop(request), request))
        request->done(request);
}

static bool lock(struct txn_view *view, struct request *request)
{
    if (is_local(file_of(view, request->op.ino), &request->op.lock))
        return local_locks_execute(&view->local, request);
    request_push(request, view, lock_answered);
    return ask_session(view, request) && note_lock(request_pop(request), request); /* TV1 */
}

/* --- locking a file until the end: core/lock/attribute.h --- */

static bool spells(struct bytes bytes, const char *text)
{
    return bytes.len == strlen(text) && memcmp(bytes.data, text, bytes.len) == 0;
}

/* The request becomes again what the layers above have asked for. */
static void note_claim(struct txn_view *view, struct request *request, bool aborts)
{
    request->op.code = FS_SETXATTR;
    if (request->err == OK)
        view->isolated->locks = file_of(view, request->op.ino)->is_claimed = true;
    if (request->err == ERR_STALE) /* the transaction has made the file, or conflicts anyway */
        request->err = OK;
    if (request->err != ERR_HELD)
        return;
    request->err = ERR_BUSY; /* Linux would turn an EAGAIN of setxattr into ENOTSUP */
    if (aborts)
        isolated_break(view->isolated, ERR_ABORTED);
}

static void claim_tried(struct request *request)
{
    note_claim(request_pop(request), request, false);
    request->done(request);
}

static void claim_needed(struct request *request)
{
    note_claim(request_pop(request), request, true);
    request->done(request);
}

static struct fs_op own_lock(const struct txn_view *view, struct lock lock, struct fs_cred cred)
{
    lock.owner = view->isolated->txn;
    return (struct fs_op){.code = FS_LOCK, .ino = lock.ino, .cred = cred, .lock = lock};
}

static bool claim(struct txn_view *view, struct request *request)
{
    struct fs_op *op = &request->op;
    bool aborts = spells(op->value, LOCKS_OR_ABORT);
    *op = own_lock(view, (struct lock){.ino = op->ino, .last = LOCK_END, .type = LOCK_EXCLUSIVE},
                   op->cred);
    request_push(request, view, aborts ? claim_needed : claim_tried);
    if (!ask_session(view, request))
        return false;
    note_claim(request_pop(request), request, aborts);
    return true;
}

/* --- TV2 --- */

static void note_relocked(struct txn_view *view)
{
    enum err err = view->request.err;
    request_end(&view->request);
    view->isolated->locks |= err == OK;
    if (err != OK && err != ERR_STALE) /* a file that others have deleted has no lockers */
        isolated_break(view->isolated, err == ERR_HELD ? ERR_ABORTED : err);
}

static void relock_rest(struct txn_view *view);

static void relocked(struct request *request)
{
    struct txn_view *view = request->ctx;
    note_relocked(view);
    relock_rest(view);
}

static void relock_rest(struct txn_view *view)
{
    const struct locked_file *files = view->files.entries;
    while (view->relocked < view->files.count * LOCK_KINDS && view->isolated->broken == OK) {
        const struct locked_file *file = &files[view->relocked / LOCK_KINDS];
        const struct lock *span = &file->spans[view->relocked++ % LOCK_KINDS];
        if (!span->ino || is_local(file, span))
            continue;
        request_begin(&view->request);
        view->request.op = own_lock(view, *span, file->cred);
        view->request.done = relocked;
        view->request.ctx = view;
        if (!ask_session(view, &view->request))
            return;
        note_relocked(view);
    }
    view->done(view->ctx);
}

void txn_view_relock(struct txn_view *view, void (*done)(void *ctx), void *ctx)
{
    INVARIANT(!view->done && !view->local.waiting);
    view->done = done;
    view->ctx = ctx;
    relock_rest(view);
}

/* --- the executor --- */

static bool execute(struct executor *executor, struct request *request)
{
    struct txn_view *view = view_of(executor);
    struct executor *inside = &view->isolated->executor;
    const struct fs_op *op = &request->op;
    if (op->code == FS_LOCK)
        return lock(view, request);
    if (op->code == FS_SETXATTR && spells(op->name, LOCKS_ATTRIBUTE))
        return claim(view, request);
    if (!(op->txn & FS_TXN_SNAPSHOT) && op->ino != FS_SNAPSHOTS_INO)
        return inside->ops->execute(inside, request);
    INVARIANT(op->code != FS_MKDIR && op->code != FS_RMDIR); /* TV4 */
    return ask_session(view, request);
}

static void cancel(struct executor *executor, struct request *request)
{
    if (!local_locks_cancel(&view_of(executor)->local, request))
        executor->inner->ops->cancel(executor->inner, request);
}

static const struct executor_ops view_ops = {
    .execute = execute,
    .sync = sync_nothing,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
    .cancel = cancel,
    .lock_lost = inner_lock_lost,
};

void txn_view_init(struct txn_view *view, struct isolated *isolated, uint64_t now)
{
    struct executor *session = isolated->executor.inner;
    INVARIANT(session->ops->cancel != NULL);
    memset(view, 0, sizeof *view);
    view->executor = (struct executor){.ops = &view_ops, .inner = session};
    view->isolated = isolated;
    snapshots_view_init(&view->snapshots, &view->executor, now);
    view->snapshots.fixed = true; /* TV4 */
}

void txn_view_free(struct txn_view *view)
{
    snapshots_view_free(&view->snapshots);
    local_locks_free(&view->local);
    hash_free(&view->files);
    request_free(&view->request);
}
