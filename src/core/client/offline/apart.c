/* SPDX-License-Identifier: MIT
 *
 * apart.c: who answers: the primary, or the copy; see apart.h for the law.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/offline/apart_open.h"
#include "core/client/offline/apart_private.h"
#include "core/replica/offline/rejoin.h"

#define TICK_NS   UINT64_C(200000000)
#define LAST_NS   UINT64_C(8000000000)
#define SEEK_DATA 3u

static struct apart_agent *agent_of(struct executor *executor)
{
    return (struct apart_agent *)(void *)executor;
}

static const struct apart_agent *seen(const struct executor *executor)
{
    return (const struct apart_agent *)(const void *)executor;
}

void apart_wait(struct apart_agent *a, struct request *request)
{
    request->next = NULL;
    *a->waiting_end = request;
    a->waiting_end = &request->next;
}

/* --- the primary answers --- */

/* In a transaction it was the primary's to say what it saw: that is over. */
static bool may_go_on(const struct request *request)
{
    return !request->op.txn && request->op.code != FS_BEGIN;
}

/* P12. The replicas have it, so a failure of the copy's disk is not the program's error. */
static void end_copy_sync(struct request *request)
{
    struct apart_agent *a = request_pop(request);
    a->in_sync--;
    request->err = OK;
}

static void copy_synced(struct request *request)
{
    end_copy_sync(request);
    request->done(request);
}

/* P12. As executor_ops.sync, after the primary has answered it. */
static bool sync_copy(struct apart_agent *a, struct request *request)
{
    if (request->err != OK)
        return true;
    request_push(request, a, copy_synced);
    a->in_sync++;
    if (!replica_sync(a->replica, request))
        return false;
    end_copy_sync(request);
    return true;
}

static void inner_done(struct request *request)
{
    struct apart_agent *a = request_pop(request);
    a->in_inner--;
    if (a->parting && apart_unanswered(request->err) && may_go_on(request)) {
        request_again(request);
        apart_wait(a, request);
        return;
    }
    recent_names_learn(&a->names, request);
    open_tell(a, request);
    if (request->op.code || sync_copy(a, request))
        request->done(request);
}

static bool ask_inner(struct apart_agent *a, struct request *request,
                      bool (*ask)(struct executor *executor, struct request *request))
{
    request_push(request, a, inner_done);
    a->in_inner++;
    if (!ask(a->inner, request))
        return false;
    request_pop(request);
    a->in_inner--;
    recent_names_learn(&a->names, request);
    open_tell(a, request);
    return true;
}

/* --- as an executor --- */

static bool execute(struct executor *executor, struct request *request)
{
    struct apart_agent *a = agent_of(executor);
    if (a->parting || a->state == APART_JOINING) {
        apart_wait(a, request);
        return false;
    }
    if (open_is_old(a, request))
        return open_follow(a, request);
    if (tentative_tells(a, request))
        return true;
    if (a->state != APART_TOGETHER)
        return copy_ask(a, request);
    if (request->op.code == FS_RECLAIM && !request->op.txn) { /* the primary sees to it */
        request->err = OK;
        return true;
    }
    request->op.life = a->life;
    return ask_inner(a, request, a->inner->ops->execute);
}

static bool make_durable(struct executor *executor, struct request *request)
{
    struct apart_agent *a = agent_of(executor);
    request->op = (struct fs_op){0}; /* which tells it from others while it waits */
    if (a->parting) {
        apart_wait(a, request);
        return false;
    }
    if (a->state == APART_TOGETHER)
        return ask_inner(a, request, a->inner->ops->sync) && sync_copy(a, request);
    request->err = hoarded_error(a->options.remote, request);
    return request->err != OK || replica_sync(a->replica, request);
}

static bool has_room(const struct executor *executor)
{
    const struct apart_agent *a = seen(executor);
    return a->state == APART_TOGETHER ? a->inner->ops->has_room(a->inner)
                                      : replica_has_room(a->replica);
}

static void on_room(struct executor *executor, void (*room)(void *ctx), void *ctx)
{
    struct apart_agent *a = agent_of(executor);
    if (a->state == APART_TOGETHER)
        a->inner->ops->on_room(a->inner, room, ctx);
    else
        store_on_room(a->options.store, room, ctx);
}

/* Whoever executes takes one. */
static uint64_t new_ino(struct executor *executor)
{
    (void)executor;
    return 0;
}

