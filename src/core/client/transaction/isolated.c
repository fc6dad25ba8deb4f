/* SPDX-License-Identifier: MIT
 *
 * isolated.c: see isolated.h.
 */
#include "core/client/transaction/isolated.h"

#include <stdlib.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/fs/inode.h"
#include "core/txn/repeatable.h"

#define NOTHING ((struct bytes){NULL, 0})

static struct isolated *isolated_of(struct executor *executor)
{
    return (struct isolated *)(void *)executor;
}

void isolated_break(struct isolated *isolated, enum err err)
{
    if (isolated->broken != OK)
        return;
    isolated->broken = err;
    if (isolated->lost)
        isolated->lost(isolated->lost_ctx, err);
}

static void note_made(struct isolated *isolated, const struct request *request)
{
    const struct fs_cred *cred = &request->op.cred;
    if (!fs_makes_inode(request->op.code) || (request->result.attr.mode & FS_TYPE) != FS_REG)
        return;
    isolated->made =
        grow(isolated->made, isolated->made_count, &isolated->made_room, sizeof *isolated->made);
    isolated->made[isolated->made_count++] = request->result.attr.ino;
    isolated->maker =
        (struct fs_cred){.uid = cred->uid, .gid = cred->gid, .checked = cred->checked};
}

/* An error that says that the transaction is no more, or that something is missing in it of which
 * no program hears: what a kernel writes back, it has said to have written. */
static void note(struct isolated *isolated, const struct request *request)
{
    enum err err = request->err;
    INVARIANT(request->op.txn == isolated->txn); /* I1 */
    isolated->changed |= err == OK && !fs_only_reads(&request->op);
    if (err == OK && isolated->seals)
        note_made(isolated, request);
    bool written_back = request->op.code == FS_WRITE && (request->op.flags & FS_WRITE_CACHED);
    if (err == ERR_SNAPSHOT_GONE || err == ERR_SESSION || err == ERR_LIMIT || err == ERR_TIMEOUT ||
        err == ERR_ABORTED || (err != OK && written_back))
        isolated_break(isolated, err);
}

static void finished(struct request *request)
{
    note(request_pop(request), request);
    request->done(request);
}

/* --- operations --- */

/* Nothing of the volume's times of access: reading would be a change. */
static bool execute(struct executor *executor, struct request *request)
{
    struct isolated *isolated = isolated_of(executor);
    struct fs_op *op = &request->op;
    op->txn = isolated->txn;
    isolated->used = true;
    fs_forget_atime(op);
    request_push(request, isolated, finished);
    if (!isolated->executor.inner->ops->execute(isolated->executor.inner, request))
        return false;
    request_pop(request);
    note(isolated, request);
    return true;
}

static const struct executor_ops isolated_ops = {
    .execute = execute,
    .sync = sync_nothing, /* nothing is durable before the commit, everything after it */
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = inner_new_ino,
};

void isolated_init(struct isolated *isolated, struct executor *inner, uint64_t txn)
{
    INVARIANT(txn != 0);
    /* Orphans are reclaimed here: nobody else can have open what the transaction made. */
    *isolated = (struct isolated){
        .executor = {.ops = &isolated_ops, .inner = inner, .reclaims = false}, .txn = txn};
}

void isolated_free(struct isolated *isolated)
{
    INVARIANT(!isolated->done);
    request_free(&isolated->request);
    free(isolated->made);
    isolated->made = NULL;
}

/* --- beginning and ending --- */

static void tell(struct isolated *isolated, enum err err)
{
    void (*done)(void *ctx, enum err err) = isolated->done;
    isolated->done = NULL;
    request_end(&isolated->request);
    done(isolated->ctx, err);
}

static void answered(struct request *request)
{
    struct isolated *isolated = request->ctx;
    bool harmless = request->op.code == FS_ROLLBACK; /* it ends with the session, too */
    isolated->parted = request->op.code == FS_COMMIT && request->parted;
    tell(isolated, harmless ? OK : request->err);
}

