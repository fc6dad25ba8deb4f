/* SPDX-License-Identifier: MIT
 *
 * mounting.c: the life of a mount's process.
 *
 * The start is a chain, each link begun by the end of the one before:
 *   certificate read -> the nodes say where the volume is -> a session at its primary -> mounted
 * and so is the stop:
 *   unmounted -> agent drained -> session ended -> connections closed -> waiters told -> loop empty
 * A start that failed joins the stop where it stands.
 */
#include "node/mount/mounting_private.h"

#include <fcntl.h>
#include <malloc.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/client/direct/direct.h"
#include "core/client/journal/restart.h"
#include "core/client/routing/relocate.h"
#include "core/client/session/leaving.h"
#include "core/contract/lock_gap.h"
#include "core/contract/traits.h"
#include "io/os/heap.h"
#include "io/os/mountinfo.h"
#include "io/os/process.h"
#include "io/uv/env_uv.h"
#include "node/logging.h"
#include "node/metrics/volume.h"
#include "node/mount/connection_mount.h"
#include "node/priority.h"
#include "node/service.h"

#define COPY_CACHE ((size_t)32 << 20) /* of the index of what this machine took along */
#define TICK_MS    100u
#define GRACE_MS   500u
#define RESTART_NS UINT64_C(1500000000) /* so long commands wait for a restart to finish */
/* Of malloc: each thread would have its own, and keep what its largest job once took. */
#define HEAPS 2

void mounting_fail(struct mounting *mounting)
{
    if (mounting->stopping)
        return;
    if (restarts_pending(mounting)) {
        journal_error("cannot take over the mount: %s", mounting->connection.error.text);
        keeper_fail(mounting->options->inherited);
    }
    mounting->exit_code = 1;
    mounting_stop(mounting);
}

/* --- the stop --- */

static void control_ended(void *ctx)
{
    struct mounting *mounting = ctx;
    mounting->control = NULL;
    uv_close((uv_handle_t *)&mounting->deadline, NULL);
    uv_close((uv_handle_t *)&mounting->tick, NULL);
    uv_close((uv_handle_t *)&mounting->later, NULL);
    uv_close((uv_handle_t *)&mounting->term, NULL);
    uv_close((uv_handle_t *)&mounting->interrupt, NULL);
    transacting_close(mounting);
}

/* The changes of an earlier process are not known here. */
static bool may_have_written(const struct mounting *mounting)
{
    for (enum act act = 0; act < ACT_COUNT; act++)
        if (act_changes(act) && act != ACT_SYNC && act != ACT_LOCK &&
            histogram_count(&mounting->activity.took[act]))
            return true;
    return mounting->journal.region.restarts != 0;
}

/* The last chance for the changes in memory. Returns the files that lose some. */
static json_t *save_or_drop(struct mounting *mounting)
{
    unsent_file_save(&mounting->journal);
    return unsaved_paths(&mounting->journal.unsaved);
}

/* Nobody uses the env any more. Who started us is told only now that nothing is left. */
static void end_world(struct mounting *mounting)
{
    mounting->ended = true;
    uv_timer_stop(&mounting->tick);
    env_uv_free(mounting->connection.env);
    mounting->connection.env = NULL;
    if (mounting->control)
        control_stop_listening(mounting->control);
    if (mounting->exit_code && !mounting->ready)
        service_failed(mounting->options->ready_fd, ERR_MOUNT, mounting->connection.error.text);
    const uint32_t unsent =
        restarts_pending(mounting) ? unsent_file_changes(&mounting->journal) : 0;
    const bool superseded = mounting->connection.forward.superseded && may_have_written(mounting);
    json_t *dropped = save_or_drop(mounting);
    unsent_file_close(&mounting->journal, mounting->ready || !mounting->journal.region.restarts);
    subdirectory_clean(&mounting->subdirectory);
    entry_remove(&mounting->entry);
    json_t *answer = json_pack("{s:b}", "ok", 1);
    if (json_array_size(dropped))
        json_object_set(answer, "dropped", dropped);
    json_decref(dropped);
    if (mounting->was_busy)
        json_object_set_new(answer, "was_busy", json_true());
    if (mounting->lost)
        json_object_set_new(answer, "lost", json_true());
    if (mounting->unpublished)
        json_object_set_new(answer, "unpublished", json_true());
    if (mounting->unlogged)
        json_object_set_new(answer, "unlogged", json_true());
    if (superseded)
        json_object_set_new(answer, "superseded", json_true());
    if (unsent)
        json_object_set_new(answer, "unsent", json_integer(unsent));
    mounting_answer(mounting, answer);
    if (mounting->control)
        control_close(mounting->control, GRACE_MS, control_ended, mounting);
    else
        control_ended(mounting);
}

