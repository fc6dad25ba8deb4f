/* SPDX-License-Identifier: MIT
 *
 * cell_client.c: which way a question takes.
 */
#include "admin/cell_client.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin/hint.h"
#include "core/base/assert.h"
#include "core/registry/records.h"
#include "io/json.h"
#include "io/tls/transport.h"
#include "node/cell/machines/discovery.h"
#include "node/cell/machines/renewal.h"
#include "node/cell/machines/setup.h"
#include "node/cell/requests.h"
#include "node/discovery/ring_file.h"

/* --- the home --- */

static const char *home_word(const struct arguments *arguments, const char *word)
{
    return word ? word : option_value(arguments, "--home");
}

bool may_invite(const struct cell_file *file)
{
    return file->role != ROLE_CLIENT && file->role != ROLE_GUEST;
}

bool home_client_identity(const char *path, struct identity *out)
{
    char file[HOME_PATH_MAX + 32];
    struct store_error none;
    snprintf(file, sizeof file, "%s/tls/client.crt", path);
    return identity_load(file, out, &none) == OK;
}

bool is_restricted_home(const char *path)
{
    struct identity identity;
    return home_client_identity(path, &identity) && identity.machine != 0;
}

enum err cell_home_load(const char *word, struct cell_home **out, struct store_error *error)
{
    struct cell_home *home = zalloc(sizeof *home);
    enum home_kind kind = HOME_MISSING;
    enum err err = resolve_home(word, home->path, error);
    if (err == OK)
        err = home_inspect(home->path, &kind, error);
    if (err == OK && kind == HOME_CELL)
        err = cell_file_load(home->path, &home->file, error);
    else if (err == OK && kind == HOME_VOLUME)
        err = err_say(error, ERR_NOENT,
                      "the home %.300s is of one volume on this machine, not of a cell; name "
                      "another with --home, or make a cell with: pactfs init",
                      home->path);
    else if (err == OK)
        err = err_say(error, ERR_NOENT,
                      "there is no home of a cell at %.300s; name one with --home, make a cell "
                      "with pactfs init, or join one with pactfs join",
                      home->path);
    if (err != OK)
        free(home);
    *out = err == OK ? home : NULL;
    return err;
}

static struct cell_home *load(const char *word, bool silent)
{
    struct cell_home *home;
    struct store_error error = {""};
    enum err err = cell_home_load(word, &home, &error);
    if (home)
        hint_home(home->path, may_invite(&home->file));
    else if (!silent)
        complain_error(&error, err);
    return home;
}

struct cell_home *cell_home_find(const struct arguments *arguments, const char *word)
{
    return load(home_word(arguments, word), false);
}

struct cell_home *cell_home_look(const struct arguments *arguments)
{
    return load(home_word(arguments, NULL), true);
}

struct cell_home *cell_home_at(const char *path)
{
    struct store_error error;
    struct cell_home *home = zalloc(sizeof *home);
    snprintf(home->path, sizeof home->path, "%s", path);
    if (cell_file_load(path, &home->file, &error) == OK)
        return home;
    free(home);
    return NULL;
}

/* --- by the control socket --- */

json_t *client_ask_work(struct client *client, json_t *request, const struct cell_work *work)
{
    json_t *answer = client_send(client, request) ? client_read(client, work->timeout_ms) : NULL;
    while (answer && !json_object_get(answer, "ok")) {
        if (work->line)
            work->line(work->ctx, answer);
        json_decref(answer);
        answer = client_read(client, work->timeout_ms);
    }
    return answer;
}

/* --- by TLS --- */

/* The certificate to show: of an administrator when there is one. */
static const char *certificate(const struct cell_home *home)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/tls/admin.crt", home->path);
    if (access(path, R_OK) == 0)
        return "admin";
    snprintf(path, sizeof path, "%s/tls/client.crt", home->path);
    return access(path, R_OK) == 0 ? "client" : NULL;
}

/* Who is not a node hears of the others only so: for the next time. */
static void remember(const struct cell_home *home, const json_t *answer)
{
    struct store_error error = {""};
    struct cell_file *file = malloc(sizeof *file);
    if (!file)
        return;
    *file = home->file;
    if (home->file.node == 0 && json_get_true(answer, "current") &&
        !json_get_true(answer, "selected") && discovery_take(answer, file) &&
        memcmp(file, &home->file, sizeof *file) != 0)
        cell_file_save(home->path, file, &error); /* a home that others may only read: no harm */
    free(file);
}

/* A node that was found elsewhere than where this machine looked. */
struct far {
    const struct cell_work *work;
    char at[RECORD_ADDR_MAX]; /* "": it was where it should be */
};

static void noted(void *ctx, const struct where_note *note)
{
    struct far *far = ctx;
    if (note->believed && note->way != WHERE_KEPT)
        snprintf(far->at, sizeof far->at, "%s", note->asked);
    if (far->work->note)
        far->work->note(far->work->ctx, note);
}

