/* SPDX-License-Identifier: MIT
 *
 * primary.c: the replica manager of primary-backup replication: the rules of the protocol, its
 * start and end, its timer, and the dispatch of messages. safety.h derives the safety properties
 * from these rules, role.h has the roles, and oplog.h the positions in the log.
 *
 * Definitions
 *   record     one write set, with its timestamp and that of the record before it
 *   view       {number, primary, members}, in the registry
 *   term       the time for which this replica is the primary without a break
 *   committed  held by every member: it cannot be lost while one of them is left
 *   settled    everything that the primary had when its term began is committed
 *   frozen     it takes nothing from the primary of this view, and sends it nothing
 *   whole      the store is the volume as it was at its last record; else torn (repair/copy.c)
 *   diverged   having a record that no later view has
 *
 * Invariants
 *   L1  There is one sequence of views: each has a greater number than the one that it replaces
 *       by compare-and-swap. The members of a view are members of the one before it that were in
 *       touch with its primary, or joined or stopped (shutdown.h) with all records. Only an
 *       administrator may begin one with a whole replica from outside, when all members are lost
 *       (node/cell/volumes/rescue.c).
 *   L2  A proposal whose outcome is unknown counts as accepted and as refused. A replica that it
 *       would add must have every record before that is committed, and must grant the lease. A
 *       candidate neither serves nor follows meanwhile.
 *   L3  The primary answers only while each member has answered a heartbeat that was sent within
 *       timing.lease. A member proposes another primary only when it has heard nothing for
 *       timing.suspect, which is longer, or was told that the primary has stopped.
 *   L4  The primary serves when it is settled. So a record that was in flight at the end of the
 *       view before is committed, or gone for good, before anything is answered.
 *   L5  A candidate is frozen as long as it is one, and acknowledges nothing in the old view.
 *       It takes the other members' further records before it proposes.
 *   L6  A primary that has restarted begins a new view. So one view has one writer.
 *   L7  The log of a replica is a prefix of the primary's, unless it is torn or has diverged. Then
 *       it holds back all commits until it has left the view.
 *   L8  Others are judged by their silence up to the last tick but one, because what had come by
 *       then has been read. A replica that was paused, or busy for long, gives them two heartbeats
 *       more: they may have been paused with it. Where that recurs, timeouts grow (detector.c).
 *   L9  A primary from outside the last view answers nothing, not even reads, until that view's
 *       client leases have ended. Its log may have records that their holders have not seen.
 *       Until then it takes in no member, which could succeed it and show them. It waits again if
 *       it restarts in a view that can be of this kind.
 *   L10 A view that accepts no changes can be replaced in that way, or by a clone of its only
 *       member, and no member is asked. So its primary also needs a lease from the registry: it
 *       answers only for timing.lease after it has read or written the view there.
 *
 * Sources: Lin, Yang, Zhang and Zhou, "PacificA" (2008), sections 2 and 3: views, leases,
 * reconciliation; Oki and Liskov, "Viewstamped Replication" (1988): what a new view must know;
 * Liskov and Cowling (2012), section 4.3: recovery without memory.
 */
#include "core/contract/sessions.h"
#include "core/contract/traits.h"
#include "core/replica/ancestry.h"
#include "core/replica/lineage.h"
#include "core/replica/primary_backup/active/aftermath.h"
#include "core/replica/primary_backup/active/hosted.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

bool is_assigned(const struct primary *p, uint32_t node)
{
    return p->group.wanted == 0 || place_find(p, node);
}

const struct rm_place *place_find(const struct primary *p, uint32_t node)
{
    for (uint32_t i = 0; i < p->group.wanted; i++)
        if (p->assigned[i].node == node)
            return &p->assigned[i];
    return NULL;
}

void broke(struct primary *p, enum err err)
{
    if (p->broken || err == OK)
        return;
    MARK(replica_broken);
    tell(&p->group, "the store of this replica has failed: %s", err_text(err));
    p->broken = err;
}

/* --- durability --- */

