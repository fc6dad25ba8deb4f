/* SPDX-License-Identifier: MIT
 *
 * requests.c: the handlers of a local volume's administrative requests, which order.c declares.
 */
#include "io/json.h"
#include "io/json_name.h"
#include "node/explained.h"
#include "node/local/node_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/base/hex.h"
#include "io/fuse/mounted.h"
#include "node/local/order.h"
#include "node/local/reading.h"
#include "node/logging.h"
#include "node/metrics/quotas.h"
#include "node/metrics/top.h"
#include "node/metrics/volume.h"
#include "node/service.h"
#include "node/volume_health.h"

#define PROGRESS_NS 50000000u

static void fail(struct control_peer *peer, enum err code, const char *sentence)
{
    control_finish_json(peer, json_refusal(code, sentence));
}

/* The outcome of store work that a stop may have cut short. */
static void fail_work(struct node *node, struct control_peer *peer, enum err code)
{
    fail(peer, code, node->stopping ? "PactFS stopped before that was done." : err_text(code));
}

static void succeed(struct control_peer *peer)
{
    control_finish(peer, "{\"ok\":true}");
}

static json_t *oldest_snapshots(struct store *store)
{
    LOCAL_ARENA(arena);
    const char *names[SPACE_SNAPSHOTS_TOLD];
    const uint32_t count = space_oldest_snapshots(store, &arena, names);
    json_t *json = json_array();
    for (uint32_t i = 0; i < count; i++)
        json_array_append_new(json, json_name(names[i]));
    return json;
}

static json_t *store_json(struct store *store, const struct contract *contract)
{
    struct store_status s;
    struct space_use use = {{0}};
    store_status(store, &s);
    json_t *json = json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:o, s:b, "
        "s:b, s:b, s:b}",
        "live_bytes", json_number(s.live_bytes), "log_bytes", json_number(s.log_bytes),
        "index_bytes", json_number(s.index_bytes), "overlay_bytes", json_number(s.overlay_bytes),
        "pending_bytes", json_number(s.pending_bytes), "disk_total", json_number(s.disk_total),
        "disk_available", json_number(s.disk_available), "segments", json_number(s.segments),
        "commits", json_number(s.commits), "syncs", json_number(s.syncs), "checkpoints",
        json_number(s.checkpoints), "segments_cleaned", json_number(s.segments_cleaned), "problems",
        json_number(s.problems), "unrepaired", json_number(s.unrepaired), "replayed_records",
        json_number(s.replayed_records), "full", s.full, "failed", s.failed, "cleaning", s.cleaning,
        "checkpointing", s.checkpointing);
    if (s.full || space_is_scarce(s.disk_total, s.disk_available)) {
        space_add_store(&use, store, contract);
        space_add_rest(&use, s.disk_total - s.disk_available);
        json_object_set_new(json, "disk_use", space_use_json(&use));
        json_object_set_new(json, "oldest_snapshots", oldest_snapshots(store));
    }
    return json;
}

static json_t *service_json(struct node *node)
{
    struct replica_status r;
    struct agent_status a;
    replica_status(node->replica, &r);
    agent_status(node->agent, &a);
    return json_pack("{s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "requests", json_number(r.requests),
                     "commits", json_number(r.commits), "conflicts", json_number(r.conflicts),
                     "reruns", json_number(r.reruns), "in_flight", json_number(r.in_flight),
                     "inodes", json_number(a.inodes), "orphans",
                     json_number(a.orphans + r.orphans));
}

/* NULL: it is not mounted. `umount -l` leaves programs on a mount that has no place any more. */
static const char *mount_state(const struct node *node)
{
    if (!node->mount)
        return NULL;
    return node->unmounting || !mounted_is(node->mount) ? "ending" : "mounted";
}

