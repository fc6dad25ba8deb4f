/* SPDX-License-Identifier: MIT
 *
 * last_member.c: see last_member.h.
 *
 * etcd is started as it would be, to see whether the others answer; then once with the order to
 * forget them all. What it has then is as durable as before, and the node starts as always.
 */
#include "node/cell/registry/last_member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/etcd/child.h"
#include "io/json.h"
#include "io/tls/transport.h"
#include "node/cell/setup_private.h"
#include "node/cell_file.h"

#define OTHERS_MS 15000u /* for the others to be heard of, on a machine that is busy */
#define ALONE_MS  30000u
#define ASK_MS    3000u
#define STEP_MS   200u
#define ADDRESSES 16u /* that are asked at once */
#define END_MS    5000u

struct last {
    struct home home;
    struct cell_file *file;
    char registry[HOME_PATH_MAX + 16], tls[HOME_PATH_MAX + 16];
    uv_loop_t loop;
    uv_timer_t timer;
    struct registry *etcd;
    struct registry_read read;
    uint64_t until_ms;
    bool answers, ended;
};

static void flag_up(void *ctx)
{
    *(bool *)ctx = true;
}

static void run_until(struct last *last, const bool *flag)
{
    while (!*flag)
        uv_run(&last->loop, UV_RUN_ONCE);
}

/* --- does it answer? A read needs most of the members --- */

static void look(uv_timer_t *timer);

static void looked(struct registry_read *read)
{
    struct last *last = read->ctx;
    last->answers = read->err == OK;
    last->ended = last->answers || uv_hrtime() / 1000000 >= last->until_ms;
    if (!last->ended)
        uv_timer_start(&last->timer, look, STEP_MS, 0);
}

static void look(uv_timer_t *timer)
{
    struct last *last = timer->data;
    last->read = (struct registry_read){.key = "cell", .done = looked, .ctx = last};
    last->etcd->ops->read(last->etcd, &last->read);
}

static enum err start_and_look(struct last *last, bool alone, struct store_error *error)
{
    char name[32], host[RECORD_ADDR_MAX];
    struct etcd_child *child;
    bool closed = false, ended = false;
    snprintf(name, sizeof name, "node-%u", last->file->node);
    cell_address_url_host(last->file->listen, host);
    const struct etcd_child_options options = {.loop = &last->loop,
                                               .dir = last->registry,
                                               .tls = last->tls,
                                               .name = name,
                                               .host = host,
                                               .client_port = last->file->client_port,
                                               .peer_port = last->file->peer_port,
                                               .alone = alone};
    enum err err = etcd_child_start(&options, &child, error);
    if (err != OK)
        return err;
    const struct registry_etcd_options client = {
        .loop = &last->loop, .urls = etcd_child_client_url(child), .dir = last->tls, .prefix = ""};
    err = registry_etcd_open(&client, &last->etcd, error);
    last->answers = last->ended = false;
    last->until_ms = uv_hrtime() / 1000000 + (alone ? ALONE_MS : OTHERS_MS);
    if (err == OK) {
        look(&last->timer);
        run_until(last, &last->ended);
        registry_etcd_close(last->etcd, flag_up, &closed);
        run_until(last, &closed);
    }
    etcd_child_stop(child, END_MS, flag_up, &ended);
    run_until(last, &ended);
    return err;
}

/* --- L1 --- */

/* The nodes as one of `addresses` knows them; NULL: none of these answers. */
static json_t *nodes_of(const struct last *last, const char *const *addresses)
{
    struct store_error away;
    char *text = NULL;
    const struct transport_call call = {.dir = last->tls,
                                        .name = "node",
                                        .addresses = addresses,
                                        .text = "{\"request\":\"nodes\"}",
                                        .timeout_ms = ASK_MS};
    json_t *answer = transport_call(&call, &text, &away) == OK ? json_loads(text, 0, NULL) : NULL;
    free(text);
    return answer;
}

