/* SPDX-License-Identifier: MIT
 *
 * slots.c: requests: waiting for a slot, in one, sent, sent again, finished. slot.h has the
 * phases of a slot, and their invariants.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/client/cache/leased_reads.h"
#include "core/client/cache/policy.h"
#include "core/client/direct/direct.h"
#include "core/fs/quota_state.h"
#include "core/wire/scopes.h"

static struct remote *remote_of(struct executor *executor)
{
    return (struct remote *)(void *)executor;
}

static uint32_t index_of(const struct remote *remote, const struct slot *slot)
{
    return (uint32_t)(slot - remote->slots);
}

/* --- sending --- */

/* A sync waits for it. The replicas begin to write at the first change that says so: if that is the
 * last, one write has them all. With options.synced each counts by itself (syncs_note). */
static bool is_awaited(const struct remote *remote, const struct asked *asked)
{
    return asked->sequence && remote->sync_count &&
           (asked->sequence == remote->write_back.last || remote->options.synced);
}

/* R2 of remote.h, PH5 */
static void give_identity(struct remote *remote, struct slot *slot, uint32_t to)
{
    if (slot->serial < restart_floor(remote))
        slot->serial = restart_floor(remote);
    slot->serial++;
    slot->identity.noted = *remote_noted(remote, to);
    slot->identity.fence = agent_locks_rest(remote, &slot->asked.request->op);
}

static void encode(struct remote *remote, struct slot *slot, uint32_t to)
{
    struct message message = remote_message(remote, MESSAGE_REQUEST);
    const struct fs_op *op = &slot->asked.request->op;
    if (slot->phase == SLOT_NEW || MUTANT(request_gets_new_serial)) {
        if (!slot->identity.inherited)
            give_identity(remote, slot, to);
        slot->identity.seen = remote->seen;
        slot->asked.durable |= is_awaited(remote, &slot->asked);
        if (slot->asked.durable && remote->write_back.hurried < slot->asked.sequence)
            remote->write_back.hurried = slot->asked.sequence;
        slot->attempts.first_ns = remote_now(remote);
        waited_end(&slot->asked.request->waited, slot->attempts.first_ns);
        waited_begin(&slot->asked.request->waited, WAIT_ANSWER, slot->attempts.first_ns);
    }
    message.session = remote->session;
    message.slot = index_of(remote, slot);
    message.serial = slot->serial;
    message.request.seen = slot->identity.seen;
    message.request.position = position_to_tell(remote);
    message.request.caches = remote->options.caches;
    message.request.user_digest = remote->user.digest;
    message.request.epoch = slot_is_leased(slot) ? remote->leases.epoch : 0;
    message.request.durable = slot->asked.durable;
    if (remote->route.ops == &route_primary)
        message.request.sent_ms = slot->attempts.first_ns / 1000000;
    message.visit.noted = slot->identity.noted;
    message.visit.fence = slot->identity.fence;
    if (remote->write_back.able)
        message.request.behind = (struct message_behind){
            .able = remote->options.behind || slot->asked.sequence, /* JS5 */
            .sequence = slot->asked.sequence,
            .after = slot->asked.after,
            .first = slots_first_unmade(remote),
            .round_trip_ns = remote->leases.round_trip.ns,
            .order = restart_floor(remote) + slot->asked.order,
            .followed = slot->cache.followed,
            .lacks_blocks = slot->cache.lacks_blocks};
    message.request.op = *op;
    if (remote->limits.avoids_root && op->cred.uid == 0)
        message.request.op.cred.uid = SCOPE_NO_CALLER;
    if (!slot->asked.sequence)
        message.request.op.new_ino = 0;
    if (remote->policy->describe)
        remote->policy->describe(remote, slot, to, &message);
    recording_sends(remote, slot, to);
    replay_describe(remote, slot, &message);
    unstable_describe(remote, slot, &message);
    arena_reset(&slot->arena);
    direct_encode(remote, slot, &message);
    if (slot->phase == SLOT_NEW)
        slot_enter(remote, slot, SLOT_ENCODED);
    slot->message = (struct slot_message){.head = wire_encode(&message, &slot->arena),
                                          .payload = op->code == FS_WRITE ? message.request.op.value
                                                                          : (struct bytes){NULL, 0},
                                          .view = message.number};
    slot->message.sum = slot_message_sum(&slot->message);
}