static void request_status(struct node *node, struct control_peer *peer, const struct order *order)
{
    char uuid[37];
    (void)order;
    hex_print_uuid(store_identity(node->store)->uuid, uuid);
    uint64_t up_ns = node->env->ops->mono_ns(node->env) - node->started_ns;
    json_t *status = json_pack(
        "{s:b, s:s?, s:b, s:b, s:s, s:I, s:o, s:o, s:s, s:o?, s:s, s:o, s:o, s:o, s:o}", "ok", 1,
        "mount_state", mount_state(node), "allow_other", node->others, "running", 1, "version",
        PACTFS_VERSION, "pid", (json_int_t)getpid(), "up_seconds", json_number(up_ns / 1000000000u),
        "home", json_name(node->home.path), "uuid", uuid, "mount",
        node->mount ? json_name(mount_dir(node->mount)) : NULL, "preset", "local", "resident_bytes",
        json_number(resident_bytes()), "cache_bytes", json_number(node->cache), "store",
        store_json(node->store, &node->contract), "service", service_json(node));
    json_object_set_new(status, "mount_flags", json_name(node->last_flags));
    if (node->for_backup)
        json_object_set_new(status, "backup_pid", json_integer(getppid()));
    control_finish_json(peer, status);
}

static void request_explain(struct node *node, struct control_peer *peer, const struct order *order)
{
    struct store_status s;
    struct explain_state state = home_explain_state();
    store_status(node->store, &s);
    state.running = true;
    state.mount = node->mount ? mount_dir(node->mount) : NULL;
    state.live_bytes = s.live_bytes;
    state.log_bytes = s.log_bytes;
    state.disk_available = s.disk_available;
    state.problems = s.problems;
    state.full = s.full;
    state.failed = s.failed;
    state.limits = replica_has_limits(node->replica);
    control_finish_json(peer, explained(&node->contract, &state, order->brief));
}

static void request_mount(struct node *node, struct control_peer *peer, const struct order *order)
{
    struct store_error error = {""};
    enum err err = node_mount(node, order, &error);
    if (err != OK) {
        fail(peer, err, error.text[0] ? error.text : err_text(err));
        return;
    }
    journal("mounted at %s", order->dir);
    node_save_state(node);
    succeed(peer);
}

static void request_umount(struct node *node, struct control_peer *peer, const struct order *order)
{
    if (!node->mount || node->unmounting)
        fail(peer, ERR_USAGE,
             node->mount ? "the volume is being unmounted." : "the volume is not mounted.");
    else
        node_unmount(node, peer, order->force);
}

/* --- work of the store --- */

struct work {
    struct store_sync sync;
    struct node *node;
    struct control_peer *peer;
};

static void work_done(struct store_sync *sync, enum err err)
{
    struct work *work = (struct work *)sync;
    if (err == OK)
        succeed(work->peer);
    else
        fail_work(work->node, work->peer, err);
    struct node *node = work->node;
    free(work);
    node->tasks--;
}

static void begin_work(struct node *node, struct control_peer *peer,
                       void (*begin)(struct store *store, struct store_sync *sync))
{
    struct work *work = zalloc(sizeof *work);
    work->sync.done = work_done;
    work->node = node;
    work->peer = peer;
    node->tasks++;
    begin(node->store, &work->sync);
}

struct scrub {
    struct store_scrub scrub;
    struct node *node;
    struct control_peer *peer;
    uint64_t told_ns;
};

static void scrub_problem(struct store_scrub *s, const char *file, uint64_t offset,
                          const char *what)
{
    struct scrub *scrub = (struct scrub *)s;
    journal_error("scrub: %s at %llu: %s", file, (unsigned long long)offset, what);
    control_send_json(scrub->peer, json_pack("{s:{s:s, s:o, s:s}}", "problem", "file", file,
                                             "offset", json_number(offset), "what", what));
}

static void scrub_progress(struct store_scrub *s)
{
    struct scrub *scrub = (struct scrub *)s;
    uint64_t now = scrub->node->env->ops->mono_ns(scrub->node->env);
    if (now - scrub->told_ns < PROGRESS_NS)
        return;
    scrub->told_ns = now;
    control_send_json(scrub->peer, json_pack("{s:{s:o, s:o}}", "progress", "bytes_done",
                                             json_number(s->bytes_done), "bytes_total",
                                             json_number(s->bytes_total)));
}