/* Any node that runs knows which nodes have a part of the registry; does one of those run? */
static enum err others_are_gone(const struct last *last, struct store_error *error)
{
    const struct cell_file *file = last->file;
    const char *all[ADDRESSES + 1] = {NULL};
    uint32_t count = 0;
    size_t i;
    json_t *node;
    enum err err = OK;
    for (uint32_t at = 0; at < file->node_count && count < ADDRESSES; at++)
        if (file->nodes[at].number != file->node)
            all[count++] = file->nodes[at].address;
    json_t *answer = count ? nodes_of(last, all) : NULL;
    json_array_foreach(json_object_get(answer, "nodes"), i, node)
    {
        const char *one[] = {json_get_string(node, "address"), NULL};
        bool own = json_get_integer(node, "number") == file->node;
        if (own || !one[0] || !json_get_true(node, "registry") || err != OK)
            continue;
        json_t *runs = nodes_of(last, one);
        if (runs)
            err = err_say(error, ERR_BUSY,
                          "node '%s' runs, and has a part of the registry: together with this "
                          "node's it comes back by itself. If that part is lost, stop that "
                          "node first, and start it again afterwards.",
                          json_get_string(node, "name"));
        json_decref(runs);
    }
    json_decref(answer);
    return err;
}

static enum err has_part(const struct last *last, struct store_error *error)
{
    const struct cell_file *file = last->file;
    if (file->role != ROLE_NODE || file->registry != CELL_REGISTRY_ETCD)
        return err_say(error, ERR_USAGE,
                       "this home has no part of a registry that several nodes keep: there is "
                       "nothing to rescue here.");
    if (!file->client_port || !etcd_data_there(last->registry))
        return err_say(error, ERR_USAGE,
                       "this node has no part of the registry; rescue it on one that has "
                       "('pactfs status' names them).");
    return OK;
}

static enum err go_on_alone(struct last *last, struct store_error *error)
{
    enum err err = start_and_look(last, false, error);
    if (err == OK && last->answers)
        return err_say(error, ERR_BUSY, "the registry answers: there is nothing to rescue.");
    if (err == OK)
        err = start_and_look(last, true, error);
    if (err == OK && !last->answers)
        return err_say(error, ERR_REGISTRY,
                       "etcd does not start with what this node has; see "
                       "%.300s/etcd.log.",
                       last->registry);
    if (err != OK)
        return err;
    last->file->url_count = 1;
    char host[RECORD_ADDR_MAX];
    cell_address_url_host(last->file->listen, host);
    snprintf(last->file->urls[0], CELL_URL_MAX, "https://%s:%u", host, last->file->client_port);
    return cell_file_save(last->home.path, last->file, error);
}

enum err last_member(const char *home, struct store_error *error)
{
    struct last last = {.file = calloc(1, sizeof *last.file)};
    const struct home_open_options options = {.path = home, .cell = true};
    INVARIANT(last.file != NULL);
    enum err err = home_open(&options, &last.home, error);
    if (err != OK) {
        free(last.file);
        return err;
    }
    snprintf(last.registry, sizeof last.registry, "%s/registry", last.home.path);
    snprintf(last.tls, sizeof last.tls, "%s/tls", last.home.path);
    err = cell_file_load(last.home.path, last.file, error);
    if (err == OK)
        err = has_part(&last, error);
    if (err == OK)
        err = others_are_gone(&last, error);
    INVARIANT(uv_loop_init(&last.loop) == 0 && uv_timer_init(&last.loop, &last.timer) == 0);
    last.timer.data = &last;
    if (err == OK)
        err = go_on_alone(&last, error);
    uv_close((uv_handle_t *)&last.timer, NULL);
    uv_run(&last.loop, UV_RUN_DEFAULT);
    uv_loop_close(&last.loop);
    home_close(&last.home);
    free(last.file);
    return err;
}
