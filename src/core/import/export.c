/* SPDX-License-Identifier: MIT
 *
 * export.c: see export.h.
 */
#include "core/import/export.h"

#include "core/base/assert.h"
#include "core/base/utf8.h"
#include "core/import/csv.h"

#define HEX_OPENING "hex\""

static const char digits[] = "0123456789abcdef";

size_t export_text_length(struct bytes bytes)
{
    size_t at = 0, len = 1;
    for (; len && at < bytes.len && bytes.data[at]; at += len)
        len = bytes.data[at] < 0x80 ? 1 : utf8_decode(bytes.data + at, bytes.len - at, NULL);
    return at;
}

static bool begins(struct bytes field, const char *prefix)
{
    return field.len >= strlen(prefix) && memcmp(field.data, prefix, strlen(prefix)) == 0;
}

static bool has(struct bytes field, char letter)
{
    return field.len && memchr(field.data, letter, field.len);
}

/* Could the import take the bare key for a mark, or find another separator in its row? */
static bool misleads(struct bytes key, struct bytes value)
{
    if (has(key, '"') || begins(key, "\xef\xbb\xbf") || begins(key, "sep=") ||
        begins(key, "PK\3\4"))
        return true;
    return !value.len && (has(key, ',') || has(key, ';') || has(key, '|'));
}

static void add_hex(struct text *out, struct bytes value)
{
    text_add(out, HEX_OPENING);
    for (size_t i = 0; i < value.len; i++)
        text_add_bytes(out, (const char[]){digits[value.data[i] >> 4], digits[value.data[i] & 15]},
                       2);
    text_add(out, "\"");
}

void export_add_row(struct text *out, struct bytes key, struct bytes value)
{
    if (misleads(key, value))
        csv_add_quoted(out, key);
    else
        csv_add_field(out, key, '\t');
    text_add_bytes(out, "\t", 1);
    if (export_text_length(value) < value.len)
        add_hex(out, value); /* EX2 */
    else if (begins(value, HEX_OPENING))
        csv_add_quoted(out, value);
    else
        csv_add_field(out, value, '\t');
    text_add_bytes(out, "\n", 1);
}

bool export_decode(struct bytes field, struct text *value)
{
    text_clear(value);
    if (!begins(field, HEX_OPENING) || field.len % 2 == 0 || field.data[field.len - 1] != '"')
        return false;
    for (size_t at = strlen(HEX_OPENING); at + 1 < field.len; at += 2) {
        const char *high = memchr(digits, field.data[at], sizeof digits),
                   *low = memchr(digits, field.data[at + 1], sizeof digits);
        if (!high || !low || !*high || !*low)
            return false;
        text_add_bytes(value, &(uint8_t){(uint8_t)((high - digits) << 4 | (low - digits))}, 1);
    }
    INVARIANT(2 * value->len + sizeof HEX_OPENING == field.len);
    return export_text_length((struct bytes){(const uint8_t *)value->data, value->len}) <
           value->len;
}
