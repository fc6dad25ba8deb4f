/* SPDX-License-Identifier: MIT
 *
 * range_set.c: see range_set.h.
 */
#include "core/base/range_set.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "core/base/grow.h"

#define VERSION 1u

/* The index of the first range that does not end before the number. */
static uint32_t search(const struct range_set *set, uint64_t number)
{
    uint32_t low = 0, high = set->count;
    while (low < high) {
        const uint32_t middle = (low + high) / 2;
        if (set->ranges[middle].last < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool range_set_has(const struct range_set *set, uint64_t number)
{
    const uint32_t at = search(set, number);
    return at < set->count && set->ranges[at].first <= number;
}

static void insert(struct range_set *set, struct set_range range)
{
    const uint32_t at = search(set, range.first ? range.first - 1 : 0);
    const uint64_t reach = range.last < UINT64_MAX ? range.last + 1 : range.last;
    uint32_t end = at;
    for (; end < set->count && set->ranges[end].first <= reach; end++) {
        if (set->ranges[end].first < range.first)
            range.first = set->ranges[end].first;
        if (set->ranges[end].last > range.last)
            range.last = set->ranges[end].last;
    }
    set->ranges = grow(set->ranges, set->count, &set->room, sizeof range);
    if (end != at + 1)
        memmove(set->ranges + at + 1, set->ranges + end, (set->count - end) * sizeof range);
    set->ranges[at] = range;
    set->count = set->count + 1 - (end - at);
    INVARIANT(at == 0 || set->ranges[at - 1].last + 1 < range.first); /* RG1 */
}

void range_set_cover_range(struct range_set *set, struct set_range range)
{
    insert(set, range);
    if (set->count <= RANGE_SET_MAX)
        return;
    struct set_range gap = {0, UINT64_MAX};
    for (uint32_t i = 1; i < set->count; i++)
        if (set->ranges[i].first - set->ranges[i - 1].last < gap.last - gap.first)
            gap = (struct set_range){set->ranges[i - 1].last, set->ranges[i].first};
    insert(set, gap);
}

void range_set_cover(struct range_set *set, uint64_t number)
{
    range_set_cover_range(set, (struct set_range){number, number});
}

void range_set_cover_set(struct range_set *set, const struct range_set *other)
{
    INVARIANT(set != other);
    for (uint32_t i = 0; i < other->count; i++)
        range_set_cover_range(set, other->ranges[i]);
}

void range_set_sample(struct range_set *set, uint64_t number)
{
    insert(set, (struct set_range){number, number});
    if (set->count <= RANGE_SET_MAX)
        return;
    struct set_range *shortest = set->ranges, *end = set->ranges + set->count;
    for (struct set_range *range = shortest; range < end; range++)
        if (range->last - range->first < shortest->last - shortest->first)
            shortest = range;
    memmove(shortest, shortest + 1, (size_t)(end - shortest - 1) * sizeof *shortest);
    set->count--;
}

void range_set_free(struct range_set *set)
{
    free(set->ranges);
    *set = (struct range_set){0};
}

/* --- bytes: a version, then the first and last number of each range --- */

struct bytes range_set_encode(const struct range_set *set, uint8_t out[RANGE_SET_BYTES])
{
    struct cursor cur = cursor_over(out, RANGE_SET_BYTES);
    put_u8(&cur, VERSION);
    for (uint32_t i = 0; i < set->count; i++) {
        put_u64(&cur, set->ranges[i].first);
        put_u64(&cur, set->ranges[i].last);
    }
    INVARIANT(!cur.bad);
    return (struct bytes){out, RANGE_SET_BYTES - cursor_left(&cur)};
}

static struct set_range get_range(struct cursor *cur)
{
    const uint64_t first = get_u64(cur);
    return (struct set_range){first, get_u64(cur)};
}

bool range_set_cover_encoded(struct range_set *set, struct bytes encoded)
{
    if (encoded.len % 16 != 1 || encoded.len > RANGE_SET_BYTES || encoded.data[0] != VERSION)
        return false;
    struct cursor cur = cursor_over(encoded.data + 1, encoded.len - 1);
    for (struct cursor ahead = cur; cursor_left(&ahead);) {
        const struct set_range range = get_range(&ahead);
        if (range.first > range.last)
            return false;
    }
    while (cursor_left(&cur))
        range_set_cover_range(set, get_range(&cur));
    return true;
}
