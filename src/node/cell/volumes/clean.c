/* SPDX-License-Identifier: MIT
 *
 * clean.c: the space of what was deleted is given back. The store does that by itself, but for what
 * is kept of the log: replicas that were away ask for it. While none is, little is kept.
 *
 * When somebody asks for it, all replicas of a volume clean at once. Each node cleans its own; the
 * one that was asked looks until all have ended.
 */
#include <stdio.h>
#include <stdlib.h>

#include "core/cell/presence.h"
#include "core/store/replicate.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/migration/migration.h"
#include "node/cell/requests.h"
#include "node/cell/volumes/host.h"

#define STEP_NS     (200 * CELL_MS)
#define SILENT_MOST 5u /* questions without an answer of a node */

void host_keep_log(struct host *host)
{
    struct plane *plane = &host->cell->plane;
    struct places_view there;
    places_look(plane, host->volume, &there);
    bool is_read = !host->manager || migration_departs(host->cell, host->volume);
    uint64_t bytes = hosting_keep_log(&host->hosting, plane, &there, is_read, host->cleans);
    if (host->keep_log != bytes)
        store_keep_log(host->store, bytes);
    host->keep_log = bytes;
}

/* --- at one node --- */

static void cleaned(struct store_sync *sync, enum err err)
{
    struct host *host = OWNER(sync, struct host, clean);
    host->cleans = false;
    host->clean_err = err;
    if (host->state == HOST_OPEN)
        host_keep_log(host);
}

static void begin(struct host *host)
{
    host->cleans = true;
    host->clean.done = cleaned;
    host_keep_log(host);
    store_clean(host->store, &host->clean);
}

/* The first question begins it, the further ones look. */
void request_clean_here(struct ask *ask)
{
    struct store_status status;
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct host *host = volume->host;
    if (!host_store(volume)) {
        ask_fail(ask, ERR_NO_VOLUME, "Node %s has no running replica of '%s'.",
                 ask->cell->file.self, volume->record.name);
        return;
    }
    if (json_get_true(ask->json, "begin") && !host->cleans)
        begin(host);
    store_status(host->store, &status);
    if (!host->cleans && host->clean_err != OK)
        ask_fail(ask, host->clean_err, "Node %s cannot clean its replica: %s.",
                 ask->cell->file.self, err_text(host->clean_err));
    else
        ask_finish(ask, json_pack("{s:b, s:b, s:I}", "ok", 1, "running", host->cleans, "log_bytes",
                                  (json_int_t)status.log_bytes));
}

/* --- of the whole volume --- */

struct part {
    struct cleaning *cleaning;
    uint32_t node, silent;
    bool waits, begun, ended;
    json_int_t before, now;
    char trouble[256];
};

struct cleaning {
    struct ask *ask;
    struct env_timer timer;
    char uuid[33];
    uint32_t count;
    struct part parts[GROUP_MAX];
};

static void give_up(struct part *part, const char *why)
{
    snprintf(part->trouble, sizeof part->trouble, "%s", why);
    part->ended = true;
}

static void part_answered(void *ctx, enum err err, json_t *answer)
{
    struct part *part = ctx;
    const char *why = json_get_string(answer, "error");
    part->waits = false;
    if (err != OK) {
        if (++part->silent >= SILENT_MOST)
            give_up(part, "it does not answer");
    } else if (!json_get_true(answer, "ok")) {
        give_up(part, why ? why : "it refused");
    } else {
        part->silent = 0;
        part->now = json_get_integer(answer, "log_bytes");
        part->before = part->begun ? part->before : part->now;
        part->begun = true;
        part->ended = !json_get_true(answer, "running");
    }
}

static void ask_part(struct part *part)
{
    struct cleaning *cleaning = part->cleaning;
    part->waits = true;
    call_node(
        cleaning->ask->cell, part->node,
        &(struct call_options){.json = json_pack("{s:s, s:s, s:b}", "request", "clean-here",
                                                 "volume", cleaning->uuid, "begin", !part->begun),
                               .timeout_ms = CELL_ANSWER_MS,
                               .done = part_answered,
                               .ctx = part});
}

static void finish(struct cleaning *cleaning)
{
    json_t *nodes = json_array();
    for (uint32_t i = 0; i < cleaning->count; i++) {
        const struct part *part = &cleaning->parts[i];
        json_int_t freed = part->before > part->now ? part->before - part->now : 0;
        json_array_append_new(nodes, json_pack("{s:I, s:I, s:s}", "node", (json_int_t)part->node,
                                               "freed", freed, "trouble", part->trouble));
    }
    ask_finish(cleaning->ask, json_pack("{s:b, s:o}", "ok", 1, "nodes", nodes));
    free(cleaning);
}

static void step(struct env_timer *timer)
{
    struct cleaning *cleaning = OWNER(timer, struct cleaning, timer);
    struct env *env = cleaning->ask->cell->env;
    bool ended = true;
    for (uint32_t i = 0; i < cleaning->count; i++) {
        struct part *part = &cleaning->parts[i];
        ended = ended && part->ended;
        if (!part->ended && !part->waits)
            ask_part(part);
    }
    if (ended) {
        finish(cleaning);
        return;
    }
    ask_progress(cleaning->ask, json_pack("{s:{s:s}}", "progress", "text", ""));
    timer->fire = step;
    env->ops->timer_start(env, timer, STEP_NS);
}

void request_clean(struct ask *ask)
{
    struct cell_volume *volume = ask_volume(ask);
    if (!volume)
        return;
    struct cleaning *cleaning = zalloc(sizeof *cleaning);
    cleaning->ask = ask;
    record_uuid_print(volume->record.identity.uuid, cleaning->uuid);
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        cleaning->parts[cleaning->count++] =
            (struct part){.cleaning = cleaning, .node = volume->record.replicas[i]};
    step(&cleaning->timer);
}
