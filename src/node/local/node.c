/* SPDX-License-Identifier: MIT
 *
 * node.c: starting and stopping.
 *
 * The stop is a chain, each link started by the end of the one before:
 *   unmount -> agent drained -> store closed, its work cut short -> home unlocked, waiters told ->
 * loop empty
 */
#include "node/local/node_private.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/store/full_disk.h"
#include "io/uv/env_uv.h"
#include "node/logging.h"
#include "node/metrics/volume.h"
#include "node/service.h"

#define HOUSEKEEPING_MS 5000u
#define GRACE_MS        2000u
/* How long a change waits for space while the node stops: the end of a mount is more patient. */
#define SPACE_MOST_NS UINT64_C(5000000000)

static void drain_when_unmounted(struct node *node);

void node_save_state(struct node *node)
{
    struct home_state state = {.pid = node->store_closed ? 0 : (long)getpid()};
    if (node->mount) {
        snprintf(state.mount, sizeof state.mount, "%s", mount_dir(node->mount));
        memcpy(node->last_mount, state.mount, sizeof node->last_mount);
    }
    memcpy(state.last, node->last_mount, sizeof state.last);
    memcpy(state.last_flags, node->last_flags, sizeof state.last_flags);
    enum err err = home_save_state(&node->home, &state);
    if (err != OK)
        journal_error("cannot write state.json: %s", err_text(err));
}

/* --- mounting --- */

static void close_mount(struct node *node, bool force);

static void refuse(struct node *node, const struct mount_closed *how)
{
    json_t *answer = service_in_use(mount_dir(node->mount), how);
    if (node->unmounter)
        control_finish_json(node->unmounter, json_incref(answer));
    for (unsigned i = 0; i < node->waiter_count && !node->stopping; i++)
        control_finish_json(node->waiters[i], json_incref(answer));
    node->unmounter = NULL;
    node->waiter_count = node->stopping ? node->waiter_count : 0;
    json_decref(answer);
}

static void tell_unmounted(struct node *node, const struct mount_closed *how)
{
    char answer[64];
    service_unmounted(how);
    node->lost = how->timed_out;
    snprintf(answer, sizeof answer, "{\"ok\":true%s%s%s}",
             how->was_busy ? ",\"was_busy\":true" : "", node->lost ? ",\"lost\":true" : "",
             node->while_mounted ? ",\"stops\":true" : "");
    if (node->unmounter)
        control_finish(node->unmounter, answer);
    node->unmounter = NULL;
}

static void ended_mount(void *ctx, const struct mount_closed *how)
{
    struct node *node = ctx;
    bool stops = (node->stops_then || node->while_mounted) && !how->refused;
    node->unmounting = node->stops_then = false;
    if (how->refused) {
        refuse(node, how);
        if (node->stopping) /* it was told to meanwhile */
            close_mount(node, true);
        return;
    }
    node->mount = NULL;
    node_save_state(node);
    tell_unmounted(node, how);
    if (node->stopping)
        drain_when_unmounted(node);
    else if (stops)
        node_stop(node);
}

static void close_mount(struct node *node, bool force)
{
    INVARIANT(node->mount && !node->unmounting);
    node->unmounting = true;
    (force ? mount_close : mount_leave)(node->mount, ended_mount, node);
}

void node_unmount(struct node *node, struct control_peer *peer, bool force)
{
    node->unmounter = peer;
    close_mount(node, force);
}

static void on_unmounted(void *ctx)
{
    struct node *node = ctx;
    journal("%s was unmounted by another program", mount_dir(node->mount));
    if (!node->unmounting)
        close_mount(node, true);
}

/* What df(1) shows. */
static void space(void *ctx, struct env_space *out)
{
    const struct node *node = ctx;
    store_left(node->store, out);
}

static bool has_quotas(void *ctx)
{
    const struct node *node = ctx;
    return replica_has_limits(node->replica);
}

enum err node_mount(struct node *node, const struct order *order, struct store_error *error)
{
    bool others = order->allow_other || node->allow_other || geteuid() == 0;
    if (node->for_backup)
        return err_say(error, ERR_BUSY,
                       "the volume runs only for a backup (process %ld), and stops with it. Wait "
                       "for that backup or interrupt it, and try again.",
                       (long)getppid());
    if (node->mount)
        return err_say(
            error, ERR_BUSY,
            "the volume is mounted at %.150s already, and a volume has one mount in this "
            "version. To see it elsewhere too: mount --bind%s%.100s '%.150s' ...",
            mount_dir(node->mount), order->flags && order->flags[0] ? " -o " : "",
            order->flags ? order->flags : "", mount_dir(node->mount));
    struct mount_options options = {.dir = order->dir,
                                    .fsname = order->source,
                                    .flags = order->flags && order->flags[0] ? order->flags
                                                                             : node->flags,
                                    .hides = order->source != NULL,
                                    .allow_other = others,
                                    .uuid = store_identity(node->store)->uuid,
                                    .activity = &node->activity,
                                    .on_unmounted = on_unmounted,
                                    .space = space,
                                    .has_quotas = has_quotas,
                                    .ctx = node};
    enum err err = mount_open(node->env, node->agent, &options, &node->mount, error);
    if (err == OK)
        snprintf(node->last_flags, sizeof node->last_flags, "%s",
                 options.flags ? options.flags : "");
    node->others = err == OK && others;
    node->while_mounted = err == OK && order->ends;
    if (node->while_mounted)
        setsid(); /* before, it was in the group of whoever mounts (admin/start.c) */
    return err;
}

