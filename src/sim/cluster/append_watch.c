/* SPDX-License-Identifier: MIT
 *
 * append_watch.c: see append_watch.h.
 */
#include "sim/cluster/append_watch.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"
#include "core/chunk/packet.h"
#include "core/chunk/reference.h"

struct watched_chunk {
    uint64_t id;
    uint32_t nodes[CHUNK_COPIES_MAX], node_count;
    uint32_t chain; /* the longest that an append has named, with its receiver */
    uint32_t sums[SIM_CHUNK_PAGES];
    uint16_t reached[SIM_CHUNK_PAGES]; /* bits of `nodes` */
};

static struct watched_chunk *chunk_of(struct append_watch *watch, uint64_t id)
{
    for (uint32_t i = watch->count; i-- > 0;)
        if (watch->chunks[i].id == id)
            return &watch->chunks[i];
    watch->chunks = grow(watch->chunks, watch->count, &watch->room, sizeof *watch->chunks);
    watch->chunks[watch->count] = (struct watched_chunk){.id = id};
    return &watch->chunks[watch->count++];
}

static const char *see_append(struct watched_chunk *chunk, uint32_t to,
                              const struct chunk_packet *append)
{
    uint32_t at = 0;
    while (at < chunk->node_count && chunk->nodes[at] != to)
        at++;
    INVARIANT(at < CHUNK_COPIES_MAX && append->page + append->pages <= SIM_CHUNK_PAGES);
    chunk->node_count += at == chunk->node_count;
    chunk->nodes[at] = to;
    if (chunk->chain <= append->chain_count)
        chunk->chain = append->chain_count + 1;
    for (uint32_t i = 0, page = append->page, sum; i < append->pages; i++, page++) {
        memcpy(&sum, append->payload.data + (size_t)i * CHUNK_FRAME + PAGE_BYTES, sizeof sum);
        if (chunk->reached[page] && chunk->sums[page] != sum)
            return "a page of a chunk is written with other bytes than before";
        chunk->sums[page] = sum;
        chunk->reached[page] |= (uint16_t)(1u << at);
    }
    return NULL;
}

static const char *see_reference(struct append_watch *watch, const struct chunk_reference *one)
{
    const struct watched_chunk *chunk = chunk_of(watch, one->chunk);
    uint32_t end = chunk_pages_over(0, one->offset + one->length);
    uint32_t copies = chunk->chain > watch->least ? chunk->chain : watch->least;
    INVARIANT(end <= SIM_CHUNK_PAGES);
    for (uint32_t page = 0; page < end; page++)
        if (ws_count_pages(chunk->reached[page]) < copies)
            return "a chunk is referenced beyond a page that a copy lacks";
    return NULL;
}

/* Only the appends of clients say how long the next copy is waited for. */
const char *append_watch_see(struct append_watch *watch, uint32_t to, const struct message *message,
                             struct arena *arena)
{
    struct chunk_packet packet;
    struct chunk_references all;
    if (message->kind == MESSAGE_CHUNK_REQUEST &&
        chunk_packet_decode(message->body, message->payload, arena, &packet) == OK &&
        packet.op == CHUNK_APPEND && packet.wait_ms)
        return see_append(chunk_of(watch, packet.name.chunk), to, &packet);
    if (message->kind == MESSAGE_REQUEST && message->request.op.code == FS_WRITE &&
        chunk_references_decode(message->body, arena, &all) == OK && all.count)
        return see_reference(watch, all.items);
    return NULL;
}

void append_watch_free(struct append_watch *watch)
{
    free(watch->chunks);
}
