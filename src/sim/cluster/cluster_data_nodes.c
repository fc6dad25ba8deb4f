/* SPDX-License-Identifier: MIT
 *
 * cluster_data_nodes.c: see cluster_data_nodes.h.
 */
#include "sim/cluster/cluster_data_nodes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/chunk/copy_file.h"
#include "core/chunk/server.h"
#include "sim/cluster/cluster.h"
#include "sim/network.h"

#define MS           UINT64_C(1000000)
#define FIRST_NUMBER 128u /* above those of replicas and clients */

struct data_node {
    struct data_nodes *all;
    struct sim_disk *disk;
    struct env *env;
    struct chunk_server *server; /* NULL: the node is down */
    struct env_timer returns;
};

struct data_nodes {
    struct cluster *cluster;
    uint32_t count, racks;
    uint32_t draining; /* a node's number; 0: none */
    uint32_t every_ms;
    uint64_t until_ns; /* when the faults of the scenario end */
    struct env_timer strikes;
    struct arena arena;
    struct data_node nodes[];
};

static struct run *run_of(const struct data_nodes *all)
{
    return cluster_run(all->cluster);
}

static uint32_t index_of(const struct data_nodes *all, uint32_t number)
{
    uint32_t index = number >= FIRST_NUMBER ? all->cluster->node_count + number - FIRST_NUMBER
                                            : number - all->cluster->place.first;
    INVARIANT(index < data_nodes_total(all));
    return index;
}

uint32_t data_nodes_total(const struct data_nodes *all)
{
    return all->cluster->node_count + all->count;
}

uint32_t data_nodes_number(const struct data_nodes *all, uint32_t index)
{
    uint32_t replicas = all->cluster->node_count;
    return index < replicas ? all->cluster->place.first + index : FIRST_NUMBER + index - replicas;
}

struct sim_disk *data_nodes_disk(const struct data_nodes *all, uint32_t number)
{
    return number >= FIRST_NUMBER ? all->nodes[number - FIRST_NUMBER].disk
                                  : all->cluster->nodes[index_of(all, number)].base.disk;
}

uint32_t data_nodes_domain(const struct data_nodes *all, uint32_t number)
{
    return all->racks ? index_of(all, number) % all->racks : index_of(all, number);
}

void data_nodes_list(const struct data_nodes *all, struct chunk_servers *out)
{
    for (uint32_t i = 0; i < data_nodes_total(all); i++) {
        uint32_t number = data_nodes_number(all, i);
        if (number == all->draining)
            continue;
        out->racks[out->count] = all->racks ? 1 + i % all->racks : 0;
        out->nodes[out->count++] = number;
    }
}

/* --- a node's life --- */

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct data_node *node = ctx;
    struct message message;
    arena_reset(&node->all->arena);
    enum err err = wire_decode(bytes, &node->all->arena, &message);
    INVARIANT(err == OK);
    cluster_chunks_watch(node->all->cluster, FIRST_NUMBER + (uint32_t)(node - node->all->nodes),
                         &message);
    if (chunk_server_takes(&message))
        chunk_server_deliver(node->server, from, &message);
}

static void start(struct env_timer *timer)
{
    struct data_node *node = OWNER(timer, struct data_node, returns);
    if (node->server)
        return;
    node->env = sim_env_add(run_of(node->all)->sim, node->disk);
    struct net *net = sim_net(node->env, FIRST_NUMBER + (uint32_t)(node - node->all->nodes));
    node->server = chunk_server_new(node->env, net, "/");
    net->ops->listen(net, deliver, node);
}

static void stop(struct data_node *node)
{
    if (node->server)
        sim_crash(node->env);
    chunk_server_free(node->server);
    node->server = NULL;
}

/* --- faults --- */

/* The data nodes of one failure domain. */
static void fail_domain(struct data_nodes *all, uint32_t domain, bool loses)
{
    struct env *env = cluster_env(all->cluster);
    uint64_t down_ns = run_below(run_of(all), 8000) * MS;
    run_say(run_of(all), "chunks", "domain %u fails%s", domain, loses ? " with its disks" : "");
    for (uint32_t i = 0; i < all->count; i++) {
        if (data_nodes_domain(all, FIRST_NUMBER + i) != domain)
            continue;
        stop(&all->nodes[i]);
        if (loses)
            sim_disk_lose(all->nodes[i].disk);
        env->ops->timer_start(env, &all->nodes[i].returns, down_ns);
    }
}

