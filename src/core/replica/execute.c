/* SPDX-License-Identifier: MIT
 *
 * execute.c: operations on this node's copy of a volume: see execute.h.
 *
 * Definitions
 *   attempt   one go at a request, from an empty workspace to its commit
 *   awaited   in this attempt the loop has run something else between a read and now
 *   alone     a request that lost ALONE_AFTER times against others; nothing new starts until it
 *             has finished
 *   asks      whether an attempt may end well is for others to say, who may take their time
 *             (replica_ways)
 *
 * Law
 *   R1  The loop is the order. An attempt that awaited nothing saw one state of the store and
 *       commits to the same one. Where it asks, the data of a read is looked up before that, too.
 *   R2  An attempt that awaited answers or commits only if every version and every range it read
 *       is still the newest; otherwise it is undone as if it had never run, and made again.
 *   R3  Stamps of commits grow strictly and never fall behind what the store held at the start,
 *       also those that are given.
 *   R4  An operation in steps (result.again) is whole in each of its commits; others may run
 *       between two of them.
 *   R5  done runs exactly once for each request for which replica_execute or replica_sync answered
 *       false, else never.
 *   R6  A request that is alone meets no new rival, so it finishes. While it waits for space it is
 *       not: a deletion may have to go first. Nor while it waits for a chunk server, which may be
 *       silent; its next attempt finds the pages in the reader's cache.
 *   R7  An operation gets the local store's objects while it runs, so it runs again only for pages.
 *       One that needs more after it has spent its budget ends with LIMIT (txn/execution.h).
 *   R8  A batch is one commit. Where that needs more than fs_apply, it ends with NOTSUP.
 */
#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/chunk/account.h"
#include "core/chunk/direct.h"
#include "core/chunk/keeper.h"
#include "core/chunk/reader.h"
#include "core/chunk/share.h"
#include "core/fs/snapshots.h"
#include "core/replica/execute_private.h"
#include "core/replica/growth.h"
#include "core/replica/reconcile/take.h"
#include "core/store/reader_peak.h"

#define ALONE_AFTER  4u
#define GROWTH_MOST  (4u << 20)   /* of one request: with so much left nobody looks closer */
#define CUTS_MOST    (512u << 10) /* bytes that extents and chunk records add to a record */
#define TRIM_LEAST   16u
#define FALLOC_PUNCH 2u /* FALLOC_FL_PUNCH_HOLE */

enum stage {
    STAGE_EXECUTE = 1,
    STAGE_AGREE,
    STAGE_COMMIT, /* others say what becomes of it */
    STAGE_GATHER,
    STAGE_DURABLE,
    STAGE_END,
};

static void resume(struct request *request);

/* --- what a request waits for, for whoever wants to know why it takes long --- */

static enum wait_cause awaits(const struct request *request)
{
    if (request->stage == STAGE_DURABLE)
        return WAIT_SYNC;
    if (request->stage == STAGE_COMMIT)
        return WAIT_REPLICAS;
    if (request->stage == STAGE_GATHER || request->awaited)
        return WAIT_READ;
    return request->starving.since ? WAIT_SPACE : WAIT_CHANGES;
}

static uint64_t now_ns(const struct request *request)
{
    struct env *env = request->replica->env;
    return env->ops->mono_ns(env);
}

/* --- queues --- */

static void append(struct request ***end, struct request *request)
{
    request->next = NULL;
    **end = request;
    *end = &request->next;
}

static void rest(struct replica *replica, struct request *request)
{
    bool first = replica->resting == NULL;
    append(&replica->resting_end, request);
    if (first)
        replica->env->ops->timer_start(replica->env, &replica->turn, 0);
}

static void turn(struct env_timer *timer)
{
    struct replica *replica = OWNER(timer, struct replica, turn);
    struct request *request = replica->resting;
    replica->resting = NULL;
    replica->resting_end = &replica->resting;
    while (request) {
        struct request *next = request->next;
        resume(request);
        request = next;
    }
}

/* Lets those go on that waited for the one that was alone. */
static void release_waiting(struct replica *replica)
{
    struct request *request = replica->waiting;
    replica->waiting = NULL;
    replica->waiting_end = &replica->waiting;
    while (request) {
        struct request *next = request->next;
        rest(replica, request);
        request = next;
    }
}

