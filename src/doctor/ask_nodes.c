/* SPDX-License-Identifier: MIT
 *
 * ask_nodes.c: the facts that running nodes give. Each node is asked directly, because nodes that
 * do not reach each other cannot speak for each other. cell_ask is not used: it updates the home.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/own_cells.h"
#include "admin/volume_state.h"
#include "doctor/doctor.h"
#include "io/json.h"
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
static int standing(const struct cell_facts *facts, const struct home_facts *home)
{
    const bool valid = home->not_after.n > facts->now_s.n && !home->removed;
    return 4 * valid + 2 * home->running + (home->role.is != HOME_OF_CLIENT);
}

static struct route route_to(const struct cell_facts *facts, const struct node_facts *node)
{
    const struct home_facts *best = running_home(facts, node);
    if (best)
        return (struct route){best->path, NULL};
    EACH_ROW (home, facts->homes)
        if (!best || standing(facts, home) > standing(facts, best))
            best = home;
    INVARIANT(best); /* only homes name nodes */
    return (struct route){best->path, node->address};
}

/* --- nodes --- */

/* Runs on a thread of its own, so that the timeouts of dead nodes overlap. */
struct visit {
    pthread_t thread;
    bool threaded;
    struct route route;
    struct node_facts *node;
    json_t *status, *peers;
    int64_t before_ms, after_ms;
};

/* Only the whole status says which volumes fill a disk. */
static void ask_for_holders(struct visit *visit)
{
    json_t *whole = ask(visit->route, cell_request("status", NULL, NULL), STATUS_MS);
    json_object_set(visit->status, "volumes",
                    json_object_get(answer_ok(whole) ? whole : visit->status, "volumes"));
    json_decref(whole);
}

static void *visit_node(void *ctx)
{
    struct visit *visit = ctx;
    visit->before_ms = (int64_t)(clock_ns(CLOCK_REALTIME) / 1000000);
    visit->status =
        ask(visit->route, json_pack("{s:s, s:b}", "request", "status", "brief", 1), STATUS_MS);
    visit->after_ms = (int64_t)(clock_ns(CLOCK_REALTIME) / 1000000);
    if (json_object_get(visit->status, "disk_use"))
        ask_for_holders(visit);
    if (answer_ok(visit->status))
        visit->peers = ask(visit->route, cell_request("nodes", NULL, NULL), STATUS_MS);
    return NULL;
}

static bool lists_itself(const struct home_facts *home)
{
    EACH_ROW (known, home->nodes)
        if (known->number == home->node)
            return true;
    return false;
}

/* A node that has left in order has struck itself off its list, and the others refuse it. */
static void note_refusal(struct doctor *doctor, const char *path)
{
    EACH_ROW (home, doctor->facts.homes)
        if (home->path == path && home->node && !home->running && !lists_itself(home))
            home->removed = true;
}

static void note_visit(struct doctor *doctor, const struct visit *visit)
{
    struct node_facts *node = visit->node;
    const struct status_report *status =
        REPORT_OF(status_report, doctor_keep(doctor, visit->status), &doctor->arena);
    const struct nodes_report *peers =
        REPORT_OF(nodes_report, doctor_keep(doctor, visit->peers), &doctor->arena);
    const struct offset now_ms = status->clock.system_ms;
    char dir[HOME_PATH_MAX];
    if (status->node.number != node->number) {
        node->certificate_refused =
            strcmp(answer_text(visit->status, "code"), err_name(ERR_CERTIFICATE)) == 0;
        if (node->certificate_refused)
            note_refusal(doctor, visit->route.home);
        node->error = status->node.known ? "Another node listens there."
                                         : answer_text(visit->status, "error");
        return;
    }
    node->status = *status;
    node->peers = *peers;
    node->address = status->node.address;
    node->current = flag_of(peers->current.yes && status_has_registry(status));
    if (status->isolated.yes && demo_of_home(or_empty(status->home), dir))
        node->demo_dir = report_text(&doctor->arena, "%s", dir);
    if (now_ms.n > visit->after_ms) /* only what the delay cannot explain */
        node->clock_ms = offset_of(now_ms.n - visit->after_ms);
    else if (now_ms.known && now_ms.n < visit->before_ms)
        node->clock_ms = offset_of(now_ms.n - visit->before_ms);
    EACH_ROW (home, doctor->facts.homes)
        if (home == running_home(&doctor->facts, node))
            home->status = *status;
}

/* Those that were not asked yet. */
static void visit_nodes(struct doctor *doctor)
{
    struct visit *visits = zarray(doctor->facts.nodes.count + 1, sizeof *visits), *end = visits;
    EACH_ROW (node, doctor->facts.nodes)
        if (!node->status.known && !node->error)
            *end++ = (struct visit){.node = node, .route = route_to(&doctor->facts, node)};
    for (struct visit *visit = visits; visit < end; visit++)
        visit->threaded = pthread_create(&visit->thread, NULL, visit_node, visit) == 0;
    for (struct visit *visit = visits; visit < end; visit++) {
        if (visit->threaded)
            pthread_join(visit->thread, NULL);
        else
            visit_node(visit);
        note_visit(doctor, visit);
    }
    free(visits);
}