static void end_later(uv_timer_t *timer)
{
    end_world(timer->data);
}

static void let_loose(void *ctx)
{
    uv_timer_start(&((struct mounting *)ctx)->later, end_later, 0, 0);
}

static void close_connection(struct mounting *mounting)
{
    connection_close(&mounting->connection, let_loose, mounting);
}

static void close_later(uv_timer_t *timer)
{
    close_connection(timer->data);
}

static void session_ended(void *ctx)
{
    uv_timer_start(&((struct mounting *)ctx)->later, close_later, 0, 0);
}

static void end_session(struct mounting *mounting)
{
    struct remote *remote = mounting->connection.stack.remote;
    if (!remote || remote_leave(remote, session_ended, mounting))
        close_connection(mounting);
}

static void close_copy(struct mounting *mounting)
{
    copy_host_close(mounting, end_session);
}

static void close_cache(struct mounting *mounting)
{
    caching_close(mounting, close_copy);
}

/* From the loop, not from inside the end of a request. */
static void let_go(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    agent_free(mounting->agent);
    mounting->agent = NULL;
    snapshots_view_free(&mounting->snapshots);
    stack_detach_files(&mounting->connection.stack);
    other_volumes_close(mounting, close_cache);
}

/* Once the cell refuses a mount or is out of reach, each sync fails, also with nothing to write.
 * The losses of an earlier process are not known here. */
static bool has_lost_nothing(const struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    const struct remote *remote = connection->stack.remote;
    const bool is_gone =
        connection->refused || connection->deletion.deleted || remote_is_away(remote);
    return (is_gone ? !remote_owes(remote) : remote_is_clean(remote)) &&
           !copy_host_alone(mounting) && !mounting->journal.region.restarts &&
           !mounting->attributes.failures && !mounting->pages_lost;
}

static void written_back(struct request *request)
{
    struct mounting *mounting = request->ctx;
    const bool lost = request->err != OK && !has_lost_nothing(mounting);
    if (lost)
        journal_error("not everything could be written back: %s", err_text(request->err));
    mounting->lost |= lost;
    request_free(request);
    uv_timer_start(&mounting->later, let_go, 0, 0);
}

static void decided(void *ctx)
{
    struct mounting *mounting = ctx;
    bool writes =
        mounting->ready && mounting->connection.stack.remote && !mounting->connection.guest;
    struct executor *executor = writes ? copy_host_executor(mounting) : NULL;
    struct request *last = &mounting->last;
    request_begin(last);
    last->done = written_back;
    last->ctx = mounting;
    if (!executor || executor->ops->sync(executor, last))
        written_back(last);
}

static void settle(struct mounting *mounting)
{
    as_of_stop(mounting);
    transacting_end(mounting, decided);
}

static void settled(void *ctx)
{
    other_volumes_drain(ctx, settle);
}

static void drained(void *ctx)
{
    sharing_end(ctx, settled);
}

static void drain(struct mounting *mounting)
{
    if (!mounting->agent) {
        drained(mounting);
        return;
    }
    agent_forget_all(mounting->agent);
    agent_drain(mounting->agent, drained, mounting);
}

