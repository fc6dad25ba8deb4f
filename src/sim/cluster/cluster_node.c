/* SPDX-License-Identifier: MIT
 *
 * cluster_node.c: the life of a node: its store is made, it starts, dies, ends in order, loses its
 * disk and starts again.
 */
#include <stdio.h>
#include <string.h>

#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_connections.h"
#include "sim/observer/observer.h"
#include "sim/workstations/workstations.h"

#define TEND_MS 1500u

static struct run *run_of(const struct cluster_node *node)
{
    return cluster_run(node->cluster);
}

/* What was not to be durable may be gone now: what was answered so far is judged. */
static void look_for_lapse(const struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    struct view view;
    if (cluster->contract.durable == DURABLE_SYNCED && run->scenario->durable_percent < 100 &&
        cluster_view(cluster, &view) && view.lapse)
        run_ends(run, "all replicas have started anew");
}

static void on_line(void *ctx, const char *line)
{
    const struct cluster_node *node = ctx;
    sim_node_say(ctx, line);
    look_for_lapse(node->cluster);
}

static void on_aborted(void *ctx, uint64_t txn, const char *reason)
{
    char line[128];
    snprintf(line, sizeof line, "aborts transaction %llu: %s", (unsigned long long)txn, reason);
    sim_node_say(ctx, line);
}

static void on_failed(void *ctx, enum err err)
{
    struct cluster_node *node = ctx;
    char line[64];
    snprintf(line, sizeof line, "has failed: %s", err_name(err));
    sim_node_say(node, line);
    node->base.failed = true;
}

/* --- messages --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct cluster_node *node = ctx;
    struct message message;
    arena_reset(&node->arena);
    enum err err = wire_decode(bytes, &node->arena, &message);
    if (err)
        run_broken(run_of(node), "error", "a message of %u cannot be read: %s", from,
                   err_name(err)); /* N1 of core/env/net.h */
    else if (!cluster_chunks_deliver(node, from, &message) && node->base.manager) {
        cluster_trace(node->cluster, node->number, from, &message);
        observer_node_hears(node->cluster->observer, node->number, from, &message);
        granted_attach(node->cluster, from, &message);
        if (workstations_admit(node->cluster, from, &message))
            rm_deliver(node->base.manager, from, &message);
    }
}

/* --- death --- */

static void abandon(struct sim_node *base)
{
    struct cluster_node *node = OWNER(base, struct cluster_node, base);
    node->retires = node->disposed = false;
    node_rot_abandon(node);
    cluster_note_torn(node);
    cluster_chunks_bury(node);
    connections_close(node);
    if (base->manager)
        rm_abandon(base->manager);
    home_bury(&node->home);
}

void node_die(struct cluster_node *node, bool cut, const char *why)
{
    if (!node->base.env)
        return;
    timelines_note(node);
    sim_node_die(&node->base, cut, why);
}

void node_lose(struct cluster_node *node, const char *why)
{
    sim_node_bury(&node->base);
    observer_excuse(node->cluster->observer, node->number);
    cluster_chunks_lost(node);
    home_lose_store(&node->home);
    node->base.formatted = false;
    node->lost = true;
    node->rotten = false;
    sim_node_say(node, why);
}

void node_stepped(struct cluster_node *node)
{
    struct run *run = run_of(node);
    if (node->disposed) {
        places_removed(node);
        return;
    }
    if (node->base.closed && node->retires) {
        node->base.up = node->base.ending = node->base.closed = node->base.upkeep_busy = false;
        sim_node_say(node, "has closed its replica");
    }
    if (node->base.closed) {
        sim_node_bury(&node->base);
        sim_node_say(node, "has ended");
        if (!node->base.held)
            sim_node_start_later(&node->base, SIM_NODE_RETRY_NS);
        return;
    }
    if (!sim_node_is_doomed(&node->base)) {
        if (node->base.failed)
            node_end(node);
        return;
    }
    bool cut = sim_crashed(node->base.env) || run_below(run, 2); /* C3 */
    node_die(node, cut, node->base.restart ? "it is ended, and starts anew" : "no power");
    if (!node->base.held)
        sim_node_start_soon(&node->base);
}

