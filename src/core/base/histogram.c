/* SPDX-License-Identifier: MIT
 *
 * histogram.c: see histogram.h.
 */
#include "core/base/histogram.h"

uint64_t histogram_from(uint32_t place)
{
    if (place == 0)
        return 0;
    uint32_t doubling = HISTOGRAM_FIRST + (place - 1) / 4;
    return (uint64_t)(4 + (place - 1) % 4) << (doubling - 2);
}

uint64_t histogram_count(const struct histogram *histogram)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < HISTOGRAM_PLACES; i++)
        count += histogram->places[i];
    return count;
}

uint64_t histogram_quantile(const struct histogram *histogram, uint32_t part)
{
    uint64_t count = histogram_count(histogram), before = 0;
    if (count == 0)
        return 0;
    uint64_t rank = (uint64_t)((double)count * part / 1000);
    if (rank >= count)
        rank = count - 1;
    uint32_t place = 0;
    while (before + histogram->places[place] <= rank)
        before += histogram->places[place++];
    uint64_t from = histogram_from(place);
    if (place == HISTOGRAM_PLACES - 1)
        return from;
    /* As if those in one place were spread evenly over it. */
    double inside = ((double)(rank - before) + 0.5) / (double)histogram->places[place];
    return from + (uint64_t)((double)(histogram_from(place + 1) - from) * inside);
}

void histogram_join(struct histogram *to, const struct histogram *from)
{
    to->sum_ns += from->sum_ns;
    for (uint32_t i = 0; i < HISTOGRAM_PLACES; i++)
        to->places[i] += from->places[i];
}
