/* SPDX-License-Identifier: MIT
 *
 * hex.c: see hex.h.
 */
#include "core/base/hex.h"

int hex_digit(int character)
{
    if (character >= '0' && character <= '9')
        return character - '0';
    if (character >= 'a' && character <= 'f')
        return character - 'a' + 10;
    return character >= 'A' && character <= 'F' ? character - 'A' + 10 : -1;
}

char *hex_print(const uint8_t *bytes, size_t len, char *out)
{
    static const char digits[] = "0123456789abcdef";
    for (size_t i = 0; i < len; i++) {
        out[2 * i] = digits[bytes[i] >> 4];
        out[2 * i + 1] = digits[bytes[i] & 15];
    }
    out[2 * len] = '\0';
    return out;
}

bool hex_read(const char *text, uint8_t *bytes, size_t len)
{
    for (size_t i = 0; i < 2 * len; i++)
        if (hex_digit(text[i]) < 0)
            return false;
    if (text[2 * len])
        return false;
    for (size_t i = 0; i < len; i++)
        bytes[i] = (uint8_t)(hex_digit(text[2 * i]) * 16 + hex_digit(text[2 * i + 1]));
    return true;
}

char *hex_print_uuid(const uint8_t uuid[16], char out[UUID_TEXT])
{
    char *at = out;
    for (size_t i = 0; i < 16; i++, at += 2) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            *at++ = '-';
        hex_print(&uuid[i], 1, at);
    }
    return out;
}

bool hex_read_uuid(const char *text, uint8_t uuid[16])
{
    char digits[33] = "";
    size_t used = 0;
    for (; *text; text++) {
        if (*text == '-' && used > 0)
            continue;
        if (used == 32)
            return false;
        digits[used++] = *text;
    }
    return hex_read(digits, uuid, 16);
}
