/* SPDX-License-Identifier: MIT
 *
 * moment.c: see moment.h. A primary that does not know the state (another was the primary before)
 * is asked for it by its name, while what it could not answer waits.
 */
#include "core/client/moment.h"

#include "core/base/assert.h"
#include "core/base/mark.h"

#define MISSES_MOST 16u /* each needs a failover or a new session, unless the data is gone */

static struct moment *moment_of(struct executor *executor)
{
    return (struct moment *)(void *)executor;
}

/* --- asking for the state --- */

static bool barrier_is_due(const struct moment *moment)
{
    return moment->passes_barrier && !moment->named;
}

static void ask(struct moment *moment, enum fs_code code, void (*answered)(struct request *request))
{
    struct request *request = &moment->request;
    INVARIANT(!moment->asking);
    moment->asking = true;
    request_begin(request);
    request->op.code = code;
    request->op.txn = moment->txn;
    request->op.flags = code == FS_BEGIN ? FS_BEGIN_AT : 0;
    if (barrier_is_due(moment) && code == FS_BEGIN)
        request->op.flags |= FS_BEGIN_BARRIER;
    request->op.state_time = code == FS_BEGIN ? moment->time : 0;
    request->done = answered;
    request->ctx = moment;
    if (moment->executor.inner->ops->execute(moment->executor.inner, request))
        answered(request);
}

static bool carry_out(struct moment *moment, struct request *request);

/* All that waited goes on, or ends. */
static void release(struct moment *moment, enum err err)
{
    struct request *request = moment->waiting;
    moment->waiting = NULL;
    moment->waiting_end = &moment->waiting;
    while (request) {
        struct request *next = request->next;
        request->err = err;
        if (err != OK || carry_out(moment, request)) {
            request_pop(request);
            request->done(request);
        }
        request = next;
    }
}

static void lose(struct moment *moment, enum err err)
{
    if (moment->lost != OK)
        return;
    moment->lost = err;
    if (moment->gone)
        moment->gone(moment->gone_ctx, err);
}

/* M5 */
static enum err check_history(struct moment *moment, const struct ancestry *ancestry)
{
    const enum timeline_relation relation =
        timeline_compare((struct timeline_position){&moment->ancestry, moment->time},
                         (struct timeline_position){ancestry, moment->time});
    moment->unproven |= relation == TIMELINE_UNKNOWN;
    return relation == TIMELINE_FORKED ? ERR_SNAPSHOT_GONE : OK;
}

static void begun(struct request *request)
{
    struct moment *moment = request->ctx;
    enum err err = request->err;
    uint64_t time = request->result.state_time, clock = request->result.clock;
    void (*done)(void *ctx, enum err err) = moment->done;
    struct ancestry ancestry = {0};
    if (barrier_is_due(moment) && (err != OK || clock))
        barrier_names(&request->result, moment->left_out);
    else if (err == OK)
        (void)ancestry_decode(request->result.value, &ancestry);
    request_end(request);
    moment->asking = false;
    moment->done = NULL;
    if (err == ERR_NOTSUP && moment->named)
        err = ERR_SNAPSHOT_GONE; /* PBFT replicas pin only the latest state */
    if (err == OK && time == 0)
        err = ERR_NOTSUP; /* a version that knows no earlier states has begun a transaction */
    if (err == OK && moment->of_snapshot && clock)
        err = ERR_SNAPSHOT_GONE; /* the replica has taken the number for a time of its own */
    /* M1: what had been committed then is not there, if it is another. */
    if (err == OK && moment->named && (time != moment->time || clock != moment->clock))
        err = ERR_SNAPSHOT_GONE;
    if (err == OK && moment->named)
        err = check_history(moment, &ancestry);
    moment->begun = err == OK;
    if (err == OK && !moment->named) {
        moment->ancestry = ancestry;
        moment->time = time;
        moment->clock = clock;
        moment->named = true;
    } else if (err == ERR_SNAPSHOT_GONE && moment->named) {
        lose(moment, err);
    }
    release(moment, err);
    if (done)
        done(moment->ctx, err);
}

