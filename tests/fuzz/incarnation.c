/* SPDX-License-Identifier: MIT
 *
 * incarnation.c: a home's file, and the registry's incarnation/N. No home that is accepted is
 * outdated by an incarnation of its own.
 */
#include "core/cell/incarnation.h"

#include <string.h>

#include "core/base/assert.h"
#include "fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t again[INCARNATION_HOME_BYTES];
    const struct incarnation_home home = incarnation_home_decode((struct bytes){data, size});
    const struct incarnation_id id = incarnation_decode((struct bytes){data, size});
    if (id.number)
        INVARIANT(memcmp(incarnation_encode(id, again).data, data, INCARNATION_BYTES) == 0);
    if (home.next.number)
        INVARIANT(memcmp(incarnation_home_encode(&home, again).data, data, sizeof again) == 0);
    INVARIANT(!incarnation_outdates(home.last, &home) && !incarnation_outdates(home.next, &home));
    INVARIANT(incarnation_outdates((struct incarnation_id){home.next.number + 1, 0}, &home));
    return 0;
}

size_t fuzz_seed(unsigned number, uint8_t *out)
{
    const struct incarnation_home home = {{6, 77}, {7, 99}};
    return number ? 0 : incarnation_home_encode(&home, out).len;
}