static void stop_being_alone(struct request *request)
{
    struct replica *replica = request->replica;
    if (replica->alone != request)
        return;
    replica->alone = NULL;
    release_waiting(replica);
}

/* R6 */
static void await_read(struct request *request)
{
    struct replica *replica = request->replica;
    if (replica->alone == request &&
        chunk_reader_waits(store_chunk_reader(replica->store), &request->read))
        stop_being_alone(request);
}

/* --- request: somebody hands over an operation --- */

static void arrive(struct replica *replica, struct request *request, enum stage stage)
{
    INVARIANT(request->ready && request->stage == 0);
    request->replica = replica;
    request->stage = (uint8_t)stage;
    request->err = OK;
    replica->status.requests++;
    replica->status.in_flight++;
}

/* --- coordination: the loop is the order --- */

/* False: it has to wait until the one that is alone has finished. */
static bool coordination(struct request *request)
{
    struct replica *replica = request->replica;
    if (replica->alone && replica->alone != request) {
        MARK(conflict_waited);
        waited_begin(&request->waited, WAIT_CHANGES, now_ns(request));
        append(&replica->waiting_end, request);
        return false;
    }
    if (request->op.now == 0)
        request->op.now = (int64_t)replica->env->ops->wall_ns(replica->env);
    return true;
}

/* --- execution: fs_apply; what it needs is fetched, then it runs again --- */

static bool in_past(const struct request *request)
{
    return stamp_compare(request->at, STAMP_ZERO) != 0;
}

/* The workspace that lacks something: a copy from a snapshot has two. */
static struct workspace *needy(struct request *request)
{
    struct chunk_share *share = request->share;
    return share && share->snapshot.need_count ? &share->snapshot : &request->ws;
}

static struct stamp state_of_needs(struct request *request)
{
    if (needy(request) != &request->ws)
        return request->share->at;
    return in_past(request) ? request->at : STAMP_MAX;
}

static enum fetch_outcome fetch_here(void *ctx, struct request *request)
{
    (void)ctx;
    return fetch_needs(needy(request), request->replica->store, &request->read);
}

/* R7 */
static enum err supply(void *ctx, struct workspace *ws)
{
    const struct request *request = ctx;
    return fetch_at_hand(ws, request->replica->store, in_past(request) ? request->at : STAMP_MAX);
}

static void fetched(struct store_read *read)
{
    struct request *request = OWNER(read, struct request, read);
    INVARIANT(request->stage == STAGE_EXECUTE);
    if (read->err == OK) {
        fetch_pages_arrived(needy(request), read);
    } else {
        request->err = read->err;
        request->stage = STAGE_END;
    }
    resume(request);
}

static void end_share(struct request *request)
{
    chunk_share_free(request->share);
    request->share = NULL;
}

static bool may_share(const struct request *request)
{
    const struct replica *replica = request->replica;
    return chunk_share_applies(replica_chunks(replica), &request->op) && !replica->asks;
}

/* A copy that cannot share chunks is an ordinary one. */
static enum err apply_or_share(struct request *request, const struct fs_volume *volume)
{
    struct fs_call call = {&request->ws, volume, &request->op, &request->result, false};
    if (may_share(request)) {
        if (!request->share)
            request->share = chunk_share_new();
        enum err err = chunk_share_apply(request->share, request->replica->store, &call);
        if (err != ERR_NOTSUP)
            return err;
    }
    end_share(request);
    return fs_apply(&request->ws, volume, &request->op, &request->result);
}

/* R8 */
static enum err apply_batch(struct request *first, const struct fs_volume *volume)
{
    const struct replica *replica = first->replica;
    const uint64_t mark = ws_mark(&first->ws);
    enum err err =
        replica->rules || replica->asks || replica->traces != TRACES_NONE ? ERR_NOTSUP : OK;
    INVARIANT(!in_past(first));
    for (struct request *one = first; one && err == OK; one = one->follower) {
        err = fs_apply(&first->ws, volume, &one->op, &one->result);
        if (err == OK && one->result.again)
            err = ERR_NOTSUP;
    }
    if (err != OK)
        ws_rollback(&first->ws, mark);
    return err;
}

