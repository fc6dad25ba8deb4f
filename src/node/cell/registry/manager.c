/* SPDX-License-Identifier: MIT
 *
 * manager.c: see manager.h for the law. etcd's membership is in members.c.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/cell/edit.h"
#include "io/uv/env_uv.h"
#include "node/cell/ports.h"
#include "node/cell/registry/manager_private.h"
#include "node/cell/registry/moved.h"

#define READY_MS   20000u  /* for an etcd that was just started */
#define SLOW_MS    120000u /* while it keeps running: it may be short of processor time */
#define READY_STEP (100 * CELL_MS)
#define SPACE_NS   (5000 * CELL_MS)  /* between two looks for the space alarm */
#define RECLAIM_NS (30000 * CELL_MS) /* after one was found: defragmentation blocks a member */

/* etcd allocates two logs of 64 MB at its start, and one more before it deletes the oldest. */
#define RESERVE_ETCD  (UINT64_C(192) << 20)
#define RESERVE_OTHER (UINT64_C(16) << 20) /* the embedded registry, and the saved copy */

/* --- ports --- */

/* The two behind the node's own, so that a firewall can be told; others when they are taken (0:
 * there are none, which etcd says). */
void member_ports(struct cell_file *file)
{
    const char *colon = strrchr(file->listen, ':');
    unsigned long own = colon ? strtoul(colon + 1, NULL, 10) : 0;
    if (file->client_port && file->peer_port)
        return;
    bool near = own > 0 && own + 2 <= 65535 && port_free((uint16_t)(own + 1)) &&
                port_free((uint16_t)(own + 2));
    uint16_t others = near ? 0 : ports_choose(2);
    file->client_port = near ? (uint16_t)(own + 1) : others;
    file->peer_port = near ? (uint16_t)(own + 2) : (uint16_t)(others + (others > 0));
}

/* --- the child --- */

static void child_changed(void *ctx, bool up, const char *why)
{
    struct cell *cell = ctx;
    members_note_process(&cell->registry_manager->controller, up, cell_now(cell));
    if (!up)
        journal_error("etcd exited (%s); restarting it", why);
}

enum err member_start(struct cell *cell, const char *cluster, struct store_error *error)
{
    struct registry_manager *manager = cell->registry_manager;
    char dir[HOME_PATH_MAX + 16], name[32], host[RECORD_ADDR_MAX];
    snprintf(dir, sizeof dir, "%s/registry", cell->home.path);
    snprintf(name, sizeof name, "node-%u", cell->file.node);
    cell_address_url_host(cell->file.listen, host);
    mkdir(dir, 0700);
    revoked_list_begin(manager);
    struct etcd_child_options options = {.loop = &cell->loop,
                                         .dir = dir,
                                         .tls = cell->tls,
                                         .name = name,
                                         .host = host,
                                         .client_port = cell->file.client_port,
                                         .peer_port = cell->file.peer_port,
                                         .cluster = cluster,
                                         .join = cluster != NULL,
                                         .cluster_version = manager->cluster_version,
                                         .changed = child_changed,
                                         .ctx = cell};
    moved_prepare(manager->moved, &options);
    return etcd_child_start(&options, &manager->child, error);
}

/* --- the etcd client --- */

static void join_urls(const struct cell_file *file, char *out, size_t size)
{
    size_t used = 0;
    out[0] = '\0';
    for (uint32_t i = 0; i < file->url_count && used < size; i++)
        used += (size_t)snprintf(out + used, size - used, "%s%s", i ? "," : "", file->urls[i]);
}

enum err registry_client_open(uv_loop_t *loop, const char *home, const struct cell_file *file,
                              struct registry **out, struct store_error *error)
{
    char urls[CELL_URLS_MAX * CELL_URL_MAX], dir[HOME_PATH_MAX + 32], uuid[33], prefix[48];
    bool external = file->registry == CELL_REGISTRY_EXTERNAL;
    join_urls(file, urls, sizeof urls);
    record_uuid_print(file->uuid, uuid);
    snprintf(prefix, sizeof prefix, "pactfs/%s/", uuid);
    snprintf(dir, sizeof dir, "%s%s/tls", home, external ? "/registry" : "");
    struct registry_etcd_options options = {.loop = loop,
                                            .urls = urls,
                                            .dir = strncmp(urls, "https:", 6) == 0 ? dir : NULL,
                                            .prefix = external ? prefix : ""};
    return registry_etcd_open(&options, out, error);
}

