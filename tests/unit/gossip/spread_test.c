/* SPDX-License-Identifier: MIT
 *
 * spread_test.c: how one change spreads among production's gossip replicas, on a simulated network,
 * with each value of `propagate`. The test only cuts links and drops requests for updates.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "../mutants.h"
#include "core/client/options.h"
#include "core/fs/inode.h"
#include "core/replica/gossip/gossip.h"
#include "core/replica/manager.h"
#include "sim/network.h"
#include "sim/registry/registry.h"

#define SITES  8u
#define CLIENT (SITES + 1)
#define SEEDS  3u
#define SOON   10u  /* rounds, where all reach all: log2 n + ln n is 5 */
#define LONG   300u /* rounds, after which nothing more is expected */

static const char *const ways[] = {"propagate=push-pull", "propagate=push", "propagate=pull",
                                   "propagate=rumour(2)"};
enum { PUSH_PULL, PUSH, PULL, RUMOUR, WAYS };

struct site {
    struct sim_disk *disk;
    struct env *env;
    struct store *store;
    struct replica_manager *manager;
};

static struct cell {
    struct sim *sim;
    struct sim_registry *registry;
    struct contract contract;
    struct store_identity identity;
    struct site sites[SITES];
    struct remote *client;
    struct arena arena; /* of the message that is delivered */
    uint64_t ino;       /* of the file that is news */
    bool drops_asks;    /* what replicas say is heard, but not that they ask for updates */
    uint32_t asks;
} cell;

static void watch_asks(struct message *message)
{
    struct have have;
    if ((uint32_t)message->kind != LAZY_HAVE)
        return;
    assert_int_equal(have_decode(message->body, &cell.arena, &have), OK);
    cell.asks += have.asks;
    have.asks &= !cell.drops_asks;
    message->body = have_encode(&have, &cell.arena);
}

/* To a site, or (NULL) to the client. */
static void deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    const struct site *site = ctx;
    struct message message;
    arena_reset(&cell.arena);
    assert_int_equal(wire_decode(bytes, &cell.arena, &message), OK);
    watch_asks(&message);
    if (!site)
        remote_deliver(cell.client, from, &message);
    else
        rm_deliver(site->manager, from, &message);
}

static void rounds(uint32_t count)
{
    sim_advance(cell.sim, count * contract_timing(&cell.contract).heartbeat);
}

static void start_site(struct site *site, uint32_t number)
{
    struct store_options store = {
        .path = "/v", .node = number, .identity = &cell.identity, .limits = store_limits_default()};
    struct store_error error = {""};
    struct rm_place places[SITES];
    store.limits.segment_bytes = 1U << 18;
    site->disk = sim_disk_new();
    site->env = sim_env_add(cell.sim, site->disk);
    assert_int_equal(site->env->ops->dir_make(site->env, store.path), OK);
    assert_int_equal(store_format(site->env, &store, &error), OK);
    assert_int_equal(store_open(site->env, &store, &site->store, &error), OK);
    const struct rm_options options = {
        .env = site->env,
        .net = sim_net(site->env, number),
        .registry = sim_registry_open(cell.registry, site->env, number),
        .identity = &cell.identity,
        .contract = &cell.contract,
    };
    assert_int_equal(rm_new(&options, site->store, &site->manager), OK);
    options.net->ops->listen(options.net, deliver, site);
    for (uint32_t i = 0; i < SITES; i++)
        places[i] = (struct rm_place){.node = i + 1, .votes = 1};
    rm_assigned(site->manager, places, SITES);
}

static void succeeds(void *ctx, enum err err)
{
    (void)ctx;
    assert_int_equal(err, OK);
}

/* It talks to the first site alone. */
static void start_client(void)
{
    static const uint32_t first = 1;
    struct remote_options options = volume_options(&cell.contract, CLIENT_FILES, NULL).client;
    options.env = sim_env(cell.sim);
    options.net = sim_net(options.env, CLIENT);
    options.nodes = &first;
    options.node_count = 1;
    options.near = first;
    memcpy(options.volume, cell.identity.uuid, sizeof options.volume);
    assert_int_equal(remote_new(&options, &cell.client), OK);
    options.net->ops->listen(options.net, deliver, NULL);
    remote_begin(cell.client, options.patience_ns, succeeds, NULL);
}

static void begin(unsigned way, uint64_t seed)
{
    const char *const words[] = {"replicas=8", ways[way], NULL};
    struct contract_fault fault;
    struct rm_status status;
    cell = (struct cell){.identity = {.uuid = {1}, .salt = seed, .created = 1}};
    assert_int_equal(
        contract_compose_for(PRESET_EDGE, bytes_from(""), words, &cell.contract, &fault), OK);
    cell.sim = sim_new(seed, NULL);
    cell.registry = sim_registry_new(cell.sim, &(struct sim_registry_options){0});
    arena_init(&cell.arena);
    for (uint32_t i = 0; i < SITES; i++)
        start_site(&cell.sites[i], i + 1);
    rm_found(cell.sites[0].manager, succeeds, NULL);
    start_client();
    rounds(LONG);
    for (uint32_t i = 0; i < SITES; i++) {
        rm_status(cell.sites[i].manager, &status);
        assert_true(status.serves);
    }
    cell.asks = 0;
}