static enum err apply(void *ctx, struct workspace *ws)
{
    struct request *request = ctx;
    struct replica *replica = request->replica;
    if (request->op.code == FS_GETXATTR && quota_is_attribute(request->op.name))
        replica->volume.retention = store_version_window(replica->store);
    struct fs_volume volume = replica->volume;
    volume.trim_max = request->trim_max;
    if (request->follower)
        return apply_batch(request, &volume);
    if (replica->rules)
        return replica->rules->apply(replica->rules->ctx, request);
    /* A machine's copy is read as it was when its changes are sent, also by an earlier number. */
    if (replica->traces == TRACES_NONE || (in_past(request) && replica->traces != TRACES_READ))
        return apply_or_share(request, &volume);
    struct hlc clock = replica->clock;
    struct apart apart = {.ws = ws,
                          .volume = &replica->volume,
                          .order = store_last_stamp(replica->store).time + 1,
                          .now = hlc_next(&clock, replica->env->ops->wall_ns(replica->env)).time,
                          .traced = replica->traced,
                          .quiet = replica->traces != TRACES_LEFT,
                          .is_locked = request->is_locked,
                          .ctx = request};
    return apart_apply(&apart, &request->op, &request->result);
}

static bool execution(struct request *request)
{
    struct replica *replica = request->replica;
    struct ws_execution run = {.operation = apply,
                               .supply = replica->asks ? NULL : supply,
                               .ctx = request,
                               .budget = request->budget};
    INVARIANT(!replica->alone || replica->alone == request); /* R6 */
    if (!request->awaited)
        request->began = store_last_stamp(replica->store);
    for (;;) {
        request->err = execution_run(&run, &request->ws);
        store_note_reader(replica->store, request->ws.arena.held);
        if (run.has_failed) {
            request->stage = STAGE_END;
            return true;
        }
        if (request->err != ERR_NEED) {
            request->stage = replica->asks ? STAGE_GATHER : STAGE_AGREE;
            return true;
        }
        INVARIANT(needy(request)->need_count > 0);
        replica->status.reruns++;
        request->read.done = fetched;
        request->read.at = state_of_needs(request);
        enum fetch_outcome outcome = replica->ways->fetch(replica->ways->ctx, request);
        if (outcome == FETCH_LATER) {
            MARK(fetch_later);
            request->awaited = true;
            await_read(request);
            return false;
        }
        if (outcome == FETCH_FAILED) {
            request->err = request->read.err;
            request->stage = STAGE_END;
            return true;
        }
    }
}

/* --- agreement: the read set is validated, the write set appended to the log --- */

/* Names and files go, and no contents come. */
static bool only_removes(const struct write_set *writes)
{
    bool removes = false;
    for (size_t i = 0; i < writes->count; i++) {
        const struct write *write = &writes->items[i];
        removes |= write->action == WRITE_DELETE;
        if (object_kind_is_block(write->key.kind) && write->action != WRITE_DELETE &&
            write->action != WRITE_PUNCH)
            return false;
    }
    return removes;
}

/* True when the operation gives more space back than it takes: it may use what is held back for
 * that. */
static bool frees_space(const struct request *request, const struct write_set *writes)
{
    const struct fs_op *op = &request->op;
    if (request->follower)
        return false;
    switch (op->code) {
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RECLAIM:
    case FS_RENAME:
    case FS_REMOVEXATTR:
    case FS_DECIDE: /* it has to end */
        return true;
    case FS_MKDIR: /* the oldest goes for it */
        return op->ino == FS_SNAPSHOTS_INO && (op->flags & FS_SNAPSHOT_SCHEDULED);
    case FS_FALLOCATE:
        return (op->flags & FALLOC_PUNCH) != 0;
    case FS_WRITE:
        return (op->flags & FS_WRITE_CHANGES) && only_removes(writes);
    case FS_SETATTR:
        break;
    default:
        return false;
    }
    for (size_t i = 0; i < writes->count; i++)
        if (writes->items[i].key.kind == OBJECT_BLOCK &&
            (writes->items[i].action == WRITE_DELETE || writes->items[i].action == WRITE_PUNCH))
            return true;
    return false;
}

/* A bug: a part of a write set as a commit of its own. */
static void commit_half(struct replica *replica, struct write_set *writes)
{
    uint64_t lsn;
    struct write_set half = {writes->items, writes->count / 2};
    if (half.count == 0)
        return;
    struct stamp stamp = hlc_next(&replica->clock, replica->env->ops->wall_ns(replica->env));
    if (store_commit(replica->store, &half, stamp, true, &lsn) == OK)
        *writes = (struct write_set){writes->items + half.count, writes->count - half.count};
}

