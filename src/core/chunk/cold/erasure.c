/* SPDX-License-Identifier: MIT
 *
 * erasure.c: see erasure.h.
 */
#include "core/chunk/cold/erasure.h"

#include <isa-l/erasure_code.h>
#include <limits.h>
#include <string.h>

#include "core/base/assert.h"

#define MATRIX      (COLD_FRAGMENTS_MAX * COLD_FRAGMENTS_MAX)
#define TABLE_BYTES 32u /* that ISA-L makes of a coefficient */

/* RS2. Row i gives fragment i. */
static void make_matrix(const struct stripe *s, uint8_t matrix[MATRIX])
{
    INVARIANT(s->data > 0 && s->parity > 0 && s->parity <= COLD_PARITY_MAX);
    INVARIANT(s->data + s->parity <= COLD_FRAGMENTS_MAX && s->len <= INT_MAX);
    gf_gen_cauchy1_matrix(matrix, (int)(s->data + s->parity), (int)s->data);
}

void erasure_encode(const struct stripe *stripe)
{
    uint8_t matrix[MATRIX], tables[TABLE_BYTES * COLD_FRAGMENTS_MAX * COLD_PARITY_MAX];
    struct stripe s = *stripe;
    make_matrix(&s, matrix);
    ec_init_tables((int)s.data, (int)s.parity, matrix + (size_t)s.data * s.data, tables);
    ec_encode_data((int)s.len, (int)s.data, (int)s.parity, tables, s.fragments,
                   s.fragments + s.data);
}

void erasure_decode(const struct stripe *s, uint32_t wanted, uint8_t *into)
{
    uint8_t matrix[MATRIX], known[MATRIX], inverse[MATRIX];
    uint8_t tables[TABLE_BYTES * COLD_FRAGMENTS_MAX], *sources[COLD_FRAGMENTS_MAX];
    size_t count = 0, width = s->data;
    make_matrix(s, matrix);
    for (size_t i = 0; i < s->data + s->parity && count < width; i++) {
        if (!s->fragments[i])
            continue;
        memcpy(known + count * width, matrix + i * width, width);
        sources[count++] = s->fragments[i];
    }
    INVARIANT(count == width && wanted < s->data);
    int singular = gf_invert_matrix(known, inverse, (int)width);
    INVARIANT(!singular); /* RS1 */
    ec_init_tables((int)width, 1, inverse + wanted * width, tables);
    ec_encode_data((int)s->len, (int)width, 1, tables, sources, &into);
}
