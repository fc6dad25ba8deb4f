/* SPDX-License-Identifier: MIT
 *
 * erasure.h: a systematic Reed-Solomon code over GF(2^8), computed by ISA-L.
 *
 * Invariants
 *   RS1  Any `data` of the fragments determine all others.
 *   RS2  The matrix is part of the stored format: fragment i >= data is the sum, over the data
 *        fragments j, of fragment j divided by (i XOR j). That is a Cauchy matrix, so RS1 holds.
 */
#ifndef PACTFS_CHUNK_COLD_ERASURE_H
#define PACTFS_CHUNK_COLD_ERASURE_H

#include <stddef.h>
#include <stdint.h>

#include "core/contract/cold.h"

struct stripe {
    uint32_t data, parity;
    size_t len;                             /* bytes of each fragment */
    uint8_t *fragments[COLD_FRAGMENTS_MAX]; /* NULL: it is not known */
};

/* Computes the parity fragments from the data fragments. */
void erasure_encode(const struct stripe *stripe);
/* Computes the data fragment `wanted` from `data` fragments that are known. */
void erasure_decode(const struct stripe *stripe, uint32_t wanted, uint8_t *into);

#endif
