/* SPDX-License-Identifier: MIT
 *
 * errand.c: see errand.h.
 */
#include "node/client/errand.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "core/contract/grace.h"
#include "core/replica/barrier.h"
#include "io/json.h"
#include "io/uv/env_uv.h"
#include "node/cell/machines/renewal.h"
#include "node/client/connection.h"
#include "node/client/relay.h"

#define TICK_MS     100u
#define GROUPS_MOST 1024
#define EXPLAIN_NS  UINT64_C(4000000000) /* a client counts as silent by then */

struct errand {
    uv_loop_t loop;
    uv_timer_t tick;
    struct connection connection;
    struct request request;
    gid_t groups[GROUPS_MOST];
    uint64_t asked_ns;                            /* 0: nothing */
    void (*explain)(const struct errand *errand); /* or NULL */
    bool ready, closed, gave_up;
    enum err begun;
    /* Of a relayed errand, whose connection has only the volume's name and contract; else -1. */
    int channel;
    struct arena reply;
};

static uint64_t waited_ns(const struct errand *errand)
{
    struct env *env = errand->connection.env;
    return errand->asked_ns ? env->ops->mono_ns(env) - errand->asked_ns : 0;
}

/* The session is renewed once in each `failover`, also while a request waits. */
static bool is_reachable(const struct connection *connection)
{
    const struct remote *remote = connection->stack.remote;
    return remote && remote_unheard(remote) < 3 * connection->contract.failover_ns;
}

static uint64_t patience_ns(const struct errand *errand)
{
    const struct contract *contract = &errand->connection.contract;
    const uint64_t barrier = barrier_precedes(&errand->request.op) && contract_is_lazy(contract)
                                 ? BARRIER_MOST_FAILOVERS * contract->failover_ns
                                 : 0;
    const uint64_t more =
        is_reachable(&errand->connection) ? contract_grace_ns(contract) + barrier : 0;
    return ERRAND_PATIENCE_MS * UINT64_C(1000000) + more;
}

static void on_tick(uv_timer_t *timer)
{
    struct errand *errand = timer->data;
    struct connection *connection = &errand->connection;
    uint64_t now = connection->env->ops->mono_ns(connection->env);
    location_tick(connection, now);
    if (connection->stack.remote && errand->ready)
        connection_tick(connection, now);
    if (errand->asked_ns && waited_ns(errand) > patience_ns(errand)) {
        errand->gave_up = true;
        connection_give_up(connection);
    }
}

static void ready(void *ctx, enum err err)
{
    struct errand *errand = ctx;
    errand->ready = true;
    errand->begun = err;
}

static void closed(void *ctx)
{
    ((struct errand *)ctx)->closed = true;
}

static void wait_for(struct errand *errand, const bool *what)
{
    while (!*what)
        uv_run(&errand->loop, UV_RUN_ONCE);
}

/* --- asking --- */

const char *errand_home(const struct errand *errand)
{
    return errand->connection.forward.home;
}

const struct contract *errand_contract(const struct errand *errand)
{
    return &errand->connection.contract;
}

const char *errand_contract_text(const struct errand *errand)
{
    const char *exact = json_get_string(errand->connection.told, "exact_contract");
    return exact ? exact : json_get_string(errand->connection.told, "contract");
}

enum err errand_offers(const struct errand *errand, enum feature feature, struct store_error *why)
{
    return contract_offers(&errand->connection.contract, feature, errand->connection.volume, why);
}

struct request *errand_request(struct errand *errand)
{
    int count = getgroups(GROUPS_MOST, errand->groups);
    request_end(&errand->request);
    request_begin(&errand->request);
    errand->request.op.cred = (struct fs_cred){.uid = geteuid(),
                                               .gid = getegid(),
                                               .groups = errand->groups,
                                               .group_count = count > 0 ? (uint32_t)count : 0,
                                               .checked = geteuid() == 0};
    return &errand->request;
}

static void answered(struct request *request)
{
    *(bool *)request->ctx = true;
}

static enum err run(struct errand *errand, bool (*what)(struct executor *, struct request *))
{
    struct env *env = errand->connection.env;
    bool done = false;
    errand->request.done = answered;
    errand->request.ctx = &done;
    errand->asked_ns = env->ops->mono_ns(env);
    done = what(remote_executor(errand->connection.stack.remote), &errand->request);
    while (!done && waited_ns(errand) < EXPLAIN_NS)
        uv_run(&errand->loop, UV_RUN_ONCE);
    if (!done && errand->explain && is_reachable(&errand->connection))
        errand->explain(errand);
    wait_for(errand, &done);
    errand->asked_ns = 0;
    if (errand->gave_up && errand->request.err == ERR_IO) /* no disk has failed */
        errand->request.err = ERR_UNSURE;
    return errand->request.err;
}

static enum err run_relayed(struct errand *errand)
{
    struct request *request = &errand->request;
    struct message message = {.kind = MESSAGE_REQUEST, .request.op = request->op};
    if (request->op.code == FS_WRITE)
        message.payload = request->op.value;
    arena_reset(&errand->reply);
    if (!relay_send(errand->channel, &message, -1) ||
        !relay_receive(errand->channel, &errand->reply, &message, NULL) ||
        message.kind != MESSAGE_REPLY ||
        message.payload.len > (request->into ? request->op.length : 0))
        return request->err = fs_only_reads(&request->op) ? ERR_UNREACHABLE : ERR_UNSURE;
    request->result = message.reply.result;
    if (request->into)
        request->result.length = message.payload.len;
    if (request->into && message.payload.len)
        memcpy(request->into, message.payload.data, message.payload.len);
    return request->err = message.err;
}

