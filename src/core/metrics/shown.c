/* SPDX-License-Identifier: MIT
 *
 * shown.c: see shown.h.
 */
#include "core/metrics/shown.h"

#include <stdbool.h>

size_t shown_letter(const uint8_t *at, size_t left)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000}; /* by length: else it is longer
                                                                     than it has to be */
    if (left == 0 || at[0] >= 0xf8 || (at[0] & 0xc0) == 0x80)
        return 0;
    size_t len = at[0] < 0x80 ? 1 : at[0] >> 5 == 6 ? 2 : at[0] >> 4 == 14 ? 3 : 4;
    uint32_t code = len == 1 ? at[0] : at[0] & (0x7fu >> len);
    for (size_t i = 1; i < len; i++) {
        if (i == left || (at[i] & 0xc0) != 0x80)
            return 0;
        code = code << 6 | (at[i] & 0x3f);
    }
    bool control = code < 0x20 || (code >= 0x7f && code < 0xa0);
    bool none = code < least[len] || (code >= 0xd800 && code < 0xe000) || code > 0x10ffff;
    return control || none ? 0 : len;
}

void text_add_shown(struct text *text, struct bytes bytes)
{
    for (size_t i = 0; i < bytes.len;) {
        size_t len = shown_letter(bytes.data + i, bytes.len - i);
        if (len)
            text_add_bytes(text, bytes.data + i, len);
        else
            text_add(text, "\\x%02x", bytes.data[i]);
        i += len ? len : 1;
    }
}