static void end(struct mounting *mounting);
static void unmounted(void *ctx, const struct mount_closed *how);

static void refuse(struct mounting *mounting, const struct mount_closed *how)
{
    if (mounting->stopping) { /* it was told to meanwhile */
        mount_close(mounting->mount, unmounted, mounting);
        return;
    }
    mounting_answer(mounting, service_in_use(mounting->options->dir, how));
}

static void unmounted(void *ctx, const struct mount_closed *how)
{
    struct mounting *mounting = ctx;
    mounting->leaving = false;
    if (how->refused) {
        refuse(mounting, how);
        return;
    }
    mounting->mount = NULL;
    mounting->was_busy = how->was_busy;
    mounting->lost = how->timed_out;
    mounting->pages_lost = how->pages_lost;
    mounting->unpublished = how->unpublished;
    mounting->unlogged = how->unlogged;
    service_unmounted(how);
    if (how->timed_out)
        transacting_broken(mounting);
    if (mounting->stopping)
        end(mounting);
    else
        mounting_stop(mounting);
}

/* The cell fell silent during the last write-back. The journal outlives this process. */
static void report_unsent(struct mounting *mounting)
{
    const uint32_t unsent = unsent_file_changes(&mounting->journal);
    json_t *dropped = save_or_drop(mounting);
    if (unsent || json_array_size(dropped))
        mounting_answer(mounting, json_pack("{s:b, s:b, s:I, s:O}", "ok", 1, "lost", mounting->lost,
                                            "unsent", (json_int_t)unsent, "dropped", dropped));
    json_decref(dropped);
}

static void too_late(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    journal_error("shutdown did not finish in time; exiting anyway");
    entry_remove(&mounting->entry);
    if (!mounting->mount && !mounting->ended)
        report_unsent(mounting);
    _exit(1);
}

/* The time of the mount's end, and of what follows. */
static void set_deadline(struct mounting *mounting, uint32_t ms)
{
    alarm(ms / 1000 + 5); /* should the loop itself be stuck */
    INVARIANT(uv_timer_start(&mounting->deadline, too_late, ms, 0) == 0);
}

/* Without its mount. */
static void end(struct mounting *mounting)
{
    set_deadline(mounting, MOUNTING_STOP_MS);
    other_volumes_unmount(mounting, drain);
}

void mounting_stop(struct mounting *mounting)
{
    if (mounting->stopping)
        return;
    mounting->stopping = true;
    service_listener_close(mounting->txn_listener);
    service_listener_close(mounting->relay_listener);
    mounting->txn_listener = mounting->relay_listener = NULL;
    restarts_stop(mounting);
    if (!mounting->mount) {
        end(mounting);
        return;
    }
    set_deadline(mounting, MOUNT_CLOSE_MS + MOUNTING_STOP_MS);
    if (mounting->subdirectory.mount) /* so that the binding ends, and closes the mount */
        connection_give_up(&mounting->connection);
    else if (!mounting->leaving)
        mount_close(mounting->mount, unmounted, mounting);
}

void mounting_leave(struct mounting *mounting)
{
    if (!mounting->mount || mounting->stopping || mounting->subdirectory.mount) {
        mounting_stop(mounting);
        return;
    }
    if (!mounting->leaving)
        mount_leave(mounting->mount, unmounted, mounting);
    mounting->leaving = true;
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct mounting *mounting = handle->data;
    if (transacting_signal(mounting, number))
        return;
    journal("signal %d", number);
    if (!mounting->ready && !mounting->connection.error.text[0])
        snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
                 "stopped by a signal.");
    mounting->exit_code = mounting->ready ? 0 : 1;
    mounting_stop(mounting);
}

/* --- what the mount and the agent ask of us --- */

