/* SPDX-License-Identifier: MIT
 *
 * histogram.h: how long things took, on a logarithmic scale: from a microsecond to two minutes in
 * steps of a quarter of a doubling, so that a quantile is at most a fifth too great or too small.
 * It takes the same memory however much there is to count.
 */
#ifndef PACTFS_FIGURES_HISTOGRAM_H
#define PACTFS_FIGURES_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_FIRST  10u /* what took less than 2^10 ns is in the first place, */
#define HISTOGRAM_LAST   37u /* 2^37 ns and more in the last */
#define HISTOGRAM_PLACES ((HISTOGRAM_LAST - HISTOGRAM_FIRST) * 4 + 2)

/* Zero it to begin. */
struct histogram {
    uint64_t sum_ns;
    uint64_t places[HISTOGRAM_PLACES];
};

static inline uint32_t histogram_place(uint64_t ns)
{
    if (ns >> HISTOGRAM_FIRST == 0)
        return 0;
    if (ns >> HISTOGRAM_LAST)
        return HISTOGRAM_PLACES - 1;
    uint32_t doubling = 63 - (uint32_t)__builtin_clzll(ns);
    return 1 + (doubling - HISTOGRAM_FIRST) * 4 + (uint32_t)(ns >> (doubling - 2) & 3);
}

static inline void histogram_add(struct histogram *histogram, uint64_t ns)
{
    histogram->sum_ns += ns;
    histogram->places[histogram_place(ns)]++;
}

/* What is in places before this one took less. */
uint64_t histogram_from(uint32_t place);
uint64_t histogram_count(const struct histogram *histogram);
/* What `part` of a thousand did not take longer than; 0 when there was nothing. */
uint64_t histogram_quantile(const struct histogram *histogram, uint32_t part);
/* What is in `from` is in `to` besides. */
void histogram_join(struct histogram *to, const struct histogram *from);

#endif
