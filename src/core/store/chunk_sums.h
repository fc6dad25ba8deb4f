/* SPDX-License-Identifier: MIT
 *
 * chunk_sums.h: the checksums of a block's chunks, from the index. A chunk may be stored without
 * the zeros at its end, so two stores can have different checksums for the same bytes.
 */
#ifndef PACTFS_STORE_CHUNK_SUMS_H
#define PACTFS_STORE_CHUNK_SUMS_H

#include "core/store/store.h"

struct chunk_sums {
    uint32_t full;    /* bit i: chunk i holds data, and is stored with CHUNK_SIZE bytes */
    uint32_t shorter; /* bit i: it holds data, and is stored with fewer */
    uint32_t sums[BLOCK_CHUNKS]; /* checksum32 of each full one */
};

/* Of the block at `at`, which is pinned. Errors as store_get. */
enum err store_chunk_sums(struct store *store, const struct object_key *block, struct stamp at,
                          struct chunk_sums *out);

#endif