static void on_unmounted(void *ctx)
{
    struct mounting *mounting = OWNER(ctx, struct mounting, connection);
    journal("%s was unmounted by another program", mounting->options->dir);
    mounting_stop(mounting);
}

static void space_here(void *ctx, struct env_space *out)
{
    const struct mounting *mounting = OWNER(ctx, struct mounting, connection);
    if (copy_host_alone(mounting))
        store_left(mounting->copy.store, out);
    else
        connection_mount_space(ctx, out);
}

static bool stalled_here(void *ctx)
{
    return !copy_host_alone(OWNER(ctx, struct mounting, connection)) && connection_stalled(ctx);
}

static bool shares_chunks(void *ctx)
{
    const struct connection *connection = ctx;
    return connection->stack.remote && direct_is_offered(connection->stack.remote);
}

static bool is_nolock(const struct mounting *mounting)
{
    return mounting->options->flags && mount_option(mounting->options->flags, MOUNT_NOLOCK);
}

static const char *lock_gap_here(void *ctx)
{
    const struct mounting *mounting = OWNER(ctx, struct mounting, connection);
    if (mounting->as_of || mounting->connection.guest || is_nolock(mounting))
        return "this mount is read-only, and its locks hold only on this machine";
    if (copy_host_alone(mounting))
        return "this machine is disconnected, so other machines do not see its locks. Reconnect it";
    return contract_lock_gap(&mounting->connection.contract);
}

/* --- from time to time --- */

static enum err listen_to_commands(struct mounting *mounting)
{
    char name[80];
    snprintf(name, sizeof name, "%s.control", mounting->entry.id);
    struct control_events events = {.request = mounting_request, .ctx = mounting, .name = name};
    if (!mounting->options->inherited)
        return control_open(&mounting->loop, mounting->entry.folder, &events, &mounting->control);
    const int kept = keeper_file(mounting->options->inherited, KEPT_CONTROL);
    if (!mounting->control)
        mounting->control = control_adopt(&mounting->loop, mounting->entry.folder, &events,
                                          fcntl(kept, F_DUPFD_CLOEXEC, 0));
    return OK;
}

static void announce(struct mounting *mounting);

/* True: the mount's flag is being changed. A read-only file system would raise no events. */
static bool follow_grants(struct mounting *mounting)
{
    const struct connection *connection = &mounting->connection;
    if (!connection->restricted || mounting->transacting || mounting->stopping ||
        mounting->leaving || notifying_is_asked(mounting))
        return false;
    return read_only_flag_follow(
        &mounting->read_only, mounting->mount,
        grants_forbid_changes(connection->writable, mounting->options->subdirectory),
        connection->env->ops->mono_ns(connection->env));
}

static void grants_learned(void *ctx)
{
    follow_grants(ctx);
}

/* Programs that start after the mount command must find its read-only flag in place, and miss no
 * event. */
static void announce_when_ready(struct mounting *mounting)
{
    const enum err events = notifying_state(mounting);
    const bool flags =
        !mounting->options->inherited && follow_grants(mounting) && mounting->read_only.wanted;
    mounting->awaits_ready = flags || events == ERR_AGAIN;
    if (events != OK && events != ERR_AGAIN)
        mounting_fail(mounting);
    else if (!mounting->awaits_ready)
        announce(mounting);
}

static void on_tick(uv_timer_t *timer)
{
    struct mounting *mounting = timer->data;
    uint64_t now = mounting->connection.env->ops->mono_ns(mounting->connection.env);
    if (!mounting->stopping)
        restarts_tick(mounting, now);
    if (mounting->stopping)
        return;
    if (restarts_pending(mounting) && now - mounting->started_ns > RESTART_NS)
        (void)listen_to_commands(mounting);
    if (!mounting->ready && !service_awaited(mounting->options->ready_fd)) {
        snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
                 "the command that started the mount exited before it was ready.");
        mounting_fail(mounting);
        return;
    }
    unsent_file_save(&mounting->journal);
    location_tick(&mounting->connection, now);
    copy_host_tick(mounting);
    other_volumes_tick(mounting->others, now);
    if (mounting->awaits_ready)
        announce_when_ready(mounting);
    if (!mounting->ready)
        return;
    connection_tick(&mounting->connection, now);
    follow_grants(mounting);
    sharing_follow(mounting);
    entry_update(mounting);
    entry_rotate(&mounting->entry);
}

