/* SPDX-License-Identifier: MIT
 *
 * lazy.c: a replica that answers its clients alone: its beginning and end, and what arrives. What
 * makes all replicas end alike is in journal.h; how they hear of each other's changes, in gossip.c.
 *
 *   request       a client asks any replica, and shows what it has seen
 *   coordination  a replica that has seen less does not answer (LC1)
 *   execution     the journal's: order.c
 *   agreement     none; the others hear of it later
 *   response      when it is on the disk here
 *
 * Law
 *   LC1  A client that changes its replica is answered by one that has all that it has seen. So it
 *        sees its own writes, never goes back, and what it writes is seen behind what it had seen:
 *        the guarantees of Terry et al., "Session guarantees for weakly consistent replicated data"
 *        (1994).
 */
#include "core/replica/gossip/lazy.h"

#include <stdlib.h>
#include <string.h>

#include "core/contract/traits.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/merging.h"
#include "core/replica/gossip/optimistic/deeds.h"
#include "core/replica/gossip/optimistic/orderer.h"
#include "core/replica/gossip/tokens.h"
#include "core/replica/primary_backup/active/hosted.h"
#include "core/store/own.h"
#include "core/store/replicate.h"

#define COMMIT_MOST (3u << 20)
#define NOTE_BYTES  10u

static struct lazy *of(struct replica_manager *rm)
{
    return (struct lazy *)(void *)rm;
}

void lazy_broke(struct lazy *l, enum err err)
{
    if (l->broken || err == OK)
        return;
    tell(&l->group, "the store of this replica has failed: %s", err_text(err));
    l->broken = err;
}

void past_copy(struct past *to, const struct past *from)
{
    to->floor = from->floor;
    to->count = from->count;
    if (from->count)
        memcpy(to->last, from->last, from->count * sizeof *to->last);
}

/* The second byte means nothing any more. The length tells what follows it. */
enum err lazy_write_note(struct lazy *l)
{
    uint8_t note[NOTE_BYTES] = {0};
    struct cursor c = cursor_over(note, sizeof note);
    put_u8(&c, l->group.whole ? 'W' : 'T');
    put_u8(&c, 0);
    if (l->rebuild.noted)
        put_u64(&c, l->rebuild.horizon);
    else if (!l->group.whole && l->rebuild.stage == REBUILD_DISCARDS)
        put_u32(&c, l->rebuild.peer); /* the first donor: it has the salvaged changes */
    return store_set_note(l->store, (struct bytes){note, sizeof note - cursor_left(&c)});
}

static void read_note(struct lazy *l)
{
    struct bytes note = store_note(l->store);
    struct cursor c = cursor_over(note.data, note.len);
    l->group.whole = get_u8(&c) == 'W';
    get_u8(&c);
    if (cursor_left(&c) == sizeof l->donor) {
        l->donor = get_u32(&c);
        l->donor_since = now_ns(l);
    }
    l->rebuild.noted = cursor_left(&c) >= sizeof l->rebuild.horizon;
    l->rebuild.horizon = l->rebuild.noted ? get_u64(&c) : 0;
}

void lazy_set_whole(struct lazy *l, bool whole)
{
    if (l->group.whole == whole)
        return;
    l->group.whole = whole;
    lazy_broke(l, lazy_write_note(l));
}

/* --- durability --- */

static void synced(struct store_sync *sync, enum err err)
{
    struct lazy *l = OWNER(sync, struct lazy, sync);
    l->syncing = false;
    if (err != OK) {
        lazy_broke(l, err);
        return;
    }
    l->durable = l->sync_stamp;
    if (!l->orderer)
        l->group.committed = l->group.stable = l->durable;
    past_copy(&l->durable_past, &l->sync_past);
    l->durable_time = l->sync_time;
    l->durable_numbered = l->sync_numbered;
    orderer_stored(l->orderer);
    clients_release(l->clients);
    decide_synced(l);
    gossip_synced(l);
    clients_go_on(l->clients);
    lazy_sync(l);
}

void lazy_sync(struct lazy *l)
{
    struct stamp last = store_last_stamp(l->store);
    if (l->syncing || l->broken || stamp_equal(last, l->durable))
        return;
    l->syncing = true;
    l->sync_stamp = last;
    past_copy(&l->sync_past, journal_past(l->journal));
    l->sync_time = journal_time(l->journal);
    l->sync_numbered = journal_numbered(l->journal);
    l->sync.done = synced;
    store_sync(l->store, &l->sync);
}

/* --- the journal --- */

static uint64_t draw(void *ctx)
{
    const struct lazy *l = ctx;
    return l->env->ops->random(l->env);
}

