/* SPDX-License-Identifier: MIT
 *
 * ranges.c: see ranges.h.
 */
#include "io/cache/ranges.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/grow.h"

uint32_t ranges_find(const struct ranges *set, uint64_t offset)
{
    uint32_t low = 0, high = set->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (set->all[middle].to <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

void ranges_add(struct ranges *set, struct range range)
{
    if (range.from >= range.to)
        return;
    uint32_t first = range.from ? ranges_find(set, range.from - 1) : 0, end = first;
    for (; end < set->count && set->all[end].from <= range.to; end++) {
        const struct range *merged = &set->all[end];
        range.from = merged->from < range.from ? merged->from : range.from;
        range.to = merged->to > range.to ? merged->to : range.to;
        set->bytes -= merged->to - merged->from;
    }
    set->all = grow(set->all, set->count, &set->room, sizeof *set->all);
    memmove(set->all + first + 1, set->all + end, (set->count - end) * sizeof *set->all);
    set->all[first] = range;
    set->count = set->count - (end - first) + 1;
    set->bytes += range.to - range.from;
}

void ranges_truncate(struct ranges *set, uint64_t end)
{
    while (set->count && set->all[set->count - 1].to > end) {
        struct range *last = &set->all[set->count - 1];
        uint64_t to = last->from > end ? last->from : end;
        set->bytes -= last->to - to;
        last->to = to;
        set->count -= last->from == to;
    }
}

bool ranges_cover(const struct ranges *set, struct range range)
{
    uint32_t i = ranges_find(set, range.from);
    return range.from >= range.to ||
           (i < set->count && set->all[i].from <= range.from && range.to <= set->all[i].to);
}

void ranges_free(struct ranges *set)
{
    free(set->all);
    *set = (struct ranges){0};
}