/* --- stopping --- */

static void control_ended(void *ctx)
{
    struct node *node = ctx;
    node->control = NULL;
    uv_close((uv_handle_t *)&node->deadline, NULL);
    uv_close((uv_handle_t *)&node->housekeeping, NULL);
    uv_close((uv_handle_t *)&node->term, NULL);
    uv_close((uv_handle_t *)&node->interrupt, NULL);
}

/* The store is gone: nobody uses the env any more. */
static void finish_stop(uv_timer_t *timer)
{
    struct node *node = timer->data;
    INVARIANT(node->tasks == 0);
    env_uv_free(node->env);
    node->env = NULL;
    control_stop_listening(node->control);
    node_save_state(node);
    journal("stopped");
    home_close(&node->home);
    for (unsigned i = 0; i < node->waiter_count; i++)
        control_finish(node->waiters[i], node->lost ? "{\"ok\":true,\"stopped\":true,\"lost\":true}"
                                                    : "{\"ok\":true,\"stopped\":true}");
    control_close(node->control, GRACE_MS, control_ended, node);
}

static void store_closed(void *ctx, enum err err)
{
    struct node *node = ctx;
    node->store = NULL;
    node->store_closed = true;
    if (err != OK) {
        journal_error("the last checkpoint failed (%s); the next start replays the log",
                      err_text(err));
        node->exit_code = 1;
    }
    INVARIANT(uv_timer_start(&node->housekeeping, finish_stop, 0, 0) == 0);
}

static void nobody_reads(struct node *node)
{
    agent_free(node->agent);
    replica_free(node->replica);
    node->agent = NULL;
    node->replica = NULL;
    store_close(node->store, store_closed, node);
}

static void agent_idle(void *ctx)
{
    struct node *node = ctx;
    readings_end(node, nobody_reads);
}

static void drain_when_unmounted(struct node *node)
{
    if (!node->stopping || node->mount || node->draining)
        return;
    node->draining = true;
    agent_forget_all(node->agent);
    agent_drain(node->agent, agent_idle, node);
}

/* What was acknowledged as synced is on the disk whatever happens here. */
static void too_late(uv_timer_t *timer)
{
    (void)timer;
    journal_error("shutdown did not finish in %u s; exiting anyway, the next start replays the log",
                  NODE_STOP_MS / 1000);
    _exit(1);
}

void node_stop(struct node *node)
{
    if (node->stopping)
        return;
    node->stopping = true;
    journal("stopping");
    alarm(NODE_STOP_MS / 1000 + 5); /* should the loop itself be stuck */
    INVARIANT(uv_timer_start(&node->deadline, too_late, NODE_STOP_MS, 0) == 0);
    replica_stop_waiting(node->replica, SPACE_MOST_NS, ERR_NOSPC);
    if (node->mount && !node->unmounting)
        close_mount(node, true);
    else
        drain_when_unmounted(node);
}

void node_stop_unused(struct node *node)
{
    if (!node->mount || node->stopping) {
        node_stop(node);
        return;
    }
    node->stops_then = true;
    if (!node->unmounting)
        close_mount(node, false);
}

static void on_signal(uv_signal_t *handle, int number)
{
    journal("signal %d", number);
    node_stop(handle->data);
}

/* --- starting --- */

static void keep_house(uv_timer_t *timer)
{
    struct node *node = timer->data;
    journal_rotate(&node->home, node->background);
    readings_tick(node);
}

static void open_loop(struct node *node)
{
    INVARIANT(uv_loop_init(&node->loop) == 0);
    INVARIANT(uv_signal_init(&node->loop, &node->term) == 0);
    INVARIANT(uv_signal_init(&node->loop, &node->interrupt) == 0);
    INVARIANT(uv_timer_init(&node->loop, &node->deadline) == 0);
    INVARIANT(uv_timer_init(&node->loop, &node->housekeeping) == 0);
    node->term.data = node->interrupt.data = node->housekeeping.data = node;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
}

