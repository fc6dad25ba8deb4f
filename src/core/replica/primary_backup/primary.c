/* SPDX-License-Identifier: MIT
 *
 * primary.c: primary copy: its law, its beginning and end, and what arrives.
 *
 * Definitions
 *   record     one committed write set, at its stamp; it names the stamp of the one before it
 *   view       {number, primary, members}, in the registry; members hold all that was acknowledged
 *   reign      the time for which this node is the primary without a break
 *   committed  durable at every member: it cannot be lost while one of them is left
 *   settled    everything that the primary had when its reign began is committed
 *   frozen     nothing is taken from the primary of this view, nor said to it
 *   whole      the store is the volume as it was at its last stamp; torn otherwise (repair/copy.c)
 *   diverged   having a record that no later view has
 *
 * Law
 *   L1  There is one sequence of views: each has a greater number than the one that it replaces
 *       by compare-and-swap. The members of a view are members of the one before it that were in
 *       touch with its primary, or joined or stopped (shutdown.h) with all records. Only a person
 *       may begin one with a whole replica from outside: when they are lost for good
 *       (node/cell/volumes/rescue.c).
 *   L2  A change of view whose outcome is not known counts as made and as not made: whoever it
 *       would add has to have every record before it is acknowledged, and holds back the lease;
 *       whoever proposed itself stands still.
 *   L3  The primary answers only while each member has answered a heartbeat that was sent within
 *       timing.lease. A member proposes another primary only when it has heard nothing for
 *       timing.suspect, which is longer, or was told that the primary has stopped.
 *   L4  The primary serves when it is settled: what was in flight at the end of the view before is
 *       in the view, or in none, before anything is answered.
 *   L5  A candidate is frozen from the moment it begins, so nothing can be committed without it in
 *       the old view; it takes the records that other members have more before it proposes.
 *   L6  A primary that lost its memory begins a new view: what it said before was said in another.
 *   L7  Records of a store are those of the primary's, in their order, up to its last: or it is
 *       torn, or diverged and not a member.
 *   L8  Others are judged by their silence up to the last tick but one: what had come by then has
 *       been read. Who has stood still, or was busy for long, gives them two heartbeats more: they
 *       may have stood still with it. Where that recurs, timeouts grow (detector.c).
 *   L9  A primary from outside the last view answers nothing, not even reads, until that view's
 *       client leases have ended. Its log may have records that their holders have not seen.
 *       Until then it takes in no member, which could succeed it and show them. It waits again if
 *       it restarts in a view that can be of this kind.
 *   L10 A view that accepts no changes can be replaced in that way, or by a clone of its only
 *       member, and no member is asked. So its primary also needs a lease from the registry: it
 *       answers only for timing.lease after it has read or written the view there.
 *
 * Transitions
 *   looking --registry--> backup | joining | candidate (it was the primary: L6)
 *   backup --silence, resignation--> candidate --compare-and-swap--> primary
 *   candidate --the primary lives, another won, the registry is out of reach--> backup | joining
 *   primary --a later view, resignation--> backup | joining
 *   joining --it has all, the primary's compare-and-swap--> backup
 *
 * Sources: Lin, Yang, Zhang and Zhou, "PacificA" (2008), sections 2 and 3: views, leases,
 * reconciliation; Oki and Liskov, "Viewstamped Replication" (1988): what a new view must know;
 * Liskov and Cowling (2012), section 4.3: recovery without memory.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/contract/sessions.h"
#include "core/contract/traits.h"
#include "core/replica/ancestry.h"
#include "core/replica/clients/planned_move.h"
#include "core/replica/lineage.h"
#include "core/replica/primary_backup/active/aftermath.h"
#include "core/replica/primary_backup/active/hosted.h"
#include "core/replica/primary_backup/private.h"
#include "core/replica/primary_backup/shutdown.h"

/* --- what all parts use --- */

struct peer *peer_find(struct primary *p, uint32_t node)
{
    for (uint32_t i = 0; i < p->peer_count; i++)
        if (p->peers[i].node == node)
            return &p->peers[i];
    return NULL;
}

/* Machines that take the volume along take no place from replicas, nor replicas from them. */
static bool make_place(struct primary *p, bool along)
{
    uint32_t count = 0;
    struct peer *idle = NULL; /* one that counts no more */
    for (uint32_t i = 0; i < p->peer_count; i++) {
        struct peer *peer = &p->peers[i];
        if (follows_along(p, peer->node) != along)
            continue;
        count++;
        if (!peer->member && !peer->joining && !peer->stream->reading)
            idle = peer;
    }
    if (count < (along ? ALONG_MAX : GROUP_MAX))
        return true;
    if (!idle)
        return false;
    stream_free(idle);
    *idle = p->peers[--p->peer_count];
    return true;
}

struct peer *peer_need(struct primary *p, uint32_t node)
{
    struct peer *peer = peer_find(p, node);
    if (peer || node == p->self)
        return peer;
    if (!make_place(p, follows_along(p, node)))
        return NULL;
    peer = &p->peers[p->peer_count++];
    *peer = (struct peer){.node = node, .heard = now_ns(p)};
    stream_init(p, peer);
    return peer;
}

bool follows_along(const struct primary *p, uint32_t node)
{
    (void)p;
    return node > RECORD_NODE_LAST;
}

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
    p->durable = MUTANT(sync_covers_later_records) ? store_last_stamp(p->store) : p->sync_stamp;
    while (p->own_unacked && !stamp_less(p->durable, p->own_unacked->stamp))
        p->own_unacked = p->own_unacked->next;
    if (p->part == PART_PRIMARY)
        stream_commit(p);
    else
        follow_ack(p);
    if (durability_wants_more(p))
        sync_kick(p);
    clients_go_on(p->clients);
}