/* --- an orderly end --- */

void node_end(struct cluster_node *node)
{
    if (!node->base.up || node->base.ending)
        return;
    sim_node_say(node, "ends");
    home_closes(&node->home, node->base.manager, node->base.store);
    sim_node_end(&node->base);
}

static void on_handed(void *ctx, enum err err)
{
    struct cluster_node *node = ctx;
    node->hand_overs -= node->hand_overs > 0;
    run_say(run_of(node), "fault", "the primary's part was handed over: %s", err_name(err));
}

void node_hand_over(struct cluster_node *node, uint32_t to)
{
    node->hand_overs++;
    rm_hand_over(node->base.manager, to, on_handed, node);
}

/* --- for its home --- */

static struct cluster_node *node_of_home(struct sim_home *home)
{
    return OWNER(home, struct cluster_node, home);
}

static void look_at_replica(struct sim_home *home, struct guard_facts *facts)
{
    const struct cluster_node *node = node_of_home(home);
    struct rm_status status = {.part = "closed"};
    if (node->base.manager && node->cluster->place.manager)
        rm_status(node->base.manager, &status);
    bool runs = node->base.up && !node->base.ending && strcmp(status.part, "arriving") != 0;
    facts->state = runs ? REPLICA_OPEN : node->base.store ? REPLICA_CHANGING : REPLICA_CLOSED;
    facts->store = runs ? node->base.store : NULL;
    facts->manager = node->base.manager;
    facts->stopping = node->base.ending && !node->retires;
}

static struct sim_disk *disk_of_home(struct sim_home *home)
{
    return node_of_home(home)->base.disk;
}

static void restart_process(struct sim_home *home)
{
    node_of_home(home)->base.restart = true;
}

static void close_replica(struct sim_home *home)
{
    node_of_home(home)->retires = true;
    node_end(node_of_home(home));
}

static void dispose_replica(struct sim_home *home)
{
    node_of_home(home)->disposed = true;
}

const struct home_ops node_home_ops = {look_at_replica, disk_of_home, restart_process,
                                       close_replica, dispose_replica};

/* --- starting --- */

/* The same for each of the node's processes. */
static int64_t skew_ns(const struct cluster_node *node)
{
    const uint64_t most = scenario_option_number(run_of(node)->scenario, "skew-ms", 0);
    struct chance chance = run_stream(run_of(node), node->number);
    return most ? (int64_t)(chance_next(&chance) % most * 1000000) : 0;
}

enum err node_open_store(struct cluster_node *node, struct store_error *error)
{
    sim_node_new_env(&node->base);
    sim_wall_jump(node->base.env, skew_ns(node));
    sim_log_to(node->base.env, on_line, node);
    sim_node_may_cut_start(&node->base);
    enum err err = sim_node_format(&node->base, error);
    if (!err && !sim_crashed(node->base.env))
        err = store_open(node->base.env, &node->base.options, &node->base.store, error);
    if (!err && !sim_crashed(node->base.env))
        store_set_most(node->base.store, node->cluster->options.size_bytes);
    return sim_crashed(node->base.env) ? ERR_CRASHED : err;
}

/* A transaction's record and a batch of gossiped updates have to fit a segment. Those are far
 * smaller here than in production. */
static uint32_t record_bytes(const struct cluster_node *node)
{
    const uint32_t usual = node->base.options.limits.segment_bytes / 4;
    return (uint32_t)scenario_option_number(run_of(node)->scenario, "record-bytes", usual);
}