/* Of the payload, or NULL. A direct write sends a copy of its edges instead of the value. */
static struct shared *owner_of(const struct slot *slot)
{
    const struct fs_op *op = &slot->asked.request->op;
    const struct bytes payload = slot->message.payload;
    return payload.len && payload.data == op->value.data ? op->owner : NULL;
}

/* False: the transport took no more. */
static bool send_to(struct remote *remote, struct slot *slot, uint32_t to, uint64_t now)
{
    const struct slot_message *m = &slot->message;
    INVARIANT(remote->session != 0 && slot_is_unsent(slot));
    INVARIANT(slot->phase == SLOT_NEW || m->sum == slot_message_sum(m)); /* PH6 */
    closes_before_request(remote);
    if (slot->phase == SLOT_NEW || m->view != remote->route.view.number || m->outdated)
        encode(remote, slot, to);
    struct env_iov pieces[2] = {{(void *)(uintptr_t)m->head.data, m->head.len},
                                {(void *)(uintptr_t)m->payload.data, m->payload.len}};
    if (net_send_shared(remote->net, to, pieces, m->payload.len ? 2 : 1, owner_of(slot)) ==
        ERR_LIMIT) {
        remote->full = true;
        return false;
    }
    remote->status.repeated += slot->attempts.count > 0;
    slot->attempts.count++;
    slot->attempts.to = to;
    slot_enter(remote, slot, SLOT_SENT);
    struct slot_flight *flight = &slot->flight;
    flight->transfer = transfer_begin(remote->net, to);
    flight->wait_ns = remote->route.ops->sent(remote, slot);
    flight->timeout_ns = now + flight->wait_ns + drain_takes_ns(&remote->drain, remote->on_way);
    return true;
}

static void try_send(struct remote *remote, struct slot *slot, uint64_t now)
{
    if (!slot_is_unsent(slot) || remote->full || now < slot->not_before_ns ||
        replay_delays(remote, slot) || unstable_delays(remote, slot))
        return;
    uint32_t to = remote->policy->whom(remote, slot);
    if (to != 0 && !direct_holds(remote, slot))
        send_to(remote, slot, to, now);
}

void slots_try(struct remote *remote, struct slot *slot)
{
    try_send(remote, slot, remote_now(remote));
}

void slots_send(struct remote *remote)
{
    uint64_t now = remote_now(remote);
    batching_send(remote); /* the loop would send held changes one by one */
    for (uint32_t i = 0; i < remote->slot_count && remote->busy; i++)
        try_send(remote, &remote->slots[i], now);
}

void slots_unsend(struct remote *remote, uint32_t node)
{
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (node == 0 || remote->slots[i].attempts.to == node)
            slot_take_back(remote, &remote->slots[i]);
}

void slots_hasten(struct remote *remote, uint64_t at_ns)
{
    for (struct slot *slot = remote->slots; slot < remote->slots + remote->slot_count; slot++)
        if (slot->phase == SLOT_SENT && slot->flight.timeout_ns > at_ns)
            slot->flight.timeout_ns = at_ns;
    if (remote->busy)
        remote_wake(remote, at_ns);
}

/* --- a request comes --- */

uint32_t slots_reserve(const struct remote *remote)
{
    if (remote->options.synced)
        return 1;
    return remote->write_back.able && remote->slot_count > 1 ? remote->slot_count / 16 + 1 : 0;
}

/* Is it a change that has been answered, or does it serve to make those again? */
static bool may_use_reserve(const struct remote *remote, const struct asked *asked)
{
    return asked->sequence || unstable_is_own(remote, asked->request);
}

static bool is_favoured(const struct remote *remote, const struct asked *asked)
{
    return remote->favoured_txn && asked->request->op.txn == remote->favoured_txn;
}

/* Changes that wait for the favoured transaction could else take all slots. */
static uint32_t slots_denied(const struct remote *remote, const struct asked *asked)
{
    const uint32_t reserve = slots_reserve(remote);
    return reserve + (remote->favoured_txn && !is_favoured(remote, asked) &&
                      remote->slot_count > reserve + 1);
}