static enum err open_volume(struct node *node, bool rebuild_index, struct store_error *error)
{
    struct store_options options = {.path = node->home.volume,
                                    .node = 1,
                                    .limits = store_limits_default(),
                                    .rebuild_index = rebuild_index};
    enum err err = env_uv_new(&node->loop, &node->env);
    if (err == OK)
        env_uv_cache(node->env, (size_t)node->cache);
    if (err == OK)
        err = home_make_volume(node->env, &node->home, &node->made_volume, error);
    if (err == OK)
        err = store_open(node->env, &options, &node->store, error);
    if (err == OK) {
        store_set_most(node->store, node->contract.size_bytes);
        store_outlast_full_disk(node->store);
    }
    if (err == OK)
        err = replica_new(node->env, node->store, 1, geteuid(), getegid(), &node->replica);
    if (err != OK)
        return err;
    struct agent_limits limits = agent_limits_default();
    struct executor *executor =
        snapshots_view_init(&node->snapshots, local_executor_init(&node->executor, node->replica),
                            node->env->ops->wall_ns(node->env));
    return agent_new(node->env, executor, &limits, &node->agent);
}

/* The socket first: a mount must not be left behind when something after it fails. */
static enum err open_outside(struct node *node, const char *mount, struct store_error *error)
{
    struct control_events events = {.request = node_request, .ctx = node};
    enum err err = control_open(&node->loop, node->home.fd, &events, &node->control);
    if (err != OK)
        return err_say(error, err, "cannot create the control socket in %.300s: %s.",
                       node->home.path, err_text(err));
    if (mount)
        err = node_mount(node, &(struct order){.dir = mount}, error);
    if (err != OK)
        control_stop_listening(node->control);
    return err;
}

static enum err start(struct node *node, const struct node_options *options,
                      struct store_error *error)
{
    struct home_open_options home = {.path = options->home, .create = true};
    struct home_state before;
    enum err err = home_contract(options->home, &node->contract, error);
    if (err == OK)
        err = home_open(&home, &node->home, error);
    home_load_state(options->home, &before);
    memcpy(node->last_mount, before.last, sizeof node->last_mount);
    memcpy(node->last_flags, before.last_flags, sizeof node->last_flags);
    if (err == OK)
        err = journal_open(&node->home, node->background, error);
    if (err == OK)
        err = open_volume(node, options->rebuild_index, error);
    if (err == OK)
        err = open_outside(node, options->mount, error);
    if (err != OK && !error->text[0])
        return err_say(error, err, "cannot start: %s.", err_text(err));
    return err;
}

/* A start that failed leaves nothing that it made. The process ends, so memory is left to it. */
static void undo(struct node *node)
{
    if (node->home.fd < 0)
        return;
    if (node->made_volume || node->home.made)
        home_unmake(&node->home);
    home_close(&node->home);
}

static void tell_success(const struct node *node, const struct node_options *options)
{
    journal("usable: home %s, %s%s", node->home.path, node->mount ? "mounted at " : "not mounted",
            node->mount ? mount_dir(node->mount) : "");
    service_answer(options->ready_fd, json_pack("{s:b, s:I, s:b}", "ok", 1, "pid",
                                                (json_int_t)getpid(), "made", node->made_volume));
    service_ready();
}

static void serve(struct node *node, const struct node_options *options)
{
    INVARIANT(uv_signal_start(&node->term, on_signal, SIGTERM) == 0);
    INVARIANT(uv_signal_start(&node->interrupt, on_signal, SIGINT) == 0);
    INVARIANT(uv_timer_start(&node->housekeeping, keep_house, HOUSEKEEPING_MS, HOUSEKEEPING_MS) ==
              0);
    node->started_ns = node->env->ops->mono_ns(node->env);
    node_save_state(node);
    tell_success(node, options);
    uv_run(&node->loop, UV_RUN_DEFAULT);
    INVARIANT(node->store_closed);
    INVARIANT(uv_loop_close(&node->loop) == 0);
}

int node_run(const struct node_options *options)
{
    struct store_error error = {""};
    struct node *node = zalloc(sizeof *node);
    node->home.fd = node->home.lock_fd = -1;
    node->background = options->background;
    node->for_backup = options->for_backup;
    node->allow_other = options->allow_other;
    node->flags = options->flags;
    node->cache = options->cache ? options->cache : NODE_CACHE;
    node->activity.name = program_name;
    logging_watch(&node->activity, program_slow, node);
    open_loop(node);
    enum err err = start(node, options, &error);
    if (err != OK) {
        undo(node);
        service_failed(options->ready_fd, err, error.text);
        _exit(1); /* the loop holds jobs of a store that is half open */
    }
    serve(node, options);
    int code = node->exit_code;
    activity_free(&node->activity);
    free(node);
    return code;
}
