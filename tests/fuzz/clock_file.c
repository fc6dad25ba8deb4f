/* SPDX-License-Identifier: MIT
 *
 * clock_file.c: a node starts with any clock.json, and reads back what it then writes.
 */
#include "node/cell/machines/clock_file.h"

#include <stdlib.h>
#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const int64_t epoch = 1800000000 * CELL_TIME_SECOND;
    struct cell_time time = {0}, again = {0};
    json_t *undated = clock_file_decode((struct bytes){data, size}, &time);
    for (int64_t mono = 1; mono < 3 * CELL_TIME_HOUR; mono += CELL_TIME_HOUR) {
        cell_time_vote(&time, mono, &epoch, 1, 1);
        cell_time_advance(&time, mono);
        INVARIANT(cell_time_before_jump(&time, time.last + CELL_TIME_HOUR) >= 0);
    }
    char *text = clock_file_encode(&time, undated);
    json_t *reread = clock_file_decode(bytes_from(text), &again);
    INVARIANT(again.last == time.last && json_equal(undated, reread));
    INVARIANT(again.settled == time.settled || time.settled >= CELL_TIME_MAX);
    json_decref(reread);
    json_decref(undated);
    free(text);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {
        "{\"last_ns\":4611686018427387902,\"settled_ns\":1}",
        "{\"last_ns\":1,\"settled_ns\":4611686018427387902}",
        "{\"jumps\":[{\"from\":1700000000000000000,\"to\":1800000000000000000}]}",
        "{\"undated\":[{\"volume\":\"00\",\"from\":1,\"to\":1900000000000000000}]}"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    struct bytes seed = bytes_from(seeds[number]);
    memcpy(out, seed.data, seed.len);
    return seed.len;
}
