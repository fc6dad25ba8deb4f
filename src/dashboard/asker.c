/* SPDX-License-Identifier: MIT
 *
 * asker.c: see asker.h.
 */
#include "dashboard/asker.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <time.h>
#include <unistd.h>

#include "admin/volume_state.h"
#include "core/base/assert.h"
#include "core/contract/explain.h"
#include "dashboard/inventory.h"
#include "dashboard/matters.h"
#include "dashboard/sources.h"
#include "dashboard/state.h"
#include "io/json.h"
#include "io/os/clock.h"
#include "node/cell/machines/renewal.h"
#include "node/metrics/machine.h"

#define NODE_MS    3500 /* a node answers within this time, or is passed over */
#define FIGURES_MS 1500 /* likewise, so that another can answer before Prometheus gives up */
#define RENEWAL_S  3600u
#define PARTS_MOST 4096u /* of one node's metrics: a node that never ends them is not followed */
#define NAME_BYTES (HTTP_ADDRESS_MAX + 40)

struct waiter {
    STAILQ_ENTRY(waiter) link;
    struct httpd_request *request;
    enum about about;
    char name[NAME_BYTES];
};
STAILQ_HEAD(waiters, waiter);

struct answer {
    unsigned status;
    const char *type;
    char *text;
};

struct asker {
    char home[HOME_PATH_MAX];
    pthread_mutex_t lock;
    pthread_cond_t wake;
    struct waiters waiters;
    struct sources *sources;
    struct asker *slow, *prompt; /* AS4; NULL in these */
    /* of the thread alone */
    char *state;
    uint64_t state_ms;
};

static uint64_t now_ms(void)
{
    return clock_ns(CLOCK_BOOTTIME) / 1000000;
}

/* --- the cell --- */

static json_t *list_part(const struct asker *asker, const char *after)
{
    return sources_ask(asker->sources, with_health(cell_request("volume-list", "after", after)),
                       CELL_ASK_MS);
}

static json_t *take_inventory(const struct asker *asker)
{
    json_t *all = list_part(asker, ""), *part = json_incref(all);
    while (answer_ok(part) && json_get_string(part, "next")) {
        json_t *next = list_part(asker, json_get_string(part, "next"));
        json_array_extend(json_object_get(all, "volumes"), json_object_get(next, "volumes"));
        json_decref(part);
        part = next;
    }
    json_t *inventory = inventory_of(json_incref(answer_ok(part) ? all : part));
    json_decref(part);
    json_decref(all);
    return inventory;
}

static json_t *take_usage(const struct asker *asker, const char *uuid)
{
    json_t *request = cell_request("volume-usage", "volume", uuid);
    json_object_set_new(request, "locks", json_true());
    return sources_ask_as_owner(asker->sources, request, CELL_ASK_MS);
}

/* The roles in the last view say nothing about a volume that no replica serves. */
static void drop_roles(json_t *explained, const json_t *volume)
{
    const json_t *topics = json_object_get(explained, "topics");
    json_auto_t *verdict = json_object();
    volume_health_put(verdict, volume);
    json_auto_t *words = matter_words(answer_text(verdict, "health_text"));
    for (size_t i = 0; i < json_array_size(topics); i++) {
        json_t *topic = json_array_get(topics, i);
        if (strcmp(answer_text(topic, "topic"), explain_topic_name(EXPLAIN_NOW)) == 0)
            json_object_set_new(topic, "sentences",
                                json_pack("[o]", json_sprintf("%s.", json_string_value(words))));
    }
}

static json_t *explain_volume(struct asker *asker, const char *uuid)
{
    json_t *volume = sources_ask(asker->sources,
                                 with_health(cell_request("volume-show", "volume", uuid)), NODE_MS);
    if (!answer_ok(volume))
        return volume;
    if (json_is_false(json_object_get(volume, "registry")))
        count_registry_lost(volume);
    json_t *explained = volume_explained(volume);
    if (!json_get_true(volume, "serves"))
        drop_roles(explained, volume);
    json_object_set(explained, "source", json_object_get(volume, "source"));
    json_decref(volume);
    return explained ? explained
                     : json_refusal(ERR_NEWER_FORMAT,
                                    "A newer version of PactFS wrote the volume's contract.");
}

