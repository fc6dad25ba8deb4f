/* SPDX-License-Identifier: MIT
 *
 * hint.c: see hint.h.
 */
#include "core/discovery/hint.h"

#include <string.h>

#include "core/base/assert.h"

static bool four_sound(const uint8_t *bytes)
{
    bool cable = bytes[0] == 169 && bytes[1] == 254;
    return bytes[0] != 0 && bytes[0] != 127 && bytes[0] < 224 && !cable;
}

static bool six_sound(const uint8_t *bytes)
{
    static const uint8_t zeros[12], mapped[12] = {[10] = 0xff, [11] = 0xff};
    if (memcmp(bytes, zeros, 12) == 0 || memcmp(bytes, mapped, 12) == 0)
        return four_sound(bytes + 12); /* ::1 and :: are among them */
    bool cable = bytes[0] == 0xfe && (bytes[1] & 0xc0) == 0x80;
    return bytes[0] != 0xff && !cable;
}

bool where_hint_sound(const uint8_t *bytes, size_t len)
{
    INVARIANT(len == 4 || len == 16);
    return len == 4 ? four_sound(bytes) : six_sound(bytes);
}
