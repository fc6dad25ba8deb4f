/* SPDX-License-Identifier: MIT
 *
 * cell.c: starting and stopping a node of a cell.
 *
 * The stop is a chain, each link started by the end of the one before:
 *   replicas hand over and close -> watches end -> registry closed, its child ended -> transport
 *   closed -> home unlocked, waiters told -> the process ends
 * Each has a deadline, and the whole one: CELL_STOP_MS.
 */
#include "node/cell/cell.h"

#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "io/os/heap.h"
#include "io/os/process.h"
#include "io/tls/signer.h"
#include "io/uv/env_uv.h"
#include "node/cell/ask.h"
#include "node/cell/cell_private.h"
#include "node/cell/chunks/disks.h"
#include "node/cell/groups.h"
#include "node/cell/machines/clock.h"
#include "node/cell/machines/clones.h"
#include "node/cell/machines/hello.h"
#include "node/cell/machines/revoked.h"
#include "node/cell/maintenance.h"
#include "node/cell/plane_host.h"
#include "node/cell/registry/local_copy.h"
#include "node/cell/registry/manager.h"
#include "node/cell/volumes/loop.h"
#include "node/discovery/homes.h"
#include "node/priority.h"
#include "node/service.h"

#define HOUSEKEEPING_MS 1000u
#define TRIM_NS         UINT64_C(30000000000)
#define GRACE_MS        1000u

struct cell_process {
    uv_signal_t term, interrupt;
    uv_timer_t deadline, housekeeping;
    struct awake awake;
    bool file_dirty;
    uint64_t trimmed_ns; /* when free memory was last returned to the kernel */
};

uint64_t cell_now(const struct cell *cell)
{
    return cell->env->ops->mono_ns(cell->env);
}

int64_t cell_wall(const struct cell *cell)
{
    return (int64_t)cell->env->ops->wall_ns(cell->env);
}

void cell_watch(struct cell *cell, struct registry_watch watch)
{
    watch.ctx = cell;
    catalog_listen(cell->catalog, watch);
}

/* --- cell.json, and the log --- */

void cell_changed(struct cell *cell)
{
    cell->process->file_dirty = true;
}

static void save_file(struct cell *cell)
{
    struct store_error error = {""};
    if (!cell->process->file_dirty)
        return;
    cell->process->file_dirty = false;
    if (cell_file_save(cell->home.path, &cell->file, &error) != OK)
        journal_error("%s", error.text);
}

/* By itself glibc returns only the top of a heap, so each thread's heap would stay at its peak. */
static void return_free_memory(struct cell *cell)
{
    if (cell_now(cell) - cell->process->trimmed_ns < TRIM_NS)
        return;
    cell->process->trimmed_ns = cell_now(cell);
    malloc_trim(0);
}

static void keep_house(uv_timer_t *timer)
{
    struct cell *cell = timer->data;
    save_file(cell);
    return_free_memory(cell);
    journal_rotate(&cell->home, cell->options.background);
}

static void save_state(struct cell *cell, long pid)
{
    struct home_state state = {.pid = pid};
    if (home_save_state(&cell->home, &state) != OK)
        journal_error("cannot write state.json");
}

/* --- the stop --- */

/* The loop must not turn again: unfinished requests, such as a scrub, still have timers and jobs
 * that would use the freed transport. The short answers below are written at once. */
static void transport_ended(void *ctx)
{
    struct cell *cell = ctx;
    cell->transport = NULL;
    signer_free(cell->hosts.signer);
    control_stop_listening(cell->control);
    save_file(cell);
    save_state(cell, 0);
    journal("stopped");
    home_close(&cell->home);
    for (uint32_t i = 0; i < cell->waiter_count; i++)
        control_finish(cell->waiters[i], "{\"ok\":true,\"stopped\":true}");
    _exit(cell->exit_code);
}

static void registry_ended(void *ctx)
{
    struct cell *cell = ctx;
    partition_close(&cell->partition);
    transport_close(cell->transport, GRACE_MS, transport_ended, cell);
}

void stop_further(struct cell *cell)
{
    maintenance_end(cell);
    local_copy_end(cell);
    plane_end(&cell->plane);
    registry_close(cell, registry_ended, cell);
}

static void too_late(uv_timer_t *timer)
{
    (void)timer;
    journal_error(
        "shutdown did not finish in %u s; exiting anyway, the next start replays the logs",
        CELL_STOP_MS / 1000);
    _exit(1);
}

void cell_stop(struct cell *cell)
{
    if (cell->stopping)
        return;
    cell->stopping = cell->plane.stopping = true;
    journal("stopping");
    alarm(CELL_STOP_MS / 1000 + 5); /* should the loop itself be stuck */
    INVARIANT(uv_timer_start(&cell->process->deadline, too_late, CELL_STOP_MS, 0) == 0);
    cell_groups_stop(cell);
    hosts_stop(cell);
}

static void on_signal(uv_signal_t *handle, int number)
{
    journal("signal %d", number);
    cell_stop(handle->data);
}

/* --- the start --- */

static void open_loop(struct cell *cell)
{
    INVARIANT(uv_loop_init(&cell->loop) == 0);
    INVARIANT(uv_signal_init(&cell->loop, &cell->process->term) == 0);
    INVARIANT(uv_signal_init(&cell->loop, &cell->process->interrupt) == 0);
    INVARIANT(uv_timer_init(&cell->loop, &cell->process->deadline) == 0);
    INVARIANT(uv_timer_init(&cell->loop, &cell->process->housekeeping) == 0);
    awake_open(&cell->process->awake, &cell->loop);
    awake_watch(&cell->process->awake);
    cell->process->term.data = cell->process->interrupt.data = cell->process->housekeeping.data =
        cell;
    heap_keep_buffers();
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
}

