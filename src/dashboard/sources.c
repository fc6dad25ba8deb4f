/* SPDX-License-Identifier: MIT
 *
 * sources.c: see sources.h.
 */
#include "dashboard/sources.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admin/cell_client.h"
#include "admin/own_cells.h"
#include "core/base/assert.h"
#include "core/cell/diagnosis/facts.h"
#include "io/json.h"
#include "io/json_name.h"
#include "io/os/clock.h"
#include "node/report_json.h"

#define OVERVIEW_MS 3500 /* a partitioned node needs 2 s: it waits for the registry and its peers */
#define FAR_MS      6000 /* at least, because it may include a search for a node */
#define RECENT_MS   20000u
#define VISITS_MAX  16u
#define OPINIONS    2u /* of nodes that answer, beside those of the silent ones */

struct sources {
    char home[HOME_PATH_MAX];
    /* SO2: when a node last left a question unanswered; at its number, modulo the size */
    _Atomic uint64_t no_overview_ms[CELL_NODES_MAX], no_other_ms[CELL_NODES_MAX];
    pthread_mutex_t lock;
    struct cell_place informant;
    uint64_t informed_ms; /* 0: there is no informant */
};

static uint64_t now_ms(void)
{
    return clock_ns(CLOCK_BOOTTIME) / 1000000;
}

struct sources *sources_new(const char *home)
{
    struct sources *sources = zalloc(sizeof *sources);
    snprintf(sources->home, sizeof sources->home, "%s", home);
    pthread_mutex_init(&sources->lock, NULL);
    return sources;
}

/* --- one question --- */

static json_t *refuse_homeless(json_t *request)
{
    json_decref(request);
    return json_refusal(ERR_IO, "this machine's cell configuration cannot be read.");
}

static json_t *with_source(json_t *answer, const char *name)
{
    if (answer_ok(answer))
        json_object_set_new(answer, "source", json_string(name));
    return answer;
}

static bool is_passed_over(uint64_t silent_ms)
{
    return silent_ms && now_ms() - silent_ms < SOURCES_PASSED_MS;
}

/* SO2. NULL: it has not answered. `request` stays the caller's. */
static json_t *ask_node(struct sources *sources, const struct cell_home *home,
                        struct node_question question, bool *stopped)
{
    const uint32_t at = question.node->number % CELL_NODES_MAX;
    const bool is_overview = strcmp(answer_text(question.request, "request"), "overview") == 0;
    _Atomic uint64_t *silent_ms =
        is_overview ? &sources->no_overview_ms[at] : &sources->no_other_ms[at];
    *stopped = false;
    if (is_passed_over(*silent_ms) || is_passed_over(sources->no_overview_ms[at]))
        return NULL;
    json_t *answer = cell_ask_node(home, question, stopped);
    *silent_ms = answer || *stopped ? 0 : now_ms();
    return with_source(answer, question.node->name);
}

static json_t *ask_nearest(struct sources *sources, const struct cell_home *home, json_t *request,
                           int timeout_ms)
{
    struct cell_place own = {.number = home->file.node};
    const struct node_question question = {&own, request, timeout_ms};
    bool stopped;
    memcpy(own.name, home->file.self, sizeof own.name);
    json_t *answer = own.number ? ask_node(sources, home, question, &stopped) : NULL;
    if (!answer)
        return cell_ask_others(home, request, timeout_ms > FAR_MS ? timeout_ms : FAR_MS);
    json_decref(request);
    return answer;
}

json_t *sources_ask_nearest(struct sources *sources, json_t *request, int timeout_ms)
{
    struct cell_home *home = cell_home_at(sources->home);
    json_t *answer =
        home ? ask_nearest(sources, home, request, timeout_ms) : refuse_homeless(request);
    free(home);
    return answer;
}

/* Its number is 0 if there is none. */
static struct cell_place recent_informant(struct sources *sources)
{
    pthread_mutex_lock(&sources->lock);
    const bool is_recent = sources->informed_ms && now_ms() - sources->informed_ms < RECENT_MS;
    const struct cell_place informant = is_recent ? sources->informant : (struct cell_place){};
    pthread_mutex_unlock(&sources->lock);
    return informant;
}

/* A demo's node that is partitioned on request answers only through its home. NULL: no demo. */
static struct cell_home *demo_home_of(const struct cell_home *home, const struct cell_place *node)
{
    char dir[HOME_PATH_MAX], path[HOME_PATH_MAX + RECORD_NAME_MAX];
    if (!demo_of_home(home->path, dir) || !record_name_sound(node->name))
        return NULL;
    snprintf(path, sizeof path, "%s/%s", dir, node->name);
    return cell_home_at(path);
}

