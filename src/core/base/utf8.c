/* SPDX-License-Identifier: MIT
 *
 * utf8.c: see utf8.h.
 */
#include "core/base/utf8.h"

#include <string.h>
#include <unistr.h>

size_t utf8_expected(uint8_t lead)
{
    if (lead < 0xc2)
        return lead < 0x80;
    return lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : lead < 0xf5 ? 4 : 0;
}

size_t utf8_decode(const void *at, size_t left, uint32_t *code)
{
    ucs4_t value = 0;
    const int len = left ? u8_mbtoucr(&value, at, left) : 0;
    if (len > 0 && code)
        *code = value;
    return len > 0 ? (size_t)len : 0;
}

size_t utf8_printable(const void *at, size_t left)
{
    uint32_t code = 0;
    size_t len = utf8_decode(at, left, &code);
    return code < 0x20 || (code >= 0x7f && code < 0xa0) ? 0 : len;
}

size_t utf8_count(const char *text)
{
    size_t count = 0;
    for (; *text; count++) {
        size_t len = utf8_decode(text, UTF8_MAX, NULL);
        text += len ? len : 1;
    }
    return count;
}

bool utf8_valid(const char *text)
{
    return !u8_check((const uint8_t *)text, strlen(text));
}