static void note_favoured(struct remote *remote, const struct asked *asked)
{
    const struct fs_op *op = &asked->request->op;
    if (op->code == FS_BEGIN && (op->flags & FS_BEGIN_ALONE) && asked->request->err == OK)
        remote->favoured_txn = op->txn;
    else if (is_favoured(remote, asked) &&
             (op->code == FS_COMMIT || op->code == FS_ROLLBACK || op->code == FS_DECIDE))
        remote->favoured_txn = 0;
}

/* The lowest free one: the primary remembers an answer for each that was ever used. One that is
 * astray comes first, so that it is not for long. */
static struct slot *free_slot(struct remote *remote, const struct asked *asked)
{
    uint32_t left = remote->slot_count - remote->busy - remote->journal.reserved;
    if (!may_use_reserve(remote, asked) &&
        (left <= slots_denied(remote, asked) || remote_is_recovering(remote)))
        return NULL;
    for (uint32_t i = 0; i < remote->slot_count && remote->leases.stray_count; i++)
        if (remote->slots[i].cache.astray && remote->slots[i].phase == SLOT_FREE)
            return &remote->slots[i];
    for (uint32_t i = 0; i < REMOTE_SLOTS_MAX / 64; i++)
        if (remote->free_slots[i])
            return &remote->slots[i * 64 + (uint32_t)__builtin_ctzll(remote->free_slots[i])];
    return NULL;
}

static enum slot_route first_route(struct remote *remote, const struct asked *asked)
{
    const struct fs_op *op = &asked->request->op;
    if (op->code == FS_LOCK || asked->durable || programs_concern(remote, op))
        return SLOT_TO_PRIMARY;
    return leased_read_allowed(remote, op) ? SLOT_TO_LEASED_BACKUP : SLOT_TO_ANY;
}

/* The slot has just become NEW. */
static void start(struct remote *remote, struct slot *slot, const struct asked *asked)
{
    uint64_t now = remote_now(remote);
    INVARIANT(slot->phase == SLOT_NEW && !slot->asked.request);
    slot->asked = *asked;
    recording_placed(remote, slot);
    slot->read = answer_is_read(&asked->request->op);
    slot->route = first_route(remote, asked);
    if (remote->busy == 1)
        remote->asked_ns = now;
    leases_expose(remote, slot);
    batching_add(remote, slot);
    if (slot->phase != SLOT_SENT && !remote->route.serves)
        session_probe(remote, now);
    remote_wake(remote, now + (route_is_unknown(&remote->route) ? 0 : remote_quick(remote)));
}

static void occupy(struct remote *remote, struct slot *slot, const struct asked *asked)
{
    INVARIANT(slot->phase == SLOT_FREE);
    slot_enter(remote, slot, SLOT_NEW);
    start(remote, slot, asked);
}

static void enqueue(struct remote *remote, const struct asked *asked)
{
    if (remote->waiting_count == remote->waiting_room) {
        uint32_t room = remote->waiting_room ? remote->waiting_room * 2 : 64;
        struct asked *ring = malloc(sizeof *ring * room);
        INVARIANT(ring != NULL);
        for (uint32_t i = 0; i < remote->waiting_count; i++)
            ring[i] = remote->waiting[(remote->waiting_first + i) % remote->waiting_room];
        free(remote->waiting);
        remote->waiting = ring;
        remote->waiting_room = room;
        remote->waiting_first = 0;
    }
    remote->waiting[(remote->waiting_first + remote->waiting_count++) % remote->waiting_room] =
        *asked;
}

static struct asked *waiting_at(const struct remote *remote, uint32_t i)
{
    return &remote->waiting[(remote->waiting_first + i) % remote->waiting_room];
}

static struct asked dequeue(struct remote *remote)
{
    struct asked asked = *waiting_at(remote, 0);
    remote->waiting_first = (remote->waiting_first + 1) % remote->waiting_room;
    remote->waiting_count--;
    return asked;
}

/* The others stay in their order. */
static struct asked take_out(struct remote *remote, uint32_t i)
{
    struct asked asked = *waiting_at(remote, i);
    for (; i > 0; i--)
        *waiting_at(remote, i) = *waiting_at(remote, i - 1);
    dequeue(remote);
    return asked;
}

