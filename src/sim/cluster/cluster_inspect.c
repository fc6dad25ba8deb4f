/* SPDX-License-Identifier: MIT
 *
 * cluster_inspect.c: what is looked at when all is at rest.
 *
 *   always     agents know nothing that is not so. A last change can be made; then every replica
 *              has the same objects, byte for byte, in earlier states too, and invariants of
 *              stores, replica managers and agents hold
 *              (With the options latency-ms and mean-latency-ms: operations took no longer.)
 *   structure  the tree of files is one; what has no name goes once no agent holds it
 *   scrub      every checksum is right, also after bits have flipped: then the replicas have mended
 *              one another; and an object that is made another on one replica is found and mended
 *   rebuild    each store closes and opens again, with an index made anew from the log: it says the
 *              same
 */
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/blocks.h"
#include "core/contract/grace.h"
#include "core/fs/quota.h"
#include "core/replica/clients/suspension.h"
#include "core/replica/reconcile/trace.h"
#include "core/store/snapshots.h"
#include "sim/acts/look.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_lazy.h"
#include "sim/cluster/cluster_lock_files.h"
#include "sim/cluster/cluster_past.h"
#include "sim/cluster/cluster_savers.h"
#include "sim/cluster/cluster_watchers.h"

#define MS       UINT64_C(1000000)
#define RETRY_NS UINT64_C(200000000)

static bool at_rest(struct cluster *cluster)
{
    return cluster_unrest(cluster) == NULL;
}

static bool rest(struct cluster *cluster)
{
    if (cluster_wait(cluster, at_rest, cluster_run(cluster)->scenario->heal_ns))
        return true;
    const char *why = cluster_unrest(cluster);
    run_broken(cluster_run(cluster), "progress", "the replicas do not come to rest: %s",
               why ? why : "something broke");
    return false;
}

static enum err commit(struct cluster *cluster)
{
    struct request request = {0};
    request_begin(&request);
    request.durable = true;
    request.op.code = FS_SETATTR;
    request.op.cred.checked = true;
    request.op.ino = FS_ROOT_INO;
    request.op.set = FS_SET_MTIME_NOW;
    enum err err = cluster_do(cluster, &request);
    request_abandon(&request);
    return err;
}

/* Beyond its ceiling, a quota on bytes rightly refuses even a change of times. These three can
 * cover the root directory. */
static enum err lift_quotas(struct cluster *cluster)
{
    static const char *const names[] = {QUOTA_ATTRIBUTE, QUOTA_ATTRIBUTE_USER "0",
                                        QUOTA_ATTRIBUTE_GROUP "0"};
    enum err err = OK;
    for (size_t i = 0; i < sizeof names / sizeof *names && err == OK; i++) {
        struct request request = {};
        request_begin(&request);
        request.op = (struct fs_op){.code = FS_SETXATTR,
                                    .cred.checked = true,
                                    .ino = FS_ROOT_INO,
                                    .name = bytes_from(names[i]),
                                    .value = bytes_from("bytes=0 files=1000000")};
        err = cluster_do(cluster, &request);
        request_abandon(&request);
    }
    return err;
}

/* A disk that was full is looked at again after a while only. */
static bool last_change(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    enum err err = commit(cluster);
    if (err == ERR_DQUOT && cluster->limits && lift_quotas(cluster) == OK)
        err = commit(cluster);
    while (err == ERR_NOSPC && sim_now(run->sim) < end) {
        sim_advance(run->sim, RETRY_NS);
        err = commit(cluster);
    }
    if (err)
        run_broken(run, "progress", "after all faults a change is answered with %s", err_name(err));
    return !err;
}

/* --- latency --- */

static void check_latency(struct run *run)
{
    const struct history *history = run->history;
    uint64_t most = scenario_option_number(run->scenario, "latency-ms", 0);
    uint64_t mean = scenario_option_number(run->scenario, "mean-latency-ms", 0);
    uint64_t sum_ns = 0, count = 0;
    char line[512];
    for (uint32_t i = 0; i < history->txn_count; i++) {
        const struct history_txn *txn = &history->txns[i];
        if (txn->outcome != OUTCOME_DONE)
            continue;
        uint64_t ns = txn->ended_ns - txn->began_ns;
        sum_ns += ns;
        count++;
        if (most && ns / MS > most) {
            run_broken(run, "latency", "this took %llu ms, more than latency-ms: %s",
                       (unsigned long long)(ns / MS), txn_print(history, i, line, sizeof line));
            return;
        }
    }
    if (mean && count && sum_ns / count / MS > mean)
        run_broken(run, "latency", "operations took %llu ms on average, more than mean-latency-ms",
                   (unsigned long long)(sum_ns / count / MS));
}