/* --- the start, from its end --- */

/* Nobody else changes what it shows. */
static bool is_settled(const struct mounting *mounting)
{
    return mounting->transacting || mounting->as_of;
}

static uint32_t expire_ms(const struct mounting *mounting)
{
    return is_settled(mounting) ? 0 : (uint32_t)(mounting->connection.contract.expire_ns / 1000000);
}

/* Then there is no need to look for the next request before the answer is there. */
static bool asks_always(const struct mounting *mounting)
{
    const struct contract *contract = &mounting->connection.contract;
    bool remembers = contract_reads_alone(contract) ||       /* core/client/cache/memo.c */
                     contract_traits(contract)->independent; /* grantor.c */
    return (contract->access == ACCESS_REMOTE && !remembers) || mounting->connection.isolated;
}

/* The executor to which the agent sends its requests. */
static struct executor *open_layers(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    struct file_layers layers = {.machine = mounting->machine, .open_cache = caching_open};
    bool shows_snapshots = false;
    if (mounting->as_of) {
        layers.base = as_of_executor(mounting->as_of);
    } else if (sharing_needs_editions(mounting)) {
        layers.store = edition_files_open(&mounting->edition_files, &mounting->journal,
                                          mounting->caching.disk);
    } else if (mounting->transacting || connection->guest || mounting->options->committed) {
        layers = (struct file_layers){.base = transacting_executor(mounting)};
    } else {
        layers.base = copy_host_executor(mounting);
        shows_snapshots = true;
    }
    struct executor *top = stack_attach_files(&connection->stack, &layers);
    copy_host_attach(mounting);
    if (mounting->options->committed) {
        committed_init(&mounting->committed, remote_executor(connection->stack.remote));
        return &mounting->committed;
    }
    if (!shows_snapshots)
        return top;
    top = snapshots_view_init(&mounting->snapshots, top,
                              connection->env->ops->wall_ns(connection->env));
    mounting->snapshots.fixed =
        mounting->options->flags && mount_option(mounting->options->flags, MOUNT_NOSNAPSHOT);
    return top;
}

static bool binds_subdirectory(const struct mounting *mounting)
{
    return mounting->options->subdirectory && !mounting->options->inherited;
}

static void note_name(void *connection, const struct request *request)
{
    recent_names_learn(&OWNER(connection, struct mounting, connection)->journal.names, request);
}