/* Whoever has waited longest of those for whom there is a slot gets it. */
static void serve_waiting(struct remote *remote)
{
    for (uint32_t i = 0; i < remote->waiting_count; i++) {
        struct slot *slot = free_slot(remote, waiting_at(remote, i));
        if (!slot)
            continue;
        struct asked asked = take_out(remote, i);
        occupy(remote, slot, &asked);
        return;
    }
}

static bool given_up(struct remote *remote, struct request *request)
{
    if (remote->given_up != OK)
        request->err = remote->given_up;
    return remote->given_up != OK;
}

/* Of what has been answered here, this is done behind so much. */
static uint64_t after_of(const struct remote *remote, const struct request *request,
                         uint64_t sequence)
{
    if (request->op.code == FS_LOCK && MUTANT(release_before_writes))
        return 0;
    return remote->write_back.last - (sequence ? 1 : 0);
}

void slots_ask(struct remote *remote, struct request *request, uint64_t sequence,
               struct unsent_entry *entry)
{
    struct asked asked = {.request = request,
                          .entry = entry,
                          .order = ++remote->order,
                          .at_ns = remote_now(remote),
                          .sequence = sequence,
                          .after = after_of(remote, request, sequence),
                          .covers = remote->changes,
                          .durable = syncs_wait(remote, request)};
    struct slot *slot = remote->waiting_count ? NULL : free_slot(remote, &asked);
    INVARIANT(!sequence || sequence == remote->write_back.last); /* D2 of write_back.c */
    if (remote->policy->changes && !answer_is_read(&request->op))
        remote->policy->changes(remote);
    request->err = OK;
    waited_begin(&request->waited, WAIT_PRIMARY, asked.at_ns);
    if (request->op.txn)
        remote->transaction_ns = asked.at_ns;
    remote->status.requests++;
    rest_asks(remote, &request->op, asked.at_ns);
    if (slot) {
        occupy(remote, slot, &asked);
        return;
    }
    enqueue(remote, &asked);
    if (may_use_reserve(remote, &asked) || is_favoured(remote, &asked))
        serve_waiting(remote);
}

bool slots_execute(struct executor *executor, struct request *request)
{
    struct remote *remote = remote_of(executor);
    if (given_up(remote, request))
        return true;
    enum repetition repeats = restart_match(remote, request);
    if (repeats != REPEATS_NOTHING)
        return repeats == REPEATS_FINISHED;
    if (fencing_refuses(remote, request)) {
        const bool waits = remote->journal.shortage != OK && replay_is_pending(remote);
        if (waits) /* FG6: the fence can end only when all losses are known */
            slots_ask(remote, request, 0, NULL);
        else
            fencing_fail(remote, request);
        return !waits;
    }
    if (causal_wait_applies(&request->op))
        return causal_wait_execute(remote, request);
    const bool must_ask =
        remote->unstable.resending || (request->durable && remote->options.synced);
    if (!must_ask && remote->policy->answer(remote, request))
        return true;
    slots_ask(remote, request, 0, NULL);
    return false;
}

uint64_t slots_first_unmade(const struct remote *remote)
{
    uint64_t first = remote->write_back.last + 1;
    for (uint32_t i = 0; i < remote->slot_count && remote->write_back.count; i++) {
        const struct asked *asked = &remote->slots[i].asked;
        if (slot_is_busy(&remote->slots[i]) && asked->sequence && asked->sequence < first)
            first = asked->sequence;
    }
    for (uint32_t i = 0; i < remote->waiting_count && remote->write_back.count; i++) {
        const struct asked *asked =
            &remote->waiting[(remote->waiting_first + i) % remote->waiting_room];
        if (asked->sequence && asked->sequence < first)
            first = asked->sequence;
    }
    return first;
}

/* --- back-pressure --- */

bool slots_has_room(const struct executor *executor)
{
    const struct remote *remote = (const struct remote *)(const void *)executor;
    return remote->waiting_count < remote->slot_count;
}

void slots_on_room(struct executor *executor, void (*room)(void *ctx), void *ctx)
{
    struct remote *remote = remote_of(executor);
    if (slots_has_room(executor)) {
        room(ctx);
        return;
    }
    remote->room = room;
    remote->room_ctx = ctx;
}

static void tell_room(struct remote *remote)
{
    void (*room)(void *ctx) = remote->room;
    if (!room || !slots_has_room(&remote->executor))
        return;
    remote->room = NULL;
    room(remote->room_ctx);
}