/* --- orphans --- */

static bool find_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    (void)version;
    *(uint64_t *)ctx = key->sub;
    return false;
}

/* The inode that a trace names; 0: there is none. */
static uint64_t traced(struct store *store, uint64_t ino, uint64_t part)
{
    struct object_version version;
    struct trace trace;
    bool there = store_get(store, trace_key(ino, part), STAMP_MAX, &version) == OK &&
                 version.present && trace_decode(version.value, &trace) == OK;
    return there ? trace.ino : 0;
}

/* But the common ancestors of conflicts, which nobody resolves here, and what a dead machine may
 * have open. */
static bool must_go(struct cluster_node *node, uint64_t ino)
{
    struct store *store = node->base.store;
    return !absence_holds(node->cluster, ino) &&
           !traced(store, 0, traced(store, 0, TRACE_NAMED_BY | ino)) &&
           traced(store, traced(store, ino, TRACE_KEPT_FOR), TRACE_CONTEST) != ino;
}

/* This runs after each event. While the orphan that the last scan found is there, no scan has to
 * pass the deleted ones before it. */
static bool no_orphans_at(struct cluster_node *node)
{
    struct store *store = node->base.store;
    struct object_version version;
    const struct object_key last = {OBJECT_ORPHAN, 0, node->last_orphan};
    if (last.sub && store_get(store, last, STAMP_MAX, &version) == OK && version.present &&
        must_go(node, last.sub))
        return false;
    for (uint64_t from = 0, ino = 0;; from = ino + 1, ino = 0) {
        if (store_scan(store, OBJECT_ORPHAN, 0, from, UINT64_MAX, STAMP_MAX, find_one, &ino) != OK)
            return false;
        node->last_orphan = ino;
        if (!ino || must_go(node, ino))
            return !ino;
    }
}

/* Replicas that answer alone also reclaim alone. */
static bool no_orphans(struct cluster *cluster)
{
    struct cluster_node *primary = cluster_primary(cluster);
    bool none = primary && no_orphans_at(primary);
    for (uint32_t i = 0; none && cluster_is_lazy(cluster) && i < cluster->node_count; i++)
        none = cluster->nodes[i].base.up && no_orphans_at(&cluster->nodes[i]);
    return none;
}

/* How long the session of an offline client holds every inode if its CLOSE was lost: HG5 of
 * core/replica/clients/holdings.c. */
static uint64_t abandoned_hold_ns(const struct contract *contract)
{
    const uint64_t grace_ns = contract_grace_ns(contract);
    if (!contract->apart)
        return 0;
    return (grace_ns > GRACE_DEFAULT_NS ? grace_ns : GRACE_DEFAULT_NS) +
           SUSPENDED_HOLDS * contract->failover_ns;
}

static bool let_go(struct cluster *cluster)
{
    const uint64_t heal_ns = cluster_run(cluster)->scenario->heal_ns;
    if (cluster_wait(cluster, no_orphans, abandoned_hold_ns(&cluster->contract) + heal_ns))
        return true;
    run_broken(cluster_run(cluster), "structure", "inodes without a name are never reclaimed");
    return false;
}

/* --- the agents --- */

struct cached {
    struct cluster_agent *agent;
    struct store *store;
};

/* What an agent would answer from is what the primary has. Of what it wrote itself it may not know
 * the stamp. */
static bool is_stored(void *ctx, const struct ws_found *object)
{
    const struct cached *cached = ctx;
    const struct object_version *here = &object->version;
    const struct cluster *cluster = cached->agent->cluster;
    /* Replicas that answer alone have stamps of their own. */
    bool back = cluster->contract.cache == CACHE_WRITE_BACK || cluster_is_lazy(cluster);
    struct object_version there;
    char key[64];
    enum err err = blocks_get(cached->store, object->key, STAMP_MAX, &there);
    bool same = !err && here->present == there.present;
    if (same && object_kind_is_block(object->key.kind))
        same = here->pages == there.pages;
    else if (same && here->present)
        same = (back || stamp_compare(here->stamp, there.stamp) == 0) &&
               here->value.len == there.value.len &&
               memcmp(here->value.data, there.value.data, here->value.len) == 0;
    if (!same)
        run_broken(cluster_run(cached->agent->cluster), "leases", "agent %u would use an old %s",
                   cached->agent->number, object_key_print(&object->key, key, sizeof key));
    return same;
}