static enum err open_mount(struct mounting *mounting)
{
    if (!caching_begin(mounting) || !sharing_begin(mounting))
        return ERR_NOTSUP;
    mounting->connection.names_callers = true;
    location_tell_limits(&mounting->connection);
    struct executor *executor = open_layers(mounting);
    struct mount_options options = connection_mount_options(&mounting->connection);
    options.dir = mounting->options->dir;
    options.shared = !is_settled(mounting);
    options.judged = mounting->connection.judged;
    options.no_writeback = options.judged; /* such a kernel may not set times: gate.h, A3 */
    options.read_only = mounting->as_of || mounting->connection.guest ||
                        mounting->options->committed || is_nolock(mounting);
    if (mounting->transacting)
        transacting_options(mounting, &options);
    if (mounting->as_of)
        options.present = remote_executor(mounting->connection.stack.remote);
    if (!is_settled(mounting) && !mounting->options->committed)
        options.uuid = mounting->connection.uuid;
    options.editions = mounting->connection.stack.editions;
    options.cache = mounting->caching.files;
    options.machine = sharing_closer(mounting);
    options.activity = &mounting->activity;
    options.expire_ms = expire_ms(mounting);
    options.lease_ms = (uint32_t)(mounting->connection.contract.lease_ns / 1000000);
    options.forks = contract_traits(&mounting->connection.contract)->independent;
    options.caches_links = mounting->connection.contract.page_cache && !options.forks;
    options.leases = mounting->connection.contract.access != ACCESS_REMOTE && !options.expire_ms;
    options.renews = mounting->connection.contract.cache == CACHE_UPDATE;
    options.spin_us = asks_always(mounting) ? UINT32_MAX : 0;
    options.allow_other |= mounting->options->allow_other;
    options.hides = mounting->options->hides;
    options.flags = mounting->options->flags;
    if (mounting->options->source)
        options.fsname = mounting->options->source;
    options.keeping = mounting->restarts.keeper ? &mounting->restarts.keeping : NULL;
    options.on_unmounted = on_unmounted;
    options.answered = note_name;
    options.space = space_here;
    options.stalled = stalled_here;
    options.lock_gap = lock_gap_here;
    options.describe_state = attributes_of_state;
    options.describe_node = attributes_of_node;
    options.shares_chunks = options.read_only || mounting->transacting ? NULL : shares_chunks;
    struct agent_limits limits = agent_limits_default();
    enum err err = agent_new(mounting->connection.env, executor, &limits, &mounting->agent);
    err = err ? err : notifying_prepare(mounting, &options);
    if (err == OK && binds_subdirectory(mounting))
        err = subdirectory_stage(&mounting->subdirectory, mounting->options->home, &options);
    if (err == OK)
        err = mount_open(mounting->connection.env, mounting->agent, &options, &mounting->mount,
                         &mounting->connection.error);
    if (err == OK)
        sharing_follow(mounting);
    return err;
}

static void listen_to_users(struct mounting *mounting)
{
    const char *home = mounting->options->home;
    mounting->txn_listener = service_listener_open(&mounting->loop, TXN_SERVICE_TITLE, home);
    if (!mounting->as_of)
        mounting->relay_listener =
            service_listener_open(&mounting->loop, RELAY_SERVICE_TITLE, home);
}

static void announce(struct mounting *mounting)
{
    struct remote_status status;
    char view[256];
    if (mounting->options->background && !mounting->options->inherited)
        setsid(); /* before, it may have been in the group of whoever mounts (admin/start.c) */
    remote_status(mounting->connection.stack.remote, &status);
    mounting->ready = true;
    if (geteuid() == 0 && !mounting->options->transaction)
        listen_to_users(mounting);
    mounting->connection.grants_learned = grants_learned;
    restarts_mounted(mounting);
    entry_update(mounting);
    if (mounting->options->inherited)
        (void)listen_to_commands(mounting);
    journal("'%s' is mounted at %s: %s", mounting->connection.volume, mounting->options->dir,
            view_print(&status.view, view, sizeof view));
    json_t *answer = json_pack("{s:b, s:I, s:s}", "ok", 1, "pid", (json_int_t)getpid(), "id",
                               mounting->entry.id);
    restarts_report(mounting, answer);
    service_answer(mounting->options->ready_fd, answer);
    if (mounting->mounted)
        mounting->mounted(mounting);
}

static void placed(struct mounting *mounting)
{
    notifying_begin(mounting);
    announce_when_ready(mounting);
}

static void subdirectory_bound(struct subdirectory *subdirectory, enum err err)
{
    struct mounting *mounting = OWNER(subdirectory, struct mounting, subdirectory);
    if (mounting->stopping)
        mount_close(mounting->mount, unmounted, mounting);
    else if (err != OK)
        mounting_fail(mounting);
    else
        placed(mounting);
}