/* --- operations --- */

static void wait(struct moment *moment, struct request *request)
{
    request->next = NULL;
    *moment->waiting_end = request;
    moment->waiting_end = &request->next;
    if (!moment->asking)
        ask(moment, FS_BEGIN, begun);
}

/* Was it asked of a primary that does not know the state? Then it is asked again. */
static bool misses(struct moment *moment, struct request *request)
{
    if (request->err != ERR_SNAPSHOT_GONE && request->err != ERR_SESSION)
        return false;
    if (request->misses++ == MISSES_MOST) /* M4 */
        return false;
    MARK(moment_begun_again);
    request_again(request);
    moment->begun = false;
    wait(moment, request);
    return true;
}

static void finished(struct request *request)
{
    if (misses(request_owner(request), request))
        return;
    request_pop(request);
    request->done(request);
}

/* True: it has finished. */
static bool carry_out(struct moment *moment, struct request *request)
{
    if (moment->lost != OK) {
        request->err = moment->lost;
        return true;
    }
    if (!moment->begun) {
        wait(moment, request);
        return false;
    }
    INVARIANT(moment->named && request->op.txn == moment->txn); /* M1 */
    INVARIANT(fs_only_reads(&request->op));                     /* M3 */
    return moment->executor.inner->ops->execute(moment->executor.inner, request) &&
           !misses(moment, request);
}

static bool execute(struct executor *executor, struct request *request)
{
    struct moment *moment = moment_of(executor);
    struct fs_op *op = &request->op;
    if (!fs_only_reads(op) || op->code == FS_LOCK) {
        request->err = ERR_READ_ONLY;
        return true;
    }
    fs_forget_atime(op);
    op->txn = moment->txn;
    request->misses = 0;
    request_push(request, moment, finished);
    if (!carry_out(moment, request))
        return false;
    request_pop(request);
    return true;
}

static uint64_t new_ino(struct executor *executor)
{
    (void)executor;
    return 0;
}

static const struct executor_ops moment_ops = {
    .execute = execute,
    .sync = sync_nothing,
    .has_room = inner_has_room,
    .on_room = inner_on_room,
    .new_ino = new_ino,
};

/* --- beginning and ending --- */

void moment_init(struct moment *moment, struct executor *inner, uint64_t txn)
{
    INVARIANT(txn != 0);
    *moment = (struct moment){.executor = {.ops = &moment_ops, .inner = inner, .reclaims = true},
                              .txn = txn};
    moment->waiting_end = &moment->waiting;
}

void moment_free(struct moment *moment)
{
    INVARIANT(!moment->asking && !moment->waiting);
    request_free(&moment->request);
}

void moment_begin_state(struct moment *moment, uint64_t time, void (*done)(void *ctx, enum err err),
                        void *ctx)
{
    INVARIANT(!moment->named && !moment->asking);
    moment->time = time;
    moment->done = done;
    moment->ctx = ctx;
    ask(moment, FS_BEGIN, begun);
}

void moment_begin_snapshot(struct moment *moment, uint64_t number,
                           void (*done)(void *ctx, enum err err), void *ctx)
{
    moment->of_snapshot = true;
    moment_begin_state(moment, number, done, ctx);
}

void moment_begin(struct moment *moment, uint64_t wall_ns, void (*done)(void *ctx, enum err err),
                  void *ctx)
{
    moment_begin_state(moment, wall_ns ? stamp_time(wall_ns) : 0, done, ctx);
}

uint64_t moment_wall_ns(const struct moment *moment)
{
    return stamp_wall_ns((struct stamp){.time = moment->time});
}

static void ended(struct request *request)
{
    struct moment *moment = request->ctx;
    void (*done)(void *ctx, enum err err) = moment->done;
    request_end(request);
    moment->asking = moment->begun = false;
    done(moment->ctx, OK);
}

void moment_end(struct moment *moment, void (*done)(void *ctx, enum err err), void *ctx)
{
    moment->done = done;
    moment->ctx = ctx;
    ask(moment, FS_ROLLBACK, ended);
}