void agent_check_cache(struct cluster_agent *agent, struct store *store)
{
    if (sim_now(cluster_run(agent->cluster)->sim) < agent->stale_until_ns)
        return;
    remote_each_cached(agent->stack.remote, is_stored, &(struct cached){agent, store});
}

static void compare_agents(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster_primary(cluster);
    for (uint32_t i = 0; i < cluster->agent_count && primary; i++) {
        struct remote_status status;
        remote_status(cluster->agents[i].stack.remote, &status);
        run_say(cluster_run(cluster), "agent",
                "%u: answered %llu of %llu by itself; %llu were recalled",
                cluster->agents[i].number, (unsigned long long)status.answered,
                (unsigned long long)(status.answered + status.requests),
                (unsigned long long)status.recalled);
        remote_check(cluster->agents[i].stack.remote);
        agent_check_cache(&cluster->agents[i], primary->base.store);
    }
}

/* --- the replicas --- */

static void scrub_problem(struct look_scrub *look, const char *file, uint64_t offset,
                          const char *what)
{
    struct cluster_node *node = look->ctx;
    run_broken(cluster_run(node->cluster), "scrub", "node %u: %s at %llu: %s",
               node->number - CLUSTER_FIRST, file, (unsigned long long)offset, what);
}

static void scrub(struct cluster_node *node)
{
    struct run *run = cluster_run(node->cluster);
    struct look_scrub look = {.problem = scrub_problem, .ctx = node};
    enum err err = look_scrub(run, node->base.store, &look);
    if (err)
        run_broken(run, "scrub", "node %u: it fails: %s", node->number - CLUSTER_FIRST,
                   err_name(err));
    if (!look.over)
        sim_node_bury(&node->base);
}

static bool look(struct cluster_node *node, struct look *out)
{
    struct run *run = cluster_run(node->cluster);
    char where[32];
    snprintf(where, sizeof where, "node %u: ", node->number - CLUSTER_FIRST);
    enum err err = look_at(run, node->base.store, where, out);
    if (err)
        run_broken(run, "structure", "%snot everything can be read: %s", where, err_name(err));
    return !err;
}

static bool compare_snapshot(struct cluster *cluster, struct stamp at)
{
    struct run *run = cluster_run(cluster);
    uint64_t first = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        uint64_t digest;
        if (cluster->nodes[i].witness)
            continue;
        enum err err = look_at_snapshot(run, cluster->nodes[i].base.store, at, &digest);
        if (err == ERR_SNAPSHOT_GONE && cluster->ever_rotted)
            continue; /* its index was rebuilt, and it says what it lacks */
        if (err || (first && digest != first)) {
            run_broken(run, "convergence", "node %u: the snapshot of %llu: %s", i,
                       (unsigned long long)at.time,
                       err ? err_name(err) : "it is not what others have");
            return false;
        }
        first = digest;
    }
    return true;
}

static bool find_snapshot(void *ctx, const struct object_key *key,
                          const struct object_version *version)
{
    *(struct snapshot *)ctx = (struct snapshot){key->sub, version->stamp};
    return false;
}

/* The lists are known to be the same. */
static bool compare_snapshots(struct cluster *cluster)
{
    struct cluster_node *node = cluster->nodes;
    while (node->witness)
        node++;
    for (uint64_t from = 0;;) {
        struct snapshot one = {.at = STAMP_ZERO};
        INVARIANT(store_scan(node->base.store, OBJECT_ORPHAN, OBJECT_SNAPSHOTS, from, UINT64_MAX,
                             STAMP_MAX, find_snapshot, &one) == OK);
        if (!one.at.time || !compare_snapshot(cluster, one.at))
            return !one.at.time;
        from = one.sub + 1;
    }
}

/* The end of the primary's log when a comparison began. A lazy volume has no primary. */
struct moment {
    struct store *store;
    struct stamp last;
};

static struct moment moment_of(struct cluster *cluster)
{
    if (cluster_is_lazy(cluster))
        return (struct moment){0};
    const struct cluster_node *primary = cluster_primary(cluster);
    INVARIANT(primary != NULL);
    return (struct moment){primary->base.store, store_last_stamp(primary->base.store)};
}

static bool has_passed(struct moment moment)
{
    return moment.store && stamp_compare(moment.last, store_last_stamp(moment.store)) != 0;
}

/* Object for object the same on all, by what they hold and by the digest that replicas compare.
 * True says nothing if the moment has passed. */
