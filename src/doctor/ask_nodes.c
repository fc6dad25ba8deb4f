/* SPDX-License-Identifier: MIT
 *
 * ask_nodes.c: the facts that running nodes give. Each node is asked directly, because nodes that
 * do not reach each other cannot speak for each other. cell_ask is not used: it updates the home.
 */
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "admin/volume_state.h"
#include "doctor/private.h"
#include "io/os/clock.h"
#include "io/tls/transport.h"

#define STATUS_MS     5000
#define EXAMINED_MOST 16u /* unhealthy volumes: each may cost a timeout */

/* How a node is asked: by the control socket of `home`, or at `address` with its certificate. */
struct route {
    const char *home, *address;
};

static json_t *ask_socket(const char *home, json_t *request, int timeout_ms)
{
    struct client client;
    json_t *answer = NULL;
    if (client_open(&client, home))
        answer = client_ask_work(&client, json_incref(request),
                                 &(struct cell_work){.timeout_ms = timeout_ms});
    client_close(&client);
    return answer ? answer : json_refusal(ERR_UNREACHABLE, "The node did not answer in time.");
}

static json_t *ask_address(struct route route, const json_t *request, int timeout_ms)
{
    char dir[HOME_PATH_MAX + 8], admin[HOME_PATH_MAX + 32], *text = NULL;
    char *question = allocated(json_dumps(request, JSON_COMPACT));
    const char *const addresses[] = {route.address, NULL};
    struct store_error error = {"The answer is not understood."};
    snprintf(dir, sizeof dir, "%s/tls", route.home);
    snprintf(admin, sizeof admin, "%s/admin.crt", dir);
    const struct transport_call call = {.dir = dir,
                                        .name = access(admin, R_OK) == 0 ? "admin" : "client",
                                        .addresses = addresses,
                                        .text = question,
                                        .timeout_ms = (uint32_t)timeout_ms};
    enum err err = transport_call(&call, &text, &error);
    json_t *answer = err == OK ? json_loads(text, 0, NULL) : NULL;
    free(text);
    free(question);
    return answer ? answer
                  : json_refusal(err == ERR_CERTIFICATE ? err : ERR_UNREACHABLE, error.text);
}

/* Consumes `request`. */
static json_t *ask(struct route route, json_t *request, int timeout_ms)
{
    json_t *answer = route.address ? ask_address(route, request, timeout_ms)
                                   : ask_socket(route.home, request, timeout_ms);
    json_decref(request);
    return answer;
}

/* How likely a home's certificate is to be accepted, and to allow much. */
static int standing(const json_t *facts, const json_t *home)
{
    bool valid = answer_number(home, "not_after") > answer_number(facts, "now_s") &&
                 !json_get_true(home, "removed");
    return 4 * valid + 2 * json_get_true(home, "running") + !text_is(home, "role", "client");
}

static struct route route_to(const json_t *facts, const json_t *node)
{
    const json_t *best = running_home(facts, node);
    if (best)
        return (struct route){path_of(best), NULL};
    EACH (home, facts, "homes")
        if (!best || standing(facts, home) > standing(facts, best))
            best = home;
    return (struct route){path_of(best), answer_text(node, "address")};
}

/* --- nodes --- */

/* Runs on a thread of its own, so that the timeouts of dead nodes overlap. */
struct visit {
    pthread_t thread;
    bool threaded;
    struct route route;
    json_t *node, *status, *peers;
    int64_t before_ms, after_ms;
};

static void *visit_node(void *ctx)
{
    struct visit *visit = ctx;
    visit->before_ms = (int64_t)(clock_ns(CLOCK_REALTIME) / 1000000);
    visit->status =
        ask(visit->route, json_pack("{s:s, s:b}", "request", "status", "brief", 1), STATUS_MS);
    visit->after_ms = (int64_t)(clock_ns(CLOCK_REALTIME) / 1000000);
    if (answer_ok(visit->status))
        visit->peers = ask(visit->route, cell_request("nodes", NULL, NULL), STATUS_MS);
    return NULL;
}

static void note_visit(json_t *facts, const struct visit *visit)
{
    json_t *node = visit->node, *status = visit->status;
    const json_t *self = json_object_get(status, "node");
    json_int_t now_ms = json_get_integer(json_object_get(status, "clock"), "system_ms");
    if (answer_number(self, "number") != answer_number(node, "number")) {
        json_object_set_new(node, "certificate_refused",
                            json_boolean(text_is(status, "code", err_name(ERR_CERTIFICATE))));
        json_object_set_new(
            node, "error",
            json_string(self ? "Another node listens there." : answer_text(status, "error")));
        return;
    }
    json_object_set(node, "status", status);
    json_object_set(node, "peers", json_object_get(visit->peers, "nodes"));
    json_object_set(node, "address", json_object_get(self, "address"));
    json_object_set_new(
        node, "current",
        json_boolean(json_get_true(visit->peers, "current") &&
                     !json_get_true(status, "unregistered") &&
                     json_get_true(json_object_get(status, "registry"), "reachable")));
    if (now_ms > visit->after_ms) /* only what the delay cannot explain */
        json_object_set_new(node, "clock_ms", json_integer(now_ms - visit->after_ms));
    else if (now_ms && now_ms < visit->before_ms)
        json_object_set_new(node, "clock_ms", json_integer(now_ms - visit->before_ms));
    EACH (home, facts, "homes")
        if (home == running_home(facts, node))
            json_object_set(home, "status", status);
}