/* The node that is asked about the whole cell. */
static const struct node_facts *informant(const struct cell_facts *facts)
{
    const struct node_facts *best = NULL;
    int best_rank = -1;
    EACH_ROW (node, facts->nodes) {
        int rank = 2 * node->current.yes + (running_home(facts, node) != NULL);
        if (node->status.known && rank > best_rank) {
            best = node;
            best_rank = rank;
        }
    }
    return best;
}

static void learn_node(struct doctor *doctor, const struct node_report *peer, bool current)
{
    struct node_facts *node = (struct node_facts *)node_numbered(&doctor->facts, peer->number);
    if (!node) {
        node = ADD_ROW(&doctor->arena, doctor->facts.nodes);
        *node = (struct node_facts){
            .number = peer->number, .name = peer->name, .address = peer->address};
    }
    node->registry = current || !node->registry.known ? peer->registry : node->registry;
    node->leaving = current || !node->leaving.known ? peer->leaving : node->leaving;
    node->alive = peer->alive;
    if (!node->status.known && strcmp(node->address, peer->address) != 0) {
        node->address = peer->address;
        node->error = NULL;
    }
}

static bool lists(const struct nodes_report *peers, uint32_t number)
{
    EACH_ROW (peer, peers->nodes)
        if (peer->number == number)
            return true;
    return false;
}

/* The registry knows the members better than the homes do, but a node that it has forgotten stays
 * if it answers or has a home here. */
static void learn_nodes(struct doctor *doctor, struct nodes_report peers, bool current)
{
    struct cell_facts *facts = &doctor->facts;
    size_t kept = 0;
    EACH_ROW (peer, peers.nodes)
        learn_node(doctor, peer, current);
    EACH_ROW (node, facts->nodes)
        if (!current || lists(&peers, node->number) || node->status.known || best_home(facts, node))
            memmove(&facts->nodes.at[kept++], node, sizeof *node);
    facts->nodes.count = kept;
}

/* --- volumes --- */

static void list_volumes(struct doctor *doctor, struct route route)
{
    struct cell_facts *facts = &doctor->facts;
    for (const char *after = ""; after;) {
        json_t *json =
            doctor_keep(doctor, ask(route, with_health(cell_request("volume-list", "after", after)),
                                    CELL_ASK_MS));
        const struct list_report *part = REPORT_OF(list_report, json, &doctor->arena);
        if (!answer_ok(json))
            facts->volumes_error = answer_text(json, "error");
        else if (!part->current.yes && current_node(facts))
            facts->volumes_error = "the node is still reading it";
        EACH_ROW (volume, part->volumes)
            *ADD_ROW(&doctor->arena, facts->volumes) = *volume;
        after = or_empty(part->next)[0] ? part->next : NULL;
    }
}

static json_t *ask_about(struct doctor *doctor, struct route route, json_t *request)
{
    return doctor_keep(doctor, ask(route, request, CELL_ASK_MS));
}

static void examine_volume(struct doctor *doctor, struct volume_report *volume, struct route route)
{
    const json_t *shown =
        ask_about(doctor, route, with_health(cell_request("volume-show", "volume", volume->uuid)));
    if (!answer_ok(shown))
        return;
    REPORT_READ(volume_report, shown, &doctor->arena, volume);
    report_judge(volume, volume, &doctor->arena);
    if (volume->cause) /* DR1: without a view's number it only looks */
        REPORT_READ(rescue_report,
                    ask_about(doctor, route, cell_request("volume-rescue", "volume", volume->uuid)),
                    &doctor->arena, &volume->rescue);
}

/* Those that serve come last, so that many of them cannot hide one that needs a rescue. */
static void examine_volumes(struct doctor *doctor, struct route route)
{
    unsigned examined = 0;
    for (int degraded = 0; degraded < 2; degraded++)
        EACH_ROW (volume, doctor->facts.volumes) {
            if (!volume->health.is) /* from release 0.3 */
                report_judge(volume, volume, &doctor->arena);
            if (!needs_care(volume) || (volume->health.is == IS_DEGRADED) != degraded ||
                examined == EXAMINED_MOST)
                continue;
            examine_volume(doctor, volume, route);
            examined += needs_care(volume);
        }
}

void doctor_ask_nodes(struct doctor *doctor)
{
    EACH_ROW (home, doctor->facts.homes)
        if (home->role.is == HOME_OF_LOCAL_VOLUME && home->running)
            REPORT_READ(status_report,
                        doctor_keep(doctor, ask((struct route){home->path, NULL},
                                                cell_request("status", NULL, NULL), STATUS_MS)),
                        &doctor->arena, &home->status);
    visit_nodes(doctor);
    const struct node_facts *node = informant(&doctor->facts);
    if (!node)
        return;
    learn_nodes(doctor, node->peers, node->current.yes);
    visit_nodes(doctor);
    const struct route route = route_to(&doctor->facts, informant(&doctor->facts));
    list_volumes(doctor, route);
    examine_volumes(doctor, route);
}