/* Would the record be too large, because its pages are cut out of very many extents? */
static bool cuts_too_much(struct request *request)
{
    struct replica *replica = request->replica;
    const struct fs_op *op = &request->op;
    bool trims = op->code == FS_SETATTR || op->code == FS_OPEN || op->code == FS_FALLOCATE ||
                 op->code == FS_RECLAIM;
    bool promises = op->work && stamp_compare(request->stamp, STAMP_ZERO) == 0;
    if (request->err != OK || !store_has_chunks(replica->store) || (!trims && !promises) ||
        request->trim_max == TRIM_LEAST)
        return false;
    struct write_set writes = trims ? ws_write_set(&request->ws) : op->work->writes;
    arena_reset(&replica->cuts);
    return chunk_account_bytes(replica->store, &writes, &replica->cuts) > CUTS_MOST;
}

/* Before anything of the commit is made: it may have to wait until the disk has room. */
static enum err room(struct request *request)
{
    struct write_set writes = ws_write_set(&request->ws);
    if (request->err != OK || writes.count == 0 || in_past(request))
        return OK;
    struct replica *replica = request->replica;
    bool frees = frees_space(request, &writes);
    /* Replicas that have fixed a request's stamp have agreed on the size, too (pbft/room.c). */
    bool agreed = stamp_compare(request->commit_at, STAMP_ZERO) != 0;
    agreed |= replica->rules && !request->record; /* another replica's update: gossip/space.h */
    if (!frees && !agreed && !request->merges && !store_may_grow(replica->store, GROWTH_MOST) &&
        !store_may_grow(replica->store,
                        growth_of(request, &writes, store_keeps_old(replica->store))))
        return ERR_NOSPC;
    enum err err = starved_ask(&replica->starved, request, &writes, frees);
    if (MUTANT(nospc_half) && err == ERR_NOSPC)
        commit_half(request->replica, &writes);
    return err;
}

/* R3; each step of several has a stamp of its own. */
static struct stamp next_stamp(struct request *request, struct write_set *writes)
{
    struct replica *replica = request->replica;
    struct stamp stamp = request->commit_at;
    if (stamp_compare(stamp, STAMP_ZERO) == 0) {
        stamp = replica_next_record(replica, writes);
    } else {
        hlc_observe(&replica->clock, stamp);
        request->commit_at.time++;
    }
    INVARIANT(stamp_compare(stamp, store_last_stamp(replica->store)) > 0);
    return stamp;
}

/* What a transaction will change counts before it is promised: then it has to be. */
static enum err promised_use(struct request *request)
{
    struct replica *replica = request->replica;
    const struct fs_work *work = request->op.work;
    struct write_set all;
    if (request->op.code != FS_PREPARE || !work || stamp_compare(request->stamp, STAMP_ZERO) != 0)
        return OK;
    return quotas_add(&replica->quotas, replica->store, &work->writes, QUOTA_CHANGES, &all);
}

static enum quota_intent intent_of(const struct request *request)
{
    const struct fs_op *op = &request->op;
    if (request->follower) /* if it is refused, its changes are made one by one */
        return QUOTA_CHANGES;
    switch (op->code) {
    case FS_INHERIT:
        return QUOTA_MAINTAINS;
    case FS_SETXATTR:
        return quota_is_attribute(op->name) ? QUOTA_MAINTAINS : QUOTA_CHANGES;
    case FS_UNLINK:
    case FS_RMDIR:
    case FS_RECLAIM:
    case FS_REMOVEXATTR:
    case FS_DECIDE: /* it was promised */
        return QUOTA_MUST;
    case FS_SETATTR:
    case FS_OPEN:
    case FS_FALLOCATE:
        return QUOTA_TRIMS;
    case FS_READ:
    case FS_READDIR:
    case FS_READLINK:
        return QUOTA_MAINTAINS;
    default:
        return QUOTA_CHANGES;
    }
}

static enum err add_uses(struct request *request, const struct write_set *writes,
                         struct write_set *all)
{
    struct store *store = request->replica->store;
    struct quotas *quotas = &request->replica->quotas;
    enum err err = promised_use(request);
    if (err == OK)
        err = quotas_add(quotas, store, writes, intent_of(request), all);
    if (err == ERR_DQUOT && request->answered && quotas_forgive(quotas, now_ns(request)))
        err = quotas_add(quotas, store, writes, QUOTA_MUST, all);
    return err;
}

