/* SPDX-License-Identifier: MIT
 *
 * returning.c: see returning.h.
 */
#include "node/cell/chunks/returning.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "core/cell/edit.h"
#include "core/cell/presence.h"
#include "core/chunk/returning.h"
#include "core/contract/returning.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/volumes/chunks.h"

#define MIB         (UINT64_C(1) << 20)
#define SPARE_BYTES (64 * MIB) /* that a log needs beside the data, */
#define SPARE_SHARE 16u        /* and this part of it for its index and checksums */
#define COUNT_MS    30000u
#define FORWARD_MS  (COUNT_MS + GROUP_MAX * 1000u)
#define LOOK_EVERY  30u /* ticks, for RN3: each look takes a volume from its thread */

bool cell_returns(const struct cell_volume *volume)
{
    return cell_has_chunks(volume) && volume->record.returns_to_log;
}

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
    struct chunk_tally tally;
    uint32_t replica_count, replicas[GROUP_MAX], asked;
};

static uint64_t in_mib(uint64_t bytes)
{
    return (bytes + MIB - 1) / MIB;
}

/* Does the return free the chunks? */
static bool frees_chunks(const struct cell_volume *volume)
{
    const struct store *store = host_store(volume);
    return store && !store_keeps_old(store);
}

static uint64_t bytes_freed_on(const struct cell_volume *volume, uint32_t node)
{
    struct chunk_overview o;
    if (!frees_chunks(volume) || !chunks_overview(volume, &o))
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
    const char *name = node ? node->record.name : "a node that has left";
    uint64_t live = check->tally.live_bytes, freed = bytes_freed_on(volume, number);
    uint64_t needed =
        live ? live - (freed < live ? freed : live) + live / SPARE_SHARE + SPARE_BYTES : 0;
    uint64_t available = (uint64_t)json_get_integer(answer, "home_available");
    if (!json_get_true(answer, "ok"))
        ask_fail(ask, ERR_UNREACHABLE,
                 "With data = log every replica holds all data, and the one on %s does not report "
                 "its free space. Start that node, or move its replica.",
                 name);
    else if (!json_object_get(answer, "home_available"))
        ask_fail(ask, ERR_BUSY,
                 "The replica on %s cannot return to data = log: it is not open yet. Try again.",
                 name);
    else if (available < needed)
        ask_fail(ask, ERR_NOSPC,
                 "With data = log every replica holds all data. The one on %s needs %" PRIu64
                 " MiB of free space for that, and has %" PRIu64 " MiB. Free space there, delete "
                 "files, or move the replica.",
                 name, in_mib(needed), available / MIB);
    else
        return true;
    return false;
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
static bool size_fits(const struct check *check, const struct cell_volume *volume)
{
    uint64_t bytes = store_live_bytes(host_store(volume)) + check->tally.live_bytes +
                     (frees_chunks(volume) ? 0 : check->tally.bytes);
    if (!check->size_bytes || !check->tally.live_bytes || bytes <= check->size_bytes)
        return true;
    ask_fail(check->ask, ERR_NOSPC,
             "With its data in the log, the volume would take %" PRIu64 " MiB, which is more than "
             "its size. Raise 'size', or delete files or snapshots.",
             in_mib(bytes));
    return false;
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
    } else if (!chunk_keeper_tally(keeper, &check->tally)) {
        cell->env->ops->timer_start(cell->env, timer, CELL_MS);
    } else if (size_fits(check, volume)) {
        ask_replica(check, volume);
    } else {
        free(check);
    }
}

static bool begins(const struct ask *ask, const struct cell_volume *volume, struct contract *after)
{
    const char *text = json_get_string(ask->json, "contract");
    struct contract_fault fault;
    return cell_has_chunks(volume) && !cell_returns(volume) && text &&
           contract_parse(bytes_from(text), after, &fault) == OK && after->data == DATA_LOG &&
           contract_change_legal(&volume->contract, after, &fault) == OK;
}

void cell_return_check(struct ask *ask, void (*then)(struct ask *ask))
{
    struct cell *cell = ask->cell;
    const struct cell_volume *volume = ask_volume(ask);
    struct contract after;
    if (!volume)
        return;
    if (!begins(ask, volume, &after)) {
        then(ask);
        return;
    }
    struct store_error why;
    if (places_all_have(cell->catalog, WIRE_FEATURE_RETURN_TO_LOG, &why) != OK) {
        ask_fail(ask, ERR_NOTSUP, "%s", why.text);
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

static bool is_led_here(const struct cell *cell, const struct cell_volume *volume)
{
    return volume && volume->sound && !volume->gone && !volume->record.deleted &&
           volume->revision && volume->view_revision && volume->view.primary == cell->file.node;
}

/* The text that the volume's contract has to get; NULL: it stays. */
static const char *due_text(const struct cell_volume *volume, char out[CONTRACT_PRINT_MAX])
{
    struct contract during;
    struct contract_fault fault;
    bool remain;
    if (cell_has_chunks(volume)) {
        const struct chunk_keeper *keeper = cell_returns(volume) ? chunks_keeper_of(volume) : NULL;
        return keeper && chunk_keeper_has_returned(keeper)
                   ? contract_print_returned(&volume->contract, out)
                   : NULL;
    }
    struct store *store = host_store(volume);
    if (!store || chunks_remain(store, &remain) != OK || !remain)
        return NULL;
    contract_print_returning(&volume->contract, out);
    return contract_parse(bytes_from(out), &during, &fault) == OK ? out : NULL;
}

struct rewording {
    struct edit edit; /* comes first */
    uint8_t uuid[16];
};

static enum err reword(struct edit *edit)
{
    const uint8_t *uuid = ((struct rewording *)edit)->uuid;
    const struct cell_volume *volume = volume_of(edit->cell, uuid);
    char key[REGISTRY_KEY_MAX + 1], text[CONTRACT_PRINT_MAX];
    if (!is_led_here(edit->cell, volume) || !due_text(volume, text))
        return OK;
    struct record_volume record = volume->record;
    record.contract = bytes_from(text);
    record.returns_to_log = !cell_has_chunks(volume); /* RN3; else RN2 */
    edit_expect(edit, record_key_uuid(key, "view", uuid), volume->view_revision);
    edit_expect(edit, record_key_uuid(key, "volume", uuid), volume->revision);
    edit_put(edit, key, record_encode_volume(&record, &edit->arena));
    return OK;
}

static void reworded(struct edit *edit, enum err err)
{
    (void)err; /* the next tick tries again */
    free(edit);
}

void cell_return_tick(struct cell *cell, uint64_t ticks)
{
    char text[CONTRACT_PRINT_MAX];
    for (const struct cell_volume *v = cell->catalog->volumes; v; v = v->next) {
        if (!is_led_here(cell, v) || (!cell_returns(v) && ticks % LOOK_EVERY) || !due_text(v, text))
            continue;
        struct rewording *rewording = edit_new(sizeof *rewording, &cell->plane, reword, reworded);
        memcpy(rewording->uuid, v->record.identity.uuid, sizeof rewording->uuid);
        edit_begin(&rewording->edit);
    }
}