static bool own_node_runs(const struct cell_home *home)
{
    struct client client;
    const bool runs = home->file.node && client_open(&client, home->path);
    if (runs)
        client_close(&client);
    return runs;
}

json_t *sources_ask(struct sources *sources, json_t *request, int timeout_ms)
{
    bool stopped;
    if (!recent_informant(sources).number)
        json_decref(sources_overview(sources));
    const struct cell_place informant = recent_informant(sources);
    const struct node_question question = {&informant, request, timeout_ms};
    struct cell_home *home = informant.number ? cell_home_at(sources->home) : NULL;
    json_t *answer = home ? ask_node(sources, home, question, &stopped) : NULL;
    free(home);
    if (!answer)
        return sources_ask_nearest(sources, request, timeout_ms);
    json_decref(request);
    return answer;
}

/* NULL: it is this machine's node, does not answer, or refuses. */
static json_t *ask_far_informant(struct sources *sources, const struct cell_home *home,
                                 const json_t *request, int timeout_ms)
{
    bool stopped;
    const struct cell_place informant = recent_informant(sources);
    if (!informant.number || informant.number == home->file.node)
        return NULL;
    const struct node_question question = {&informant, request, timeout_ms};
    struct cell_home *demo = demo_home_of(home, &informant);
    json_auto_t *answer = ask_node(sources, demo ? demo : home, question, &stopped);
    free(demo);
    return answer_ok(answer) ? json_incref(answer) : NULL;
}

json_t *sources_ask_as_owner(struct sources *sources, json_t *request, int timeout_ms)
{
    struct cell_home *home = cell_home_at(sources->home);
    if (!home)
        return refuse_homeless(request);
    const bool is_near = own_node_runs(home);
    json_t *answer =
        is_near || !home->file.node ? ask_far_informant(sources, home, request, timeout_ms) : NULL;
    if (!answer) {
        answer = cell_ask(home, json_incref(request), timeout_ms);
        if (is_near)
            with_source(answer, home->file.self);
    }
    json_decref(request);
    free(home);
    return answer;
}

/* --- overviews --- */

static json_t *row_of(const json_t *overview, uint64_t number)
{
    const json_t *rows = json_object_get(overview, "nodes");
    for (size_t i = 0; i < json_array_size(rows); i++)
        if (answer_number(json_array_get(rows, i), "number") == number)
            return json_array_get(rows, i);
    return NULL;
}

static json_t *own_row(const json_t *overview)
{
    return row_of(overview, answer_number(overview, "node"));
}

static struct cell_place place_of(const json_t *row)
{
    struct cell_place place = {.number = (uint32_t)answer_number(row, "number")};
    snprintf(place.name, sizeof place.name, "%s", answer_text(row, "name"));
    snprintf(place.address, sizeof place.address, "%s", answer_text(row, "address"));
    return place;
}

/* A node that is partitioned on request does not even get its own answer. */
static void complete_own_row(json_t *overview)
{
    LOCAL_ARENA(arena);
    const struct overview_report *report = REPORT_OF(overview_report, overview, &arena);
    json_t *row = own_row(overview);
    json_object_set_new(row, "answers", json_true());
    json_object_set_new(row, "isolated", json_boolean(report->isolated.yes));
    if (report->isolated_home)
        json_object_set(row, "home", json_object_get(overview, "isolated_home"));
    if (!json_object_get(row, "current"))
        json_object_set_new(row, "current", json_boolean(report->registry.reachable.yes));
}

static size_t answers_in(const json_t *overview)
{
    const json_t *rows = json_object_get(overview, "nodes");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows) && !json_get_true(overview, "isolated"); i++)
        count += json_get_true(json_array_get(rows, i), "answers");
    return count;
}

/* Each has a thread, so that the timeouts of dead machines overlap. */
struct visit {
    pthread_t thread;
    struct sources *sources;
    const struct cell_home *home;
    struct cell_place node;
    json_t *overview; /* NULL: it gave none */
    bool is_there;    /* its machine has reacted */
};

static void *visit_node(void *ctx)
{
    struct visit *visit = ctx;
    json_auto_t *request = cell_request("overview", NULL, NULL);
    const struct node_question question = {&visit->node, request, OVERVIEW_MS};
    struct cell_home *demo = demo_home_of(visit->home, &visit->node);
    json_auto_t *answer =
        ask_node(visit->sources, demo ? demo : visit->home, question, &visit->is_there);
    free(demo);
    visit->is_there |= answer != NULL;
    if (answer_ok(answer) && answer_number(answer, "node") == visit->node.number) {
        complete_own_row(answer);
        visit->overview = json_incref(answer);
    }
    return NULL;
}

