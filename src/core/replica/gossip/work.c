/* SPDX-License-Identifier: MIT
 *
 * work.c: what the replica has its own executor do. These requests go through the five phases as
 * those of clients do; what they need is read, and waited for, in the same way.
 */
#include <stdlib.h>
#include <string.h>

#include "core/fs/snapshots.h"
#include "core/replica/budget.h"
#include "core/replica/clients/lessees.h"
#include "core/replica/clients/serve.h"
#include "core/replica/clients/transaction.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/omitted.h"
#include "core/wire/notices.h"

#define DEFER_FACTOR 4u
#define GIVE_MOST    (512u << 10) /* bytes in one message, or one update */

/* --- how operations are carried out --- */

static struct update_call call_id(const struct request *request)
{
    const struct call *call = request->ctx;
    if (!call || call->kind == CALL_OWN) /* nobody's */
        return (struct update_call){0};
    return (struct update_call){call->session, call->serial, call->slot};
}

/* What has to be decided first is executed anew then. */
static enum err apply_asked(struct lazy *l, struct request *request)
{
    struct call *call = request->ctx;
    struct update_call id = call_id(request);
    struct fs_op op = request->op;
    if (op.code == FS_COMMIT && call && call->transaction)
        op.value = call->transaction->carried; /* gossip/optimistic/deeds.c */
    if (stamp_less(STAMP_ZERO, request->at))   /* the journal would read the newest versions */
        return fs_apply(&request->ws, replica_volume(l->replica), &op, &request->result);
    if (rebuild_is_frozen(l) && !fs_only_reads(&op))
        return ERR_MOVED;
    request->merges = call && call->kind != CALL_OWN && rebuild_is_salvage(l, call->from, &op);
    if (request->merges && op.code == FS_WRITE && (op.flags & FS_WRITE_APPEND))
        op.flags |= FS_WRITE_SALVAGED;
    if (is_salvage_notice(&op)) /* MOVED: it is resent when its replica has been heard */
        return request->merges ? journal_notify(l->journal, &request->ws, &op) : ERR_MOVED;
    if (op.ino == FS_SNAPSHOTS_INO && !l->orderer)
        return lazy_snapshots_apply(l, request, &id);
    if (!call || !id.session || !call->sequence)
        op.new_ino = 0; /* the journal draws one */
    enum err err = journal_apply(l->journal, &request->ws, &op, &id, &request->result);
    if (id.session && call->caches)
        call->stateless.irregular |= journal_deviated(l->journal);
    if (err != ERR_BUSY || !journal_waits(l->journal) || !id.session)
        return err;
    call->reason = REASON_SCHEME;
    decide_want(l, journal_waits(l->journal));
    return err;
}

static void ended(struct request *request);

static enum err apply_own(struct lazy *l, struct request *request)
{
    struct workspace *ws = &request->ws;
    struct fs_result *result = &request->result;
    if (request == &l->load.request && !l->group.whole) {
        journal_load_nothing(l->journal);
        return OK;
    }
    if (request == &l->load.request)
        return journal_load(l->journal, ws);
    if (request == &l->take.request)
        return journal_take(l->journal, ws, l->take.bytes, result);
    if (request == &l->give.request)
        return journal_give(l->journal, ws, &l->give.has, GIVE_MOST, result);
    if (request == &l->trim.request)
        return journal_trim(l->journal, ws, &l->trim.floor, result);
    return ((struct work *)(void *)request)->apply((struct work *)(void *)request);
}

/* LE2 of clients/lessees.c. The commit follows in this turn of the loop. */
static enum err apply_unleased(struct lazy *l, struct work *work)
{
    enum err err = apply_own(l, &work->request);
    if (err != OK || (work != &l->take && work != &l->trim && work != &l->cutting) ||
        !lessees_delay_update(l->clients, &work->request.ws, !journal_will_settle(l->journal)))
        return err;
    journal_withdraw(l->journal);
    ws_rollback(&work->request.ws, 0);
    if (!work->withholds)
        lessees_withhold(l->clients, true);
    work->delayed = work->withholds = true;
    return ERR_BUSY;
}

static enum err apply(void *ctx, struct request *request)
{
    struct lazy *l = ctx;
    if (request->done == ended) {
        ((struct work *)(void *)request)->delayed = false;
        return apply_unleased(l, (struct work *)(void *)request);
    }
    if (!l->loaded)
        return ERR_MOVED;
    journal_withdraw(l->journal); /* that of a call which was parked must not count with this one */
    return apply_asked(l, request);
}

