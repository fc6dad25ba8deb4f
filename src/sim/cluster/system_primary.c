/* SPDX-License-Identifier: MIT
 *
 * system_primary.c: the system "primary" as a run sees it: its options, its faults.
 *
 * The volume has the scenario's contract. Options such as `read`, `least` and `copies` change it,
 * or describe one where the scenario has none (cluster_contract.c).
 *
 * Options  read            primary, or one: then reads may be answered by any one copy; with copies
 *                          active: one, or latest
 *          least           with fewer members in the view, writes wait
 *          failover-ms, grace-ms   of the contract
 *          agents          so many, which the clients share; 0: one each
 *          restricted      so many of them are granted only the directory of the workload
 *          bound, rogue-ms, hold-ms   clients that are bound to a user: workstations.h
 *          no-journal      1: they have none, like libpactfs, so a silent one loses its session
 *          slots           requests that an agent has under way at once; 0: as many as by default
 *          patience-ms     after which an agent gives a request up; 0: as the contract has it
 *          distance-ms     the round trip between agents and nodes, 1000 at most
 *          latency-ms      no operation takes longer, and
 *          mean-latency-ms on the average they do not; 0: no bound
 *          turns-ms        one node after another is away for so long or twice that; 0: none is
 *          places-ms       one node after another loses its replica, so seldom; 0: none
 *          barriers-ms     a snapshot follows another machine's write, so seldom; 0: never
 *          resize-ms       the volume shrinks to one replica and grows again, in such steps
 *          recache         1: each process of a mount has another `cache` or `access`
 *          guarded         1: it keeps that replica until its guard lets it go
 *          away-ms         one agent after another is in trouble for so long or twice that; 0: none
 *          hoards          0: no agent hoards, although the contract lets it; 1 by default
 *          detour          1: its trouble is that it reaches every replica but the primary
 *          suspend         1: its trouble is that its machine is suspended
 *          vm-pause        1: its trouble is that its virtual machine is paused, with all clocks
 *          repair-kib      sent a second to a replica that is repaired; 0: no bound
 *          lockers         so many machines with programs that lock parts of a file, and that are
 *                          killed, stopped and cut off; see cluster_locks.c
 *          lock-bursts     1: each of them locks in quick bursts, and rests in between
 *          near            1: each agent is on the machine of a replica, whatever `read` is
 *          limits-ms       limits of directories and users are set or taken away after so long or
 *                          twice that; 0: none. See cluster_limits.c
 *          registry-loss   of a million requests to the registry, or answers, so many are lost,
 *                          until the faults end
 *          registry-ms     the timeout of those requests (1000)
 *          registry-inside 1: it runs on the first three nodes: who is cut off from two of them
 *                          does not reach it
 *          resets          1: the end of a process may break its connections: cluster_connections.h
 *          skew-ms         the nodes' wall clocks are up to so far ahead
 *          unseen-view     1: a restore strikes the primary, whose last view only clients remember
 *          clone-ms        a clone starts so long after its original has stopped (2100)
 *          atime           0: reads change nothing
 *          write-back      1: agents answer changes before they are made
 *          synced          1: replicas answer for what they have in memory. What is not durable may
 *                          be lost when all of them start anew: there the run ends
 *          record-bytes    a transaction that changes more is prepared, and takes effect in steps;
 *                          0: 3 MiB. By default a quarter of a segment
 *          volumes, three-phase, mixed, lost-clients   of the system volumes
 *          cells, moves-ms, step-faults, standby-ms, forced, rescued, obstacles, deleted
 *                          of the system cells
 *          look-back-ms    machines read the volume as it was, again and again, for so long or
 *                          twice that, and versions are kept; 0: none. See cluster_past.c
 *          snapshots       they take so many snapshots instead, and no other versions are kept
 *          isolate         optimistic, 2pl or timestamp
 *          stateless       1: replicas remember nothing of the agents
 *          answers         so many are kept for requests that come again, where that is so; 0: as
 *                          many as by default
 *          copies          write-all, available or virtual-partition: each replica answers reads;
 *                          active: and takes any request; gossip, bayou: and tells the others later
 *          forced          1: more than half of them decide about names in directories
 *          rules           1: a rule books what clients add to a set (docs/advanced/multi-site.md)
 *          order           with copies active: total, causal or fifo
 *          sync            with copies active: always, weak, release or entry
 *          remote          1: agents keep nothing of what they are told
 *          votes           1: replicas vote; they are stateless, too
 *          witnesses       so many of them have no data
 *          sole            1: the one node has the smallest replica manager (cluster_sole.c)
 *          chunks, chunks-after-ms   see cluster_chunks.h
 *          tolerance       1: nodes fail as far as the volume's health allows: cluster_tolerance.h
 *          savers-ms       programs write many times the volume's size: cluster_savers.h
 *          savers-open-ms  and hold their files open before they write
 *          bulk-files      a program works on a large tree first: cluster_bulk.h
 *          watchers-ms, feed-events   watchers follow the change feed: cluster_watchers.h
 *          lock-files-ms   programs lock with mkdir: cluster_lock_files.h
 *          size-bytes      the volume's size, which may be less than a contract allows
 *          rescues         1: nodes are lost, and the volume is rescued: cluster_rescue.h
 *          messages        1: the transcript has each message, and why schedulers abort;
 *                          2: heartbeats, too
 *          segment-bytes, overlay-bytes, replay-bytes, pending-bytes, clean-percent,
 *          spare-segments, unsynced-ms, pad, again   as of the system volume
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/chance.h"
#include "core/cell/advice.h"
#include "core/contract/traits.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_barrier.h"
#include "sim/cluster/cluster_bulk.h"
#include "sim/cluster/cluster_connections.h"
#include "sim/cluster/cluster_contract.h"
#include "sim/cluster/cluster_guests.h"
#include "sim/cluster/cluster_lazy.h"
#include "sim/cluster/cluster_lock_files.h"
#include "sim/cluster/cluster_past.h"
#include "sim/cluster/cluster_rescue.h"
#include "sim/cluster/cluster_savers.h"
#include "sim/cluster/cluster_tolerance.h"
#include "sim/cluster/cluster_watchers.h"
#include "sim/observer/observer.h"
#include "sim/scenario/contract.h"
#include "sim/workstations/workstations.h"

#define MS             UINT64_C(1000000)
#define SEGMENT_MIN    262144u /* a whole block and more */
#define SEGMENT_MAX    (64u << 20)
#define SEGMENT_HOARDS (2u << 20) /* a reintegrated change must fit into one record */
#define CUT_LATER      3u /* of four power cuts so many come within the next disk operations */
#define CUT_WITHIN     40u
#define KEPT_NS        (3600000 * MS) /* versions, where somebody reads them */

