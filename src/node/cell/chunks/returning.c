/* SPDX-License-Identifier: MIT
 *
 * returning.c: see returning.h.
 */
#include "node/cell/chunks/returning.h"

#include <stdlib.h>
#include <string.h>

#include "core/cell/presence.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/volumes/chunks.h"

#define COUNT_MS   30000u
#define FORWARD_MS (COUNT_MS + GROUP_MAX * 1000u)

void cell_return_report(struct cell *cell, const struct cell_volume *volume, json_t *line)
{
    struct env_space space;
    struct chunk_return state;
    if (cell_has_chunks(volume) && volume->host &&
        cell->env->ops->dir_space(cell->env, cell->home.path, &space) == OK)
        json_object_set_new(line, "home_available", json_number(space.available));
    if (!cell_returns(volume))
        return;
    const struct chunk_keeper *keeper = chunks_keeper_of(volume);
    bool counted = keeper && chunk_keeper_return(keeper, &state) && state.counted;
    json_object_set_new(
        line, "return",
        counted ? json_pack("{s:o, s:o, s:s*}", "left_bytes", json_number(state.left.live_bytes),
                            "chunks", json_number(state.left.records), "obstacle", state.obstacle)
                : json_object());
}

/* --- RN1 --- */

/* Counts the data, and then asks one replica after another. */
struct check {
    struct env_timer timer;
    struct ask *ask;
    void (*then)(struct ask *ask);
    uint64_t until_ns;
    uint64_t size_bytes; /* of the new contract */
    struct return_data data;
    uint32_t replica_count, replicas[GROUP_MAX], asked;
};

static uint64_t chunk_bytes_in_home(const struct cell_volume *volume, uint32_t node)
{
    struct chunk_overview o;
    if (!chunks_overview(volume, &o))
        return 0;
    for (const struct chunk_peer *p = o.disks; p < o.disks + o.disk_count; p++)
        if (p->node == node && p->disk == 0)
            return p->counted.bytes;
    return 0;
}

/* False: the request has been failed. `answer` NULL: none has come. */
static bool replica_fits(const struct check *check, const struct cell_volume *volume,
                         const json_t *answer)
{
    struct ask *ask = check->ask;
    uint32_t number = check->replicas[check->asked];
    const struct cell_node *node = cell_node(ask->cell, number);
    const struct return_replica replica = {
        .name = node ? node->record.name : "a node that has left",
        .answers = json_get_true(answer, "ok"),
        .is_open = json_object_get(answer, "home_available") != NULL,
        .available = (uint64_t)json_get_integer(answer, "home_available"),
        .chunk_bytes = chunk_bytes_in_home(volume, number)};
    struct store_error why;
    enum err err = log_return_check_replica(&check->data, &replica, &why);
    if (err != OK)
        ask_fail(ask, err, "%s", why.text);
    return err == OK;
}

static void ask_replica(struct check *check, const struct cell_volume *volume);

static void replica_answered(void *ctx, enum err err, json_t *answer)
{
    struct check *check = ctx;
    const struct cell_volume *volume = ask_volume(check->ask);
    if (!volume || !replica_fits(check, volume, err == OK ? answer : NULL)) {
        free(check);
        return;
    }
    check->asked++;
    ask_replica(check, volume);
}

static void ask_replica(struct check *check, const struct cell_volume *volume)
{
    if (check->asked == check->replica_count) {
        check->then(check->ask);
        free(check);
        return;
    }
    call_volume_state(check->ask->cell, check->replicas[check->asked], volume->record.identity.uuid,
                      &(struct call_options){
                          .timeout_ms = CELL_ANSWER_MS, .done = replica_answered, .ctx = check});
}

/* False: the request has been failed. */
static bool size_fits(struct check *check, const struct cell_volume *volume)
{
    struct store_error why;
    check->data.log_bytes = store_live_bytes(host_store(volume));
    check->data.keeps_chunks = store_keeps_old(host_store(volume));
    enum err err = log_return_check_size(&check->data, check->size_bytes, &why);
    if (err != OK)
        ask_fail(check->ask, err, "%s", why.text);
    return err == OK;
}

static void count_on(struct env_timer *timer)
{
    struct check *check = OWNER(timer, struct check, timer);
    struct cell *cell = check->ask->cell;
    const struct cell_volume *volume = ask_volume(check->ask);
    struct chunk_keeper *keeper = volume ? chunks_keeper_of(volume) : NULL;
    if (!keeper || cell->stopping || cell_now(cell) >= check->until_ns) {
        if (volume)
            ask_fail(check->ask, ERR_BUSY,
                     "The primary cannot count the chunks of '%s' now; see: pactfs volume show %s",
                     volume->record.name, volume->record.name);
        free(check);
    } else if (!chunk_keeper_tally(keeper, &check->data.tally)) {
        cell->env->ops->timer_start(cell->env, timer, CELL_MS);
    } else if (size_fits(check, volume)) {
        ask_replica(check, volume);
    } else {
        free(check);
    }
}

void cell_return_check(struct ask *ask, void (*then)(struct ask *ask))
{
    struct cell *cell = ask->cell;
    const struct cell_volume *volume = ask_volume(ask);
    struct contract after;
    if (!volume)
        return;
    if (!log_return_begins(volume, json_get_string(ask->json, "contract"), &after)) {
        then(ask);
        return;
    }
    if (volume->view.number && volume->view.primary != cell->file.node) {
        ask_forward(ask, volume->view.primary, FORWARD_MS);
        return;
    }
    struct check *check = zalloc(sizeof *check);
    *check = (struct check){.timer = {.fire = count_on},
                            .ask = ask,
                            .then = then,
                            .until_ns = cell_now(cell) + COUNT_MS * CELL_MS,
                            .size_bytes = after.size_bytes,
                            .replica_count = volume->record.replica_count};
    memcpy(check->replicas, volume->record.replicas, sizeof check->replicas);
    count_on(&check->timer);
}

/* --- RN2, RN3 --- */

enum chunks_left cell_chunks_left(struct plane *plane, const struct cell_volume *volume)
{
    bool remain;
    (void)plane;
    if (cell_has_chunks(volume)) {
        const struct chunk_keeper *keeper = chunks_keeper_of(volume);
        return keeper && chunk_keeper_has_returned(keeper) ? CHUNKS_LEFT_NONE : CHUNKS_LEFT_UNKNOWN;
    }
    struct store *store = host_store(volume);
    return store && chunks_remain(store, &remain) == OK && remain ? CHUNKS_LEFT_SOME
                                                                  : CHUNKS_LEFT_UNKNOWN;
}
