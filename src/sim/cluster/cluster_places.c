/* SPDX-License-Identifier: MIT
 *
 * cluster_places.c: replicas that come and go. One node after another shall have no replica, and
 * the one before it shall have one again. When the registry's view is without it, its copy is
 * deleted, as a node does. A multi-site replica is deleted at the moment when another has drained
 * it (core/cell/assignment.h, AS5), so the checkers miss any change that only it had.
 */
#include <string.h>

#include "core/base/assert.h"
#include "sim/cluster/cluster.h"
#include "sim/cluster/cluster_lazy.h"

#define DRAIN_NS UINT64_C(200000000)

/* The first node founds the volume, so it needs a vote and the data: those without come last. */
struct rm_place places_at(const struct cluster *cluster, uint32_t index)
{
    const struct contract *c = &cluster->contract;
    struct rm_place named[GROUP_MAX + 1], place = {.votes = 1};
    uint32_t count = 0;
    if (c->witness[0])
        named[count++] =
            (struct rm_place){.votes = contract_votes_of(c, c->witness), .witness = true};
    for (int voting = 0; voting < 2; voting++)
        for (uint32_t i = 0; i < c->vote_count; i++)
            if ((c->votes[i].votes > 0) == voting && strcmp(c->votes[i].node, c->witness) != 0)
                named[count++] = (struct rm_place){.votes = c->votes[i].votes};
    if (cluster->node_count - 1 - index < count)
        place = named[cluster->node_count - 1 - index];
    place.node = cluster->assigned[index];
    return place;
}

void places_tell(struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    struct rm_place places[GROUP_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (cluster->resize.only ? cluster->assigned[i] == cluster->resize.only
                                 : cluster->assigned[i] != cluster->places.without)
            places[count++] = places_at(cluster, i);
    rm_assigned(node->base.manager, places, count);
}

static void shall_be_without(struct cluster *cluster, uint32_t number)
{
    if (cluster->places.unassigned)
        homes_assign(&cluster->homes, 0);
    cluster->places.unassigned = false;
    cluster->places.without = number;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (cluster->nodes[i].base.up && cluster->nodes[i].base.manager)
            places_tell(&cluster->nodes[i]);
}

static void choose_another(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    uint32_t number = cluster->assigned[run_below(run, cluster->node_count)];
    if (number == cluster->places.without)
        return;
    run_say(run, "fault", "node %u shall have no replica", number - CLUSTER_FIRST);
    shall_be_without(cluster, number);
}

void places_removed(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    node_lose(node, "deletes its replica");
    node->lost = false; /* nobody counts on it */
    node_start(node);
    if (cluster->places.least_ns && !cluster_is_lazy(cluster))
        choose_another(cluster);
}

/* The primary hands over before it can be taken out. */
static void leave(struct cluster *cluster, struct cluster_node *node)
{
    struct view view;
    if (node == cluster_primary(cluster) && !node->base.ending)
        node_hand_over(node, 0);
    if (!cluster_view(cluster, &view) || view_has(&view, node->number) || !node->base.up ||
        node->base.ending)
        return;
    if (!scenario_option_number(cluster_run(cluster)->scenario, "guarded", 0)) {
        places_removed(node);
    } else if (!cluster->places.unassigned) {
        cluster->places.unassigned = true;
        homes_assign(&cluster->homes, node->number);
    }
}

/* --- multi-site volumes --- */

/* A silent replica is not removed here: that needs an administrator who accepts the loss. */
static bool has_drained(struct cluster *cluster, struct cluster_node *node)
{
    const struct rm_removal removal = {cluster->places.leaver, cluster->places.revision, true};
    struct rm_status status;
    if (node->number == removal.node || !node->base.up || node->base.ending || !node->base.manager)
        return false;
    const bool is_drained = rm_drain(node->base.manager, &removal);
    rm_status(node->base.manager, &status);
    for (uint32_t i = 0; i < status.peer_count && is_drained; i++)
        if (status.peers[i].node == removal.node)
            return status.peers[i].member &&
                   status.peers[i].heard_ns < cluster->contract.failover_ns;
    return false;
}

static void drain(struct cluster *cluster)
{
    struct cluster_places *places = &cluster->places;
    struct cluster_node *leaver = &cluster->nodes[places->leaver - cluster->place.first];
    for (uint32_t i = 0; i < cluster->node_count && leaver->base.up && !leaver->base.ending; i++) {
        if (!has_drained(cluster, &cluster->nodes[i]))
            continue;
        run_say(cluster_run(cluster), "fault", "node %u has drained node %u", i,
                places->leaver - CLUSTER_FIRST);
        shall_be_without(cluster, places->leaver);
        places->leaver = 0;
        places_removed(leaver);
        return;
    }
}

static void step_lazy(struct cluster *cluster)
{
    struct cluster_places *places = &cluster->places;
    struct env *env = cluster_env(cluster);
    if (places->without) {
        shall_be_without(cluster, 0);
        return;
    }
    if (!places->leaver) {
        places->leaver = cluster->assigned[run_below(cluster_run(cluster), cluster->node_count)];
        places->revision++;
    }
    drain(cluster);
    if (places->leaver)
        env->ops->timer_start(env, &places->timer, DRAIN_NS);
}

/* --- time --- */

static void due(struct env_timer *timer)
{
    struct cluster *cluster = OWNER(timer, struct cluster, places);
    struct env *env = cluster_env(cluster);
    uint64_t least = cluster->places.least_ns;
    env->ops->timer_start(env, timer, least + run_random(cluster_run(cluster)) % least);
    if (cluster_is_lazy(cluster))
        step_lazy(cluster);
    else if (cluster->places.without)
        leave(cluster, &cluster->nodes[cluster->places.without - cluster->place.first]);
    else
        choose_another(cluster);
}

void places_begin(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "places-ms", 0);
    cluster->places.timer.fire = due;
    cluster->places.least_ns = ms * UINT64_C(1000000);
    if (ms)
        env->ops->timer_start(env, &cluster->places.timer, cluster->places.least_ns);
}

void places_end(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    env->ops->timer_stop(env, &cluster->places.timer);
    cluster->places.least_ns = 0;
    shall_be_without(cluster, 0);
}