void mounting_mount(struct mounting *mounting, void (*mounted)(struct mounting *mounting))
{
    struct store_error *error = &mounting->connection.error;
    mounting->mounted = mounted;
    mounting->subdirectory = (struct subdirectory){.volume = mounting->connection.volume,
                                                   .path = mounting->options->subdirectory,
                                                   .point = mounting->options->dir,
                                                   .error = error,
                                                   .done = subdirectory_bound};
    enum err err = open_mount(mounting);
    if (err != OK) {
        if (!error->text[0])
            snprintf(error->text, sizeof error->text, "cannot mount: %s.", err_text(err));
        mounting_fail(mounting);
    } else if (binds_subdirectory(mounting)) {
        subdirectory_bind(&mounting->subdirectory, mounting->connection.env, mounting->mount);
    } else {
        placed(mounting);
    }
}

static bool refuse_guest(struct mounting *mounting)
{
    bool transacts = mounting->options->transaction != NULL;
    if (!mounting->connection.guest || (!transacts && !mounting->options->at_ns))
        return false;
    snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
             "this machine is a guest of the cell, and can only read the current state; %s is for "
             "members of the cell.",
             transacts ? "a transaction" : "reading earlier states");
    mounting_fail(mounting);
    return true;
}

static bool refuse_committed(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    if (!mounting->options->committed ||
        contract_offers(&connection->contract, FEATURE_COMMITTED_READS, connection->volume,
                        &connection->error) == OK)
        return false;
    mounting_fail(mounting);
    return true;
}

static bool refuse_in_transaction(struct mounting *mounting)
{
    const char *volumes = getenv(TRANSACTION_VOLUMES);
    char uuid[VOLUME_UUID_TEXT];
    record_uuid_print(mounting->connection.uuid, uuid);
    if (mounting->connection.isolated || !volumes || !strstr(volumes, uuid))
        return false;
    err_say(&mounting->connection.error, ERR_BUSY,
            "a new mount of '%s' would bypass the transaction. Mount it before pactfs txn.",
            mounting->connection.volume);
    mounting_fail(mounting);
    return true;
}

static void reached(void *ctx, enum err err)
{
    struct mounting *mounting = ctx;
    if (mounting->stopping)
        return;
    if (err != OK)
        mounting_fail(mounting);
    else if (refuse_guest(mounting) || refuse_committed(mounting) ||
             refuse_in_transaction(mounting))
        return;
    else if (mounting->options->transaction)
        transacting_begin(mounting);
    else if (mounting->options->at_ns)
        as_of_begin(mounting);
    else
        mounting_mount(mounting, NULL);
}

/* Said once for each reason. */
static void waits(void *ctx, const char *why)
{
    struct mounting *mounting = ctx;
    if (strcmp(mounting->waits_for, why) == 0)
        return;
    snprintf(mounting->waits_for, sizeof mounting->waits_for, "%s", why);
    journal("%s", why);
    service_waits(mounting->options->ready_fd, why);
}

static enum err open_control(struct mounting *mounting)
{
    enum err err = entry_write(mounting);
    restarts_begin(mounting);
    if (mounting->options->inherited) /* it goes on with a full disk, too */
        return OK;
    if (err == OK)
        err = listen_to_commands(mounting);
    if (err != OK)
        return err_say(&mounting->connection.error, err, "cannot write to %.200s/%s: %s.",
                       mounting->options->home, "mounts", err_text(err));
    return err;
}

static struct signer *kept_key(void *ctx)
{
    return unsent_file_key(&((struct mounting *)ctx)->journal);
}

static void open_journal(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    if (connection->isolated || connection->guest)
        return;
    const struct keeper *inherited = mounting->options->inherited;
    unsent_file_open(&mounting->journal, connection->home, &mounting->options->volume,
                     inherited != NULL, inherited ? dup(keeper_file(inherited, KEPT_JOURNAL)) : -1);
    connection->events.journal = &mounting->journal.region;
    connection->kept_key = kept_key;
}