/* --- for Prometheus --- */

static const char plain[] = "text/plain; version=0.0.4; charset=utf-8";

/* Part after part (node/cell/figures.h). False: `out` says what went wrong instead. */
static bool node_metrics(struct asker *asker, const char *node, struct text *out)
{
    struct figures figures = {0};
    json_t *after = json_string("");
    bool good = true;
    for (uint32_t parts = 0; good && after; parts++) {
        json_t *part = sources_ask_nearest(
            asker->sources,
            json_pack("{s:s, s:s, s:o}", "request", "figures", "node", node, "after", after),
            FIGURES_MS);
        const char *text = answer_text(part, "text");
        good = answer_ok(part) && parts < PARTS_MOST && figures_read(&figures, text, strlen(text));
        if (!good)
            text_add(out, "%s",
                     answer_ok(part) ? "The node's metrics are not understood."
                                     : answer_text(part, "error"));
        after = good ? json_incref(json_object_get(part, "next")) : NULL;
        json_decref(part);
    }
    if (good)
        figures_print(&figures, out);
    figures_free(&figures);
    return good;
}

/* What went wrong is one line, which Prometheus shows. */
static void add_figures(struct asker *asker, const char *node, struct answer *answer)
{
    struct text text = {0};
    answer->type = plain;
    if (node[0]) {
        answer->status = node_metrics(asker, node, &text) ? 200 : 502;
    } else if (machine_figures_text(asker->home, &text) == 0) {
        answer->status = 502;
        text_add(&text, "no PactFS process runs on this machine for %s", asker->home);
    }
    answer->text = allocated(strdup(text_string(&text)));
    text_free(&text);
}

/* As its http_sd_configs want it. */
static json_t *targets(const struct asker *asker, const char *where)
{
    json_t *list = json_array();
    struct cell_home *home = cell_home_at(asker->home);
    const char *address = strchr(where, ' ');
    for (uint32_t i = 0; home && address && i < home->file.node_count; i++) {
        const char *name = home->file.nodes[i].name;
        json_t *target = json_pack("{s:[s], s:{s:s, s:s, s:s}}", "targets", address + 1, "labels",
                                   "instance", name, "cell", home->file.name, "__scheme__", "");
        json_t *labels = json_object_get(target, "labels");
        json_object_set_new(labels, "__scheme__", json_stringn(where, (size_t)(address - where)));
        json_object_set_new(labels, "__metrics_path__", json_sprintf("/metrics/%s", name));
        json_array_append_new(list, target);
    }
    free(home);
    return list;
}

/* --- the thread --- */

static char *print(json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    return text ? text
                : allocated(strdup(
                      "{\"ok\":false,\"code\":\"DECODE\",\"error\":\"It is not valid UTF-8.\"}"));
}

/* AS1 */
static char *find_state(struct asker *asker)
{
    if (!asker->state || now_ms() - asker->state_ms >= ASKER_FRESH_MS) {
        char *text = print(state_of(sources_overview(asker->sources)));
        free(asker->state);
        asker->state = text;
        asker->state_ms = now_ms();
    }
    return allocated(strdup(asker->state));
}

static struct answer find_answer(struct asker *asker, const struct waiter *waiter)
{
    struct answer answer = {.status = 200, .type = "application/json"};
    if (waiter->about == ABOUT_STATE)
        answer.text = find_state(asker);
    else if (waiter->about == ABOUT_INVENTORY)
        answer.text = print(take_inventory(asker));
    else if (waiter->about == ABOUT_HISTORY)
        answer.text =
            print(sources_ask(asker->sources, cell_request("history", NULL, NULL), NODE_MS));
    else if (waiter->about == ABOUT_VOLUME)
        answer.text = print(explain_volume(asker, waiter->name));
    else if (waiter->about == ABOUT_USAGE)
        answer.text = print(take_usage(asker, waiter->name));
    else if (waiter->about == ABOUT_TARGETS)
        answer.text = print(targets(asker, waiter->name));
    else
        add_figures(asker, waiter->name, &answer);
    return answer;
}

