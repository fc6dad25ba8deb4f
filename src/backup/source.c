/* SPDX-License-Identifier: MIT
 *
 * source.c: see source.h.
 */
#include "backup/source.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/mounts.h"
#include "admin/wait.h"
#include "core/base/assert.h"
#include "io/uv/env_uv.h"
#include "node/cell/machines/renewal.h"

#define TICK_MS  100u
#define POLL_NS  UINT64_C(20000000)
#define PULSE_NS UINT64_C(500000000)

/* --- questions --- */

static void ended(struct request *request)
{
    ((struct ask *)(void *)request)->over = true;
}

static void keep_name(struct ask *ask)
{
    struct fs_op *op = &ask->request.op;
    INVARIANT(op->name.len <= FS_NAME_MAX);
    if (op->name.len)
        memcpy(ask->name, op->name.data, op->name.len);
    op->name.data = (const uint8_t *)ask->name;
}

struct ask *source_ask(struct source *source, const struct fs_op *op)
{
    struct ask *ask = source->free;
    if (ask)
        source->free = ask->next;
    else
        ask = zalloc(sizeof *ask);
    ask->source = source;
    ask->over = false;
    source->asked_ns = source->env->ops->mono_ns(source->env);
    request_begin(&ask->request);
    ask->request.op = *op;
    ask->request.op.cred = source->cred;
    ask->request.done = ended;
    keep_name(ask);
    if (op->code == FS_READ && ask->room < op->length) {
        free(ask->data);
        ask->data = allocated(malloc(op->length));
        ask->room = op->length;
    }
    ask->request.into = op->code == FS_READ ? ask->data : NULL;
    struct executor *executor = source->held ? &source->moment.executor : source->inner;
    if (executor->ops->execute(executor, &ask->request))
        ask->over = true;
    return ask;
}

enum err source_await(struct ask *ask)
{
    while (!ask->over)
        uv_run(&ask->source->loop, UV_RUN_ONCE);
    return ask->request.err;
}

void source_done(struct ask *ask)
{
    source_await(ask);
    INVARIANT(ask != ask->source->free);
    request_end(&ask->request);
    ask->next = ask->source->free;
    ask->source->free = ask;
}

/* --- writing --- */

struct writing {
    struct env_wait wait; /* first: it is cast back */
    int fd;
    struct bytes bytes;
    enum err err;
    bool over;
};

static void write_there(struct env_wait *wait)
{
    struct writing *w = (struct writing *)(void *)wait;
    while (w->bytes.len && w->err == OK) {
        ssize_t n = write(w->fd, w->bytes.data, w->bytes.len);
        if (n >= 0)
            w->bytes = (struct bytes){w->bytes.data + n, w->bytes.len - (size_t)n};
        else if (errno != EINTR)
            w->err = err_from_errno(errno);
    }
}

static void written(struct env_wait *wait)
{
    ((struct writing *)(void *)wait)->over = true;
}

enum err source_write(void *ctx, int fd, struct bytes bytes)
{
    struct source *source = ctx;
    struct writing w = {{.run = write_there, .done = written}, .fd = fd, .bytes = bytes};
    env_uv_wait(source->env, &w.wait);
    while (!w.over)
        uv_run(&source->loop, UV_RUN_ONCE);
    return w.err;
}

/* --- beginning --- */

/* Where replicas remember nothing of their clients, they soon forget a state that nobody reads. */
static void pulse(struct source *source, uint64_t now)
{
    if (source->pulse && source->pulse->over) {
        source_done(source->pulse);
        source->pulse = NULL;
    }
    if (source->reads && !source->pulse && now - source->asked_ns > PULSE_NS)
        source->pulse = source_ask(source, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO});
}

static void answered(void *ctx, enum err err)
{
    struct source *source = ctx;
    source->err = err;
    source->answered = true;
}

static void on_tick(uv_timer_t *timer)
{
    struct source *source = timer->data;
    uint64_t now = source->env->ops->mono_ns(source->env);
    pulse(source, now);
    if (!source->of_cell)
        return;
    location_tick(&source->connection, now);
    if (source->connection.stack.remote)
        connection_tick(&source->connection, now);
}

