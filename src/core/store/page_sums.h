/* SPDX-License-Identifier: MIT
 *
 * page_sums.h: the checksums and ages of a block's pages, from the index. A page may be stored
 * without the zeros at its end, so two stores can have different checksums for equal bytes.
 */
#ifndef PACTFS_STORE_PAGE_SUMS_H
#define PACTFS_STORE_PAGE_SUMS_H

#include "core/store/store.h"

struct page_sums {
    uint32_t full;              /* bit i: page i holds data, and is stored with PAGE_BYTES bytes */
    uint32_t shorter;           /* bit i: it holds data, and is stored with fewer */
    uint32_t sums[BLOCK_PAGES]; /* checksum32 of each full one */
};

/* Of the block at `at`, which is pinned. Errors as store_get. */
enum err store_page_sums(struct store *store, const struct object_key *block, struct stamp at,
                         struct page_sums *out);
/* Bit i: page i of the block at `at` holds data that was written no later than `time`. 0 also if
 * the index cannot tell. */
uint32_t store_pages_until(struct store *store, const struct object_key *block, struct stamp at,
                           uint64_t time);

#endif
