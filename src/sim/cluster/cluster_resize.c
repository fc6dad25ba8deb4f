/* SPDX-License-Identifier: MIT
 *
 * cluster_resize.c: a volume shrinks to one replica and grows again, while it is used. The surplus
 * replicas are deleted, and min-replicas follows as in core/cell/growth.h.
 */
#include "core/base/assert.h"
#include "sim/cluster/cluster.h"

static void tell_nodes(struct cluster *cluster)
{
    for (struct cluster_node *n = cluster->nodes; n < cluster->nodes + cluster->node_count; n++) {
        if (!n->base.up || !n->base.manager)
            continue;
        places_tell(n);
        rm_follow(n->base.manager, &cluster->contract);
    }
}

static void shrink(struct cluster *cluster)
{
    struct run *run = cluster_run(cluster);
    cluster->resize.only = cluster->assigned[run_below(run, cluster->node_count)];
    cluster->contract.least = 1;
    run_say(run, "fault", "node %u shall have the only replica",
            cluster->resize.only - CLUSTER_FIRST);
    tell_nodes(cluster);
}

static void grow(struct cluster *cluster)
{
    INVARIANT(cluster->contract.least == 1);
    for (struct cluster_node *n = cluster->nodes; n < cluster->nodes + cluster->node_count; n++) {
        if (n->number == cluster->resize.only)
            continue;
        node_lose(n, "deletes its replica");
        node_start(n);
    }
    cluster->resize.only = 0;
    run_say(cluster_run(cluster), "fault", "the volume grows from one replica");
    tell_nodes(cluster);
}

static void raise_minimum(struct cluster *cluster)
{
    cluster->contract.least = cluster->resize.min_replicas;
    run_say(cluster_run(cluster), "fault", "min-replicas is %u again", cluster->contract.least);
    tell_nodes(cluster);
}

/* The replica that stays must be the primary before the others can leave the view. */
static void step(struct cluster *cluster, const struct view *view)
{
    const struct cluster_resize *resize = &cluster->resize;
    struct cluster_node *primary = cluster_primary(cluster);
    if (!resize->only && cluster->contract.least < resize->min_replicas) {
        if (view->count >= resize->min_replicas)
            raise_minimum(cluster);
    } else if (!resize->only) {
        shrink(cluster);
    } else if (view->count == 1 && view->primary == resize->only) {
        grow(cluster);
    } else if (primary && primary->number != resize->only && !primary->base.ending) {
        node_hand_over(primary, resize->only);
    }
}

static void due(struct env_timer *timer)
{
    struct cluster *cluster = OWNER(timer, struct cluster, resize);
    struct env *env = cluster_env(cluster);
    const uint64_t least = cluster->resize.least_ns;
    struct view view;
    env->ops->timer_start(env, timer, least + run_random(cluster_run(cluster)) % least);
    if (cluster_view(cluster, &view))
        step(cluster, &view);
}

void resize_begin(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    const uint64_t ms = scenario_option_number(cluster_run(cluster)->scenario, "resize-ms", 0);
    cluster->resize = (struct cluster_resize){.timer.fire = due,
                                              .least_ns = ms * UINT64_C(1000000),
                                              .min_replicas = cluster->contract.least};
    if (ms)
        env->ops->timer_start(env, &cluster->resize.timer, cluster->resize.least_ns);
}

void resize_end(struct cluster *cluster)
{
    struct env *env = cluster_env(cluster);
    if (!cluster->resize.least_ns)
        return;
    env->ops->timer_stop(env, &cluster->resize.timer);
    cluster->resize.least_ns = 0;
    cluster->resize.only = 0;
    raise_minimum(cluster);
}