static enum err open_all(struct cluster_node *node, struct store_error *error)
{
    struct cluster *cluster = node->cluster;
    enum err err = node_open_store(node, error);
    if (err)
        return err;
    struct net *net = hoard_net(node, sim_net(node->base.env, node->number));
    struct rm_guard *guard = home_start(&node->home, node->base.env, node->base.store);
    const uint64_t repair_kib = scenario_option_number(run_of(node)->scenario, "repair-kib", 0);
    node->repair_rate = (struct rate_limit){
        .bytes_per_s = repair_kib ? repair_kib << 10 : cluster->contract.repair_rate};
    const struct rm_options options = {
        .env = node->base.env,
        .net = net,
        .registry = node->home.registry,
        .guard = guard,
        .identity = &cluster->identity,
        .contract = &cluster->contract,
        .say = on_line,
        .failed = on_failed,
        .aborted = run_of(node)->watch && cluster->messages ? on_aborted : NULL,
        .ctx = node,
        .feed_events = (uint32_t)scenario_option_number(run_of(node)->scenario, "feed-events", 0),
        .answers = (uint32_t)scenario_option_number(run_of(node)->scenario, "answers", 0),
        .leases = (uint32_t)scenario_option_number(run_of(node)->scenario, "leases", 0),
        .record_bytes = record_bytes(node),
        .chunks = cluster_chunks_start(node, net),
        .repair_rate = &node->repair_rate,
    };
    const struct rm_ops *own = cluster->sole ? &cluster_sole : cluster->place.manager;
    err = own ? own->make(&options, node->base.store, &node->base.manager)
              : rm_new(&options, node->base.store, &node->base.manager);
    if (!err && !sim_crashed(node->base.env))
        net->ops->listen(net, deliver, node);
    return sim_crashed(node->base.env) ? ERR_CRASHED : err;
}

static void start_failed(struct cluster_node *node, enum err err, const struct store_error *error)
{
    const struct cluster *cluster = node->cluster;
    const bool explained = sim_node_start_failed(&node->base, err, error);
    const bool damage = sim_node_is_damage(err) && (cluster->ever_rotted || cluster->ever_erred);
    if (!node->base.formatted || damage)
        node_lose(node, damage ? "its store is damaged: it is made anew" : "its disk is emptied");
    if (explained || damage)
        sim_node_start_later(&node->base, SIM_NODE_RETRY_NS);
    else
        run_broken(run_of(node), "start", "%s: %s", err_name(err), error->text);
}

void node_start(struct cluster_node *node)
{
    struct store_error error = {""};
    if (!sim_node_may_start(&node->base) || node->in_accident)
        return;
    enum err err = open_all(node, &error);
    if (err) {
        start_failed(node, err, &error);
        return;
    }
    node->base.up = true;
    node->hand_overs = 0;
    node->restarted = sim_now(run_of(node)->sim);
    places_tell(node);
    sim_node_tend_later(&node->base);
    sim_node_say(node, "is up");
}

static void start(struct sim_node *base)
{
    node_start(OWNER(base, struct cluster_node, base));
}

static void tend(struct sim_node *base, uint32_t draw)
{
    struct cluster_node *node = OWNER(base, struct cluster_node, base);
    rm_check(base->manager);
    if (draw == 2 && node->cluster->ever_rotted)
        node_scrub(node);
}

static void init_base(struct cluster_node *node, struct sim_disk *disk)
{
    static const struct sim_node_ops ops = {start, abandon, tend, TEND_MS};
    node->base.ops = &ops;
    node->base.run = run_of(node);
    node->base.index = node->number - CLUSTER_FIRST;
    node->base.ever_erred = &node->cluster->ever_erred;
    node->base.disk = disk;
}

void node_begin(struct cluster *cluster, uint32_t index)
{
    struct cluster_node *node = &cluster->nodes[index];
    node->cluster = cluster;
    node->number = cluster->place.first + index;
    init_base(node, sim_disk_new());
    node->base.options.path = CLUSTER_PATH;
    node->base.options.node = node->number;
    node->base.options.identity = &cluster->identity;
    arena_init(&node->arena);
    node_start(node);
}

void node_copy(const struct cluster_node *node, struct cluster_node *copy)
{
    *copy = (struct cluster_node){.cluster = node->cluster,
                                  .number = node->number,
                                  .home = {.homes = node->home.homes, .number = node->number},
                                  .witness = node->witness};
    init_base(copy, sim_disk_clone(node->base.disk));
    sim_disk_full(copy->base.disk, false);
    copy->base.options = node->base.options;
    copy->base.formatted = true;
    memcpy(copy->home.saved, node->home.saved, sizeof copy->home.saved);
    arena_init(&copy->arena);
}

void node_free(struct cluster_node *node)
{
    sim_node_free(&node->base);
    if (node->old)
        sim_disk_free(node->old);
    arena_free(&node->arena);
}