/* --- after a restart or a suspension --- */

bool slots_reserve_for(struct remote *remote, struct unsent_entry *entry)
{
    uint32_t i = entry->slot - 1;
    if (i >= remote->slot_count || remote->slots[i].phase == SLOT_RESERVED)
        return false;
    slot_enter(remote, &remote->slots[i], SLOT_RESERVED);
    remote->slots[i].reserved = entry;
    return true;
}

void slots_release(struct remote *remote, struct slot *slot)
{
    INVARIANT(slot->phase == SLOT_RESERVED);
    slot_enter(remote, slot, SLOT_FREE);
    slot->cache.astray = remote->options.caches && remote->session;
    remote->leases.stray_count += slot->cache.astray;
}

void slots_restore(struct remote *remote, struct request *request, struct unsent_entry *entry)
{
    const uint64_t sequence = entry->kept.change.sequence;
    const struct asked asked = {.request = request,
                                .entry = entry,
                                .order = ++remote->order,
                                .at_ns = remote_now(remote),
                                .sequence = sequence,
                                .after = sequence ? sequence - 1 : remote->write_back.last,
                                .durable = request->durable};
    request->err = OK;
    waited_begin(&request->waited, WAIT_PRIMARY, asked.at_ns);
    if (!entry->slot) {
        enqueue(remote, &asked);
        serve_waiting(remote);
        return;
    }
    struct slot *slot = &remote->slots[entry->slot - 1];
    const bool was_sent = entry->serial != 0;
    INVARIANT(slot->phase == SLOT_RESERVED && slot->reserved == entry);
    slot_enter(remote, slot, SLOT_NEW);
    slot->serial = entry->serial;
    slot->identity =
        (struct slot_identity){.noted = entry->noted, .fence = entry->fence, .inherited = was_sent};
    slot->attempts = (struct slot_attempts){.count = was_sent, .to = entry->to};
    start(remote, slot, &asked);
}

void slots_serve(struct remote *remote)
{
    for (uint32_t before = 0; before != remote->waiting_count;) {
        before = remote->waiting_count;
        serve_waiting(remote);
    }
    tell_room(remote);
}

void slots_fence_after(struct remote *remote, uint64_t sequence)
{
    for (uint32_t i = 0; i < remote->waiting_count; i++)
        waiting_at(remote, i)->fenced |= waiting_at(remote, i)->sequence > sequence;
    for (struct slot *slot = remote->slots; slot < remote->slots + remote->slot_count; slot++)
        if (slot_is_busy(slot) && slot->asked.sequence > sequence) {
            slot->asked.fenced = true;
            slot_outdate(slot);
        }
}

void slots_each_unanswered(struct remote *remote, void (*each)(void *ctx, struct asked *asked),
                           void *ctx)
{
    for (uint32_t i = 0; i < remote->waiting_count; i++)
        if (!waiting_at(remote, i)->sequence)
            each(ctx, waiting_at(remote, i));
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (slot_is_busy(&remote->slots[i]) && !remote->slots[i].asked.sequence)
            each(ctx, &remote->slots[i].asked);
}

void slots_resume(struct remote *remote, bool locks_lost)
{
    slots_unsend(remote, 0);
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        if (!slot_is_busy(slot))
            continue;
        slot_outdate(slot);
        if (locks_lost && slot->asked.request->op.code == FS_LOCK)
            slot_drop_message(remote, slot); /* its first reply may name a revoked lock */
    }
}

/* --- a request ends --- */

struct slot *slots_find(struct remote *remote, const struct message *message)
{
    if (!remote->session || message->session != remote->session ||
        message->slot >= remote->slot_count)
        return NULL;
    struct slot *slot = &remote->slots[message->slot];
    return slot_has_message(slot) && slot->serial == message->serial ? slot : NULL; /* PH4 */
}

