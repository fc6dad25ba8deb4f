/* SPDX-License-Identifier: MIT */
#include "world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "core/chunk/copy_quarantine.h"
#include "core/chunk/direct.h"
#include "core/chunk/origin.h"
#include "core/fs/check.h"
#include "sim/network.h"

#define SELF  300u
#define ENTRY "/quarantine/1/data"

/* --- the replica manager's part --- */

static uint64_t reign(void *ctx)
{
    return ((struct world *)ctx)->reign;
}

static bool yes(void *ctx)
{
    return ctx != NULL;
}

static bool no(void *ctx)
{
    return ctx == NULL;
}

static enum err commit(void *ctx, const struct write_set *writes)
{
    return replica_commit_exactly(((struct world *)ctx)->replica, writes);
}

static uint64_t new_id(void *ctx)
{
    return replica_take_time(((struct world *)ctx)->replica);
}

static struct stamp stable(void *ctx)
{
    const struct world *w = ctx;
    return w->stable.time ? w->stable : store_last_stamp(w->store);
}

static bool is_locked(void *ctx, uint64_t ino)
{
    (void)ino;
    return no(ctx);
}

static bool is_member(void *ctx, uint32_t node)
{
    (void)node;
    return no(ctx);
}

static void say(void *ctx, const char *line)
{
    (void)ctx;
    (void)line;
}

static const struct chunk_owner owner = {reign,     yes,       commit, new_id, stable,
                                         is_locked, is_member, no,     say};

static void list_servers(void *ctx, struct chunk_servers *out)
{
    const struct world *w = ctx;
    *out = (struct chunk_servers){.copies = w->copies,
                                  .least = w->least ? w->least : w->copies,
                                  .replace_ns = w->replace_ns,
                                  .holds = w->holds,
                                  .replica_away = w->replica_away,
                                  .returns = w->returns,
                                  .origin_keeps = w->origin_keeps,
                                  .cold = w->cold};
    for (uint32_t i = 0; i < w->count && !w->logs; i++) {
        out->nodes[out->count] = i + 1;
        out->racks[out->count] = w->servers[i].rack;
        out->count += !w->servers[i].leaves;
    }
}

static void keep_objects(void *ctx, const char *store, const struct chunk_name *names,
                         uint32_t count)
{
    assert_true(store[0] && names);
    ((struct world *)ctx)->kept_objects = count;
}

static void tick(struct env_timer *timer)
{
    struct world *w = OWNER(timer, struct world, tick);
    w->env->ops->timer_start(w->env, timer, FAILOVER / 32);
    chunk_keeper_tick(w->keeper);
}

static struct message decode(struct world *w, struct bytes bytes)
{
    struct message message;
    arena_reset(&w->arena);
    assert_int_equal(wire_decode(bytes, &w->arena, &message), OK);
    return message;
}

static void to_keeper(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message = decode(ctx, bytes);
    struct chunk_keeper *keeper = ((struct world *)ctx)->keeper;
    if (message.kind == MESSAGE_CHUNK_LOAN)
        chunk_keeper_asked(keeper, from, &message);
    else if (((struct world *)ctx)->moved && from > SERVERS)
        chunk_keeper_origin_answered(keeper, from - SERVERS, &message);
    else
        chunk_keeper_answered(keeper, from, &message);
}

/* --- servers --- */

static void to_server(void *ctx, uint32_t from, struct bytes bytes)
{
    struct server *s = ctx;
    struct message message = decode(s->world, bytes);
    if (!s->deaf)
        chunk_server_deliver(s->server, from, &message);
}

static enum err begin_entry(const struct copy_files *disk, char data[COPY_ROOT_MAX])
{
    (void)disk->env->ops->dir_make(disk->env, "/quarantine");
    (void)disk->env->ops->dir_make(disk->env, "/quarantine/1");
    (void)disk->env->ops->dir_make(disk->env, ENTRY);
    memcpy(data, ENTRY, sizeof ENTRY);
    return OK;
}

static const struct copy_quarantine_ops quarantine = {.begin = begin_entry};

static void start_server(struct world *w, uint32_t i)
{
    struct server *s = &w->servers[i];
    s->world = w;
    s->env = sim_env_add(w->sim, s->disk);
    struct net *net = sim_net(s->env, i + 1);
    s->server = chunk_server_new(s->env, net, "/");
    chunk_server_set_quarantine(s->server, &quarantine);
    chunk_server_read_home_on_loop(s->server);
    net->ops->listen(net, to_server, s);
}