static uint64_t option(const struct scenario *s, const char *key, uint64_t otherwise)
{
    return scenario_option_number(s, key, otherwise);
}

static const char *const option_keys[] = {
    "least",
    "failover-ms",
    "agents",
    "slots",
    "patience-ms",
    "turns-ms",
    "away-ms",
    "hoards",
    "repair-kib",
    "registry-loss",
    "segment-bytes",
    "overlay-bytes",
    "replay-bytes",
    "pending-bytes",
    "clean-percent",
    "spare-segments",
    "unsynced-ms",
    "pad",
    "messages",
    "registry-inside",
    "again",
    "atime",
    "lockers",
    "lock-bursts",
    "near",
    "stateless",
    "answers",
    "write-back",
    "synced",
    "record-bytes",
    "volumes",
    "three-phase",
    "mixed",
    "lost-clients",
    "die-in",
    "first-away-ms",
    "look-back-ms",
    "sole",
    "votes",
    "witnesses",
    "places-ms",
    "remote",
    "limits-ms",
    "snapshots",
    "forced",
    "leases",
    "rules",
    "detour",
    "latency-ms",
    "mean-latency-ms",
    "cells",
    "moves-ms",
    "step-faults",
    "standby-ms",
    "rescued",
    "appenders",
    "sharing",
    "chunks",
    "chunks-after-ms",
    "chunks-least",
    "chunk-faults-ms",
    "cold-data",
    "cold-s3",
    "data-nodes",
    "racks",
    "distance-ms",
    "restricted",
    "grace-ms",
    "no-journal",
    "tolerance",
    "guarded",
    "rescues",
    "guests",
    "savers-ms",
    "size-bytes",
    "watchers-ms",
    "feed-events",
    "lock-files-ms",
    "unseen-view",
    "obstacles",
    "clone-ms",
    "deleted",
    "savers-open-ms",
    "bulk-files",
    "resize-ms",
    "recache",
    "resets",
    "skew-ms",
    "barriers-ms",
    "registry-ms",
    "suspend",
    "bulk-depth",
    "bulk-blocks",
    "bulk-reads",
    "vm-pause",
    "bound",
    "rogue-ms",
    "hold-ms",
};
#define OPTION_KEYS (sizeof option_keys / sizeof *option_keys)

