/* SPDX-License-Identifier: MIT
 *
 * map.c: see map.h. A page begins with its number, so the start of one page gives that of the map.
 * But a map is aligned only to the running kernel's pages, and a file keeps the page size of the
 * kernel that made it. So each aligned address that could begin the guard's leaf is tried.
 */
#include "io/lmdb/map.h"

#include <stdbool.h>
#include <string.h>

#include "io/lmdb/header.h"

#define ALIGNMENT   4096U /* the least page size of Linux */
#define FLAGS_AT    10U   /* in a page */
#define LOWER_AT    12U   /* the end of its table of nodes */
#define PAGE_HEADER 16U
#define NODE_HEADER 8U
#define FLAG_LEAF   0x02U

static uint16_t u16_at(const uint8_t *at)
{
    uint16_t number = 0;
    memcpy(&number, at, sizeof number);
    return number;
}

/* The guard is the last node of its leaf, and the table of nodes lies before all of them. */
static bool is_leaf_of(const uint8_t *page, size_t node_at)
{
    const uint16_t lower = u16_at(page + LOWER_AT);
    return (u16_at(page + FLAGS_AT) & FLAG_LEAF) && lower > PAGE_HEADER && lower <= node_at &&
           u16_at(page + lower - sizeof lower) == node_at;
}

const uint8_t *lmdb_map_of(const uint8_t *guard, uint32_t page_size)
{
    const uint8_t *node = guard - LMDB_GUARD_LEN - NODE_HEADER;
    for (size_t at = (uintptr_t)node % ALIGNMENT; at < page_size; at += ALIGNMENT) {
        const uint8_t *page = node - at;
        uint64_t number = 0;
        if (!is_leaf_of(page, at))
            continue;
        memcpy(&number, page, sizeof number);
        return page - number * page_size;
    }
    return NULL;
}