/* What machines say of themselves leaves none. */
static void note_traces(struct request *request, struct stamp stamp)
{
    struct replica *replica = request->replica;
    bool by_machine = request->op.code == FS_WRITE && (request->op.flags & FS_WRITE_CHANGES);
    if (by_machine) /* the first got its number */
        replica->traces = TRACES_LEFT;
    if (replica->traces == TRACES_LEFT && (!by_machine || request->result.value.len))
        replica->traced = stamp.time;
}

static struct chunk_operation direct_of(struct request *request)
{
    INVARIANT(request->direct && !in_past(request) && !request->replica->asks);
    return (struct chunk_operation){request->direct, &request->op, &request->result,
                                    &request->ws.arena};
}

static enum err commit_share(struct request *request, const struct write_set *writes,
                             struct stamp stamp)
{
    struct replica *replica = request->replica;
    struct chunk_writes all = {.arena = &request->ws.arena};
    uint64_t lsn;
    enum err err = chunk_share_account(request->share, replica->store, writes, stamp, &all);
    if (err != OK)
        return err;
    chunk_keeper_note(replica_chunks(replica), writes);
    return store_commit(replica->store, &all.set, stamp, false, &lsn);
}

static enum err commit_at(struct request *request, const struct write_set *all, struct stamp stamp,
                          bool frees)
{
    if (request->share)
        return commit_share(request, all, stamp);
    if (!request->direct || request->op.code != FS_WRITE)
        return replica_commit_at(request->replica, all, stamp, frees);
    const struct chunk_operation write = direct_of(request);
    return chunk_direct_commit(replica_chunks(request->replica), &write, all, stamp);
}

static enum err commit_counted(struct request *request, const struct write_set *writes,
                               struct stamp *stamp)
{
    struct replica *replica = request->replica;
    struct write_set all;
    enum err err = add_uses(request, writes, &all);
    if (err != OK)
        return err;
    *stamp = next_stamp(request, &all);
    err = commit_at(request, &all, *stamp, frees_space(request, writes));
    err = replica_record_ended(replica, *stamp, err);
    if (err == OK && quotas_added(&replica->quotas, writes))
        reclaim_wake(replica);
    if (err == OK && replica->traces >= TRACES_WANTED)
        note_traces(request, *stamp);
    return err;
}

static bool commit_here(void *ctx, struct request *request, const struct write_set *writes)
{
    struct replica *replica = request->replica;
    struct write_set all = *writes;
    struct stamp stamp = STAMP_ZERO;
    (void)ctx;
    if (all.count == 0)
        return true;
    if (MUTANT(commit_in_two))
        commit_half(replica, &all);
    request->err = commit_counted(request, &all, &stamp);
    if (request->err == OK && replica->rules)
        replica->rules->committed(replica->rules->ctx, request);
    if (request->err == OK) {
        request->stamp = stamp;
        replica->status.commits++;
    } else if (request->op.code == FS_READ) {
        MARK(read_without_atime);
        request->err = OK; /* the data is there; only the access time could not be kept */
    }
    return true;
}

static const struct replica_ways here = {.fetch = fetch_here, .commit = commit_here};

/* What is committed besides, and whether it may be: the scheme's word. */
static enum err record(struct request *request, struct write_set *writes)
{
    bool begun = stamp_compare(request->stamp, STAMP_ZERO) != 0; /* by an earlier step */
    if (request->record && (writes->count || begun)) {
        const struct stamp executed = store_last_stamp(request->replica->store);
        enum err refused = request->record(request);
        if (refused)
            return refused;
        INVARIANT(stamp_compare(executed, store_last_stamp(request->replica->store)) == 0); /* R1 */
        *writes = ws_write_set(&request->ws);
    }
    return writes->count && in_past(request) ? ERR_READ_ONLY : OK;
}

/* False: replica_committed will say what became of it. */
static bool commit(struct request *request)
{
    const struct replica_ways *ways = request->replica->ways;
    struct write_set writes = {0};
    if (request->err == OK) {
        writes = ws_write_set(&request->ws);
        request->err = record(request, &writes);
        if (request->err != OK)
            return true;
    }
    return in_past(request) || ways->commit(ways->ctx, request, &writes);
}

