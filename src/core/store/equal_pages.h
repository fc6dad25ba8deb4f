/* SPDX-License-Identifier: MIT
 *
 * equal_pages.h: the same block of several files: which pages are equal, and the record that has
 * them once. For dedup.c.
 */
#ifndef PACTFS_STORE_EQUAL_PAGES_H
#define PACTFS_STORE_EQUAL_PAGES_H

#include "core/store/store_private.h"

/* The others are compared with the first. */
struct equal_pages {
    uint32_t count;
    struct object_key keys[SHARERS_MOST];
    struct version versions[SHARERS_MOST];
    uint32_t sharers[BLOCK_PAGES]; /* a bit for each file that seems to have the first one's page */
    struct store_range ranges[SHARERS_MOST];
    uint8_t bytes[SHARERS_MOST][(size_t)BLOCK_SIZE];
    struct entry entries[SHARERS_MOST * BLOCK_PAGES];
    const uint8_t *payloads[SHARERS_MOST * BLOCK_PAGES];
};

/* Adds the block, if there is room and it has the checksum of some page of the first. */
void equal_pages_add(struct store *store, struct equal_pages *e, struct object_key block);
/* By the checksums. False: nothing would be gained. Else `read` asks for the bytes, and must be
 * started before the store changes. */
bool equal_pages_find(struct equal_pages *e, struct store_read *read);
/* After the read, however much later. As log_append. */
enum err equal_pages_merge(struct store *store, struct equal_pages *e);

#endif
