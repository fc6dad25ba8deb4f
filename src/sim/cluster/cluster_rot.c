/* SPDX-License-Identifier: MIT
 *
 * cluster_rot.c: bits that flip on the disks of nodes, objects that are whole but wrong, and
 * replicas that mend one another.
 *
 * Before a bit flips, what the node has is noted and synced, and a record must follow that is
 * synced, too: it says that what was noted was durable (sim/acts/rot.h). No bit flips once the
 * faults have ended: that record may be the inspection's own, and the last scrub would miss it.
 */
#include <stdio.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/store/snapshots.h"
#include "sim/cluster/cluster.h"

#define LOOK_NS     UINT64_C(20000000)
#define ROUNDS_MOST 12u
#define ROUND_NS    UINT64_C(1000000000)

/* --- flipping --- */

static struct cluster_node *node_of(struct env_timer *timer)
{
    struct cluster_rot *r = OWNER(timer, struct cluster_rot, timer);
    return r->node;
}

static void look_later(struct cluster_node *node)
{
    node->base.env->ops->timer_start(node->base.env, &node->rot.timer, LOOK_NS);
}

static void synced(struct store_sync *sync, enum err err)
{
    struct cluster_rot *r = OWNER(sync, struct cluster_rot, sync);
    struct cluster_node *node = r->node;
    if (r->step == CLUSTER_ROT_SYNC && !err) {
        r->noted = store_last_stamp(node->base.store);
        r->step = CLUSTER_ROT_PROOF;
        look_later(node);
        return;
    }
    r->step = CLUSTER_ROT_NONE;
    struct run *run = cluster_run(node->cluster);
    if (err || run->healed || !cluster_has_other(node->cluster, node)) /* C4 */
        return;
    if (rot_flip(&r->rot, run, node->base.disk, r->strength))
        node->rotten = node->cluster->ever_rotted = true;
}

static void look(struct env_timer *timer)
{
    struct cluster_node *node = node_of(timer);
    if (!node->base.up || node->base.ending) {
        node->rot.step = CLUSTER_ROT_NONE;
    } else if (node->rot.step == CLUSTER_ROT_PROOF &&
               stamp_compare(store_last_stamp(node->base.store), node->rot.noted) == 0) {
        look_later(node);
    } else {
        node->rot.sync.done = synced;
        store_sync(node->base.store, &node->rot.sync);
    }
}

void node_rot(struct cluster_node *node, uint32_t strength)
{
    struct cluster_rot *r = &node->rot;
    if (!node->base.up || node->base.ending || r->step != CLUSTER_ROT_NONE)
        return;
    r->node = node;
    r->step = CLUSTER_ROT_SYNC;
    r->strength = strength;
    r->timer.fire = look;
    rot_note(&r->rot, node->base.disk);
    node->base.env->ops->timer_start(node->base.env, &r->timer, 1);
}

void node_rot_abandon(struct cluster_node *node)
{
    node->rot.step = CLUSTER_ROT_NONE;
    node->rot.scrubs = false;
}

/* --- scrubs --- */

static void scrubbed(struct rm_scrub *s)
{
    struct cluster_rot *r = (struct cluster_rot *)(void *)s;
    char who[24];
    r->scrubs = false;
    if (!s->err && !s->store.problems && r->flips_before == r->rot.flip_count)
        r->node->rotten = false;
    if (!s->store.problems && !s->replaced)
        return;
    snprintf(who, sizeof who, "node %u", r->node->number - CLUSTER_FIRST);
    run_say(cluster_run(r->node->cluster), who,
            "%llu damaged places; %llu of %u objects mended, %llu replaced (%s, %s)",
            (unsigned long long)s->store.problems, (unsigned long long)s->mended, s->damaged,
            (unsigned long long)s->replaced, err_name(s->mend_err), err_name(s->discard_err));
}

void node_scrub(struct cluster_node *node)
{
    struct cluster_rot *r = &node->rot;
    if (r->scrubs || !node->base.up || node->base.ending)
        return;
    r->node = node;
    r->scrubs = true;
    r->flips_before = r->rot.flip_count;
    r->scrub = (struct rm_scrub){.done = scrubbed};
    rm_scrub(node->base.manager, &r->scrub);
}

