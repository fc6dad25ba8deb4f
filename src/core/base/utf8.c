/* SPDX-License-Identifier: MIT
 *
 * utf8.c: see utf8.h.
 */
#include "core/base/utf8.h"

size_t utf8_expected(uint8_t lead)
{
    if (lead < 0xc2)
        return lead < 0x80;
    return lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : lead < 0xf5 ? 4 : 0;
}

size_t utf8_decode(const void *at, size_t left, uint32_t *code)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000}; /* by length */
    const uint8_t *bytes = at;
    size_t len = left ? utf8_expected(bytes[0]) : 0;
    if (len == 0 || len > left)
        return 0;
    uint32_t value = len == 1 ? bytes[0] : bytes[0] & (0x7fu >> len);
    for (size_t i = 1; i < len; i++) {
        if ((bytes[i] & 0xc0) != 0x80)
            return 0;
        value = value << 6 | (bytes[i] & 0x3fu);
    }
    if (value < least[len] || (value >= 0xd800 && value < 0xe000) || value > 0x10ffff)
        return 0;
    if (code)
        *code = value;
    return len;
}

size_t utf8_printable(const void *at, size_t left)
{
    uint32_t code = 0;
    size_t len = utf8_decode(at, left, &code);
    return code < 0x20 || (code >= 0x7f && code < 0xa0) ? 0 : len;
}

size_t utf8_encode(uint32_t code, uint8_t *out)
{
    static const uint8_t lead[] = {0, 0, 0xc0, 0xe0, 0xf0};
    size_t len = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    for (size_t i = len; i-- > 1; code >>= 6)
        out[i] = (uint8_t)(0x80 | (code & 0x3f));
    out[0] = (uint8_t)(lead[len] | code);
    return len;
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
    for (size_t len; *text && (len = utf8_decode(text, UTF8_MAX, NULL)) > 0;)
        text += len;
    return *text == 0;
}
