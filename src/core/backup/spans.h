/* SPDX-License-Identifier: MIT
 *
 * spans.h: ranges of a file that are still wanted, while the backups that have some of them are
 * read from the newest to the oldest.
 *
 * Invariant
 *   SP1  Spans are in order, none is empty, none touches another.
 */
#ifndef PACTFS_BACKUP_SPANS_H
#define PACTFS_BACKUP_SPANS_H

#include <stdbool.h>
#include <stdint.h>

struct span {
    uint64_t from, to; /* to: behind the last byte */
};

/* A gap buffer. Each backup takes its ranges in order, so the gap moves in small steps. */
struct spans {
    struct span *list;
    uint32_t before, first, count, room; /* the gap is from `before` to `first` */
};

static inline bool spans_remain(const struct spans *spans)
{
    return spans->before > 0 || spans->first < spans->count;
}

/* Before the first spans_take. The range lies behind all others, or touches the last; an empty one
 * changes nothing. */
void spans_add(struct spans *spans, uint64_t from, uint64_t to);
/* Takes the first part of [from, to) that is in them out of them. False: nothing of it is. */
bool spans_take(struct spans *spans, uint64_t from, uint64_t to, struct span *part);
/* Keeps the memory. */
void spans_clear(struct spans *spans);
void spans_free(struct spans *spans);

#endif