static bool none_scrubs(struct cluster *cluster)
{
    struct rm_status status;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (!cluster->nodes[i].base.up)
            return false;
        rm_status(cluster->nodes[i].base.manager, &status);
        if (cluster->nodes[i].rot.scrubs || status.doubts)
            return false;
    }
    return true;
}

/* All nodes, at the same time; false: it does not end. */
static bool scrub_all(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    if (!cluster_wait(cluster, none_scrubs, run->scenario->heal_ns)) {
        run_broken(run, "scrub", "a scrub does not end");
        return false;
    }
    for (uint32_t i = 0; i < cluster->node_count; i++)
        node_scrub(&cluster->nodes[i]);
    if (cluster_wait(cluster, none_scrubs, run->scenario->heal_ns))
        return true;
    run_broken(run, "scrub", "a scrub of all replicas does not end");
    return false;
}

bool cluster_heal(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    const struct cluster_node *damaged = NULL;
    for (uint32_t round = 0; round < ROUNDS_MOST; round++) {
        if (!scrub_all(cluster))
            return false;
        damaged = NULL;
        for (uint32_t i = 0; i < cluster->node_count; i++)
            if (cluster->nodes[i].rot.scrub.err || cluster->nodes[i].rot.scrub.store.problems)
                damaged = &cluster->nodes[i];
        if (!damaged)
            return true;
        sim_advance(run->sim, ROUND_NS);
    }
    run_broken(run, "scrub", "node %u: damage stays: %s, %s", damaged->number - CLUSTER_FIRST,
               err_name(damaged->rot.scrub.mend_err), err_name(damaged->rot.scrub.discard_err));
    return false;
}

/* --- objects that are whole but wrong --- */

struct choosing {
    uint32_t left;
    struct object_key key;
    bool small;
};

static bool choose(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct choosing *choosing = ctx;
    choosing->key = *key;
    choosing->small = version->value.len >= 8;
    return choosing->left-- > 0;
}

static void never(struct store_export *export)
{
    (void)export;
    INVARIANT(false); /* nothing has to be read for a small value */
}

/* What snapshots have of the object stands before it, and may be the same. */
static uint8_t *last_of(struct bytes all, struct bytes value)
{
    uint8_t *found = NULL, *next = (uint8_t *)(uintptr_t)all.data;
    const uint8_t *end = all.data + all.len;
    while ((next = memmem(next, (size_t)(end - next), value.data, value.len)))
        found = next++;
    return found;
}

/* The last byte of the value becomes another one; the record around it stays as it was. */
static enum err alter(struct store *store, const struct object_key *key)
{
    struct object_version version;
    struct store_pin pin;
    uint8_t value[OBJECT_VALUE_MAX];
    enum err err = store_get(store, *key, STAMP_MAX, &version);
    if (err)
        return err;
    memcpy(value, version.value.data, version.value.len);
    size_t len = version.value.len;
    store_pin(store, store_last_stamp(store), &pin);
    struct store_export export = {
        .keys = key, .count = 1, .at = pin.at, .most_bytes = UINT32_MAX, .done = never};
    INVARIANT(store_export(store, &export));
    store_unpin(store, &pin);
    if (export.err == ERR_LIMIT) { /* a long history */
        store_export_free(&export);
        return store_adopt_absent(store, key, 1);
    }
    uint8_t *found = last_of(export.head, (struct bytes){value, len});
    INVARIANT(export.err == OK && found != NULL);
    found[len - 1] ^= 1;
    struct store_shipped shipped = {.head = export.head};
    err = store_adopt(store, &shipped);
    store_export_free(&export);
    return err;
}

/* Was no backup's comparison cut short, by a change of view, say? */
static bool all_compared(struct cluster *cluster)
{
    const struct cluster_node *primary = cluster_primary(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (&cluster->nodes[i] != primary && !cluster->nodes[i].rot.scrub.compared)
            return false;
    return true;
}

static bool compare_all(struct cluster *cluster)
{
    bool ends = scrub_all(cluster);
    for (uint32_t round = 1; ends && round < ROUNDS_MOST && !all_compared(cluster); round++) {
        sim_advance(cluster_run(cluster)->sim, ROUND_NS);
        ends = scrub_all(cluster);
    }
    return ends;
}

/* Who has got back an object of the list, or one with a long history, copies the old versions. */
static bool snapshots_whole(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!cluster->nodes[i].witness && store_snapshots_anew(cluster->nodes[i].base.store))
            return false;
    return true;
}