static enum err registry_open_etcd(struct cell *cell, struct store_error *error)
{
    return registry_client_open(&cell->loop, cell->home.path, &cell->file,
                                &cell->registry_manager->etcd, error);
}

void registry_new_urls(struct cell *cell)
{
    char urls[CELL_URLS_MAX * CELL_URL_MAX];
    struct store_error error = {""};
    join_urls(&cell->file, urls, sizeof urls);
    if (cell->registry_manager->etcd &&
        registry_etcd_urls(cell->registry_manager->etcd, urls, &error) != OK)
        journal_error("cannot use the registry's new addresses: %s", error.text);
}

static const char *refusal_of(const struct registry_manager *manager)
{
    return manager->tracker ? acceptance_text(tracker_verdict(manager->tracker)) : "";
}

const char *registry_trouble(const struct cell *cell)
{
    const struct registry_manager *manager = cell->registry_manager;
    if (refusal_of(manager)[0] || !manager->etcd || manager->embedded)
        return refusal_of(manager);
    return registry_etcd_trouble(manager->etcd);
}

const char *registry_outage(const struct cell *cell)
{
    const struct registry_manager *manager = cell->registry_manager;
    const char *trouble = registry_trouble(cell);
    return trouble[0] && (refusal_of(manager)[0] || registry_etcd_has_outage(manager->etcd))
               ? trouble
               : "";
}

const struct registry_switch_status *registry_timings(const struct cell *cell)
{
    return registry_switch_status(cell->registry_manager->board);
}

/* --- K5 --- */

/* A spare may become a member at any time, so it keeps as much as a member. */
static void reserve_space(struct cell *cell)
{
    struct env_space disk = {0, 0};
    bool managed = cell->file.registry == CELL_REGISTRY_ETCD;
    (void)cell->env->ops->dir_space(cell->env, cell->home.path, &disk);
    uint64_t most = managed ? RESERVE_ETCD : RESERVE_OTHER, share = disk.total / (managed ? 4 : 32);
    env_uv_reserve(cell->env, cell->home.fd, share < most ? share : most);
}

/* --- start --- */

static enum err open_embedded(struct cell *cell, struct store_error *error)
{
    char dir[HOME_PATH_MAX + 16], host[RECORD_ADDR_MAX];
    snprintf(dir, sizeof dir, "%s/registry", cell->home.path);
    enum err err =
        registry_embedded_open(&cell->loop, dir, &cell->registry_manager->embedded, error);
    if (err != ERR_MOVED)
        return err;
    /* It grew, and the process ended before cell.json said so. */
    cell->file.registry = CELL_REGISTRY_ETCD;
    cell->file.url_count = 1;
    cell_address_url_host(cell->file.listen, host);
    snprintf(cell->file.urls[0], CELL_URL_MAX, "https://%s:%u", host, cell->file.client_port);
    cell_changed(cell);
    return OK;
}

/* A member that has begun its life. One that was cut off before, or lost its data, must not begin
 * by itself: it would found a cluster of its own (members.c). */
static bool has_member(const struct cell *cell)
{
    char dir[HOME_PATH_MAX + 32];
    snprintf(dir, sizeof dir, "%s/registry", cell->home.path);
    return cell->file.registry == CELL_REGISTRY_ETCD && cell->file.client_port &&
           etcd_data_there(dir);
}

enum err registry_open(struct cell *cell, struct store_error *error)
{
    struct registry_manager *manager = zalloc(sizeof *manager);
    cell->registry_manager = manager;
    manager->cell = cell;
    manager->moved = moved_new(cell);
    enum err err = OK;
    if (cell->file.registry == CELL_REGISTRY_EMBEDDED)
        err = open_embedded(cell, error);
    reserve_space(cell);
    if (err == OK && has_member(cell))
        err = member_start(cell, NULL, error);
    if (err == OK && cell->file.registry != CELL_REGISTRY_EMBEDDED)
        err = registry_open_etcd(cell, error);
    if (err != OK)
        return err;
    manager->board =
        registry_switch_new(&cell->loop, manager->etcd ? manager->etcd : manager->embedded);
    tracking_begin(manager);
    cell->registry = tracker_registry(manager->tracker);
    return OK;
}

