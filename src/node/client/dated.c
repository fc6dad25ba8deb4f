/* SPDX-License-Identifier: MIT
 *
 * dated.c: see dated.h. A worker asks, because the connection has only one question at a time.
 */
#include "node/client/dated.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/control/refusal.h"
#include "io/json.h"

#define NODES_ASKED 16u
#define ASK_MS      6000u
#define PAUSE_NS    UINT64_C(250000000)
#define TIMEOUT_NS  UINT64_C(30000000000) /* outlasts a failover */

struct dated {
    struct env_job job;
    struct env_timer pause;
    struct env *env;
    uint64_t ns, deadline_ns;
    void (*done)(void *ctx, enum err err);
    void *ctx;
    /* for the worker; the connection may change meanwhile */
    struct cell_file file;
    char tls[HOME_PATH_MAX + 8], *request;
    const char *certificate;
    uint32_t first; /* of the nodes that are asked */
    enum err err;
};

static enum err judge(const json_t *answer, uint64_t ns)
{
    const json_t *periods = json_object_get(answer, "periods");
    if (!answer || refusal_is_transient(answer))
        return ERR_AGAIN;
    for (size_t i = 0; i < json_array_size(periods); i++) {
        const json_t *period = json_array_get(periods, i);
        if (ns > (uint64_t)json_get_integer(period, "from") &&
            ns < (uint64_t)json_get_integer(period, "to"))
            return ERR_SNAPSHOT_GONE;
    }
    return OK;
}

static void ask_nodes(struct env_job *job)
{
    struct dated *d = OWNER(job, struct dated, job);
    const char *addresses[NODES_ASKED + 1] = {NULL};
    struct store_error error;
    char *text = NULL;
    for (uint32_t i = 0; i < d->file.node_count && i < NODES_ASKED; i++)
        addresses[i] = d->file.nodes[(d->first + i) % d->file.node_count].address;
    const struct transport_call call = {.dir = d->tls,
                                        .name = d->certificate,
                                        .addresses = addresses,
                                        .text = d->request,
                                        .timeout_ms = ASK_MS};
    json_t *answer = transport_call(&call, &text, &error) == OK ? json_loads(text, 0, NULL) : NULL;
    d->err = judge(answer, d->ns);
    d->first++;
    json_decref(answer);
    free(text);
}

static void answered(struct env_job *job)
{
    struct dated *d = OWNER(job, struct dated, job);
    if (d->err == ERR_AGAIN && d->env->ops->mono_ns(d->env) < d->deadline_ns) {
        d->env->ops->timer_start(d->env, &d->pause, PAUSE_NS);
        return;
    }
    d->env->ops->timer_stop(d->env, &d->pause);
    d->done(d->ctx, d->err);
    free(d->request);
    free(d);
}

static void submit(struct env_timer *timer)
{
    struct dated *d = OWNER(timer, struct dated, pause);
    d->job = (struct env_job){.run = ask_nodes, .done = answered};
    d->env->ops->submit(d->env, &d->job);
}

void dated_check(const struct connection *connection, uint64_t ns,
                 void (*done)(void *ctx, enum err err), void *ctx)
{
    char uuid[33];
    struct dated *d = zalloc(sizeof *d);
    INVARIANT(ns > 0 && connection->file);
    record_uuid_print(connection->uuid, uuid);
    json_t *request = json_pack("{s:s, s:s}", "request", "volume-undated", "volume", uuid);
    d->request = allocated(json_dumps(request, JSON_COMPACT));
    json_decref(request);
    d->env = connection->env;
    d->ns = ns;
    d->deadline_ns = d->env->ops->mono_ns(d->env) + TIMEOUT_NS;
    d->done = done;
    d->ctx = ctx;
    d->file = *connection->file;
    memcpy(d->tls, connection->tls, sizeof d->tls);
    d->certificate = connection->certificate;
    d->pause.fire = submit;
    submit(&d->pause);
}