static bool option_known(const struct scenario *s, const char *key)
{
    size_t k = 0;
    if (cluster_word_known(s, key))
        return true;
    while (k < OPTION_KEYS && strcmp(option_keys[k], key) != 0)
        k++;
    return k < OPTION_KEYS && option(s, key, 0) == option(s, key, 1); /* a number */
}

static bool has_rules(const struct scenario *s)
{
    struct contract contract = cluster_contract(s, s->nodes);
    return contract_offers(&contract, FEATURE_RULES, "", NULL) == OK;
}

static bool has_feed(const struct scenario *s)
{
    struct contract contract = cluster_contract(s, s->nodes);
    return contract_offers(&contract, FEATURE_WATCH, "", NULL) == OK && !option(s, "sole", 0);
}

static bool has_one_order(const struct scenario *s)
{
    const struct contract contract = cluster_contract(s, s->nodes);
    return !contract.apart && !contract_traits(&contract)->independent &&
           !contract_traits(&contract)->optimistic;
}

static bool may_be_single(const struct scenario *s)
{
    const struct contract contract = cluster_contract(s, s->nodes);
    return advice_may_be_single(&contract);
}

static const char *refuses(const struct scenario *s)
{
    uint64_t segment = option(s, "segment-bytes", SEGMENT_MIN), least = option(s, "least", 1);
    for (uint32_t i = 0; i < s->option_count; i++)
        if (!option_known(s, s->options[i].key))
            return "its options are read (primary, one or latest), isolate (optimistic, 2pl or "
                   "timestamp), "
                   "and numbers: least, failover-ms, "
                   "agents, "
                   "slots, patience-ms, turns-ms, away-ms, hoards, repair-kib, registry-loss, "
                   "registry-ms, "
                   "messages, segment-bytes, "
                   "overlay-bytes, replay-bytes, pending-bytes, clean-percent, spare-segments, "
                   "unsynced-ms, pad, again";
    if (s->nodes > GROUP_MAX)
        return "it has at most 16 nodes: nodes = 16";
    if (s->nodes + s->clients + option(s, "lockers", 0) > 62)
        return "nodes, clients and lockers together are at most 62";
    if (s->workload == WORKLOAD_BANK && s->keys < 2)
        return "a bank has two accounts at least: keys = 2";
    if (option(s, "rules", 0) && (s->workload != WORKLOAD_SET || !has_rules(s)))
        return "rules are for sets in volumes that have them: workload = set, option = copies "
               "gossip or bayou";
    if (option(s, "watchers-ms", 0) && (!has_feed(s) || s->workload == WORKLOAD_TREE))
        return "watchers need a volume with a change feed, and another workload than tree";
    if (option(s, "lock-files-ms", 0) && (!has_one_order(s) || s->workload == WORKLOAD_TREE))
        return "lock files need a volume that only one side of a partition changes, and another "
               "workload than tree";
    if (option(s, "barriers-ms", 0) && s->workload == WORKLOAD_TREE)
        return "barriers-ms needs another workload than tree";
    if (option(s, "resize-ms", 0) && (!may_be_single(s) || option(s, "places-ms", 0)))
        return "resize-ms needs primary-backup, and no places-ms";
    if (s->acts > 1 && s->workload == WORKLOAD_TREE)
        return "in a tree each operation stands alone: acts = 1";
    if (segment < SEGMENT_MIN || segment > SEGMENT_MAX)
        return "segment-bytes lies between 262144 and 67108864";
    if (option(s, "pad", 0) > segment / 4)
        return "pad is at most a quarter of segment-bytes";
    if (option(s, "sole", 0) && s->nodes != 1)
        return "a sole replica manager has one node: nodes = 1";
    if (least < 1 || least > s->nodes)
        return "least lies between 1 and the number of nodes";
    if (s->workload == WORKLOAD_TREE && option(s, "patience-ms", 0))
        return "of what was given up in a tree nobody knows the numbers: patience-ms = 0";
    if (s->inspect & INSPECT_INVARIANTS && !observer_fits(s))
        return "the check 'invariants' needs a volume with a primary";
    const char *why = absence_refuses(s);
    why = why ? why : accidents_refuse(s);
    why = why ? why : rescues_refuse(s);
    why = why ? why : workstations_refuse(s);
    return why ? why : cluster_chunks_refuses(s);
}