static uint64_t wall(void *ctx)
{
    const struct lazy *l = ctx;
    return l->env->ops->wall_ns(l->env);
}

static uint64_t locker(void *ctx, uint64_t ino, uint64_t but)
{
    const struct lazy *l = ctx;
    return clients_locker(l->clients, ino, but);
}

static void break_locks(void *ctx, uint64_t session)
{
    const struct lazy *l = ctx;
    clients_break_locks(l->clients, session);
}

static void tell_members(struct lazy *l)
{
    struct node_list members = {.count = l->group.view.count};
    for (uint32_t i = 0; i < members.count; i++)
        members.nodes[i] = l->group.view.members[i];
    journal_set_members(l->journal, &members);
}

static void open_journal(struct lazy *l)
{
    struct journal *old = l->journal;
    l->journal = journal_new(&(struct journal_options){
        .volume = replica_volume(l->replica),
        .node = l->group.net->self,
        .replicas = l->neighbour_count ? l->neighbour_count + 1 : l->contract.replicas,
        .most_bytes = l->most_bytes,
        .commits = contract_traits(&l->contract)->commit_order,
        .random = draw,
        .wall_ns = wall,
        .judges = l->orderer != NULL,
        .locker = locker,
        .break_locks = break_locks,
        .ctx = l});
    journal_set_machine(l->journal, old ? journal_machine(old) : NULL);
    journal_free(old);
    tell_members(l);
    work_load(l);
}

void begin_anew(struct lazy *l)
{
    replica_catch_up(l->replica);
    l->durable = STAMP_ZERO;
    open_journal(l);
    lazy_sync(l);
}

/* Somebody is away for so long that soon no change can be taken here. */
static void warn_of_absence(struct lazy *l)
{
    uint32_t left = journal_lives_left(l->journal);
    if (left > LIVES_MOST(l->neighbour_count + 1) / 2)
        return;
    tell(&l->group,
         "a replica has been down for a long time. After %u more starts of this node, no more "
         "changes can be made here. Start it, or move the replica to another node: pactfs volume "
         "set VOLUME --on NODES",
         left ? left - 1 : 0);
}

/* All is there: clients may come. */
static void begin_serving(struct lazy *l)
{
    if (l->serves || !l->loaded || !l->group.whole || l->take.busy || l->broken || l->syncing ||
        l->found.active || !journal_is_settled(l->journal))
        return;
    l->serves = true;
    l->retention.since_ns = now_ns(l);
    rebuild_start(l);
    lazy_snapshots_reset(l);
    if (!l->orderer) {
        l->group.term++;
        clients_learn_leases(l->clients, (struct lease_news){.kind = LEASES_POSSIBLE});
        clients_begin_term(l->clients);
    }
    past_copy(&l->durable_past, journal_past(l->journal)); /* what a start has found is durable */
    l->durable_time = journal_time(l->journal);
    l->durable_numbered = journal_numbered(l->journal);
    l->space.untrimmed = journal_bytes(l->journal); /* a restart or a state transfer brings it */
    warn_of_absence(l);
}

/* --- time --- */

static bool busy(const struct lazy *l)
{
    return work_busy(l) || orderer_busy(l->orderer) || clients_execute(l->clients) ||
           repair_busy(l->repair) || l->syncing || l->found.active || rebuild_busy(l) ||
           comparison_busy(l->comparison);
}

/* What only this replica has is told first, if somebody is there. */
static bool may_stop(const struct lazy *l)
{
    bool late = now_ns(l) - l->stop_since > l->timing.failover / 2;
    bool known = l->neighbour_count == 0 || gossip_unsent(l) == 0;
    return !busy(l) && (late || (known && !clients_wait(l->clients)));
}

static void tick(struct env_timer *timer)
{
    struct lazy *l = OWNER(timer, struct lazy, tick);
    l->env->ops->timer_start(l->env, &l->tick, l->timing.heartbeat / 4);
    lazy_broke(l, store_failure(l->store));
    begin_serving(l);
    work_go_on(l);
    if (l->loaded && l->group.whole && !journal_is_settled(l->journal))
        work_settle(l);
    orderer_tick(l->orderer);
    gossip_find_side(l); /* before the waiting clients are served */
    if (l->orderer)
        clients_keep(l->clients);
    if (l->serves) {
        peer_barrier_tick(l);
        if (orderer_leads(l->orderer))
            clients_tick(l->clients);
        if (!rebuild_isolates(l))
            decide_tick(l);
        lazy_snapshots_tick(l);
        lazy_space_tick(l);
    }
    rebuild_tick(l);
    comparison_tick(l->comparison);
    gossip_tick(l);
    gossip_pump(l);
    lazy_sync(l);
    if (l->broken && !l->broken_told && l->failed && !work_busy(l) && !rebuild_busy(l) &&
        !comparison_busy(l->comparison)) {
        l->broken_told = true;
        l->failed(l->group.ctx, l->broken);
        return;
    }
    if (l->stopped && may_stop(l)) {
        void (*stopped)(void *ctx) = l->stopped;
        clients_turn_away(l->clients);
        orderer_leave(l->orderer);
        l->stopped = NULL;
        stopped(l->stopped_ctx);
    }
}