/* So that the next command need not search. */
static void remember_place(const struct cell_home *home, const char *at)
{
    struct store_error error;
    struct cell_file *file = allocated(malloc(sizeof *file));
    *file = home->file;
    if (home->file.node == 0 && discover_cell(home->path, at, file, &error) == OK)
        cell_file_save(home->path, file, &error);
    free(file);
}

static json_t *ask_far(const struct cell_home *home, json_t *request, const struct cell_work *work)
{
    const char *addresses[CELL_NODES_MAX + 1];
    char dir[HOME_PATH_MAX + 8], *answer = NULL;
    struct store_error error = {""};
    uint32_t count = 0;
    for (uint32_t i = 0; i < home->file.node_count; i++)
        if (home->file.nodes[i].number != home->file.node)
            addresses[count++] = home->file.nodes[i].address;
    addresses[count] = NULL;
    if (home->file.node == 0)
        ring_file_ask(home->path, request);
    char *text = json_dumps(request, JSON_COMPACT);
    json_decref(request);
    snprintf(dir, sizeof dir, "%s/tls", home->path);
    struct transport_call call = {.dir = dir,
                                  .name = certificate(home),
                                  .addresses = addresses,
                                  .text = text,
                                  .timeout_ms = (uint32_t)work->timeout_ms};
    struct far far = {work, ""};
    struct where_search search = {.cell = home->file.name,
                                  .uuid = home->file.uuid,
                                  .home = home->path,
                                  .note = noted,
                                  .ctx = &far};
    enum err err = text ? setup_refresh(home->path, &error) : ERR_USAGE;
    if (err == OK)
        err = where_call(&search, &call, &answer, &error);
    free(text);
    json_t *json = err == OK ? json_loads(answer, 0, NULL) : NULL;
    free(answer);
    if (json) {
        ring_file_take(home->path, json);
        json_object_del(json, "ring_file");
        if (far.at[0])
            remember_place(home, far.at);
        else
            remember(home, json);
        renewal_by_command(home->path, &home->file);
        return json;
    }
    if (err == OK)
        return json_refusal(ERR_DECODE, "a node sent an invalid answer.");
    size_t used = strlen(error.text);
    if (err == ERR_UNREACHABLE)
        snprintf(error.text + used, sizeof error.text - used,
                 " If the cell has new machines, name one that runs: pactfs node list "
                 "HOST:PORT");
    return json_refusal(err, error.text[0] ? error.text : err_text(err));
}

json_t *cell_not_running(const struct cell_home *home)
{
    char sentence[HOME_PATH_MAX + 128];
    snprintf(sentence, sizeof sentence,
             "the node of this home is not running. Start it with: pactfs up %s",
             shell_word(home->path));
    return json_refusal(ERR_UNREACHABLE, sentence);
}

static json_t *ask_others(const struct cell_home *home, json_t *request,
                          const struct cell_work *work)
{
    if ((home->file.node && home->file.node_count < 2) || !certificate(home)) {
        json_decref(request);
        return home->file.node
                   ? cell_not_running(home)
                   : json_refusal(
                         ERR_CERTIFICATE,
                         "this home has no certificate; join the cell again with: pactfs join");
    }
    return ask_far(home, request, work);
}

/* A node's machine has the administrator role only through its own node. */
static json_t *blame_stopped_node(const struct cell_home *home, json_t *answer)
{
    if (refusal_code(answer) != ERR_PERM ||
        !strstr(answer_text(answer, "error"), "needs the administrator role"))
        return answer;
    json_decref(answer);
    return refusal_new(ERR_PERM,
                       "%s is not running, and its home has the administrator role only while it "
                       "runs. Ask on a running node, or start this one with: pactfs up %s",
                       home->file.self, shell_word(home->path));
}

static json_t *ask_nearest(const struct cell_home *home, json_t *request,
                           const struct cell_work *work)
{
    struct client client;
    const struct request_spec *spec = request_declaration(request);
    if (home->file.node && client_open(&client, home->path)) {
        json_t *answer = client_ask_work(&client, request, work);
        client_close(&client);
        return answer ? answer
                      : json_refusal(ERR_TIMEOUT,
                                     "the node of this home did not answer in time, has exited, or "
                                     "belongs to another user; its log is in the home.");
    }
    if (home->file.node && spec && spec->traits & REQUEST_LOCAL) {
        json_decref(request);
        return cell_not_running(home);
    }
    json_t *answer = ask_others(home, request, work);
    return home->file.node ? blame_stopped_node(home, answer) : answer;
}

static json_t *too_old(const json_t *request, const struct request_spec *spec)
{
    json_t *refusal =
        refusal_new(ERR_NOTSUP,
                    "a node runs an older version of PactFS, which does not know %s'%s'. Nothing "
                    "was changed. Upgrade the nodes; see: pactfs node list",
                    schema_is_dry_run(request) ? "a dry run of " : "", spec->name);
    json_object_set_new(refusal, "unknown", json_string("request"));
    return refusal;
}