static void scrub_done(struct store_scrub *s, enum err err)
{
    struct scrub *scrub = (struct scrub *)s;
    struct node *node = scrub->node;
    if (err != OK && (s->problems == 0 || node->stopping))
        fail_work(node, scrub->peer, err);
    else
        control_finish_json(scrub->peer, json_pack("{s:b, s:o, s:o, s:o}", "ok", 1, "bytes",
                                                   json_number(s->bytes_done), "records",
                                                   json_number(s->records), "problems",
                                                   json_number(s->problems)));
    free(scrub);
    node->scrubbing = false;
    node->tasks--;
}

static void request_scrub(struct node *node, struct control_peer *peer, const struct order *order)
{
    (void)order;
    if (node->scrubbing) {
        fail(peer, ERR_BUSY, "a scrub is running already; wait for it to end.");
        return;
    }
    struct scrub *scrub = zalloc(sizeof *scrub);
    scrub->node = node;
    scrub->peer = peer;
    scrub->scrub.problem = scrub_problem;
    scrub->scrub.progress = scrub_progress;
    scrub->scrub.done = scrub_done;
    node->scrubbing = true;
    node->tasks++;
    store_scrub(node->store, &scrub->scrub);
}

static void request_metrics(struct node *node, struct control_peer *peer, const struct order *order)
{
    const struct figure_label labels[] = {{"volume", node->home.path}, {NULL, NULL}};
    struct figures figures = {0};
    struct text text = {0};
    (void)order;
    figures_of_process(&figures, labels);
    figures_of_store(&figures, labels, node->store);
    if (replica_has_limits(node->replica))
        figures_of_quotas(&figures, labels, node->store);
    if (node->mount)
        figures_of_mount(&figures, labels, node->mount, &node->activity);
    figures_print(&figures, &text);
    control_finish_json(peer, json_pack("{s:b, s:s}", "ok", 1, "text", text_string(&text)));
    figures_free(&figures);
    text_free(&text);
}

static void request_top(struct node *node, struct control_peer *peer, const struct order *order)
{
    (void)order;
    const struct top_volume top = {.volume = node->home.path,
                                   .at = node->mount ? mount_dir(node->mount) : "",
                                   .mounted = true,
                                   .alone = true,
                                   .mount = node->mount,
                                   .activity = &node->activity,
                                   .now_ns = node->env->ops->mono_ns(node->env)};
    control_finish_json(peer, top_answer(&top));
}

static void request_log(struct node *node, struct control_peer *peer, const struct order *order)
{
    (void)node;
    control_finish_json(peer, logging_request(order->json));
}

static void request_stop(struct node *node, struct control_peer *peer, const struct order *order)
{
    if (node->waiter_count == NODE_WAITERS) {
        fail(peer, ERR_BUSY, "PactFS is stopping.");
        return;
    }
    node->waiters[node->waiter_count++] = peer;
    if (order->force)
        node_stop(node);
    else
        node_stop_unused(node);
}

/* What is nothing but work of the store. */
static void (*const works[ORDER_COUNT])(struct store *store, struct store_sync *sync) = {
    [ORDER_SYNC] = store_sync, [ORDER_CHECKPOINT] = store_checkpoint, [ORDER_CLEAN] = store_clean};

typedef void (*handler)(struct node *node, struct control_peer *peer, const struct order *order);

static const handler handlers[ORDER_COUNT] = {
    [ORDER_STATUS] = request_status, [ORDER_EXPLAIN] = request_explain,
    [ORDER_MOUNT] = request_mount,   [ORDER_UMOUNT] = request_umount,
    [ORDER_SCRUB] = request_scrub,   [ORDER_READ] = reading_request,
    [ORDER_STOP] = request_stop,     [ORDER_METRICS] = request_metrics,
    [ORDER_LOG] = request_log,       [ORDER_TOP] = request_top,
};

void node_request(void *ctx, struct control_peer *peer, char *line, size_t len)
{
    struct node *node = ctx;
    struct order order;
    json_t *refusal = order_parse(line, len, &order);
    if (refusal) {
        control_finish_json(peer, refusal);
        return;
    }
    journal_debug("asked: %.40s", json_get_string(order.json, "request"));
    if (node->stopping && order.name != ORDER_STOP)
        fail(peer, ERR_BUSY, "PactFS is stopping.");
    else if (works[order.name])
        begin_work(node, peer, works[order.name]);
    else
        handlers[order.name](node, peer, &order);
    order_free(&order);
}