/* --- what arrives --- */

/* LC1 */
static bool has_seen_less(struct lazy *l, const struct message *m)
{
    struct arena arena;
    if (m->kind != MESSAGE_REQUEST || !m->body.len || MUTANT(lazy_client_goes_back))
        return false;
    arena_init(&arena);
    struct cursor c = cursor_over(m->body.data, m->body.len);
    struct past past = get_past(&c, &arena);
    bool old = past.floor > rebuild_horizon(l); /* LG4, though it does not know it yet */
    bool less = !c.bad && (old || !past_covers(journal_past(l->journal), &past));
    arena_free(&arena);
    return less;
}

static void deliver(struct replica_manager *rm, uint32_t from, const struct message *m)
{
    struct lazy *l = of(rm);
    if (memcmp(m->volume, l->group.identity.uuid, sizeof m->volume) != 0 || l->broken)
        return;
    if (from > RECORD_NODE_LAST && message_kind_sender(m->kind) > SENDER_GUEST)
        return;
    if (rebuild_deliver(l, from, m) || (m->kind == MESSAGE_DECIDES && rebuild_isolates(l)))
        return;
    const struct neighbour *n = neighbour_find(l, from);
    if (m->kind == MESSAGE_COMPARES && n && n->retention.parted)
        return;
    if (m->kind == MESSAGE_HAVE)
        gossip_have(l, from, m);
    else if (m->kind == MESSAGE_UPDATES)
        gossip_updates(l, from, m);
    else if (m->kind == MESSAGE_DECIDES)
        decide_hear(l, from, m);
    else if (m->kind == MESSAGE_COMPARES)
        comparison_hear(l->comparison, from, m);
    else if (repair_deliver(l->repair, from, m))
        return;
    else if (m->kind == MESSAGE_ORDERER_BEAT)
        orderer_heard(l->orderer, from, m);
    else if (clients_pass_answer(l->clients, m) ||
             (l->serves && orderer_leads(l->orderer) && tokens_refuse(l, from, m)))
        return;
    else if (l->serves && orderer_leads(l->orderer) && has_seen_less(l, m))
        clients_moved(l->clients, from, m);
    else
        clients_deliver(l->clients, from, m);
    if (m->kind == MESSAGE_RECALLED || m->kind == MESSAGE_CLOSE)
        work_go_on(l);
}

static void lost(struct replica_manager *rm, uint32_t node)
{
    struct neighbour *n = neighbour_find(of(rm), node);
    if (n)
        n->wait = 0;
    pull_lost(of(rm), node);
}

static void assigned(struct replica_manager *rm, const struct rm_place *places, uint32_t count)
{
    struct lazy *l = of(rm);
    struct view view = {.number = 1, .primary = l->group.net->self};
    uint32_t kept = 0, nodes[GROUP_MAX] = {0};
    for (uint32_t i = 0; i < count && i < GROUP_MAX; i++)
        nodes[i] = places[i].node;
    decide_assign(l, nodes, count < GROUP_MAX ? count : GROUP_MAX);
    l->leaves = count > 0;
    for (uint32_t i = 0; i < count; i++)
        l->leaves &= places[i].node != view.primary;
    view_add(&view, view.primary);
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        struct neighbour *n = &l->neighbours[i];
        bool stays = false;
        for (uint32_t k = 0; k < count; k++)
            stays |= places[k].node == n->node;
        if (!stays)
            continue;
        l->neighbours[kept] = *n;
        l->neighbours[kept].has.last = l->neighbours[kept].room;
        kept++;
    }
    l->neighbour_count = kept;
    for (uint32_t i = 0; i < count && view.count < GROUP_MAX; i++) {
        uint32_t node = places[i].node;
        if (node == view.primary)
            continue;
        view_add(&view, node);
        if (neighbour_find(l, node))
            continue;
        struct neighbour *n = &l->neighbours[l->neighbour_count++];
        *n = (struct neighbour){.node = node};
        n->has.last = n->room;
    }
    l->group.view = view;
    l->group.wanted = count;
    if (!l->journal) /* it begins with that */
        return;
    journal_share(l->journal, l->neighbour_count + 1);
    tell_members(l);
}