json_t *cell_ask_work(const struct cell_home *home, json_t *request, const struct cell_work *work)
{
    const struct request_spec *spec = request_declaration(request);
    if (!request)
        return json_refusal(ERR_USAGE, "the request is not valid UTF-8.");
    json_t *answer = ask_nearest(home, json_incref(request), work);
    if (spec && refusal_is_unknown(answer) &&
        strcmp(answer_text(answer, "unknown"), "parameter") != 0) {
        json_decref(answer);
        answer = too_old(request, spec);
    }
    json_decref(request);
    return answer;
}

json_t *cell_ask_others(const struct cell_home *home, json_t *request, int timeout_ms)
{
    struct cell_work work = {.timeout_ms = timeout_ms};
    return ask_others(home, request, &work);
}

static json_t *ask_own_node(const struct cell_home *home, struct node_question question,
                            bool *stopped)
{
    struct client client;
    *stopped = !client_open(&client, home->path);
    if (*stopped)
        return NULL;
    json_t *answer = client_ask_work(&client, json_deep_copy(question.request),
                                     &(struct cell_work){.timeout_ms = question.timeout_ms});
    client_close(&client);
    return answer;
}

json_t *cell_ask_node(const struct cell_home *home, struct node_question question, bool *stopped)
{
    if (question.node->number == home->file.node)
        return ask_own_node(home, question, stopped);
    char dir[HOME_PATH_MAX + 8], *text = allocated(json_dumps(question.request, JSON_COMPACT));
    char *said = NULL;
    struct store_error error = {""};
    snprintf(dir, sizeof dir, "%s/tls", home->path);
    const struct transport_call call = {.dir = dir,
                                        .name = certificate(home) ? certificate(home) : "client",
                                        .addresses =
                                            (const char *const[]){question.node->address, NULL},
                                        .text = text,
                                        .timeout_ms = (uint32_t)question.timeout_ms};
    const enum err err = transport_call(&call, &said, &error);
    json_t *answer = err == OK ? json_loads(said, 0, NULL) : NULL;
    *stopped = err == ERR_UNREACHABLE && strstr(error.text, strerror(ECONNREFUSED));
    free(said);
    free(text);
    return answer;
}

json_t *cell_ask(const struct cell_home *home, json_t *request, int timeout_ms)
{
    struct cell_work work = {.timeout_ms = timeout_ms};
    return cell_ask_work(home, request, &work);
}

json_t *cell_request(const char *name, const char *key, const char *value)
{
    return key ? json_pack("{s:s, s:s}", "request", name, key, value)
               : json_pack("{s:s}", "request", name);
}

static json_t *list_request(const char *after, const char *selector, bool health)
{
    return json_pack("{s:s, s:s, s:s*, s:b}", "request", "volume-list", "after", after, "where",
                     selector, "health", health);
}

static json_t *list_volumes(const struct cell_home *home, const char *selector, bool health,
                            int timeout_ms)
{
    json_t *all = cell_ask(home, list_request("", selector, health), timeout_ms);
    const char *next;
    while (answer_ok(all) && (next = json_get_string(all, "next"))) {
        json_t *part = cell_ask(home, list_request(next, selector, health), timeout_ms);
        if (!answer_ok(part)) {
            json_decref(all);
            return part;
        }
        json_array_extend(json_object_get(all, "volumes"), json_object_get(part, "volumes"));
        json_object_del(all, "next");
        json_object_update_missing(all, part);
        json_decref(part);
    }
    return all;
}

json_t *cell_volumes(const struct cell_home *home, int timeout_ms)
{
    return list_volumes(home, NULL, false, timeout_ms);
}

json_t *cell_volumes_where(const struct cell_home *home, const char *selector, int timeout_ms)
{
    return list_volumes(home, selector, true, timeout_ms);
}

/* --- answers --- */

unsigned long long answer_number(const json_t *object, const char *name)
{
    json_int_t number = json_get_integer(object, name);
    return number < 0 ? 0 : (uint64_t)number;
}

const char *answer_text(const json_t *object, const char *name)
{
    const char *text = json_get_string(object, name);
    return text ? text : "";
}

uint32_t cell_node_number(const json_t *nodes, const char *word)
{
    const char *names[CELL_NODES_MAX + 1];
    size_t i, count = 0;
    json_t *node;
    char *end;
    unsigned long number = strtoul(word, &end, 10);
    json_array_foreach(json_object_get(nodes, "nodes"), i, node)
    {
        const char *name = answer_text(node, "name");
        if (strcmp(name, word) == 0 ||
            (*end == 0 && word[0] != '-' && answer_number(node, "number") == number))
            return (uint32_t)answer_number(node, "number");
        if (count < CELL_NODES_MAX)
            names[count++] = name;
    }
    names[count] = NULL;
    complain_unknown("node '", word, names, "pactfs node list shows the cell's nodes");
    return 0;
}

int print_answer(json_t *answer)
{
    if (answer_ok(answer)) {
        print_json(answer);
        return EXIT_DONE;
    }
    int code = complain_answer(answer);
    json_decref(answer);
    return code;
}
