/* SPDX-License-Identifier: MIT
 *
 * way_cell.c: a machine without a way out asks a node of another cell that it has joined. That node
 * asks DNS and its own network, and remembers the answer for all who ask (locate.c).
 */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "io/json.h"
#include "node/discovery/homes.h"
#include "node/discovery/search.h"

#define CELLS_ASKED 3u
#define ASKED_AT    4u
#define EACH_MS     (WAY_MS + 500u)

static const char *certificate(const char *tls)
{
    char path[HOME_PATH_MAX + 32];
    snprintf(path, sizeof path, "%s/admin.crt", tls);
    return access(path, R_OK) == 0 ? "admin" : "client";
}

static enum err ask(const struct way_question *question, const struct joined_cell *cell,
                    json_t **answer, struct store_error *error)
{
    const char *addresses[ASKED_AT + 1] = {NULL};
    char tls[HOME_PATH_MAX + 8], *line = NULL;
    struct cell_file *file = allocated(malloc(sizeof *file));
    json_t *request = json_pack("{s:s, s:s}", "request", "locate", "cell", question->cell);
    char *text = allocated(json_dumps(request, JSON_COMPACT));
    enum err err = cell_file_load(cell->home, file, error);
    for (uint32_t i = 0; err == OK && i < file->node_count && i < ASKED_AT; i++)
        addresses[i] = file->nodes[i].address;
    snprintf(tls, sizeof tls, "%s/tls", cell->home);
    struct transport_call call = {.dir = tls,
                                  .name = certificate(tls),
                                  .addresses = addresses,
                                  .text = text,
                                  .timeout_ms = EACH_MS,
                                  .stop = question->stop};
    if (err == OK)
        err = transport_call(&call, &line, error);
    *answer = err == OK ? json_loads(line, 0, NULL) : NULL;
    free(line);
    free(text);
    free(file);
    json_decref(request);
    return err;
}

static bool take(const json_t *answer, struct way_answers *answers)
{
    const json_t *all = json_object_get(answer, "addresses");
    size_t i;
    json_t *one;
    bool some = false;
    json_array_foreach((json_t *)(uintptr_t)all, i, one)
    {
        const char *address = json_get_string(one, "address");
        json_int_t ttl = json_get_integer(one, "ttl");
        if (address && i < WHERE_EACH) {
            way_found(answers, address, ttl > 0 && ttl < UINT32_MAX ? (uint32_t)ttl : 0);
            some = true;
        }
    }
    return some;
}

/* True: it knew addresses. */
static bool ask_one(const struct way_question *question, const struct joined_cell *cell,
                    struct way_answers *answers)
{
    struct store_error error = {""};
    char whom[RECORD_NAME_MAX + 32];
    json_t *answer;
    ask(question, cell, &answer, &error);
    bool found = take(answer, answers);
    const char *refusal = json_get_string(answer, "error");
    snprintf(whom, sizeof whom, "%sa node of %s",
             json_get_true(answer, "remembered") ? "the cache of " : "", cell->name);
    way_asked(answers, whom, refusal ? refusal : error.text);
    json_decref(answer);
    return found;
}

void way_cell(const struct way_question *question, struct way_answers *answers)
{
    struct joined_cell *cells;
    uint32_t count = homes_list(NULL, &cells), asked = 0;
    bool found = false;
    for (uint32_t i = 0; i < count && asked < CELLS_ASKED && !found; i++) {
        if (strcmp(cells[i].name, question->cell) == 0 ||
            (question->uuid && memcmp(cells[i].uuid, question->uuid, 16) == 0))
            continue;
        asked++;
        found = ask_one(question, &cells[i], answers);
    }
    free(cells);
    if (!asked)
        way_asked(answers, "other cells", "this machine has joined no other");
}