static bool cancel_waiting(struct apart_agent *a, struct request *request)
{
    struct request **link = &a->waiting;
    while (*link && *link != request)
        link = &(*link)->next;
    if (!*link)
        return false;
    *link = request->next;
    if (!*link)
        a->waiting_end = link;
    request->err = ERR_HELD;
    request->done(request);
    return true;
}

static void cancel(struct executor *executor, struct request *request)
{
    struct apart_agent *a = agent_of(executor);
    if (cancel_waiting(a, request) || locks_cancel(a, request))
        return;
    if (a->state == APART_TOGETHER)
        a->inner->ops->cancel(a->inner, request);
}

static bool lock_lost(const struct executor *executor, const struct lock *lock)
{
    const struct apart_agent *a = seen(executor);
    return a->state == APART_TOGETHER && a->inner->ops->lock_lost(a->inner, lock);
}

static const struct executor_ops apart_ops = {
    .execute = execute,
    .sync = make_durable,
    .has_room = has_room,
    .on_room = on_room,
    .new_ino = new_ino,
    .cancel = cancel,
    .lock_lost = lock_lost,
};

/* --- from one side to the other --- */

/* What waited until it has turned is asked now. */
static void flush(struct apart_agent *a)
{
    struct request *request = a->waiting;
    a->waiting = NULL;
    a->waiting_end = &a->waiting;
    while (request) {
        struct request *next = request->next;
        bool syncs = request->op.code == 0;
        if (syncs ? make_durable(&a->executor, request) : execute(&a->executor, request))
            request->done(request);
        request = next;
    }
}

void apart_hurry(struct apart_agent *a)
{
    if (!a->stopped)
        a->options.env->ops->timer_start(a->options.env, &a->tick, 0);
}

void apart_turn(struct apart_agent *a, enum apart_state state)
{
    a->state = state;
    a->since = apart_now(a);
    if (a->options.turned)
        a->options.turned(a->options.ctx, state);
}

/* P1. Right after a return the copy is still what it was before: good for as long as the primary
 * has answered nothing. Then it has to have the machine's changes as the primary has them, also
 * when the machine was stopped after it had taken them back. */
bool apart_copy_suffices(const struct apart_agent *a)
{
    struct follower_status copy;
    struct stamp need = a->answered;
    follower_status(a->options.follower, &copy);
    if (!copy.whole || !a->kept.number)
        return false;
    if (MUTANT(copy_behind_answers))
        return true;
    if (follower_has_own(copy.last))
        return a->silent;
    return stamp_compare(need, copy.last) <= 0 && a->kept.level <= copy.last.time;
}

static bool is_cut_off(const struct apart_agent *a)
{
    uint64_t most = a->options.patience_ns;
    bool waits = a->in_inner || remote_owes(a->options.remote);
    return waits && remote_unheard(a->options.remote) > most && apart_now(a) - a->since > most;
}

void apart_part(struct apart_agent *a)
{
    struct stamp last = store_last_stamp(a->options.store);
    MARK(apart_alone);
    follower_hold(a->options.follower, true);
    a->kept.alone = true;
    a->kept.life = a->life;
    a->seen_before = a->kept.seen;
    if (!follower_has_own(last) || MUTANT(own_changes_seen_as_others))
        a->kept.seen = last.time;
    a->kept.last = a->kept.done = log_last(a);
    a->kept.round_end = 0;
    fork_note_position(a);
    fork_include(a);
    log_keep(a);
    (void)store_write_out(a->options.store); /* else the first change fails */
    replica_succeed(a->replica);
    locks_part(a);
    a->unanswered_count = remote_unanswered(a->options.remote, a->unanswered, REMOTE_SLOTS_MAX);
    a->parting = true;
    owed_take(a);
    remote_refuse(a->options.remote, ERR_UNREACHABLE);
    remote_hope(a->options.remote);
    owed_go_on(a);
}

void apart_parted(struct apart_agent *a)
{
    a->parting = false;
    apart_turn(a, APART_ALONE);
    flush(a);
    a->unanswered_count = 0;
}

void apart_stay(struct apart_agent *a)
{
    bool joining = a->state == APART_JOINING;
    a->joining = false;
    follower_hold(a->options.follower, true);
    apart_turn(a, APART_ALONE);
    if (joining)
        flush(a);
}