static void take_user(struct source *source)
{
    bool trusted = geteuid() == 0 || !source->of_cell; /* a home is its owner's */
    int count = getgroups(0, NULL);
    source->groups = zarray((size_t)(count > 0 ? count : 0) + 1, sizeof *source->groups);
    count = getgroups(count > 0 ? count : 0, source->groups);
    source->cred = (struct fs_cred){.uid = geteuid(),
                                    .gid = getegid(),
                                    .groups = source->groups,
                                    .group_count = count > 0 ? (uint32_t)count : 0,
                                    .checked = trusted};
}

static void heard(void *ctx, uint32_t from, const struct message *message)
{
    struct source *source = ctx;
    if (message->kind != MESSAGE_REPLY || !source->reads)
        return;
    source->switched |= (source->replica && source->replica != from) ||
                        message->err == ERR_SNAPSHOT_GONE || message->err == ERR_SESSION;
    source->replica = from;
}

static void say_waiting(void *ctx, const char *why)
{
    (void)ctx;
    fprintf(stderr, "waiting: %s\n", why);
}

static void note_outdated(void *ctx)
{
    ((struct source *)ctx)->is_outdated = true;
}

static enum err open_cell(struct source *source, const char *home, const struct volume_id *volume)
{
    struct connection *c = &source->connection;
    *c = (struct connection){.home = home,
                             .loop = &source->loop,
                             .env = source->env,
                             .quiet = true,
                             .isolated = true,
                             .outage_ns = WAIT_FAILOVER_MS * UINT64_C(1000000),
                             .waits = say_waiting,
                             .heard = heard,
                             .ready = answered,
                             .events = {.forgot = note_outdated, .ctx = source}};
    connection_aim(c, volume);
    mounts_note_seen(home, volume);
    enum err err = connection_open(c);
    if (err == OK)
        err = connection_begin(c);
    while (err == OK && !source->answered)
        uv_run(&source->loop, UV_RUN_ONCE);
    if (err == OK)
        err = source->err;
    if (err != OK) {
        source->error = c->error;
        return err;
    }
    whence_init(&source->whence, remote_executor(c->stack.remote));
    source->inner = c->judged ? &source->whence.executor : remote_executor(c->stack.remote);
    return OK;
}

enum err source_open(struct source *source, const char *home, const struct volume_id *volume)
{
    *source = (struct source){.of_cell = volume != NULL};
    INVARIANT(uv_loop_init(&source->loop) == 0);
    INVARIANT(env_uv_new(&source->loop, &source->env) == OK);
    INVARIANT(uv_timer_init(&source->loop, &source->tick) == 0);
    source->tick.data = source;
    take_user(source);
    INVARIANT(uv_timer_start(&source->tick, on_tick, TICK_MS, TICK_MS) == 0);
    enum err err = volume ? open_cell(source, home, volume)
                          : node_lines_open(&source->node, &source->loop, home);
    if (err != OK && !volume)
        err_say(&source->error, err,
                "the volume in %.300s is not running. Start it with: pactfs up", home);
    if (err == OK && !volume)
        source->inner = &source->node.executor;
    return err;
}

static enum err await_answer(struct source *source)
{
    while (!source->answered)
        uv_run(&source->loop, UV_RUN_ONCE);
    return source->err;
}

static enum err hold(struct source *source, uint64_t *at)
{
    struct env *env = source->env;
    const uint64_t latest = UINT64_MAX; /* clocks may have been ahead, and stamps still are */
    moment_init(&source->moment, source->inner, env->ops->random(env) | 1);
    source->moment.passes_barrier =
        source->of_cell && !source->state && !source_is_byzantine(source);
    source->answered = false;
    source->held = true;
    source->replica = 0;
    source->switched = false;
    if (source->of_snapshot)
        moment_begin_snapshot(&source->moment, source->state, answered, source);
    else
        moment_begin_state(&source->moment, source->state ? source->state : latest, answered,
                           source);
    enum err err = await_answer(source);
    source->reads = err == OK;
    *at = source->moment.time;
    return err;
}

