/* SPDX-License-Identifier: MIT
 *
 * lost.c: a node that has the registry out of reach asks wherever it knows somebody; the leader
 * tells nodes that are away where the cell is. See discovery.h for the law.
 */
#include "node/cell/machines/lost.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/machines/discovery.h"
#include "node/cell/maintenance.h"
#include "node/cell/registry/manager_private.h"
#include "node/cell/requests.h"

#define PATIENCE_TICKS 5u  /* that a cell may need to start, before anybody complains */
#define SEEK_TICKS     15u /* at most, from the end of a search to the next */
#define STALL_TICKS    6u  /* at least, once it has had the registry: that may only be slow */
#define STEADY_TICKS   10u /* a member that falls again and again answers in between */
#define CALL_TICKS     5u  /* between two calls of nodes that are away */
#define CALLED_AT_ONCE 16u
#define CALL_MS        2000u

struct lost {
    struct cell *cell;
    uint32_t ticks, steady; /* without the registry; with it, since then */
    uint32_t next, wait;    /* the tick of the next search, which is put off longer each time */
    uint32_t called_ticks, called;
    bool seeking;
    char trouble[640];
};

/* A question to others, on a worker. */
struct seeking {
    struct env_job job; /* first: jobs are cast back */
    struct lost *lost;
    struct ask *ask; /* of a person; NULL: by itself */
    char at[RECORD_ADDR_MAX];
    struct cell_file file;
    struct store_error error;
    enum err err;
};

bool registry_in_reach(const struct cell *cell)
{
    return cell->catalog->known && !registry_trouble(cell)[0];
}

static bool has_url(const struct cell_file *file, const char *url)
{
    for (uint32_t i = 0; i < file->url_count; i++)
        if (strcmp(file->urls[i], url) == 0)
            return true;
    return false;
}

/* The known addresses stay behind the new ones, because the peer may be the restored one. The next
 * list of members that this node believes replaces them all. */
bool lost_add_urls(struct cell *cell, struct cell_file *found)
{
    struct cell_file *file = &cell->file;
    bool grows = false;
    for (uint32_t i = 0; i < found->url_count; i++)
        grows |= !has_url(file, found->urls[i]);
    if (!grows)
        return false;
    for (uint32_t i = 0; i < file->url_count && found->url_count < CELL_URLS_MAX; i++)
        if (file->registry == CELL_REGISTRY_ETCD && !has_url(found, file->urls[i]))
            memcpy(found->urls[found->url_count++], file->urls[i], CELL_URL_MAX);
    file->url_count = found->url_count;
    memcpy(file->urls, found->urls, sizeof file->urls);
    cell_changed(cell);
    return true;
}

/* W2. Who only starts, and hears what it knows, is not disturbed. */
static void take(struct cell *cell, struct cell_file *found, uint64_t rescue_base)
{
    const bool is_rescued = rescue_base > registration_rescue_base(cell->catalog);
    if (cell->stopping || cell->registry_manager->embedded ||
        (registry_in_reach(cell) && !is_rescued))
        return;
    nodes_learn(cell, found);
    if (is_rescued && found->url_count && registry_in_reach(cell))
        cell->file.url_count = 0;
    if (lost_add_urls(cell, found))
        registry_new_urls(cell);
}

/* --- asking --- */

static void run(struct env_job *job)
{
    struct seeking *seeking = (struct seeking *)job;
    seeking->err =
        discover_cell(seeking->lost->cell->home.path, seeking->at[0] ? seeking->at : NULL,
                      &seeking->file, &seeking->error);
}

static void complain(struct lost *lost, const struct seeking *seeking)
{
    bool before = lost->trouble[0] != '\0';
    snprintf(lost->trouble, sizeof lost->trouble,
             "no known node of the cell answers: %.300s If it has new machines, name one "
             "that runs: pactfs node list HOST:PORT",
             seeking->error.text);
    if (!before)
        journal("%s", lost->trouble);
}

/* A node that starts may have been away for long, and wants its cell at once. Later nobody is in a
 * hurry any more. */
static void search_over(struct lost *lost)
{
    lost->seeking = false;
    uint32_t first = lost->cell->catalog->filled ? STALL_TICKS : 1;
    lost->wait = lost->wait ? 2 * lost->wait : first;
    if (lost->wait > SEEK_TICKS)
        lost->wait = SEEK_TICKS;
    lost->next = lost->ticks + lost->wait;
}