static void joined(struct store_sync *sync, enum err err)
{
    struct apart_agent *a = OWNER(sync, struct apart_agent, joined);
    a->ends = a->joining = false;
    if (err != OK)
        a->options.failed(a->options.ctx, err);
    a->returned = a->kept.level > a->returned ? a->kept.level : a->returned;
    a->silent = true;
    follower_hold(a->options.follower, false);
    apart_turn(a, APART_TOGETHER);
    flush(a);
}

/* Whoever is started anew must not go on with a copy that lacks what the primary answers from now
 * on. */
void apart_joined(struct apart_agent *a)
{
    if (a->forked) {
        apart_stay(a);
        return;
    }
    MARK(apart_joined);
    a->kept.alone = false;
    a->kept.last = a->kept.done = log_last(a);
    if (a->unsaid) /* else a copy of this copy would have the same one */
        a->kept.next_id = 0;
    a->unsaid = false;
    a->doubted_ns = 0;
    number_renew(a);
    log_keep(a);
    a->ends = true;
    a->joined.done = joined;
    store_sync(a->options.store, &a->joined);
}

/* --- is it back? --- */

/* The primary has answered; but what it was asked before it was cut off may be on its way to it
 * still (P4). */
static void probed(struct request *request)
{
    struct apart_agent *a = request->ctx;
    a->probing = false;
    bool answered = !apart_unanswered(request->err);
    request_end(request);
    if (a->stopped || a->state != APART_ALONE || !answered || a->forked)
        return;
    if (!remote_strays(a->options.remote)) {
        number_change(a);
        follower_prepare(a->options.follower);
        apart_turn(a, APART_RETURNING);
    }
    apart_hurry(a);
}

/* A question that is not answered from what is kept. */
static void look_for_primary(struct apart_agent *a)
{
    if (a->probing)
        return;
    a->probing = true;
    request_begin(&a->probe);
    a->probe.op = (struct fs_op){
        .code = FS_SEEK, .ino = FS_ROOT_INO, .flags = SEEK_DATA, .cred.checked = true};
    a->probe.done = probed;
    a->probe.ctx = a;
    if (a->inner->ops->execute(a->inner, &a->probe)) {
        a->probing = false; /* there is no session to ask in */
        request_end(&a->probe);
    }
}

static void finish_turn(struct apart_agent *a)
{
    const struct apart_round *round = &a->round;
    if (a->joining || a->in_copy || round->active || round->busy || round->reading ||
        round->syncing)
        return;
    if (log_last(a) > a->kept.done) {
        return_go_on(a);
        return;
    }
    a->joining = true;
    locks_join(a);
}

/* What is asked of it is given up: the primary does not answer. */
static void give_up(struct apart_agent *a)
{
    remote_refuse(a->options.remote, ERR_UNREACHABLE);
    remote_hope(a->options.remote);
    if (a->state != APART_ALONE)
        apart_stay(a);
}

/* What the copy was before takes room that programs need. */
static void spare_room(struct apart_agent *a)
{
    struct env_space left;
    store_left(a->options.store, &left);
    if (left.available < APART_ROOM)
        rejoin_forget(a->replica);
}

static void stay_together(struct apart_agent *a)
{
    if (a->forked) {
        a->options.failed(a->options.ctx, ERR_FORKED);
        return;
    }
    if (is_cut_off(a) || a->unfit) {
        a->unfit = false;
        if (apart_copy_suffices(a))
            apart_part(a);
        else
            follower_do_without(a->options.follower);
        return;
    }
    if (!a->kept.number) {
        number_ask(a);
        return;
    }
    number_tell(a);
    owed_tick(a);
}

static void tick(struct env_timer *timer)
{
    struct apart_agent *a = OWNER(timer, struct apart_agent, tick);
    uint64_t most = a->options.patience_ns;
    a->options.env->ops->timer_start(a->options.env, &a->tick, TICK_NS);
    if (a->parting) {
        if (a->owed_waits)
            owed_go_on(a);
        return;
    }
    if (a->state == APART_TOGETHER) {
        stay_together(a);
        return;
    }
    if (a->state == APART_RETURNING)
        log_forget(a);
    if (a->state == APART_ALONE) {
        spare_room(a);
        if (!a->forked)
            look_for_primary(a);
        return;
    }
    if (a->ends)
        return;
    /* Programs wait while it joins: not for long. */
    if (a->forked || remote_unheard(a->options.remote) > most ||
        (a->state == APART_JOINING && apart_now(a) - a->since > most / 2))
        give_up(a);
    else if (a->state == APART_JOINING)
        finish_turn(a);
    else
        return_go_on(a);
}