static bool lacks_snapshots(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!cluster->nodes[i].witness && store_snapshots_incomplete(cluster->nodes[i].base.store))
            return true;
    return false;
}

static bool transfers_ended(struct cluster *cluster)
{
    return snapshots_whole(cluster) && !cluster_replicas_unrest(cluster);
}

/* A backup that lacks snapshots learns from a scrub that the primary has them, and begins a state
 * transfer. That would copy a false object too, and the majority would then be wrong. The wait may
 * time out: a backup that the view cannot spare begins no transfer. */
static bool await_transfers(struct cluster *cluster)
{
    if (!lacks_snapshots(cluster))
        return true;
    if (!compare_all(cluster))
        return false;
    (void)cluster_wait(cluster, transfers_ended, ROUNDS_MOST * ROUND_NS);
    return !cluster_run(cluster)->result->broken;
}

/* Did a commit after `since` write the object? */
static bool overwritten(struct store *store, const struct object_key *key, struct stamp since)
{
    struct object_version version;
    return store_get(store, *key, STAMP_MAX, &version) == OK &&
           stamp_compare(version.stamp, since) > 0;
}

/* Sets *again if a commit has replaced the false object before a scrub could find it. Clients
 * still renew their sessions, for example. */
static bool falsify_and_scrub(struct cluster *cluster, bool *again)
{
    struct run *run = cluster_run(cluster);
    struct cluster_node *node = &cluster->nodes[run_below(run, cluster->node_count)];
    struct choosing choosing = {.left = run_below(run, 40)};
    struct store_walk walk = {.at = STAMP_MAX, .most = UINT32_MAX};
    struct rm_status before, after;
    uint32_t copies = cluster->node_count - cluster->contract.witnesses;
    if (copies < 2 || (copies == 2 && node == cluster_primary(cluster)) || node->witness)
        return true; /* nobody could say who is right */
    enum err err = store_walk(node->base.store, &walk, choose, &choosing);
    rm_status(node->base.manager, &before);
    bool of_snapshots =
        object_is_snapshot(&choosing.key) || store_history(node->base.store, &choosing.key);
    if (of_snapshots && cluster->contract.least >= copies)
        return true; /* who has lost one copies it again, and there would be too few meanwhile */
    if (!err)
        err = choosing.small && run_below(run, 2)
                  ? alter(node->base.store, &choosing.key)
                  : store_adopt_absent(node->base.store, &choosing.key, 1);
    const struct stamp falsified = store_last_stamp(node->base.store);
    err = err ? err : store_adopt_end(node->base.store, falsified);
    if (err) /* a full disk, say */
        return true;
    run_say(run, "fault", "an object of node %u is made another one", node->number - CLUSTER_FIRST);
    if (!compare_all(cluster))
        return false;
    if (copies == 2 && node == cluster_primary(cluster))
        return true; /* it has become the one that is believed */
    rm_status(node->base.manager, &after);
    *again = after.replaced == before.replaced &&
             overwritten(node->base.store, &choosing.key, falsified);
    if (*again)
        return true;
    sim_advance(run->sim, ROUND_NS); /* what was fetched becomes durable by itself (log.c, L4) */
    for (uint32_t round = 0; of_snapshots && !snapshots_whole(cluster) && round < ROUNDS_MOST;
         round++)
        sim_advance(run->sim, ROUND_NS);
    if (after.replaced == before.replaced)
        run_broken(run, "scrub", "node %u: an object that differs is not found",
                   node->number - CLUSTER_FIRST);
    return after.replaced > before.replaced;
}

bool cluster_differ(struct cluster *cluster)
{
    for (uint32_t round = 0; round < ROUNDS_MOST; round++) {
        bool again = false;
        if (!await_transfers(cluster) || !falsify_and_scrub(cluster, &again))
            return false;
        if (!again)
            return true;
        sim_advance(cluster_run(cluster)->sim, ROUND_NS);
    }
    run_broken(cluster_run(cluster), "scrub", "commits overwrite every object that is falsified");
    return false;
}