static enum err await_write_leases(struct source *source)
{
    struct ask *ask = source_ask(
        source, &(struct fs_op){.code = FS_GETATTR, .ino = FS_ROOT_INO, .flags = FS_BEGIN_BARRIER});
    const enum err err = source_await(ask);
    source_done(ask);
    return err;
}

/* Whoever finds the source outdated has to know which sites are unreachable. */
enum err source_hold(struct source *source, uint64_t *at)
{
    enum err err = source_is_byzantine(source) ? await_write_leases(source) : OK;
    if (err == OK)
        err = hold(source, at);
    if (err != ERR_FORKED || !source->is_outdated)
        return err;
    source_let_go(source);
    return hold(source, at);
}

struct bytes source_seen(const struct source *source)
{
    return remote_seen(source->connection.stack.remote);
}

void source_name_history(const struct source *source, struct backup_begin *begin)
{
    struct remote_status status = {.view = {0}};
    if (source->of_cell)
        remote_status(source->connection.stack.remote, &status);
    begin->ancestry = source->moment.ancestry;
    begin->view = source_has_common_stamps(source) ? status.view.number : source->moment.clock;
}

struct backup_reading source_reading(const struct source *source)
{
    return (struct backup_reading){.state = source->of_snapshot ? READS_SNAPSHOT
                                            : source->state     ? READS_TIME
                                                                : READS_PRESENT,
                                   .own_stamps = !source_has_common_stamps(source)};
}

bool source_lapsed(const struct source *source)
{
    return source->moment.unproven || (source->switched && !source_has_common_stamps(source));
}

bool source_has_common_stamps(const struct source *source)
{
    return !source->of_cell || !contract_is_lazy(&source->connection.contract);
}

bool source_revives(const struct source *source)
{
    return source->of_cell &&
           (source->connection.contract.apart || contract_is_lazy(&source->connection.contract));
}

bool source_is_byzantine(const struct source *source)
{
    return source->of_cell && source->connection.stack.jury;
}

bool source_is_bound(const struct source *source)
{
    return source->of_cell && (source->connection.judged || source->connection.limited);
}

void source_poll(void *ctx)
{
    struct source *source = ctx;
    uint64_t now = source->env->ops->mono_ns(source->env);
    if (now - source->polled_ns < POLL_NS)
        return;
    source->polled_ns = now;
    uv_run(&source->loop, UV_RUN_NOWAIT);
}

void source_wait_until(struct source *source, uint64_t ns)
{
    for (uint64_t now; (now = source->env->ops->mono_ns(source->env)) < ns;) {
        usleep((useconds_t)((ns - now < POLL_NS ? ns - now : POLL_NS) / 1000));
        source_poll(source);
    }
}

/* --- the end --- */

static void closed(void *ctx)
{
    struct source *source = ctx;
    source->closed = true;
}

void source_let_go(struct source *source)
{
    if (!source->held)
        return;
    source->held = source->reads = false;
    struct ask *last_pulse = source->pulse;
    source->pulse = NULL; /* else a tick during the wait would end it, too */
    if (last_pulse)
        source_done(last_pulse);
    source->answered = false;
    moment_end(&source->moment, answered, source);
    await_answer(source);
    moment_free(&source->moment);
}

void source_free(struct source *source)
{
    source_let_go(source);
    while (source->free) {
        struct ask *ask = source->free;
        source->free = ask->next;
        request_free(&ask->request);
        free(ask->data);
        free(ask);
    }
    if (source->of_cell) {
        connection_close(&source->connection, closed, source);
        while (!source->closed)
            uv_run(&source->loop, UV_RUN_ONCE);
        if (source->inner)
            renewal_by_command(source->connection.forward.home, source->connection.file);
        connection_free(&source->connection);
    } else {
        node_lines_close(&source->node);
    }
    env_uv_free(source->env);
    uv_close((uv_handle_t *)&source->tick, NULL);
    uv_run(&source->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&source->loop) == 0);
    node_lines_free(&source->node);
    whence_free(&source->whence);
    free(source->groups);
}