static void committed(void *ctx, struct request *request)
{
    struct lazy *l = ctx;
    journal_committed(l->journal);
    l->interested |= request != &l->trim.request;
    if (request != &l->trim.request)
        lazy_space_committed(l, &request->op, request->ws.bytes);
    if (journal_decided(l->journal) != l->deciding.council.decided)
        decide_soon(l);
}

/* --- one of its own --- */

static void end(struct work *work)
{
    if (work->delayed)
        return; /* it stays busy */
    if (work->withholds)
        lessees_withhold(work->l->clients, false);
    work->withholds = false;
    if (work->request.err == ERR_FAILED)
        lazy_broke(work->l, work->request.err);
    work->busy = false;
    work->over(work);
    request_end(&work->request);
    gossip_pump(work->l);
}

static void ended(struct request *request)
{
    end((struct work *)(void *)request);
}

static void run(struct work *work, const struct fs_op *op)
{
    INVARIANT(!work->busy);
    request_begin(&work->request);
    work->request.op = *op;
    work->request.op.cred.checked = true;
    work->request.budget = BUDGET_NONE; /* nobody could be refused: order.c takes steps instead */
    work->request.done = ended;
    work->busy = true;
    if (replica_execute(work->l->replica, &work->request))
        end(work);
}

static void run_again(struct work *work)
{
    if (!work->delayed || work->request.stage || lessees_block_update(work->l->clients))
        return;
    INVARIANT(work->busy && work->withholds);
    work->delayed = false;
    request_again(&work->request);
    if (replica_execute(work->l->replica, &work->request))
        end(work);
}

void work_go_on(struct lazy *l)
{
    run_again(&l->take);
    run_again(&l->cutting);
    run_again(&l->trim);
}

/* --- backlogs --- */

/* Each message of a backlog may come before all that was done here, which is then undone and
 * redone. After such a pass, further messages are only stored, for some multiple of the time that
 * it took. So a merge takes time in proportion to its size. */

static uint64_t undone_so_far(const struct lazy *l)
{
    struct journal_status status;
    journal_status(l->journal, &status);
    return status.undone;
}

static uint64_t refused_so_far(const struct lazy *l)
{
    struct journal_status status;
    journal_status(l->journal, &status);
    return status.refused;
}

static bool backlog_waits(const struct lazy *l)
{
    struct backlog *backlog = journal_backlog(l->journal);
    uint64_t now = now_ns(l);
    return now < backlog->until && now - backlog->heard < l->timing.failover / 4;
}

static void backlog_begin(struct lazy *l, bool defers)
{
    struct backlog *backlog = journal_backlog(l->journal);
    backlog->began = defers ? 0 : now_ns(l);
    backlog->undone = undone_so_far(l);
    journal_defer(l->journal, defers);
}

static void backlog_end(struct lazy *l, const struct neighbour *from)
{
    struct backlog *backlog = journal_backlog(l->journal);
    uint64_t now = now_ns(l), took = now - backlog->began;
    uint64_t most = took > l->timing.failover ? took : l->timing.failover;
    backlog->heard = now;
    if (backlog->began && undone_so_far(l) > backlog->undone)
        backlog->until = now + (DEFER_FACTOR * took < most ? DEFER_FACTOR * took : most);
    if (from && past_covers(journal_past(l->journal), &from->has))
        backlog->until = 0;
}

void work_run(struct work *work, const struct fs_op *op)
{
    run(work, op);
}

/* --- what follows --- */

static void loaded(struct work *work)
{
    struct lazy *l = work->l;
    if (work->request.err != OK) {
        lazy_broke(l, work->request.err);
        return;
    }
    l->loaded = true;
    decide_load(l);
    if (l->group.whole)
        work_settle(l);
}

/* Nobody is answered before all has taken effect that had. */
static void taken(struct work *work)
{
    struct lazy *l = work->l;
    struct neighbour *from = neighbour_find(l, work->node);
    free((void *)(uintptr_t)work->bytes.data);
    work->bytes = (struct bytes){0};
    backlog_end(l, from);
    pull_taken(l, work->request.err);
    if (from && refused_so_far(l) > work->refused)
        retention_refused(l, from);
    bool same = work->request.err == l->refused; /* they come again and again */
    l->refused = work->request.err;
    if (l->refused != OK) {
        if (!same)
            tell(&l->group, "cannot apply the updates of node %u now: %s", work->node,
                 err_text(l->refused));
        return;
    }
    if (from && !l->orderer && stamp_equal(work->request.stamp, STAMP_ZERO))
        from->redundant = true; /* LG7 of gossip.c */
    else if (from)
        from->owed = true;
    lazy_sync(l);
}

