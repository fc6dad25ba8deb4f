/* SPDX-License-Identifier: MIT
 *
 * draft.c: the log of unpublished changes, as a crash or a damaged disk may leave it.
 */
#include "io/cache/draft.h"

#include "core/base/assert.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct draft_contents contents;
    if (!draft_decode((struct bytes){data, size}, &contents))
        return 0;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < contents.written.count; i++) {
        const struct range *range = &contents.written.all[i];
        INVARIANT(range->from < range->to && range->to <= contents.size);
        INVARIANT(i == 0 || contents.written.all[i - 1].to < range->from);
        bytes += range->to - range->from;
    }
    INVARIANT(bytes == contents.written.bytes);
    INVARIANT(contents.kept <= contents.size && contents.kept <= contents.base.size);
    INVARIANT(strlen(contents.base.name) < sizeof contents.base.name);
    ranges_free(&contents.written);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const uint64_t records[][3] = {{1, 10, 20}, {1, 40, 900}, {1, 20, 30},
                                          {2, 0, 50},  {1, 5, 45},   {3, 0, 0}};
    struct cursor c = cursor_over(out, FUZZ_INPUT_MAX);
    if (number > sizeof records / sizeof *records)
        return 0;
    put_bytes(&c, "PFDRAFT1", 8);
    put_u64(&c, 7);
    put_u64(&c, 100);
    put_u64(&c, 1);
    put_u8(&c, 4);
    put_bytes(&c, "name", 4);
    for (unsigned i = 0; i < number; i++) {
        put_u8(&c, (uint8_t)records[i][0]);
        put_u64(&c, records[i][1]);
        put_u64(&c, records[i][2]);
    }
    return FUZZ_INPUT_MAX - cursor_left(&c);
}