/* Changes that wait for a transaction with precedence keep their slots, and it needs one too (T5 of
 * core/replica/clients/transaction.c). So programs that share an agent get one each. */
static uint64_t draw_slots(const struct scenario *s, struct chance *chance)
{
    const uint64_t slots = chance_below(chance, 5);
    const bool shared = s->acts > 1 && option(s, "agents", 0);
    return shared && slots && slots < s->clients ? s->clients : slots;
}

static void knobs(struct scenario *s, struct chance *chance)
{
    static const uint64_t pads[] = {0, 0, 100, 1000, 5000, 12000};
    struct scenario_error error;
    if (s->workload == WORKLOAD_BANK && s->keys < 2)
        scenario_set(s, "keys", "2", &error);
    scenario_set_option(s, "segment-bytes", (uint64_t)SEGMENT_MIN << chance_below(chance, 4));
    scenario_vary_option(s, chance, "overlay-bytes", 48u << 10);
    scenario_vary_option(s, chance, "replay-bytes", 512u << 10);
    scenario_vary_option(s, chance, "unsynced-ms", 40);
    scenario_set_option(s, "clean-percent", 5 + chance_below(chance, 30));
    scenario_set_option(s, "pad", pads[chance_below(chance, 6)]);
    scenario_set_option(s, "again", chance_below(chance, 4) ? 100 : chance_below(chance, 900));
    if (!scenario_has_contract(s)) {
        scenario_set_option(s, "least", 1 + chance_below(chance, s->nodes / 2 + 1));
        scenario_set_option(s, "failover-ms", 500 + 250 * chance_below(chance, 9));
    }
    scenario_set_option(s, "agents", chance_below(chance, 3));
    scenario_set_option(s, "slots", draw_slots(s, chance));
    scenario_set_option(s, "registry-inside", chance_below(chance, 2));
    scenario_set_option(s, "registry-loss", chance_coin(chance) ? 0 : chance_below(chance, 200000));
}

/* --- making --- */

static void set_contract(struct cluster *cluster, const struct scenario *s)
{
    cluster->contract = cluster_contract(s, cluster->node_count);
    cluster->contract.isolate = cluster->place.isolate;
    cluster->options = volume_options(&cluster->contract, CLIENT_FILES, NULL);
    if (option(s, "look-back-ms", 0) && !option(s, "snapshots", 0) &&
        cluster->options.versions.keep_ns < KEPT_NS)
        cluster->options.versions.keep_ns = KEPT_NS;
    cluster->options.size_bytes = option(s, "size-bytes", cluster->options.size_bytes);
    cluster->patience_ns = option(s, "patience-ms", 0) * MS;
    cluster->sole = option(s, "sole", 0) > 0;
    cluster->fsyncs = cluster->options.client.behind && scenario_has_contract(s);
    cluster->fences = absence_fences(cluster);
    if (cluster->options.close_to_open || cluster->options.seals || cluster_hoards(cluster))
        cluster->agent_count = s->clients; /* see sim/acts/share.h and cluster_hoard.h */
}

static void set_limits(struct store_limits *limits, const struct scenario *s)
{
    *limits = store_limits_default();
    limits->segment_bytes = (uint32_t)option(s, "segment-bytes", SEGMENT_MIN);
    limits->pending_bytes = option(s, "pending-bytes", 512u << 10);
    limits->overlay_bytes = option(s, "overlay-bytes", 48u << 10);
    limits->replay_bytes = option(s, "replay-bytes", 512u << 10);
    limits->unsynced_ns = option(s, "unsynced-ms", 40) * MS;
    limits->clean_percent = (uint32_t)option(s, "clean-percent", 15);
    limits->spare_segments = (uint32_t)option(s, "spare-segments", 2);
}

