/* SPDX-License-Identifier: MIT
 *
 * journey.c: see journey.h: nodes and machines, how they start, and how they end.
 */
#include "journey.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/fs/dir.h"
#include "core/replica/offline/previous.h"
#include "core/replica/reconcile/take.h"
#include "core/store/elsewhere.h"
#include "core/store/replicate.h"

#define PATH          "/volume"
#define MACHINE_FIRST 40u     /* in the simulated network */
#define FAR           100000u /* is added where nodes see it */
#define WAIT_NS       (300 * SECOND)

bool journey_parts;

void journey_say(struct journey *j, const char *format, ...)
{
    va_list arguments;
    if (!j->talks)
        return;
    va_start(arguments, format);
    fprintf(stderr, "%9.3f  ", (double)sim_now(j->sim) / 1e9);
    vfprintf(stderr, format, arguments);
    fputc('\n', stderr);
    va_end(arguments);
}

/* --- the network, as nodes see it --- */

static enum err far_send(struct net *net, uint32_t to, const struct env_iov *pieces, int count)
{
    struct far_net *far = (struct far_net *)(void *)net;
    return far->inner->ops->send(far->inner, to >= FAR ? to - FAR : to, pieces, count);
}

static void far_hear(void *ctx, uint32_t from, struct bytes message)
{
    struct far_net *far = ctx;
    far->deliver(far->ctx, from >= MACHINE_FIRST ? from + FAR : from, message);
}

static void far_listen(struct net *net,
                       void (*deliver)(void *ctx, uint32_t from, struct bytes message), void *ctx)
{
    struct far_net *far = (struct far_net *)(void *)net;
    far->deliver = deliver;
    far->ctx = ctx;
    far->inner->ops->listen(far->inner, far_hear, far);
}

static struct net_flow far_flow(struct net *net, uint32_t peer)
{
    return net_flow_of(((struct far_net *)(void *)net)->inner, peer >= FAR ? peer - FAR : peer);
}

static const struct net_ops far_ops = {.send = far_send, .listen = far_listen, .flow = far_flow};

/* --- nodes --- */

static struct store_options options_of(const struct journey *j, uint32_t node)
{
    struct store_options options = {.path = PATH, .node = node, .identity = &j->identity};
    options.limits = store_limits_default();
    options.limits.segment_bytes = 1u << 20;
    options.limits.overlay_bytes = 256u << 10;
    options.limits.replay_bytes = 2u << 20;
    options.limits.spare_segments = 2;
    return options;
}

static struct store *open_store(struct env *env, const struct store_options *options, bool *made)
{
    struct store *store = NULL;
    struct store_error error = {""};
    if (!*made) {
        assert_int_equal(env->ops->dir_make(env, PATH), OK);
        assert_int_equal(env->ops->dir_sync(env, "/"), OK);
        assert_int_equal(store_format(env, options, &error), OK);
        *made = true;
    }
    enum err err = store_open(env, options, &store, &error);
    if (err == ERR_NOSPC || err == ERR_AGAIN)
        return NULL;
    if (err != OK)
        fail_msg("%s: %s", err_name(err), error.text);
    return store;
}

static void node_deliver(void *ctx, uint32_t from, struct bytes bytes)
{
    struct node *node = ctx;
    struct message message;
    arena_reset(&node->arena);
    assert_int_equal(wire_decode(bytes, &node->arena, &message), OK);
    if (message.kind == MESSAGE_REQUEST)
        message.request.op.cred.checked = true;
    rm_deliver(node->manager, from, &message);
}

static void node_says(void *ctx, const char *line)
{
    const struct node *node = ctx;
    journey_say(node->j, "node %u: %s", node->number, line);
}

void replica_on(struct node *node)
{
    struct journey *j = node->j;
    if (node->env)
        return;
    node->env = sim_env_add(j->sim, node->disk);
    const struct store_options options = options_of(j, node->number);
    node->store = open_store(node->env, &options, &node->formatted);
    assert_non_null(node->store);
    node->net = (struct far_net){.net = {&far_ops, node->number},
                                 .inner = sim_net(node->env, node->number)};
    const struct rm_options manager = {.env = node->env,
                                       .net = &node->net.net,
                                       .registry =
                                           sim_registry_open(j->registry, node->env, node->number),
                                       .identity = &j->identity,
                                       .contract = &j->contract,
                                       .guard = lone_guard_attach(&node->guard, node->store),
                                       .say = node_says,
                                       .ctx = node};
    assert_int_equal(rm_new(&manager, node->store, &node->manager), OK);
    node->net.net.ops->listen(&node->net.net, node_deliver, node);
    journey_say(j, "node %u is up", node->number);
}