static bool compare(struct cluster *cluster, struct moment moment, uint64_t *digest)
{
    struct store_digest first = {.walk = {.at = STAMP_MAX}};
    bool seen = false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        struct store_digest one = {
            .walk = {.at = STAMP_MAX, .most = UINT32_MAX},
            .to = {UINT8_MAX, UINT64_MAX, UINT64_MAX},
        };
        struct look out = {0, 0};
        store_check(node->base.store);
        rm_check(node->base.manager);
        if (node->witness)
            continue;
        enum err err = store_digest(node->base.store, &one);
        if (err || !look(node, &out))
            return false;
        if (has_passed(moment))
            return true;
        if (cluster_is_lazy(cluster))
            continue;
        if (!seen) {
            seen = true;
            *digest = out.digest;
            first = one;
        } else if (one.hash != first.hash || one.count != first.count || out.digest != *digest) {
            run_broken(cluster_run(cluster), "convergence",
                       "node %u has not what others have: %u and %u objects", i, one.count,
                       first.count);
            return false;
        }
    }
    return cluster_is_lazy(cluster) ? cluster_lazy_compare(cluster) : compare_snapshots(cluster);
}

/* Reading the replicas takes time, in which the primary may write a record of its own, such as a
 * smaller footprint. Only a comparison without such a record has seen one state. */
static bool compare_at_rest(struct cluster *cluster, uint64_t *digest)
{
    struct run *run = cluster_run(cluster);
    const uint64_t end = sim_now(run->sim) + run->scenario->heal_ns;
    do {
        if (!rest(cluster))
            return false;
        const struct moment moment = moment_of(cluster);
        if (!compare(cluster, moment, digest))
            return false;
        if (!has_passed(moment))
            return true;
    } while (sim_now(run->sim) <= end);
    run_broken(run, "progress", "the primary keeps writing records without a client");
    return false;
}

/* --- closing and opening --- */

/* Every process dies at once; what the stores say then must be the same, whether or not the index
 * is made anew. */
static void open_again(struct cluster_node *node, bool anew, uint64_t digest)
{
    struct run *run = cluster_run(node->cluster);
    struct look out = {0, 0};
    struct store_error error = {""};
    node->base.options.rebuild_index = anew;
    enum err err = node_open_store(node, &error);
    if (err)
        run_broken(run, "rebuild", "node %u: the store does not open again: %s: %s",
                   node->number - CLUSTER_FIRST, err_name(err), error.text);
    else if (look(node, &out) && out.digest != digest)
        run_broken(run, "rebuild", "node %u: %s gives another volume", node->number - CLUSTER_FIRST,
                   anew ? "an index made anew from the log" : "opening again");
    sim_node_bury(&node->base);
}

static void rebuild(struct cluster *cluster, uint64_t digest)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        sim_node_bury(&cluster->nodes[i].base);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        for (int anew = 0; anew < 2 && !cluster->nodes[i].witness; anew++)
            open_again(&cluster->nodes[i], anew, digest);
}

/* A scrub takes time, in which the primary may commit. So the digest is taken after it. */
static bool scrub_all(struct cluster *cluster, uint64_t *digest)
{
    const bool lazy = cluster_is_lazy(cluster);
    if (!lazy && (!cluster_differ(cluster) || !rest(cluster)))
        return false;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        scrub(&cluster->nodes[i]);
    return !cluster_run(cluster)->result->broken && (lazy || compare_at_rest(cluster, digest));
}

void cluster_inspect(struct system *system)
{
    struct cluster *cluster = cluster_of(system);
    uint32_t inspect = system->run->scenario->inspect;
    uint64_t digest = 0;
    check_latency(system->run);
    compare_agents(cluster);
    for (uint32_t i = 0; i < cluster->agent_count; i++)
        if (cluster->agents[i].mount)
            sim_mount_close_files(cluster->agents[i].mount);
    receipts_inspect(cluster);
    granted_inspect(cluster);
    accidents_inspect(cluster);
    lock_files_inspect(cluster->lock_files);
    savers_inspect(cluster->savers);
    observers_stop(cluster->observers);
    if (!last_change(cluster) || ((inspect & INSPECT_STRUCTURE) && !let_go(cluster)) ||
        (cluster->ever_rotted && !cluster_heal(cluster)) || !cluster_chunks_inspect(cluster) ||
        !compare_at_rest(cluster, &digest) || !past_inspect(cluster))
        return;
    timelines_inspect(cluster);
    if ((inspect & INSPECT_SCRUB) && !scrub_all(cluster, &digest))
        return;
    if ((inspect & INSPECT_REBUILD) && !system->run->result->broken)
        rebuild(cluster, digest);
}