static void synced(struct store_sync *sync, enum err err)
{
    struct primary *p = OWNER(sync, struct primary, sync);
    p->syncing = false;
    if (err != OK) {
        broke(p, err);
        return;
    }
    if (!p->votes) /* where replicas vote, a slow disk is never taken for a failed one */
        delays_note(&p->detector.delays, p->sync_began + p->timing.heartbeat, now_ns(p));
    p->durable = MUTANT(sync_covers_later_records) ? oplog_last(p->log) : p->sync_to;
    while (p->own_unacked &&
           oplog_includes(p->log, p->durable, oplog_at(p->log, p->own_unacked->stamp)))
        p->own_unacked = p->own_unacked->next;
    if (is_primary(p))
        commit_advance(p);
    else
        follow_ack(p);
    if (durability_wants_more(p))
        sync_kick(p);
    clients_go_on(p->clients);
}

void sync_kick(struct primary *p)
{
    const struct log_pos last = oplog_last(p->log);
    generation_note(p);
    if (p->contract.durable == DURABLE_ANSWERED)
        p->durability.wanted = last;
    if (p->syncing || p->broken || oplog_equal(p->log, last, p->durable))
        return;
    p->syncing = true;
    p->sync_to = last;
    p->sync_began = now_ns(p);
    p->durability.unsynced = 0;
    p->sync.done = synced;
    store_sync(p->store, &p->sync);
}

static void recorded(void *ctx, const struct store_record *record)
{
    struct primary *p = ctx;
    p->durability.unsynced += record->head.len + record->payload_len;
    if (p->export.throttled)
        p->export.allowance -= (int64_t)(record->head.len + record->payload_len);
    lineage_recorded(p->lineage, record);
    window_add(p, record);
}

/* --- whole or torn --- */

void set_whole(struct primary *p, bool whole)
{
    struct bytes old = store_note(p->store);
    uint8_t note[STORE_NOTE_MAX] = {0}; /* what is behind the letter is the agreement's */
    if (p->group.whole == whole)
        return;
    if (old.len)
        memcpy(note, old.data, old.len);
    note[0] = whole ? 'W' : 'T';
    p->group.whole = whole;
    if (!whole) { /* versions that are kept would be in the way of a copy */
        reader_release(p);
        clients_let_go(p->clients);
    }
    if (!whole && MUTANT(torn_not_noted))
        return;
    enum err err = store_set_note(p->store, (struct bytes){note, old.len ? old.len : 1});
    if (err != OK)
        broke(p, err);
    generation_note(p);
}

/* --- time --- */

static bool agreement_busy(const struct primary *p)
{
    return p->agreement->busy && p->agreement->busy(p);
}

/* The store is working for it. */
static bool busy(const struct primary *p)
{
    bool reading = false;
    for (uint32_t i = 0; i < p->peer_count; i++)
        reading = reading || p->peers[i].stream->reading;
    return reading || clients_execute(p->clients) || repair_busy(p->repair) || p->syncing ||
           (p->found.active && !p->found.asked) || agreement_busy(p) || chunks_busy(p);
}

static bool stops_late(const struct primary *p)
{
    return time_since_leases(p, p->stop_since) > 2 * p->timing.heartbeat + p->timing.retry;
}

static bool may_stop(const struct primary *p)
{
    return !busy(p) && !p->group.yields && (!is_primary(p) || stops_late(p));
}

static void stop_tick(struct primary *p)
{
    if (!p->stopped)
        return;
    if (stops_late(p))
        p->group.yields = false;
    if (!may_stop(p) || shutdown_lingers(p))
        return;
    if (!p->broken)
        lineage_save_last(p->lineage, p->store);
    if (is_primary(p) || (p->role.kind == ROLE_BACKUP && !as_follower(p)->resigned))
        resign(p);
    clients_turn_away(p->clients);
    void (*stopped)(void *ctx) = p->stopped;
    p->stopped = NULL;
    stopped(p->stopped_ctx);
}

/* L8. Once in `failover`: a node that is always late has to judge, too. */
static void note_pause(struct primary *p)
{
    uint64_t now = now_ns(p);
    bool stood_still = p->ticked && now - p->ticked > p->timing.heartbeat;
    if (p->ticked)
        delays_note(&p->detector.delays, p->ticked + p->timing.heartbeat / 4, now);
    if (stood_still && now - p->woke > p->timing.failover)
        p->woke = now;
    if (!p->woke || now - p->woke >= 2 * p->timing.heartbeat)
        p->read_to = p->ticked;
    p->ticked = now;
}