void replica_off(struct node *node, bool power)
{
    if (!node->env)
        return;
    journey_say(node->j, "node %u: %s", node->number, power ? "no power" : "is killed");
    if (power)
        sim_crash(node->env);
    sim_stop(node->env);
    rm_abandon(node->manager);
    store_abandon(node->store);
    node->env = NULL;
}

/* --- machines --- */

static void hear(void *ctx, uint32_t from, struct bytes bytes)
{
    struct machine *m = ctx;
    struct message message;
    struct remote_status status;
    arena_reset(&m->arena);
    assert_int_equal(wire_decode(bytes, &m->arena, &message), OK);
    if (m->travels && !m->deaf && !(m->misses_records && message.kind == MESSAGE_RECORD))
        follower_deliver(m->follower, from, &message);
    if (!m->misses_terms || (message.kind != MESSAGE_OPENED && message.kind != MESSAGE_RENEWED))
        remote_deliver(m->remote, from, &message);
    remote_status(m->remote, &status);
    if (m->travels)
        follower_view(m->follower, &status.view);
}

const char *state_name(enum apart_state state)
{
    static const char *const names[] = {"together", "alone", "returning", "joining"};
    return names[state];
}

static void turned(void *ctx, enum apart_state state)
{
    struct machine *m = ctx;
    journey_say(m->j, "machine %u: %s", m->number, state_name(state));
}

static void failed(void *ctx, enum err err)
{
    struct machine *m = ctx;
    journey_say(m->j, "machine %u: %s", m->number, err_name(err));
    m->failed = true;
}

static struct bytes sent(void *ctx, uint64_t session, uint32_t slot, uint64_t serial)
{
    struct machine *m = ctx;
    bool forgot = ++m->spared % 16 == 0 && m->j->forgets;
    return forgot ? (struct bytes){0} : remote_sent(m->remote, session, slot, serial);
}

static void machine_says(void *ctx, const char *line)
{
    struct machine *m = ctx;
    m->compared += strstr(line, "comparing this replica") != NULL;
    journey_say(m->j, "machine %u: %s", m->number, line);
}

static void take_along(struct machine *m)
{
    const struct follower_part part = {.roots = m->roots, .count = PROGRAMS + 1};
    m->roots[PROGRAMS] = m->j->log;
    for (uint32_t i = 0; i < PROGRAMS; i++)
        m->roots[i] = m->programs[i].dir;
    m->follower =
        follower_new(&(struct follower_options){.env = m->env,
                                                .net = m->net,
                                                .store = m->store,
                                                .part = m->j->parts ? &part : NULL,
                                                .timing = contract_timing(&m->j->contract),
                                                .sent = sent,
                                                .say = machine_says,
                                                .failed = failed,
                                                .ctx = m});
    m->apart = apart_new(&(struct apart_options){.env = m->env,
                                                 .remote = m->remote,
                                                 .follower = m->follower,
                                                 .store = m->store,
                                                 .name = m->number & 1 ? "alpha" : "beta",
                                                 .patience_ns = 2 * m->j->contract.failover_ns,
                                                 .turned = turned,
                                                 .failed = failed,
                                                 .ctx = m});
}

static uint32_t holds(void *ctx, uint64_t *inos, uint32_t count)
{
    const struct machine *m = ctx;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++)
        if (inos[i] == m->open)
            inos[kept++] = inos[i];
    return kept;
}

void machine_turn_on(struct machine *m)
{
    static const uint32_t nodes[NODES] = {1, 2, 3};
    if (m->env)
        return;
    m->env = sim_env_add(m->j->sim, m->disk);
    if (m->travels) {
        struct store_options options = options_of(m->j, FOLLOWER_NODE);
        options.partial = m->j->parts || m->formatted;
        m->store = open_store(m->env, &options, &m->formatted);
        if (!m->store) { /* its disk is full */
            sim_stop(m->env);
            m->env = NULL;
            return;
        }
        (void)store_make_hoard(m->store); /* as a mount does */
    }
    m->net = sim_net(m->env, m->number);
    struct remote_options options = {.env = m->env,
                                     .net = m->net,
                                     .nodes = nodes,
                                     .node_count = NODES,
                                     .timing = contract_timing(&m->j->contract),
                                     .caches = true,
                                     .behind = m->j->behind && m->travels,
                                     .holds = holds,
                                     .ctx = m};
    memcpy(options.volume, m->j->identity.uuid, sizeof options.volume);
    assert_int_equal(remote_new(&options, &m->remote), OK);
    if (m->travels)
        take_along(m);
    m->net->ops->listen(m->net, hear, m);
    memset(m->seen, 0, sizeof m->seen);
    journey_say(m->j, "machine %u is on", m->number);
    programs_begin(m);
}

