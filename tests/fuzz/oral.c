/* SPDX-License-Identifier: MIT
 *
 * oral.c: what replicas tell one another that they hold. What is accepted can be decided with, and
 * comes back the same.
 */
#include "core/agreement/oral.h"

#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

static void hear(void *ctx, const struct oral_said *said)
{
    struct oral *o = ctx;
    uint32_t length = said->path.length;
    INVARIANT(length <= ORAL_ROUNDS);
    if (length)
        oral_hear(o, said->path.by[length - 1], said);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct oral o, again;
    char text[ORAL_TEXT_MAX];
    if (size < 1)
        return 0;
    uint32_t count = 2 + data[0] % (ORAL_MOST - 1);
    struct bytes said = {data + 1, size - 1};
    oral_begin(&o, count, 1, 7);
    oral_read(said, count, hear, &o);
    while (oral_next(&o))
        ;
    if (!oral_read_all(said, count, 0, &o))
        return 0;
    const struct oral_reports reports = {.count = count, .of = {&o}};
    struct oral_blame blame = oral_blame(&reports, oral_faults(count));
    INVARIANT((blame.lied & blame.suspects) == 0);
    for (uint32_t i = 0; i < count; i++)
        INVARIANT(oral_settled(&reports, i) == oral_decide(&o, i));
    oral_print_all(&o, text, sizeof text);
    INVARIANT(oral_read_all(bytes_from(text), count, 0, &again));
    INVARIANT(memcmp(&o, &again, sizeof o) == 0);
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    static const char *const seeds[] = {"0=1 1=1", "2=9f3a 1=77 2=8 12=77 21=9f3a 3=1 13=2 31=1",
                                        "5=ffffffffffffffff 1=1 12=1 123=2 321=1 654=0"};
    if (number >= sizeof seeds / sizeof *seeds)
        return 0;
    memcpy(out, seeds[number], strlen(seeds[number]));
    return strlen(seeds[number]);
}
