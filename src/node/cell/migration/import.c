/* SPDX-License-Identifier: MIT
 *
 * import.c: the target's part in the import of chunks (core/chunk/origin.h): whether they fit, and
 * how far it is.
 */
#include <stdlib.h>
#include <string.h>

#include "core/chunk/copy_file.h"
#include "io/json.h"
#include "node/cell/calls.h"
#include "node/cell/chunks/report.h"
#include "node/cell/migration/private.h"
#include "node/cell/volumes/chunks.h"

/* --- space: MN1 --- */

struct survey {
    struct ask *ask;
    json_t *answer;
    struct import_space space;
};

static uint64_t space_of(const json_t *answer)
{
    LOCAL_ARENA(arena);
    const struct status_report *status = REPORT_OF(status_report, answer, &arena);
    uint64_t sum = 0;
    EACH_ROW (disk, status->disks)
        if (disk->state.is == DISK_IS_OK)
            sum += copy_space_within(
                       (struct env_space){.total = disk->total.n, .available = disk->available.n})
                       .available;
    return sum;
}

static void nodes_answered(void *ctx, const struct call_set *all)
{
    struct survey *survey = ctx;
    bool fits = !survey->space.needed;
    for (uint32_t i = 0; i < all->count; i++)
        fits = import_space_add(&survey->space, space_of(all->of[i].answer));
    if (fits)
        ask_finish(survey->ask, json_incref(survey->answer));
    else
        ask_fail(
            survey->ask, ERR_NOSPC,
            "The volume's chunks need %llu MiB with all their replicas, and the running nodes of "
            "the cell '%s' can take %llu MiB. Add nodes there, or disks with pactfs disk add.",
            (unsigned long long)(survey->space.needed >> 20), survey->ask->cell->file.name,
            (unsigned long long)(survey->space.found >> 20));
    json_decref(survey->answer);
    free(survey);
}

void import_answer_if_fits(struct ask *ask, const struct contract *contract, json_t *answer)
{
    struct cell *cell = ask->cell;
    struct survey *survey = zalloc(sizeof *survey);
    *survey = (struct survey){.ask = ask, .answer = answer};
    struct call_set nodes = {0};
    const json_t *offer = json_object_get(ask->json, "offer");
    survey->space = import_space(contract, (uint64_t)json_get_integer(offer, "chunk_bytes"),
                                 (uint64_t)json_get_integer(offer, "cold_bytes"));
    for (uint32_t i = 0; survey->space.needed && i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (!node->leaving && node_alive(cell, node->number))
            call_set_add(&nodes, node->number, MIGRATION_ASK_MS);
    }
    call_nodes(cell, &nodes, json_pack("{s:s, s:b}", "request", "status", "led", 1), nodes_answered,
               survey);
}

/* --- progress --- */

bool move_imports(const struct move *move)
{
    const struct transfer t = move_records(move);
    return move && transfer_imports(&t, volume_of(move->cell, move->uuid));
}

struct migration_import import_progress(const struct move *move)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    struct chunk_overview chunks;
    const struct transfer t = move_records(move);
    if (!volume || !chunks_overview(volume, &chunks))
        chunks = (struct chunk_overview){.counted = false};
    enum import_stage stage = import_stage(&t, volume, &chunks);
    if (stage != IMPORT_COUNTED)
        return (struct migration_import){.stage = stage};
    return (struct migration_import){IMPORT_COUNTED, chunks.counts.origin_bytes,
                                     chunks.counts.bytes,
                                     chunk_keeper_import_obstacle(chunks_keeper_of(volume))};
}

/* --- for the keeper --- */

uint32_t migration_gateway(const struct cell *cell, const struct cell_volume *volume)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    return move && move->link ? link_gateway(move->link) : 0;
}

struct net *migration_origin_net(const struct cell *cell, const struct cell_volume *volume)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    return move && move->link ? link_net(move->link) : NULL;
}