void machine_kill(struct machine *m, bool power)
{
    if (!m->env)
        return;
    journey_say(m->j, "machine %u %s", m->number, power ? "has no power" : "is killed");
    if (power)
        sim_crash(m->env);
    sim_stop(m->env);
    programs_stopped(m);
    if (m->travels) {
        apart_abandon(m->apart);
        follower_abandon(m->follower);
    }
    remote_abandon(m->remote);
    if (m->travels)
        store_abandon(m->store);
    m->env = NULL;
    m->failed = false;
}

void machine_cut(struct machine *m, bool cut)
{
    journey_say(m->j, "machine %u is %s", m->number, cut ? "cut off" : "in reach");
    for (uint32_t node = 1; node <= NODES; node++) {
        sim_net_cut(m->j->sim, node, m->number, cut);
        sim_net_cut(m->j->sim, m->number, node, cut);
    }
}

enum apart_state machine_state(const struct machine *m)
{
    struct apart_status status = {0};
    if (m->env && m->travels)
        apart_status(m->apart, &status);
    return status.state;
}

struct executor *machine_executor(const struct machine *m)
{
    return m->travels ? apart_executor(m->apart) : remote_executor(m->remote);
}

/* --- all of them --- */

void journey_wait(struct journey *j, bool (*wanted)(struct journey *j), const char *what)
{
    uint64_t end = sim_now(j->sim) + WAIT_NS;
    while (!wanted(j)) {
        if (sim_now(j->sim) > end)
            fail_msg("seed %llu: %s: not within five minutes", (unsigned long long)j->seed, what);
        sim_advance(j->sim, 50 * MS);
    }
}

static void count(struct request *request)
{
    ++*(uint32_t *)request->ctx;
}

static bool is_done(void *ctx)
{
    return *(uint32_t *)ctx > 0;
}

void machine_do(struct machine *m, struct request *request)
{
    struct executor *executor = machine_executor(m);
    uint32_t done = 0;
    request->done = count;
    request->ctx = &done;
    request->op.cred.checked = true;
    if (!executor->ops->execute(executor, request))
        assert_true(sim_run_until(m->j->sim, is_done, &done, WAIT_NS));
}

void journey_do(struct journey *j, struct request *request)
{
    machine_do(&j->machines[TRAVELLERS], request);
}

bool is_ready(const struct machine *m)
{
    struct apart_status status = {0};
    struct follower_status copy = {0};
    if (m->env)
        apart_status(m->apart, &status);
    if (m->env)
        follower_status(m->follower, &copy);
    return m->env && copy.filled && status.state == APART_TOGETHER && status.ready &&
           !follower_has_own(store_last_stamp(m->store));
}

bool all_together(struct journey *j)
{
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        if (!is_ready(&j->machines[i]))
            return false;
    return true;
}

static void found(void *ctx, enum err err)
{
    struct node *node = ctx;
    assert_int_equal(err, OK);
    node->founded = true;
}

static bool is_founded(struct journey *j)
{
    return j->nodes[0].founded;
}

bool all_members(struct journey *j)
{
    struct rm_status status;
    for (uint32_t i = 0; i < NODES; i++) {
        if (!j->nodes[i].env)
            return false;
        rm_status(j->nodes[i].manager, &status);
        if (!status.member || status.view.count != NODES)
            return false;
    }
    return true;
}

static uint64_t make(struct journey *j, enum fs_code code, const char *name)
{
    struct request request = {0};
    request_begin(&request);
    request.op =
        (struct fs_op){.code = code, .ino = FS_ROOT_INO, .mode = 0755, .name = bytes_from(name)};
    journey_do(j, &request);
    assert_int_equal(request.err, OK);
    uint64_t ino = request.result.attr.ino;
    request_end(&request);
    request_free(&request);
    return ino;
}

static void make_rooms(struct journey *j)
{
    j->log = make(j, FS_MKNOD, "log");
    for (uint32_t i = 0; i < WRITERS; i++) {
        char name[8];
        snprintf(name, sizeof name, "room%u", i);
        j->machines[i / PROGRAMS].programs[i % PROGRAMS].dir = make(j, FS_MKDIR, name);
    }
}