struct picking {
    struct run *run;
    uint32_t seen;
    uint64_t size;
    char path[COPY_PATH_MAX];
};

static bool pick_copy(void *ctx, const char *path, uint64_t size)
{
    struct picking *p = ctx;
    struct chunk_name name;
    if (size > COPY_HEADER && copy_name_parse(strrchr(path, '/') + 1, &name) &&
        run_below(p->run, ++p->seen) == 0) {
        snprintf(p->path, sizeof p->path, "%s", path);
        p->size = size;
    }
    return true;
}

static void spoil_copy(struct data_nodes *all, struct data_node *node)
{
    struct picking p = {.run = run_of(all)};
    sim_disk_list(node->disk, pick_copy, &p);
    if (!p.seen || !node->server || !cluster_chunks_harm(all->cluster))
        return;
    bool removes = run_below(p.run, 2);
    uint64_t byte = COPY_HEADER + run_below(p.run, (uint32_t)p.size - COPY_HEADER);
    run_say(p.run, "chunks", "%s is %s", p.path, removes ? "removed" : "damaged");
    enum err err = removes ? node->env->ops->file_remove(node->env, p.path)
                           : sim_disk_flip(node->disk, p.path, byte, 1);
    INVARIANT(err == OK);
}

static void strike_later(struct data_nodes *all)
{
    struct env *env = cluster_env(all->cluster);
    env->ops->timer_start(env, &all->strikes, (1 + run_below(run_of(all), 2 * all->every_ms)) * MS);
}

static void strike(struct env_timer *timer)
{
    struct data_nodes *all = OWNER(timer, struct data_nodes, strikes);
    struct run *run = run_of(all);
    if (sim_now(run->sim) >= all->until_ns) {
        data_nodes_heal(all);
        return;
    }
    uint32_t which = (uint32_t)run_below(run, all->count);
    uint32_t domain = data_nodes_domain(all, FIRST_NUMBER + which);
    switch (run_below(run, 4)) {
    case 0:
        fail_domain(all, domain, false);
        break;
    case 1:
        if (cluster_chunks_harm(all->cluster))
            fail_domain(all, domain, true);
        break;
    case 2:
        all->draining = data_nodes_number(all, (uint32_t)run_below(run, data_nodes_total(all)));
        run_say(run, "chunks", "node %u drains", all->draining);
        break;
    default:
        spoil_copy(all, &all->nodes[which]);
    }
    strike_later(all);
}

void data_nodes_begin_faults(struct data_nodes *all)
{
    all->until_ns = sim_now(run_of(all)->sim) + run_of(all)->scenario->length_ns;
    if (all->every_ms && all->count)
        strike_later(all);
}

void data_nodes_heal(struct data_nodes *all)
{
    struct env *env = cluster_env(all->cluster);
    env->ops->timer_stop(env, &all->strikes);
    all->draining = 0;
    for (uint32_t i = 0; i < all->count; i++)
        start(&all->nodes[i].returns);
}

/* --- making and ending --- */

struct data_nodes *data_nodes_new(struct cluster *cluster)
{
    const struct scenario *s = cluster_run(cluster)->scenario;
    uint32_t count = (uint32_t)scenario_option_number(s, "data-nodes", 0);
    struct data_nodes *all = zalloc(sizeof *all + count * sizeof *all->nodes);
    INVARIANT(cluster->node_count + count <= CHUNK_SERVERS_MAX);
    all->cluster = cluster;
    all->count = count;
    all->racks = (uint32_t)scenario_option_number(s, "racks", 0);
    all->every_ms = (uint32_t)scenario_option_number(s, "chunk-faults-ms", 0);
    all->strikes.fire = strike;
    arena_init(&all->arena);
    for (uint32_t i = 0; i < count; i++) {
        all->nodes[i] =
            (struct data_node){.all = all, .disk = sim_disk_new(), .returns.fire = start};
        start(&all->nodes[i].returns);
    }
    return all;
}

void data_nodes_free(struct data_nodes *all)
{
    struct env *env = cluster_env(all->cluster);
    env->ops->timer_stop(env, &all->strikes);
    for (uint32_t i = 0; i < all->count; i++) {
        env->ops->timer_stop(env, &all->nodes[i].returns);
        stop(&all->nodes[i]);
        sim_disk_free(all->nodes[i].disk);
    }
    arena_free(&all->arena);
    free(all);
}
