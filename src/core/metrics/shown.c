/* SPDX-License-Identifier: MIT
 *
 * shown.c: see shown.h.
 */
#include "core/metrics/shown.h"

#include "core/base/utf8.h"

size_t shown_letter(const uint8_t *at, size_t left)
{
    return utf8_printable(at, left);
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