static bool drain(struct replica_manager *rm, const struct rm_removal *removal)
{
    return peer_barrier_drain(of(rm), removal);
}

/* --- making the volume --- */

static void found_end(struct lazy *l, enum err err)
{
    l->found.active = false;
    l->found.done(l->found.ctx, err);
}

static void found_changed(struct registry_change *change)
{
    found_end(change->ctx, change->err == ERR_CONFLICT ? ERR_EXIST : change->err);
}

static void found_synced(struct store_sync *sync, enum err err)
{
    struct lazy *l = OWNER(sync, struct lazy, found.sync);
    uint32_t self = l->group.net->self;
    if (err != OK) {
        found_end(l, err);
        return;
    }
    struct view view = {.number = 1, .primary = self, .count = 1, .members = {self}};
    l->found.change = (struct registry_change){.done = found_changed, .ctx = l};
    register_view(&l->group, l->registry, &(struct registered){l->view_key, 0, &view},
                  &l->found.change);
}

static void found(struct replica_manager *rm, rm_done *done, void *ctx)
{
    struct lazy *l = of(rm);
    INVARIANT(!l->found.active && l->loaded);
    l->found.active = true;
    l->found.done = done;
    l->found.ctx = ctx;
    enum err err = replica_make_root(l->replica, l->uid, l->gid);
    if (err == OK)
        err = clients_found(l->clients);
    if (err != OK) {
        found_end(l, err);
        return;
    }
    lazy_set_whole(l, true);
    l->found.sync.done = found_synced;
    store_sync(l->store, &l->found.sync);
}

/* --- beginning and end --- */

static enum err make(const struct rm_options *options, struct store *store,
                     struct replica_manager **out)
{
    struct lazy *l = calloc(1, sizeof *l);
    if (!l)
        return ERR_NOMEM;
    l->face.ops = &lazy_scheme;
    l->env = options->env;
    l->store = store;
    l->registry = options->registry;
    l->contract = *options->contract;
    l->timing = contract_timing(options->contract);
    l->failed = options->failed;
    l->spread = (struct spread){l->contract.propagate, l->contract.rumour};
    l->uid = options->uid;
    l->gid = options->gid;
    l->most_bytes = options->record_bytes ? options->record_bytes : COMMIT_MOST;
    l->durable_past.last = l->durable_room;
    l->sync_past.last = l->sync_room;
    l->group = (struct group){.ops = &lazy_group,
                              .net = options->net,
                              .identity = *options->identity,
                              .say = options->say,
                              .guard = options->guard,
                              .ctx = options->ctx,
                              .term_from = 1};
    l->durable = l->group.committed = l->group.stable = store_last_stamp(store);
    read_note(l);
    arena_init(&l->group.arena);
    arena_init(&l->told);
    record_key_uuid(l->view_key, "view", l->group.identity.uuid);
    enum err err = replica_new_member(l->env, store, options->net->self, NULL, &l->replica);
    if (err != OK) {
        free(l);
        return err;
    }
    work_begin(l);
    struct clients_options clients = {.group = &l->group,
                                      .store = store,
                                      .replica = l->replica,
                                      .timing = &l->timing,
                                      .manager = options};
    if (contract_traits(&l->contract)->optimistic) {
        l->orderer = orderer_new(l);
        clients.host = &hosted_ops; /* it certifies transactions as active replication does */
        clients.replay = &deeds_ops;
    }
    l->clients = clients_new(&clients);
    l->repair = repair_new(&(struct repair_options){.ops = &lazy_repair,
                                                    .group = &l->group,
                                                    .env = l->env,
                                                    .store = store,
                                                    .timing = &l->timing,
                                                    .clients = l->clients,
                                                    .rate = options->repair_rate});
    l->incarnation = draw(l) | 1;
    l->comparison = comparison_new(l);
    decide_begin(l);
    assigned(&l->face, NULL, 0);
    open_journal(l);
    journal_set_machine(l->journal, options->name);
    l->tick.fire = tick;
    l->env->ops->timer_start(l->env, &l->tick, l->timing.heartbeat / 4);
    *out = &l->face;
    return OK;
}

static void hand_over(struct replica_manager *rm, uint32_t to, rm_done *done, void *ctx)
{
    (void)rm;
    (void)to;
    done(ctx, ERR_NOTSUP);
}