/* The slot is free before `done` runs, which may ask for more. */
static void finish(struct remote *remote, struct slot *slot)
{
    struct request *request = slot->asked.request;
    uint64_t now = remote_now(remote), took = now - slot->asked.at_ns;
    bool changes = !slot->read, settles = slot->held_asked;
    INVARIANT(slot_is_busy(slot)); /* R1 of remote.h */
    if (took > remote->status.longest_ns)
        remote->status.longest_ns = took;
    const uint64_t favoured = remote->favoured_txn;
    note_favoured(remote, &slot->asked);
    recording_ended(remote, slot);
    waited_end(&request->waited, now);
    slot_take_back(remote, slot);
    direct_release(remote, slot);
    leases_settle(remote, slot);
    slot_enter(remote, slot, SLOT_FREE);
    serve_waiting(remote);
    if (favoured && !remote->favoured_txn) /* its slot is free too */
        serve_waiting(remote);
    request->done(request);
    if (settles)
        session_settle(remote);
    if (changes)
        syncs_end(remote);
    tell_room(remote);
}

/* Errors of a node that cannot do it now; another, or the same later, may. */
static bool not_now(enum err err)
{
    return err == ERR_AGAIN || err == ERR_MOVED || err == ERR_NO_VIEW || err == ERR_CONFLICT;
}

static void put_off(struct remote *remote, struct slot *slot, uint32_t from)
{
    if (slot->phase != SLOT_SENT || slot->attempts.to != from)
        return;
    slot_take_back(remote, slot);
    remote->route.ops->put_off(remote, slot, from);
    try_send(remote, slot, remote_now(remote));
}

void slots_answered(struct remote *remote, struct slot *slot, uint32_t from,
                    const struct message *message)
{
    const struct cache_policy *policy = remote->policy;
    if (!remote->route.ops->counts(remote, slot, message) ||
        (policy->believes && !policy->believes(remote, from, message)))
        return;
    if (not_now(message->err)) {
        put_off(remote, slot, from);
        return;
    }
    if (message->err == ERR_NOSPC && remote->route.ops->avoids_full &&
        remote->route.ops->avoids_full(remote, slot, from))
        return;
    if (policy->delays && policy->delays(remote, slot, message))
        return;
    bool others_may = remote->route.ops->answered(remote, slot, from);
    remote->replied_ns = remote_now(remote);
    drain_answered(&remote->drain, remote->on_way, slot->message.payload.len, remote->replied_ns);
    if (unstable_takes_refusal(remote, slot, message)) {
        slots_send(remote);
        return;
    }
    struct request *request = slot->asked.request;
    answer_take(request, message);
    if (!policy->learn(remote, slot, from, message)) {
        request_again(request);
        slot_take_back(remote, slot);
        try_send(remote, slot, remote_now(remote));
        return;
    }
    syncs_note(remote, slot);
    others_may |= replay_answered(remote, slot);
    finish(remote, slot);
    if (others_may)
        slots_send(remote);
}

/* Nobody will answer this any more. */
static void fail(struct remote *remote, struct slot *slot)
{
    enum err none = remote->given_up != OK ? remote->given_up : ERR_TIMEOUT;
    slot->asked.request->err =
        slot->attempts.count > 0 && !slot->read && none != ERR_FORKED ? ERR_IO : none;
    if (remote->policy->failed)
        remote->policy->failed(remote, &slot->asked.request->op);
    leases_astray(remote, slot);
    finish(remote, slot);
}

/* What rests on a lock that others may have now, though it was never sent. */
static bool is_fenced(const struct remote *remote, const struct fs_op *op)
{
    return !answer_is_read(op) && (agent_locks_fenced(remote, op->ino) ||
                                   (op->code == FS_COPY && agent_locks_fenced(remote, op->ino2)));
}

void slots_refuse_fenced(struct remote *remote)
{
    uint64_t last = remote->order;
    for (uint32_t i = remote->waiting_count; i > 0; i--) {
        struct asked asked = dequeue(remote);
        if (!is_fenced(remote, &asked.request->op)) {
            enqueue(remote, &asked);
            continue;
        }
        asked.request->err = ERR_LOCK_LOST;
        asked.request->done(asked.request);
    }
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        if (!slot_is_busy(slot) || slot->attempts.count > 0 || slot->asked.order > last ||
            !is_fenced(remote, &slot->asked.request->op))
            continue;
        slot->asked.request->err = ERR_LOCK_LOST;
        finish(remote, slot);
    }
}

