/* SPDX-License-Identifier: MIT
 *
 * chunks.c: see chunks.h.
 */
#include "node/cell/volumes/chunks.h"

#include <stdio.h>
#include <unistd.h>

#include "core/chunk/server.h"
#include "node/cell/volumes/host.h"
#include "node/cell/volumes/places.h"

STATIC_ASSERT(CELL_NODES_MAX <= CHUNK_SERVERS_MAX, "every node can be a chunk server");

void cell_chunks_deliver(struct cell *cell, uint32_t from, const struct message *message)
{
    if (cell->hosts_stopped)
        return;
    if (!cell->chunks)
        cell->chunks = chunk_server_new(cell->env, &cell->versions.net, cell->home.path);
    chunk_server_deliver(cell->chunks, from, message);
}

void cell_chunks_stop(struct cell *cell)
{
    if (cell->chunks)
        chunk_server_stop(cell->chunks);
}

void cell_chunks_purge(struct cell *cell, const struct cell_volume *volume)
{
    char uuid[33], dir[HOME_PATH_MAX + 64];
    INVARIANT(volume->gone && volume->record.deleted);
    record_uuid_print(volume->record.identity.uuid, uuid);
    snprintf(dir, sizeof dir, "%s/chunks/%s", cell->home.path, uuid);
    if (access(dir, F_OK) == 0)
        host_remove_later(cell, dir);
}

static bool has_chunks(const struct cell_volume *volume)
{
    return volume->sound && !volume->gone && volume->contract.data == DATA_CHUNKS;
}

static void list_servers(void *ctx, struct chunk_servers *out)
{
    const struct host *host = ctx;
    const struct cell_volume *volume = host->volume;
    if (!has_chunks(volume))
        return;
    out->copies = volume->contract.replicas;
    out->replace_ns = volume->contract.replace_ns;
    for (uint32_t i = 0; i < host->cell->node_count; i++) {
        const struct record_node *node = &host->cell->nodes[i].record;
        if (!node->leaving && places_speaks(&volume->contract, node) &&
            placement_allows(&volume->on, node->number))
            out->nodes[out->count++] = node->number;
    }
}

struct chunk_site cell_chunks_site(struct host *host)
{
    return (struct chunk_site){
        .servers = list_servers, .ctx = host, .limits = chunk_limits_default()};
}

bool cell_chunks_refuse_leave(struct ask *ask, uint32_t node)
{
    const struct cell_volume *volume = ask->cell->volumes;
    while (volume && !has_chunks(volume))
        volume = volume->next;
    if (!volume)
        return false;
    ask_fail(ask, ERR_NOTSUP,
             "Node %u may hold chunks of the volume '%s' (data = chunks), and chunks cannot be "
             "moved to other nodes. Copy the files to a volume with data = log and delete this "
             "one; the node can leave a day later, when that cannot be restored any more.",
             node, volume->record.name);
    return true;
}