static bool is_same(const struct waiter *a, const struct waiter *b)
{
    return a->about == b->about && strcmp(a->name, b->name) == 0;
}

/* All who wait for the same thing as the first one, in `out`. */
static void take_same(struct asker *asker, struct waiters *out)
{
    struct waiters rest = STAILQ_HEAD_INITIALIZER(rest);
    struct waiter *waiter;
    pthread_mutex_lock(&asker->lock);
    const struct waiter *first = STAILQ_FIRST(&asker->waiters);
    while ((waiter = STAILQ_FIRST(&asker->waiters))) {
        STAILQ_REMOVE_HEAD(&asker->waiters, link);
        if (is_same(waiter, first))
            STAILQ_INSERT_TAIL(out, waiter, link);
        else
            STAILQ_INSERT_TAIL(&rest, waiter, link);
    }
    STAILQ_CONCAT(&asker->waiters, &rest);
    pthread_mutex_unlock(&asker->lock);
}

static void answer_all(struct waiters *waiters, const struct answer *found)
{
    struct waiter *waiter;
    struct httpd_answer answer = {.status = found->status,
                                  .type = found->type,
                                  .body = found->text,
                                  .len = strlen(found->text)};
    while ((waiter = STAILQ_FIRST(waiters))) {
        STAILQ_REMOVE_HEAD(waiters, link);
        httpd_answer(waiter->request, &answer);
        free(waiter);
    }
}

static void *work(void *ctx)
{
    struct asker *asker = ctx;
    for (;;) {
        struct waiters same = STAILQ_HEAD_INITIALIZER(same);
        pthread_mutex_lock(&asker->lock);
        while (STAILQ_EMPTY(&asker->waiters))
            pthread_cond_wait(&asker->wake, &asker->lock);
        struct waiter first = *STAILQ_FIRST(&asker->waiters);
        pthread_mutex_unlock(&asker->lock);
        struct answer answer = find_answer(asker, &first);
        take_same(asker, &same); /* those, too, who came meanwhile */
        answer_all(&same, &answer);
        free(answer.text);
    }
    return NULL;
}

/* A dashboard may run for months without a visitor. */
static void *renew(void *ctx)
{
    const struct asker *asker = ctx;
    for (;; sleep(RENEWAL_S)) {
        struct cell_home *home = cell_home_at(asker->home);
        if (home)
            renewal_by_command(home->path, &home->file);
        free(home);
    }
    return NULL;
}

static struct asker *start(const char *home, struct sources *sources)
{
    pthread_t thread;
    struct asker *asker = zalloc(sizeof *asker);
    snprintf(asker->home, sizeof asker->home, "%s", home);
    asker->sources = sources;
    pthread_mutex_init(&asker->lock, NULL);
    pthread_cond_init(&asker->wake, NULL);
    STAILQ_INIT(&asker->waiters);
    INVARIANT(pthread_create(&thread, NULL, work, asker) == 0);
    pthread_detach(thread);
    return asker;
}

struct asker *asker_new(const char *home)
{
    pthread_t thread;
    struct asker *asker = start(home, sources_new(home));
    asker->slow = start(home, asker->sources);
    asker->prompt = start(home, asker->sources);
    INVARIANT(pthread_create(&thread, NULL, renew, asker) == 0);
    pthread_detach(thread);
    return asker;
}

void asker_take(struct asker *asker, struct httpd_request *request, enum about about,
                const char *name)
{
    struct waiter *waiter = zalloc(sizeof *waiter);
    if (about == ABOUT_INVENTORY || about == ABOUT_USAGE)
        asker = asker->slow;
    else if (about == ABOUT_STATE)
        asker = asker->prompt;
    waiter->request = request;
    waiter->about = about;
    snprintf(waiter->name, sizeof waiter->name, "%s", name);
    pthread_mutex_lock(&asker->lock);
    STAILQ_INSERT_TAIL(&asker->waiters, waiter, link);
    pthread_cond_signal(&asker->wake);
    pthread_mutex_unlock(&asker->lock);
}