static void end(void)
{
    remote_abandon(cell.client);
    for (uint32_t i = 0; i < SITES; i++) {
        sim_stop(cell.sites[i].env);
        rm_abandon(cell.sites[i].manager);
        store_abandon(cell.sites[i].store);
    }
    sim_registry_free(cell.registry);
    sim_free(cell.sim);
    for (uint32_t i = 0; i < SITES; i++)
        sim_disk_free(cell.sites[i].disk);
    arena_free(&cell.arena);
}

static void created(struct request *request)
{
    assert_int_equal(request->err, OK);
    cell.ino = request->result.attr.ino;
}

static void make_news(void)
{
    struct executor *executor = remote_executor(cell.client);
    struct request request = {.done = created};
    request_begin(&request);
    request.op = (struct fs_op){.code = FS_MKNOD,
                                .cred.checked = true,
                                .ino = FS_ROOT_INO,
                                .name = bytes_from("news"),
                                .mode = FS_REG | 0644};
    assert_false(executor->ops->execute(executor, &request));
    while (!cell.ino)
        assert_true(sim_step(cell.sim));
    request_end(&request);
    request_free(&request);
}

static uint32_t sites_that_know(void)
{
    const struct object_key key = {.kind = OBJECT_INODE, .ino = cell.ino};
    uint32_t count = 0;
    for (uint32_t i = 0; i < SITES; i++) {
        struct object_version version;
        assert_int_equal(store_get(cell.sites[i].store, key, STAMP_MAX, &version), OK);
        count += version.present;
    }
    return count;
}

static void isolate_last(bool cut)
{
    sim_net_partition(cell.sim, UINT64_C(1) << SITES, cut);
}

static void news_reaches_all_in_a_few_rounds(void **state)
{
    (void)state;
    for (unsigned way = 0; way < WAYS; way++)
        for (uint64_t seed = 1; seed <= SEEDS; seed++) {
            begin(way, seed);
            make_news();
            rounds(SOON);
            assert_int_equal(sites_that_know(), SITES);
            end();
        }
}

/* Each site reaches only the one before it and the one behind it. */
static void news_is_passed_on_by_others_than_its_author(void **state)
{
    (void)state;
    for (unsigned way = 0; way < WAYS; way++) {
        begin(way, 1);
        for (uint32_t a = 1; a <= SITES; a++)
            for (uint32_t b = 1; b <= SITES; b++)
                sim_net_cut(cell.sim, a, b, a > b + 1 || b > a + 1);
        make_news();
        rounds(LONG);
        assert_int_equal(sites_that_know(), SITES);
        end();
    }
}

static void with_push_nobody_asks(void **state)
{
    (void)state;
    begin(PUSH, 1);
    make_news();
    rounds(SOON);
    assert_int_equal(sites_that_know(), SITES);
    assert_int_equal(cell.asks, 0);
    end();
}

static void with_pull_nobody_tells_unasked(void **state)
{
    (void)state;
    begin(PULL, 1);
    cell.drops_asks = true;
    rounds(LONG);
    make_news();
    rounds(LONG);
    assert_true(sites_that_know() < SITES);
    cell.drops_asks = false;
    rounds(SOON);
    assert_int_equal(sites_that_know(), SITES);
    end();
}

/* A site that was away while a rumour went round has to ask; push tells it all the same. */
static void a_rumour_dies_down(void **state)
{
    static const unsigned tried[] = {PUSH, RUMOUR};
    (void)state;
    for (size_t i = 0; i < sizeof tried / sizeof *tried; i++) {
        begin(tried[i], 1);
        cell.drops_asks = true;
        rounds(LONG);
        isolate_last(true);
        make_news();
        rounds(LONG);
        assert_int_equal(sites_that_know(), SITES - 1);
        isolate_last(false);
        rounds(LONG);
        assert_int_equal(sites_that_know(), tried[i] == PUSH ? SITES : SITES - 1);
        cell.drops_asks = false;
        rounds(SOON);
        assert_int_equal(sites_that_know(), SITES);
        end();
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(news_reaches_all_in_a_few_rounds),
        cmocka_unit_test(news_is_passed_on_by_others_than_its_author),
        cmocka_unit_test(with_push_nobody_asks),
        cmocka_unit_test(with_pull_nobody_tells_unasked),
        cmocka_unit_test(a_rumour_dies_down),
    };
    if (!mutant_options(argc, argv))
        return 2;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
