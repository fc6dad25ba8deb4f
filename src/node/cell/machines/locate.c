/* SPDX-License-Identifier: MIT
 *
 * locate.c: where another cell is, for clients that have no way out themselves
 * (node/discovery/way_cell.c). The node asks DNS and its own network, once for all who want to
 * know, and remembers the answer (core/discovery/cache.h). It asks no other node, so questions do
 * not travel in circles.
 */
#include <stdlib.h>
#include <string.h>

#include "core/discovery/cache.h"
#include "node/cell/cell_private.h"
#include "node/cell/requests.h"
#include "node/discovery/homes.h"
#include "node/discovery/search.h"

#define SEARCHES 2u  /* at once: each has a worker thread */
#define WAITING  64u /* who wait for one answer */
#define OWN_S    60u

struct located {
    struct where_cache cache;
    struct locating *first;
    uint32_t count;
};

/* One search, on a worker. */
struct locating {
    struct env_job job; /* first: jobs are cast back */
    struct cell *cell;
    struct locating *next;
    struct where_cached found;
    uint32_t ttl_s;
    struct ask *waiting[WAITING];
    uint32_t count;
};

static void answer(struct ask *ask, const struct where_cached *known, bool remembered)
{
    uint64_t now = cell_now(ask->cell) / 1000000000u;
    json_t *addresses = json_array();
    for (uint32_t i = 0; i < known->count; i++)
        json_array_append_new(addresses, json_pack("{s:s, s:I}", "address", known->addresses[i],
                                                   "ttl", (json_int_t)(known->until_s - now)));
    ask_finish(ask, json_pack("{s:b, s:s, s:o, s:b}", "ok", 1, "cell", known->cell, "addresses",
                              addresses, "remembered", remembered));
}

/* --- the search --- */

static void found(void *ctx, const char *address, uint32_t ttl_s)
{
    struct locating *locating = ctx;
    struct where_cached *to = &locating->found;
    if (to->count == WHERE_EACH)
        return;
    snprintf(to->addresses[to->count++], RECORD_ADDR_MAX, "%s", address);
    if (ttl_s < locating->ttl_s)
        locating->ttl_s = ttl_s;
}

static void run(struct env_job *job)
{
    struct locating *locating = (struct locating *)job;
    struct where_search search = {.cell = locating->found.cell, .ctx = locating};
    where_gather(&search, WHERE_BIT(WHERE_DNS) | WHERE_BIT(WHERE_LAN), 0, found);
}

static void searched(struct env_job *job)
{
    struct locating *locating = (struct locating *)job;
    struct located *located = locating->cell->machines.located;
    struct locating **link = &located->first;
    uint64_t now = cell_now(locating->cell) / 1000000000u;
    while (*link != locating)
        link = &(*link)->next;
    *link = locating->next;
    located->count--;
    where_cache_keep(&located->cache, &locating->found, locating->ttl_s, now);
    for (uint32_t i = 0; i < locating->count; i++)
        answer(locating->waiting[i], where_cache_look(&located->cache, locating->found.cell, now),
               false);
    free(locating);
}

static void begin(struct ask *ask, const char *cell)
{
    struct located *located = ask->cell->machines.located;
    struct locating *locating = zalloc(sizeof *locating);
    locating->job = (struct env_job){.run = run, .done = searched};
    locating->cell = ask->cell;
    locating->ttl_s = CACHE_MOST_S;
    memcpy(locating->found.cell, cell, strlen(cell) + 1);
    locating->waiting[locating->count++] = ask;
    locating->next = located->first;
    located->first = locating;
    located->count++;
    ask->cell->env->ops->submit(ask->cell->env, &locating->job);
}

/* --- the question --- */

static void answer_own(struct ask *ask)
{
    const struct cell_file *file = &ask->cell->file;
    struct where_cached *own = zalloc(sizeof *own);
    cell_name_plain(file->name, own->cell);
    own->until_s = cell_now(ask->cell) / 1000000000u + OWN_S;
    for (; own->count < file->node_count && own->count < WHERE_EACH; own->count++)
        memcpy(own->addresses[own->count], file->nodes[own->count].address, RECORD_ADDR_MAX);
    answer(ask, own, true);
    free(own);
}

void request_locate(struct ask *ask)
{
    struct cell *cell = ask->cell;
    char name[RECORD_NAME_MAX];
    const char *text = ask_text(ask, "cell", 255);
    if (!text)
        return;
    if (!cell->machines.located)
        cell->machines.located = zalloc(sizeof *cell->machines.located);
    struct located *located = cell->machines.located;
    if (!cell_name_plain(text, name)) {
        ask_fail(ask, ERR_USAGE, "'%.100s' is not a valid cell name.", text);
        return;
    }
    if (homes_is_cell(&cell->file, name)) {
        answer_own(ask);
        return;
    }
    const struct where_cached *known =
        where_cache_look(&located->cache, name, cell_now(cell) / 1000000000u);
    if (known) {
        answer(ask, known, true);
        return;
    }
    struct locating *same = located->first;
    while (same && strcmp(same->found.cell, name) != 0)
        same = same->next;
    if (same && same->count < WAITING)
        same->waiting[same->count++] = ask;
    else if (!same && located->count < SEARCHES)
        begin(ask, name);
    else
        ask_fail(ask, ERR_BUSY, "This node is searching for other cells; try again.");
}