/* --- growth --- */

static void tell(struct registry_manager *manager, enum err err, const struct store_error *error)
{
    uint32_t count = manager->waiter_count;
    manager->growing = false;
    manager->waiter_count = 0;
    for (uint32_t i = 0; i < count; i++)
        manager->waiters[i].done(manager->waiters[i].ctx, err, error);
}

static void nothing(void *ctx)
{
    (void)ctx;
}

static void give_up(struct registry_manager *manager, enum err err)
{
    struct cell *cell = manager->cell;
    journal_error("the registry could not grow: %s", manager->error.text);
    if (manager->etcd)
        registry_etcd_close(manager->etcd, nothing, NULL);
    if (manager->child)
        etcd_child_stop(manager->child, CHILD_END_MS, nothing, NULL);
    manager->etcd = NULL;
    manager->child = NULL;
    cell->file.registry = CELL_REGISTRY_EMBEDDED;
    cell->file.url_count = 0;
    cell_changed(cell);
    tell(manager, err, &manager->error);
}

static void embedded_closed(void *ctx)
{
    (void)ctx;
    journal("the registry has moved to etcd on this node, so that other nodes can use it");
}

static void grown(struct registry_growth *growth)
{
    struct registry_manager *manager = growth->ctx;
    struct cell *cell = manager->cell;
    manager->error = growth->error;
    if (growth->err == ERR_FAILED) {
        journal_error("the registry's move to etcd was interrupted: %s; restart this node",
                      growth->error.text);
        cell->exit_code = 1;
        tell(manager, growth->err, &manager->error);
        cell_stop(cell);
        return;
    }
    if (growth->err != OK) {
        give_up(manager, growth->err);
        return;
    }
    struct registry *embedded = manager->embedded;
    manager->embedded = NULL;
    cell->file.registry = CELL_REGISTRY_ETCD; /* not before: cell.json may be written any time */
    cell_changed(cell);
    reserve_space(cell);
    registry_embedded_close(embedded, embedded_closed, manager);
    tell(manager, OK, &manager->error);
}

static void look_whether_ready(struct env_timer *timer);

static void looked(struct registry_read *read)
{
    struct registry_manager *manager = read->ctx;
    struct cell *cell = manager->cell;
    if (cell->stopping)
        return;
    if (read->err == OK) {
        manager->growth = (struct registry_growth){
            .board = manager->board, .etcd = manager->etcd, .done = grown, .ctx = manager};
        registry_grow(&manager->growth);
    } else if (cell_now(cell) <
               manager->until_ns +
                   (manager->controller.crashes ? 0 : (SLOW_MS - READY_MS) * CELL_MS)) {
        manager->timer.fire = look_whether_ready;
        cell->env->ops->timer_start(cell->env, &manager->timer, READY_STEP);
    } else {
        snprintf(manager->error.text, sizeof manager->error.text,
                 "etcd was started and does not answer: %.300s See %.100s/registry/etcd.log.",
                 registry_etcd_trouble(manager->etcd), cell->home.path);
        give_up(manager, ERR_REGISTRY);
    }
}

static void look_whether_ready(struct env_timer *timer)
{
    struct registry_manager *manager = OWNER(timer, struct registry_manager, timer);
    manager->look = (struct registry_read){.key = "cell", .done = looked, .ctx = manager};
    manager->etcd->ops->read(manager->etcd, &manager->look);
}

static void grow_registry(struct registry_manager *manager)
{
    struct cell *cell = manager->cell;
    manager->growing = true;
    manager->error.text[0] = '\0';
    members_check_version(manager);
    member_forget_data(manager); /* the embedded registry is the cell's */
    member_ports(&cell->file);
    enum err err = cell_file_save(cell->home.path, &cell->file, &manager->error);
    if (err == OK)
        err = member_start(cell, NULL, &manager->error);
    if (err == OK) {
        cell->file.url_count = 1;
        snprintf(cell->file.urls[0], CELL_URL_MAX, "%s", etcd_child_client_url(manager->child));
        err = registry_open_etcd(cell, &manager->error);
    }
    if (err != OK) {
        give_up(manager, err);
        return;
    }
    manager->until_ns = cell_now(cell) + READY_MS * CELL_MS;
    look_whether_ready(&manager->timer);
}

