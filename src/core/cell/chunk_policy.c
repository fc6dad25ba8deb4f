/* SPDX-License-Identifier: MIT
 *
 * chunk_policy.c: see chunk_policy.h.
 */
#include "core/cell/chunk_policy.h"

#include "core/base/assert.h"
#include "core/base/mark.h"
#include "core/cell/log_return.h"
#include "core/cell/places.h"
#include "core/cell/transfer.h"

STATIC_ASSERT(CELL_NODES_MAX <= CHUNK_SERVERS_MAX, "every node can be a chunk server");

static bool is_replica_away(const struct cell_volume *volume)
{
    for (uint32_t i = 0; i < volume->record.replica_count; i++)
        if (!view_has(&volume->view, volume->record.replicas[i]))
            return true;
    return false;
}

static bool is_held(const struct cell_volume *volume, const struct view *view)
{
    return !view || volume->record.chunks_held ||
           (view->lapse > volume->view.lapse && !MUTANT(hold_awaits_record)); /* HD2 */
}

void chunk_policy(const struct catalog *catalog, const struct cell_volume *volume,
                  const struct view *view, struct chunk_servers *out)
{
    const struct transfer t = transfer_of(catalog, volume->record.identity.uuid);
    INVARIANT(cell_has_chunks(volume) && out->count == 0);
    out->origin_keeps = !catalog->filled || transfer_arrives(&t) || t.in.state == MIGRATION_DECIDED;
    out->returns = cell_returns(volume);
    out->replica_away = is_replica_away(volume);
    out->holds = is_held(volume, view);
    if (!places_known(catalog, &volume->contract))
        return;
    out->copies = volume->contract.replicas;
    out->least = volume->contract.least;
    out->cold = volume->contract.cold;
    out->replace_ns = volume->contract.replace_ns;
    for (uint32_t i = 0; i < catalog->node_count; i++) {
        const struct record_node *node = &catalog->nodes[i].record;
        if (!places_may_hold(&volume->on, node))
            continue;
        INVARIANT(!out->count || out->nodes[out->count - 1] < node->number);
        out->racks[out->count] = places_rack(catalog, &volume->contract, node->number);
        out->nodes[out->count++] = node->number;
    }
}