static void sought(struct env_job *job)
{
    struct seeking *seeking = (struct seeking *)job;
    struct lost *lost = seeking->lost;
    struct cell *cell = lost->cell;
    if (seeking->err == OK) {
        lost->trouble[0] = '\0';
        take(cell, &seeking->file, 0);
    }
    if (seeking->ask && seeking->err == OK)
        ask_finish(seeking->ask,
                   json_pack("{s:b, s:o}", "ok", 1, "nodes", cell_nodes_json(&seeking->file)));
    else if (seeking->ask)
        ask_fail(seeking->ask, seeking->err, "%s", seeking->error.text);
    else
        search_over(lost);
    if (!seeking->ask && seeking->err != OK && !registry_in_reach(cell) &&
        lost->ticks > PATIENCE_TICKS)
        complain(lost, seeking);
    free(seeking);
}

static void discover(struct lost *lost, const char *at, struct ask *ask)
{
    struct env *env = lost->cell->env;
    struct seeking *seeking = zalloc(sizeof *seeking);
    seeking->job = (struct env_job){.run = run, .done = sought};
    seeking->lost = lost;
    seeking->ask = ask;
    seeking->file = lost->cell->file;
    snprintf(seeking->at, sizeof seeking->at, "%s", at ? at : "");
    env->ops->submit(env, &seeking->job);
}

void request_find(struct ask *ask)
{
    const char *at = ask_text(ask, "address", RECORD_ADDR_MAX - 1);
    if (at)
        discover(ask->cell->machines.lost, at, ask);
}

/* --- telling --- */

static void told(void *ctx, enum err err, json_t *answer)
{
    (void)ctx, (void)err, (void)answer; /* it comes back, or it is called again */
}

static void call(struct cell *cell, uint32_t node)
{
    json_t *json =
        json_pack("{s:s, s:o, s:o, s:o}", "request", "found", "nodes", cell_nodes_json(&cell->file),
                  "registry", cell_registry_json(&cell->file), "rescue_base",
                  json_number(registration_rescue_base(cell->catalog)));
    call_node(cell, node,
              &(struct call_options){.json = json, .timeout_ms = CALL_MS, .done = told});
}

static void call_absent(struct lost *lost)
{
    struct cell *cell = lost->cell;
    uint32_t calls = 0;
    if (++lost->called_ticks % CALL_TICKS != 0)
        return;
    for (uint32_t i = 0; i < cell->catalog->node_count && calls < CALLED_AT_ONCE; i++) {
        const struct cell_node *node =
            &cell->catalog->nodes[lost->called++ % cell->catalog->node_count];
        if (node->revision && !node->record.leaving && !node_alive(cell, node->record.number)) {
            call(cell, node->record.number);
            calls++;
        }
    }
}

void request_found(struct ask *ask)
{
    struct cell_file *file = allocated(malloc(sizeof *file));
    *file = ask->cell->file;
    if (discovery_take(ask->json, file)) {
        if (lost_trouble(ask->cell->machines.lost)[0])
            journal("learned the other nodes' addresses from a node of the cell");
        take(ask->cell, file, (uint64_t)json_get_integer(ask->json, "rescue_base"));
        ask_done(ask);
    } else {
        ask_fail(ask, ERR_USAGE, "The request does not say where the cell is.");
    }
    free(file);
}

/* --- --- */

struct lost *lost_new(struct cell *cell)
{
    struct lost *lost = zalloc(sizeof *lost);
    lost->cell = cell;
    return lost;
}

void lost_tick(struct lost *lost)
{
    struct cell *cell = lost->cell;
    if (registry_in_reach(cell)) {
        if (++lost->steady >= STEADY_TICKS)
            lost->ticks = lost->next = lost->wait = 0;
        lost->trouble[0] = '\0';
        if (leads_cell(cell))
            call_absent(lost);
        return;
    }
    uint32_t ticks = lost->ticks++;
    lost->steady = 0;
    if (ticks < lost->next || lost->seeking || cell->catalog->node_count < 2 ||
        cell->partition.deaf || cell->partition.mute)
        return;
    lost->seeking = true;
    discover(lost, NULL, NULL);
}

const char *lost_trouble(const struct lost *lost)
{
    return lost->trouble;
}
