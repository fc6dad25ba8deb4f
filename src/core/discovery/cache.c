/* SPDX-License-Identifier: MIT
 *
 * cache.c: see cache.h for the law.
 */
#include "core/discovery/cache.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"

const struct where_cached *where_cache_look(const struct where_cache *cache, const char *cell,
                                            uint64_t now_s)
{
    for (uint32_t i = 0; i < CACHE_CELLS; i++)
        if (cache->cells[i] && strcmp(cache->cells[i]->cell, cell) == 0)
            return cache->cells[i]->until_s > now_s ? cache->cells[i] : NULL;
    return NULL;
}

/* That of the cell itself, an empty one, or the one that ends first. */
static uint32_t place_for(const struct where_cache *cache, const char *cell)
{
    uint32_t first = 0;
    for (uint32_t i = 0; i < CACHE_CELLS; i++)
        if (cache->cells[i] && strcmp(cache->cells[i]->cell, cell) == 0)
            return i;
    for (uint32_t i = 0; i < CACHE_CELLS; i++) {
        if (!cache->cells[i])
            return i;
        if (cache->cells[i]->until_s < cache->cells[first]->until_s)
            first = i;
    }
    return first;
}

void where_cache_keep(struct where_cache *cache, const struct where_cached *answer, uint32_t ttl_s,
                      uint64_t now_s)
{
    uint32_t at = place_for(cache, answer->cell);
    INVARIANT(answer->count <= WHERE_EACH);
    if (!cache->cells[at])
        cache->cells[at] = allocated(malloc(sizeof **cache->cells));
    if (answer->count == 0 || ttl_s < CACHE_LEAST_S)
        ttl_s = CACHE_LEAST_S;
    if (ttl_s > CACHE_MOST_S)
        ttl_s = CACHE_MOST_S;
    *cache->cells[at] = *answer;
    cache->cells[at]->until_s = now_s + ttl_s;
}

void where_cache_free(struct where_cache *cache)
{
    for (uint32_t i = 0; i < CACHE_CELLS; i++)
        free(cache->cells[i]);
    *cache = (struct where_cache){0};
}
