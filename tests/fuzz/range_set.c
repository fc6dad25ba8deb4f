/* SPDX-License-Identifier: MIT
 *
 * range_set.c: encoded sets, and the direction in which a full set errs.
 */
#include "fuzz.h"

#include "core/base/assert.h"
#include "core/base/range_set.h"

static void decode(struct bytes encoded)
{
    struct range_set set = {0}, again = {0};
    uint8_t bytes[RANGE_SET_BYTES];
    INVARIANT(range_set_cover_encoded(&set, encoded) || set.count == 0);
    INVARIANT(range_set_cover_encoded(&again, range_set_encode(&set, bytes)));
    INVARIANT(again.count == set.count);
    for (uint32_t i = 0; i < set.count; i++)
        INVARIANT(again.ranges[i].first == set.ranges[i].first &&
                  again.ranges[i].last == set.ranges[i].last);
    range_set_free(&set);
    range_set_free(&again);
}

/* Each byte is the step to the next number. */
static void add_numbers(struct bytes steps)
{
    enum { NUMBERS = 4096 };
    struct range_set covered = {0}, sampled = {0};
    bool added[NUMBERS] = {false};
    for (size_t i = 0, number = 0; i < steps.len; i++) {
        number = (number + steps.data[i]) % NUMBERS;
        added[number] = true;
        range_set_cover(&covered, number);
        range_set_sample(&sampled, number);
    }
    INVARIANT(covered.count <= RANGE_SET_MAX && sampled.count <= RANGE_SET_MAX);
    for (uint32_t i = 0; i < NUMBERS; i++) {
        INVARIANT(added[i] ? range_set_has(&covered, i) : !range_set_has(&sampled, i));
        if (steps.len <= RANGE_SET_MAX)
            INVARIANT(range_set_has(&covered, i) == range_set_has(&sampled, i));
    }
    range_set_free(&covered);
    range_set_free(&sampled);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    decode((struct bytes){data, size});
    add_numbers((struct bytes){data, size});
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    struct range_set set = {0};
    uint8_t bytes[RANGE_SET_BYTES];
    if (number > 1)
        return 0;
    for (uint64_t i = 0; i < (number ? 60 : 3); i++)
        range_set_cover(&set, i * UINT64_C(0x9e3779b97f4a7c15));
    range_set_cover(&set, UINT64_MAX);
    const struct bytes seed = bytes_copy(&out, range_set_encode(&set, bytes));
    range_set_free(&set);
    return seed.len;
}
