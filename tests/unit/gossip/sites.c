/* SPDX-License-Identifier: MIT
 *
 * sites.c: see sites.h.
 */
#include "sites.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "core/fs/inode.h"

struct cell cell;

static struct message decode(struct bytes bytes)
{
    struct message message;
    arena_reset(&cell.arena);
    assert_int_equal(wire_decode(bytes, &cell.arena, &message), OK);
    if (cell.watch)
        cell.watch(&message);
    return message;
}

static void to_site(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message = decode(bytes);
    const size_t to = (size_t)((struct site *)ctx - cell.sites) + 1;
    cell.received[to][from] += bytes.len;
    cell.messages[to][from]++;
    rm_deliver(((struct site *)ctx)->manager, from, &message);
}

static void to_client(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message = decode(bytes);
    remote_deliver(ctx, from, &message);
}

static void start_site(struct site *site, uint32_t number)
{
    struct store_options store = {
        .path = "/v", .node = number, .identity = &cell.identity, .limits = store_limits_default()};
    struct store_error error = {""};
    struct rm_place places[SITES_MAX];
    store.limits.segment_bytes = 1U << 22;
    site->disk = sim_disk_new();
    site->env = sim_env_add(cell.sim, site->disk);
    assert_int_equal(site->env->ops->dir_make(site->env, store.path), OK);
    assert_int_equal(store_format(site->env, &store, &error), OK);
    assert_int_equal(store_open(site->env, &store, &site->store, &error), OK);
    site->repair_rate.bytes_per_s = cell.contract.repair_rate;
    const struct rm_options options = {
        .repair_rate = &site->repair_rate,
        .env = site->env,
        .net = sim_net(site->env, number),
        .registry = sim_registry_open(cell.registry, site->env, number),
        .identity = &cell.identity,
        .contract = &cell.contract,
        .guard = lone_guard_attach(&site->guard, site->store),
    };
    assert_int_equal(rm_new(&options, site->store, &site->manager), OK);
    options.net->ops->listen(options.net, to_site, site);
    for (uint32_t i = 0; i < cell.contract.replicas; i++)
        places[i] = (struct rm_place){.node = i + 1, .votes = 1};
    rm_assigned(site->manager, places, cell.contract.replicas);
}

static void succeeds(void *ctx, enum err err)
{
    (void)ctx;
    assert_int_equal(err, OK);
}

void sites_begin(const char *const *words, uint64_t seed)
{
    struct contract_fault fault;
    cell = (struct cell){.identity = {.uuid = {1}, .salt = seed, .created = 1}};
    assert_int_equal(
        contract_compose_for(PRESET_EDGE, bytes_from(""), words, &cell.contract, &fault), OK);
    assert_in_range(cell.contract.replicas, 1, SITES_MAX);
    cell.sim = sim_new(seed, NULL);
    cell.registry = sim_registry_new(cell.sim, &(struct sim_registry_options){0});
    arena_init(&cell.arena);
    for (uint32_t i = 0; i < cell.contract.replicas; i++)
        start_site(&cell.sites[i], i + 1);
    rm_found(cell.sites[0].manager, succeeds, NULL);
}

void sites_end(void)
{
    for (uint32_t i = 0; i < cell.client_count; i++)
        remote_abandon(cell.clients[i]);
    for (uint32_t i = 0; i < cell.contract.replicas; i++) {
        sim_stop(cell.sites[i].env);
        rm_abandon(cell.sites[i].manager);
        store_abandon(cell.sites[i].store);
    }
    sim_registry_free(cell.registry);
    sim_free(cell.sim);
    for (uint32_t i = 0; i < cell.contract.replicas; i++)
        sim_disk_free(cell.sites[i].disk);
    arena_free(&cell.arena);
}

struct remote *sites_client(const struct remote_options *base)
{
    struct remote_options options = volume_options(&cell.contract, CLIENT_FILES, base).client;
    assert_true(cell.client_count < CLIENTS_MAX);
    struct remote **client = &cell.clients[cell.client_count++];
    options.env = cell.client_count == 1 ? sim_env(cell.sim) : sim_env_add(cell.sim, NULL);
    options.net = sim_net(options.env, cell.contract.replicas + cell.client_count);
    options.near = base->nodes[0];
    memcpy(options.volume, cell.identity.uuid, sizeof options.volume);
    assert_int_equal(remote_new(&options, client), OK);
    options.net->ops->listen(options.net, to_client, *client);
    remote_begin(*client, options.patience_ns, succeeds, NULL);
    return *client;
}

void rounds(uint32_t count)
{
    sim_advance(cell.sim, count * contract_timing(&cell.contract).heartbeat);
}

void sites_serve(void)
{
    for (uint32_t i = 0; i < cell.contract.replicas; i++) {
        struct rm_status status;
        rm_status(cell.sites[i].manager, &status);
        assert_true(status.serves);
    }
}

bool site_has(uint32_t node, uint64_t ino)
{
    const struct object_key key = {.kind = OBJECT_INODE, .ino = ino};
    struct object_version version;
    assert_int_equal(store_get(cell.sites[node - 1].store, key, STAMP_MAX, &version), OK);
    return version.present;
}

static void answered(struct request *request)
{
    *(bool *)request->ctx = true;
}

struct site_answer sites_ask(struct remote *client, struct fs_op op)
{
    struct executor *executor = remote_executor(client);
    struct request request = {0};
    bool done = false;
    request_begin(&request);
    request.op = op;
    request.op.cred.checked = true;
    request.done = answered;
    request.ctx = &done;
    const bool at_once = executor->ops->execute(executor, &request);
    while (!at_once && !done)
        assert_true(sim_step(cell.sim));
    const struct site_answer answer = {request.err, request.result.attr.ino, request.keep_ns,
                                       at_once};
    request_end(&request);
    request_free(&request);
    return answer;
}

struct site_answer sites_create(struct remote *client, const char *name)
{
    const struct site_answer answer = sites_ask(client, (struct fs_op){.code = FS_MKNOD,
                                                                       .ino = FS_ROOT_INO,
                                                                       .name = bytes_from(name),
                                                                       .mode = FS_REG | 0644});
    assert_int_equal(answer.err, OK);
    return answer;
}