static void tick(struct env_timer *timer)
{
    struct primary *p = OWNER(timer, struct primary, tick);
    p->env->ops->timer_start(p->env, &p->tick, p->timing.heartbeat / 4);
    note_pause(p);
    broke(p, store_failure(p->store));
    if (is_primary(p) && as_primary(p)->resigns)
        resign(p);
    p->agreement->tick(p);
    outbid_tick(p);
    fence_keep(p);
    if (is_primary(p)) {
        stream_pump_all(p);
        room_tick(p);
        clients_tick(p->clients);
    } else if (p->role.kind == ROLE_BACKUP || p->role.kind == ROLE_JOINING) {
        follow_tick(p);
    }
    hand_over_tick(p);
    reader_note(p);
    reader_hold(p);
    if (contract_reads_alone(&p->contract))
        clients_tire(p->clients);
    clients_keep(p->clients);
    repair_tick(p->repair);
    window_tick(p);
    chunks_tick(p);
    sync_kick(p);
    if (p->broken && !p->broken_told && p->failed && !agreement_busy(p) && !chunks_busy(p)) {
        p->broken_told = true;
        p->failed(p->group.ctx, p->broken);
        return;
    }
    stop_tick(p);
}

/* --- what arrives --- */

static void moved(struct primary *p, uint32_t from, const struct message *m)
{
    (void)from;
    if (view_sound(&m->moved.view))
        p->agreement->learn(p, &m->moved.view, 0);
}

static void acknowledged(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (!is_primary(p) || m->number != p->group.view.number || !peer)
        return;
    if (!durability_believes(p, peer, m))
        return;
    peer->heard = now_ns(p);
    stream_told(p, peer, m);
}

static void (*const handlers[])(struct primary *p, uint32_t from, const struct message *m) = {
    [MESSAGE_MOVED] = moved,
    [MESSAGE_HEARD] = lease_heard,
    [MESSAGE_RECORD] = follow_record,
    [MESSAGE_ACK] = acknowledged,
    [MESSAGE_RESIGN] = resignation_came,
    [MESSAGE_JOIN] = join_asked,
    [MESSAGE_TAKE_OVER] = hand_over_came,
    [MESSAGE_SYNC] = durability_asked,
};

static void deliver(struct replica_manager *rm, uint32_t from, const struct message *m)
{
    struct primary *p = primary_of(rm);
    if (memcmp(m->volume, p->group.identity.uuid, sizeof m->volume) != 0 ||
        chunks_deliver(p, from, m))
        return;
    if (p->role.kind == ROLE_STARTING && (m->kind != MESSAGE_WHERE || reader_goes_on(p))) {
        reader_hears(p, from, m); /* else the registry has the first word */
        return;
    }
    if (is_guest(from) && message_kind_sender(m->kind) > SENDER_GUEST && !p->contract.apart &&
        !p->group.exports)
        return;
    struct peer *peer = peer_find(p, from);
    if (peer) {
        peer->version = m->version;
        shutdown_hear(p, peer, m);
    }
    detector_received(p, peer, m);
    room_received(p, peer, m);
    outbid_hear(p, m);
    if (p->agreement->hears)
        p->agreement->hears(p, from, m);
    if (clients_pass_answer(p->clients, m))
        return;
    if (!p->agreement->deliver(p, from, m) && !MESSAGE_TAKEN(handlers, p, from, m) &&
        !repair_deliver(p->repair, from, m))
        clients_deliver(p->clients, from, m);
}

static void lost(struct replica_manager *rm, uint32_t node)
{
    struct primary *p = primary_of(rm);
    struct peer *peer = peer_find(p, node);
    chunks_lost(p, node);
    if (!peer)
        return;
    if (!peer->lost)
        peer->lost = now_ns(p);
    detector_lost(peer);
    if (is_guest(node) && is_primary(p)) { /* it comes back with another number */
        stream_stop(peer);
        repair_withdraw(p->repair, node);
        progress_event(p, peer, PEER_STOPS_JOINING);
    }
    if (p->agreement->lost)
        p->agreement->lost(p, peer);
    if (is_primary(p) && peer->stream->mode == STREAM_WINDOW)
        stream_stop(peer); /* what it has, it says when it is heard of again */
}