static enum err not_a_node(const struct cell *cell, struct store_error *error)
{
    return err_say(error, ERR_USAGE,
                   "%.300s belongs to a %s, not to a node: there is nothing to start.",
                   cell->options.home, cell_role_name(cell->file.role));
}

static enum err open_home(struct cell *cell, struct store_error *error)
{
    struct home_open_options options = {.path = cell->options.home, .cell = true};
    enum err err = home_open(&options, &cell->home, error);
    if (err == OK)
        err = cell_file_load(cell->home.path, &cell->file, error);
    if (err == OK && cell->file.role != ROLE_NODE)
        err = not_a_node(cell, error);
    if (err == OK)
        err = journal_open(&cell->home, cell->options.background, error);
    if (err == OK)
        homes_note(cell->home.path, &cell->file); /* one of an earlier version is in no list */
    snprintf(cell->tls, sizeof cell->tls, "%s/tls", cell->home.path);
    return err;
}

static enum err open_transport(struct cell *cell, struct store_error *error)
{
    struct transport_options options = {.loop = &cell->loop,
                                        .dir = cell->tls,
                                        .name = "node",
                                        .self = cell->file.node,
                                        .listen = cell->file.listen,
                                        .strangers = true,
                                        .joined = inbox_joined,
                                        .lost = inbox_lost,
                                        .revoked = inbox_revoked,
                                        .ctx = cell};
    enum err err = transport_open(&options, &cell->transport, error);
    if (err == OK) {
        partition_open(&cell->partition, cell->transport, cell->env);
        versions_open(&cell->versions, &cell->partition.net, wire_version());
        cell->versions.net.ops->listen(&cell->versions.net, inbox_deliver, cell);
    }
    return err;
}

static enum err open_control(struct cell *cell, struct store_error *error)
{
    struct control_events events = {.request = ask_control, .ctx = cell};
    enum err err = control_open(&cell->loop, cell->home.fd, &events, &cell->control);
    if (err != OK)
        return err_say(error, err, "cannot create the control socket in %.300s: %s.",
                       cell->home.path, err_text(err));
    return err;
}

static enum err start(struct cell *cell, struct store_error *error)
{
    enum err err = host_loops_check(error);
    if (err == OK)
        err = open_home(cell, error);
    if (err == OK)
        err = env_uv_new(&cell->loop, &cell->env);
    if (err == OK)
        err = renewal_begin(cell, error);
    if (err == OK)
        err = clone_check(cell->home.path, &cell->file, error);
    if (err == OK) {
        local_copy_open(cell);
        revoked_load(cell);
        err = open_transport(cell, error);
    }
    if (err == OK)
        err = disks_open(cell, error);
    if (err == OK)
        err = registry_open(cell, error);
    if (err == OK)
        err = open_control(cell, error);
    if (err != OK && !error->text[0])
        return err_say(error, err, "cannot start: %s.", err_text(err));
    return err;
}

static void serve(struct cell *cell)
{
    INVARIANT(uv_signal_start(&cell->process->term, on_signal, SIGTERM) == 0);
    INVARIANT(uv_signal_start(&cell->process->interrupt, on_signal, SIGINT) == 0);
    INVARIANT(uv_timer_start(&cell->process->housekeeping, keep_house, HOUSEKEEPING_MS,
                             HOUSEKEEPING_MS) == 0);
    cell->started_ns = cell_now(cell);
    cell->started = cell_wall(cell) / 1000000000;
    save_state(cell, (long)getpid());
    plane_host_open(cell);
    cell->machines.clones = clones_new(cell);
    cell->machines.hellos = hellos_new(cell);
    nodes_begin(cell);
    revoked_begin(cell);
    local_copy_begin(cell);
    cell_clock_begin(cell);
    hosts_load(cell);
    plane_host_begin(cell);
    maintenance_begin(cell);
    journal("node %u (%s) of cell %s listens at %s", cell->file.node, cell->file.self,
            cell->file.name, transport_address(cell->transport));
    service_answer(cell->options.ready_fd,
                   json_pack("{s:b, s:I, s:I, s:s}", "ok", 1, "pid", (json_int_t)getpid(), "node",
                             (json_int_t)cell->file.node, "address",
                             transport_address(cell->transport)));
    service_ready();
    uv_run(&cell->loop, UV_RUN_DEFAULT);
}

int cell_run(const struct cell_options *options)
{
    struct store_error error = {""};
    struct cell *cell = zalloc(sizeof *cell);
    cell->options = *options;
    cell->process = zalloc(sizeof *cell->process);
    cell->catalog = &cell->plane.catalog;
    cell->home.fd = cell->home.lock_fd = -1;
    arena_init(&cell->in);
    arena_init(&cell->out);
    priority_raise();
    process_allow_many_files(); /* each replica keeps at least seven open */
    open_loop(cell);
    enum err err = start(cell, &error);
    if (err != OK) {
        service_failed(options->ready_fd, err, error.text);
        _exit(1); /* children and connections that were begun end with the process */
    }
    serve(cell);
    _exit(1); /* a stop ends in transport_ended */
}