/* --- what an answer rests on --- */

static bool seen_object(void *ctx, const struct object_key *key, struct stamp stamp)
{
    struct request *request = ctx;
    (void)key;
    /* What is not there may have been deleted by the last record: a deletion is not remembered for
     * ever. */
    if (stamp_compare(stamp, STAMP_ZERO) == 0)
        stamp = store_last_stamp(request->replica->store);
    if (stamp_compare(stamp, request->seen) > 0)
        request->seen = stamp;
    return true;
}

static bool seen_range(void *ctx, const struct ws_need *range, const struct ws_scan *found)
{
    struct request *request = ctx;
    (void)range;
    (void)found;
    request->seen =
        store_last_stamp(request->replica->store); /* what went out of it left no trace */
    return false;
}

static void note_seen(struct request *request)
{
    if (!request->track)
        return;
    ws_each_read(&request->ws, seen_object, request);
    ws_each_scan(&request->ws, seen_range, request);
    if (stamp_compare(request->stamp, request->seen) > 0)
        request->seen = request->stamp;
}

/* Undoes the attempt. */
static void again(struct request *request)
{
    end_share(request);
    ws_reset(&request->ws);
    request->awaited = false;
    request->stage = STAGE_EXECUTE;
}

/* R2: it read what is not the newest any more. */
static bool lose(struct request *request)
{
    struct replica *replica = request->replica;
    MARK(conflict_rerun);
    replica->status.conflicts++;
    request->attempts++;
    if (request->attempts >= ALONE_AFTER && !replica->alone) {
        MARK(conflict_alone);
        replica->alone = request;
    }
    again(request);
    return coordination(request);
}

static bool committed(struct request *request)
{
    if (request->err == ERR_CONFLICT)
        return lose(request);
    request->stage = STAGE_END;
    note_seen(request);
    if (request->agreed && (request->err != OK || !request->result.again))
        request->agreed(request);
    if (request->err != OK)
        return true;
    if (request->result.again) {
        again(request);
        rest(request->replica, request);
        return false;
    }
    request->stage = request->replica->asks ? STAGE_DURABLE : STAGE_GATHER;
    return true;
}

static bool agreement(struct request *request)
{
    struct replica *replica = request->replica;
    INVARIANT(request->awaited || in_past(request) ||
              stamp_compare(request->began, store_last_stamp(replica->store)) == 0); /* R1 */
    if (request->awaited && !in_past(request) && !MUTANT(read_set_unchecked) &&
        !fetch_still_valid(&request->ws, replica->store))
        return lose(request);
    bool too_much = cuts_too_much(request);
    if (too_much && !request->op.work) { /* in smaller steps, then */
        request->trim_max = (request->trim_max ? request->trim_max : FS_TRIM_MAX) / 4;
        again(request);
        return coordination(request);
    }
    enum err refused = too_much ? ERR_LIMIT : room(request);
    if (refused != OK && fs_forget_atime(&request->op)) {
        MARK(read_without_atime);
        request->starving.since = 0;
        again(request);
        return coordination(request);
    }
    if (refused == ERR_AGAIN) {
        again(request);
        stop_being_alone(request);
        starved_wait(&replica->starved, request);
        return false;
    }
    if (refused != OK) {
        request->err = refused;
    } else if (!commit(request)) {
        request->stage = STAGE_COMMIT;
        return false;
    }
    return committed(request);
}

void replica_committed(struct request *request, enum err err)
{
    INVARIANT(request->stage == STAGE_COMMIT);
    if (err != OK)
        request->err = err;
    resume(request);
}

/* --- response: result and data go back; when asked for, only after the log is durable --- */

static void gather_ended(struct request *request, enum err err)
{
    request->stage = request->replica->asks ? STAGE_AGREE : STAGE_DURABLE;
    if (err != OK) {
        request->err = err;
        request->stage = STAGE_END;
    }
}

static void gathered(struct store_read *read)
{
    struct request *request = OWNER(read, struct request, read);
    INVARIANT(request->stage == STAGE_GATHER);
    request->awaited = true;
    gather_ended(request, read->err);
    resume(request);
}

/* Brings the pieces of a read together. They are looked up in the turn of the loop in which the
 * operation ran. */