static void set_contract(struct journey *j)
{
    j->contract = contract_of(PRESET_STRONG);
    j->contract.cache = j->behind ? CACHE_WRITE_BACK : CACHE_INVALIDATE;
    j->contract.apart = true;
    j->contract.away_ns = DAY;
    memset(j->identity.uuid, 7, sizeof j->identity.uuid);
    j->identity.salt = j->seed;
    j->identity.created = 1;
}

void journey_begin(struct journey *j, uint64_t seed)
{
    bool talks = getenv("JOURNEY_TALKS") != NULL, parts = journey_parts || getenv("JOURNEY_PARTS");
    memset(j, 0, sizeof *j);
    j->seed = seed;
    j->talks = talks;
    j->parts = parts;
    j->behind = seed % 3 == 0 || getenv("JOURNEY_BEHIND");
    j->sim = sim_new(seed, NULL);
    j->registry = sim_registry_new(j->sim, &(struct sim_registry_options){0});
    chance_seed(&j->chance, seed);
    set_contract(j);
    for (uint32_t i = 0; i < NODES; i++) {
        j->nodes[i] = (struct node){.j = j, .number = i + 1, .disk = sim_disk_new()};
        arena_init(&j->nodes[i].arena);
        replica_on(&j->nodes[i]);
    }
    rm_found(j->nodes[0].manager, found, &j->nodes[0]);
    journey_wait(j, is_founded, "the volume is made");
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *m = &j->machines[i];
        *m = (struct machine){.j = j, .number = MACHINE_FIRST + i, .travels = i < TRAVELLERS};
        m->disk = m->travels ? sim_disk_new() : NULL;
        arena_init(&m->arena);
    }
    machine_turn_on(&j->machines[TRAVELLERS]);
    make_rooms(j);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        machine_turn_on(&j->machines[i]);
    journey_wait(j, all_members, "all nodes have a replica");
    journey_wait(j, all_together, "all machines have a copy");
    for (uint32_t i = 0; i < MACHINES; i++)
        programs_begin(&j->machines[i]);
}

void journey_end(struct journey *j)
{
    for (uint32_t i = 0; i < MACHINES; i++) {
        struct machine *m = &j->machines[i];
        machine_kill(m, false);
        arena_free(&m->arena);
    }
    for (uint32_t i = 0; i < NODES; i++) {
        replica_off(&j->nodes[i], false);
        arena_free(&j->nodes[i].arena);
    }
    sim_registry_free(j->registry);
    sim_free(j->sim);
    for (uint32_t i = 0; i < NODES; i++)
        sim_disk_free(j->nodes[i].disk);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        sim_disk_free(j->machines[i].disk);
}

/* --- are they alike? --- */

/* `contents`: of what objects hold; else of when they were changed. */
static uint64_t hash_of(struct store *store, bool contents)
{
    struct store_digest digest = {.walk = {.at = STAMP_MAX, .most = UINT32_MAX},
                                  .contents = contents,
                                  .to = {UINT8_MAX, UINT64_MAX, UINT64_MAX}};
    assert_int_equal(store_digest(store, &digest), OK);
    return digest.hash;
}

static bool keeps_previous(struct store *store)
{
    const struct fs_volume volume = {.salt = store_identity(store)->salt};
    const struct object_key key = snapshot_key(name_hash(&volume, bytes_from(PREVIOUS_NAME)));
    struct object_version version;
    return store_get(store, key, STAMP_MAX, &version) == OK && version.present;
}

static bool all_same(struct journey *j)
{
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        if (keeps_previous(j->machines[i].store)) /* spares the digests, which differ */
            return false;
    struct stamp last = store_last_stamp(j->nodes[0].store);
    uint64_t hash = hash_of(j->nodes[0].store, true);
    for (uint32_t i = 1; i < NODES; i++)
        if (stamp_compare(store_last_stamp(j->nodes[i].store), last) != 0 ||
            hash_of(j->nodes[i].store, true) != hash)
            return false;
    hash = hash_of(j->nodes[0].store, !j->parts);
    for (uint32_t i = 0; i < TRAVELLERS; i++)
        if (stamp_compare(store_last_stamp(j->machines[i].store), last) != 0 ||
            hash_of(j->machines[i].store, !j->parts) != hash)
            return false;
    return true;
}

void journey_compare(struct journey *j)
{
    journey_wait(j, all_members, "all nodes have a replica again");
    journey_wait(j, all_same, "all replicas and copies are the same");
}