/* --- making and ending --- */

static struct clients *make_clients(struct primary *p, const struct rm_options *options)
{
    struct timing timing = contract_session_timing(&p->contract);
    return clients_new(&(struct clients_options){
        .group = &p->group,
        .store = p->store,
        .replica = p->replica,
        .timing = &timing,
        .manager = options,
        .host = contract_certifies(&p->contract) ? &hosted_ops : NULL,
        .cache_hints = contract_reads_alone(&p->contract) ? &aftermath_ops : NULL});
}

static enum err make(const struct rm_options *options, struct store *store,
                     struct replica_manager **out)
{
    struct primary *p = calloc(1, sizeof *p);
    if (!p)
        return ERR_NOMEM;
    p->face.ops = &primary_scheme;
    p->agreement = contract_traits(options->contract)->quorum ? &by_votes : &by_views;
    p->group.ops = &primary_group;
    p->env = options->env;
    p->group.net = options->net;
    p->registry = options->registry;
    p->store = store;
    p->contract = *options->contract;
    p->group.identity = *options->identity;
    p->timing = contract_timing(options->contract);
    p->detector.delays.timeout = p->timing.suspect;
    p->self = options->net->self;
    p->uid = options->uid;
    p->gid = options->gid;
    p->group.say = options->say;
    p->group.guard = options->guard;
    p->lineage = options->guard->lineage;
    p->failed = options->failed;
    p->group.ctx = options->ctx;
    p->role = (struct role){.kind = ROLE_STARTING};
    arena_init(&p->group.arena);
    struct bytes note = store_note(store);
    p->group.whole = (note.len && note.data[0] == 'W') || MUTANT(empty_is_whole);
    record_key_uuid(p->view_key, "view", p->group.identity.uuid);
    enum err err = replica_new_member(p->env, store, p->self, NULL, &p->replica);
    if (err != OK) {
        arena_free(&p->group.arena);
        free(p);
        return err;
    }
    p->log = oplog_new(store, &p->window, &p->group);
    p->durable = oplog_last(p->log); /* what a start has found is durable */
    replica_count_versions(p->replica);
    replica_keep_ancestry(p->replica);
    if (p->contract.apart)
        replica_allow_apart(p->replica);
    p->clients = make_clients(p, options);
    p->repair_rate = options->repair_rate;
    p->repair = repair_new(&(struct repair_options){.ops = &primary_repair,
                                                    .group = &p->group,
                                                    .env = p->env,
                                                    .store = store,
                                                    .timing = &p->timing,
                                                    .clients = p->clients,
                                                    .rate = options->repair_rate});
    store_on_record(store, recorded, p);
    chunks_begin(p, options->chunks);
    durability_begin(p);
    as_follower(p)->heard = now_ns(p);
    if (!MUTANT(start_forgets_leases) || p->agreement == &by_views)
        clients_learn_leases(p->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
    p->tick.fire = tick;
    p->env->ops->timer_start(p->env, &p->tick, p->timing.heartbeat / 4);
    reader_begin(p);
    p->agreement->begin(p);
    view_watch(p);
    *out = &p->face;
    return OK;
}

static void found_end(struct primary *p, enum err err)
{
    p->found.active = false;
    p->found.done(p->found.ctx, err);
}

static struct view first_view(const struct primary *p)
{
    return (struct view){.number = 1, .primary = p->self, .count = 1, .members = {p->self}};
}

static void found_changed(struct registry_change *change)
{
    struct primary *p = change->ctx;
    struct view view = first_view(p);
    p->found.active = false;
    p->found.made = change->err == OK;
    if (p->found.revision)
        p->agreement->learn(p, &view, p->found.revision);
    found_end(p, change->err == ERR_CONFLICT ? ERR_EXIST : change->err);
}

static void found_synced(struct store_sync *sync, enum err err)
{
    struct primary *p = OWNER(sync, struct primary, found.sync);
    if (err != OK) {
        found_end(p, err);
        return;
    }
    p->found.asked = true;
    struct view view = first_view(p);
    p->found.change = (struct registry_change){.done = found_changed, .ctx = p};
    register_view(&p->group, p->registry, &(struct registered){p->view_key, 0, &view},
                  &p->found.change);
}

static void found(struct replica_manager *rm, rm_done *done, void *ctx)
{
    struct primary *p = primary_of(rm);
    INVARIANT(!p->found.active);
    p->found.active = true;
    p->found.asked = false;
    p->found.done = done;
    p->found.ctx = ctx;
    enum err err = replica_make_root(p->replica, p->uid, p->gid);
    if (err == OK)
        err = clients_found(p->clients);
    if (err != OK) {
        found_end(p, err);
        return;
    }
    set_whole(p, true);
    p->found.sync.done = found_synced;
    store_sync(p->store, &p->found.sync);
}

static void list_usage(struct replica_manager *rm, const struct rm_usage *usage)
{
    clients_usage(primary_of(rm)->clients, usage);
}

static void assigned(struct replica_manager *rm, const struct rm_place *places, uint32_t count)
{
    struct primary *p = primary_of(rm);
    INVARIANT(count <= GROUP_MAX);
    memcpy(p->assigned, places, sizeof *places * count);
    p->group.wanted = count;
}

static void follow(struct replica_manager *rm, const struct contract *contract)
{
    struct primary *p = primary_of(rm);
    INVARIANT(contract->least > 0);
    p->contract.least = contract->least;
    clients_follow(p->clients, contract);
}

static void stands(struct replica_manager *rm, enum fence_cause cause)
{
    fence_stands(primary_of(rm), cause);
}

static void hand_over(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx)
{
    hand_over_begin(primary_of(rm), to, done, ctx);
}

static void ignore(void *ctx, enum err err)
{
    (void)ctx;
    (void)err;
}

static void stop(struct replica_manager *rm, void (*done)(void *ctx), void *ctx)
{
    struct primary *p = primary_of(rm);
    p->stop_since = now_ns(p);
    p->stopped = done;
    p->stopped_ctx = ctx;
    replica_stop_waiting(p->replica, 0, ERR_MOVED);
    if (is_primary(p) && !p->group.yields)
        hand_over(rm, 0, ignore, NULL);
    p->group.stopping = true;
}

static void free_rest(struct primary *p)
{
    oplog_free(p->log);
    window_free(&p->window);
    arena_free(&p->group.arena);
    free(p);
}

static void end(struct replica_manager *rm)
{
    struct primary *p = primary_of(rm);
    INVARIANT(!busy(p));
    lineage_read_ancestry(p->lineage, p->store);
    repair_stop(p->repair);
    reader_release(p);
    p->env->ops->timer_stop(p->env, &p->tick);
    durability_end(p);
    view_unwatch(p);
    if (p->agreement->end)
        p->agreement->end(p);
    store_on_record(p->store, NULL, NULL);
    store_on_room(p->store, NULL, NULL);
    for (uint32_t i = 0; i < p->peer_count; i++)
        stream_free(&p->peers[i]);
    chunks_end(p);
    repair_free(p->repair);
    clients_free(p->clients);
    replica_free(p->replica);
    free_rest(p);
}

static void abandon(struct replica_manager *rm)
{
    struct primary *p = primary_of(rm);
    p->env->ops->timer_stop(p->env, &p->tick);
    durability_end(p);
    view_unwatch(p);
    if (p->agreement->end)
        p->agreement->end(p);
    for (uint32_t i = 0; i < p->peer_count; i++)
        stream_abandon(&p->peers[i]);
    chunks_end(p);
    repair_abandon(p->repair);
    clients_abandon(p->clients);
    replica_abandon(p->replica);
    free_rest(p);
}

static void scrub(struct replica_manager *rm, struct rm_scrub *s)
{
    repair_scrub(primary_of(rm)->repair, s);
}

const struct rm_ops primary_scheme = {
    .make = make,
    .found = found,
    .deliver = deliver,
    .lost = lost,
    .assigned = assigned,
    .follow = follow,
    .stands = stands,
    .hand_over = hand_over,
    .scrub = scrub,
    .status = primary_status,
    .usage = list_usage,
    .check = primary_check,
    .stop = stop,
    .free = end,
    .abandon = abandon,
};
