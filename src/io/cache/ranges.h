/* SPDX-License-Identifier: MIT
 *
 * ranges.h: a set of byte offsets, as sorted ranges that neither overlap nor touch.
 */
#ifndef PACTFS_IO_CACHE_RANGES_H
#define PACTFS_IO_CACHE_RANGES_H

#include <stdbool.h>
#include <stdint.h>

struct range {
    uint64_t from, to; /* `to` is exclusive */
};

/* Zeroed, it is empty. */
struct ranges {
    struct range *all;
    uint32_t count, room;
    uint64_t bytes; /* in all ranges */
};

void ranges_add(struct ranges *set, struct range range);
/* Removes all offsets from `end` on. */
void ranges_truncate(struct ranges *set, uint64_t end);
/* The index of the first range that ends after `offset`; set->count if there is none. */
uint32_t ranges_find(const struct ranges *set, uint64_t offset);
/* True for an empty range. */
bool ranges_cover(const struct ranges *set, struct range range);
/* Leaves it empty. */
void ranges_free(struct ranges *set);

#endif