static void make_identity(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    for (size_t i = 0; i < sizeof cluster->identity.uuid; i++)
        cluster->identity.uuid[i] = (uint8_t)(1 + run_below(run, 255));
    cluster->identity.salt = run_random(run);
    cluster->identity.created = 1;
}

static uint64_t no_number(void *ctx)
{
    (void)ctx;
    return 0; /* whoever executes takes one */
}

/* What is not known to have happened is tried again; then the view may be there. */
static void on_found(void *ctx, enum err err)
{
    struct cluster *cluster = ctx;
    bool unsure = err == ERR_TIMEOUT || err == ERR_REGISTRY;
    if (err && !unsure && !(err == ERR_EXIST && cluster->found_again))
        run_broken(cluster_run(cluster), "start", "the volume cannot be made: %s", err_name(err));
    cluster->founded = !unsure;
    cluster->found_again |= unsure;
    if (unsure)
        rm_found(cluster->nodes[0].base.manager, on_found, cluster);
}

static bool is_founded(struct cluster *cluster)
{
    return cluster->founded;
}

static bool is_at_rest(struct cluster *cluster)
{
    return cluster_unrest(cluster) == NULL;
}

/* One lost registry call can delay the first full view for longer than a client waits. */
static enum err make_file(void *ctx, struct request *request)
{
    struct cluster *cluster = ctx;
    enum err err = cluster_do(cluster, request);
    if ((err != ERR_IO && err != ERR_TIMEOUT) || is_at_rest(cluster) ||
        !cluster_wait(cluster, is_at_rest, cluster_run(cluster)->scenario->heal_ns))
        return err;
    request_again(request);
    return cluster_do(cluster, request);
}

static void begin_homes(struct cluster *cluster)
{
    cluster->homes = (struct sim_homes){.ops = &node_home_ops,
                                        .run = cluster_run(cluster),
                                        .registry = cluster->registry,
                                        .contract = &cluster->contract,
                                        .first = cluster->place.first,
                                        .count = cluster->node_count,
                                        .have_members = cluster->inside};
    for (uint32_t i = 0; i < cluster->node_count; i++)
        cluster->homes.of[i] = &cluster->nodes[i].home;
    homes_begin(&cluster->homes, &cluster->identity);
}

static bool never(struct cluster *cluster)
{
    (void)cluster;
    return false;
}

/* Clients know the files' numbers without a lookup. So the state that an isolated replica shows
 * (RL6 of primary_backup/reader.c) must have them before a fault can strike at once. */
static void await_pins(struct cluster *cluster)
{
    cluster_wait(cluster, never, contract_timing(&cluster->contract).heartbeat);
}