enum err errand_do(struct errand *errand)
{
    if (errand->channel >= 0)
        return run_relayed(errand);
    return run(errand, remote_executor(errand->connection.stack.remote)->ops->execute);
}

void errand_explain_waits(struct errand *errand, void (*say)(const struct errand *errand))
{
    errand->explain = say;
}

bool errand_is_guest(const struct errand *errand)
{
    return errand->connection.guest;
}

bool errand_is_restricted(const struct errand *errand)
{
    return errand->connection.restricted;
}

struct remote *errand_remote(struct errand *errand)
{
    return errand->connection.stack.remote;
}

enum err errand_wait(struct errand *errand, struct store_error *why)
{
    uv_run(&errand->loop, UV_RUN_ONCE);
    return connection_refusal(&errand->connection, why);
}

/* --- beginning and ending --- */

static void end(struct errand *errand)
{
    connection_close(&errand->connection, closed, errand);
    wait_for(errand, &errand->closed);
    request_free(&errand->request);
    env_uv_free(errand->connection.env);
    uv_close((uv_handle_t *)&errand->tick, NULL);
    uv_run(&errand->loop, UV_RUN_DEFAULT);
    INVARIANT(uv_loop_close(&errand->loop) == 0);
    if (errand->begun == OK)
        renewal_by_command(errand->connection.forward.home, errand->connection.file);
    connection_free(&errand->connection);
    free(errand);
}

const struct fs_result *errand_result(const struct errand *errand)
{
    return &errand->request.result;
}

static void end_relayed(struct errand *errand)
{
    if (errand->channel >= 0)
        close(errand->channel);
    request_free(&errand->request);
    arena_free(&errand->reply);
    free(errand);
}

/* Root's process closes its own errand when it sees the end, and replies with the outcome. */
static enum err close_relayed(struct errand *errand)
{
    struct message last;
    const bool replied = shutdown(errand->channel, SHUT_WR) == 0 &&
                         relay_receive(errand->channel, &errand->reply, &last, NULL);
    const enum err err = replied ? last.err : ERR_UNSURE;
    end_relayed(errand);
    return err;
}

enum err errand_close(struct errand *errand)
{
    if (!errand)
        return OK;
    if (errand->channel >= 0)
        return close_relayed(errand);
    errand_request(errand);
    enum err err = run(errand, remote_executor(errand->connection.stack.remote)->ops->sync);
    end(errand);
    return err;
}

struct errand *errand_reach(const char *home, const struct volume_id *volume, uint32_t outage_ms,
                            struct store_error *error)
{
    struct errand *errand = zalloc(sizeof *errand);
    struct connection *connection = &errand->connection;
    INVARIANT(uv_loop_init(&errand->loop) == 0 && uv_timer_init(&errand->loop, &errand->tick) == 0);
    INVARIANT(env_uv_new(&errand->loop, &connection->env) == OK);
    errand->channel = -1;
    errand->tick.data = errand;
    INVARIANT(uv_timer_start(&errand->tick, on_tick, TICK_MS, TICK_MS) == 0);
    connection->home = home;
    connection->loop = &errand->loop;
    connection->quiet = connection->isolated = true;
    connection->ready = ready;
    connection->outage_ns = outage_ms * UINT64_C(1000000);
    connection->events = (struct remote_options){.ctx = errand};
    connection_aim(connection, volume);
    request_begin(&errand->request);
    errand->begun = connection_open(connection);
    if (errand->begun == OK)
        errand->begun = connection_begin(connection);
    if (errand->begun == OK)
        wait_for(errand, &errand->ready);
    if (errand->begun == OK)
        return errand;
    *error = connection->error;
    end(errand);
    return NULL;
}

struct errand *errand_open(const char *home, const char *name, struct store_error *error)
{
    struct volume_id volume = {.by_name = true};
    snprintf(volume.name, sizeof volume.name, "%s", name);
    return errand_reach(home, &volume, ERRAND_PATIENCE_MS, error);
}

static enum err greet(struct errand *errand, int point, struct store_error *error)
{
    struct connection *connection = &errand->connection;
    struct contract_fault fault;
    json_t *answer = relay_call(errand->channel, json_object(), &point);
    const char *volume = json_get_string(answer, "volume"), *why = json_get_string(answer, "error");
    const char *contract = json_get_string(answer, "contract");
    enum err err = OK;
    if (volume && contract &&
        contract_parse(bytes_from(contract), &connection->contract, &fault) == OK)
        (void)snprintf(connection->volume, sizeof connection->volume, "%s", volume);
    else
        err = err_say(error, ERR_FAILED, "%s",
                      why ? why : "root's mount runs a newer version of PactFS.");
    json_decref(answer);
    return err;
}

struct errand *errand_relay(const char *point, const char *address, struct store_error *error)
{
    struct errand *errand = zalloc(sizeof *errand);
    const int opened = open(point, O_PATH | O_CLOEXEC);
    arena_init(&errand->reply);
    request_begin(&errand->request);
    errand->channel = opened < 0 ? -1 : relay_connect(address);
    const enum err err =
        errand->channel >= 0
            ? greet(errand, opened, error)
            : err_say(error, ERR_UNREACHABLE,
                      "cannot reach the process of the mount at %.300s: %s. Run the "
                      "command outside a container or sandbox.",
                      point, strerror(errno));
    if (opened >= 0)
        close(opened);
    if (err == OK)
        return errand;
    end_relayed(errand);
    return NULL;
}

int errand_channel(const struct errand *errand)
{
    return errand->channel;
}

const char *errand_volume(const struct errand *errand)
{
    return errand->connection.volume;
}
