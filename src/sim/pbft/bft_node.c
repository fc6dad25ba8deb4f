/* SPDX-License-Identifier: MIT
 *
 * bft_node.c: the life of a replica: it starts, dies, ends in order, loses its disk.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/base/assert.h"
#include "sim/pbft/bft.h"
#include "sim/signer.h"

static struct run *run_of(const struct bft_node *node)
{
    return bft_run(node->bft);
}

static void on_failed(void *ctx, enum err err)
{
    struct bft_node *node = ctx;
    sim_node_say(ctx, err_text(err));
    node->base.failed = true;
}

static void trace(const struct bft_node *node, uint32_t from, const struct message *message)
{
    char who[24], text[512];
    snprintf(who, sizeof who, "%u <- %u", node->number, from);
    run_say(run_of(node), who, "%s", message_print(message, text, sizeof text));
}

static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct bft_node *node = ctx;
    struct message m;
    arena_reset(&node->arena);
    if (!node->base.manager || wire_decode(bytes, &node->arena, &m) != OK)
        return;
    if (node->bft->traced)
        trace(node, from, &m);
    rm_deliver(node->base.manager, from, &m);
}

/* --- the end of a process --- */

static void abandon(struct sim_node *base)
{
    struct bft_node *node = OWNER(base, struct bft_node, base);
    if (base->manager)
        rm_abandon(base->manager);
    home_bury(&node->home);
    liar_free(node->liar);
    node->liar = NULL;
}

void bft_node_die(struct bft_node *node, bool cut, const char *why)
{
    if (node->base.env)
        sim_node_die(&node->base, cut, why);
}

void bft_node_lose(struct bft_node *node)
{
    sim_node_bury(&node->base);
    home_lose_store(&node->home);
    node->base.formatted = false;
    node->lost = true;
    sim_node_say(node, "loses its disk");
    bft_node_start(node);
}

void bft_node_end(struct bft_node *node)
{
    if (!node->base.env || node->base.ending)
        return;
    sim_node_say(node, "ends");
    home_closes(&node->home, node->base.manager, node->base.store);
    sim_node_end(&node->base);
}

void bft_node_stepped(struct bft_node *node)
{
    if (node->base.failed && !sim_node_is_doomed(&node->base))
        bft_node_end(node);
    if (node->base.closed)
        sim_node_bury(&node->base);
    else if (sim_node_is_doomed(&node->base))
        bft_node_die(node, sim_crashed(node->base.env), "its store has failed, or the power");
    else
        return;
    if (!node->base.held)
        sim_node_start_later(&node->base, SIM_NODE_RETRY_NS);
}

/* --- for its home --- */

static void look_at_replica(struct sim_home *home, struct guard_facts *facts)
{
    const struct bft_node *node = OWNER(home, struct bft_node, home);
    facts->state = node->base.manager && !node->base.ending ? REPLICA_OPEN : REPLICA_CHANGING;
    facts->store = facts->state == REPLICA_OPEN ? node->base.store : NULL;
    facts->manager = node->base.manager;
    facts->stopping = node->base.ending;
}

static struct sim_disk *disk_of_home(struct sim_home *home)
{
    return OWNER(home, struct bft_node, home)->base.disk;
}

static void restart_process(struct sim_home *home)
{
    OWNER(home, struct bft_node, home)->base.restart = true;
}

void bft_homes_begin(struct bft *bft)
{
    static const struct home_ops ops = {look_at_replica, disk_of_home, restart_process, NULL, NULL};
    const struct sim_registry_options options = {.deadline_ns = 0};
    bft->homes = (struct sim_homes){.ops = &ops,
                                    .run = bft_run(bft),
                                    .registry = sim_registry_new(bft_run(bft)->sim, &options),
                                    .contract = &bft->contract,
                                    .charter = {.number = 1, .primary = BFT_FIRST},
                                    .first = BFT_FIRST,
                                    .count = bft->node_count};
    for (uint32_t i = 0; i < bft->node_count; i++) {
        bft->homes.of[i] = &bft->nodes[i].home;
        view_add(&bft->homes.charter, BFT_FIRST + i);
    }
    homes_begin(&bft->homes, &bft->identity);
}

void bft_homes_end(struct bft *bft)
{
    homes_end(&bft->homes);
    sim_registry_free(bft->homes.registry);
}

/* --- starting --- */

static struct net *net_of(struct bft_node *node)
{
    struct net *net = sim_net(node->base.env, node->number);
    struct liar_options options = {.env = node->base.env,
                                   .net = net,
                                   .signer = node->signer,
                                   .charter = &node->bft->charter,
                                   .lies = node->bft->lies};
    memcpy(options.volume, node->bft->identity.uuid, sizeof options.volume);
    if (bft_node_lies(node))
        node->liar = liar_new(&options);
    return node->liar ? node->liar : net;
}

static enum err open_all(struct bft_node *node, struct store_error *error)
{
    struct bft *bft = node->bft;
    node->base.env = sim_env_add(run_of(node)->sim, node->base.disk);
    sim_log_to(node->base.env, sim_node_say, node);
    enum err err = sim_node_format(&node->base, error);
    err = err ? err : store_open(node->base.env, &node->base.options, &node->base.store, error);
    if (err)
        return err;
    store_set_most(node->base.store, bft->options.size_bytes);
    struct net *net = net_of(node);
    const struct rm_options options = {
        .env = node->base.env,
        .net = net,
        .identity = &bft->identity,
        .contract = &bft->contract,
        .say = sim_node_say,
        .failed = on_failed,
        .ctx = node,
        .guard = home_start(&node->home, node->base.env, node->base.store),
        .signer = node->signer,
        .charter = bft_charter_for(node),
    };
    err = byzantine_scheme.make(&options, node->base.store, &node->base.manager);
    if (!err)
        net->ops->listen(net, deliver, node);
    return err;
}

void bft_node_start(struct bft_node *node)
{
    struct store_error error = {""};
    if (!sim_node_may_start(&node->base))
        return;
    enum err err = open_all(node, &error);
    if (!err) {
        sim_node_say(node, "is up");
        return;
    }
    const bool explained = sim_crashed(node->base.env) || node->base.disk_erred;
    node->base.disk_erred = false;
    sim_node_bury(&node->base);
    if (explained || err == ERR_NOSPC || err == ERR_AGAIN)
        sim_node_start_later(&node->base, SIM_NODE_RETRY_NS);
    else
        run_broken(run_of(node), "start", "%s: %s", err_name(err), error.text);
}

static void start(struct sim_node *base)
{
    bft_node_start(OWNER(base, struct bft_node, base));
}

void bft_node_begin(struct bft *bft, uint32_t index)
{
    static const struct sim_node_ops ops = {.start = start, .abandon = abandon};
    struct bft_node *node = &bft->nodes[index];
    node->base.ops = &ops;
    node->base.run = bft_run(bft);
    node->base.index = index;
    node->bft = bft;
    node->number = BFT_FIRST + index;
    node->base.disk = sim_disk_new();
    node->signer = sim_signer_new(bft->world, node->number);
    node->base.options.path = BFT_PATH;
    node->base.options.node = node->number;
    node->base.options.identity = &bft->identity;
    arena_init(&node->arena);
    bft_node_start(node);
}

void bft_node_free(struct bft_node *node)
{
    sim_node_free(&node->base);
    arena_free(&node->arena);
    free(node->signer);
}