struct server *world_add_server(struct world *w, uint64_t bytes)
{
    assert_true(w->count < SERVERS_MOST);
    w->servers[w->count].disk = sim_disk_new();
    sim_disk_capacity(w->servers[w->count].disk, bytes);
    start_server(w, w->count);
    return &w->servers[w->count++];
}

void world_restart(struct server *server)
{
    sim_stop(server->env);
    chunk_server_free(server->server);
    start_server(server->world, (uint32_t)(server - server->world->servers));
}

void world_crash_servers(struct world *w, uint64_t seed)
{
    for (uint32_t i = 0; i < w->count; i++) {
        sim_stop(w->servers[i].env);
        chunk_server_free(w->servers[i].server);
        sim_disk_crash(w->servers[i].disk, seed + i);
        start_server(w, i);
    }
}

static enum err to_origin(void *ctx, uint32_t to, const struct env_iov *pieces, int count)
{
    struct net *net = ((struct world *)ctx)->net;
    return net->ops->send(net, to + SERVERS, pieces, count);
}

void world_move(struct world *w)
{
    struct write mark = {.action = WRITE_PUT,
                         .key = chunk_arrival_key((const uint8_t[16]){0}),
                         .value = bytes_from("")};
    for (struct server *here = w->servers; here < w->servers + SERVERS; here++) {
        struct server *there = &w->servers[w->count];
        sim_stop(here->env);
        chunk_server_free(here->server);
        *there = (struct server){.disk = here->disk, .leaves = true};
        here->disk = sim_disk_new();
        start_server(w, w->count - SERVERS);
        start_server(w, w->count++);
    }
    assert_int_equal(commit(w, &(struct write_set){.items = &mark, .count = 1}), OK);
    w->moved = w->origin_keeps = true;
    w->reign++;
    chunk_keeper_tick(w->keeper);
}

/* --- the world --- */

void world_new(struct world *w)
{
    world_new_timed(w, 0, INVENTORY_NS);
}

void world_new_timed(struct world *w, uint64_t marker_ns, uint64_t inventory_ns)
{
    struct store_options options = {.path = "/volume", .node = SELF};
    *w = (struct world){
        .disk = sim_disk_new(), .copies = COPIES, .reign = 1, .tick = {.fire = tick}};
    options.limits = store_limits_default();
    options.limits.segment_bytes = 4u << 20;
    w->sim = sim_new(1, w->disk);
    w->env = sim_env(w->sim);
    arena_init(&w->arena);
    assert_int_equal(w->env->ops->dir_make(w->env, options.path), OK);
    assert_int_equal(store_format(w->env, &options, NULL), OK);
    assert_int_equal(store_open(w->env, &options, &w->store, NULL), OK);
    assert_int_equal(replica_new(w->env, w->store, SELF, 0, 0, &w->replica), OK);
    while (w->count < SERVERS)
        world_add_server(w, 0);
    struct net *net = w->net = sim_net(w->env, SELF);
    struct chunk_limits limits = {.chunk_pages = 64,
                                  .append_pages = 24,
                                  .first_block = 1,
                                  .backlog_bytes = 1u << 20,
                                  .rest_ns = FAILOVER / 4,
                                  .marker_ns = marker_ns,
                                  .inventory_ns = inventory_ns,
                                  .scrub_ns = 200 * FAILOVER,
                                  .scrub_slices = 4,
                                  .direct_bytes = 2 * PAGE_BYTES};
    w->keeper = chunk_keeper_new(
        &(struct chunk_keeper_options){w->env,
                                       net,
                                       w->store,
                                       FAILOVER,
                                       {list_servers,
                                        w,
                                        limits,
                                        sim_buckets_init(&w->buckets, &w->s3, w->env),
                                        keep_objects,
                                        {0},
                                        to_origin},
                                       &w->repair_rate,
                                       &owner,
                                       w});
    replica_set_chunks(w->replica, w->keeper);
    net->ops->listen(net, to_keeper, w);
    tick(&w->tick);
}

void world_free(struct world *w)
{
    sim_stop(w->env);
    w->env->ops->timer_stop(w->env, &w->tick);
    chunk_keeper_free(w->keeper);
    request_abandon(&w->request);
    replica_abandon(w->replica);
    store_abandon(w->store);
    for (uint32_t i = 0; i < w->count; i++) {
        sim_stop(w->servers[i].env);
        chunk_server_free(w->servers[i].server);
    }
    sim_free(w->sim);
    sim_s3_free(&w->s3);
    for (uint32_t i = 0; i < w->count; i++)
        sim_disk_free(w->servers[i].disk);
    sim_disk_free(w->disk);
    arena_free(&w->arena);
}

