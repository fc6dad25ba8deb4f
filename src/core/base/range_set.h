/* SPDX-License-Identifier: MIT
 *
 * range_set.h: a set of numbers in bounded memory. Beyond RANGE_SET_MAX ranges it becomes
 * inexact, in the direction that its user chooses. A zeroed set is empty.
 *
 * Invariants
 *   RG1  The ranges ascend, and neither overlap nor adjoin.
 */
#ifndef PACTFS_BASE_RANGE_SET_H
#define PACTFS_BASE_RANGE_SET_H

#include "core/base/bytes.h"

#define RANGE_SET_MAX   447u
#define RANGE_SET_BYTES (1 + 16 * RANGE_SET_MAX)

struct range_set {
    struct set_range {
        uint64_t first, last;
    } * ranges;
    uint32_t count, room;
};

bool range_set_has(const struct range_set *set, uint64_t number);
/* A full set also gains the numbers of its smallest gap: it never lacks one that was added. */
void range_set_cover(struct range_set *set, uint64_t number);
void range_set_cover_range(struct range_set *set, struct set_range range);
void range_set_cover_set(struct range_set *set, const struct range_set *other);
/* A full set loses its shortest range: it never has a number that was not added. */
void range_set_sample(struct range_set *set, uint64_t number);
void range_set_free(struct range_set *set); /* it is empty then */

/* The result is in `out`, and has at least one byte. */
struct bytes range_set_encode(const struct range_set *set, uint8_t out[RANGE_SET_BYTES]);
/* Covers the numbers of an encoded set. False: it is malformed, and nothing was added. */
bool range_set_cover_encoded(struct range_set *set, struct bytes encoded);

#endif