static enum err start(struct mounting *mounting)
{
    struct connection *connection = &mounting->connection;
    enum err err = connection_open(connection);
    bool taken = copy_host_find(mounting), expired = taken && err == ERR_CERTIFICATE;
    if (expired) /* the cell will say so; until then there is the copy */
        err = OK;
    if (err == OK && !mounting->options->transaction)
        err = entry_open(mounting);
    if (err == OK && !mounting->options->transaction)
        err = open_control(mounting);
    if (err == OK)
        open_journal(mounting);
    if (err == OK && expired)
        journal_error("%s", connection->error.text);
    if (err != OK || !taken)
        return err == OK ? connection_begin(connection) : err;
    connection->error.text[0] = 0;
    copy_host_begin(mounting);
    return OK;
}

static void open_loop(struct mounting *mounting)
{
    uv_loop_t *loop = &mounting->loop;
    INVARIANT(uv_loop_init(loop) == 0);
    INVARIANT(env_uv_new(loop, &mounting->connection.env) == OK);
    env_uv_cache(mounting->connection.env, COPY_CACHE);
    INVARIANT(uv_signal_init(loop, &mounting->term) == 0);
    INVARIANT(uv_signal_init(loop, &mounting->interrupt) == 0);
    INVARIANT(uv_timer_init(loop, &mounting->deadline) == 0);
    INVARIANT(uv_timer_init(loop, &mounting->tick) == 0);
    INVARIANT(uv_timer_init(loop, &mounting->later) == 0);
    mounting->term.data = mounting->interrupt.data = mounting->deadline.data = mounting;
    mounting->tick.data = mounting->later.data = mounting;
    signal(SIGPIPE, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    INVARIANT(uv_signal_start(&mounting->term, on_signal, SIGTERM) == 0);
    INVARIANT(uv_signal_start(&mounting->interrupt, on_signal, SIGINT) == 0);
    INVARIANT(uv_timer_start(&mounting->tick, on_tick, TICK_MS, TICK_MS) == 0);
    mounting->started_ns = mounting->connection.env->ops->mono_ns(mounting->connection.env);
}

static void prepare_connection(struct mounting *mounting, const struct mounting_options *options)
{
    mounting->connection.home = options->home;
    mounting->connection.mount_point = options->dir;
    mounting->connection.mount_activity = &mounting->activity;
    mounting->connection.loop = &mounting->loop;
    mounting->connection.isolated = options->transaction || options->at_ns;
    mounting->connection.resumes = options->inherited != NULL;
    mounting->connection.ready = reached;
    mounting->connection.patience_ns = options->patience_ns;
    mounting->connection.outage_ns = options->transaction ? TRANSACTION_OUTAGE_NS : 0;
    mounting->connection.waits = waits;
    client_events_attach(mounting);
    connection_aim(&mounting->connection, &options->volume);
}

int mounting_run(const struct mounting_options *options)
{
    mallopt(M_ARENA_MAX, HEAPS);
    heap_keep_buffers();
    struct mounting *mounting = zalloc(sizeof *mounting);
    mounting->options = options;
    mounting->entry.folder = mounting->journal.lock = -1;
    mounting->activity.name = program_name;
    logging_watch(&mounting->activity, program_slow, mounting);
    prepare_connection(mounting, options);
    priority_raise();
    process_allow_many_files(); /* the draft of each open file takes some */
    open_loop(mounting);
    enum err err = start(mounting);
    if (err != OK) {
        if (!mounting->connection.error.text[0])
            snprintf(mounting->connection.error.text, sizeof mounting->connection.error.text,
                     "cannot start: %s.", err_text(err));
        mounting_fail(mounting);
    }
    uv_run(&mounting->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&mounting->loop) == 0);
    int code = mounting->exit_code;
    restarts_free(mounting);
    transacting_free(mounting);
    as_of_free(mounting->as_of);
    other_volumes_free(mounting->others);
    connection_free(&mounting->connection);
    activity_free(&mounting->activity);
    free(mounting);
    return code;
}