/* SO1. Returns the number of visits. */
static size_t choose_visits(const json_t *overview, struct visit visits[VISITS_MAX])
{
    const json_t *rows = json_object_get(overview, "nodes");
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(rows) && count < VISITS_MAX - OPINIONS; i++)
        if (!json_get_true(json_array_get(rows, i), "answers"))
            visits[count++].node = place_of(json_array_get(rows, i));
    const size_t most = count ? count + OPINIONS : 0;
    for (size_t i = 0; i < json_array_size(rows) && count < most; i++) {
        const json_t *row = json_array_get(rows, i);
        if (json_get_true(row, "answers") && row != own_row(overview))
            visits[count++].node = place_of(row);
    }
    return count;
}

static void visit_nodes(struct sources *sources, const struct cell_home *home, struct visit *visits,
                        size_t count)
{
    for (struct visit *visit = visits; visit < visits + count; visit++) {
        visit->sources = sources;
        visit->home = home;
        INVARIANT(pthread_create(&visit->thread, NULL, visit_node, visit) == 0);
    }
    for (struct visit *visit = visits; visit < visits + count; visit++)
        pthread_join(visit->thread, NULL);
}

/* Completes the rows that are silent in `best` with what the visits have shown. */
static void add_visits(json_t *best, const struct visit *visits, size_t count)
{
    const json_t *rows = json_object_get(best, "nodes");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        bool is_there = json_get_true(row, "answers");
        for (const struct visit *visit = visits; visit < visits + count && !is_there; visit++) {
            if (visit->node.number != answer_number(row, "number"))
                continue;
            is_there = visit->is_there;
            if (visit->overview)
                json_object_update(row, own_row(visit->overview));
        }
        if (!is_there)
            json_object_set_new(row, "unreached", json_true());
    }
}

/* Consumes `first`. */
static json_t *best_overview(struct sources *sources, const struct cell_home *home, json_t *first)
{
    struct visit visits[1 + VISITS_MAX] = {
        {.node = place_of(own_row(first)), .overview = first, .is_there = true}};
    complete_own_row(first);
    const size_t count = 1 + choose_visits(first, visits + 1);
    visit_nodes(sources, home, visits + 1, count - 1);
    json_t *best = first;
    for (size_t i = 1; i < count; i++)
        if (answers_in(visits[i].overview) > answers_in(best))
            best = visits[i].overview;
    add_visits(json_incref(best), visits, count);
    for (size_t i = 0; i < count; i++)
        json_decref(visits[i].overview);
    return best;
}

/* A name that several cells on this machine share, as all demos do, selects none of them. */
static json_t *any_home(const json_t *overview)
{
    const json_t *cell = json_object_get(overview, "cell");
    json_t *by_name = json_sprintf(HOME_OF_CELL "%s", answer_text(cell, "name"));
    char path[HOME_PATH_MAX];
    struct store_error error;
    if (resolve_new_home(json_string_value(by_name), path, &error) != ERR_USAGE)
        return by_name;
    json_decref(by_name);
    return json_sprintf(HOME_OF_CELL "%s", answer_text(cell, "uuid"));
}

static void note_informant(struct sources *sources, const struct cell_place *informant)
{
    pthread_mutex_lock(&sources->lock);
    sources->informant = *informant;
    sources->informed_ms = informant->number ? now_ms() : 0;
    pthread_mutex_unlock(&sources->lock);
}

static void note_stopped_node(json_t *overview, const struct cell_home *home)
{
    json_t *row = row_of(overview, home->file.node);
    if (!home->file.node || json_get_true(row, "answers") || own_node_runs(home))
        return;
    if (answer_ok(overview))
        json_object_set_new(row, "stopped_home", json_name(home->path));
    else
        json_object_set_new(overview, "stopped_node", json_string(home->file.self));
}

json_t *sources_overview(struct sources *sources)
{
    struct cell_home *home = cell_home_at(sources->home);
    if (!home)
        return refuse_homeless(NULL);
    json_t *overview =
        ask_nearest(sources, home, cell_request("overview", NULL, NULL), OVERVIEW_MS);
    if (answer_ok(overview)) {
        overview = best_overview(sources, home, overview);
        json_object_set_new(overview, "any_home", any_home(overview));
    }
    note_stopped_node(overview, home);
    free(home);
    const struct cell_place informant = place_of(own_row(overview));
    note_informant(sources, &informant);
    return with_source(overview, informant.name);
}