static void stop(struct replica_manager *rm, void (*done)(void *ctx), void *ctx)
{
    struct lazy *l = of(rm);
    l->stop_since = now_ns(l);
    l->stopped = done;
    l->stopped_ctx = ctx;
    l->group.stopping = true;
    replica_stop_waiting(l->replica, 0, ERR_MOVED);
}

static void free_rest(struct lazy *l)
{
    rebuild_free(l);
    lazy_snapshots_reset(l);
    work_abandon(l);
    pull_free(l);
    decide_end(l);
    journal_free(l->journal);
    arena_free(&l->group.arena);
    arena_free(&l->told);
    free(l);
}

static void end(struct replica_manager *rm)
{
    struct lazy *l = of(rm);
    INVARIANT(!busy(l));
    comparison_free(l->comparison, false);
    repair_stop(l->repair);
    l->env->ops->timer_stop(l->env, &l->tick);
    store_on_room(l->store, NULL, NULL);
    repair_free(l->repair);
    clients_free(l->clients);
    replica_free(l->replica);
    orderer_free(l->orderer);
    free_rest(l);
}

static void abandon(struct replica_manager *rm)
{
    struct lazy *l = of(rm);
    l->env->ops->timer_stop(l->env, &l->tick);
    comparison_free(l->comparison, true);
    repair_abandon(l->repair);
    clients_abandon(l->clients);
    replica_abandon(l->replica);
    orderer_abandon(l->orderer);
    free_rest(l);
}

/* --- looking at it --- */

static void scrub(struct replica_manager *rm, struct rm_scrub *scrub)
{
    comparison_scrub(of(rm)->comparison, scrub);
}

void lazy_compare(struct replica_manager *rm, uint64_t run)
{
    comparison_request(of(rm)->comparison, run);
}

enum err lazy_digest(const struct replica_manager *rm, uint64_t run, struct tree_sum *out)
{
    return comparison_digest(((const struct lazy *)(const void *)rm)->comparison, run, out);
}

static void list_usage(struct replica_manager *rm, const struct rm_usage *usage)
{
    clients_usage(of(rm)->clients, usage);
}

static void status(const struct replica_manager *rm, struct rm_status *out)
{
    const struct lazy *l = (const struct lazy *)(const void *)rm;
    uint64_t now = now_ns(l);
    bool member = l->serves && !rebuild_is_frozen(l);
    *out = (struct rm_status){.part = member ? "replica" : "joining",
                              .role = member ? RM_ORDINARY : RM_JOINING,
                              .member = member,
                              .leads = l->serves && orderer_leads(l->orderer),
                              .view = l->group.view,
                              .serves = l->serves && journal_is_settled(l->journal),
                              .writes = l->serves,
                              .whole = l->group.whole && !l->broken,
                              .committed = l->group.committed,
                              .last = store_last_stamp(l->store),
                              .durable = l->durable,
                              .tentative = contract_traits(&l->contract)->commit_order
                                               ? journal_tentative(l->journal)
                                               : journal_lacks(l->journal, &(struct past){0}, 0),
                              .unsent = gossip_unsent(l),
                              .undone = orderer_undone(l->orderer)};
    clients_status(l->clients, out);
    if (l->refused == ERR_NOSPC)
        out->full[out->full_count++] = l->group.net->self;
    for (uint32_t i = 0; i < l->neighbour_count; i++) {
        const struct neighbour *n = &l->neighbours[i];
        if (n->full && out->full_count < GROUP_MAX)
            out->full[out->full_count++] = n->node;
        out->peers[out->peer_count++] = (struct rm_peer){
            .node = n->node,
            .member = n->whole,
            .joining = n->known && !n->whole,
            .heard_ns = n->known ? now - n->heard : UINT64_MAX,
            .lacks = n->known ? gossip_lacks(l, n) : 0,
            .needs_transfer = l->loaded && retention_needs_transfer(l, n),
            .repair_left_ns = UINT64_MAX,
        };
    }
}

static void check(const struct replica_manager *rm)
{
    const struct lazy *l = (const struct lazy *)(const void *)rm;
    INVARIANT(!l->serves || (l->group.whole && l->loaded));
    if (l->loaded)
        journal_check(l->journal);
    clients_check(l->clients);
}

const struct journal *lazy_journal(const struct replica_manager *rm)
{
    return ((const struct lazy *)(const void *)rm)->journal;
}

const struct rm_ops lazy_scheme = {
    .make = make,
    .found = found,
    .deliver = deliver,
    .lost = lost,
    .assigned = assigned,
    .drain = drain,
    .hand_over = hand_over,
    .scrub = scrub,
    .status = status,
    .usage = list_usage,
    .check = check,
    .stop = stop,
    .free = end,
    .abandon = abandon,
};
