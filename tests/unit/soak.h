/* SPDX-License-Identifier: MIT
 *
 * soak.h: how many seeds or inputs a random test tries.
 */
#ifndef PACTFS_TESTS_UNIT_SOAK_H
#define PACTFS_TESTS_UNIT_SOAK_H

#include <stdint.h>
#include <stdlib.h>

/* `usual`, or n times `in_soak` with PACTFS_SOAK=n. */
static inline uint64_t soak_count(uint64_t usual, uint64_t in_soak)
{
    const char *text = getenv("PACTFS_SOAK");
    uint64_t scale = text ? strtoull(text, NULL, 10) : 0;
    return scale ? scale * in_soak : usual;
}

#endif