void registry_share(struct cell *cell,
                    void (*done)(void *ctx, enum err err, const struct store_error *error),
                    void *ctx)
{
    static const struct store_error full = {"too many machines join at once"};
    struct registry_manager *manager = cell->registry_manager;
    if (!manager->embedded && !manager->growing) {
        done(ctx, OK, &manager->error);
        return;
    }
    if (manager->waiter_count == REGISTRY_WAITERS) {
        done(ctx, ERR_BUSY, &full);
        return;
    }
    manager->waiters[manager->waiter_count++] = (struct registry_waiter){done, ctx};
    if (!manager->growing)
        grow_registry(manager);
}

/* Its files stay where they are, as after growth. */
void registry_leave_embedded(struct cell *cell)
{
    struct registry_manager *manager = cell->registry_manager;
    struct registry *embedded = manager->embedded;
    struct store_error error = {""};
    INVARIANT(embedded && !manager->growing && !manager->etcd);
    if (registry_open_etcd(cell, &error) != OK) {
        journal_error("cannot use the other nodes' registry: %s", error.text);
        return;
    }
    journal("the cell has grown since this home was copied; this node turns to its etcd");
    manager->embedded = NULL;
    cell->file.registry = CELL_REGISTRY_ETCD;
    cell_changed(cell);
    reserve_space(cell);
    registry_switch_replace(manager->board, manager->etcd);
    registry_embedded_close(embedded, nothing, NULL);
}

/* --- upkeep --- */

static void space_checked(struct etcd_space *call)
{
    struct registry_manager *manager = call->ctx;
    INVARIANT(manager->space_due_ns == UINT64_MAX);
    manager->space_due_ns = cell_now(manager->cell) + (call->alarm ? RECLAIM_NS : SPACE_NS);
    if (call->alarm && call->err == OK)
        journal("etcd was out of space; it was compacted, and its alarm is cleared");
    else if (call->alarm)
        journal_error("cannot clear etcd's space alarm: %s", err_text(call->err));
}

bool registry_space_alarm(const struct cell *cell)
{
    const struct registry_manager *manager = cell->registry_manager;
    return manager->space.alarm &&
           (manager->space_due_ns == UINT64_MAX || manager->space.err != OK);
}

/* K4. A member tells its status without a majority too, and that answer would hide the trouble. */
static void check_space(struct registry_manager *manager)
{
    const char *trouble = registry_trouble(manager->cell);
    if (!manager->child || manager->embedded || !manager->cell->catalog->known ||
        cell_now(manager->cell) < manager->space_due_ns ||
        (trouble[0] && !strstr(trouble, "space exceeded")))
        return;
    manager->space_due_ns = UINT64_MAX;
    manager->space = (struct etcd_space){.done = space_checked, .ctx = manager};
    registry_etcd_reclaim(manager->etcd, &manager->space);
}

void registry_tick(struct cell *cell)
{
    members_tick(cell);
    moved_tick(cell->registry_manager->moved);
    check_space(cell->registry_manager);
}

/* --- the end --- */

static void child_ended(void *ctx)
{
    struct registry_manager *manager = ctx;
    manager->child = NULL;
    manager->closed(manager->closed_ctx);
}

static void backend_closed(void *ctx)
{
    struct registry_manager *manager = ctx;
    if (manager->child)
        etcd_child_stop(manager->child, CHILD_END_MS, child_ended, manager);
    else
        child_ended(manager);
}

static void board_closed(void *ctx)
{
    struct registry_manager *manager = ctx;
    tracker_free(manager->tracker);
    manager->tracker = NULL;
    if (manager->embedded)
        registry_embedded_close(manager->embedded, backend_closed, manager);
    else
        registry_etcd_close(manager->etcd, backend_closed, manager);
}

void registry_close(struct cell *cell, void (*done)(void *ctx), void *ctx)
{
    struct registry_manager *manager = cell->registry_manager;
    manager->closed = done;
    manager->closed_ctx = ctx;
    cell->env->ops->timer_stop(cell->env, &manager->timer);
    cell->registry = NULL;
    tracker_stop(manager->tracker);
    registry_switch_close(manager->board, board_closed, manager);
}
