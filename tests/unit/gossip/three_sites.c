/* SPDX-License-Identifier: MIT
 *
 * three_sites.c: see three_sites.h.
 */
#include "three_sites.h"

struct cell cell;
struct site *const a = &cell.sites[0], *const b = &cell.sites[1], *const c = &cell.sites[2];

/* --- sites --- */

static struct message decode(struct bytes bytes)
{
    struct message message;
    arena_reset(&cell.arena);
    assert_int_equal(wire_decode(bytes, &cell.arena, &message), OK);
    return message;
}

static void to_site(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message = decode(bytes);
    rm_deliver(((struct site *)ctx)->manager, from, &message);
}

static void to_client(void *ctx, uint32_t from, struct bytes bytes)
{
    struct message message = decode(bytes);
    remote_deliver(((struct site *)ctx)->client, from, &message);
}

static void succeeds(void *ctx, enum err err)
{
    (void)ctx;
    assert_int_equal(err, OK);
}

static void fails(void *ctx, enum err err)
{
    assert_int_equal(err, ERR_LOG_GONE);
    ((struct site *)ctx)->failed = true;
}

static void say(void *ctx, const char *line)
{
    if (getenv("VERBOSE"))
        print_message("node %u: %s\n", ((struct site *)ctx)->node, line);
}

void start(struct site *site)
{
    struct store_options store = {.path = "/v",
                                  .node = site->node,
                                  .identity = &cell.identity,
                                  .limits = store_limits_default()};
    struct store_error error = {""};
    struct rm_place places[SITES];
    bool fresh = !site->disk;
    store.limits.segment_bytes = 4 * MIB;
    site->disk = fresh ? sim_disk_new() : site->disk;
    site->env = sim_env_add(cell.sim, site->disk);
    site->failed = false;
    if (fresh) {
        assert_int_equal(site->env->ops->dir_make(site->env, store.path), OK);
        assert_int_equal(site->env->ops->dir_sync(site->env, "/"), OK);
        assert_int_equal(store_format(site->env, &store, &error), OK);
    }
    if (store_open(site->env, &store, &site->store, &error) != OK)
        fail_msg("%s", error.text);
    store_set_most(site->store, cell.size);
    const struct rm_options options = {.env = site->env,
                                       .net = sim_net(site->env, site->node),
                                       .registry =
                                           sim_registry_open(cell.registry, site->env, site->node),
                                       .identity = &cell.identity,
                                       .contract = &cell.contract,
                                       .guard = lone_guard_attach(&site->guard, site->store),
                                       .say = say,
                                       .failed = fails,
                                       .ctx = site};
    assert_int_equal(rm_new(&options, site->store, &site->manager), OK);
    options.net->ops->listen(options.net, to_site, site);
    for (uint32_t i = 0; i < SITES; i++)
        places[i] = (struct rm_place){.node = i + 1, .votes = 1};
    rm_assigned(site->manager, places, SITES);
}

void kill_site(struct site *site)
{
    sim_stop(site->env);
    rm_abandon(site->manager);
    store_abandon(site->store);
}

void start_client(struct site *site)
{
    struct remote_options options = volume_options(&cell.contract, CLIENT_FILES, NULL).client;
    site->client_env = options.env = sim_env_add(cell.sim, NULL);
    options.net = sim_net(options.env, SITES + site->node);
    options.nodes = &site->node;
    options.node_count = 1;
    options.near = site->node;
    memcpy(options.volume, cell.identity.uuid, sizeof options.volume);
    assert_int_equal(remote_new(&options, &site->client), OK);
    options.net->ops->listen(options.net, to_client, site);
    remote_begin(site->client, options.patience_ns, succeeds, NULL);
}

void kill_client(struct site *site)
{
    sim_stop(site->client_env);
    remote_abandon(site->client);
}

void restore(struct site *site, struct sim_disk *copy)
{
    kill_client(site);
    kill_site(site);
    sim_disk_free(site->disk);
    site->disk = copy;
    start(site);
    start_client(site);
    rounds(SOON);
}

/* A node starts its replica again when that has ended. */
void rounds(uint32_t count)
{
    for (uint32_t i = 0; i < count * SITES; i++) {
        struct site *site = &cell.sites[i % SITES];
        sim_advance(cell.sim, contract_timing(&cell.contract).heartbeat / SITES);
        rm_check(site->manager);
        if (site->failed) {
            kill_site(site);
            start(site);
        }
    }
}

void isolate(const struct site *site, bool cut)
{
    for (uint32_t node = 1; node <= SITES; node++) {
        sim_net_cut(cell.sim, site->node, node, cut && node != site->node);
        sim_net_cut(cell.sim, node, site->node, cut && node != site->node);
    }
}

static void begin_with(enum contract_preset preset, const char *text, uint64_t size)
{
    const char *const words[] = {"replicas=3", NULL};
    struct contract_fault fault;
    memset(&cell, 0, sizeof cell);
    cell.identity = (struct store_identity){.uuid = {1}, .salt = 1, .created = 1};
    cell.size = size;
    assert_int_equal(contract_compose_for(preset, bytes_from(text), words, &cell.contract, &fault),
                     OK);
    cell.sim = sim_new(1, NULL);
    cell.registry = sim_registry_new(cell.sim, &(struct sim_registry_options){0});
    arena_init(&cell.arena);
    request_begin(&cell.request);
    for (uint32_t i = 0; i < SITES; i++) {
        cell.sites[i].node = i + 1;
        start(&cell.sites[i]);
        for (uint32_t node = 1; node <= SITES; node++)
            sim_net_cut(cell.sim, SITES + i + 1, node, node != i + 1);
    }
    rm_found(a->manager, succeeds, NULL);
    rounds(SOON);
    for (uint32_t i = 0; i < SITES; i++)
        start_client(&cell.sites[i]);
    rounds(SOON);
}