void sync_kick(struct primary *p)
{
    struct stamp last = store_last_stamp(p->store);
    generation_note(p);
    if (p->contract.durable == DURABLE_ANSWERED)
        p->durability.wanted = last;
    if (p->syncing || p->broken || stamp_equal(last, p->durable))
        return;
    p->syncing = true;
    p->sync_stamp = last;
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
    return since_promises(p, p->stop_since) > 2 * p->timing.heartbeat + p->timing.retry;
}

static bool may_stop(const struct primary *p)
{
    return !busy(p) && !p->group.yields && (p->part != PART_PRIMARY || stops_late(p));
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
    if (p->part == PART_PRIMARY || (p->part == PART_BACKUP && !p->resigned))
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
    p->agreement->tick(p);
    outbid_tick(p);
    fence_keep(p);
    if (p->part == PART_PRIMARY) {
        stream_pump_all(p);
        room_tick(p);
        clients_tick(p->clients);
    } else if (p->part == PART_BACKUP || p->part == PART_JOINING) {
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

/* clients/client_leases.c, HI1. Release 0.6 leaves out the leases that it has inherited. */
static void shorten_leases(struct primary *p, const struct message *m, uint64_t left_ns)
{
    if (wire_has(m->version, WIRE_FEATURE_INHERITED_LEASES))
        clients_inherit_leases_for(p->clients, left_ns);
}

static void moved(struct primary *p, uint32_t from, const struct message *m)
{
    (void)from;
    const struct view *view = m->kind == MESSAGE_MOVED ? &m->moved.view : &m->take_over.view;
    if (m->kind == MESSAGE_TAKE_OVER)
        p->fence.appointed_in = view->number;
    if (view_sound(view))
        p->agreement->learn(p, view, 0);
    /* Nothing is owed by whoever handed it over. */
    if (m->kind == MESSAGE_TAKE_OVER && m->take_over.leases_ended && p->part == PART_PRIMARY &&
        p->group.reign_from == m->take_over.view.number && !planned_move_await_files(p->clients))
        shorten_leases(p, m, 0);
}

static void resigned(struct primary *p, uint32_t from, const struct message *m)
{
    if (m->number != p->group.view.number)
        return;
    if (from == p->group.view.primary && p->part == PART_BACKUP) {
        MARK(primary_resigned);
        p->primary_resigned = true;
        shorten_leases(p, m, m->resign.leases_ns);
        p->heard = now_ns(p);
        if (m->resign.successor && m->resign.successor != p->self) /* that one first */
            p->stands_back_until = p->heard + 2 * p->timing.heartbeat;
        else if (m->resign.successor && p->group.whole && !p->group.stopping && !p->broken)
            p->agreement->stand(p);
    } else if (p->part == PART_PRIMARY && peer_find(p, from)) {
        peer_find(p, from)->resigned = true;
    }
}

static void acknowledged(struct primary *p, uint32_t from, const struct message *m)
{
    struct peer *peer = peer_find(p, from);
    if (p->part != PART_PRIMARY || m->number != p->group.view.number || !peer)
        return;
    if (!durability_believes(p, peer, m))
        return;
    peer->heard = now_ns(p);
    stream_told(p, peer, m);
}

static void (*const handlers[])(struct primary *p, uint32_t from, const struct message *m) = {
    [MESSAGE_MOVED] = moved,          [MESSAGE_HEARD] = lease_heard,
    [MESSAGE_RECORD] = follow_record, [MESSAGE_ACK] = acknowledged,
    [MESSAGE_RESIGN] = resigned,      [MESSAGE_JOIN] = join_asked,
    [MESSAGE_TAKE_OVER] = moved,      [MESSAGE_SYNC] = durability_asked,
};

static void deliver(struct replica_manager *rm, uint32_t from, const struct message *m)
{
    struct primary *p = primary_of(rm);
    if (memcmp(m->volume, p->group.identity.uuid, sizeof m->volume) != 0 ||
        chunks_deliver(p, from, m))
        return;
    if (p->part == PART_LOOKING && (m->kind != MESSAGE_WHERE || reader_goes_on(p))) {
        reader_hears(p, from, m); /* else the registry has the first word */
        return;
    }
    if (from > RECORD_NODE_LAST && message_kind_sender(m->kind) > SENDER_GUEST &&
        !p->contract.apart && !p->group.exports)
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
    if (follows_along(p, node)) { /* it comes back with another number */
        stream_stop(peer);
        repair_withdraw(p->repair, node);
        peer->joining = false;
    }
    if (p->agreement->lost)
        p->agreement->lost(p, peer);
    if (p->part == PART_PRIMARY && peer->stream->mode == STREAM_WINDOW)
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
    p->part = PART_LOOKING;
    p->durable = store_last_stamp(store); /* what a start found is durable */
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
    p->heard = now_ns(p);
    clients_inherit_leases(p->clients); /* it may have been the primary just now */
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
    struct primary *p = primary_of(rm);
    if (p->part != PART_PRIMARY || p->group.yields || p->group.view.count < 2) {
        done(ctx, p->group.yields ? ERR_BUSY : ERR_NOTSUP);
    } else if (to && (to == p->self || !view_has(&p->group.view, to))) {
        done(ctx, ERR_INVAL);
    } else {
        p->group.yields = true;
        p->group.yielded = false;
        p->handing.to = to;
        p->handing.since = now_ns(p);
        p->handing.done = done;
        p->handing.ctx = ctx;
        hand_over_tick(p);
    }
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
    if (p->part == PART_PRIMARY && !p->group.yields)
        hand_over(rm, 0, ignore, NULL);
    p->group.stopping = true;
}

static void free_rest(struct primary *p)
{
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