/* What was answered belongs to the session that has ended; the rest waits on. */
static void give_up_answered(struct remote *remote)
{
    for (uint32_t i = remote->waiting_count; i > 0; i--) {
        struct asked asked = dequeue(remote);
        if (!asked.sequence) {
            enqueue(remote, &asked);
            continue;
        }
        asked.request->err = ERR_IO;
        asked.request->done(asked.request);
    }
}

void slots_new_session(struct remote *remote)
{
    uint64_t last = remote->order;
    slots_unsend(remote, 0);
    slots_refuse_fenced(remote);
    give_up_answered(remote);
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        slot->serial = 0;
        slot->held_asked = false;
        if (slot_is_busy(slot) && (slot->read || slot->attempts.count == 0)) {
            slot_drop_message(remote, slot);
            slot->attempts.count = 0;
        }
    }
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        if (slot_is_busy(slot) && (slot->attempts.count > 0 || slot->asked.sequence) &&
            slot->asked.order <= last)
            fail(remote, slot);
    }
}

void slots_give_up(struct remote *remote)
{
    causal_wait_tick(remote, remote_now(remote));
    while (remote->waiting_count) {
        struct asked asked = dequeue(remote);
        asked.request->err = remote->given_up;
        asked.request->done(asked.request);
    }
    for (uint32_t i = 0; i < remote->slot_count; i++)
        if (slot_is_busy(&remote->slots[i]))
            fail(remote, &remote->slots[i]);
    syncs_end(remote);
    tell_room(remote);
}

/* --- time --- */

/* `moved_ns`: when data last moved for it. */
static bool too_long(const struct remote *remote, const struct asked *asked, uint64_t moved_ns)
{
    uint64_t since = asked->at_ns > moved_ns ? asked->at_ns : moved_ns;
    return !asked->sequence && remote->options.patience_ns &&
           remote_now(remote) - since >= remote->options.patience_ns &&
           !unstable_outwaits(remote, asked->request);
}

/* A request that is still crossing a slow link, or whose answer is, is not late. */
static void note_progress(struct remote *remote, struct slot *slot, uint64_t now)
{
    struct slot_flight *flight = &slot->flight;
    bool advanced = transfer_advanced(&flight->transfer, remote->net);
    if (!transfer_answering(&flight->transfer, remote->net) && !advanced)
        return;
    uint64_t due = now + flight->wait_ns;
    if (advanced) /* the replicas have it before them */
        due += drain_takes_ns(&remote->drain, slot->message.payload.len);
    if (flight->timeout_ns < due)
        flight->timeout_ns = due;
    slot->attempts.moved_ns = remote->drain.moved_ns = remote->asked_ns = now;
    if (remote->route.ops->speaks(remote, slot->attempts.to))
        remote->route.heard_ns = now;
}

/* Some may be behind changes that were answered, and wait for ever. `done` may ask for more. */
static void give_up_waiting(struct remote *remote)
{
    for (uint32_t i = 0; i < remote->waiting_count;) {
        if (!too_long(remote, waiting_at(remote, i), remote->drain.moved_ns)) {
            i++;
            continue;
        }
        struct asked asked = take_out(remote, i);
        asked.request->err = ERR_TIMEOUT;
        asked.request->done(asked.request);
        syncs_end(remote);
        tell_room(remote);
        i = 0;
    }
}

void slots_tick(struct remote *remote, uint64_t now)
{
    give_up_waiting(remote);
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        if (!slot_is_busy(slot))
            continue;
        if (slot->phase == SLOT_SENT)
            note_progress(remote, slot, now);
        if (remote->policy->waits)
            remote->policy->waits(remote, slot, now);
        if (too_long(remote, &slot->asked, slot->attempts.moved_ns))
            fail(remote, slot);
        else if (slot->phase == SLOT_SENT && now >= slot->flight.timeout_ns &&
                 remote->route.ops->late(remote, slot))
            slot_take_back(remote, slot);
    }
    syncs_tick(remote, now);
    causal_wait_tick(remote, now);
    slots_send(remote);
}

/* A program waits for the writes that are left out, so it has their files open. */
uint32_t slots_mark_asked(struct remote *remote)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < remote->slot_count; i++) {
        struct slot *slot = &remote->slots[i];
        slot->held_asked = slot_is_busy(slot) &&
                           (slot->asked.sequence || !quota_may_delay(&slot->asked.request->op));
        count += slot->held_asked;
    }
    return count;
}