void begin(enum contract_preset preset, uint64_t size)
{
    begin_with(preset, "", size);
}

void begin_optimistic(void)
{
    begin_with(PRESET_STRONG, "replicate = available-optimistic\n", 0);
}

void end(void)
{
    request_end(&cell.request);
    request_free(&cell.request);
    for (uint32_t i = 0; i < SITES; i++) {
        kill_client(&cell.sites[i]);
        kill_site(&cell.sites[i]);
    }
    sim_registry_free(cell.registry);
    sim_free(cell.sim);
    for (uint32_t i = 0; i < SITES; i++)
        sim_disk_free(cell.sites[i].disk);
    arena_free(&cell.arena);
}

/* --- files --- */

static void answered(struct request *request)
{
    (void)request;
    cell.answered = true;
}

enum err ask(struct site *site, struct fs_op op)
{
    struct executor *executor = remote_executor(site->client);
    request_end(&cell.request);
    request_begin(&cell.request);
    cell.request.op = op;
    cell.request.op.cred.checked = true;
    cell.request.into = cell.data;
    cell.request.done = answered;
    cell.answered = executor->ops->execute(executor, &cell.request);
    for (uint32_t i = 0; !cell.answered; i++) {
        assert_true(i < LONG);
        rounds(1);
    }
    return cell.request.err;
}

enum err by_name(struct site *site, enum fs_code code, uint64_t dir, const char *name)
{
    uint32_t mode = code == FS_MKNOD ? FS_REG | 0644 : code == FS_MKDIR ? 0755 : 0;
    return ask(site,
               (struct fs_op){.code = code, .ino = dir, .name = bytes_from(name), .mode = mode});
}

uint64_t must(struct site *site, enum fs_code code, uint64_t dir, const char *name)
{
    assert_int_equal(by_name(site, code, dir, name), OK);
    return cell.request.result.attr.ino;
}

/* Overwrites the beginning of the file. */
enum err take_reachable(struct site *site, const char *name)
{
    return ask(site, (struct fs_op){.code = FS_MKDIR,
                                    .ino = FS_SNAPSHOTS_INO,
                                    .name = bytes_from(name),
                                    .flags = FS_SNAPSHOT_SKIPS_SITES});
}

uint64_t put(struct site *site, const char *name, const char *text)
{
    if (by_name(site, FS_LOOKUP, FS_ROOT_INO, name) != OK)
        must(site, FS_MKNOD, FS_ROOT_INO, name);
    uint64_t ino = cell.request.result.attr.ino;
    assert_int_equal(
        ask(site, (struct fs_op){.code = FS_WRITE, .ino = ino, .value = bytes_from(text)}), OK);
    return ino;
}

static int by_text(const void *x, const void *y)
{
    return strcmp(x, y);
}

/* "name=contents" of each file in the directory, sorted; `*` stands for a conflict copy's
 * suffix. `txn`: the state, or 0. */
const char *files_in(struct site *site, uint64_t dir, uint64_t txn)
{
    static char text[TEXT_MAX];
    char lines[32][64];
    uint64_t inos[32];
    uint32_t count = 0;
    struct fs_op op = {.code = FS_READDIR, .ino = dir, .length = 32, .txn = txn};
    assert_int_equal(ask(site, op), OK);
    for (uint32_t i = 0; i < cell.request.result.entry_count; i++) {
        const struct fs_entry *entry = &cell.request.result.entries[i];
        const uint8_t *dot = memchr(entry->name.data, '.', entry->name.len);
        int len = (int)(dot ? (size_t)(dot - entry->name.data) : entry->name.len);
        snprintf(lines[count], sizeof *lines, "%.*s%s=", len, entry->name.data, dot ? "*" : "");
        inos[count] = entry->attr.ino;
        count += entry->cookie > 2;
    }
    for (uint32_t i = 0; i < count; i++) {
        op = (struct fs_op){.code = FS_READ, .ino = inos[i], .length = 16, .txn = txn};
        assert_int_equal(ask(site, op), OK);
        strncat(lines[i], (const char *)cell.data, cell.request.result.length);
    }
    qsort(lines, count, sizeof *lines, by_text);
    text[0] = 0;
    for (size_t i = 0, at = 0; i < count; i++)
        at += (size_t)snprintf(text + at, sizeof text - at, "%s%s", i ? " " : "", lines[i]);
    return text;
}

const char *files(struct site *site, uint64_t txn)
{
    return files_in(site, FS_ROOT_INO, txn);
}

void all_have(const char *expected, uint64_t txn)
{
    for (uint32_t i = 0; i < SITES; i++)
        assert_string_equal(files(&cell.sites[i], txn), expected);
}

uint64_t unsent(const struct site *site)
{
    struct rm_status status;
    rm_status(site->manager, &status);
    return status.unsent;
}
