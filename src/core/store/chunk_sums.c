/* SPDX-License-Identifier: MIT
 *
 * chunk_sums.c: see chunk_sums.h.
 */
#include "core/store/chunk_sums.h"

#include "core/store/store_private.h"

enum err store_chunk_sums(struct store *store, const struct object_key *block, struct stamp at,
                          struct chunk_sums *out)
{
    struct version version;
    *out = (struct chunk_sums){0};
    enum err err = lookup(store, block, at, &version);
    if (err != OK)
        return err == ERR_NOENT ? OK : err;
    for (uint32_t i = 0; i < BLOCK_CHUNKS; i++) {
        const struct chunk *chunk = &version.chunks[i];
        if (chunk->state != CHUNK_DATA)
            continue;
        *(chunk->len == CHUNK_SIZE ? &out->full : &out->shorter) |= UINT32_C(1) << i;
        out->sums[i] = chunk->sum;
    }
    return OK;
}