void world_settle(struct world *w)
{
    sim_advance(w->sim, 8 * FAILOVER);
}

/* --- operations --- */

static void done(struct request *request)
{
    *(bool *)request->ctx = true;
}

static bool is_true(void *ctx)
{
    return *(bool *)ctx;
}

enum err world_do(struct world *w, struct fs_op op, uint8_t *into)
{
    struct request *request = &w->request;
    bool over = false;
    if (request->ready)
        request_end(request);
    request_begin(request);
    request->op = op;
    request->op.cred.checked = true;
    request->into = into;
    request->direct = w->direct;
    request->done = done;
    request->ctx = &over;
    if (op.txn)
        assert_int_equal(replica_look_back(w->replica, request), OK);
    if (!replica_execute(w->replica, request))
        assert_true(sim_run_until(w->sim, is_true, &over, 2500 * FAILOVER)); /* D3 of reader.h */
    request->ctx = NULL;
    return request->err;
}

uint64_t world_file(struct world *w, const char *name)
{
    struct fs_op op = {.code = FS_MKNOD,
                       .ino = FS_ROOT_INO,
                       .name = bytes_from(name),
                       .mode = 0100644,
                       .new_ino = replica_new_ino(w->replica)};
    assert_int_equal(world_do(w, op, NULL), OK);
    return op.new_ino;
}

void world_write(struct world *w, uint64_t ino, uint64_t offset, struct bytes bytes)
{
    struct fs_op op = {.code = FS_WRITE, .ino = ino, .offset = offset, .value = bytes};
    assert_int_equal(world_do(w, op, NULL), OK);
}

void world_truncate(struct world *w, uint64_t ino, uint64_t size)
{
    struct fs_op op = {.code = FS_SETATTR, .ino = ino, .set = FS_SET_SIZE, .attr = {.size = size}};
    assert_int_equal(world_do(w, op, NULL), OK);
}

/* --- looking --- */

static void problem(void *ctx, const char *sentence)
{
    (void)ctx;
    fail_msg("%s", sentence);
}

static void check_one(void *ctx, const struct object_key *key, const struct object_version *version)
{
    fs_check_object(ctx, key, version);
}

uint64_t world_check(struct world *w)
{
    struct fs_check check;
    fs_check_begin(&check, replica_volume(w->replica), problem, NULL);
    assert_int_equal(store_each(w->store, check_one, &check), OK);
    fs_check_end(&check);
    return check.blocks;
}

static bool count_copy(void *ctx, const char *path, uint64_t size)
{
    uint64_t *sums = ctx;
    if (strstr(path, "quarantine/"))
        return true;
    sums[0]++;
    sums[1] += size;
    return true;
}

uint32_t world_copies(const struct world *w, uint64_t *bytes)
{
    uint64_t sums[2] = {0, 0};
    for (uint32_t i = 0; i < w->count; i++)
        sim_disk_list(w->servers[i].disk, count_copy, sums);
    if (bytes)
        *bytes = sums[1];
    return (uint32_t)sums[0];
}

static bool count_quarantined(void *ctx, const char *path, uint64_t size)
{
    (void)size;
    *(uint32_t *)ctx += strstr(path, "quarantine/") != NULL;
    return true;
}

uint32_t world_quarantined(const struct world *w)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < w->count; i++)
        sim_disk_list(w->servers[i].disk, count_quarantined, &count);
    return count;
}

static bool note_chunk(void *ctx, const struct extent *extent, struct stamp stamp)
{
    (void)stamp;
    *(uint64_t *)ctx = extent->chunk;
    return false;
}

struct chunk_record world_chunk(struct world *w, uint64_t ino, uint64_t page)
{
    struct extent_range range = {ino, page, page, STAMP_MAX};
    struct chunk_record record;
    uint64_t chunk = 0;
    assert_int_equal(extents_scan(w->store, &range, note_chunk, &chunk), OK);
    assert_int_equal(chunk_record_get(w->store, chunk, &record), OK);
    return record;
}

struct copy_files world_files(struct world *w, uint32_t node)
{
    struct copy_files files = {.env = w->servers[node - 1].env, .disk = "/"};
    memcpy(files.volume, store_identity(w->store)->uuid, sizeof files.volume);
    return files;
}