/* Those that were not asked yet. */
static void visit_nodes(json_t *facts)
{
    struct visit *visits = zarray(count_of(facts, "nodes") + 1, sizeof *visits), *end = visits;
    EACH (node, facts, "nodes")
        if (!status_of(node) && !json_object_get(node, "error"))
            *end++ = (struct visit){.node = node, .route = route_to(facts, node)};
    for (struct visit *visit = visits; visit < end; visit++)
        visit->threaded = pthread_create(&visit->thread, NULL, visit_node, visit) == 0;
    for (struct visit *visit = visits; visit < end; visit++) {
        if (visit->threaded)
            pthread_join(visit->thread, NULL);
        else
            visit_node(visit);
        note_visit(facts, visit);
        json_decref(visit->status);
        json_decref(visit->peers);
    }
    free(visits);
}

/* The node that is asked about the whole cell. */
static const json_t *informant(const json_t *facts)
{
    const json_t *best = NULL;
    int best_rank = -1;
    EACH (node, facts, "nodes") {
        int rank = 2 * json_get_true(node, "current") + (running_home(facts, node) != NULL);
        if (status_of(node) && rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

/* The registry knows the members better than the homes do, but a node that it has forgotten stays
 * if it answers or has a home here. */
static void learn_nodes(json_t *facts, const json_t *from)
{
    static const char *const taken[] = {"registry", "leaving", "alive"};
    json_t *nodes = json_object_get(facts, "nodes");
    bool current = json_get_true(from, "current");
    EACH (peer, from, "peers") {
        json_t *node = row_numbered(facts, "nodes", answer_number(peer, "number"));
        if (!node) {
            json_array_append_new(nodes, json_copy(peer));
            continue;
        }
        for (size_t i = 0; i < sizeof taken / sizeof *taken; i++)
            if (current || !json_object_get(node, taken[i]))
                json_object_set(node, taken[i], json_object_get(peer, taken[i]));
        if (!status_of(node) && !text_is(node, "address", answer_text(peer, "address"))) {
            json_object_set(node, "address", json_object_get(peer, "address"));
            json_object_del(node, "error");
        }
    }
    for (size_t i = json_array_size(nodes); current && i-- > 0;) {
        const json_t *node = json_array_get(nodes, i);
        if (!row_numbered(from, "peers", answer_number(node, "number")) && !status_of(node) &&
            !best_home(facts, node))
            json_array_remove(nodes, i);
    }
}

/* --- volumes --- */

static void list_volumes(json_t *facts, struct route route)
{
    char after[RECORD_NAME_MAX + 40] = "";
    do {
        json_t *part =
            ask(route, with_health(cell_request("volume-list", "after", after)), CELL_ASK_MS);
        if (!answer_ok(part))
            json_object_set_new(facts, "volumes_error", json_string(answer_text(part, "error")));
        else if (!json_get_true(part, "current") && current_node(facts))
            json_object_set_new(facts, "volumes_error",
                                json_string("the node is still reading it"));
        json_array_extend(json_object_get(facts, "volumes"), json_object_get(part, "volumes"));
        snprintf(after, sizeof after, "%s", answer_text(part, "next"));
        json_decref(part);
    } while (after[0]);
}

static void examine_volume(json_t *volume, struct route route)
{
    json_t *shown =
        ask(route, with_health(cell_request("volume-show", "volume", answer_text(volume, "uuid"))),
            CELL_ASK_MS);
    if (answer_ok(shown)) {
        json_object_update(volume, shown);
        volume_health_put(volume, shown);
    }
    json_decref(shown);
    if (json_object_get(volume, "cause")) /* DR1: without a view's number it only looks */
        json_object_set_new(
            volume, "rescue",
            ask(route, cell_request("volume-rescue", "volume", answer_text(volume, "uuid")),
                CELL_ASK_MS));
}

/* Those that serve come last, so that many of them cannot hide one that needs a rescue. */
static void examine_volumes(json_t *facts, struct route route)
{
    unsigned examined = 0;
    for (int degraded = 0; degraded < 2; degraded++)
        EACH (volume, facts, "volumes") {
            if (!json_object_get(volume, "health")) /* from release 0.3 */
                volume_health_put(volume, volume);
            if (!needs_care(volume) || text_is(volume, "health", "degraded") != degraded ||
                examined == EXAMINED_MOST)
                continue;
            examine_volume(volume, route);
            examined += needs_care(volume);
        }
}

void doctor_ask_nodes(json_t *facts)
{
    EACH (home, facts, "homes")
        if (text_is(home, "role", "local") && json_get_true(home, "running"))
            json_object_set_new(home, "status",
                                ask((struct route){path_of(home), NULL},
                                    cell_request("status", NULL, NULL), STATUS_MS));
    visit_nodes(facts);
    const json_t *node = informant(facts);
    if (!node)
        return;
    learn_nodes(facts, node);
    visit_nodes(facts);
    struct route route = route_to(facts, informant(facts));
    list_volumes(facts, route);
    examine_volumes(facts, route);
}
