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
    uint32_t awaited;
    uint64_t needed, share; /* bytes in all; the most that one node can take of them */
    uint64_t found;
};

static uint64_t space_of(const json_t *status)
{
    const json_t *disks = json_object_get(status, "disks");
    uint64_t sum = 0;
    for (size_t i = 0; i < json_array_size(disks); i++) {
        const json_t *disk = json_array_get(disks, i);
        const char *state = json_get_string(disk, "state");
        struct env_space space = {.total = (uint64_t)json_get_integer(disk, "total"),
                                  .available = (uint64_t)json_get_integer(disk, "available")};
        if (state && strcmp(state, "ok") == 0)
            sum += copy_space_within(space).available;
    }
    return sum;
}

static void node_answered(void *ctx, enum err err, json_t *status)
{
    struct survey *survey = ctx;
    uint64_t space = err == OK ? space_of(status) : 0;
    survey->found += space < survey->share ? space : survey->share;
    if (--survey->awaited)
        return;
    if (survey->found >= survey->needed)
        ask_finish(survey->ask, json_incref(survey->answer));
    else
        ask_fail(
            survey->ask, ERR_NOSPC,
            "The volume's chunks need %llu MiB with all their replicas, and the running nodes of "
            "the cell '%s' can take %llu MiB. Add nodes there, or disks with pactfs disk add.",
            (unsigned long long)(survey->needed >> 20), survey->ask->cell->file.name,
            (unsigned long long)(survey->found >> 20));
    json_decref(survey->answer);
    free(survey);
}

static void reckon(struct survey *survey, const json_t *offer, const struct contract *contract)
{
    const struct cold_policy *policy = &contract->cold;
    uint64_t all = (uint64_t)json_get_integer(offer, "chunk_bytes");
    uint64_t cold = (uint64_t)json_get_integer(offer, "cold_bytes");
    if (policy->kind == COLD_NONE || cold > all)
        cold = 0;
    uint64_t fragment = policy->kind == COLD_RS ? cold / policy->data : 0;
    survey->share = all - cold + fragment;
    survey->needed = (all - cold) * contract->replicas + fragment * (policy->data + policy->parity);
}

void import_answer_if_fits(struct ask *ask, const struct contract *contract, json_t *answer)
{
    struct cell *cell = ask->cell;
    struct survey *survey = zalloc(sizeof *survey);
    *survey = (struct survey){.ask = ask, .answer = answer, .awaited = 1};
    reckon(survey, json_object_get(ask->json, "offer"), contract);
    for (uint32_t i = 0; survey->needed && i < cell->catalog->node_count; i++) {
        const struct record_node *node = &cell->catalog->nodes[i].record;
        if (node->leaving || !node_alive(cell, node->number))
            continue;
        survey->awaited++;
        call_node(
            cell, node->number,
            &(struct call_options){.json = json_pack("{s:s, s:b}", "request", "status", "led", 1),
                                   .timeout_ms = MIGRATION_ASK_MS,
                                   .done = node_answered,
                                   .ctx = survey});
    }
    node_answered(survey, OK, NULL); /* all have been asked */
}

/* --- progress --- */

bool move_imports(const struct move *move)
{
    const struct cell_volume *volume = move ? volume_of(move->cell, move->uuid) : NULL;
    return volume && cell_has_chunks(volume) && move_in(move) &&
           move->in.state == MIGRATION_DECIDED && !move_forwards(move);
}

/* OG4. A volume moves on only with all its chunks. */
struct migration_import import_progress(const struct move *move)
{
    const struct cell_volume *volume = volume_of(move->cell, move->uuid);
    struct chunk_overview chunks;
    bool moved_on = move_forwards(move) && !move_arrives(move);
    if (moved_on || (volume && volume->sound && volume->contract.data == DATA_LOG))
        return (struct migration_import){.stage = IMPORT_NONE};
    if (!volume || !chunks_overview(volume, &chunks) || !chunks.counted)
        return (struct migration_import){.stage = IMPORT_UNCOUNTED};
    if (chunks.current && !chunks.counts.origin_bytes)
        return (struct migration_import){.stage = IMPORT_NONE};
    return (struct migration_import){IMPORT_COUNTED, chunks.counts.origin_bytes,
                                     chunks.counts.bytes,
                                     chunk_keeper_import_obstacle(chunks_keeper_of(volume))};
}

/* --- for the keeper --- */

bool migration_origin_keeps(const struct cell *cell, const struct cell_volume *volume,
                            uint32_t *gateway)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    const struct migration *in = move_in(move);
    *gateway = move && move->link ? link_gateway(move->link) : 0;
    return !cell->migration || !cell->migration->known || (in && in->state <= MIGRATION_DECIDED);
}

struct net *migration_origin_net(const struct cell *cell, const struct cell_volume *volume)
{
    const struct move *move = move_of(cell, volume->record.identity.uuid);
    return move && move->link ? link_net(move->link) : NULL;
}