/* --- life --- */

struct apart_agent *apart_new(const struct apart_options *options)
{
    struct apart_agent *a = calloc(1, sizeof *a);
    INVARIANT(a != NULL);
    a->executor = (struct executor){.ops = &apart_ops};
    a->options = *options;
    a->inner = remote_executor(options->remote);
    size_t len = strlen(options->name);
    memcpy(a->name, options->name, len < sizeof a->name ? len : sizeof a->name - 1);
    a->waiting_end = &a->waiting;
    a->for_locks_end = &a->for_locks;
    arena_init(&a->round.arena);
    arena_init(&a->round.sending);
    enum err err =
        replica_new_member(options->env, options->store, FOLLOWER_NODE, NULL, &a->replica);
    INVARIANT(err == OK);
    replica_count_versions(a->replica);
    replica_read_traces(a->replica);
    a->since = apart_now(a);
    a->silent = true;
    a->life =
        (uint32_t)options->env->ops->random(options->env) | 1u << 31; /* no machine's number */
    log_load(a);
    fork_include(a);
    struct stamp last = store_last_stamp(options->store);
    hoarded_opened(options->remote, last);
    a->born = a->kept.alone || follower_has_own(last) ? a->kept.seen : last.time;
    a->returned = a->born ? a->born : 1;
    if (a->kept.alone) {
        follower_hold(options->follower, true);
        locks_part(a);
        a->state = APART_ALONE;
    }
    a->tick.fire = tick;
    options->env->ops->timer_start(options->env, &a->tick, TICK_NS);
    owed_begin(a);
    return a;
}

void apart_last(struct apart_agent *a)
{
    if (a->options.patience_ns > LAST_NS)
        a->options.patience_ns = LAST_NS;
}

void apart_stop(struct apart_agent *a)
{
    const uint64_t offset = a->kept.offset;
    fork_note_position(a);
    if (a->kept.offset != offset)
        log_keep(a);
    a->stopped = true;
    a->options.env->ops->timer_stop(a->options.env, &a->tick);
    if (a->state != APART_TOGETHER && !a->ends)
        give_up(a);
}

bool apart_busy(const struct apart_agent *a)
{
    const struct apart_round *round = &a->round;
    return a->in_copy || a->in_inner || a->in_sync || a->waiting || a->owed || a->for_locks ||
           a->probing || a->asks_number || a->joining || round->busy || round->reading ||
           round->syncing;
}

void apart_free(struct apart_agent *a)
{
    if (!a)
        return;
    INVARIANT(a->stopped && !apart_busy(a));
    remote_set_heir(a->options.remote, NULL);
    follower_guard(a->options.follower, NULL);
    follower_set_debtor(a->options.follower, NULL, NULL);
    return_free(a);
    locks_free(a);
    recent_names_free(&a->names);
    tentative_forget(a);
    request_free(&a->probe);
    request_free(&a->numbering);
    replica_free(a->replica);
    free(a);
}

void apart_abandon(struct apart_agent *a)
{
    request_abandon(&a->round.read);
    request_abandon(&a->round.send);
    request_abandon(&a->probe);
    request_abandon(&a->numbering);
    request_abandon(&a->lock_request);
    a->round.active = false;
    owed_abandon(a);
    return_free(a);
    locks_free(a);
    recent_names_free(&a->names);
    tentative_forget(a);
    replica_abandon(a->replica);
    free(a);
}

struct executor *apart_executor(struct apart_agent *a)
{
    return &a->executor;
}

void apart_status(const struct apart_agent *a, struct apart_status *out)
{
    *out = (struct apart_status){.state = a->state,
                                 .ready = a->state != APART_TOGETHER || apart_copy_suffices(a),
                                 .tentative = a->kept.alone ? log_last(a) - a->kept.done : 0,
                                 .since_ns = apart_now(a) - a->since,
                                 .err = a->forked ? ERR_FORKED : a->round.err,
                                 .machine = a->kept.number,
                                 .lost_locks = a->lost_locks};
    out->stranded = !out->ready && is_cut_off(a);
    memcpy(out->fates, a->fates, sizeof out->fates);
}