static void given(struct work *work)
{
    struct lazy *l = work->l;
    const struct fs_result *result = &work->request.result;
    struct neighbour *to = neighbour_find(l, work->node);
    struct message m = message_new(&l->group, MESSAGE_UPDATES);
    if (!to)
        return;
    /* Also when there was nothing to give: the disk fails, or what it lacks is forgotten here. The
     * next try would else follow at once, and for ever. */
    to->wait = now_ns(l) + l->timing.retry;
    struct bytes updates = {0};
    if (work->request.err == OK && result->update_count)
        updates = result->value;
    if (work->pull && past_covers(&work->has, journal_past(l->journal)))
        to->wait = 0; /* it has all */
    if (work->pull)
        updates = pull_answer(to, work->pull, updates, &m);
    else if (!updates.len)
        return;
    struct env_iov payload = {(void *)(uintptr_t)updates.data, updates.len};
    arena_reset(&l->group.arena);
    wire_send(l->group.net, work->node, &m, &payload, updates.len > 0, &l->group.arena);
    to->told = transfer_begin(l->group.net, work->node);
}

static void trimmed(struct work *work)
{
    (void)work;
}

void work_begin(struct lazy *l)
{
    l->rules = (struct replica_rules){.apply = apply, .committed = committed, .ctx = l};
    replica_set_rules(l->replica, &l->rules);
    l->load = (struct work){.l = l, .over = loaded};
    l->take = (struct work){.l = l, .over = taken};
    l->give = (struct work){.l = l, .over = given};
    l->trim = (struct work){.l = l, .over = trimmed};
    l->give.has.last = l->give.room;
}

void work_load(struct lazy *l)
{
    l->loaded = false;
    if (!l->load.busy)
        run(&l->load, &(struct fs_op){.code = FS_GETATTR});
}

void work_settle(struct lazy *l)
{
    if (l->take.busy || l->cutting.busy || backlog_waits(l))
        return;
    l->take.refused = refused_so_far(l);
    backlog_begin(l, false);
    /* It has to end, also on a full disk: what is held back there is for that. */
    run(&l->take, &(struct fs_op){.code = FS_REMOVEXATTR});
}

bool work_may_take(const struct lazy *l)
{
    return !l->take.busy && !l->cutting.busy && !rebuild_isolates(l);
}

void work_take(struct lazy *l, uint32_t from, struct bytes updates)
{
    if (!work_may_take(l) || !updates.len)
        return; /* it comes again */
    uint8_t *copy = allocated(malloc(updates.len));
    memcpy(copy, updates.data, updates.len);
    work_take_over(l, from, (struct bytes){copy, updates.len});
}

void work_take_over(struct lazy *l, uint32_t from, struct bytes updates)
{
    l->take.bytes = updates;
    l->take.node = from;
    l->take.refused = refused_so_far(l);
    backlog_begin(l, from != l->group.net->self && backlog_waits(l));
    run(&l->take, &(struct fs_op){.code = FS_WRITE, .flags = FS_WRITE_CHANGES});
}

void work_give(struct lazy *l, struct neighbour *to)
{
    past_copy(&l->give.has, &to->has);
    l->give.node = to->node;
    l->give.pull = pull_is_asked(&to->giving) ? to->giving.asked : 0;
    run(&l->give, &(struct fs_op){.code = FS_GETATTR});
}

void work_trim(struct lazy *l, const struct journal_floor *floor)
{
    l->trim.floor = *floor;
    run(&l->trim, &(struct fs_op){.code = FS_REMOVEXATTR}); /* it gives space back */
}

bool work_busy(const struct lazy *l)
{
    return l->load.busy || l->take.busy || l->give.busy || l->trim.busy || l->cutting.busy;
}

void work_abandon(struct lazy *l)
{
    request_abandon(&l->load.request);
    request_abandon(&l->take.request);
    request_abandon(&l->give.request);
    request_abandon(&l->trim.request);
    request_abandon(&l->cutting.request);
    free((void *)(uintptr_t)l->take.bytes.data);
}