static void ask(struct isolated *isolated, enum fs_code code, uint32_t flags,
                struct bytes participants)
{
    struct request *request = &isolated->request;
    request_begin(request);
    request->op.code = code;
    request->op.txn = isolated->txn;
    request->op.flags = flags;
    request->op.value = participants;
    request->op.now = code == FS_BEGIN ? isolated->began : 0;
    request->op.length = code == FS_BEGIN ? isolated->attempt_ms : 0;
    request->done = answered;
    request->ctx = isolated;
    if (isolated->executor.inner->ops->execute(isolated->executor.inner, request))
        answered(request);
}

static void set_done(struct isolated *isolated, void (*done)(void *ctx, enum err err), void *ctx)
{
    INVARIANT(!isolated->done);
    isolated->done = done;
    isolated->ctx = ctx;
}

void isolated_begin(struct isolated *isolated, bool alone, void (*done)(void *ctx, enum err err),
                    void *ctx)
{
    set_done(isolated, done, ctx);
    uint32_t flags =
        (alone ? FS_BEGIN_ALONE : 0) | (isolated->repeatable ? FS_BEGIN_REPEATABLE : 0);
    ask(isolated, FS_BEGIN, isolated->began ? flags | FS_BEGIN_JOINT : flags, isolated->volumes);
}

static void seal_next(struct isolated *isolated);

/* What it made, and removed, needs no seal. */
static void sealed(struct request *request)
{
    struct isolated *isolated = request->ctx;
    enum err err = request->err;
    if (err != OK && err != ERR_STALE) {
        tell(isolated, err);
        return;
    }
    request_end(request);
    seal_next(isolated);
}

static void seal_next(struct isolated *isolated)
{
    struct request *request = &isolated->request;
    if (isolated->made_count == 0) {
        ask(isolated, isolated->last.code, isolated->last.flags, isolated->last.participants);
        return;
    }
    request_begin(request);
    request->op = (struct fs_op){.code = FS_SETATTR,
                                 .ino = isolated->made[--isolated->made_count],
                                 .set = FS_SET_SEALED,
                                 .cred = isolated->maker,
                                 .txn = isolated->txn};
    request->done = sealed;
    request->ctx = isolated;
    if (isolated->executor.inner->ops->execute(isolated->executor.inner, request))
        sealed(request);
}

static void seal_and_ask(struct isolated *isolated, enum fs_code code, uint32_t flags,
                         struct bytes participants)
{
    const struct executor *inner = isolated->executor.inner;
    if (isolated->locks && inner->ops->lock_lost(inner, NULL)) {
        tell(isolated, ERR_ABORTED);
        return;
    }
    isolated->last.code = code;
    isolated->last.flags = flags;
    isolated->last.participants = participants;
    seal_next(isolated);
}

void isolated_commit(struct isolated *isolated, void (*done)(void *ctx, enum err err), void *ctx)
{
    if (isolated->broken != OK) {
        done(ctx, isolated->broken);
        return;
    }
    set_done(isolated, done, ctx);
    seal_and_ask(isolated, isolated->changed ? FS_COMMIT : FS_ROLLBACK, isolated->commit_flags,
                 NOTHING);
}

void isolated_roll_back(struct isolated *isolated, void (*done)(void *ctx, enum err err), void *ctx)
{
    set_done(isolated, done, ctx);
    ask(isolated, FS_ROLLBACK, 0, NOTHING);
}

void isolated_prepare(struct isolated *isolated, struct bytes participants, bool reads,
                      void (*done)(void *ctx, enum err err), void *ctx)
{
    set_done(isolated, done, ctx);
    seal_and_ask(isolated, FS_PREPARE, reads ? FS_PREPARE_READS : 0, participants);
}

void isolated_commit_first(struct isolated *isolated, struct bytes participants,
                           void (*done)(void *ctx, enum err err), void *ctx)
{
    set_done(isolated, done, ctx);
    seal_and_ask(isolated, FS_COMMIT, 0, participants);
}

void isolated_decide(struct isolated *isolated, enum decision decision,
                     void (*done)(void *ctx, enum err err), void *ctx)
{
    set_done(isolated, done, ctx);
    ask(isolated, FS_DECIDE, (uint32_t)decision, NOTHING);
}