static bool gather(struct request *request)
{
    const struct fs_result *result = &request->result;
    struct fetch_pieces pieces = {result->pieces, result->piece_count, result->length};
    if (request->op.code != FS_READ || request->err != OK || result->length == 0) {
        gather_ended(request, OK);
        return true;
    }
    INVARIANT(request->into != NULL && result->length <= request->op.length);
    if (request->direct) {
        const struct chunk_operation read = direct_of(request);
        pieces.pieces = chunk_direct_refer(replica_chunks(request->replica), &read, &pieces.count);
        pieces.length = request->direct->inline_bytes;
    }
    request->read.done = gathered;
    request->read.at = in_past(request) ? request->at : STAMP_MAX;
    if (!fetch_gather(&request->ws, request->replica->store, &pieces, request->into,
                      &request->read)) {
        await_read(request);
        return false;
    }
    gather_ended(request, request->read.err);
    return true;
}

static void synced(struct store_sync *sync, enum err err)
{
    struct request *request = OWNER(sync, struct request, sync);
    INVARIANT(request->stage == STAGE_DURABLE);
    request->err = err;
    request->stage = STAGE_END;
    if (!request->entered)
        resume(request);
}

static bool durable(struct request *request)
{
    if (!request->durable || MUTANT(reply_before_durable)) {
        request->stage = STAGE_END;
        return true;
    }
    request->sync.done = synced;
    request->entered = true;
    store_sync(request->replica->store, &request->sync);
    request->entered = false;
    return request->stage == STAGE_END;
}

/* Errors that say nothing about the request, but about the machine under it. */
static bool is_failure(enum err err)
{
    switch (err) {
    case ERR_NOSPC:
    case ERR_NOMEM:
    case ERR_LIMIT:
    case ERR_IO:
    case ERR_CORRUPT:
    case ERR_MISSING_SEGMENT:
    case ERR_SHORT_SEGMENT:
    case ERR_DAMAGED_RECORD:
    case ERR_INDEX:
    case ERR_READ_ONLY:
    case ERR_FAILED:
    case ERR_CRASHED:
    case ERR_CHUNK:
        return true;
    default:
        return false;
    }
}

static void response(struct request *request)
{
    struct replica *replica = request->replica;
    INVARIANT(request->stage == STAGE_END); /* R5 */
    INVARIANT(request->err != ERR_NEED && request->err != ERR_CONFLICT);
    INVARIANT(replica->status.in_flight > 0);
    replica->status.in_flight--;
    request->stage = 0;
    end_share(request);
    if (is_failure(request->err)) {
        replica->status.failures++;
        replica->status.last_failure = request->err;
    }
    stop_being_alone(request);
}

/* Runs a request as far as it goes without waiting. True: it has finished. */
static bool run(struct request *request)
{
    bool goes_on = true;
    while (goes_on) {
        switch ((enum stage)request->stage) {
        case STAGE_EXECUTE:
            goes_on = execution(request);
            break;
        case STAGE_AGREE:
            goes_on = agreement(request);
            break;
        case STAGE_COMMIT:
            goes_on = committed(request);
            break;
        case STAGE_GATHER:
            goes_on = gather(request);
            break;
        case STAGE_DURABLE:
            goes_on = durable(request);
            break;
        case STAGE_END:
            response(request);
            return true;
        }
    }
    waited_begin(&request->waited, awaits(request), now_ns(request));
    return false;
}

static void resume(struct request *request)
{
    waited_end(&request->waited, now_ns(request));
    if (request->stage == STAGE_EXECUTE && !coordination(request))
        return;
    if (run(request))
        request->done(request);
}

bool replica_execute(struct replica *replica, struct request *request)
{
    arrive(replica, request, STAGE_EXECUTE);
    return coordination(request) && run(request);
}

bool replica_sync(struct replica *replica, struct request *request)
{
    request->durable = true;
    arrive(replica, request, STAGE_DURABLE);
    return run(request);
}

void execute_init(struct replica *replica, const struct replica_ways *ways)
{
    replica->ways = ways ? ways : &here;
    replica->asks = ways != NULL;
    replica->turn.fire = turn;
    replica->resting_end = &replica->resting;
    replica->waiting_end = &replica->waiting;
    starved_init(&replica->starved, replica->env, replica->store, resume);
}
