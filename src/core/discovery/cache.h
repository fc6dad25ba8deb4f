/* SPDX-License-Identifier: MIT
 *
 * cache.h: where other cells are, as a node remembers it for all its clients.
 *
 * Law
 *   C1  An answer is given again for as long as its source said, but CACHE_LEAST_S at least and
 *       CACHE_MOST_S at most: the one keeps a flood of questions away, the other ends an error.
 *   C2  That nothing was found is an answer, too, good for CACHE_LEAST_S.
 *   C3  There is room for CACHE_CELLS; what ends first makes room.
 */
#ifndef PACTFS_WHERE_CACHE_H
#define PACTFS_WHERE_CACHE_H

#include "core/discovery/where.h"

#define CACHE_CELLS   64u
#define CACHE_LEAST_S 5u
#define CACHE_MOST_S  86400u

struct where_cached {
    char cell[RECORD_NAME_MAX]; /* its plain name */
    uint64_t until_s;
    uint32_t count;
    char addresses[WHERE_EACH][RECORD_ADDR_MAX];
};

/* Zero it to begin. */
struct where_cache {
    struct where_cached *cells[CACHE_CELLS];
};

/* Valid until something is kept; NULL: not known, or not any more. */
const struct where_cached *where_cache_look(const struct where_cache *cache, const char *cell,
                                            uint64_t now_s);
/* Copies `answer`, whose until_s does not matter. */
void where_cache_keep(struct where_cache *cache, const struct where_cached *answer, uint32_t ttl_s,
                      uint64_t now_s);
void where_cache_free(struct where_cache *cache);

#endif
