/* SPDX-License-Identifier: MIT
 *
 * cluster_lazy.c: replicas that answer alone (`copies gossip`): when they are at rest, and whether
 * they have ended alike.
 */
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/contract/sessions.h"
#include "core/contract/traits.h"
#include "core/replica/gossip/discarded.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/gossip/journal.h"
#include "core/replica/gossip/lazy.h"
#include "sim/acts/look.h"
#include "sim/cluster/cluster_lazy.h"

static const struct past *past_of(const struct cluster_node *node)
{
    return journal_past(lazy_journal(node->base.manager));
}

static bool is_serving(const struct cluster_node *node, struct rm_status *status)
{
    if (!node->base.up || node->base.ending)
        return false;
    rm_status(node->base.manager, status);
    return status->serves;
}

/* What one replica alone has is lost with its disk, and its clients wait for that for ever. */
static bool has_spare(const struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    struct rm_status status;
    if (!is_serving(node, &status))
        return false;
    const struct journal *own = lazy_journal(node->base.manager);
    for (const struct cluster_node *other = cluster->nodes;
         other < cluster->nodes + cluster->node_count; other++) {
        if (other == node || !is_serving(other, &status) ||
            stamp_compare(status.durable, status.last))
            continue;
        const struct discarded *theirs = journal_discarded(lazy_journal(other->base.manager));
        if (past_covers(past_of(other), past_of(node)) &&
            discarded_is_covered(journal_discarded(own), past_of(other)) &&
            !journal_fork(own, past_of(other), theirs))
            return true;
    }
    return false;
}

void cluster_lazy_restore(struct cluster_node *node)
{
    struct sim_disk *image = node->old;
    node->old = sim_disk_clone(node->base.disk);
    if (!image)
        return;
    if (!has_spare(node)) {
        sim_disk_free(image);
        return;
    }
    node_die(node, false, "is started anew from a backup");
    sim_disk_free(node->base.disk);
    node->base.disk = image;
    node->cluster->homes.may_be_outdated = true;
    sim_disk_full(node->base.disk, false);
    node_start(node);
}

/* A restarted replica cannot recall the leases that it has forgotten (lessees.c, LE1). */
static bool has_old_leases(const struct cluster_node *node)
{
    uint64_t since = sim_now(cluster_run(node->cluster)->sim) - node->restarted;
    return node->restarted && since < contract_session_timing(&node->cluster->contract).lease;
}

const char *cluster_lazy_unrest(struct cluster *cluster)
{
    const struct cluster_node *first = &cluster->nodes[0];
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        struct rm_status status;
        struct store_status store;
        if (!node->base.up || node->base.ending)
            return "a node is down";
        store_status(node->base.store, &store);
        node->base.restart |= store.failed;
        rm_status(node->base.manager, &status);
        if (store.failed)
            return "a store has failed";
        if (!status.serves)
            return "a node does not serve";
        if (stamp_compare(status.committed, status.last))
            return "a replica has records in memory alone";
        for (uint32_t k = 0; k < status.peer_count; k++)
            if (status.peers[k].needs_transfer || !status.member)
                return "a replica needs a state transfer";
        if (status.waiting)
            return "requests wait";
        if (lazy_snapshots_pending(OWNER(node->base.manager, struct lazy, face)))
            return "a snapshot has yet to be kept or deleted";
        if (has_old_leases(node))
            return "leases from before a restart may last";
    }
    for (uint32_t i = 1; i < cluster->node_count; i++)
        if (!past_covers(past_of(first), past_of(&cluster->nodes[i])) ||
            !past_covers(past_of(&cluster->nodes[i]), past_of(first)))
            return "a replica has not heard of all updates";
    uint64_t numbered = journal_numbered(lazy_journal(first->base.manager));
    for (uint32_t i = 1; i < cluster->node_count; i++)
        if (journal_numbered(lazy_journal(cluster->nodes[i].base.manager)) != numbered)
            return "a replica does not know the committed order";
    if (contract_traits(&cluster->contract)->commit_order && !numbered)
        return "nothing is committed";
    return NULL;
}

/* --- the same tree everywhere --- */

struct listed {
    struct object_key *keys;
    uint32_t count, room;
};

static void list_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    struct listed *listed = ctx;
    (void)version;
    if (!object_kind_is_tree(key->kind) || journal_is_key(key))
        return; /* what each replica keeps for itself */
    listed->keys = grow(listed->keys, listed->count, &listed->room, sizeof *listed->keys);
    listed->keys[listed->count++] = *key;
}

static uint64_t contents(struct store *store, const struct object_key *key)
{
    struct store_contents contents = {.hash = 0};
    return store_contents(store, key, &contents) == OK ? contents.hash : 0;
}

static uint32_t pages_of(struct store *store, const struct object_key *key)
{
    struct object_version version;
    return store_get(store, *key, STAMP_MAX, &version) == OK ? version.pages : 0;
}

/* Equal pages can differ in their checksums (core/store/page_sums.h): undoing an update puts back a
 * short page with the zeros at its end. Then the bytes decide. */
static bool holds_the_same(struct run *run, struct store *a, struct store *b,
                           const struct object_key *key)
{
    if (contents(a, key) == contents(b, key))
        return true;
    if (!object_kind_is_block(key->kind) || !pages_of(a, key) ||
        pages_of(a, key) != pages_of(b, key))
        return false;
    uint8_t *bytes = zarray(2, BLOCK_SIZE);
    bool same = look_read_block(run, a, key, bytes) == OK &&
                look_read_block(run, b, key, bytes + BLOCK_SIZE) == OK &&
                memcmp(bytes, bytes + BLOCK_SIZE, BLOCK_SIZE) == 0;
    free(bytes);
    return same;
}

static bool is_same(struct cluster *cluster, uint32_t i, const struct listed *all)
{
    struct store *first = cluster->nodes[0].base.store, *store = cluster->nodes[i].base.store;
    struct listed own = {0};
    char text[64];
    bool same = store_each(store, list_one, &own) == OK && own.count == all->count;
    for (uint32_t k = 0; !same && k < own.count; k++)
        if (!contents(first, &own.keys[k]))
            run_say(cluster_run(cluster), "check", "node 0 lacks %s",
                    object_key_print(&own.keys[k], text, sizeof text));
    free(own.keys);
    for (uint32_t k = 0; k < all->count; k++)
        if (!holds_the_same(cluster_run(cluster), first, store, &all->keys[k])) {
            run_broken(cluster_run(cluster), "convergence", "node %u has another %s than node 0", i,
                       object_key_print(&all->keys[k], text, sizeof text));
            return false;
        }
    if (!same)
        run_broken(cluster_run(cluster), "convergence", "node %u has objects that node 0 lacks", i);
    return same;
}

bool cluster_lazy_compare(struct cluster *cluster)
{
    struct listed all = {0};
    bool same = store_each(cluster->nodes[0].base.store, list_one, &all) == OK;
    for (uint32_t i = 1; same && i < cluster->node_count; i++)
        same = is_same(cluster, i, &all);
    free(all.keys);
    return same;
}