/* All nodes start; the first makes the volume, the others join. */
static bool begin(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        cluster->assigned[i] = cluster->place.first + i;
    begin_homes(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        node_begin(cluster, i);
    if (run->result->broken || cluster->place.awaits)
        return !run->result->broken;
    rm_found(cluster->nodes[0].base.manager, on_found, cluster);
    bool good = cluster_wait(cluster, is_founded, run->scenario->heal_ns);
    for (uint32_t i = 0; i < cluster->agent_count; i++)
        agent_begin(cluster, i);
    good = good && granted_begin(cluster) && acts_make_files(&cluster->acts, make_file, cluster) &&
           cluster_wait(cluster, is_at_rest, run->scenario->heal_ns);
    const char *why = cluster_unrest(cluster);
    if (!good)
        run_broken(run, "start", "the cluster does not come together: %s", why ? why : "it ended");
    good = good && bulk_run(cluster);
    if (good && run->scenario->inspect & INSPECT_INVARIANTS &&
        contract_reads_alone(&cluster->contract))
        await_pins(cluster);
    turns_begin(cluster);
    places_begin(cluster);
    resize_begin(cluster);
    away_begin(cluster);
    if (good)
        locks_begin_all(cluster);
    if (good)
        past_begin_all(cluster);
    if (good)
        limits_begin(cluster);
    if (good)
        cluster_chunks_begin(cluster);
    if (good)
        tolerance_begin(cluster);
    if (good)
        rescues_begin(cluster);
    if (good)
        guests_begin(cluster);
    if (good)
        cluster->savers = savers_new(cluster);
    if (good)
        cluster->observers = observers_new(cluster);
    if (good)
        cluster->lock_files = lock_files_new(cluster);
    if (good)
        cluster->barrier = barrier_probe_new(cluster);
    if (good)
        cluster->workstations = workstations_new(cluster);
    if (good)
        cluster->observer = observer_new(cluster);
    return good;
}

static void stop_observing(struct cluster *cluster)
{
    observer_free(cluster->observer);
    cluster->observer = NULL;
}

static void cluster_free(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    stop_observing(cluster);
    accidents_end(cluster);
    timelines_end(cluster);
    turns_end(cluster);
    places_end(cluster);
    resize_end(cluster);
    away_end(cluster);
    locks_end_all(cluster);
    guests_end(cluster);
    past_end_all(cluster);
    limits_end(cluster);
    tolerance_end(cluster);
    rescues_end(cluster);
    savers_free(cluster->savers);
    observers_stop(cluster->observers);
    barrier_probe_stop(cluster->barrier);
    workstations_stop(cluster->workstations);
    cluster_chunks_end(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        node_free(&cluster->nodes[i]);
    for (uint32_t i = 0; i < cluster->agent_count; i++)
        if (cluster->agents[i].env)
            agent_end(&cluster->agents[i]);
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++)
        deed_free(&cluster->clients[i].deed);
    lock_files_free(cluster->lock_files);
    observers_free(cluster->observers);
    barrier_probe_free(cluster->barrier);
    workstations_free(cluster->workstations);
    homes_end(&cluster->homes);
    text_free(&cluster->mounts.scopes);
    hash_free(&cluster->mounts.receipts);
    acts_end(&cluster->acts);
    cluster_chunks_free(cluster);
    connections_end(cluster);
    if (!cluster->place.registry)
        sim_registry_free(cluster->registry);
    free(cluster);
}

struct cluster *cluster_new(struct run *run, const struct cluster_place *place)
{
    const struct scenario *s = run->scenario;
    struct cluster *cluster = zalloc(sizeof *cluster);
    cluster->system = (struct system){&system_primary, run};
    cluster->place = *place;
    acts_begin(&cluster->acts, run, option(s, "pad", 0));
    cluster->acts.new_ino = no_number;
    cluster->acts.no_atime = option(s, "atime", 1) == 0;
    cluster->acts.renumbers = s->workload == WORKLOAD_TREE;
    cluster->node_count = place->nodes;
    uint64_t agents = option(s, "agents", 0);
    cluster->agent_count = agents && agents < s->clients ? (uint32_t)agents : s->clients;
    cluster->restricted = (uint32_t)option(s, "restricted", 0);
    cluster->bound = (uint32_t)option(s, "bound", 0);
    cluster->acts.owner = cluster->bound ? WORKSTATION_USER : 0;
    cluster->inos = FS_ROOT_INO;
    cluster->inside = option(s, "registry-inside", 0) > 0;
    cluster->messages = option(s, "messages", 0);
    make_identity(cluster);
    if (place->awaits)
        cluster->identity = *place->awaits;
    set_contract(cluster, s);
    cluster_chunks_new(cluster);
    const struct sim_registry_options options = {
        .deadline_ns = option(s, "registry-ms", 1000) * MS,
        .late_per_million = (unsigned)option(s, "registry-loss", 0) / 4,
        .lost_per_million = (unsigned)option(s, "registry-loss", 0),
    };
    cluster->registry = place->registry ? place->registry : sim_registry_new(run->sim, &options);
    for (uint32_t i = 0; i < SCENARIO_NODES_MAX; i++) {
        set_limits(&cluster->nodes[i].base.options.limits, s);
        if (cluster_hoards(cluster) &&
            cluster->nodes[i].base.options.limits.segment_bytes < SEGMENT_HOARDS)
            cluster->nodes[i].base.options.limits.segment_bytes = SEGMENT_HOARDS;
        cluster->nodes[i].base.options.policy = cluster->options.versions;
    }
    for (uint32_t i = 0; i < SCENARIO_CLIENTS_MAX; i++) {
        cluster->clients[i].cluster = cluster;
        cluster->clients[i].program = ++cluster->programs;
        cluster->clients[i].deed.acts = &cluster->acts;
        cluster->clients[i].agent = &cluster->agents[i % cluster->agent_count];
    }
    if (place->awaits)
        cluster->agent_count = 0;
    if (begin(cluster))
        return cluster;
    cluster_free(&cluster->system);
    return NULL;
}

static struct system *make(struct run *run)
{
    const struct scenario *s = run->scenario;
    struct cluster *cluster =
        cluster_new(run, &(struct cluster_place){.first = CLUSTER_FIRST,
                                                 .nodes = s->nodes,
                                                 .first_agent = CLUSTER_FIRST + s->nodes,
                                                 .isolate = cluster_contract(s, s->nodes).isolate});
    return cluster ? &cluster->system : NULL;
}

static uint64_t new_inode(struct system *system)
{
    return ++cluster_of(system)->inos;
}

/* --- faults --- */

static void power_cut(struct cluster_node *node, bool begins, uint32_t strength)
{
    node->base.held = begins;
    if (!begins) {
        node_die(node, true, "the power fails"); /* unless it has */
        node_start(node);
    } else if (strength % 4 < CUT_LATER) {
        sim_crash_at(node->base.env, 1 + strength / 4 % CUT_WITHIN);
    } else {
        node_die(node, true, "the power fails");
    }
}

/* Who is not the primary, or hands over already, says so. */
void cluster_hand_over(struct cluster *cluster, uint32_t to)
{
    struct cluster_node *primary = cluster_primary(cluster);
    if (primary && !primary->base.ending)
        node_hand_over(primary, to == primary->number ? 0 : to);
}

static void lose_disk(struct cluster_node *node)
{
    if (cluster_is_lazy(node->cluster)) {
        cluster_lazy_restore(node);
        return;
    }
    if (node->in_accident || !cluster_has_other(node->cluster, node) ||
        !cluster_chunks_may_lose(node->cluster)) /* C4 */
        return;
    node_lose(node, "loses its disk");
    node_start(node);
}

static void registry_fault(struct cluster_node *node, enum fault_kind kind, bool begins,
                           uint32_t strength)
{
    struct cluster *cluster = node->cluster;
    if (kind == FAULT_REGISTRY_CUT) {
        node->registry_fault = begins ? 1 + strength % 3 : 0;
        cluster_registry_cuts(cluster);
        return;
    }
    cluster->outages = begins ? cluster->outages + 1 : cluster->outages - 1;
    sim_registry_outage(cluster->registry, cluster->outages > 0);
}

static void fault(struct system *system, enum fault_kind kind, uint32_t number, bool begins,
                  uint32_t strength)
{
    struct cluster *cluster = cluster_of(system);
    if (fault_hits_client(kind)) {
        absence_fault(cluster->clients[number].agent, kind, begins, strength);
        return;
    }
    struct cluster_node *node = &cluster->nodes[number];
    switch (kind) {
    case FAULT_POWER_CUT:
        power_cut(node, begins, strength);
        break;
    case FAULT_KILL:
    case FAULT_RESTART:
        node->base.held = begins;
        if (!begins)
            node_start(node);
        else if (kind == FAULT_KILL)
            node_die(node, false, "is killed");
        else
            node_end(node);
        break;
    case FAULT_RESTORE:
    case FAULT_CLONE:
    case FAULT_REGISTRY_RESTORE:
    case FAULT_SHUTDOWN:
        accident_fault(node, kind, begins);
        break;
    case FAULT_DISK_ERROR:
        node->base.disk_erred = cluster->ever_erred = true;
        sim_io_error_at(node->base.env, 1 + strength % SIM_ERROR_WITHIN);
        break;
    case FAULT_DISK_LOST:
        lose_disk(node);
        break;
    case FAULT_ROT:
        node_rot(node, strength);
        break;
    case FAULT_HAND_OVER:
        cluster_hand_over(cluster, node->number);
        break;
    case FAULT_REGISTRY_OUTAGE:
    case FAULT_REGISTRY_CUT:
        registry_fault(node, kind, begins, strength);
        break;
    case FAULT_REGISTRY_DELAY:
        node->registry_held = begins;
        sim_registry_hold(cluster->registry, node->number, begins);
        break;
    case FAULT_DISCONNECT:
        connections_break(node, strength);
        break;
    default:
        INVARIANT(false); /* Y2 */
    }
}

static struct env *node_env(struct system *system, uint32_t node)
{
    const struct cluster_node *n = &cluster_of(system)->nodes[node];
    return n->base.up && !n->in_accident ? n->base.env : NULL;
}

static struct sim_disk *node_disk(struct system *system, uint32_t node)
{
    return cluster_of(system)->nodes[node].base.disk;
}

static uint64_t victims(struct system *system, enum victim victim)
{
    return observer_victims(cluster_of(system)->observer, victim);
}

/* The inspection damages and reopens the replicas on purpose. */
static void inspect(struct system *system)
{
    stop_observing(cluster_of(system));
    cluster_inspect(system);
}

static void stepped(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    observer_stepped(cluster->observer); /* first: a process that dies has still done this step */
    for (uint32_t i = 0; i < cluster->node_count; i++)
        node_stepped(&cluster->nodes[i]);
    accidents_stepped(cluster);
    if (cluster->inside)
        cluster_registry_cuts(cluster);
    if (system->run->healed && cluster->turns.least_ns)
        turns_end(cluster);
    if (system->run->healed && cluster->places.least_ns)
        places_end(cluster);
    if (system->run->healed)
        resize_end(cluster);
    if (system->run->healed) /* no bound on the recovery holds while calls are lost */
        sim_registry_lossy(cluster->registry, 0);
    if (system->run->healed && cluster->away.least_ns)
        away_end(cluster);
    if (system->run->healed)
        locks_heal(cluster);
}

static bool at_rest(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    const char *why = cluster_unrest(cluster);
    if (!why)
        why = locks_unrest(cluster);
    if (!why)
        why = guests_unrest(cluster);
    if (!why)
        why = limits_unrest(cluster);
    if (!why)
        why = rescues_unrest(cluster);
    if (!why)
        why = savers_unrest(cluster->savers);
    if (!why)
        why = observers_unrest(cluster->observers);
    if (!why)
        why = barrier_probe_unrest(cluster->barrier);
    if (!why)
        why = workstations_unrest(cluster->workstations);
    if (why && why != cluster->unrest)
        run_say(system->run, "run", "not at rest: %s", why);
    cluster->unrest = why;
    return why == NULL;
}

#define BIT(kind) (UINT64_C(1) << FAULT_##kind)

const struct system_ops system_primary = {
    .word = "primary",
    .text = "a replicated volume: agents, replica managers with a primary, stores, a registry",
    .refuses = refuses,
    .knobs = knobs,
    .make = make,
    .free = cluster_free,
    .submit = cluster_submit,
    .new_inode = new_inode,
    .stepped = stepped,
    .faults = BIT(POWER_CUT) | BIT(KILL) | BIT(PAUSE) | BIT(SLOW) | BIT(DISK_STALL) |
              BIT(DISK_FULL) | BIT(DISK_ERROR) | BIT(DISK_LOST) | BIT(ROT) | BIT(CLOCK_JUMP) |
              BIT(CLOCK_DRIFT) | BIT(PARTITION) | BIT(CUT) | BIT(CLOG) | BIT(SILENT) | BIT(LOSSY) |
              BIT(SLOW_LINKS) | BIT(REGISTRY_OUTAGE) | BIT(REGISTRY_CUT) | BIT(HAND_OVER) |
              BIT(RESTART) | BIT(SLOW_CPU) | BIT(LOW_BANDWIDTH) | BIT(CLOCK_YEAR) |
              BIT(CLIENT_OUTAGE) | BIT(CLIENT_KILL) | BIT(CLIENT_DEATH) | BIT(CLIENT_CLOCK) |
              BIT(RESTORE) | BIT(CLONE) | BIT(REGISTRY_RESTORE) | BIT(SHUTDOWN) | BIT(DISCONNECT) |
              BIT(REGISTRY_DELAY) | BIT(SUSPEND) | BIT(VM_PAUSE),
    .locks = true,
    .net_first = CLUSTER_FIRST,
    .fault = fault,
    .node_env = node_env,
    .node_disk = node_disk,
    .victims = victims,
    .give_up = cluster_give_up,
    .at_rest = at_rest,
    .inspect = inspect,
};
